//! Join files: an operator's signed statement of what it will run. They hold no secret.

use std::path::Path;

use cosmwasm_std::Binary;
use nym_files::{Kind, failed};
use nyxd_client::{AccountId, AccountKey, PublicKey, verify_signature};
use serde::{Deserialize, Serialize};
use serde_json::json;
use url::Url;

use crate::founding::error::{FoundingError, Result, invalid};
use crate::founding::home::Home;
use crate::founding::parameters::PREFIX;
use crate::founding::plan::{NAME_RULE, Plan, canonical, field, is_name};
use crate::founding::validator::{Gentx, Validator};
use crate::founding::values::{NEEDS_TLS, Reach, lacks_tls};

const P2P_PORT: u16 = 26656;

/// What an operator will run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Roles {
    /// A validator: its `HOST` or `HOST:PORT` for peers, and its home, in which missing keys are made.
    pub validator: Option<(String, Home)>,
    /// A public RPC endpoint.
    pub rpc: Option<Url>,
    /// A signer's public address.
    pub signer: Option<Url>,
    /// A node.
    pub node: bool,
    /// In place of `validator`, one whose keys are elsewhere: its host, its node id, and its public consensus key in base64 or as
    /// `nyxd comet show-validator` prints it.
    pub remote_validator: Option<[String; 3]>,
    /// The account that casts a signer's governance votes. Only plans before format 3 accept a signer without one.
    pub governance_key: Option<AccountId>,
}

/// A join file.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Join {
    pub(crate) operator: Operator,
    signature: Binary,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Operator {
    plan: String,
    pub(crate) name: String,
    pub(crate) address: AccountId,
    public_key: Binary,
    pub(crate) validator: Option<Validator>,
    pub(crate) rpc: Option<Url>,
    pub(crate) signer: Option<Url>,
    pub(crate) node: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) governance_key: Option<AccountId>,
}

impl Join {
    /// Signs an operator's roles for one plan.
    ///
    /// # Errors
    /// When a role is malformed or there is none, or the validator's keys cannot be read or made.
    pub fn new(plan: &Plan, name: &str, roles: Roles, key: &AccountKey) -> Result<Self> {
        let Roles { validator, rpc, signer, node, remote_validator, governance_key } = roles;
        let (address, public_key) = (key.address().clone(), key.public_key().to_bytes().into());
        let mut operator = Operator {
            plan: plan.hash(),
            name: name.to_owned(),
            address,
            public_key,
            validator: None,
            rpc,
            signer,
            node,
            governance_key,
        };
        if let Some((url, _)) = operator.addresses().find(|(_, reach)| *reach == Reach::Nobody) {
            return Err(invalid(
                "the address",
                url,
                "nobody can reach it: write one URL with the server's public name",
            ));
        }
        if let Some(url) = operator.rpc.iter().chain(&operator.signer).find(|url| lacks_tls(url)) {
            return Err(invalid("the address", nyxd_client::redacted(url), NEEDS_TLS));
        }
        let host = validator.as_ref().map(|(host, _)| host).or(remote_validator.as_ref().map(|[host, ..]| host));
        if let Some(host) = host {
            let endpoint = if is_endpoint(host) { host.clone() } else { format!("{host}:{P2P_PORT}") };
            if !is_endpoint(&endpoint) || reach_of_endpoint(&endpoint) == Reach::Nobody {
                return Err(invalid(
                    "the validator's host",
                    host,
                    "write HOST or HOST:PORT with the server's public name or address, an IPv6 address in brackets",
                ));
            }
            let (node_id, consensus_key) = match (&validator, &remote_validator) {
                (Some((_, home)), None) => home.keys()?,
                (None, Some([_, node_id, consensus_key])) => public_keys(node_id, consensus_key)?,
                _ => return Err(operator.refused("its validator has both a home and public keys")),
            };
            let mut validator =
                Validator { peer: format!("{node_id}@{endpoint}"), consensus_key, signature: Binary::default() };
            validator.signature = key.sign(&operator.gentx(plan, &validator)?.sign_bytes())?.into();
            operator.validator = Some(validator);
        }
        let join = Self { signature: key.sign(&operator.sign_bytes())?.into(), operator };
        join.verify(plan)?;
        Ok(join)
    }

    /// Reads a join file. [`Founding::new`](crate::founding::Founding::new) verifies it.
    ///
    /// # Errors
    /// When the file is unreadable or holds something else.
    pub fn read(path: &Path) -> Result<Self> {
        let text = Kind::Settings.read_text(path).map_err(failed("read", path))?;
        if text.trim().is_empty() {
            return Err(invalid("the join file", path.display(), "it is empty: its operator has to join again"));
        }
        serde_json::from_str(&text).map_err(|error| {
            let advice = if text.contains("mnemonic") {
                "it holds a mnemonic, so whoever has seen the file can use that account: join again with a new key, and \
                 save only standard output"
            } else if text.contains(['`', '“', '”', '\u{a0}']) {
                "a chat program has changed it: send it as a file"
            } else {
                "`nym-cli network join` makes one"
            };
            invalid("the join file", path.display(), format!("{error}; {advice}"))
        })
    }

    pub(crate) fn verify(&self, plan: &Plan) -> Result<()> {
        let operator = &self.operator;
        let key = operator.key()?;
        let is_signed = |bytes: &[u8], signature: &Binary| verify_signature(&key, bytes, signature).unwrap_or(false);
        if !is_signed(&operator.sign_bytes(), &self.signature) {
            return Err(operator.refused("its signature is wrong, so the file was changed: ask for it again"));
        }
        if operator.plan != plan.hash() {
            return Err(
                operator.refused("it has joined another plan, or this one before an edit: it has to join again")
            );
        }
        if operator.address == plan.deployer()? {
            return Err(operator.refused("its account is the deployer's: join with another"));
        }
        if !is_name(&operator.name) {
            return Err(operator.refused(format!("as its name, {NAME_RULE}")));
        }
        if operator.validator.is_none() && operator.rpc.is_none() && operator.signer.is_none() && !operator.node {
            return Err(operator.refused("it has no role: pass --validator, --rpc, --signer or --node"));
        }
        if plan.format > 2 && operator.signer.is_some() && operator.governance_key.is_none() {
            return Err(operator.refused("a signer needs a governance key: join again with --governance-key"));
        }
        if let Some(key) = &operator.governance_key {
            if operator.signer.is_none() {
                return Err(operator.refused("only a signer has a governance key"));
            }
            if plan.format == 1 {
                return Err(field("format", "format 1 has no governance keys: make a new plan"));
            }
            if key.prefix() != PREFIX || *key == operator.address || *key == plan.deployer()? {
                return Err(
                    operator.refused("its governance key must be another account than its own and the deployer's")
                );
            }
        }
        if let Some(url) = operator.rpc.iter().chain(&operator.signer).find(|url| !is_public(url)) {
            let reason =
                format!("{} must be http or https, without user, query or fragment", nyxd_client::redacted(url));
            return Err(operator.refused(reason));
        }
        if let Some(validator) = &operator.validator {
            let is_peer = |(id, endpoint)| hex::decode(id).is_ok_and(|id| id.len() == 20) && is_endpoint(endpoint);
            if !validator.peer.split_once('@').is_some_and(is_peer)
                || validator.consensus_key.len() != 32
                || !is_signed(&operator.gentx(plan, validator)?.sign_bytes(), &validator.signature)
            {
                return Err(operator.refused("its validator's address, key or signature is malformed"));
            }
        }
        Ok(())
    }
}

impl Operator {
    pub(crate) fn gentx<'a>(&'a self, plan: &'a Plan, validator: &'a Validator) -> Result<Gentx<'a>> {
        Ok(Gentx { plan, moniker: &self.name, account: &self.address, key: self.key()?, validator })
    }

    pub(crate) fn warnings(&self) -> Vec<String> {
        let warnings = self.addresses().filter_map(|(address, reach)| match reach {
            Reach::Everybody => None,
            Reach::Local => Some(format!("{address} of {} is a local address, which others cannot reach", self.name)),
            Reach::Nobody => Some(format!("nobody can reach {address}, so {} has to join again", self.name)),
        });
        let governs_from_server = (self.signer.is_some() && self.governance_key.is_none()).then(|| {
            format!("the key on the server of {} will also cast its governance votes: see --governance-key", self.name)
        });
        warnings.chain(governs_from_server).collect()
    }

    fn addresses(&self) -> impl Iterator<Item = (String, Reach)> {
        let urls = self.rpc.iter().chain(&self.signer).map(|url| (nyxd_client::redacted(url), Reach::of_url(url)));
        let peer = self.validator.iter().filter_map(|validator| validator.peer.split_once('@'));
        urls.chain(peer.map(|(_, endpoint)| (endpoint.to_owned(), reach_of_endpoint(endpoint))))
    }

    pub(crate) fn refused(&self, reason: impl ToString) -> FoundingError {
        invalid("the operator", &self.name, reason)
    }

    fn key(&self) -> Result<PublicKey> {
        let key = json!({"@type": PublicKey::SECP256K1_TYPE_URL, "key": self.public_key});
        let is_own = |key: &PublicKey| key.account_id(PREFIX).is_ok_and(|address| address == self.address);
        PublicKey::from_json(&key.to_string())
            .ok()
            .filter(is_own)
            .ok_or_else(|| self.refused("its key is not its address's"))
    }

    /// The prefix is no protobuf, so the signature is valid for no transaction.
    fn sign_bytes(&self) -> Vec<u8> {
        [b"\0nym network join\0".as_slice(), &canonical(self)].concat()
    }
}

/// What `nyxd comet show-node-id` and `show-validator` print.
fn public_keys(node_id: &str, consensus_key: &str) -> Result<(String, Binary)> {
    let node_id = node_id.trim().to_lowercase();
    if hex::decode(&node_id).map(|id| id.len()) != Ok(20) {
        return Err(invalid("the node id", node_id, "write the 40 hex digits that `nyxd comet show-node-id` prints"));
    }
    let json = serde_json::from_str::<serde_json::Value>(consensus_key).unwrap_or_default();
    let key = Binary::from_base64(json["key"].as_str().unwrap_or(consensus_key).trim()).ok();
    let is_key = |key: &Binary| ed25519_dalek::VerifyingKey::try_from(key.as_slice()).is_ok();
    // The value is not repeated, because it may be the secret key.
    let wrong =
        || invalid("the option", "--consensus-key", "write the public key that `nyxd comet show-validator` prints");
    Ok((node_id, key.filter(is_key).ok_or_else(wrong)?))
}

pub(crate) fn is_public(url: &Url) -> bool {
    matches!(url.scheme(), "http" | "https")
        && url.as_str().len() <= 200
        && url.username().is_empty()
        && url.password().is_none()
        && url.query().is_none()
        && url.fragment().is_none()
}

fn reach_of_endpoint(endpoint: &str) -> Reach {
    endpoint.rsplit_once(':').map_or(Reach::Nobody, |(host, _)| Reach::of_host(host))
}

/// `HOST:PORT`. It goes into every validator's list of peers, so nothing else may hide in it.
fn is_endpoint(text: &str) -> bool {
    let Some((host, port)) = text.rsplit_once(':') else { return false };
    let is_host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => address.parse::<std::net::Ipv6Addr>().is_ok(),
        None => !host.is_empty() && host.chars().all(|letter| letter.is_ascii_alphanumeric() || "-.".contains(letter)),
    };
    is_host && text.len() <= 200 && !port.starts_with('+') && port.parse::<u16>().is_ok_and(|port| port != 0)
}
