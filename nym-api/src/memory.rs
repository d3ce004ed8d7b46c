//! What this signer remembers of deposits and tickets, and whether that is all (`docs/protocol/signer-memory.md`).
//!
//! A deposit buys one ticketbook for ever, and only signers know which ones did. Signers come and go, and disks are lost
//! or restored from old copies, so a signer answers for a deposit only once it knows what the signers before it knew.

mod comparison;
mod handover;
mod inheritance;
mod inquiry;
mod marks;
#[cfg(test)]
mod models;
mod peers;
mod testimony;
mod trust;
mod votes;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use inheritance::{Presented, Witnesses, always_meets};
use inquiry::Inquiries;
use nym_api_requests::memory::DEPOSITS_PER_PAGE;
use nym_api_requests::payouts::RETENTION_DAYS;
use nym_api_requests::quorum::KeyGeneration;
use nym_api_requests::{Consumed, ErrorCode};
use nym_ecash::{EcashDay, VALIDITY_DAYS};
use nyxd_client::TimeBounds;
use parking_lot::Mutex;
use peers::History;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use trust::{Event, Trust};
pub(crate) use votes::EarlierVotes;

use crate::QuorumKind;
use crate::chain::{Outlook, QuorumChain};
use crate::config::EcashDebug;
use crate::context::Context;
use crate::error::{ApiError, ApiResult};
use crate::keys::{Generation, KeyFollower};
use crate::metrics::Metrics;
use crate::storage::{GenerationMemory, Recollection, Result, Storage};
use crate::workers::{Busy, Workers};

/// Days for which a database of an earlier release kept tickets, whatever its settings.
const FORMER_RETENTION_DAYS: u32 = 7;
/// Seconds after which no earlier request can be signed, and no earlier ticketbook spent: a ticketbook's week, and a day.
const FORGETTABLE: i64 = (VALIDITY_DAYS as i64 + 1) * 86_400;
/// Pages of which an attempt is remembered.
const ATTEMPTS: usize = 4096;
/// Requests for deposits that may wait for other signers' word, so that the rest is served meanwhile.
const WAITING: usize = 128;
/// Seconds for which votes are taken on a payment. Signers that have left can vote for it as long.
const VOTING: i64 = 3600;
/// What of one signer's questions is answered at the same time: a ticket's is one, a page of deposits eight.
const QUESTIONS: usize = 64;
/// What a page of deposits counts.
const PAGE: u32 = 8;

/// What this signer remembers, and what it takes over from others.
#[derive(Debug)]
pub struct Memory {
    pub(crate) context: Arc<Context>,
    pub(crate) keys: Arc<KeyFollower>,
    pub(crate) chain: QuorumChain,
    pub(crate) storage: Storage,
    pub(crate) workers: Workers,
    pub(crate) metrics: Metrics,
    pub(crate) settings: EcashDebug,
    pub(crate) kind: QuorumKind,
    pub(crate) state: State,
}

/// Whose memory says whether a deposit is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recalled {
    /// This signer's own.
    Here,
    /// That of earlier signers, which may have come into the database just now.
    FromOthers,
}

impl Memory {
    /// The generation that signs for a deposit that was read from the chain. No signer signs with keys that were replaced before the
    /// deposit was made, even if it has not noticed: so later signers need not ask earlier ones about such deposits.
    pub(crate) async fn generation_for(&self, deposit_id: u32) -> ApiResult<Arc<Generation>> {
        self.state.highest_deposit.fetch_max(deposit_id, Ordering::SeqCst);
        let mut outlook = self.state.outlook.lock().await;
        let generation = self.context.in_service()?;
        if deposit_id < outlook.next_deposit && outlook.in_service == Some(generation.epoch_id()) {
            return Ok(generation);
        }
        // One query serves all deposits that were read before it began.
        let next_deposit = self.state.highest_deposit.swap(0, Ordering::SeqCst).max(deposit_id).saturating_add(1);
        *outlook = self.chain.outlook_after(next_deposit).await?;
        if outlook.in_service != Some(generation.epoch_id())
            && let Err(error) = self.keys.refresh().await
        {
            tracing::warn!(%error, "the keys in service are not known");
        }
        let generation = self.context.in_service()?;
        if deposit_id < outlook.next_deposit && outlook.in_service == Some(generation.epoch_id()) {
            Ok(generation)
        } else {
            Err(keys_changing())
        }
    }

    /// Makes sure that this signer knows whether a deposit is used by anything but `request`, or refuses.
    pub(crate) async fn recall(
        &self,
        deposit_id: u32,
        request: [u8; 32],
        generation: &Generation,
    ) -> ApiResult<Recalled> {
        self.confirm(generation).await?;
        let memory = self.memory_of(generation).await?;
        if deposit_id >= memory.first_deposit {
            return Ok(Recalled::Here);
        }
        let storage = &self.storage;
        if storage.recollection(memory.epoch_id, deposit_id).await? == Recollection::Complete {
            return Ok(Recalled::FromOthers);
        }
        let _waiting = self.state.wait().map_err(|busy| ApiError::from(busy).with_consumed(Consumed::No))?;
        let source = self.source(&memory).await?;
        let (page, presented) = (deposit_id / DEPOSITS_PER_PAGE, Some(Presented { deposit: deposit_id, request }));
        // What is undecided under earlier keys is listed as unknown to the signers of later ones.
        for earlier in storage.memories().await? {
            if earlier.epoch_id < memory.epoch_id
                && storage.recollection(earlier.epoch_id, deposit_id).await? == Recollection::Undecided
                && let Ok(source) = self.source(&earlier).await
            {
                self.take_over(&earlier, &source, page, presented).await?;
            }
        }
        self.take_over(&memory, &source, page, presented).await?;
        match storage.recollection(memory.epoch_id, deposit_id).await? {
            Recollection::Complete => Ok(Recalled::FromOthers),
            Recollection::Missing | Recollection::Undecided => Err(incomplete(format!(
                "deposit {deposit_id} predates this signer's records, and too few signers of DKG epoch {} have \
                 confirmed whether it is used: try again in a few minutes; operators can help by starting former \
                 signers",
                source.epoch_id()
            ))),
        }
    }

    /// What this signer remembers as one of a generation that is in service. What it notes at the first sight of it
    /// decides whose memory it needs.
    pub(crate) async fn memory_of(&self, generation: &Generation) -> ApiResult<GenerationMemory> {
        let epoch_id = generation.epoch_id();
        let memories = self.storage.memories().await?;
        let memory = match memories.iter().find(|memory| memory.epoch_id == epoch_id) {
            Some(memory) => *memory,
            None => {
                let outlook = self.chain.outlook().await?;
                if outlook.in_service != Some(epoch_id) {
                    return Err(keys_changing());
                }
                let former = self.chain.generation_before(epoch_id).await?;
                let continued = |former: &KeyGeneration| {
                    let earlier = memories.iter().find(|memory| memory.epoch_id == former.epoch_id);
                    earlier
                        .filter(|_| !self.kind.shares_records() && always_meets(&generation.public, former))
                        .map_or(outlook.next_deposit, |memory| memory.first_deposit)
                };
                let first_deposit = former.as_ref().map_or(0, continued);
                // Others have voted in its place if it did not sign just before, and it may have on record what they voted for.
                let was_signer = |epoch_id| memories.iter().any(|memory| memory.epoch_id == epoch_id);
                let has_shrunk = |earlier: &KeyGeneration| !always_meets(&generation.public, earlier);
                let must_ask = match former {
                    Some(former) if !was_signer(former.epoch_id) || has_shrunk(&former) => true,
                    Some(_) => self.retired().await?.iter().any(|retired| has_shrunk(&retired.generation)),
                    None => false,
                };
                let votes_after = if must_ask { Some(self.last_foreign_day().await?) } else { None };
                self.storage.begin_memory(epoch_id, first_deposit, votes_after).await?
            }
        };
        self.begin_voting(epoch_id).await;
        Ok(memory)
    }

    /// The first spend date for which this signer has all the tickets and votes that it ever recorded.
    async fn complete_from(&self) -> ApiResult<EcashDay> {
        let today = self.context.today().await?;
        Ok(complete_from(today, self.state.trust().lost_at(), self.state.kept_from, *self.state.erased_before.lock()))
    }

    /// Notes, before it happens, that tickets of earlier days are erased.
    pub(crate) fn note_erasure(&self, before: EcashDay) {
        let mut erased_before = self.state.erased_before.lock();
        *erased_before = Some(before).max(*erased_before);
    }

    pub(crate) async fn time_bounds(&self) -> ApiResult<TimeBounds> {
        Ok(TimeBounds::read(self.chain.ledger().as_ref(), self.context.now().await).await?)
    }

    /// Corrects the dates that were noted while the clock was ahead.
    pub(crate) async fn correct_dates(&self, now: TimeBounds) -> ApiResult<()> {
        if !now.agree() {
            return Ok(());
        }
        let latest = now.latest();
        self.storage.vote_after_at_most(day_of(latest.saturating_add(86_400))?).await?;
        if self.state.trust().lost_at().is_some_and(|lost_at| lost_at > latest.saturating_add(VOTING)) {
            self.storage.lost_at_latest(latest).await?;
            self.state.note(Event::Corrected(latest));
        }
        Ok(())
    }

    /// Whether earlier deposits are refused here until there are new keys, or until [`FORGETTABLE`] has passed.
    pub(crate) async fn awaits_new_keys(&self, epoch_id: u64) -> ApiResult<bool> {
        let memories = self.storage.memories().await?;
        match memories.iter().find(|memory| memory.epoch_id == epoch_id && memory.lost_at.is_some()) {
            Some(memory) => Ok(!self.missing_pages(memory).await?.is_empty()),
            None => Ok(false),
        }
    }

    /// Others may have voted for tickets that were spent up to this day, if they voted in this signer's place until now.
    async fn last_foreign_day(&self) -> ApiResult<EcashDay> {
        day_of(self.time_bounds().await?.latest().saturating_add(VOTING))
    }

    /// Notes that others vote in this signer's place while it has no share of the keys in service. It records tickets of older
    /// keys all the same.
    pub(crate) async fn note_absence(&self) -> ApiResult<()> {
        match self.context.in_service() {
            Ok(generation) if self.context.own_share(&generation).is_err() => {
                Ok(self.storage.vote_after(self.last_foreign_day().await?).await?)
            }
            _ => Ok(()),
        }
    }

    fn witnesses(&self, generation: &KeyGeneration) -> Witnesses {
        let believe_fewer = self.settings.believe_fewer_former_signers;
        Witnesses::of(generation.signers.len(), generation.threshold, believe_fewer)
    }
}

/// What the process knows beside the database.
#[derive(Debug)]
pub(crate) struct State {
    outlook: tokio::sync::Mutex<Outlook>,
    /// Of those that were read from the chain since the last query for the outlook began.
    highest_deposit: AtomicU32,
    /// Held by whoever confirms that the database is the latest.
    confirming: tokio::sync::Mutex<()>,
    trust: Mutex<Trust>,
    started: tokio::time::Instant,
    /// An earlier release may have removed tickets spent before this day.
    kept_from: Option<EcashDay>,
    /// This release has erased those spent before this day.
    erased_before: Mutex<Option<EcashDay>>,
    history: tokio::sync::Mutex<Option<History>>,
    last_earlier_proposal: tokio::sync::Mutex<Option<votes::LastProposal>>,
    attempts: Mutex<HashMap<(u64, u32), Turn>>,
    inquiries: Inquiries,
    signed: comparison::Signed,
    waiting: Arc<Semaphore>,
    questions: Mutex<HashMap<[u8; 32], Arc<Semaphore>>>,
}

impl State {
    pub(crate) async fn restore(storage: &Storage, context: &Context) -> Result<Self> {
        let identity = context.identity.verifying_key().to_bytes();
        if storage.kept_from().await?.is_some()
            && let Ok(today) = context.today().await
            && let Ok(day) = today.minus_days(FORMER_RETENTION_DAYS)
        {
            storage.kept_from_at_latest(day).await?;
        }
        let kept_from = storage.kept_from().await?;
        let lost_at = storage.memories().await?.iter().filter_map(|memory| memory.lost_at).max();
        let trust = Trust::at_start(storage.records().await?, lost_at, storage.is_kept_under(identity).await?);
        Ok(Self {
            outlook: tokio::sync::Mutex::default(),
            highest_deposit: AtomicU32::default(),
            confirming: tokio::sync::Mutex::default(),
            trust: Mutex::new(trust),
            started: tokio::time::Instant::now(),
            kept_from,
            erased_before: Mutex::new(storage.erased_before().await?),
            history: tokio::sync::Mutex::default(),
            last_earlier_proposal: tokio::sync::Mutex::default(),
            attempts: Mutex::default(),
            inquiries: Inquiries::default(),
            signed: comparison::Signed::default(),
            waiting: Arc::new(Semaphore::new(WAITING)),
            questions: Mutex::default(),
        })
    }

    fn trust(&self) -> Trust {
        *self.trust.lock()
    }

    /// The only way in which [`Self::trust`] changes.
    fn note(&self, event: Event) -> Trust {
        let mut trust = self.trust.lock();
        *trust = trust.next(event);
        *trust
    }

    /// Held by a request for a deposit that waits for other signers' word.
    fn wait(&self) -> std::result::Result<OwnedSemaphorePermit, Busy> {
        self.waiting.clone().try_acquire_owned().map_err(|_| Busy)
    }

    /// Held while a signer's question is answered.
    fn question_of(&self, identity: [u8; 32], size: u32) -> std::result::Result<OwnedSemaphorePermit, Busy> {
        let places =
            self.questions.lock().entry(identity).or_insert_with(|| Arc::new(Semaphore::new(QUESTIONS))).clone();
        places.try_acquire_many_owned(size).map_err(|_| Busy)
    }

    /// Held by whoever takes over a page.
    fn attempt(&self, epoch_id: u64, page: u32) -> Arc<tokio::sync::Mutex<Option<Attempt>>> {
        let mut attempts = self.attempts.lock();
        if attempts.len() > ATTEMPTS {
            attempts.retain(|_, attempt| Arc::strong_count(attempt) > 1);
        }
        attempts.entry((epoch_id, page)).or_default().clone()
    }
}

/// When a page was asked for last, and how long it rests.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    first_at: Instant,
    at: Instant,
    rest: Duration,
}

/// Who reads a page of former signers' deposits, and the last attempt.
type Turn = Arc<tokio::sync::Mutex<Option<Attempt>>>;

/// The first spend date from which a signer has every ticket and vote that it has recorded.
fn complete_from(
    today: EcashDay,
    lost_at: Option<i64>,
    kept_from: Option<EcashDay>,
    erased_before: Option<EcashDay>,
) -> EcashDay {
    let after_loss = lost_at.and_then(|lost_at| EcashDay::containing(lost_at.saturating_add(86_400)).ok());
    let after_upgrade = kept_from.min(today.minus_days(FORMER_RETENTION_DAYS).ok());
    today.minus_days(RETENTION_DAYS).ok().max(after_loss).max(after_upgrade).max(erased_before).unwrap_or(today)
}

pub(crate) fn day_of(time: i64) -> ApiResult<EcashDay> {
    EcashDay::containing(time)
        .map_err(|error| ApiError::refused(ErrorCode::DateOutOfRange, format!("the time is wrong: {error}")))
}

/// This signer knows too little to answer; nothing is used up.
fn incomplete(reason: String) -> ApiError {
    ApiError::refused(ErrorCode::MemoryIncomplete, reason).with_consumed(Consumed::No)
}

/// New keys come into service at this moment.
pub(crate) fn keys_changing() -> ApiError {
    ApiError::refused(ErrorCode::KeysChanging, "new keys are being activated: try again in a few seconds")
        .with_consumed(Consumed::No)
}
