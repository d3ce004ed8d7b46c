//! Reading the facts: which questions are asked in which phase.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cw_utils::Expiration;
use cw3::{Status, Vote};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use nym_dkg::Session;
use nym_dkg_contract::types::{EpochState, KeyGeneration, State};
use nyxd_client::dkg::Dkg;
use nyxd_client::group::Group;
use nyxd_client::multisig::Multisig;
use nyxd_client::{AccountId, ClientError, Ledger, parse_address};

use super::CeremonyError;
use super::facts::{Dealer, Dealings, Facts, InService, Phase, Proposal, ProposalStatus, Retry, Share};

/// Members, dealers and votes that are read at most: no list of a quorum is longer.
const MOST: usize = 1024;

type AnyLedger = Arc<dyn Ledger>;

/// Asks the contracts.
#[derive(Debug)]
pub struct Reader {
    dkg: Dkg<AnyLedger>,
    /// That of all ceremonies, if proofs are of format 1, which binds them to nothing.
    pub(super) fixed_session: Option<Session>,
    chain_id: Option<String>,
    /// Settings that never change, asked for once.
    settings: Option<State>,
    /// Shares of a generation in service, which hardly ever change.
    in_service: Option<InService>,
    /// The last facts: as long as there is no new block, they stand.
    pub(super) last: Option<Facts>,
}

impl Reader {
    /// For the DKG contract at this address; it names the others. Whoever speaks `format_1` judges proofs as signers up to
    /// 1.21.1 do, and must do so together with all others.
    pub fn new(ledger: AnyLedger, dkg_contract: AccountId, format_1: bool) -> Self {
        let dkg = Dkg::new(ledger, dkg_contract);
        let fixed_session = format_1.then_some(Session::FORMAT_1);
        Self { dkg, fixed_session, chain_id: None, settings: None, in_service: None, last: None }
    }

    /// The DKG contract.
    pub fn dkg(&self) -> &Dkg<AnyLedger> {
        &self.dkg
    }

    /// The multisig in which signers vote on keys.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn multisig(&mut self) -> Result<Multisig<AnyLedger>, ClientError> {
        let address = self.settings().await?.multisig_addr.clone();
        Ok(Multisig::new(self.dkg.ledger().clone(), self.address(address.as_str())?))
    }

    /// The group of those who vote.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn group(&mut self) -> Result<Group<AnyLedger>, ClientError> {
        let address = self.settings().await?.group_addr.addr();
        Ok(Group::new(self.dkg.ledger().clone(), self.address(address.as_str())?))
    }

    fn address(&self, text: &str) -> Result<AccountId, ClientError> {
        parse_address(text, self.dkg.ledger().prefix())
    }

    async fn settings(&mut self) -> Result<&State, ClientError> {
        if self.settings.is_none() {
            self.settings = Some(self.dkg.state().await?);
        }
        Ok(self.settings.as_ref().expect("it was asked for above"))
    }

    async fn session(&mut self, epoch: u64) -> Result<Session, ClientError> {
        if let Some(session) = self.fixed_session {
            return Ok(session);
        }
        if self.chain_id.is_none() {
            self.chain_id = Some(self.dkg.ledger().chain_id().await?);
        }
        let chain_id = self.chain_id.as_deref().expect("it was asked for above");
        Ok(Session::new(chain_id, self.dkg.address().as_ref(), epoch))
    }

    /// All facts that the current phase needs. Facts of different blocks never mix phases: the phase is read first and
    /// again last.
    ///
    /// # Errors
    /// [`CeremonyError::Chain`], [`CeremonyError::Moved`] when the phase ended meanwhile.
    pub async fn facts(&mut self) -> Result<Facts, CeremonyError> {
        let block = self.dkg.ledger().latest_block().await?;
        if let Some(last) = self.last.as_ref().filter(|last| last.block == block) {
            return Ok(last.clone());
        }
        let epoch = self.dkg.current_epoch().await?;
        let advance = self.dkg.can_advance().await?;
        let (phase, id) = (phase_of(epoch.state), epoch.epoch_id);
        let mut facts = Facts {
            block,
            epoch: id,
            session: self.session(id).await?,
            phase,
            resharing: epoch.state.resharing().unwrap_or(false),
            deadline: epoch.deadline.map(|deadline| deadline.seconds()),
            can_advance: phase != Phase::WaitingInitialisation && (advance.reached_deadline || advance.is_complete),
            key_size: self.settings().await?.key_size,
            members: self.members().await?,
            ..Facts::default()
        };
        let account = self.dkg.ledger().sender().cloned();
        if phase != Phase::WaitingInitialisation {
            let keys = self.dkg.key_generations().await?;
            facts.retry = keys.retry.map(|retry| Retry {
                failed_epoch: retry.failed_epoch_id,
                reason: retry.reason.to_string(),
                not_before: retry.not_before.seconds(),
            });
            facts.in_service = self.in_service(keys.in_service, facts.resharing).await?;
            facts.threshold = self.dkg.threshold(id).await?;
            facts.dealers = self.dealers(id).await?;
            // Read-only clients have no account.
            if let Some(account) = &account
                && phase == Phase::InProgress
                && facts.dealer(account.as_ref()).is_none()
            {
                facts.outgoing_address = self.outgoing_address(account, &keys.outgoing).await?;
            }
        }
        if let (Phase::DealingExchange, Some(account)) = (phase, &account) {
            facts.own_dealings = self.own_dealings(account, id).await?;
        }
        if (Phase::DealingExchange..Phase::InProgress).contains(&phase) {
            let progress =
                self.dkg.ceremony_progress(id).map_ok(|dealer| (dealer.node_index, dealer.complete_dealings));
            facts.complete_dealings = all(progress.boxed()).await?;
        }
        if phase > Phase::DealingExchange {
            facts.shares = self.shares(id).await?;
        }
        if matches!(phase, Phase::ShareValidation | Phase::ShareFinalisation) {
            facts.proposals = self.proposals(&facts.shares).await?;
        }
        let again = self.dkg.current_epoch().await?;
        if (again.epoch_id, again.state) != (epoch.epoch_id, epoch.state) {
            return Err(CeremonyError::Moved);
        }
        self.last = Some(facts.clone());
        Ok(facts)
    }

    /// One complete dealing, `None` if chunks are missing.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn dealing(&self, epoch_id: u64, dealer: &str, index: u32) -> Result<Option<Vec<u8>>, ClientError> {
        self.dkg.dealing(epoch_id, &self.address(dealer)?, index).await
    }

    async fn members(&mut self) -> Result<BTreeSet<String>, ClientError> {
        let group = self.group().await?;
        let voting = group.members().try_filter(|member| std::future::ready(member.weight > 0));
        all(voting.map_ok(|member| member.addr).boxed()).await
    }

    async fn in_service(
        &mut self,
        generation: Option<KeyGeneration>,
        with_shares: bool,
    ) -> Result<Option<InService>, ClientError> {
        let Some(generation) = generation else {
            return Ok(None);
        };
        let (epoch, threshold, signers) = (generation.epoch_id, generation.threshold, generation.verified_keys);
        // A share may be accepted later, and its holder may deal from then on.
        let is_known = |known: &InService| known.epoch == epoch && known.signers == signers && !known.shares.is_empty();
        let known = self.in_service.as_ref().is_some_and(is_known);
        if !with_shares && !known {
            return Ok(Some(InService { epoch, threshold, signers, shares: BTreeMap::new() }));
        }
        if !known {
            let shares = self.shares(epoch).await?;
            let verified = shares.into_values().filter(|share| share.verified).map(|share| (share.node, share.key));
            self.in_service = Some(InService { epoch, threshold, signers, shares: verified.collect() });
        }
        Ok(self.in_service.clone())
    }

    async fn dealers(&self, epoch_id: u64) -> Result<BTreeMap<u64, Dealer>, ClientError> {
        let dealers = self.dkg.epoch_dealers(epoch_id).map_ok(|dealer| {
            let registered = Dealer {
                address: dealer.address.into_string(),
                encryption_key: dealer.bte_public_key_with_proof,
                announce_address: dealer.announce_address,
            };
            (dealer.assigned_index, registered)
        });
        all(dealers.boxed()).await
    }

    async fn outgoing_address(
        &self,
        account: &AccountId,
        outgoing: &[KeyGeneration],
    ) -> Result<Option<String>, ClientError> {
        for KeyGeneration { epoch_id, .. } in outgoing {
            if let Some(share) = self.dkg.verification_key(*epoch_id, account).await? {
                return Ok(Some(share.announce_address));
            }
        }
        Ok(None)
    }

    async fn own_dealings(&self, account: &AccountId, epoch_id: u64) -> Result<Dealings, ClientError> {
        let answer = self.dkg.dealings_status(epoch_id, account).await?;
        let announced = answer.dealing_submission_status.into_iter().filter(|(_, status)| status.has_metadata);
        let chunks = announced.map(|(dealing, status)| {
            let there = status.chunk_submission_status.into_iter();
            (dealing, there.map(|(chunk, status)| (chunk, status.submission_height.is_some())).collect())
        });
        Ok(Dealings { announced: chunks.collect() })
    }

    async fn shares(&self, epoch_id: u64) -> Result<BTreeMap<String, Share>, ClientError> {
        let shares = self.dkg.key_shares(epoch_id).map_ok(|entry| {
            let (share, proposal) = (entry.share, entry.proposal_id);
            let fact = Share { node: share.node_index, key: share.share, verified: share.verified, proposal };
            (share.owner.into_string(), fact)
        });
        all(shares.boxed()).await
    }

    async fn proposals(&mut self, shares: &BTreeMap<String, Share>) -> Result<BTreeMap<u64, Proposal>, ClientError> {
        let multisig = self.multisig().await?;
        let mut proposals = BTreeMap::new();
        for proposal_id in shares.values().filter(|share| !share.verified).filter_map(|share| share.proposal) {
            let answer = multisig.proposal(proposal_id).await?;
            let status = match answer.status {
                Status::Pending | Status::Open => ProposalStatus::Open,
                Status::Passed => ProposalStatus::Passed,
                Status::Rejected => ProposalStatus::Rejected,
                Status::Executed => ProposalStatus::Executed,
            };
            let expires = match answer.expires {
                Expiration::AtTime(time) => Some(time.seconds()),
                Expiration::AtHeight(_) | Expiration::Never {} => None,
            };
            let votes = multisig.votes(proposal_id).map_ok(|vote| (vote.voter, vote.vote == Vote::Yes));
            proposals.insert(proposal_id, Proposal { status, votes: all(votes.boxed()).await?, expires });
        }
        Ok(proposals)
    }
}

/// The whole of a list, as far as a quorum's can be long.
async fn all<T, C: Default + Extend<T>>(list: BoxStream<'_, Result<T, ClientError>>) -> Result<C, ClientError> {
    list.take(MOST).try_collect().await
}

/// The phase of a state of the contract.
pub(super) fn phase_of(state: EpochState) -> Phase {
    match state {
        EpochState::WaitingInitialisation => Phase::WaitingInitialisation,
        EpochState::PublicKeySubmission { .. } => Phase::Registration,
        EpochState::DealingExchange { .. } => Phase::DealingExchange,
        EpochState::VerificationKeySubmission { .. } => Phase::ShareSubmission,
        EpochState::VerificationKeyValidation { .. } => Phase::ShareValidation,
        EpochState::VerificationKeyFinalization { .. } => Phase::ShareFinalisation,
        EpochState::InProgress => Phase::InProgress,
    }
}
