//! Gives the chain's list of ports to the exits that have no policy of their own (`docs/protocol/hops.md` §5).

use std::path::{Path, PathBuf};
use std::time::Duration;

use nym_exits::Policy;
use nym_io::disk::blocking;
use nym_topology::{ChainSource, Ports, TopologyError, VotedPorts};
use nyxd_client::Changes;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::NodeError;

/// In the node's data folder.
const FILE: &str = "exit_policy.json";
/// How long a first start waits for the list.
const FIRST_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Keeps exits on the chain's list, and on the last one that it knows while the chain is out of reach.
#[derive(Debug)]
pub struct PolicyFollower {
    reader: VotedPorts,
    policies: Vec<Policy>,
    file: Option<PathBuf>,
    known: Option<Known>,
    /// Whether the file has what is known.
    is_stored: bool,
    changes: Changes,
    pause: Duration,
}

#[derive(Debug, Serialize, Deserialize)]
struct Known {
    contract: String,
    ports: Ports,
    /// The time of the block at which these were first read, in Unix seconds.
    since: u64,
}

impl PolicyFollower {
    /// Applies the list that `folder` has, and the chain's if it has none. `None` if no policy follows the chain.
    ///
    /// # Errors
    /// [`NodeError::NoExitPolicy`] if the network is known to have neither a list nor a URL.
    pub async fn begin(
        mut policies: Vec<Policy>,
        source: Option<&ChainSource>,
        folder: Option<&Path>,
        pause: Duration,
    ) -> Result<Option<Self>, NodeError> {
        policies.retain(Policy::follows_chain);
        if policies.is_empty() {
            return Ok(None);
        }
        let without_list = if policies.iter().all(Policy::has_url) { Ok(None) } else { Err(NodeError::NoExitPolicy) };
        let Some(source) = source else { return without_list };
        // The node list is verified from the same block, so neither outlives the other's trust.
        let trust_file = folder.map(|folder| folder.join("topology.trust.json"));
        let Some(reader) = VotedPorts::new(source, trust_file)? else { return without_list };
        let file = folder.map(|folder| folder.join(FILE));
        let known = file.as_deref().and_then(load).filter(|known| known.contract == reader.contract().as_ref());
        let watcher = crate::network::watcher_of(source, pause).unwrap_or_default();
        let changes = watcher.changes([reader.contract()]);
        let mut follower = Self { reader, policies, file, known, is_stored: true, changes, pause };
        if follower.known.is_some() {
            follower.apply();
        } else if matches!(timeout(FIRST_READ_TIMEOUT, follower.finds_no_list()).await, Ok(Ok(true))) {
            without_list?;
        }
        Ok(Some(follower))
    }

    /// Never returns.
    pub async fn follow(mut self) {
        let mut last_complaint = None;
        loop {
            let refreshed = self.refresh().await;
            if refreshed.is_err() || !self.is_stored {
                self.changes.retry();
            }
            let is_closed = self.known.is_none() && !self.policies.iter().all(Policy::has_url);
            let complaint = match (&refreshed, is_closed) {
                (Err(_), true) => Some("cannot read the exit policy from the chain, so the exits refuse everything"),
                (Err(_), false) => Some("cannot read the exit policy from the chain; keeping the current one"),
                (Ok(()), true) => {
                    Some("the chain has no exit policy, so the exits refuse everything: give --exit-policy FILE")
                }
                (Ok(()), false) => None,
            };
            if let Some(complaint) = complaint.filter(|_| complaint != last_complaint) {
                tracing::warn!(error = refreshed.err().map(tracing::field::display), "{complaint}");
            }
            last_complaint = complaint;
            self.changes.wait(self.pause).await;
        }
    }

    async fn finds_no_list(&mut self) -> Result<bool, TopologyError> {
        self.refresh().await?;
        Ok(self.known.is_none() && self.reader.is_absent().await?)
    }

    async fn refresh(&mut self) -> Result<(), TopologyError> {
        let (block, ports) = self.reader.read().await?;
        if let Some(ports) = ports.filter(|ports| is_news(self.known.as_ref(), ports, block.time)) {
            // A time in the future would keep out every later list.
            let since = block.time.min(crate::unix_time());
            self.known = Some(Known { contract: self.reader.contract().to_string(), ports, since });
            self.apply();
            self.is_stored =
                self.store().await.inspect_err(|error| tracing::warn!(%error, "cannot save the exit policy")).is_ok();
        } else if !self.is_stored {
            self.is_stored = self.store().await.is_ok();
        }
        Ok(())
    }

    fn apply(&self) {
        let Some(Known { contract, ports, .. }) = &self.known else { return };
        self.policies.iter().for_each(|policy| policy.take_ports(contract, ports.ranges()));
        tracing::info!("the exits follow the chain's list, less the ports that you reject: {ports}");
    }

    async fn store(&mut self) -> Result<(), nym_files::FileError> {
        let text = serde_json::to_vec(&self.known).expect("texts and a number are JSON");
        let Some(file) = self.file.clone() else { return Ok(()) };
        blocking(move || nym_files::write_private(&file, &text)).await
    }
}

/// An endpoint that lags must not bring back an earlier list.
fn is_news(known: Option<&Known>, ports: &Ports, block_time: u64) -> bool {
    known.is_none_or(|known| known.ports != *ports && block_time >= known.since)
}

fn load(file: &Path) -> Option<Known> {
    let text = nym_files::read(file).ok()??;
    let known = serde_json::from_slice(&text);
    known.inspect_err(|error| tracing::warn!(%error, "{} is damaged, and is ignored", file.display())).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_list_of_no_earlier_block_replaces_the_known_one() {
        let [old, new] = [22, 443].map(|port| Ports::new([port..=port]));
        let known = Known { contract: String::new(), ports: new.clone(), since: 100 };
        assert!(is_news(None, &old, 0) && is_news(Some(&known), &old, 100));
        assert!(!is_news(Some(&known), &old, 99) && !is_news(Some(&known), &new, 101));
    }

    #[test]
    fn a_released_file_keeps_its_list() {
        let known = load(&Path::new("tests/released/f17ea1db").join(FILE)).expect("it can be read");
        assert_eq!(known.contract, "n1ha6ynx4t830hwpy7shs9mqlmhylchxwtx52gajk6dl05nl3peceq2y9x98");
        assert_eq!((known.ports, known.since), (Ports::new([1..=65_535]), 1_799_525_338));
    }
}
