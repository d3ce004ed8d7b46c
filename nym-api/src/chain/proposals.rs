//! Proposals of the ecash contract: where they are found, and what they are about.

use cosmwasm_std::{CosmosMsg, Empty, Timestamp, WasmMsg};
use cw_utils::{Expiration, ThresholdResponse};
use cw3::Status;
use futures::{StreamExt, TryStreamExt};
use nyxd_client::ecash::contract::constants::{
    BLACKLIST_PROPOSAL_TITLE, FORFEIT_PROPOSAL_TITLE, PAYOUT_PROPOSAL_TITLE, REDEMPTION_PROPOSAL_TITLE,
};
use nyxd_client::ecash::contract::msg::ExecuteMsg;
use nyxd_client::ecash::contract::types::ProposalKind;
use nyxd_client::multisig::Proposal as MultisigProposal;
use nyxd_client::multisig::contract::msg::AnyExecuteMsg as MultisigMsg;
use nyxd_client::{ClientError, Execution, Ledger, Terms};

use super::QuorumChain;

/// Most proposals looked at in a round.
const PROPOSALS: usize = 2000;
/// Most proposals of anybody that are searched for those of the ecash contract.
const SEARCHED: usize = 50 * PROPOSALS;
/// Messages to the queue of payouts in a round. Each takes a block, during which the signer casts no vote.
const MAX_ADVANCES: usize = 8;

/// What an open proposal of the quorum is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Matter {
    /// A key is to be blacklisted.
    Blacklist {
        /// Base58 of the user's key.
        public_key: String,
        /// The two spendings, byte form.
        evidence: [Vec<u8>; 2],
    },
    /// A deposit is to be withheld.
    Forfeit {
        /// The deposit.
        deposit_id: u32,
        /// Base58 of the blacklisted key.
        public_key: String,
        /// Byte form of the request that was signed for the deposit.
        withdrawal_request: Vec<u8>,
        /// The deposit key's signature over it.
        signature: Vec<u8>,
    },
    /// A provider is to be paid for tickets.
    Redeem {
        /// Base58 of the digest over the serial numbers.
        commitment: String,
        /// Number of tickets.
        tickets: u16,
        /// The account that asked. It is paid unless the proposal names a payee.
        provider: String,
    },
}

/// A proposal of the quorum that this signer votes on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// Number in the multisig.
    pub id: u64,
    /// What is proposed.
    pub matter: Matter,
    /// Whether votes are still taken, or its execution is awaited.
    pub open: bool,
    /// Whether it was executed.
    pub executed: bool,
    /// Whether it has passed and waits for its execution.
    pub passed: bool,
    /// Whether this signer has voted.
    pub voted: bool,
}

/// What a payout proposal names besides its tickets.
#[derive(Debug, Default)]
pub(crate) struct PayoutTerms {
    /// Who is paid instead of the account that asked.
    pub(crate) payee: Option<String>,
    /// Unix seconds by which every ticket must have been served.
    pub(crate) served_by: Option<u64>,
    /// Whether it is upstream's redemption, which only counts the tickets.
    pub(crate) pays_nothing: bool,
}

impl Proposal {
    /// Whether it can never have an effect any more: it was voted down, or its time is over. That is final.
    pub(crate) fn is_rejected(&self) -> bool {
        !self.open && !self.executed
    }
}

impl QuorumChain {
    /// One proposal; `None` if it is about something else or unknown.
    ///
    /// # Errors
    /// [`ClientError`], as below.
    pub async fn proposal(&self, id: u64) -> Result<Option<Proposal>, ClientError> {
        Ok(self.proposal_and_terms(id).await?.map(|(proposal, _)| proposal))
    }

    /// The same, with the terms of a payout.
    pub(crate) async fn proposal_and_terms(&self, id: u64) -> Result<Option<(Proposal, PayoutTerms)>, ClientError> {
        let proposal = match self.contracts.multisig.proposal(id).await {
            Err(ClientError::Chain(_)) => return Ok(None),
            other => other?,
        };
        let terms = match self.only_message(&proposal.msgs) {
            Some(ExecuteMsg::PayForTicketsTo { payee, .. }) => {
                PayoutTerms { payee: Some(payee), ..PayoutTerms::default() }
            }
            Some(ExecuteMsg::PayForDatedTickets { payee, served_by, .. }) => {
                PayoutTerms { payee, served_by: Some(served_by.seconds()), pays_nothing: false }
            }
            Some(ExecuteMsg::RedeemTickets { .. }) => PayoutTerms { pays_nothing: true, ..PayoutTerms::default() },
            _ => PayoutTerms::default(),
        };
        Ok(self.read(proposal).await?.map(|proposal| (proposal, terms)))
    }

    /// Executes a proposal that has passed. If the chain refuses, closes it, which succeeds only if it has lapsed. Returns
    /// whether it has ended.
    pub(crate) async fn conclude(&self, id: u64) -> bool {
        let multisig = &self.contracts.multisig;
        let Err(error) = multisig.execute_proposal(id).await else { return true };
        // Anybody may have been faster.
        if multisig.proposal(id).await.is_ok_and(|proposal| proposal.status == Status::Executed) {
            return true;
        }
        if error.is_refusal() && multisig.close_proposal(id).await.is_ok() {
            tracing::info!(proposal = id, %error, "closed a passed proposal that can no longer be executed");
            return true;
        }
        // A payout waits for a pause, the daily limit or more deposits.
        tracing::debug!(proposal = id, %error, "a passed proposal was not executed");
        false
    }

    /// Has the multisig pay or drop the first payouts of its queue, whoever voted for them, until it refuses.
    pub(crate) async fn advance_payouts(&self) {
        let multisig = &self.contracts.multisig;
        for _ in 0..MAX_ADVANCES {
            let sent = async {
                let message = Execution::new(multisig.address(), &MultisigMsg::AdvancePayouts {}, Vec::new())?;
                multisig.ledger().execute(vec![message], "advancing payouts", Terms::default()).await
            };
            if let Err(error) = sent.await {
                tracing::debug!(%error, "the queue of payouts does not advance");
                return;
            }
        }
    }

    /// The total weight of the members who can vote on a proposal.
    pub(crate) async fn voting_weight(&self, id: u64) -> Result<usize, ClientError> {
        let (ThresholdResponse::AbsoluteCount { total_weight, .. }
        | ThresholdResponse::AbsolutePercentage { total_weight, .. }
        | ThresholdResponse::ThresholdQuorum { total_weight, .. }) =
            self.contracts.multisig.proposal(id).await?.threshold;
        Ok(usize::try_from(total_weight).unwrap_or(usize::MAX))
    }

    /// The highest proposal id; 0 before the first.
    pub(crate) async fn latest_proposal(&self) -> Result<u64, ClientError> {
        Ok(self.contracts.multisig.latest_proposals().try_next().await?.map_or(0, |proposal| proposal.id))
    }

    /// The payouts that have passed and are not executed, whoever voted for them. Upstream's contract lists none.
    pub(crate) async fn passed_payouts(&self) -> Result<Vec<u64>, ClientError> {
        let listed = self.contracts.ecash.open_proposals(&[ProposalKind::Payout]).take(PROPOSALS);
        let passed = listed.try_filter_map(|one| std::future::ready(Ok(one.passed.then_some(one.proposal_id))));
        match passed.try_collect().await {
            Err(error) if error.is_unknown_message() => Ok(Vec::new()),
            passed => passed,
        }
    }

    /// How many they are.
    pub(crate) async fn waiting_payouts(&self) -> Result<usize, ClientError> {
        Ok(self.passed_payouts().await?.len())
    }

    /// Whether a payout proposal up to the id `last`, other than `except`, is undecided.
    pub(crate) async fn has_open_payout(&self, last: u64, except: Option<u64>) -> Result<bool, ClientError> {
        let mut listed = self.contracts.ecash.open_proposals(&[ProposalKind::Payout]);
        while let Some(proposal) = listed.try_next().await?.filter(|proposal| proposal.proposal_id <= last) {
            if !proposal.passed && Some(proposal.proposal_id) != except {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Undecided or unexecuted blacklistings and forfeits, by their numbers. Payments are left out: everybody can ask for some, and signers
    /// follow those that they promised a vote for.
    ///
    /// # Errors
    /// [`ClientError`] when the chain is silent.
    pub(crate) async fn undecided_proposals(&self) -> Result<Vec<Proposal>, ClientError> {
        let undecided = match self.listed().await? {
            Some(listed) => listed,
            None => self.searched().await?,
        };
        let mut proposals = Vec::with_capacity(undecided.len());
        for proposal in undecided {
            let id = proposal.id;
            match self.read(proposal).await {
                Ok(read) => proposals.extend(read),
                // One that nobody can read must not hide the others.
                Err(
                    error @ (ClientError::Chain(_) | ClientError::Answer { .. } | ClientError::Disagreement { .. }),
                ) => tracing::warn!(proposal = id, %error, "skipping a proposal"),
                Err(error) => return Err(error),
            }
        }
        proposals.sort_by_key(|proposal| proposal.id);
        Ok(proposals)
    }

    /// Undecided ones, as the ecash contract lists them; `None` if it is of a release that does not.
    async fn listed(&self) -> Result<Option<Vec<MultisigProposal>>, ClientError> {
        let kinds = [ProposalKind::Blacklisting, ProposalKind::Forfeit];
        let mut listed = self.contracts.ecash.open_proposals(&kinds).take(PROPOSALS);
        let mut undecided = Vec::new();
        while let Some(proposal) = listed.next().await {
            let id = match proposal {
                Ok(proposal) => proposal.proposal_id,
                Err(error) if error.is_unknown_message() => return Ok(None),
                Err(error) => return Err(error),
            };
            match self.contracts.multisig.proposal(id).await {
                Ok(proposal) if is_undecided(&proposal) => undecided.push(proposal),
                Ok(_) | Err(ClientError::Chain(_)) => {}
                Err(error @ (ClientError::Answer { .. } | ClientError::Disagreement { .. })) => {
                    tracing::warn!(proposal = id, %error, "skipping a proposal");
                }
                Err(error) => return Err(error),
            }
        }
        Ok(Some(undecided))
    }

    /// The same, looked for in the multisig: latest first, until an expired one of the ecash contract comes. They all live
    /// equally long, so what is older has expired as well. Anybody may ask for payments, so there may be many.
    async fn searched(&self) -> Result<Vec<MultisigProposal>, ClientError> {
        let mut undecided = Vec::new();
        let now = self.ledger().latest_block().await?.time;
        // Members' own proposals do not count against the limit, or they could push the contract's out of view.
        let is_ours = |proposal: &MultisigProposal| {
            std::future::ready(proposal.proposer.as_str() == self.contracts.ecash.address().as_ref())
        };
        let mut latest = self.contracts.multisig.latest_proposals().take(SEARCHED).try_filter(is_ours).take(PROPOSALS);
        while let Some(proposal) = latest.next().await {
            let proposal = proposal?;
            let expired = |end: Timestamp| end.seconds() <= now;
            let voting_is_over = matches!(proposal.expires, Expiration::AtTime(end) if expired(end));
            // One that has passed may be executed later than that.
            if voting_is_over && proposal.status != Status::Passed {
                break;
            }
            let is_payment = [REDEMPTION_PROPOSAL_TITLE, PAYOUT_PROPOSAL_TITLE].contains(&proposal.title.as_str());
            if !is_payment && is_undecided(&proposal) {
                undecided.push(proposal);
            }
        }
        Ok(undecided)
    }

    /// What a proposal is about, if it is one to vote on.
    async fn read(&self, proposal: MultisigProposal) -> Result<Option<Proposal>, ClientError> {
        let matter = match self.matter(&proposal).await? {
            Some(matter) => matter,
            None => return Ok(None),
        };
        let open = !matches!(proposal.status, Status::Rejected | Status::Executed);
        let voted = match self.ledger().sender() {
            Some(account) if open => self.contracts.multisig.vote_of(proposal.id, account).await?.is_some(),
            _ => false,
        };
        Ok(Some(Proposal {
            id: proposal.id,
            matter,
            open,
            executed: proposal.status == Status::Executed,
            passed: proposal.status == Status::Passed,
            voted,
        }))
    }

    async fn matter(&self, proposal: &MultisigProposal) -> Result<Option<Matter>, ClientError> {
        // Only what the ecash contract proposes to itself, in one message without funds.
        if proposal.proposer.as_str() != self.contracts.ecash.address().as_ref() {
            return Ok(None);
        }
        let Some(message) = self.only_message(&proposal.msgs) else { return Ok(None) };
        Ok(match (proposal.title.as_str(), message) {
            (BLACKLIST_PROPOSAL_TITLE, ExecuteMsg::AddToBlacklist { public_key }) => {
                let stored = self.contracts.ecash.blacklist_proposal(proposal.id).await?;
                stored.filter(|stored| stored.public_key == public_key).map(|stored| Matter::Blacklist {
                    public_key,
                    evidence: [stored.evidence.first.to_vec(), stored.evidence.second.to_vec()],
                })
            }
            (FORFEIT_PROPOSAL_TITLE, ExecuteMsg::ForfeitDeposit { deposit_id, public_key }) => {
                let stored = self.contracts.ecash.forfeit_proposal(proposal.id).await?;
                stored.filter(|stored| stored.public_key == public_key && stored.deposit_id == deposit_id).map(
                    |stored| Matter::Forfeit {
                        deposit_id,
                        public_key,
                        withdrawal_request: stored.evidence.withdrawal_request.to_vec(),
                        signature: stored.evidence.signature.to_vec(),
                    },
                )
            }
            (REDEMPTION_PROPOSAL_TITLE, ExecuteMsg::RedeemTickets { n, gw }) => {
                Some(Matter::Redeem { commitment: proposal.description.clone(), tickets: n, provider: gw })
            }
            (
                PAYOUT_PROPOSAL_TITLE,
                ExecuteMsg::PayForTickets { n, gw, commitment_bs58 }
                | ExecuteMsg::PayForTicketsTo { n, gw, commitment_bs58, .. }
                | ExecuteMsg::PayForDatedTickets { n, gw, commitment_bs58, .. },
            ) if commitment_bs58 == proposal.description => {
                Some(Matter::Redeem { commitment: commitment_bs58, tickets: n, provider: gw })
            }
            _ => None,
        })
    }

    fn only_message(&self, messages: &[CosmosMsg<Empty>]) -> Option<ExecuteMsg> {
        match messages {
            [CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, msg, funds })]
                if funds.is_empty() && contract_addr == self.contracts.ecash.address().as_ref() =>
            {
                cosmwasm_std::from_json(msg).ok()
            }
            _ => None,
        }
    }
}

fn is_undecided(proposal: &MultisigProposal) -> bool {
    matches!(proposal.status, Status::Open | Status::Passed)
}
