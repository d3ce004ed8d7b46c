//! Bonding a node: the account's nonce, the document that the node signs, and the message with its signature
//! (`docs/protocol/mixnet-contract.md §7.4`).

use cosmwasm_std::{Addr, Coin, coin};
use nym_contracts_common::{MessageSignature, Percent, decode_identity_key};
use nym_files::{HostError, quote};
use nym_mixnet_contract::events;
use nym_mixnet_contract::signing::{NymNodeBondingData, SigningPayload};
use nym_mixnet_contract::types::{NodeCostParams, NodeId, Nonce, NymNode};

use super::Mixnet;
use crate::{AccountId, ClientError, Ledger, Transaction};

/// A node's usual ports for packets, latency measurements and clients. None of them serves its HTTP API.
const OTHER_PORTS: [u16; 4] = [1789, 1790, 9000, 9001];

/// A node as it is to be bonded. Amounts are in base units of the mix denom.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bonding {
    /// Host name or address.
    pub host: String,
    /// Port of the HTTP interface, where it is not the usual one.
    pub custom_http_port: Option<u16>,
    /// Share of the rewards that the operator keeps, in percent.
    pub profit_margin_percent: u64,
    /// What the operator keeps first, per interval.
    pub interval_operating_cost: u128,
    /// What the operator puts in.
    pub pledge: u128,
}

/// A bonding that waits for the node's signature. It is good for one nonce: until the account bonds something.
#[derive(Clone, Debug)]
pub struct UnsignedBonding {
    /// The account's nonce that the signature contains.
    pub nonce: Nonce,
    node: NymNode,
    costs: NodeCostParams,
    pledge: Coin,
    document: SigningPayload<NymNodeBondingData>,
}

impl Bonding {
    /// What the node's identity has to sign for an account.
    ///
    /// # Errors
    /// [`ClientError::Message`] for parameters that the contract would refuse whatever its settings.
    pub fn unsigned(
        &self,
        owner: &AccountId,
        nonce: Nonce,
        identity: &str,
        denom: &str,
    ) -> Result<UnsignedBonding, ClientError> {
        let refused = |reason: String| ClientError::message("a bonding", reason);
        decode_identity_key(identity).map_err(|reason| refused(format!("the identity key {identity:?}: {reason}")))?;
        check_host(&self.host)?;
        let node = NymNode {
            host: self.host.clone(),
            custom_http_port: self.custom_http_port,
            identity_key: identity.to_owned(),
        };
        let costs = cost_params(self.profit_margin_percent, self.interval_operating_cost, denom)?;
        let pledge = coin(self.pledge, denom);
        let owner = Addr::unchecked(owner.as_ref());
        let document = SigningPayload::nym_node_bonding(nonce, owner, pledge.clone(), node.clone(), costs.clone());
        Ok(UnsignedBonding { nonce, node, costs, pledge, document })
    }
}

/// Whether a node can be bonded at a host. The contract takes any text, and a node at one that nobody can connect to is never
/// listed.
///
/// # Errors
/// [`ClientError::Message`] saying what to write instead.
pub fn check_host(host: &str) -> Result<(), ClientError> {
    let advice = match nym_files::check_host(host) {
        Ok(()) => return Ok(()),
        Err(error @ HostError::NotAlone { port: Some(port), .. }) if OTHER_PORTS.contains(&port) => {
            format!("{error}; the node announces port {port} itself")
        }
        Err(error @ HostError::NotAlone { port: Some(port), .. }) => {
            format!("{error}, and the port of the node's HTTP API separately (--http-api-port {port})")
        }
        Err(error) => error.to_string(),
    };
    Err(ClientError::message("a bonding", format!("invalid host {}: {advice}", quote(host))))
}

/// What an operator keeps.
///
/// # Errors
/// [`ClientError::Message`] for more than 100 percent.
pub fn cost_params(
    profit_margin_percent: u64,
    operating_cost: u128,
    denom: &str,
) -> Result<NodeCostParams, ClientError> {
    let margin = Percent::from_percentage_value(profit_margin_percent);
    let refused = |reason| ClientError::message("a profit margin", format!("{profit_margin_percent} %: {reason}"));
    Ok(NodeCostParams {
        profit_margin_percent: margin.map_err(refused)?,
        interval_operating_cost: coin(operating_cost, denom),
    })
}

impl UnsignedBonding {
    /// The bytes that are signed.
    ///
    /// # Errors
    /// When they cannot be written.
    pub fn to_bytes(&self) -> Result<Vec<u8>, ClientError> {
        self.document.to_plaintext().map_err(|reason| ClientError::message("a bonding document", reason))
    }

    /// The same in base58, as operators carry it to the node.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn to_base58(&self) -> Result<String, ClientError> {
        self.document.to_base58().map_err(|reason| ClientError::message("a bonding document", reason))
    }

    /// The document itself.
    pub fn document(&self) -> &SigningPayload<NymNodeBondingData> {
        &self.document
    }

    /// What is put in.
    pub fn pledge(&self) -> &Coin {
        &self.pledge
    }

    /// What goes into the message that bonds it.
    pub(crate) fn into_parts(self) -> (NymNode, NodeCostParams, Coin) {
        (self.node, self.costs, self.pledge)
    }
}

impl<L: Ledger> Mixnet<L> {
    /// What a node has to sign for its next bonding by an account.
    ///
    /// # Errors
    /// As [`Bonding::unsigned`], and when the chain does not answer.
    pub async fn prepare_bonding(
        &self,
        owner: &AccountId,
        bonding: &Bonding,
        identity: &str,
    ) -> Result<UnsignedBonding, ClientError> {
        let nonce = self.signing_nonce(owner).await?;
        bonding.unsigned(owner, nonce, identity, self.ledger().mix_denom())
    }

    /// Bonds the node that has signed, and returns the number that it got.
    ///
    /// # Errors
    /// [`ClientError::Chain`] where the contract refuses, [`ClientError::Answer`] where the number cannot be read.
    pub async fn bond(
        &self,
        bonding: UnsignedBonding,
        signature: MessageSignature,
    ) -> Result<(NodeId, Transaction), ClientError> {
        let sent = self.bond_node(bonding.node, bonding.costs, signature, bonding.pledge).await?;
        let number = sent.parsed(&format!("wasm-{}", events::NYM_NODE_BONDING), "node_id")?;
        Ok((number, sent))
    }
}

#[cfg(test)]
mod tests {
    use super::check_host;

    #[test]
    fn a_node_is_bonded_where_others_can_connect() {
        for host in ["203.0.113.7", "2001:db8::7", "node.example.org", "node-1", "localhost"] {
            assert!(check_host(host).is_ok(), "{host}");
        }
        for (host, advice) in [
            (
                "127.0.0.1:28080",
                "give 127.0.0.1 alone, and the port of the node's HTTP API separately (--http-api-port 28080)",
            ),
            ("https://node.example.org:8080/", "give node.example.org alone, and the port"),
            ("https://node.example.org/", "give node.example.org alone"),
            ("[2001:db8::7]:8080", "give 2001:db8::7 alone"),
            ("localhost:1789", "give localhost alone; the node announces port 1789 itself"),
            ("127.0.0.256", "give a host name or an IP address"),
            ("", "give a host name or an IP address"),
            ("not a host", "give a host name or an IP address"),
        ] {
            let error = check_host(host).map_err(|error| error.to_string()).err().unwrap_or_default();
            assert!(error.contains(advice), "{host}: {error}");
        }
        assert!(check_host(&"h".repeat(256)).is_err());
    }
}
