//! Why the contract refuses (`docs/protocol/quorum-contracts.md` §3.9).

use cosmwasm_std::{Addr, Coin, StdError};
use cw_controllers::AdminError;
use cw_utils::PaymentError;
use nym_contracts_common::admin_actions::StaleAction;
use nym_contracts_common::handover::HandoverError;
use nym_contracts_common::quorum::ProposalReplyError;
use nym_contracts_common::{MalformedSigningKey, MigrationError};
use thiserror::Error;

use crate::types::{DepositId, ProposalId};

/// Why the contract refuses a message or a question.
#[derive(Debug, Error, PartialEq)]
#[allow(missing_docs, reason = "the texts say it all")]
pub enum ContractError {
    #[error(transparent)]
    Std(#[from] StdError),
    #[error(transparent)]
    Admin(#[from] AdminError),
    #[error("cannot migrate: {0}")]
    FailedMigration(#[from] MigrationError),
    #[error(transparent)]
    ProposalReply(#[from] ProposalReplyError),
    #[error(transparent)]
    Handover(#[from] HandoverError),
    #[error(transparent)]
    StaleAction(#[from] StaleAction),
    #[error("no reply with the number {id} is expected")]
    UnknownReply { id: u64 },
    #[error("this message takes no coins: send it without any")]
    NoCoinsTaken,

    #[error("a deposit is one coin: {0}")]
    Payment(#[from] PaymentError),
    #[error("the deposit is {required}, not {received}")]
    WrongAmount { received: Coin, required: Coin },
    #[error(transparent)]
    MalformedEd25519Identity(#[from] MalformedSigningKey),
    #[error("there is no deposit {deposit_id}")]
    NoSuchDeposit { deposit_id: DepositId },
    #[error("deposit {deposit_id} is stored with {length} bytes, not 32")]
    MalformedDeposit { deposit_id: DepositId, length: usize },

    #[error("nothing is missing from deposit {deposit_id}: it has brought in the price of a ticketbook")]
    NothingMissing { deposit_id: DepositId },
    #[error(
        "of the subsidy for {address} {left} is left and this deposit needs {needed}: deposit the default price, or have somebody send 'pay_subsidy'"
    )]
    SubsidyUsedUp { address: Addr, left: Coin, needed: Coin },

    #[error("prices are in '{expected}', not in '{received}'")]
    WrongPriceDenom { received: String, expected: String },
    #[error("a reduced price is below the default of {default}, and {received} is not")]
    ReducedPriceNotLower { received: Coin, default: Coin },
    #[error(
        "the default price of {new} would not be above the reduced price {reduced} of {address}: remove or lower that first"
    )]
    DefaultPriceNotHigher { new: Coin, reduced: Coin, address: Addr },
    #[error("a ticketbook has {size} tickets and costs at least as many base units, which {received} is below")]
    PriceBelowTicketbookSize { received: Coin, size: u64 },
    #[error(
        "with a price of {new} all tickets would be worth less than a tenth of what they were a day ago, for five weeks: if that is meant, go there in steps, the next one being {least}, and wait a day after each"
    )]
    PriceFallsTooFar { new: Coin, least: Coin },
    #[error("{address} has no reduced price")]
    NoReducedPrice { address: Addr },
    #[error("the contract was made for ticketbooks of {stored} tickets, this code is for {compiled}")]
    TicketbookSizeChanged { stored: u64, compiled: u64 },

    #[error("'{commitment}' is not a commitment to tickets: it has to be the base58 form of 32 bytes")]
    MalformedCommitment { commitment: String },
    #[error("the number of tickets must be at least 1")]
    NoTickets,
    #[error("{requested} tickets cannot be paid for: deposits cover {payable} more")]
    MoreTicketsThanDeposits { requested: u64, payable: u64 },
    #[error("{amount} cannot be paid: of the deposits {left} is left")]
    MoreThanDeposits { amount: Coin, left: Coin },
    #[error("the tickets of the commitment {commitment} were paid for already")]
    AlreadyPaid { commitment: String },
    #[error("{gateway} has asked for a payment already (proposal {proposal_id}): wait until it is decided")]
    PayoutPending { gateway: Addr, proposal_id: ProposalId },
    #[error("{gateway} has asked for tickets to be counted already (proposal {proposal_id}): wait until it is decided")]
    RedemptionPending { gateway: Addr, proposal_id: ProposalId },
    #[error("{gateway} has not asked to be paid for the commitment {commitment}")]
    NoSuchPayout { gateway: Addr, commitment: String },

    #[error("only voting members of the group may do this, and {sender} is not one")]
    NotInGroup { sender: Addr },
    #[error(
        "a key is not blacklisted without evidence: use 'propose_blacklisting' with both spendings of the ticket instead"
    )]
    BlacklistingNeedsEvidence,
    #[error("'{key}' is not an ecash user key: it has to be the base58 form of 48 bytes")]
    MalformedPublicKey { key: String },
    #[error("a spending has between 1 and {maximum} bytes, not {length}")]
    SpendingLength { length: usize, maximum: usize },
    #[error("two identical spendings are not evidence of double spending")]
    SameSpendings,
    #[error("the key {key} is on the blacklist since block {height}")]
    AlreadyBlacklisted { key: String, height: u64 },
    #[error("nobody has proposed to blacklist the key {key}, or not with the proposal that is being carried out")]
    NoBlacklistProposal { key: String },
    #[error("the key {key} was taken off the blacklist in block {height}: only a later spending can convict it again")]
    AlreadyPardoned { key: String, height: u64 },
    #[error("no proposal against the key {key} was voted down or has expired")]
    NothingToDrop { key: String },

    #[error("the key {key} is not on the blacklist for good: only deposits of those that are can be withheld")]
    NotBlacklisted { key: String },
    #[error("deposit {deposit_id} is withheld since block {height}")]
    AlreadyForfeited { deposit_id: DepositId, height: u64 },
    #[error(
        "deposit {deposit_id} is not withheld: it was given back before, or was made by an account that signs for others"
    )]
    NotWithholdable { deposit_id: DepositId },
    #[error("deposit {deposit_id} is not withheld, so that there is nothing to give back")]
    NotForfeited { deposit_id: DepositId },
    #[error("the key {key} is not on the blacklist because of proposal {proposal_id}")]
    NotBlacklistedBy { key: String, proposal_id: ProposalId },
    #[error("a withdrawal request has between 1 and {maximum} bytes, not {length}")]
    WithdrawalRequestLength { length: usize, maximum: usize },
    #[error("the key of deposit {deposit_id} has not signed this request")]
    RequestNotSigned { deposit_id: DepositId },

    #[error("the admin is not the multisig, so that a vote cannot do this: the admin can")]
    AdminIsNotTheMultisig,

    #[error("no sweep runs: a member of the quorum begins the vote with 'propose_sweep'")]
    NoSweep,
    #[error("the contract {recipient} could never spend these coins: name an account")]
    SweepWouldStrand { recipient: Addr },
    #[error("tickets of these deposits may still be paid for: finish the sweep from {due_at} (Unix time) on")]
    SweepNotDue { due_at: u64 },
}
