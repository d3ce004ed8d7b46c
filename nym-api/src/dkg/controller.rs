//! One signer's part in key generations, step by step: reads the facts, does the most urgent thing, and says when to come
//! again. Everything that must survive a crash is on disk before the transaction that depends on it.

pub(crate) mod keys;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use nym_dkg::{KeyPair, Session};
use nym_dkg_contract::msg::ExecuteMsg;
use nyxd_client::{AccountId, ClientError, Execution, Ledger, Terms};
use rand::rngs::OsRng;

use super::CeremonyError;
use super::facts::{Facts, Phase};
use super::machine::{Elapsed, Holdings, Plan, Planner, Turns};
use super::memory::Memory;
use super::messages::{Batches, votes};
use super::reader::Reader;
use super::record::Record;
use super::step::{Step, StepKind};
use super::store::{ChainIdentity, Store};
use crate::fence::CopyCheck;
use crate::keys::Generations;
use crate::{QuorumKind, tasks};

/// Who this signer is, and how it takes part.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Address of the DKG contract.
    pub dkg_contract: AccountId,
    /// The chain's id.
    pub chain_id: String,
    /// Base58 of the signer's ed25519 public key, to be registered.
    pub identity_key: String,
    /// Base URL of the signer's nym-api, to be registered.
    pub announce_address: String,
    /// Whether proofs are those of signers up to 1.21.1, which copies of keys and dealings pass as well.
    pub format_1: bool,
    /// Folder of the records.
    pub folder: std::path::PathBuf,
    /// How much longer each signer waits than the one before it, where one acts for all.
    pub stagger: Duration,
    /// The first pause after a step that failed; it doubles while the step keeps failing.
    pub first_rest: Duration,
    /// Dealers that are judged at the same time; each takes one thread.
    pub threads: usize,
}

/// What a monotonic clock shows.
pub type Clock = Arc<dyn Fn() -> Duration + Send + Sync>;

/// What came of a pass.
#[derive(Debug)]
pub enum Pass {
    /// A step was done; there may be more.
    Did(StepKind),
    /// A step did not work. It is tried again later; others go on.
    Failed(StepKind, CeremonyError),
    /// Nothing to do. The signer's turn to do what any may do comes then, if it waits for one.
    Idle(Option<Duration>),
}

/// Takes part in key generations for one signer.
pub struct Controller {
    ledger: Arc<dyn Ledger>,
    account: String,
    reader: Reader,
    settings: Settings,
    store: Store,
    keys: Generations,
    clock: Clock,
    memory: Memory,
    batches: Batches,
    /// How long it leaves to other signers what any may do.
    delay: Duration,
    copy_check: Option<Arc<CopyCheck>>,
}

impl Controller {
    /// In the name of the ledger's account. Opens the records.
    ///
    /// # Errors
    /// [`CeremonyError::Storage`].
    pub fn new(
        ledger: Arc<dyn Ledger>,
        settings: Settings,
        keys: Generations,
        clock: Clock,
    ) -> Result<Self, CeremonyError> {
        let account = ledger.sender().map(ToString::to_string).unwrap_or_default();
        let identity = ChainIdentity {
            chain_id: settings.chain_id.clone(),
            dkg_contract: settings.dkg_contract.to_string(),
            account: account.clone(),
        };
        if settings.format_1 {
            tracing::warn!(
                "key generation uses format 1 (ecash_signer.debug.dkg_format_1), in which a member can submit copies \
                 of others' keys and dealings; disable it on all signers together once none runs upstream 1.21"
            );
        }
        Ok(Self {
            reader: Reader::new(ledger.clone(), settings.dkg_contract.clone(), settings.format_1),
            store: Store::open(&settings.folder, &identity)?,
            ledger,
            account,
            settings,
            keys,
            clock,
            memory: Memory::default(),
            batches: Batches::new(),
            delay: Duration::ZERO,
            copy_check: None,
        })
    }

    pub(crate) fn in_quorum(mut self, kind: QuorumKind) -> Self {
        if kind == QuorumKind::Upstream {
            self.reader.fixed_session = Some(Session::UPSTREAM);
        }
        Self { delay: kind.turn_delay(), ..self }
    }

    pub(crate) fn fenced_by(self, copy_check: Arc<CopyCheck>) -> Self {
        Self { copy_check: Some(copy_check), ..self }
    }

    /// The phase that the last pass saw.
    pub fn phase(&self) -> Option<Phase> {
        self.memory.phase()
    }

    /// The block time from which the facts of the last pass change without a transaction.
    pub(crate) fn deadline(&self) -> Option<u64> {
        let facts = self.reader.last.as_ref()?;
        facts.deadline.into_iter().chain(facts.retry.as_ref().map(|retry| retry.not_before)).min()
    }

    /// Reads the facts and does the most urgent step.
    ///
    /// # Errors
    /// [`CeremonyError`] where not even the facts or the records could be read. What a step fails with is in
    /// [`Pass::Failed`].
    pub async fn pass(&mut self) -> Result<Pass, CeremonyError> {
        if let Some(check) = &self.copy_check {
            check.fence().active().await;
        }
        let facts = self.reader.facts().await?;
        let now = (self.clock)();
        if self.memory.follow(&facts, now) {
            // What was refused because a phase was over says nothing about the next.
            self.batches = Batches::new();
        }
        let epoch = facts.epoch;
        let mut record = match self.memory.record.take() {
            Some(record) => record,
            None => self.store.with(move |store| store.record(epoch)).await?,
        };
        let plan = self.plan(&facts, &record, now).await?;
        let Some(step) = plan.steps.into_iter().find(|step| !self.memory.is_resting(step.kind(), now)) else {
            self.memory.record = Some(record);
            return Ok(Pass::Idle(plan.turn_in.into_iter().chain(self.memory.rests(now)).min()));
        };
        let kind = step.kind();
        match self.perform(step, &facts, &mut record).await {
            Ok(()) => {
                self.memory.record = Some(record);
                self.memory.worked(kind);
                Ok(Pass::Did(kind))
            }
            // The record is read again: the step may have changed it without writing it.
            Err(error) => {
                let (now, first) = ((self.clock)(), self.settings.first_rest);
                match error {
                    CeremonyError::Chain(ClientError::SequenceContended { .. }) => {
                        self.memory.lost_race(kind, now, first)
                    }
                    _ => self.memory.failed(kind, now, first),
                }
                Ok(Pass::Failed(kind, error))
            }
        }
    }

    async fn plan(&mut self, facts: &Facts, record: &Record, now: Duration) -> Result<Plan, CeremonyError> {
        let epoch = facts.epoch;
        let encryption_key = match facts.phase {
            // One that was proven in the other format is of no use: another is made.
            Phase::Registration if facts.dealer(&self.account).is_none() => {
                let binding = facts.session.key_of(&self.account);
                let key = self.store.with(move |store| store.encryption_key(epoch)).await?;
                key.filter(|key| key.verify(&binding).is_ok()).map(|key| key.to_base58())
            }
            _ => None,
        };
        if facts.phase == Phase::DealingExchange && self.memory.dealing_lengths.is_none() {
            let dealings = self.store.with(move |store| store.dealings(epoch)).await?;
            self.memory.dealing_lengths = dealings.map(|dealings| dealings.iter().map(Vec::len).collect());
        }
        let judging = (Phase::DealingExchange..Phase::InProgress).contains(&facts.phase);
        if judging && record.outcome.is_none() && !self.memory.verdicts_loaded {
            self.memory.verdicts = self.store.with(move |store| store.verdicts(epoch)).await?;
            self.memory.verdicts_loaded = true;
        }
        let ended = facts.last_ended_epoch();
        let leftovers =
            facts.phase == Phase::InProgress && self.store.with(move |store| store.has_leftovers_up_to(ended)).await?;
        let judged: BTreeSet<u64> = self.memory.verdicts.keys().copied().collect();
        let holdings = Holdings {
            record,
            encryption_key: encryption_key.as_deref(),
            dealings: self.memory.dealing_lengths.as_deref(),
            signing_key: self.keys.secret(epoch).is_some(),
            base_key: facts.in_service.as_ref().is_some_and(|base| self.keys.secret(base.epoch).is_some()),
            judged: &judged,
            leftovers,
        };
        let signer = Planner {
            address: &self.account,
            announce_address: &self.settings.announce_address,
            turns: Turns { stagger: self.settings.stagger },
        };
        let Elapsed { in_phase, can_advance } = self.memory.elapsed(now);
        let elapsed = Elapsed {
            in_phase: in_phase.saturating_sub(self.delay),
            can_advance: can_advance.saturating_sub(self.delay),
        };
        let mut plan = signer.plan(facts, &holdings, &elapsed);
        plan.steps.retain(|step| can_advance >= self.delay || *step != Step::Advance);
        Ok(plan)
    }

    async fn perform(&mut self, step: Step, facts: &Facts, record: &mut Record) -> Result<(), CeremonyError> {
        // These two put this process's address on the chain, and would hide another process that stands there.
        let kept_address = match (&step, &self.copy_check) {
            (Step::Register | Step::Announce, Some(check)) => {
                if !check.check().await? {
                    return Err(CeremonyError::Moved);
                }
                check.address_to_keep().await?
            }
            _ => None,
        };
        let resharing = facts.resharing;
        match step {
            Step::CreateEncryptionKey => {
                let binding = facts.session.key_of(&self.account);
                let keys = compute(move || KeyPair::generate(&binding, &mut OsRng)).await?;
                self.memory.decryption_key = None;
                let epoch = facts.epoch;
                let keys =
                    self.store.with(move |store| store.save_encryption_keys(epoch, &keys).map(|()| keys)).await?;
                self.memory.decryption_key = Some(keys.decryption);
                Ok(())
            }
            Step::Register => self.register(facts, kept_address.map(String::from)).await,
            Step::Deal => self.deal(facts).await,
            Step::SendDealings(pieces) => self.send_dealings(facts, &pieces).await,
            Step::Judge(dealers) => self.judge(facts, &dealers).await,
            Step::Conclude => self.conclude(facts, record).await,
            Step::SendShare => {
                let secret = self.keys.secret(facts.epoch);
                let Some(key) = secret.map(|secret| secret.verification_key()) else { return Ok(()) };
                let message = ExecuteMsg::CommitVerificationKeyShare { share: key.to_base58(), resharing };
                self.send_dkg(&message, "verification key share commitment").await
            }
            Step::Examine(owners) => self.examine(facts, &owners, record).await,
            Step::Vote(ballots) => {
                let multisig = self.multisig().await?;
                let messages: Vec<_> = votes(&ballots).collect();
                self.send_batch(&multisig, messages.into_iter(), "verification key VerifyVerificationKeyShare").await
            }
            Step::Execute(proposals) => {
                let multisig = self.multisig().await?;
                let messages = proposals
                    .into_iter()
                    .map(|proposal_id| nym_multisig_contract::msg::ExecuteMsg::Execute { proposal_id });
                self.send_batch(&multisig, messages, "Multisig::Execute").await
            }
            Step::Advance => self.send_dkg(&ExecuteMsg::AdvanceEpochState {}, "advancing DKG state").await,
            // The check has logged why, and the step is tried again after its rest.
            Step::Announce if kept_address.is_some() => Err(CeremonyError::Moved),
            Step::Announce => {
                let new_address = self.settings.announce_address.clone();
                self.send_dkg(&ExecuteMsg::UpdateAnnounceAddress { new_address }, "updating announce address").await
            }
            Step::TidyUp => {
                let ended = facts.last_ended_epoch();
                self.store.with(move |store| store.conclude_up_to(ended)).await
            }
        }
    }

    async fn register(&mut self, facts: &Facts, kept_address: Option<String>) -> Result<(), CeremonyError> {
        let epoch = facts.epoch;
        let Some(key) = self.store.with(move |store| store.encryption_key(epoch)).await? else { return Ok(()) };
        let message = ExecuteMsg::RegisterDealer {
            bte_key_with_proof: key.to_base58(),
            identity_key: self.settings.identity_key.clone(),
            announce_address: kept_address.unwrap_or_else(|| self.settings.announce_address.clone()),
            resharing: facts.resharing,
        };
        self.send_dkg(&message, "registering as a dealer").await
    }

    async fn multisig(&mut self) -> Result<AccountId, CeremonyError> {
        Ok(self.reader.multisig().await?.address().clone())
    }

    async fn send_dkg(&mut self, message: &ExecuteMsg, memo: &str) -> Result<(), CeremonyError> {
        let message = Execution::new(&self.settings.dkg_contract, message, vec![])?;
        self.ledger.execute(vec![message], memo, Terms::default()).await?;
        Ok(())
    }

    /// Sends as many of the messages as fit one transaction; the next pass sees what is left.
    async fn send_batch<M: serde::Serialize>(
        &mut self,
        contract: &AccountId,
        messages: impl Iterator<Item = M>,
        memo: &str,
    ) -> Result<(), CeremonyError> {
        let batch = self.batches.first(messages.map(|message| Execution::new(contract, &message, vec![])))?;
        let size = batch.len();
        match self.ledger.execute(batch, memo, Terms::default()).await {
            Ok(_) => {
                self.batches.taken();
                Ok(())
            }
            Err(error) if error.is_refusal() && self.batches.refused(size) => {
                tracing::debug!(%error, messages = size, "reducing the number of messages per transaction");
                Ok(())
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// Runs long arithmetic where it keeps no connection waiting.
async fn compute<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, CeremonyError> {
    Ok(tasks::blocking(work).await?)
}
