//! Taking over what the signers of before remember of deposits (`docs/protocol/signer-memory.md` §4): page by page, latest
//! first, in the background and whenever somebody asks for one. What was taken over is this signer's own afterwards, so
//! that it reaches signers of all generations to come.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ed25519_dalek::VerifyingKey;
use futures::stream::FuturesUnordered;
use futures::{StreamExt, TryStreamExt};
use nym_api_requests::SignedMessage;
use nym_api_requests::memory::{DEPOSITS_PER_PAGE, DepositMemory, DepositPage, DepositsQuestion};
use nym_api_requests::quorum::{KeyGeneration, Signer};
use nym_io::backoff::doubled;
use nym_server::health::Cause;

use super::inheritance::{Presented, Witnesses, judge};
use super::peers::is_revoked;
use super::{Attempt, FORGETTABLE, Memory, day_of, incomplete};
use crate::error::ApiResult;
use crate::peer_polls::PeerPolls;
use crate::shutdown::Shutdown;
use crate::storage::{GenerationMemory, Inheritance};

/// Longest pause before a page is asked for again of which too little is known.
const LONGEST_REST: Duration = Duration::from_secs(3600);
/// The pause when somebody waits for it.
const SHORTEST_REST: Duration = Duration::from_secs(1);
/// Polls in a row in which a signer cannot verify tickets before it reports that. One fails whenever a quorum starts together.
const FAILED_POLLS: u32 = 2;
/// Polling periods for which a revoked key's signers are asked for a page. Giving up is final, so a restart must not cause it.
const POLLS_BEFORE_GIVING_UP: u32 = 30;

/// Whose memory is taken over.
#[derive(Debug)]
pub(super) struct Source {
    generation: KeyGeneration,
    witnesses: Witnesses,
    /// Whether these are the signers beside this one, which has lost its memory, and not those before it.
    is_own: bool,
}

impl Source {
    pub(super) fn epoch_id(&self) -> u64 {
        self.generation.epoch_id
    }
}

impl Memory {
    /// Takes over all there is, and goes on listening what others remember of this signer.
    pub(crate) async fn run(self: Arc<Self>, every: Duration, shutdown: Shutdown) {
        let (mut changes, mut polls) = (self.context.generations.changes(), PeerPolls::new(every));
        let (mut is_complete, mut logged) = (false, 0);
        let mut failed_polls = 0;
        loop {
            let version = *changes.borrow_and_update();
            let records = self.storage.records().await.ok().filter(|_| is_complete);
            if polls.take(records.map(|records| (records, version))) {
                let gathering = async {
                    self.context.fence.active().await;
                    let gathered = self.gather().await;
                    self.check_tickets(&mut failed_polls).await;
                    gathered
                };
                let gathered = tokio::select! {
                    () = shutdown.triggered() => return,
                    gathered = gathering => gathered,
                };
                is_complete = matches!(gathered, Ok(0)) && self.state.trust().is_confirmed() && failed_polls == 0;
                match gathered {
                    Ok(missing) if missing == logged => {}
                    Ok(missing) => {
                        logged = missing;
                        if missing == 0 {
                            tracing::info!("earlier deposits are synchronised");
                        } else {
                            tracing::info!(missing, "earlier deposits are not fully synchronised yet");
                        }
                    }
                    Err(error) => tracing::debug!(%error, "cannot synchronise records from other signers"),
                }
            }
            if !shutdown.sleep_until_change(&mut changes, every).await {
                return;
            }
        }
    }

    /// Keeps [`Cause::RecordsMissing`] up to date.
    async fn check_tickets(&self, failed_polls: &mut u32) {
        // An error means that it is no signer, or has a fault that another cause names.
        let obstacle = self.obstacle_to_tickets().await.ok().flatten();
        *failed_polls = if obstacle.is_some() { failed_polls.saturating_add(1) } else { 0 };
        if *failed_polls == FAILED_POLLS {
            tracing::warn!(obstacle, "this signer refuses tickets");
        }
        if self.context.is_enabled {
            self.context.health.set(Cause::RecordsMissing, *failed_polls >= FAILED_POLLS);
        }
    }

    /// Takes over what earlier signers remember and this one does not know yet. Returns the number of pages that are still
    /// not complete. Background tasks do it all the time; call it to have it done.
    ///
    /// # Errors
    /// Of chain and database; signers that do not answer are left out.
    pub async fn gather(&self) -> ApiResult<usize> {
        if let Some(generation) = self.context.generations.in_service().filter(|_| self.context.is_enabled) {
            let holds_share = self.context.own_share(&generation).is_ok();
            // Also without the share, so that the resharing that brings it back ends the wait after a loss, too.
            if holds_share || generation.public.signers.iter().any(|signer| self.context.is_this(signer)) {
                self.listen(&generation, usize::MAX).await?;
            }
            if holds_share {
                self.memory_of(&generation).await?;
            }
        }
        let (mut missing, mut missing_in_service) = (0, 0);
        let in_service = self.context.generations.in_service().map(|generation| generation.epoch_id());
        // Earlier generations first: later ones ask for what was taken over then, also of signers that have left.
        for memory in self.storage.memories().await? {
            if Some(memory.epoch_id) >= in_service {
                missing_in_service = self.gather_of(&memory).await?;
                missing += missing_in_service;
            } else if memory.lost_at.is_none() {
                missing += self.gather_of(&memory).await?;
            }
        }
        self.metrics.memory_pages_missing.set(i64::try_from(missing_in_service).unwrap_or(i64::MAX));
        Ok(missing)
    }

    /// The pages of earlier deposits that are not complete, latest first.
    pub(super) async fn missing_pages(&self, memory: &GenerationMemory) -> ApiResult<Vec<u32>> {
        let pages = memory.first_deposit.div_ceil(DEPOSITS_PER_PAGE);
        let complete: HashSet<u32> = self.storage.complete_pages(memory.epoch_id).await?.into_iter().collect();
        Ok((0..pages).rev().filter(|page| !complete.contains(page)).collect())
    }

    async fn gather_of(&self, memory: &GenerationMemory) -> ApiResult<usize> {
        let missing = self.missing_pages(memory).await?;
        if missing.is_empty() {
            return Ok(0);
        }
        let source = match self.source(memory).await {
            Ok(source) => source,
            Err(error) => {
                tracing::debug!(epoch_id = memory.epoch_id, %error, "no signers are available to synchronise earlier deposits from");
                return Ok(missing.len());
            }
        };
        for page in &missing {
            self.take_over(memory, &source, *page, None).await?;
        }
        Ok(self.missing_pages(memory).await?.len())
    }

    /// The signers of the generation before; after a loss, those beside this one, once everything that this one may have
    /// signed and forgotten has expired.
    pub(super) async fn source(&self, memory: &GenerationMemory) -> ApiResult<Source> {
        let generation = match memory.lost_at {
            None => self.chain.generation_before(memory.epoch_id).await?.ok_or_else(|| {
                incomplete(format!("the chain knows no keys before those of epoch {}", memory.epoch_id))
            })?,
            Some(lost_at) => {
                let rest = lost_at.saturating_add(FORGETTABLE).saturating_sub(self.time_bounds().await?.earliest());
                if rest > 0 {
                    return Err(incomplete(format!(
                        "this signer has lost records and serves earlier deposits again in {} hours, or after the \
                         next key generation: use the other signers",
                        rest / 3600 + 1
                    )));
                }
                self.context.generation(Some(memory.epoch_id))?.public.clone()
            }
        };
        let witnesses = self.witnesses(&generation);
        Ok(Source { generation, witnesses, is_own: memory.lost_at.is_some() })
    }

    /// Takes over a page. In the background one that was tried lately rests; for somebody who waits it is tried again soon.
    pub(super) async fn take_over(
        &self,
        memory: &GenerationMemory,
        source: &Source,
        page: u32,
        presented: Option<Presented>,
    ) -> ApiResult<()> {
        let (began, somebody_waits) = (Instant::now(), presented.is_some());
        let attempt = self.state.attempt(memory.epoch_id, page);
        let mut attempt = attempt.lock().await;
        let least = self.settings.quorum_polling_rate;
        match *attempt {
            Some(last) if somebody_waits && last.at < began => {
                tokio::time::sleep(least.min(SHORTEST_REST).saturating_sub(last.at.elapsed())).await;
            }
            // Somebody else has tried for all who wait.
            Some(_) if somebody_waits => return Ok(()),
            Some(last) if last.at.elapsed() < last.rest => return Ok(()),
            _ => {}
        }
        let at = Instant::now();
        let first_at = attempt.map_or(at, |last| last.first_at);
        let may_give_up = at.duration_since(first_at) >= least.saturating_mul(POLLS_BEFORE_GIVING_UP);
        if let Some(list) = self.read_page(memory, source, page, presented, may_give_up).await? {
            let today = day_of(self.time_bounds().await?.latest())?;
            // Nobody tells when a request expires: none can be for a later date than one that is made today.
            let expiration = today.default_expiration().unwrap_or(today);
            self.storage.inherit(memory.epoch_id, page, expiration, list).await?;
        }
        let rest = attempt.map_or(least.min(LONGEST_REST), |last| doubled(last.rest, 1, LONGEST_REST));
        *attempt = Some(Attempt { first_at, at, rest });
        Ok(())
    }

    /// What enough signers say together, or all that answer; `None` if those are too few.
    async fn read_page(
        &self,
        memory: &GenerationMemory,
        source: &Source,
        page: u32,
        presented: Option<Presented>,
        may_give_up: bool,
    ) -> ApiResult<Option<Inheritance>> {
        let question = DepositsQuestion {
            identity: self.context.identity_text(),
            asked: String::new(),
            epoch_id: source.epoch_id(),
            in_service: memory.epoch_id,
            page,
            time: self.context.now().await,
        };
        let first = page.saturating_mul(DEPOSITS_PER_PAGE);
        let count = memory.first_deposit.saturating_sub(first).min(DEPOSITS_PER_PAGE);
        let mut asked = FuturesUnordered::new();
        for signer in &source.generation.signers {
            let list = self.list_of(signer, source, &question);
            asked.push(async move { (signer, list.await) });
        }
        let (mut lists, mut outcome) = (Vec::new(), None);
        let mut silent = Vec::new();
        let mut are_all_others_gone = false;
        while let Some((signer, answer)) = asked.next().await {
            let is_final = asked.is_empty();
            match answer {
                Ok(list) => lists.push(list),
                Err(reason) => {
                    tracing::debug!(page, reason, "cannot fetch used deposits from a signer");
                    silent.push(signer);
                }
            }
            if is_final {
                let unsure = source.witnesses.unsure_among(self.gone(&silent, source.witnesses).await.len());
                are_all_others_gone = unsure > 0 && unsure == silent.len();
                // In an empty list every deposit is unknown.
                lists.resize(lists.len() + unsure, Vec::new());
            }
            if lists.len() < source.witnesses.needed {
                continue;
            }
            let (witnesses, read) = (source.witnesses, std::mem::take(&mut lists));
            let judged =
                self.workers.run(move || (judge(&read, first, count, witnesses, is_final, presented), read)).await?;
            let is_decided = judged.0.undecided.is_empty();
            (outcome, lists) = (Some(judged.0), judged.1);
            if is_decided {
                break;
            }
        }
        // Nobody will bring back the servers of a revoked key. Later generations inherit these deposits as used, too.
        if let Some(Inheritance { used, undecided }) = &mut outcome
            && may_give_up
            && are_all_others_gone
            && !undecided.is_empty()
            && self.is_revoked(source).await?
        {
            tracing::warn!(
                page,
                deposits = undecided.len(),
                "deposits whose records were lost with a revoked key count as used"
            );
            used.extend(undecided.drain(..).map(|deposit| (deposit, None)));
        }
        Ok(outcome)
    }

    async fn is_revoked(&self, source: &Source) -> ApiResult<bool> {
        let history: Vec<_> = self.chain.contracts.dkg.key_generations_history().try_collect().await?;
        let retired_at =
            history.iter().find(|listed| listed.epoch_id == source.epoch_id()).and_then(|listed| listed.retired_at);
        Ok(retired_at.is_some_and(|at| is_revoked(&source.generation, at.seconds().cast_signed())))
    }

    /// What another signer of the keys in service holds now; `None` if it does not tell.
    pub(super) async fn current_list(
        &self,
        signer: &Signer,
        keys: &KeyGeneration,
        page: u32,
    ) -> Option<Vec<DepositMemory>> {
        let source = Source { generation: keys.clone(), witnesses: self.witnesses(keys), is_own: true };
        let (identity, epoch_id, time) = (self.context.identity_text(), keys.epoch_id, self.context.now().await);
        let question = DepositsQuestion { identity, asked: String::new(), epoch_id, in_service: epoch_id, page, time };
        self.list_of(signer, &source, &question).await.ok()
    }

    /// One signer's word on a page, to a question that is signed for it alone.
    async fn list_of(
        &self,
        signer: &Signer,
        source: &Source,
        question: &DepositsQuestion,
    ) -> Result<Vec<DepositMemory>, String> {
        let (epoch_id, page) = (question.epoch_id, question.page);
        if self.context.is_this(signer) {
            self.storage.settle().await.map_err(|error| error.to_string())?;
            return self.storage.deposit_list(epoch_id, page).await.map_err(|error| error.to_string());
        }
        let identity = signer.identity.and_then(|identity| VerifyingKey::from_bytes(&identity).ok());
        let identity = identity.ok_or("it registered no ed25519 identity")?;
        let asked = bs58::encode(identity.as_bytes()).into_string();
        let signed = SignedMessage::sign(DepositsQuestion { asked, ..question.clone() }, &self.context.identity);
        let peer = self.context.peer(&signer.api);
        let bytes = peer.deposit_memory(&signed).await.map_err(|error| error.to_string())?;
        let read = self.workers.run(move || DepositPage::read_verified(&bytes, &identity)).await;
        let read = read.map_err(|busy| busy.to_string())??;
        let is_asked_for = read.epoch_id == epoch_id && read.number == page;
        // Signed once nothing could be added, or lately: an old answer that somebody kept proves nothing.
        let is_final = read.in_service > epoch_id;
        let is_fresh = read.time.abs_diff(question.time) < 86_400;
        if is_asked_for && (is_final || source.is_own && is_fresh) {
            Ok(read.deposits)
        } else {
            Err(format!("{} answered for another page or time", signer.api))
        }
    }
}
