//! The multisig contract: proposals and votes of the quorum (`docs/protocol/quorum-contracts.md §6`).
//!
//! [`Multisig`] asks and tells it. Messages and answers are those of cw3, and those of governance.

use cosmwasm_std::{Addr, CosmosMsg, Empty};
use cw_utils::ThresholdResponse;
use cw3::{
    ProposalListResponse, ProposalResponse, Vote, VoteInfo, VoteListResponse, VoteResponse, VoterDetail,
    VoterListResponse, VoterResponse,
};
use futures::stream::BoxStream;
pub use nym_multisig_contract as contract;
use nym_multisig_contract::details::{PendingProposalsResponse, ProposalDetails};
use nym_multisig_contract::msg::{AnyExecuteMsg, ExecuteMsg, QueryMsg};
use nym_multisig_contract::state::{
    CANCELLED, Config, GOVERNANCE_KEYS, KEY_OWNERS, LAST_SCHEDULED, PROPOSALS, Place, RULES, Rules, SCHEDULES, Schedule,
};

use crate::contract::{Sent, number};
use crate::paging::{CW_PAGE, cw_page, paged};
use crate::{AccountId, ClientError, Contract, Execution, Ledger, QueryClient, Terms, Transaction};

/// A proposal as the contract tells it; its status is the one at the time of the question.
pub type Proposal = ProposalResponse<Empty>;

/// The multisig contract, on any ledger.
pub type Multisig<L = QueryClient> = Contract<(QueryMsg, ExecuteMsg), L>;

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Multisig<L> {
    /// When a proposal passes.
    pub async fn threshold(&self) -> Result<ThresholdResponse, ClientError> {
        self.ask(&QueryMsg::Threshold {}).await
    }

    /// Settings.
    pub async fn config(&self) -> Result<Config, ClientError> {
        self.ask(&QueryMsg::Config {}).await
    }

    /// A proposal; one that does not exist is refused.
    pub async fn proposal(&self, proposal_id: u64) -> Result<Proposal, ClientError> {
        self.ask(&QueryMsg::Proposal { proposal_id }).await
    }

    /// A proposal with its state and times. The multisig of release 0.4.0 and upstream's lack this query.
    pub async fn proposal_details(&self, proposal_id: u64, with_votes: bool) -> Result<ProposalDetails, ClientError> {
        self.ask(&QueryMsg::ProposalDetails { proposal_id, with_votes: Some(with_votes) }).await
    }

    /// A page of the governance proposals that can still take effect. Those multisigs lack this query too.
    pub async fn pending_proposals(
        &self,
        start_after: Option<Place>,
        with_votes: bool,
    ) -> Result<PendingProposalsResponse, ClientError> {
        self.ask(&QueryMsg::PendingProposals { start_after, limit: None, with_votes: Some(with_votes) }).await
    }

    /// A proposal as it is stored, with its votes and the height at which it was made.
    #[doc(hidden)]
    pub async fn stored_proposal(&self, proposal_id: u64) -> Result<Option<cw3::Proposal>, ClientError> {
        self.stored_value(&PROPOSALS.key(proposal_id), "a stored proposal").await
    }

    /// Whether a proposal was cancelled, if the multisig has recorded that.
    #[doc(hidden)]
    pub async fn stored_cancellation(&self, proposal_id: u64) -> Result<Option<bool>, ClientError> {
        self.stored_value(&CANCELLED.key(proposal_id), "a proposal's cancellation").await
    }

    /// Proposals after one, oldest first; all when there is none given.
    pub fn proposals(&self, after: Option<u64>) -> BoxStream<'_, Result<Proposal, ClientError>> {
        paged(move |start_after: Option<u64>| async move {
            let question = QueryMsg::ListProposals { start_after: start_after.or(after), limit: None };
            let proposals = self.ask::<ProposalListResponse<Empty>>(&question).await?.proposals;
            let next = proposals.last().map(|proposal| proposal.id);
            Ok((proposals, next))
        })
    }

    /// Proposals, latest first.
    pub fn latest_proposals(&self) -> BoxStream<'_, Result<Proposal, ClientError>> {
        paged(move |start_before: Option<u64>| async move {
            let question = QueryMsg::ReverseProposals { start_before, limit: None };
            let proposals = self.ask::<ProposalListResponse<Empty>>(&question).await?.proposals;
            let next = proposals.last().map(|proposal| proposal.id).filter(|id| *id > 1);
            Ok((proposals, next))
        })
    }

    /// How an account voted.
    pub async fn vote_of(&self, proposal_id: u64, voter: &AccountId) -> Result<Option<VoteInfo>, ClientError> {
        let question = QueryMsg::Vote { proposal_id, voter: voter.to_string() };
        Ok(self.ask::<VoteResponse>(&question).await?.vote)
    }

    /// All votes on a proposal, by account.
    pub fn votes(&self, proposal_id: u64) -> BoxStream<'_, Result<VoteInfo, ClientError>> {
        paged(move |start_after: Option<String>| async move {
            let question = QueryMsg::ListVotes { proposal_id, start_after, limit: Some(CW_PAGE) };
            let votes = self.ask::<VoteListResponse>(&question).await?.votes;
            Ok(cw_page(votes, |vote| vote.voter.clone()))
        })
    }

    /// The weight of an account; `None` for those who are not members.
    pub async fn voter(&self, account: &AccountId) -> Result<Option<u64>, ClientError> {
        Ok(self.ask::<VoterResponse>(&QueryMsg::Voter { address: account.to_string() }).await?.weight)
    }

    /// All members, by account.
    pub fn voters(&self) -> BoxStream<'_, Result<VoterDetail, ClientError>> {
        paged(move |start_after: Option<String>| async move {
            let question = QueryMsg::ListVoters { start_after, limit: Some(CW_PAGE) };
            let voters = self.ask::<VoterListResponse>(&question).await?.voters;
            Ok(cw_page(voters, |voter| voter.addr.clone()))
        })
    }

    /// The periods of governance proposals, if they were ever set.
    pub async fn rules(&self) -> Result<Option<Rules>, ClientError> {
        self.stored_value(RULES.as_slice(), "the multisig's rules").await
    }

    /// When a governance proposal can be executed; `None` for other proposals.
    pub async fn schedule(&self, proposal_id: u64) -> Result<Option<Schedule>, ClientError> {
        self.stored_value(&SCHEDULES.key(proposal_id), "a proposal's schedule").await
    }

    /// The latest governance proposal. Its schedule names the one before.
    pub async fn last_governance_proposal(&self) -> Result<Option<u64>, ClientError> {
        self.stored_value(LAST_SCHEDULED.as_slice(), "the last scheduled proposal").await
    }

    /// The account that casts a member's manual votes, if it has named one.
    pub async fn governance_key(&self, member: &AccountId) -> Result<Option<AccountId>, ClientError> {
        self.stored_value(&GOVERNANCE_KEYS.key(&Addr::unchecked(member.as_ref())), "a governance key").await
    }

    /// The member, present or former, whose governance key this is.
    pub async fn owner_of_governance_key(&self, key: &AccountId) -> Result<Option<AccountId>, ClientError> {
        self.stored_value(&KEY_OWNERS.key(&Addr::unchecked(key.as_ref())), "a governance key's member").await
    }

    /// Proposes that the multisig sends messages, and votes yes. Returns the proposal's id.
    pub async fn propose_governance(
        &self,
        description: String,
        msgs: Vec<CosmosMsg>,
    ) -> Result<(u64, Transaction), ClientError> {
        let message = Execution::new(self.address(), &AnyExecuteMsg::ProposeGovernance { description, msgs }, vec![])?;
        let sent = self.ledger().execute(vec![message], "governance proposal", Terms::default()).await?;
        Ok((number(&sent, "proposal_id")?, sent))
    }

    /// Votes on a proposal.
    pub async fn vote(&self, proposal_id: u64, vote: Vote) -> Sent {
        self.execute(&ExecuteMsg::Vote { proposal_id, vote }, vec![], &format!("voting on proposal {proposal_id}"))
            .await
    }

    /// Votes on many proposals in one transaction: all votes count or none.
    pub async fn vote_many(&self, votes: &[(u64, Vote)]) -> Sent {
        let messages: Vec<_> =
            votes.iter().map(|&(proposal_id, vote)| (ExecuteMsg::Vote { proposal_id, vote }, vec![])).collect();
        let memo = format!("voting on {} proposals", votes.len());
        self.execute_many(&messages, &memo).await
    }

    /// Carries out a proposal that has passed.
    pub async fn execute_proposal(&self, proposal_id: u64) -> Sent {
        self.execute(&ExecuteMsg::Execute { proposal_id }, vec![], &format!("executing proposal {proposal_id}")).await
    }

    /// Closes a proposal that has expired.
    pub async fn close_proposal(&self, proposal_id: u64) -> Sent {
        self.execute(&ExecuteMsg::Close { proposal_id }, vec![], &format!("closing proposal {proposal_id}")).await
    }
}
