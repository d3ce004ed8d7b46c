//! Records that travel and are stored.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Binary, Coin, Timestamp, Uint128};
pub use nym_contracts_common::quorum::ProposalId;

/// Number of a deposit, from 0.
pub type DepositId = u32;

/// A deposit (`docs/protocol/quorum-contracts.md` §3.3).
#[cw_serde]
pub struct Deposit {
    /// Base58 of the ed25519 public key that signs for it.
    pub bs58_encoded_ed25519_pubkey: String,
}

/// What is remembered of a deposit beside its key.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct DepositTerms {
    /// Base units that it has brought in, with subsidies and top-ups.
    pub worth: Uint128,
    /// Whether the account had a reduced price, as credential proxies have: they sign for others with the deposit's key.
    #[serde(default, skip_serializing_if = "is_false")]
    pub by_proxy: bool,
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it with a reference")]
const fn is_false(value: &bool) -> bool {
    !*value
}

/// A default price that is no longer in force.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct PastPrice {
    /// Base units.
    pub amount: Uint128,
    /// When the next one replaced it.
    pub until: Timestamp,
}

/// An account with a reduced price.
#[cw_serde]
pub struct WhitelistedAccount {
    /// The account.
    pub address: Addr,
    /// Its price.
    pub deposit: Coin,
}

/// The blacklist's entry for a key.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct Blacklisting {
    /// The latest proposal against the key.
    pub proposal_id: ProposalId,
    /// Height of the block in which the quorum decided; nothing is decided while it is absent.
    pub finalized_at_height: Option<u64>,
}

impl Blacklisting {
    /// Whether the quorum has decided. A pending entry is one member's claim and blocks nobody.
    #[must_use]
    pub const fn is_final(&self) -> bool {
        self.finalized_at_height.is_some()
    }
}

/// Two spendings of one ticket. Each is the byte form of a spent credential (payment, pay info, spend date, epoch;
/// `docs/protocol/crypto.md` §6.4), at most [`crate::constants::MAX_SPENDING_RECORD_LENGTH`] bytes. The contract
/// checks lengths and that they differ; signers verify both before they vote.
#[cw_serde]
pub struct DoubleSpendEvidence {
    /// The spending that was seen first.
    pub first: Binary,
    /// The other one.
    pub second: Binary,
}

/// A key that was taken off the blacklist.
#[cw_serde]
#[derive(Eq)]
pub struct Pardoned {
    /// Time of the block in which the quorum decided.
    pub at: Timestamp,
    /// Height of that block.
    pub height: u64,
    /// SHA-256 of each spending that was evidence then. Any two of them convict the key no more.
    #[serde(default)]
    pub forgiven: Vec<Binary>,
}

/// What the ecash contract asks the quorum to decide.
#[cw_serde]
#[derive(Copy, Eq)]
pub enum ProposalKind {
    /// To blacklist a key: [`BlacklistProposal`].
    Blacklisting,
    /// To withhold a deposit: [`ForfeitProposal`].
    Forfeit,
    /// To pay for tickets: [`Payout`].
    Payout,
    /// To count tickets without a payment.
    Redemption,
    /// To take a key off the blacklist or to give a deposit back: people decide.
    Pardon,
    /// To do what only the admin may: people decide.
    AdminAction,
    /// To give away what is left of old deposits: people decide.
    Sweep,
}

/// Notice to all deposits up to a moment: what is left of them goes to an account.
#[cw_serde]
pub struct Sweep {
    /// The account.
    pub recipient: Addr,
    /// Deposits with lower numbers are concerned.
    pub deposits: DepositId,
    /// Base units that they have brought in.
    pub received: Uint128,
    /// The moment.
    pub begun_at: Timestamp,
    /// From when they buy no ticketbook.
    pub lapse_at: Timestamp,
    /// From when the account can be paid.
    pub due_at: Timestamp,
}

/// A proposal that waits for votes, or has passed and waits to be carried out.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct OpenProposal {
    /// Its number in the multisig.
    pub proposal_id: ProposalId,
    /// What it is about.
    pub kind: ProposalKind,
    /// Whether it has passed.
    pub passed: bool,
}

/// A proposal to blacklist a key.
#[cw_serde]
pub struct BlacklistProposal {
    /// The proposal's number in the multisig.
    pub proposal_id: ProposalId,
    /// Base58 of the ecash user key.
    pub public_key: String,
    /// The member that proposed.
    pub proposer: Addr,
    /// Height of the block with the proposal.
    pub proposed_at_height: u64,
    /// What convicts the key.
    pub evidence: DoubleSpendEvidence,
}

/// A request for a ticketbook that a blacklisted key made and the deposit's key signed. The contract checks the
/// signature over `request ‖ deposit id (4 bytes big-endian)`; whether the request is one for the blacklisted key is
/// what signers verify before they vote.
#[cw_serde]
pub struct ForfeitEvidence {
    /// Byte form of the withdrawal request, at most [`crate::constants::MAX_WITHDRAWAL_REQUEST_LENGTH`] bytes.
    pub withdrawal_request: Binary,
    /// The deposit key's ed25519 signature, 64 bytes.
    pub signature: Binary,
}

/// A proposal to withhold a deposit.
#[cw_serde]
pub struct ForfeitProposal {
    /// The proposal's number in the multisig.
    pub proposal_id: ProposalId,
    /// The deposit.
    pub deposit_id: DepositId,
    /// Base58 of the blacklisted ecash user key.
    pub public_key: String,
    /// The member that proposed.
    pub proposer: Addr,
    /// Height of the block with the proposal.
    pub proposed_at_height: u64,
    /// What convicts it.
    pub evidence: ForfeitEvidence,
}

/// A deposit that is withheld for good: no ticketbook may be signed for it, under whatever key.
#[cw_serde]
pub struct ForfeitedDeposit {
    /// The deposit.
    pub deposit_id: DepositId,
    /// Base58 of the ecash user key under which it was presented.
    pub public_key: String,
    /// Height of the block in which the quorum decided.
    pub forfeited_at_height: u64,
}

/// A request to be paid for spent tickets.
#[cw_serde]
pub struct Payout {
    /// The proposal's number in the multisig.
    pub proposal_id: ProposalId,
    /// Who asked; after the payment, who was paid.
    pub gateway: Addr,
    /// How many tickets.
    pub number_of_tickets: u16,
    /// When it was made; what is paid depends on prices from five weeks before that on. Absent where older code had
    /// stored the request.
    #[serde(default)]
    pub requested_at: Option<Timestamp>,
    /// The payment; absent while there is none.
    pub paid: Option<Payment>,
}

/// A payment for tickets.
#[cw_serde]
pub struct Payment {
    /// What was paid.
    pub amount: Coin,
    /// Height of its block.
    pub height: u64,
}

/// Sums over all deposits and payments (`docs/protocol/quorum-contracts.md` §3.8).
#[cw_serde]
pub struct PoolCounters {
    /// Everything that was paid with deposits.
    pub total_deposited: Coin,
    /// Everything that was paid out; never more than what was received for deposits.
    pub total_redeemed: Coin,
    /// Tickets that old gateways had counted, without a payment.
    pub tickets_requested_and_not_redeemed: u64,
}
