//! Why a message was refused.

use cosmwasm_std::{Addr, StdError};
use nym_contracts_common::MigrationError;
use thiserror::Error;

/// Why a message was refused.
#[derive(Debug, Error, PartialEq)]
pub enum MultisigError {
    /// A rule of the published contract; its text is passed on unchanged.
    #[error(transparent)]
    Stock(#[from] cw3_flex_multisig::ContractError),
    /// No proposal can be decided without voters: the published arithmetic asks for no votes at
    /// all then, and every proposal would pass at once.
    #[error("the group {group} has no weight: add members before anything is proposed")]
    EmptyGroup {
        /// The group contract.
        group: String,
    },
    /// The migration was refused.
    #[error(transparent)]
    Migration(#[from] MigrationError),
}

impl From<StdError> for MultisigError {
    fn from(error: StdError) -> Self {
        MultisigError::Stock(error.into())
    }
}

/// Why an [`AnyExecuteMsg`](crate::msg::AnyExecuteMsg) was refused.
#[derive(Debug, Error, PartialEq)]
#[non_exhaustive]
pub enum GovernanceError {
    /// A rule that holds for all proposals.
    #[error(transparent)]
    Multisig(#[from] MultisigError),
    /// The proposer has no vote.
    #[error("only voting members of the group can propose")]
    NotAMember,
    /// The proposal is empty, or too large for voters to read.
    #[error("a proposal has 1 to 16 messages of 8192 bytes in all, and a description of at most 1024 bytes")]
    Size,
    /// A kind of message that voters could not be shown.
    #[error("a proposal can only execute or migrate a contract, change its wasm admin, or send coins")]
    Unsupported,
    /// A handover that could leave a contract without a working admin.
    #[error("this could leave a contract without an admin for good: hand over with 'offer_admin' instead")]
    Irreversible,
    /// The delay has not passed.
    #[error("this proposal can be executed from {from} (Unix time), after the delay in which stakers can leave")]
    TooEarly {
        /// The first second.
        from: u64,
    },
    /// The time to execute it has passed.
    #[error("this proposal could be executed until {until} (Unix time): propose it again if it is still wanted")]
    TooLate {
        /// The last second.
        until: u64,
    },
    /// Members or threshold have changed since the vote.
    #[error(
        "the votes of today's members do not reach today's threshold: those who were members when it was made and have not voted can complete them until its vote ends"
    )]
    VotesOutdated,
    /// The sender is neither the multisig nor, where that is enough, its wasm admin.
    #[error("this needs a vote of the group")]
    NeedsVote,
    /// A period is out of range.
    #[error("the voting period is 60 seconds to 30 days, and the delay at most 30 days")]
    Period,
    /// The proposal is over.
    #[error("only a proposal that is open or has passed can be cancelled")]
    NotCancellable,
    /// No proposal could pass any more.
    #[error("the group could not reach the threshold any more")]
    Ungovernable,
    /// An exit from before the end of the delay is still queued.
    #[error(
        "stakers who asked to leave during the delay are still waiting: try again after an epoch has ended, or send 'complete_exit' for them"
    )]
    ExitsWaiting,
    /// The chain was halted for most of the delay.
    #[error(
        "the chain has not run for long enough since this proposal passed, so stakers have had too little time to leave: try again after {blocks} more blocks, or once epochs have run for half of the delay"
    )]
    ChainHalted {
        /// The blocks after which it can be executed without any epoch.
        blocks: u64,
    },
    /// The account on a member's server has sent what only its governance key may.
    #[error("this account casts only automatic votes: send this from its governance key {key}")]
    NeedsGovernanceKey {
        /// That key.
        key: Addr,
    },
    /// One account would cast the votes of two members.
    #[error("{key} is the account or the governance key of a member already: name another")]
    KeyInUse {
        /// The account.
        key: Addr,
    },
    /// The list of RPC endpoints is unusable.
    #[error("name 1 to 8 different endpoints, each an http or https URL of at most 200 bytes")]
    Endpoints,
    /// A contract has proposed something else than a call of itself.
    #[error("a contract can propose only one message to itself, without coins")]
    NotToItself,
    /// The payout limit does not cover all payouts that have passed.
    #[error("the daily limit delays payouts, and they are paid in the order of passing: proposal {first} is next")]
    EarlierPayout {
        /// The payout that passed first.
        first: u64,
    },
    /// The queue of payouts cannot advance now.
    #[error("no payout is queued, or a pause or the daily limit holds it back")]
    NoPayoutDue,
    /// The sender has no vote.
    #[error("only voting members of the group can advance the payouts")]
    NotAVoter,
}

impl From<StdError> for GovernanceError {
    fn from(error: StdError) -> Self {
        Self::Multisig(error.into())
    }
}
