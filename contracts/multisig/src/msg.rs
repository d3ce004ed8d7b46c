//! The messages: the published ones with the addresses of who may propose.

use cosmwasm_schema::{QueryResponses, cw_serde};
use cosmwasm_std::CosmosMsg;
use cw_utils::{Duration, Expiration, Threshold};
use cw3::{UncheckedDepositInfo, Vote};
pub use cw3_flex_multisig::msg::ExecuteMsg;
use cw3_flex_multisig::state::Executor;
use cw4::MemberChangedHookMsg;

use crate::state::Place;

/// Sets up the multisig (`docs/protocol/quorum-contracts.md` §6.2).
#[cw_serde]
pub struct InstantiateMsg {
    /// The group whose members vote.
    pub group_addr: String,
    /// The ecash contract, under the name that clients know; it may propose.
    pub coconut_bandwidth_contract_address: String,
    /// The DKG contract, which may propose too.
    pub coconut_dkg_contract_address: String,
    /// The mixnet contract, if it may propose as well.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mixnet_contract_address: Option<String>,
    /// When a proposal has passed.
    pub threshold: Threshold,
    /// The longest and the default time between proposal and expiry.
    pub max_voting_period: Duration,
    /// Who may execute what has passed; anyone when absent.
    pub executor: Option<Executor>,
    /// What a proposal costs, if anything.
    pub proposal_deposit: Option<UncheckedDepositInfo>,
}

/// Replaces the addresses of the contracts that may propose
/// (`docs/protocol/quorum-contracts.md` §6.1).
#[cw_serde]
pub struct MigrateMsg {
    /// The ecash contract.
    pub coconut_bandwidth_address: String,
    /// The DKG contract.
    pub coconut_dkg_address: String,
    /// The mixnet contract; it stays as it is when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mixnet_contract_address: Option<String>,
}

/// Any message that the contract executes: those of [`ExecuteMsg`], which is the stock contract's type, and those of
/// governance (`docs/protocol/governance.md`).
#[cw_serde]
#[non_exhaustive]
#[allow(missing_docs, reason = "the fields are cw3's, or explained with their message")]
pub enum AnyExecuteMsg {
    /// Open a proposal of one message to the sender. Only the ecash, DKG and mixnet contracts may send it.
    Propose { title: String, description: String, msgs: Vec<CosmosMsg>, latest: Option<Expiration> },
    /// Vote once on a proposal. An abstention counts like no vote at all.
    Vote { proposal_id: u64, vote: Vote },
    /// Send the messages of a proposal that has passed, after its delay if it has one.
    Execute { proposal_id: u64 },
    /// Reject a proposal whose voting period is over, and that has failed, is too old or has lost its votes.
    Close { proposal_id: u64 },
    /// The group's hook, which does nothing.
    MemberChangedHook(MemberChangedHookMsg),
    /// Propose that the multisig sends these messages, and vote yes. Voting members only.
    ProposeGovernance { description: String, msgs: Vec<CosmosMsg> },
    /// Change the given rules for new proposals. Only the multisig itself or its wasm admin.
    UpdateRules { voting_period_secs: Option<u64>, delay_secs: Option<u64>, threshold: Option<Threshold> },
    /// Reject a proposal that has not been executed. Only the multisig itself.
    Cancel { proposal_id: u64 },
    /// Fail unless the group can reach the threshold. It follows the messages of every governance proposal.
    EnsureGovernable {},
    /// Name the account that casts a member's manual votes; null gives them back to the member's own account. Only whoever
    /// casts them now, the multisig itself or its wasm admin.
    SetGovernanceKey { member: String, key: Option<String> },
    /// Publish the chain's RPC endpoints, which `nym-cli network env` gives to newcomers. Only the multisig itself or its
    /// wasm admin.
    SetRpcEndpoints { urls: Vec<String> },
    /// Execute the payout that passed first. One that has lapsed or fails leaves the queue of payouts. Voting members only.
    AdvancePayouts {},
    /// Index further governance proposals of earlier code, if the migration has met too many. Anybody may send it.
    IndexProposals {},
}

/// The queries of the stock contract, and those of governance (`docs/protocol/governance.md` §6).
#[cw_serde]
#[derive(QueryResponses)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the fields are cw3's, or explained with their message")]
pub enum QueryMsg {
    /// When a proposal passes.
    #[returns(cw_utils::ThresholdResponse)]
    Threshold {},
    /// One proposal.
    #[returns(cw3::ProposalResponse)]
    Proposal { proposal_id: u64 },
    /// Proposals of every kind, the oldest first.
    #[returns(cw3::ProposalListResponse)]
    ListProposals { start_after: Option<u64>, limit: Option<u32> },
    /// Proposals of every kind, the latest first.
    #[returns(cw3::ProposalListResponse)]
    ReverseProposals { start_before: Option<u64>, limit: Option<u32> },
    /// One ballot.
    #[returns(cw3::VoteResponse)]
    Vote { proposal_id: u64, voter: String },
    /// The ballots on a proposal.
    #[returns(cw3::VoteListResponse)]
    ListVotes { proposal_id: u64, start_after: Option<String>, limit: Option<u32> },
    /// The weight of an account.
    #[returns(cw3::VoterResponse)]
    Voter { address: String },
    /// The members.
    #[returns(cw3::VoterListResponse)]
    ListVoters { start_after: Option<String>, limit: Option<u32> },
    /// The configuration.
    #[returns(crate::state::Config)]
    Config {},
    /// The governance proposals that can still take effect, at most 20 to a page. It fails if it might miss one.
    #[returns(crate::details::PendingProposalsResponse)]
    PendingProposals { start_after: Option<Place>, limit: Option<u32>, with_votes: Option<bool> },
    /// Any proposal with its state and times.
    #[returns(crate::details::ProposalDetails)]
    ProposalDetails { proposal_id: u64, with_votes: Option<bool> },
}

/// What the validators can do through the chain's governance (`docs/protocol/governance.md` §5).
#[cw_serde]
#[non_exhaustive]
pub enum SudoMsg {
    /// Change the members of the group, which the multisig must administer.
    ReplaceMembers {
        /// Accounts that leave.
        remove: Vec<String>,
        /// Members that join, or get another governance key.
        add: Vec<NewMember>,
    },
}

/// A member with the weight 1.
#[cw_serde]
#[non_exhaustive]
pub struct NewMember {
    /// The account on its server.
    pub addr: String,
    /// The account that casts its manual votes.
    pub governance_key: Option<String>,
}
