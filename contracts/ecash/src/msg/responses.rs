//! Answers of the contract. Those up to [`PagedBlacklistedAccountResponse`] have the members that published clients
//! decode; nothing may be added to them.

use std::collections::BTreeMap;

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Coin};

use crate::types::{
    BlacklistProposal, Blacklisting, Deposit, DepositId, ForfeitProposal, ForfeitedDeposit, OpenProposal, Payout,
    ProposalId, Sweep, WhitelistedAccount,
};

/// All accounts with a reduced price.
#[cw_serde]
pub struct WhitelistedAccountsResponse {
    /// By address.
    pub whitelisted_accounts: Vec<WhitelistedAccount>,
}

/// A deposit that was asked for.
#[cw_serde]
pub struct DepositResponse {
    /// Its number.
    pub id: DepositId,
    /// The deposit, if there is one.
    pub deposit: Option<Deposit>,
}

/// A deposit with its number.
#[cw_serde]
pub struct DepositData {
    /// Its number.
    pub id: DepositId,
    /// The deposit.
    pub deposit: Deposit,
}

/// The last deposit.
#[cw_serde]
pub struct LatestDepositResponse {
    /// It, if there is any.
    pub deposit: Option<DepositData>,
}

/// A page of deposits.
#[cw_serde]
pub struct PagedDepositsResponse {
    /// By ascending number.
    pub deposits: Vec<DepositData>,
    /// Where the next page starts.
    pub start_next_after: Option<DepositId>,
}

/// Sums of deposits by price.
#[cw_serde]
pub struct DepositsStatistics {
    /// Number of all deposits.
    pub total_deposits_made: u32,
    /// Sum of all deposits.
    pub total_deposited: Coin,
    /// Number of those at the default price.
    pub total_deposits_made_with_default_price: u32,
    /// Sum of those.
    pub total_deposited_with_default_price: Coin,
    /// Number of those at a reduced price.
    pub total_deposits_made_with_custom_price: u32,
    /// Sum of those.
    pub total_deposited_with_custom_price: Coin,
    /// Number of those by account.
    pub deposits_made_with_custom_price: BTreeMap<String, u32>,
    /// Sum of those by account.
    pub deposited_with_custom_price: BTreeMap<String, Coin>,
}

/// Where a key stands on the blacklist.
#[cw_serde]
pub struct BlacklistedAccountResponse {
    /// Its entry, if it has one.
    pub account: Option<Blacklisting>,
}

/// An entry of the blacklist.
#[cw_serde]
pub struct BlacklistedAccount {
    /// Base58 of the ecash user key.
    pub public_key: String,
    /// Where it stands.
    pub info: Blacklisting,
}

/// A page of the blacklist.
#[cw_serde]
pub struct PagedBlacklistedAccountResponse {
    /// By key.
    pub accounts: Vec<BlacklistedAccount>,
    /// The size of full pages.
    pub per_page: usize,
    /// Where the next page starts.
    pub start_next_after: Option<String>,
}

/// All that a signer must know before it signs.
#[cw_serde]
pub struct IssuanceStandingResponse {
    /// The deposit, if there is one.
    pub deposit: Option<Deposit>,
    /// Present when the deposit is withheld: sign nothing for it.
    pub forfeited: Option<ForfeitedDeposit>,
    /// Where the key stands: sign nothing for it once that is final.
    pub blacklisting: Option<Blacklisting>,
    /// What has to be paid first, with `top_up_deposit`, because the price has risen since the deposit: sign nothing for it
    /// before. Absent or null when the deposit suffices.
    #[serde(default)]
    pub missing: Option<Coin>,
    /// Whether the deposit cannot be withheld, because it was given back before or its key signs for others: refuse a
    /// blacklisted key, and hold nothing against the deposit.
    #[serde(default)]
    pub never_withheld: bool,
}

/// The reduced price of an account, and what pays for it.
#[cw_serde]
pub struct SubsidyResponse {
    /// The account.
    pub address: Addr,
    /// Its price, whether there is a subsidy or not.
    pub reduced_price: Option<Coin>,
    /// What is left of the subsidy.
    pub left: Coin,
}

/// A page of proposals that are not over.
#[cw_serde]
pub struct PagedOpenProposalsResponse {
    /// By ascending number.
    pub proposals: Vec<OpenProposal>,
    /// Where the next page starts; null when there is none.
    pub start_next_after: Option<ProposalId>,
}

/// A proposal to blacklist a key.
#[cw_serde]
pub struct BlacklistProposalResponse {
    /// It, unless there is none with this number.
    pub proposal: Option<BlacklistProposal>,
}

/// Proposals to blacklist one key.
#[cw_serde]
pub struct BlacklistProposalsResponse {
    /// At most one per member, by ascending number.
    pub proposals: Vec<BlacklistProposal>,
}

/// A proposal to withhold a deposit.
#[cw_serde]
pub struct ForfeitProposalResponse {
    /// It, unless there is none with this number.
    pub proposal: Option<ForfeitProposal>,
}

/// Whether a deposit is withheld.
#[cw_serde]
pub struct ForfeitedDepositResponse {
    /// The deposit's number.
    pub deposit_id: DepositId,
    /// How it came to be withheld; absent when it is not.
    pub forfeited: Option<ForfeitedDeposit>,
}

/// A page of withheld deposits.
#[cw_serde]
pub struct PagedForfeitedDepositsResponse {
    /// By ascending number.
    pub forfeited: Vec<ForfeitedDeposit>,
    /// Where the next page starts.
    pub start_next_after: Option<DepositId>,
}

/// A request to be paid for tickets.
#[cw_serde]
pub struct PayoutResponse {
    /// Who asked.
    pub gateway: Addr,
    /// Base58 of the commitment to the tickets.
    pub commitment_bs58: String,
    /// The request, if there is one.
    pub payout: Option<Payout>,
}

/// Sums, and what can still be paid out.
#[cw_serde]
pub struct PoolResponse {
    /// Everything that was paid with deposits.
    pub total_deposited: Coin,
    /// What deposits got besides, from subsidies and top-ups.
    pub total_supplements: Coin,
    /// Everything that was paid out.
    pub total_paid: Coin,
    /// What is left of all that, less what was swept.
    pub left: Coin,
    /// What fifty tickets are paid with that are presented now: the lowest default price at which tickets could have been
    /// bought that can still be redeemed.
    pub paid_per_ticketbook: Coin,
    /// Tickets that were paid for.
    pub tickets_paid: u64,
    /// Tickets for which payments can be asked now: 50 for every deposit less those that were paid, and no more than what
    /// is left pays for.
    pub tickets_payable: u64,
    /// Tickets that old gateways had counted, without a payment.
    pub tickets_requested_and_not_redeemed: u64,
}

/// What becomes of deposits whose tickets have expired.
#[cw_serde]
pub struct SweepResponse {
    /// The sweep that runs.
    pub sweep: Option<Sweep>,
    /// What it takes unless more tickets are paid for.
    pub amount: Coin,
    /// What earlier ones have taken.
    pub total_swept: Coin,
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

/// The user key whose secret is published.
#[cw_serde]
#[non_exhaustive]
pub struct SharedKeyResponse {
    /// Its public key in base58.
    pub public_key: String,
    /// The block from which it cannot be blacklisted; null if it still can.
    pub adopted_at_height: Option<u64>,
}

/// The number of a new proposal, as the data of a transaction carries it.
#[must_use]
pub fn proposal_id_from_data(data: &[u8]) -> Option<ProposalId> {
    Some(ProposalId::from_be_bytes(data.try_into().ok()?))
}

/// The number of a new deposit, as the data of a transaction carries it.
#[must_use]
pub fn deposit_id_from_data(data: &[u8]) -> Option<DepositId> {
    Some(DepositId::from_be_bytes(data.try_into().ok()?))
}
