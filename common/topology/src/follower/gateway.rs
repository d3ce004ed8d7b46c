//! Following the network through a gateway, and that gateway's part in it (`docs/protocol/topology.md` §7).

use std::sync::Arc;
use std::time::Duration;

use nyxd_client::{Evidence, ProofError, machine_time};
use tokio::time::{Instant, timeout};

use super::way::Way;
use super::{Follower, Source};
use crate::body::{Latest, ProvedVersion};
use crate::chain::{Agreed, Chain, Head, Registry};
use crate::descriptions::Descriptions;
use crate::entry_gateway::EntryGateway;
use crate::mirror::{Base, Mirror, MirrorError};
use crate::stakes::StakeTable;
use crate::topology::now;
use crate::{Topology, TopologyError};

/// Seconds for which a gateway can keep its client in an epoch that has ended, with an old proof or by not answering.
const MAX_DELAY: u64 = 900;
/// A gateway renews its proof this often.
const PROOF_INTERVAL: Duration = Duration::from_secs(240);
/// The same after a failure. A development chain has no proofs.
const PROOF_RETRY_INTERVAL: Duration = Duration::from_secs(25);
/// For all of a gateway's requests in one round. Its own topology waits meanwhile.
const SERVING_TIMEOUT: Duration = Duration::from_secs(30);

/// A client's gateway.
#[derive(Debug)]
pub(super) struct OwnGateway {
    identity: [u8; 32],
    /// One for each of its addresses; the first has answered last.
    mirrors: Vec<Mirror>,
    has_served: bool,
    has_warned: bool,
}

/// The version that a gateway last tried to prove, and when it tries again.
pub(super) type ProofSchedule = Option<(Latest, Instant)>;

#[derive(Debug, thiserror::Error)]
enum GatewayError {
    #[error(transparent)]
    Download(#[from] MirrorError),
    #[error(transparent)]
    Proof(#[from] ProofError),
    #[error("{0}")]
    Refused(&'static str),
}

impl Follower {
    /// The last verified topology, however old, if a gateway could prove a newer one. Nothing is sent.
    pub fn stored(&self) -> Option<Arc<Topology>> {
        self.last_verified().filter(|_| self.takes_proofs()).map(|topology| self.complete(topology))
    }

    /// The current topology, if the gateway proves it. No other server is contacted, except the chain at a first start.
    pub fn read_from_gateway(&mut self) -> futures::future::BoxFuture<'_, Option<Arc<Topology>>> {
        Box::pin(async move {
            self.take_way(Way::of(&self.route)).ok()?;
            self.start_light_client().await.ok()?;
            self.refresh_from_gateway().await
        })
    }

    /// Whether the list is all that a client may use, because it is approved or comes from the gateway.
    pub fn is_exclusive(&self) -> bool {
        self.is_pinned() || self.takes_proofs()
    }

    pub(crate) fn takes_proofs(&self) -> bool {
        self.source.chain().is_some_and(|chain| chain.has_anchor())
            && self.known.as_ref().is_some_and(|known| !known.registry.is_upstream)
    }

    /// From now on, other servers are contacted only if this gateway fails and the last list is too old. That takes a trust anchor.
    /// A follower with a relayed route also asks this gateway first for the files that the chain names.
    pub fn set_gateway(&mut self, gateway: Option<EntryGateway>) {
        self.gateway.clone_from(&gateway);
        self.mirrors.set_own(gateway.as_ref().filter(|_| self.role.is_relayed()));
        let Some(chain) = self.source.chain().cloned() else { return };
        let is_usable = self.takes_proofs() || chain.has_anchor() && self.known.is_none();
        let Some(gateway) = gateway.filter(|_| is_usable) else {
            self.source = Source::Chain(chain);
            return;
        };
        let (has_served, has_warned) = match &self.source {
            Source::Gateway(_, same) if same.identity == gateway.identity => (same.has_served, same.has_warned),
            _ => (false, false),
        };
        let own = OwnGateway { identity: gateway.identity, mirrors: gateway.mirrors(), has_served, has_warned };
        self.source = Source::Gateway(chain, own);
    }

    /// A gateway's proof is verified from a trusted header, and an anchor is only a hash. So a first start gets one from the chain.
    pub(crate) async fn start_light_client(&self) -> Result<(), TopologyError> {
        match &self.source {
            Source::Gateway(chain, _) if self.known.is_none() => chain.head(None).await.map(drop),
            _ => Ok(()),
        }
    }

    /// The client's gateway, at the address that has answered last.
    pub(super) fn gateway_mirror(&self) -> Option<&Mirror> {
        let Source::Gateway(_, gateway) = &self.source else { return None };
        gateway.mirrors.first()
    }

    /// Whether the gateway can have something new.
    pub(super) fn is_gateway_due(&self, is_refresh_due: bool) -> bool {
        self.known.as_ref().is_none_or(|known| {
            let interval = known.registry.epoch.interval;
            !self.is_fresh()
                || is_refresh_due && !self.is_pinned()
                || machine_time() >= interval.epoch_end_unix()
                || now().saturating_sub(known.read_at) >= interval.epoch_length().as_secs()
        })
    }

    /// The gateway's topology, or the last one while that is recent enough. `None` if other servers are needed.
    pub(super) async fn read_privately(&mut self) -> Option<Arc<Topology>> {
        if let Some(topology) = self.refresh_from_gateway().await {
            return Some(topology);
        }
        let (is_pinned, interval) = (self.is_pinned(), self.known.as_ref()?.registry.epoch.interval);
        let Source::Gateway(_, gateway) = &mut self.source else { return None };
        let grace = if gateway.has_served { MAX_DELAY.min(interval.epoch_length().as_secs() / 4) } else { 0 };
        if (is_pinned || gateway.has_served)
            && machine_time() < interval.epoch_end_unix().saturating_add_unsigned(grace)
        {
            return self.last_verified().map(|topology| self.note_read(topology));
        }
        if !std::mem::replace(&mut gateway.has_warned, true) && !self.role.is_relayed() {
            tracing::warn!(
                "the gateway does not serve a current, approved node list: fetching it from the chain and the nym-apis, which see this IP address"
            );
        }
        None
    }

    pub(crate) async fn refresh_from_gateway(&mut self) -> Option<Arc<Topology>> {
        let Source::Gateway(chain, gateway) = &self.source else { return None };
        let (chain, addresses) = (chain.clone(), gateway.mirrors.len());
        for _ in 0..addresses {
            let downloaded = self.download_from_gateway(&chain).await;
            let Source::Gateway(_, gateway) = &mut self.source else { return None };
            let Err(error) = downloaded else {
                (gateway.has_served, gateway.has_warned) = (true, false);
                self.store().await;
                let topology = self.last_verified()?;
                self.refresh_ports(&topology, true).await;
                return Some(self.note_read(topology));
            };
            tracing::info!(%error, "cannot read the node list from the gateway");
            gateway.mirrors.rotate_left(1);
        }
        None
    }

    async fn download_from_gateway(&mut self, chain: &Chain) -> Result<(), GatewayError> {
        let Source::Gateway(_, gateway) = &mut self.source else { return Err(MirrorError::Missing.into()) };
        let mirror = gateway.mirrors.first_mut().ok_or(MirrorError::Missing)?;
        let ProvedVersion { version, proof } = mirror.proof().await?;
        let (head, block) = chain.verify(&proof).await?;
        if block.time.saturating_add(MAX_DELAY) < now() {
            return Err(GatewayError::Refused("its proof is too old"));
        }
        let known = self.known.as_ref().map(|known| known.registry.epoch);
        if let Some(objection) = known.and_then(|known| known.objection(&head.epoch, machine_time(), false)) {
            return Err(GatewayError::Refused(objection));
        }
        let Some(hash) = &head.descriptions else {
            // One source could give this client its own keys, so several are compared, and waiting would not help.
            gateway.has_served = false;
            return Err(GatewayError::Refused("no node descriptions are approved for this epoch"));
        };
        let approved = match self.list.of(&head) {
            Some(held) => held.clone(),
            None => mirror.list(hash, self.list.before(&head)).await?,
        };
        self.list.set(&head, approved.clone());
        let served = mirror.body(&version, Base::Shared(Some(&approved))).await?;
        if Some(served.digest) != head.digest {
            return Err(GatewayError::Refused("its list does not have the chain's digest"));
        }
        let stakes = match (&mut self.stakes, head.stakes) {
            (Some(held), Some(hash)) => {
                if held.of(&head).is_none() {
                    held.table = Some(mirror.stakes(hash).await?);
                }
                held.table.clone()
            }
            _ => None,
        };
        self.list.compare(&head, &served);
        let registry = Registry::new(head.epoch, served.committed.clone());
        self.descriptions = Descriptions::of(&approved.contents.list, &registry, &self.asker);
        self.accept(
            &head,
            Agreed { value: registry, evidence: Evidence::Proof, height: block.height.saturating_sub(1) },
            stakes,
        );
        Ok(())
    }

    /// A gateway adds the approved descriptions and a recent proof to what it has published.
    pub(super) async fn serve_clients(&mut self) -> Option<()> {
        let (cache, chain) = (self.cache.clone().filter(|_| self.has_digest)?, self.source.chain()?.clone());
        let (latest, known) = (cache.latest()?, self.known.as_ref()?);
        if self.proof_schedule.as_ref().is_some_and(|(tried, next)| *tried == latest && Instant::now() < *next) {
            return None;
        }
        let head = Head {
            epoch: known.registry.epoch,
            digest: Some(known.registry.digest()),
            descriptions: known.descriptions,
            stakes: known.stakes.as_ref().map(StakeTable::hash),
        };
        let (height, before) = (known.height, self.list.before(&head).cloned());
        let serving = async {
            if head.descriptions.is_some() {
                let is_new = self.list.of(&head).is_none();
                let list = self.download_list(&head).await?;
                if is_new {
                    cache.set_lists(before.iter().chain([&list]));
                }
            }
            let pause = match chain.proof_of(&head, height).await {
                Ok(proof) => {
                    cache.set_proof(&ProvedVersion { version: latest.version.clone(), proof: proof? });
                    PROOF_INTERVAL
                }
                Err(error) => {
                    tracing::debug!(%error, "cannot prove the node list for clients");
                    PROOF_RETRY_INTERVAL
                }
            };
            self.proof_schedule = Some((latest, Instant::now() + pause));
            Some(())
        };
        timeout(SERVING_TIMEOUT, serving).await.ok()?
    }
}
