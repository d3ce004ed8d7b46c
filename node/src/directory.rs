//! Publishing to upstream's directory contract, on a network that has one (`docs/upstream/node.md`).
//!
//! [`plan`] decides what to write from the node's [`Facts`] and what is [`Published`].

mod entries;
mod planning;
#[cfg(test)]
mod tests;

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use cosmwasm_std::Binary;
use ed25519_dalek::{Signer as _, SigningKey};
pub use entries::Facts;
use nym_admission::{Peer, RateLimit};
use nym_io::backoff::Backoff;
use nym_io::clock;
use nym_server::health::Cause;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, ClientError, Contract, Ledger, SigningClient};
use planning::{Entry, signed_bytes};
pub use planning::{Plan, Published, plan};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::description::Description;
use crate::health::Health;
use crate::release::AnnouncedRelease;

/// The variable of a network's description that names the contract.
pub const CONTRACT_VARIABLE: &str = "DIRECTORY_CONTRACT_ADDRESS";
/// Between two comparisons with the chain while nothing changes in the node.
const SWEEP_INTERVAL: Duration = Duration::from_secs(600);
const FIRST_RETRY: Duration = Duration::from_secs(30);
/// Transactions at once, and the seconds until each further one. This limits the fees if another copy of the node overwrites
/// the entries, or an endpoint hides them. Failed ones count too, because an endpoint can feign the failure.
const WRITE_BURST: u32 = 8;
const WRITE_INTERVAL: u32 = 3600;

/// The directory contract.
pub struct Directory<L> {
    contract: Contract<(Value, Value), L>,
    writes: RateLimit,
}

#[derive(Deserialize)]
struct Sequence {
    next_sequence: u64,
}

#[derive(Deserialize)]
struct Entries {
    entries: Vec<LabelledEntry>,
}

#[derive(Deserialize)]
struct LabelledEntry {
    label: String,
    entry: Entry,
}

#[derive(Deserialize)]
struct Labels {
    labels: Vec<Label>,
}

#[derive(Deserialize)]
struct Label {
    label: String,
    config: LabelConfig,
}

#[derive(Deserialize)]
struct LabelConfig {
    max_size: usize,
}

impl<L: Ledger> Directory<L> {
    /// The contract at this address.
    pub fn new(ledger: L, address: AccountId) -> Self {
        Self { contract: Contract::new(ledger, address), writes: RateLimit::new(WRITE_BURST, WRITE_INTERVAL) }
    }

    /// What it holds of a node.
    ///
    /// # Errors
    /// The chain does not answer, or the contract is of another kind.
    pub async fn read(&self, node_id: u32) -> Result<Published, ClientError> {
        // The sequence comes first: if a write lands before the entries are read, the contract refuses ours.
        let Sequence { next_sequence } = self.contract.ask(&json!({ "sequence": { "node_id": node_id } })).await?;
        let Entries { entries } = self.contract.ask(&json!({ "node_entries": { "node_id": node_id } })).await?;
        let Labels { labels } = self.contract.ask(&json!({ "allowed_labels": {} })).await?;
        Ok(Published {
            node_id,
            next_sequence,
            entries: entries.into_iter().map(|found| (found.label, found.entry)).collect(),
            max_sizes: labels.into_iter().map(|allowed| (allowed.label, allowed.config.max_size)).collect(),
        })
    }

    /// Makes the plan's changes in one transaction, or sends nothing if it has none.
    async fn write(&self, published: &Published, plan: &Plan, identity: &SigningKey) -> Result<(), ClientError> {
        let (node_id, mut sequence, mut messages) = (published.node_id, published.next_sequence, Vec::new());
        for (label, data) in &plan.changes {
            let signature = Binary::from(identity.sign(&signed_bytes(node_id, label, sequence, data)).to_vec());
            let mut fields =
                json!({ "node_id": node_id, "label": label, "sequence": sequence, "signature": signature });
            let message = if data.is_empty() {
                json!({ "delete_node_entry": fields })
            } else {
                fields["data"] = json!(Binary::from(data.clone()));
                json!({ "set_node_entry": fields })
            };
            messages.push((message, Vec::new()));
            sequence = sequence.saturating_add(1);
        }
        if !messages.is_empty() {
            self.writes.take(Peer::at(Ipv4Addr::LOCALHOST.into()), crate::unix_time()).map_err(|_| {
                ClientError::Message {
                    what: "the update",
                    reason: "too many were tried, so the next one waits up to an hour or for a restart".to_owned(),
                }
            })?;
            self.contract.execute_many(&messages, "updating directory entries").await?;
            tracing::info!(entries = plan.labels(), "updated the directory contract");
        }
        Ok(())
    }
}

/// The only writer of a node's entries.
pub(crate) struct Publisher {
    pub(crate) directory: Directory<SigningClient>,
    pub(crate) mixnet: Mixnet,
    pub(crate) identity: SigningKey,
    pub(crate) description: Description,
    pub(crate) release: AnnouncedRelease,
    pub(crate) health: Arc<Health>,
    pub(crate) is_local: bool,
}

impl Publisher {
    /// Never returns. It notices new Sphinx keys and a new version within `interval`, without asking the chain.
    pub(crate) async fn run(self, interval: Duration) {
        let (mut last, mut due, mut logged) = (None, clock::now(), Vec::new());
        let mut backoff = Backoff::new(FIRST_RETRY, SWEEP_INTERVAL);
        loop {
            let facts = Facts::of(&self.description, self.release.known().await, self.is_local);
            // Two copies of a node would pay to overwrite each other's keys.
            if !self.health.live.has(Cause::SecondCopy) && (last.as_ref() != Some(&facts) || clock::now() >= due) {
                let (problems, pause) = match self.publish(&facts).await {
                    Ok(Some(problems)) => {
                        backoff.reset();
                        (problems, SWEEP_INTERVAL)
                    }
                    // The log already says that the node is not bonded.
                    Ok(None) => (Vec::new(), backoff.fail()),
                    Err(error) => (vec![format!("{error}; the fees are paid by {}", facts.account)], backoff.fail()),
                };
                for problem in problems.iter().filter(|problem| !logged.contains(*problem)) {
                    tracing::warn!("cannot publish to the directory contract: {problem}");
                }
                (last, due, logged) = (Some(facts), clock::now() + pause, problems);
            }
            nym_io::supervisor::sleep(interval).await;
        }
    }

    /// Returns what could not be published, or `None` if the node is not bonded.
    async fn publish(&self, facts: &Facts) -> Result<Option<Vec<String>>, ClientError> {
        let name = bs58::encode(self.identity.verifying_key()).into_string();
        let bond = self.mixnet.node_by_identity(&name).await?.map(|node| node.bond_information);
        let Some(bond) = bond.filter(|bond| !bond.is_unbonding) else {
            *self.health.is_in_directory.lock() = None;
            return Ok(None);
        };
        let mut published = self.directory.read(bond.node_id).await?;
        let needed = plan(facts, &published);
        *self.health.is_in_directory.lock() = Some(needed.is_listed);
        self.directory.write(&published, &needed, &self.identity).await?;
        if !needed.is_listed && !needed.changes.is_empty() {
            published = self.directory.read(bond.node_id).await?;
            *self.health.is_in_directory.lock() = Some(plan(facts, &published).is_listed);
        }
        Ok(Some(needed.problems))
    }
}
