//! What operators do with their nodes.

use std::fmt;
use std::path::Path;

use cosmwasm_std::{Coin, coin};
use ed25519_dalek::{Signature, Signer, VerifyingKey};
use nym_contracts_common::{MessageSignature, Percent, decode_identity_key};
use nym_mixnet_contract::events;
use nym_mixnet_contract::types::{NodeConfigUpdate, NodeCostParams, NodeId, NymNode, NymNodeDetails};
use nyxd_client::mixnet::{Bonding, Mixnet, UnsignedBonding, check_host};
use nyxd_client::{AccountId, ClientError, Ledger, SigningClient, Transaction};
use serde::Serialize;

use super::NodeName;
use super::moments::{epoch_end, exit_time, interval_end, send};
use super::overview::{describe_costs, queued_costs};
use super::report::unbonded;
use crate::journal::once;
use crate::output::{for_people, once_sent, say};
use crate::{Amount, CliError, Done, Receipt, Session, identity_key};

/// A node that was bonded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Bonded {
    /// The number that the contract gave it.
    pub node_id: NodeId,
    /// Its identity.
    pub identity_key: String,
    /// Who owns it.
    pub owner: String,
    /// What was put in.
    pub pledge: Coin,
    /// The same for people.
    #[serde(skip)]
    pub shown: String,
    /// What comes of it, in words.
    #[serde(skip)]
    pub next: String,
    /// The transaction.
    #[serde(flatten)]
    pub receipt: Receipt,
}

impl fmt::Display for Bonded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "node {} is bonded: identity {}, pledge {}", self.node_id, self.identity_key, self.shown)?;
        writeln!(f, "{}", self.next)?;
        self.receipt.fmt(f)
    }
}

/// Bonds a node whose key is at hand.
///
/// # Errors
/// [`CliError::KeyFile`] for a key that cannot be read, and what the contract refuses.
pub async fn bond(mixnet: &Mixnet<SigningClient>, bonding: &Bonding, key_file: &Path) -> Result<Bonded, CliError> {
    let key = identity_key::read_private_key(key_file)?;
    let identity = identity_key::public_text(&key);
    let unsigned = mixnet.prepare_bonding(mixnet.ledger().address(), bonding, &identity).await?;
    let signature = MessageSignature::from(key.sign(&unsigned.to_bytes()?).to_vec());
    bond_with(mixnet, unsigned, &identity, signature).await
}

/// Bonds a node with a signature that was made elsewhere over the payload of [`Mixnet::prepare_bonding`]. It is checked
/// before anything is sent, so that no fee is lost over a changed argument.
///
/// # Errors
/// [`CliError::OtherParametersSigned`] when it belongs to other parameters or another nonce, and what the contract
/// refuses.
pub(crate) async fn bond_signed(
    mixnet: &Mixnet<SigningClient>,
    bonding: &Bonding,
    identity: &str,
    signature: &str,
) -> Result<Bonded, CliError> {
    let unsigned = mixnet.prepare_bonding(mixnet.ledger().address(), bonding, identity).await?;
    let signature: MessageSignature =
        signature.trim().parse().map_err(|reason| CliError::value("the signature", signature, reason))?;
    if !is_signed(&unsigned.to_bytes()?, identity, &signature)? {
        return Err(CliError::OtherParametersSigned { identity: identity.into(), nonce: unsigned.nonce });
    }
    bond_with(mixnet, unsigned, identity, signature).await
}

async fn bond_with(
    mixnet: &Mixnet<SigningClient>,
    bonding: UnsignedBonding,
    identity: &str,
    signature: MessageSignature,
) -> Result<Bonded, CliError> {
    let (owner, pledge) = (mixnet.ledger().address().to_string(), bonding.pledge().clone());
    // The chain moves the pledge before it asks the contract, and would speak of the balance.
    if let Some(own) = mixnet.owned_node(mixnet.ledger().address()).await? {
        let node_id = own.bond_information.node_id;
        return Err(CliError::Refused(format!("{owner} owns node {node_id} already: bond from another account")));
    }
    let (node_id, sent) = mixnet.bond(bonding, signature).await?;
    let shown = in_display_units(mixnet, pledge.amount.u128());
    let next = format!("signers list it within a minute, and it may get a role {}", epoch_end(mixnet).await);
    Ok(Bonded { node_id, identity_key: identity.to_owned(), owner, pledge, shown, next, receipt: Receipt::from(&sent) })
}

/// Leaves at the end of the epoch.
///
/// # Errors
/// What the contract refuses.
pub async fn unbond(transactions: &Mixnet<SigningClient>) -> Result<Done, CliError> {
    let own = owned(transactions).await?;
    warn_of_delegations(transactions, transactions.ledger().address()).await;
    let sent = send(|| transactions.unbond_node()).await?;
    crate::output::progress(
        "note: keep a gateway running until its bond has ended and `nym-node earnings` shows no waiting tickets",
    );
    let node_id = own.bond_information.node_id;
    let operator = own.rewarding_details.operator.to_uint_floor().u128();
    let (operator, when) = (in_display_units(transactions, operator), exit_time(transactions).await);
    Ok(Done::new(format!("node {node_id} unbonds {when}; {operator} of pledge and rewards are returned then"), &sent))
}

/// Says what becomes of the delegations to the owner's node. A failed query does not stop the command.
pub(crate) async fn warn_of_delegations(mixnet: &Mixnet<impl Ledger>, owner: &AccountId) {
    let Ok(Some(node)) = mixnet.owned_node(owner).await else { return };
    let (bond, stake) = (node.bond_information, node.rewarding_details);
    let count = match stake.unique_delegations {
        0 => return,
        1 => "1 delegation".to_owned(),
        count => format!("{count} delegations"),
    };
    let amount = for_people(&Coin::new(stake.delegates.to_uint_floor(), bond.original_pledge.denom));
    let end = match mixnet.is_upstream().await {
        Ok(false) => "the rewarders return them to their owners",
        _ => "tell your delegators to undelegate",
    };
    say(&format!("note: the node loses {amount} in {count}: after the unbonding, {end}"));
}

/// Changes how the node is reached, at once.
///
/// # Errors
/// [`CliError::Usage`] when nothing would change, and what the contract refuses.
pub(crate) async fn update_config(
    transactions: &Mixnet<SigningClient>,
    update: NodeConfigUpdate,
) -> Result<Done, CliError> {
    if update.host.is_none() && update.custom_http_port.is_none() && !update.restore_default_http_port {
        return Err(CliError::Usage(
            "nothing would change: give --host, --custom-http-port or --restore-default-http-port",
        ));
    }
    if let Some(host) = &update.host {
        check_host(host)?;
    }
    let sent = send(|| transactions.update_node_config(update.clone())).await?;
    let Some(changed) = once_sent("it cannot be read back", owned(transactions).await) else {
        return Ok(Done::new("the node's address is changed".to_owned(), &sent));
    };
    let NymNode { host, custom_http_port, .. } = changed.bond_information.node;
    let port = custom_http_port.map_or_else(|| "the default port".to_owned(), |port| format!("port {port}"));
    Ok(Done::new(format!("the network looks for the node at {host}, {port}, from now on"), &sent))
}

/// Changes what the operator keeps, at the end of the interval. What is not given stays, also what waits already.
///
/// # Errors
/// [`CliError::NotFound`] when the account owns no node, and what the contract refuses.
pub async fn update_cost_params(
    transactions: &Mixnet<SigningClient>,
    profit_margin_percent: Option<u64>,
    interval_operating_cost: Option<u128>,
) -> Result<Done, CliError> {
    let update = |costs| transactions.update_cost_params(costs);
    update_cost_params_by(transactions, profit_margin_percent, interval_operating_cost, update).await
}

/// The same through whichever contract has bonded the node.
pub(crate) async fn update_cost_params_by<F: Future<Output = Result<Transaction, ClientError>>>(
    transactions: &Mixnet<SigningClient>,
    profit_margin_percent: Option<u64>,
    interval_operating_cost: Option<u128>,
    update: impl Fn(NodeCostParams) -> F,
) -> Result<Done, CliError> {
    if profit_margin_percent.is_none() && interval_operating_cost.is_none() {
        return Err(CliError::Usage("nothing would change: give --profit-margin-percent or --interval-operating-cost"));
    }
    let owned = owned(transactions).await?;
    // Only the last request counts, so it has to hold what earlier ones have changed.
    let queued = queued_costs(transactions, &owned).await?;
    let mut costs = queued.unwrap_or(owned.rewarding_details.cost_params);
    if let Some(percent) = profit_margin_percent {
        costs.profit_margin_percent = Percent::from_percentage_value(percent)
            .map_err(|reason| CliError::value("the profit margin", percent, reason))?;
    }
    if let Some(cost) = interval_operating_cost {
        costs.interval_operating_cost.amount = cost.into();
    }
    let sent = send(|| update(costs.clone())).await?;
    let (kept, when) = (describe_costs(&costs), interval_end(transactions).await);
    Ok(Done::new(format!("the operator keeps {kept}, {when}"), &sent))
}

/// Adds to the pledge at the end of the epoch.
///
/// # Errors
/// What the contract refuses.
pub async fn increase_pledge(session: &Session, amount: &Amount) -> Result<Done, CliError> {
    let transactions = &session.mixnet_transactions()?;
    let amount = session.stake(amount)?;
    let coin = coin(amount, transactions.ledger().queries().mix_denom());
    let what = format!("increase the pledge by {coin}");
    let sent = once(session, transactions.ledger(), what, send(|| transactions.pledge_more(coin.clone()))).await?;
    let (amount, when) = (in_display_units(transactions, amount), epoch_end(transactions).await);
    Ok(Done::new(format!("the pledge grows by {amount} {when}"), &sent))
}

/// Takes from the pledge at the end of the epoch.
///
/// # Errors
/// What the contract refuses.
pub async fn decrease_pledge(session: &Session, amount: &Amount) -> Result<Done, CliError> {
    let transactions = &session.mixnet_transactions()?;
    let amount = session.stake(amount)?;
    let coin = coin(amount, transactions.ledger().queries().mix_denom());
    let what = format!("decrease the pledge by {coin}");
    let sent = once(session, transactions.ledger(), what, send(|| transactions.decrease_pledge(coin.clone()))).await?;
    let (amount, when) = (in_display_units(transactions, amount), epoch_end(transactions).await);
    Ok(Done::new(format!("the pledge shrinks by {amount}, returned {when}"), &sent))
}

/// The account's node.
pub(crate) async fn owned(transactions: &Mixnet<SigningClient>) -> Result<NymNodeDetails, CliError> {
    let owner = transactions.ledger().address();
    if let Some(owned) = transactions.owned_node(owner).await? {
        return Ok(owned);
    }
    let missing = || CliError::NotFound { what: format!("a node of {owner}"), hint: "use the account that bonded it" };
    Err(unbonded(transactions, &NodeName::Owner(owner.clone())).await.unwrap_or_else(missing))
}

/// Rewards that were paid out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Claimed {
    /// What was paid, in base units, if the node has said it.
    pub amount: Option<Coin>,
    /// The same for people.
    #[serde(skip)]
    pub shown: String,
    /// The transaction.
    #[serde(flatten)]
    pub receipt: Receipt,
}

impl Claimed {
    /// Reads what a transaction has paid from its events of this kind.
    pub(super) fn of(mixnet: &Mixnet<SigningClient>, sent: &Transaction, event: &str) -> Self {
        let amount = once_sent("the amount is not known", paid_by(sent, event));
        let shown =
            amount.as_ref().map_or_else(|| "the rewards".into(), |paid| in_display_units(mixnet, paid.amount.u128()));
        Self { amount, shown, receipt: Receipt::from(sent) }
    }
}

fn paid_by(sent: &Transaction, event: &str) -> Result<Coin, ClientError> {
    let kind = format!("wasm-{event}");
    let amounts = sent.events_of(&kind).filter_map(|event| event.attribute("amount")?.parse::<Coin>().ok());
    let first = sent.parsed::<Coin>(&kind, "amount")?;
    Ok(Coin { amount: amounts.map(|paid| paid.amount).sum(), ..first })
}

impl fmt::Display for Claimed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "claimed {}\n{}", self.shown, self.receipt)
    }
}

/// Pays out the operator's rewards.
///
/// # Errors
/// [`CliError::Refused`] when there are none, and what the contract refuses.
pub(crate) async fn claim_rewards(transactions: &Mixnet<SigningClient>) -> Result<Claimed, CliError> {
    let earned = transactions.pending_operator_reward(transactions.ledger().address()).await?.amount_earned;
    if earned.is_some_and(|earned| earned.amount.is_zero()) {
        return Err(nothing_to_claim(transactions).await);
    }
    let sent = send(|| transactions.withdraw_operator_reward()).await?;
    Ok(Claimed::of(transactions, &sent, events::WITHDRAW_OPERATOR_REWARD))
}

/// Says it before a fee is paid for nothing.
pub(super) async fn nothing_to_claim(mixnet: &Mixnet<SigningClient>) -> CliError {
    let when = epoch_end(mixnet).await;
    CliError::Refused(format!("there is nothing to claim: nodes that have a role and a score above 0 earn {when}"))
}

/// An amount of the mix denom for people.
pub(super) fn in_display_units(mixnet: &Mixnet<SigningClient>, amount: u128) -> String {
    for_people(&coin(amount, mixnet.ledger().queries().mix_denom()))
}

fn is_signed(document: &[u8], identity: &str, signature: &MessageSignature) -> Result<bool, CliError> {
    let key = decode_identity_key(identity).map_err(|reason| CliError::value("the identity key", identity, reason))?;
    let Ok(signature) = Signature::from_slice(signature.as_bytes()) else {
        return Err(CliError::value("the signature", signature, "it must be 64 bytes in base58"));
    };
    let key = VerifyingKey::from_bytes(&key)
        .map_err(|_| CliError::value("the identity key", identity, "it is not an ed25519 key"))?;
    Ok(ed25519_dalek::Verifier::verify(&key, document, &signature).is_ok())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use nyxd_client::parse_address;
    use sha2::{Digest, Sha256};

    use super::{Bonding, is_signed};
    use crate::identity_key::{from_seed, public_text, sign_contract_message};

    fn reference() -> Bonding {
        Bonding {
            host: "203.0.113.7".into(),
            custom_http_port: None,
            profit_margin_percent: 20,
            interval_operating_cost: 40_000_000,
            pledge: 100_000_000,
        }
    }

    /// docs/protocol/mixnet-contract.md §7.6
    #[test]
    fn the_reference_parameters_give_the_reference_payload_and_signature() {
        let key = from_seed(std::array::from_fn(|index| u8::try_from(index).unwrap()));
        let owner = parse_address("n1qqqsyqcyq5rqwzqfpg9scrgwpugpzysn3jxcwu", "n").unwrap();
        let identity = public_text(&key);
        let payload = reference().unsigned(&owner, 0, &identity, "unym").unwrap().to_base58().unwrap();
        let plaintext = bs58::decode(&payload).into_vec().unwrap();
        assert_eq!(plaintext.len(), 416);
        assert_eq!(
            hex::encode(Sha256::digest(&plaintext)),
            "1f4a51a0e3f00385f13735610f499d707b1369dd1bf8867f1675899a86454fe5"
        );
        let signed = sign_contract_message(&key, &payload).unwrap();
        assert_eq!(
            signed.encoded_signature,
            "5t3KuLYVHNRjECtwgsh6zpN7AFQD7w8UCG3fbAgGzukxmCedCNCWSJRL79Tc9QT8C5hofo5bHUf5rwBzqgjCjxzT"
        );
        let signature = signed.encoded_signature.parse().unwrap();
        assert!(is_signed(&plaintext, &identity, &signature).unwrap());
        let other = Bonding { pledge: 100_000_001, ..reference() };
        let other = other.unsigned(&owner, 0, &identity, "unym").unwrap().to_bytes().unwrap();
        assert!(!is_signed(&other, &identity, &signature).unwrap());
    }

    #[test]
    fn parameters_that_no_contract_takes_are_refused_before_anything_is_signed() {
        let owner = parse_address("n1qqqsyqcyq5rqwzqfpg9scrgwpugpzysn3jxcwu", "n").unwrap();
        let identity = public_text(&from_seed([1; 32]));
        let bad = [
            (Bonding { host: String::new(), ..reference() }, identity.as_str()),
            (Bonding { host: "h".repeat(256), ..reference() }, &identity),
            (Bonding { profit_margin_percent: 101, ..reference() }, &identity),
            (reference(), "notakey"),
        ];
        for (bonding, identity) in bad {
            assert!(bonding.unsigned(&owner, 0, identity, "unym").is_err(), "{bonding:?} {identity}");
        }
        let custom = Bonding { custom_http_port: Some(8081), ..reference() };
        let text =
            String::from_utf8(custom.unsigned(&owner, 3, &identity, "unym").unwrap().to_bytes().unwrap()).unwrap();
        assert!(text.starts_with(r#"{"nonce":3,"#) && text.contains(r#""custom_http_port":8081"#), "{text}");
    }
}
