//! Following the network (7): which nodes there are, and which packet keys are in use.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_api_requests::NymApiClient;
use nym_api_requests::directory::KeyRotationInfo;
use nym_topology::{Agents, Follower, Settings, Sources, Topology};
use rand::rngs::OsRng;
use tokio::sync::watch;

use crate::NodeError;
use crate::config::Config;
use crate::mixing::next_hops::NextHops;
use crate::packet_keys::PacketKeys;
use crate::standing::be_asked;

/// Looks at the chain after which the agents of monitors are read again.
const AGENTS_EVERY: u32 = 4;

/// What a node does with what it hears of the network.
pub(crate) struct NetworkListener {
    pub(crate) next_hops: Arc<NextHops>,
    pub(crate) packet_keys: Arc<PacketKeys>,
    /// Signs requests to be asked for new keys.
    pub(crate) identity: SigningKey,
    /// For whoever wants to know it.
    pub(crate) topology: watch::Sender<Option<Arc<Topology>>>,
}

impl NetworkListener {
    /// Makes the keys of the current rotation, and returns what keeps them and the list of nodes up to date. A node that has keys
    /// already starts without an answer.
    pub(crate) async fn begin(self, config: &Config) -> Result<impl Future<Output = ()> + use<>, NodeError> {
        let sources = Sources { nym_apis: config.nym_apis.clone(), chain: config.chain.clone() };
        let apis: Vec<_> = sources.nym_apis.iter().cloned().map(NymApiClient::new).collect::<Result<_, _>>()?;
        let (look, file, local) = (config.look, config.topology_file.clone(), config.local);
        let settings = Settings { look, file, local, with_vpn: config.vpn.is_some(), ..Settings::default() };
        let agents = config.chain.as_ref().map_or(Ok(None), |chain| Agents::new(chain, &settings))?;
        let follower = Follower::new(sources, settings)?;
        match follower.rotation().await {
            Ok(rotation) => drop(self.keep_keys(&rotation)?),
            Err(error) if self.packet_keys.all().is_empty() => return Err(error.into()),
            Err(error) => tracing::warn!(%error, "continuing with the stored Sphinx keys"),
        }
        Ok(async move {
            let next_hops = self.next_hops.clone();
            let (heard, mut latest) = watch::channel(None);
            let follow =
                follower.follow(|| next_hops.take_missed(), |topology| drop(heard.send_replace(Some(topology))));
            let apply = async {
                while latest.changed().await.is_ok() {
                    let topology = latest.borrow_and_update().clone();
                    if topology.is_some_and(|topology| self.apply(topology)) {
                        self.announce(&apis).await;
                    }
                }
            };
            tokio::join!(follow, apply, self.follow_agents(agents, AGENTS_EVERY * look));
        })
    }

    async fn follow_agents(&self, agents: Option<Agents>, pause: Duration) {
        while let Some(agents) = &agents {
            match agents.read().await {
                Ok(agents) => self.next_hops.replace_agents(&agents),
                Err(error) => {
                    tracing::debug!(%error, "cannot refresh the network monitor agents; keeping the previous list")
                }
            }
            tokio::time::sleep(pause).await;
        }
    }

    /// Returns whether there are new packet keys.
    fn apply(&self, topology: Arc<Topology>) -> bool {
        if !topology.nodes.is_empty() {
            let rotation = topology.rotation.progress.current_key_rotation_id;
            self.next_hops.replace_list(rotation, &topology.nodes);
        }
        let kept = self.keep_keys(&topology.rotation);
        self.topology.send_replace(Some(topology));
        kept.unwrap_or_else(|error| {
            tracing::error!(%error, "cannot rotate the Sphinx keys");
            false
        })
    }

    /// Returns whether there are new ones.
    fn keep_keys(&self, rotation: &KeyRotationInfo) -> Result<bool, NodeError> {
        let newest = || self.packet_keys.all().iter().map(|key| key.rotation).max();
        let before = newest();
        self.packet_keys.keep(rotation.progress.current_key_rotation_id, rotations(rotation), &mut OsRng)?;
        Ok(newest() != before)
    }

    /// Has all nym-apis ask for the new keys now: an epoch is not long.
    async fn announce(&self, apis: &[NymApiClient]) {
        let answers = join_all(apis.iter().map(|api| be_asked(api, &self.identity))).await;
        for reason in answers.into_iter().flatten().filter_map(Result::err) {
            tracing::debug!(reason, "cannot ask a nym-api to fetch the new Sphinx keys");
        }
    }
}

/// The rotations whose keys a node has in an epoch (2.6): the next one's in the last epoch before it, so that everybody
/// learns it in time, and the previous one's in the first epoch after it, for packets on their way.
fn rotations(KeyRotationInfo { current_absolute_epoch_id, progress, .. }: &KeyRotationInfo) -> RangeInclusive<u32> {
    let current = progress.current_key_rotation_id;
    let is_first = *current_absolute_epoch_id == progress.current_rotation_starting_epoch;
    let is_last = *current_absolute_epoch_id >= progress.current_rotation_ending_epoch;
    current.saturating_sub(is_first.into())..=current.saturating_add(is_last.into())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_mixnet_contract::types::{Interval, KeyRotationState};

    use super::*;

    #[test]
    fn keys_overlap_by_an_epoch_on_both_sides() {
        let state = KeyRotationState { validity_epochs: 3, initial_epoch_id: 0 };
        let mut interval = Interval::beginning(720, Duration::from_secs(3600), 0).unwrap();
        let mut kept = Vec::new();
        for _ in 0..7 {
            kept.push(rotations(&KeyRotationInfo::new(&interval, state)));
            interval = interval.advanced();
        }
        assert_eq!(kept, [0..=0, 0..=0, 0..=1, 0..=1, 1..=1, 1..=2, 1..=2]);
    }
}
