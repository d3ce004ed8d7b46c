//! A follower's copy of the approved descriptions (`docs/protocol/topology.md` §6).

use nym_api_requests::ClientError;
use nyxd_client::machine_time;

use super::{Follower, SEARCH_PAUSE, SEARCHES, rotation_of};
use crate::approved::DescriptionList;
use crate::body::Contents;
use crate::chain::{Head, Registry};
use crate::{TopologyError, conflicts};

/// The last list that was downloaded, and the last epoch for which it was approved.
#[derive(Debug, Default)]
pub(super) struct HeldList(Option<(u32, DescriptionList)>);

impl HeldList {
    pub(super) fn of(&self, head: &Head) -> Option<&DescriptionList> {
        self.0.as_ref().map(|(_, list)| list).filter(|list| Some(list.hash()) == head.descriptions)
    }

    /// The list of the epoch before. A diff from any other would tell the server when this client was last online.
    pub(super) fn before(&self, head: &Head) -> Option<&DescriptionList> {
        let previous = head.epoch.interval.current_epoch_absolute_id().checked_sub(1);
        self.0.as_ref().filter(|(epoch, _)| Some(*epoch) == previous).map(|(_, list)| list)
    }

    pub(super) fn set(&mut self, head: &Head, list: DescriptionList) {
        self.0 = Some((head.epoch.interval.current_epoch_absolute_id(), list));
    }

    /// Reports the nodes for which a server has other keys than the approved ones.
    pub(super) fn compare(&self, head: &Head, served: &Contents) {
        let Some(approved) = self.of(head) else { return };
        let rotation = rotation_of(head.epoch).progress.current_key_rotation_id;
        let nodes = conflicts::among(&[&approved.contents.list, &served.list], &served.committed.bonds, rotation);
        conflicts::report(&nodes, "clients use only the approved ones");
    }
}

impl Follower {
    /// Whether it uses the approved descriptions and no others. Nodes need the newest ones.
    pub(crate) fn is_pinned(&self) -> bool {
        self.role.is_anonymous() && self.known.as_ref().is_some_and(|known| known.descriptions.is_some())
    }

    /// Gives up the approved descriptions if the chain is unreachable and their packet keys have expired by the clock.
    pub(super) fn unpin_if_expired(&mut self) {
        let is_stale = self.is_pinned() && !self.is_fresh();
        let Some(known) = self.known.as_mut().filter(|_| is_stale) else { return };
        let (interval, rotation) = (known.registry.epoch.interval, rotation_of(known.registry.epoch));
        let left = rotation.progress.current_rotation_ending_epoch.saturating_sub(rotation.current_absolute_epoch_id);
        let end =
            interval.epoch_end_unix().saturating_add_unsigned(interval.epoch_length().saturating_mul(left).as_secs());
        if machine_time() > end {
            known.descriptions = None;
            tracing::warn!(
                "the approved node descriptions have expired: using the newest signed ones until the chain answers"
            );
        }
    }

    /// The list that this head names. Each server is tried once.
    pub(super) async fn download_list(&mut self, head: &Head) -> Option<DescriptionList> {
        let list = match (self.list.of(head), &head.descriptions) {
            (None, Some(hash)) => self.mirrors.list(hash, self.list.before(head)).await,
            (held, _) => held.cloned(),
        };
        list.inspect(|list| self.list.set(head, list.clone()))
    }

    /// Waits for the nym-apis, and then turns to gateways. No other descriptions take the place of the approved ones.
    pub(super) async fn require_list(
        &mut self,
        head: &Head,
        registry: &Registry,
    ) -> Result<DescriptionList, TopologyError> {
        for search in 1..=SEARCHES {
            if let Some(list) = self.download_list(head).await {
                return Ok(list);
            }
            if search > 1 {
                self.mirrors.choose_gateways(registry, &self.asker);
            }
            if search < SEARCHES && !self.asker.is_local() {
                tokio::time::sleep(SEARCH_PAUSE).await;
            }
        }
        let url = self.apis.first().map(|api| nyxd_client::redacted(api.base())).unwrap_or_default();
        let reason = "neither it nor a gateway serves the node descriptions that are approved for this epoch: use another nym-api";
        Err(ClientError::Decode { url, reason: reason.to_owned() }.into())
    }
}
