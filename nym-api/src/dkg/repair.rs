//! A member that lacks its share or its records begins a resharing (`docs/protocol/quorum-contracts.md` §4.11). The contract limits
//! the rate, and keeps the keys in service if the new ones would have fewer spare shares.

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use nym_io::backoff::Backoff;
use tokio::time::Instant;

use crate::QuorumKind;
use crate::error::ApiResult;
use crate::memory::Memory;
use crate::shutdown::Shutdown;

/// How long the need has to last. It outlasts a stale answer, and leaves the first move to the admin.
const DELAY: Duration = Duration::from_secs(120);
/// The longest pause after the contract has refused.
const MAX_PAUSE: Duration = Duration::from_secs(3600);

/// What one signer knows of its place in the quorum.
#[derive(Clone, Copy, Debug, Default)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub(crate) struct Situation {
    pub(crate) is_member: bool,
    /// Keys are in service, no ceremony runs, and none is to be tried again.
    pub(crate) is_settled: bool,
    pub(crate) holds_share: bool,
    /// It refuses earlier deposits until there are new keys.
    pub(crate) has_lost_records: bool,
}

impl Situation {
    pub(crate) fn needs_resharing(self) -> bool {
        self.is_member && self.is_settled && (!self.holds_share || self.has_lost_records)
    }
}

/// Counts the members without a share, and begins a resharing when this signer needs one.
pub(crate) async fn run(memory: Arc<Memory>, every: Duration, shutdown: Shutdown) {
    let (context, contracts) = (&memory.context, &memory.chain.contracts);
    let mut changes = memory.chain.watcher.changes([contracts.dkg.address(), contracts.group.address()]);
    let (mut due, mut backoff) = (None::<Instant>, Backoff::new(DELAY, MAX_PAUSE));
    while shutdown.wait(&mut changes, every).await {
        let needed = match situation(&memory).await {
            Ok(situation) => situation.needs_resharing() && memory.kind == QuorumKind::Own && context.fence.is_active(),
            Err(error) => {
                tracing::debug!(%error, "cannot tell whether every member holds a share");
                changes.retry();
                continue;
            }
        };
        if !needed {
            due = None;
            backoff.reset();
            continue;
        }
        changes.retry();
        if *due.get_or_insert(Instant::now() + DELAY) <= Instant::now() {
            match contracts.dkg.trigger_resharing().await {
                Ok(_) => tracing::warn!("began a resharing, because this signer lacks its key share or its records"),
                Err(error) => {
                    tracing::warn!(%error, "this signer lacks its key share or its records, and cannot begin a resharing")
                }
            }
            due = Some(Instant::now() + backoff.fail());
        }
    }
}

async fn situation(memory: &Memory) -> ApiResult<Situation> {
    let contracts = &memory.chain.contracts;
    let keys = contracts.dkg.key_generations().await?;
    let generation = memory.context.generations.in_service();
    // Until this signer has read the keys in service, it cannot tell who holds them.
    let Some(generation) =
        generation.filter(|known| keys.in_service.as_ref().is_some_and(|keys| keys.epoch_id == known.epoch_id()))
    else {
        return Ok(Situation::default());
    };
    let voting = contracts.group.members().try_filter(|member| std::future::ready(member.weight > 0));
    let members: Vec<String> = voting.map_ok(|member| member.addr).try_collect().await?;
    let is_holder = |member: &&String| generation.public.signers.iter().any(|signer| signer.owner == **member);
    let without_share = members.len() - members.iter().filter(is_holder).count();
    memory.metrics.members_without_share.set(i64::try_from(without_share).unwrap_or(i64::MAX));
    Ok(Situation {
        is_member: contracts.dkg.ledger().sender().is_some_and(|account| members.contains(&account.to_string())),
        is_settled: keys.ceremony.is_none() && keys.retry.is_none(),
        holds_share: generation.own.is_some(),
        has_lost_records: memory.awaits_new_keys(generation.epoch_id()).await?,
    })
}
