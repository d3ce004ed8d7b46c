//! Messages and queries about payouts. Programs match on `ExecuteMsg` and `QueryMsg` exhaustively, so these have their own enums.

use cosmwasm_schema::{QueryResponses, cw_serde};
use cosmwasm_std::{Addr, Timestamp};

/// Messages for payouts to a payee (`docs/protocol/quorum-contracts.md` §15.1).
#[cw_serde]
#[non_exhaustive]
pub enum PayeeMsg {
    /// As `request_payout`, but another account receives the coins. The request is stored under the sender.
    RequestPayoutTo {
        /// Base58 of 32 bytes: SHA-256 of the serial numbers in order.
        commitment_bs58: String,
        /// How many tickets.
        number_of_tickets: u16,
        /// Who is paid.
        payee: String,
    },
    /// Pay for the tickets of such a request. Multisig only.
    PayForTicketsTo {
        /// How many tickets.
        n: u16,
        /// Who asked.
        gw: String,
        /// The commitment of the request.
        commitment_bs58: String,
        /// Who is paid.
        payee: String,
    },
}

/// Messages for payouts after a fall of the price, and for who may be paid (`docs/protocol/quorum-contracts.md` §15.1).
#[cw_serde]
#[non_exhaustive]
pub enum PayoutMsg {
    /// As `request_payout_to`, for tickets that were served before a fall of the price. They keep their earlier worth.
    RequestDatedPayout {
        /// Base58 of 32 bytes: SHA-256 of the serial numbers in order.
        commitment_bs58: String,
        /// How many tickets.
        number_of_tickets: u16,
        /// Who is paid; null for the sender.
        payee: Option<String>,
        /// Signers vote only if they had recorded every ticket by this time.
        served_by: Timestamp,
    },
    /// Pay for the tickets of such a request. Multisig only.
    PayForDatedTickets {
        /// How many tickets.
        n: u16,
        /// Who asked.
        gw: String,
        /// The commitment of the request.
        commitment_bs58: String,
        /// Who is paid; null for `gw`.
        payee: Option<String>,
        /// The time that the request names.
        served_by: Timestamp,
    },
    /// Accept payout requests only for accounts that own a bonded node. Admin only.
    RestrictPayouts {
        /// The contract that holds the bonds; null lifts the restriction.
        mixnet_contract: Option<String>,
    },
    /// Accept and execute no payout request for a time. With its extensions a pause lasts at most five days. Admin only.
    PausePayouts {
        /// From now on; 0 ends the pause.
        duration_secs: u64,
    },
}

/// Queries about who may be paid, and how much.
#[cw_serde]
#[derive(QueryResponses)]
#[non_exhaustive]
pub enum PayoutQuery {
    /// Whether only owners of bonded nodes are paid.
    #[returns(PayoutRestrictionResponse)]
    GetPayoutRestriction {},
    /// What the daily limit and a pause allow now.
    #[returns(PayoutLimitResponse)]
    GetPayoutLimit {},
}

/// The state of the daily limit. Times are Unix seconds.
#[cw_serde]
#[non_exhaustive]
pub struct PayoutLimitResponse {
    /// From when neither the limit nor a pause stops a batch of up to 10,000 tickets.
    pub payable_from: u64,
    /// Until when the limit last stopped payouts; 0 if it never did.
    pub exhausted_until: u64,
    /// How many tickets can be paid now without overdrawing the limit.
    pub tickets: u64,
}

/// Who may be paid for tickets.
#[cw_serde]
#[non_exhaustive]
pub struct PayoutRestrictionResponse {
    /// The contract in which a payee must own a node; null if any account may be paid.
    pub mixnet_contract: Option<Addr>,
}
