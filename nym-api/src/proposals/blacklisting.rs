//! Proposals to blacklist double spenders and to withhold their deposits: made here, and voted on once the evidence is verified.

use nym_api_requests::quorum::key_of_base58;
use nym_ecash::CredentialSpendingData;
use nyxd_client::ecash::contract::constants::SHARED_PUBLIC_KEY;
use nyxd_client::ecash::contract::types::{DoubleSpendEvidence, ForfeitEvidence};

use super::evidence::{EvidenceError, check_double_spend, check_forfeit};
use super::{Agenda, Proposals};
use crate::chain::{Matter, Proposal};
use crate::error::ApiResult;
use crate::storage::{DoubleSpendRecord, ForfeitRecord, PAGE};

/// Proposals made in a round, of each kind. Each takes a block.
const PROPOSED_A_ROUND: usize = 10;
/// Votes cast in a round, and proposals executed.
const VOTED_A_ROUND: usize = 20;

impl Proposals {
    /// Votes on proposals of others after verifying their evidence, and executes what has passed. Payments are left to
    /// those who promised a vote for them.
    pub(super) async fn vote(&self, open: &[Proposal], agenda: &mut Agenda) {
        let mut votes = Vec::new();
        let mut executed = 0;
        let behind = open.partition_point(|proposal| proposal.id <= agenda.voted);
        for proposal in open[behind..].iter().chain(&open[..behind]) {
            if votes.len() + executed >= VOTED_A_ROUND {
                break;
            }
            agenda.voted = proposal.id;
            if matches!(proposal.matter, Matter::Redeem { .. }) {
                continue;
            }
            if proposal.passed {
                executed += 1;
                self.chain.conclude(proposal.id).await;
                continue;
            }
            if !proposal.open || proposal.voted {
                continue;
            }
            match self.verify(proposal, agenda).await {
                Ok(Some(yes)) => {
                    votes.push((proposal.id, yes));
                    if let (false, Matter::Blacklist { public_key, .. }) = (yes, &proposal.matter) {
                        agenda.voted_down.insert(proposal.id, public_key.clone());
                    }
                }
                Ok(None) => {}
                Err(error) => tracing::warn!(proposal = proposal.id, %error, "cannot verify the evidence; retrying"),
            }
        }
        for (proposal, yes) in self.cast(&votes, agenda).await {
            self.metrics.votes.with_label_values(&[if yes { "yes" } else { "no" }]).inc();
            tracing::info!(proposal, yes, "voted");
        }
    }

    /// Has the chain forget blacklistings that were voted down: signers of the original sign for nobody who was ever accused.
    pub(super) async fn drop_rejected(&self, open: &[Proposal], agenda: &mut Agenda) {
        let is_open = |id: &u64| open.binary_search_by_key(id, |proposal| proposal.id).is_ok();
        let over: Vec<u64> =
            agenda.voted_down.keys().copied().filter(|id| !is_open(id)).take(PROPOSED_A_ROUND).collect();
        for id in over {
            let Some(public_key) = agenda.voted_down.remove(&id) else { continue };
            let proposal = self.chain.proposal(id).await;
            if proposal.is_ok_and(|proposal| proposal.is_some_and(|proposal| proposal.is_rejected()))
                && let Err(error) = self.chain.contracts.ecash.drop_rejected_blacklisting(&public_key).await
            {
                // Another signer may have been faster.
                tracing::debug!(proposal = id, %error, "a rejected blacklisting was not dropped");
            }
        }
    }

    /// Proposes to blacklist those who spent a ticket twice here and are not proposed on the chain yet.
    pub(super) async fn propose_blacklistings(&self, open: &[Proposal], agenda: &mut Agenda) -> ApiResult<()> {
        let now = self.context.now().await;
        let records = self.storage.unsettled_double_spends(&agenda.blacklisting).await?;
        let is_last_page = records.len() < PAGE;
        let mut proposed = 0;
        for record in records {
            agenda.blacklisting.clone_from(&record.public_key);
            match self.propose_blacklisting(&record, now, open, agenda).await {
                Ok(is_proposed) => proposed += usize::from(is_proposed),
                Err(error) => {
                    tracing::warn!(public_key = record.public_key, %error, "cannot propose a blacklisting; retrying")
                }
            }
            if proposed == PROPOSED_A_ROUND {
                return Ok(());
            }
        }
        if is_last_page {
            agenda.blacklisting.clear();
        }
        Ok(())
    }

    /// True if a proposal was made.
    async fn propose_blacklisting(
        &self,
        record: &DoubleSpendRecord,
        now: i64,
        open: &[Proposal],
        agenda: &mut Agenda,
    ) -> ApiResult<bool> {
        let (key, ecash) = (&record.public_key, &self.chain.contracts.ecash);
        // No signer can verify payments under keys that have ended, so they prove nothing any more. Only an earlier
        // release can have recorded the shared key.
        if self.is_outdated(&record.evidence[0])
            || key == SHARED_PUBLIC_KEY
            || ecash.blacklisted_account(key).await?.is_some_and(|entry| entry.is_final())
        {
            self.storage.settle_double_spend(key).await?;
            return Ok(false);
        }
        // An entry that is not final says nothing: one member's worthless proposal makes it, too, and it would protect
        // whom it names.
        let is_about = |matter: &Matter| matches!(matter, Matter::Blacklist { public_key, .. } if public_key == key);
        if now < record.detected_at.saturating_add(self.turn())
            || agenda.is_proposed(key)
            || self.is_well_founded(is_about, open, agenda).await?
        {
            return Ok(false);
        }
        let [first, second] = record.evidence.clone();
        ecash.propose_blacklisting(key, DoubleSpendEvidence { first: first.into(), second: second.into() }).await?;
        agenda.note_proposed(key.clone());
        self.metrics.proposals.with_label_values(&["blacklist"]).inc();
        tracing::info!(public_key = key, "proposed to blacklist a double spender");
        Ok(true)
    }

    /// Whether the keys have ended that a payment was made under.
    fn is_outdated(&self, payment: &[u8]) -> bool {
        let payment = CredentialSpendingData::from_bytes(payment);
        payment.is_ok_and(|payment| self.context.generations.has_ended(payment.epoch_id))
    }

    /// Proposes to withhold deposits that blacklisted keys presented here.
    pub(super) async fn propose_forfeits(&self, open: &[Proposal], agenda: &mut Agenda) -> ApiResult<()> {
        let records = self.storage.unsettled_forfeits(agenda.forfeit).await?;
        let is_last_page = records.len() < PAGE;
        let mut proposed = 0;
        for record in records {
            agenda.forfeit = Some(record.deposit_id);
            match self.propose_forfeit(&record, open, agenda).await {
                Ok(is_proposed) => proposed += usize::from(is_proposed),
                Err(error) => {
                    tracing::warn!(deposit_id = record.deposit_id, %error, "cannot propose a forfeit; retrying")
                }
            }
            if proposed == PROPOSED_A_ROUND {
                return Ok(());
            }
        }
        if is_last_page {
            agenda.forfeit = None;
        }
        Ok(())
    }

    /// True if a proposal was made.
    async fn propose_forfeit(&self, record: &ForfeitRecord, open: &[Proposal], agenda: &mut Agenda) -> ApiResult<bool> {
        let (deposit, ecash) = (record.deposit_id, &self.chain.contracts.ecash);
        let blacklisting = ecash.blacklisted_account(&record.public_key).await?;
        // Whose key was pardoned meanwhile has nothing withheld.
        if ecash.forfeited_deposit(deposit).await?.is_some() || !blacklisting.is_some_and(|entry| entry.is_final()) {
            self.storage.settle_forfeit(deposit).await?;
            return Ok(false);
        }
        let subject = format!("deposit {deposit}");
        let is_about = |matter: &Matter| matches!(matter, Matter::Forfeit { deposit_id, .. } if *deposit_id == deposit);
        if agenda.is_proposed(&subject) || self.is_well_founded(is_about, open, agenda).await? {
            return Ok(false);
        }
        let evidence = ForfeitEvidence {
            withdrawal_request: record.withdrawal_request.clone().into(),
            signature: record.signature.clone().into(),
        };
        ecash.propose_forfeit(deposit, &record.public_key, evidence).await?;
        agenda.note_proposed(subject);
        self.metrics.proposals.with_label_values(&["forfeit"]).inc();
        tracing::info!(deposit_id = deposit, "proposed to withhold a deposit");
        Ok(true)
    }

    /// Whether somebody has proposed the same with evidence that holds.
    async fn is_well_founded(
        &self,
        is_about: impl Fn(&Matter) -> bool + Send,
        open: &[Proposal],
        agenda: &mut Agenda,
    ) -> ApiResult<bool> {
        for proposal in open {
            if is_about(&proposal.matter) && self.verify(proposal, agenda).await? == Some(true) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the evidence of a proposal holds; `None` where this signer cannot tell.
    async fn verify(&self, proposal: &Proposal, agenda: &mut Agenda) -> ApiResult<Option<bool>> {
        if let Some(verdict) = agenda.verified.get(&proposal.id) {
            return Ok(Some(*verdict));
        }
        let outcome = match proposal.matter.clone() {
            Matter::Redeem { .. } => return Ok(None),
            Matter::Blacklist { public_key, evidence } => {
                let (keys, policy) = (self.context.generations.master_keys(), self.coin_index_proof);
                self.workers.run(move || check_double_spend(&public_key, &evidence, &keys, policy)).await?
            }
            Matter::Forfeit { deposit_id, public_key, withdrawal_request, signature } => {
                let standing = self.chain.contracts.ecash.issuance_standing(deposit_id, &public_key).await?;
                let key = standing.deposit.and_then(|deposit| key_of_base58(&deposit.bs58_encoded_ed25519_pubkey));
                let (Some(deposit_key), true) = (key, standing.blacklisting.is_some_and(|entry| entry.is_final()))
                else {
                    return Ok(Some(false));
                };
                let today = self.context.today().await?;
                self.workers
                    .run(move || {
                        check_forfeit(&public_key, deposit_id, &deposit_key, &withdrawal_request, &signature, today)
                    })
                    .await?
            }
        };
        let verdict = match outcome {
            Ok(()) => true,
            // A signer without the key of that epoch cannot tell; the others can.
            Err(reason @ EvidenceError::UnknownEpoch(..)) => {
                tracing::info!(proposal = proposal.id, %reason, "no vote");
                return Ok(None);
            }
            Err(reason) => {
                tracing::warn!(proposal = proposal.id, %reason, "the evidence of a proposal is invalid");
                false
            }
        };
        agenda.verified.insert(proposal.id, verdict);
        Ok(Some(verdict))
    }

    /// Seconds that this signer waits before it proposes, so that not all do it in the same block.
    fn turn(&self) -> i64 {
        let index = self.context.generations.in_service().and_then(|generation| Some(generation.own.as_ref()?.index));
        index.and_then(|index| i64::try_from(index % 64).ok()).unwrap_or(0)
    }
}
