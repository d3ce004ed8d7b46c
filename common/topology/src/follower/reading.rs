//! Reads the chain, and carries out the decision about that reading.

use nyxd_client::mixnet::contract::directory::Hash;

use super::decision::{Decision, Freshness, Origin, State};
use super::{Follower, SEARCH_PAUSE, SEARCHES};
use crate::TopologyError;
use crate::chain::{Agreed, Chain, Head, Registry};
use crate::descriptions::Descriptions;
use crate::known::Known;
use crate::mirrors::Search;
use crate::stakes::StakeTable;
use crate::topology::now;

impl Follower {
    pub(super) fn state(&self) -> State<'_> {
        let (known, is_local) = (self.known.as_ref(), self.asker.is_local());
        State { known, freshness: self.freshness, role: self.role, is_local, now: now() }
    }

    /// Returns whether there is news. Within an epoch, bonds are read again only if `rereads`.
    pub(super) async fn read_chain(&mut self, rereads: bool) -> Result<bool, TopologyError> {
        let Some(chain) = self.source.chain().cloned() else { return Ok(false) };
        let summary = |this: &Self| (this.known.as_ref().map(|known| known.registry.epoch), this.freshness);
        let (before, was_fresh) = (summary(self), self.is_fresh());
        let mut read = self.update(&chain, rereads).await;
        // The contract may have moved on between the digest and the registry.
        if matches!(read, Ok(None)) {
            read = self.update(&chain, rereads).await;
        }
        let moving = || TopologyError::Disagreement("nobody has the registry that their digest stands for".into());
        if let Err(error) = read.and_then(|done| done.ok_or_else(moving)) {
            self.freshness = if was_fresh { Freshness::Stale } else { self.freshness };
            if self.known.is_none() || self.lacks_list {
                return Err(error);
            } else if was_fresh || self.read.is_none() {
                tracing::warn!(%error, "cannot read or verify the chain: using the last verified topology");
            }
        }
        Ok(summary(self) != before)
    }

    /// `None` if nobody has the registry of the chain's digest.
    async fn update(&mut self, chain: &Chain, rereads: bool) -> Result<Option<()>, TopologyError> {
        let head = chain.head(None).await?;
        self.follow_relay();
        let decision = self.state().decide(&head, rereads, self.list.of(&head.value).is_some());
        let (origin, takes_list) = match decision {
            Decision::Refuse(objection) => return Err(TopologyError::Disagreement(objection.to_owned())),
            Decision::Keep => {
                self.keep(&head.value);
                return Ok(Some(()));
            }
            Decision::Accept { origin, takes_list } => (origin, takes_list),
        };
        self.has_digest = head.value.digest.is_some();
        if takes_list {
            self.lacks_list = self.known.as_ref().is_none_or(|known| known.descriptions != head.value.descriptions);
            self.download_list(&head.value).await;
        }
        let found = match origin {
            Origin::Known(kept) => Some(*kept),
            Origin::Body(digest) => self.registry_of(chain, &head, digest).await?,
            Origin::Pages => Some(chain.registry().await?),
        };
        let Some(registry) = found else { return Ok(None) };
        // Fewer endpoints may have given the pages than the head.
        if self.state().outweighs(registry.evidence) {
            self.keep(&head.value);
            return Ok(Some(()));
        }
        let stakes = self.require_stakes(chain, &head).await?;
        self.mirrors.set_stakes(stakes.as_ref());
        if takes_list {
            let list = self.require_list(&head.value, &registry.value).await?;
            self.descriptions = Descriptions::of(&list.contents.list, &registry.value, &self.asker);
        }
        self.accept(&head.value, registry, stakes);
        Ok(Some(()))
    }

    fn keep(&mut self, head: &Head) {
        if self.freshness.unconfirmed().is_none() {
            tracing::warn!("only one chain endpoint answers: using its epoch, and the nodes that two confirmed");
        }
        (self.freshness, self.has_digest) = (Freshness::Unconfirmed(head.epoch), head.digest.is_some());
    }

    pub(super) fn accept(&mut self, head: &Head, registry: Agreed<Registry>, stakes: Option<StakeTable>) {
        let Agreed { value: registry, evidence, height } = registry;
        let is_first = self.read.is_none() && head.digest.is_some() && self.role.is_anonymous();
        if (is_first || self.is_pinned()) && head.descriptions.is_none() {
            tracing::warn!("the quorum has approved no node descriptions for this epoch: using the newest signed ones");
        }
        // Upstream's gateways serve no topology.
        if registry.is_upstream {
            self.set_gateway(None);
        }
        (self.freshness, self.has_digest, self.lacks_list) = (Freshness::Fresh, head.digest.is_some(), false);
        self.known =
            Some(Known { registry, evidence, read_at: now(), height, descriptions: head.descriptions, stakes });
    }

    /// The registry with the chain's digest: from a server if possible, and otherwise from the chain.
    async fn registry_of(
        &mut self,
        chain: &Chain,
        head: &Agreed<Head>,
        digest: Hash,
    ) -> Result<Option<Agreed<Registry>>, TopologyError> {
        let (epoch, evidence, mut is_checked) = (head.value.epoch, head.evidence, false);
        let found = |value: Registry, height: u64| Agreed { value, evidence, height };
        for search in 1..=SEARCHES {
            let others = match self.mirrors.search(&digest, self.list.of(&head.value)).await {
                Search::Found(body) => {
                    self.list.compare(&head.value, &body);
                    return Ok(Some(found(Registry::new(epoch, body.committed.clone()), head.height)));
                }
                // A local chain is cheap to read.
                Search::Others(others) if others.is_empty() || self.asker.is_local() => break,
                Search::Others(others) => others,
            };
            // Whoever changes a bond in every block must not keep all servers behind: an earlier digest of this epoch will do.
            let number = epoch.interval.current_epoch_absolute_id();
            let recent =
                others.into_iter().filter(|(latest, _)| latest.epoch == number).max_by_key(|(latest, _)| latest.height);
            if let Some((latest, body)) = recent.filter(|_| !std::mem::replace(&mut is_checked, true))
                && let Ok(earlier) = chain.head(Some(latest.height)).await
            {
                if earlier.value == (Head { digest: Some(body.digest), ..head.value }) && earlier.evidence >= evidence {
                    return Ok(Some(found(Registry::new(epoch, body.committed.clone()), latest.height)));
                }
                tracing::warn!("a server's topology does not have the chain's digest");
            }
            if search < SEARCHES {
                tokio::time::sleep(SEARCH_PAUSE).await;
            }
        }
        let read = chain.registry_of(digest, head.height).await?;
        Ok(read.map(|registry| found(Registry { epoch, ..registry }, head.height)))
    }
}
