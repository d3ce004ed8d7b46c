//! Messages that change the contract.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Coin, Timestamp};
use nym_contracts_common::admin_actions::ADMINISTRATION;

use crate::types::{DepositId, DoubleSpendEvidence, ForfeitEvidence, ProposalId, WhitelistedAccount};

/// What a new contract starts with (`docs/protocol/quorum-contracts.md` §3.1).
#[cw_serde]
pub struct InstantiateMsg {
    /// Account that the published design moves redeemed funds to; stored and never paid.
    pub holding_account: String,
    /// The multisig contract.
    pub multisig_addr: String,
    /// The group contract.
    pub group_addr: String,
    /// Price of a ticketbook.
    pub deposit_amount: Coin,
}

/// What a migration changes besides the code (`docs/protocol/quorum-contracts.md` §3.7).
#[cw_serde]
#[derive(Default)]
pub struct MigrateMsg {
    /// Accounts with a reduced price, which replace those of the same address.
    #[serde(default)]
    pub initial_whitelist: Vec<WhitelistedAccount>,
    /// What a deposit of code that has not recorded it has brought in, at most the price. When absent, what the pool has for
    /// each: too little where many of their tickets have expired. Has no effect on a contract that records it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub worth_of_older_deposits: Option<Coin>,
}

/// Messages that change the contract (`docs/protocol/quorum-contracts.md` §3.2, §15.1). None takes coins unless it says so.
#[cw_serde]
pub enum ExecuteMsg {
    /// Buy the right to one ticketbook with the attached coin.
    DepositTicketBookFunds {
        /// Base58 of the ed25519 public key that will sign for the deposit.
        identity_key: String,
    },
    /// Ask for spent tickets to be counted as redeemed, without a payment. For gateways of the old kind. An account has one
    /// open request at a time; the same request answers the same number.
    RequestRedemption {
        /// Base58 of 32 bytes: SHA-256 of the serial numbers in order.
        commitment_bs58: String,
        /// How many tickets.
        number_of_tickets: u16,
    },
    /// Count tickets as redeemed. Multisig only.
    RedeemTickets {
        /// How many tickets.
        n: u16,
        /// Who asked.
        gw: String,
    },
    /// Name another admin at once: a wrong address is final, see [`ExecuteMsg::OfferAdmin`]. Admin only, as the three
    /// below; the admin may be the multisig.
    UpdateAdmin {
        /// The new admin.
        admin: String,
    },
    /// Change the price of a ticketbook.
    #[serde(alias = "update_deposit_value")]
    UpdateDefaultDepositValue {
        /// The new price, of the same denomination.
        new_deposit: Coin,
    },
    /// Give an account a lower price, as long as a subsidy pays the difference: see [`ExecuteMsg::PaySubsidy`].
    SetReducedDepositPrice {
        /// The account.
        address: String,
        /// Its price.
        deposit: Coin,
    },
    /// Take an account's lower price away.
    RemoveReducedDepositPrice {
        /// The account.
        address: String,
    },
    /// The published form without evidence, which nobody can judge: always refused. See
    /// [`ExecuteMsg::ProposeBlacklisting`].
    ProposeToBlacklist {
        /// Base58 of the ecash user key.
        public_key: String,
    },
    /// Put a key on the blacklist for good. Multisig only.
    AddToBlacklist {
        /// Base58 of the ecash user key.
        public_key: String,
    },

    /// Pay what is missing from a deposit that was made before the price rose, with the attached coin: the present price
    /// less what the deposit has brought in. Anyone.
    TopUpDeposit {
        /// The deposit.
        deposit_id: DepositId,
    },
    /// Pay the attached coin towards the reduced price of an account. Each of its deposits at that price draws the
    /// difference to the default price, so that its tickets are worth as much as all others. Nobody gets it back. Anyone.
    PaySubsidy {
        /// The account.
        address: String,
    },

    /// Propose to blacklist a double spender, with what convicts it. Voting members of the group only. Every signer
    /// verifies the evidence before it votes. Answers with the proposal's number: attribute `proposal_id` of the
    /// multisig's event, and 8 bytes big-endian as data. A member has one open proposal per key; asking again
    /// answers its number.
    ProposeBlacklisting {
        /// Base58 of the ecash user key.
        public_key: String,
        /// Both spendings of one ticket.
        evidence: DoubleSpendEvidence,
    },
    /// Forget the proposals against a key that were voted down or expired, and its entry if none is left and none
    /// passed. Anyone.
    DropRejectedBlacklisting {
        /// Base58 of the ecash user key.
        public_key: String,
    },
    /// Propose to withhold a deposit for which a blacklisted key has asked. Voting members of the group only. Answers
    /// as [`ExecuteMsg::ProposeBlacklisting`].
    ProposeForfeit {
        /// The deposit.
        deposit_id: DepositId,
        /// Base58 of the ecash user key, which must be on the blacklist for good.
        public_key: String,
        /// The request that the deposit's key has signed.
        evidence: ForfeitEvidence,
    },
    /// Withhold a deposit. Multisig only.
    ForfeitDeposit {
        /// The deposit.
        deposit_id: DepositId,
        /// Base58 of the ecash user key.
        public_key: String,
    },
    /// Propose to take a key off the blacklist or to give a withheld deposit back, since honest programs have double-spent
    /// through mistakes of their own. Voting members of the group only. Answers as [`ExecuteMsg::ProposeBlacklisting`].
    ProposePardon {
        /// What to do.
        pardon: Pardon,
    },
    /// Take a key off the blacklist. Multisig only.
    RemoveFromBlacklist {
        /// Base58 of the ecash user key.
        public_key: String,
        /// The proposal because of which it is there.
        proposal_id: ProposalId,
    },
    /// Give a withheld deposit back to its key: a ticketbook may be signed for it. Multisig only.
    ReleaseDeposit {
        /// The deposit.
        deposit_id: DepositId,
    },
    /// Ask to be paid for spent tickets. Answers as [`ExecuteMsg::ProposeBlacklisting`]. The proposal has the title
    /// [`crate::constants::PAYOUT_PROPOSAL_TITLE`], the commitment as its description, and one message
    /// [`ExecuteMsg::PayForTickets`]. An account has one open request at a time.
    RequestPayout {
        /// Base58 of 32 bytes: SHA-256 of the serial numbers in order.
        commitment_bs58: String,
        /// How many tickets.
        number_of_tickets: u16,
    },
    /// Pay for tickets: n × worth / 50, rounded down, where worth is the lowest default price at which the tickets could
    /// have been bought. Multisig only. No commitment is paid twice, and payments together never exceed the deposits.
    PayForTickets {
        /// How many tickets.
        n: u16,
        /// Who is paid.
        gw: String,
        /// Base58 of 32 bytes: SHA-256 of the serial numbers in order.
        commitment_bs58: String,
    },
    /// Propose that all deposits so far lapse, and that an account gets what is left of them when their tickets have expired.
    /// Voting members of the group only. Answers as [`ExecuteMsg::ProposeBlacklisting`].
    ProposeSweep {
        /// Who gets it. Without one the sweep is called off.
        recipient: Option<String>,
    },
    /// Begin a sweep, or give the one that runs another recipient. Multisig only.
    BeginSweep {
        /// Who gets what is left. Without one the sweep is called off.
        recipient: Option<String>,
        /// How often sweeps had begun, changed or ended when this was proposed.
        changes: u64,
        /// Until when it is taken.
        until: Timestamp,
    },
    /// Pay the recipient of a sweep that is due. Anyone.
    FinishSweep {},
    /// Propose something that only the admin may do, for when the admin is the multisig. Voting members of the group
    /// only. Answers as [`ExecuteMsg::ProposeBlacklisting`].
    ProposeAdminAction {
        /// What to do.
        action: AdminAction,
    },
    /// Do what only the admin may, unless it is too late or the same matter was changed since: the message of a proposal
    /// that [`ExecuteMsg::ProposeAdminAction`] has made. Who may send it is what the action says.
    CarryOutAdminAction {
        /// What to do.
        action: AdminAction,
        /// How often the matter had been changed when this was proposed.
        changes: u64,
        /// Until when it is taken.
        until: Timestamp,
    },
    /// Ask an account to become the admin; nothing changes until it accepts. Replaces an earlier offer. Admin only.
    OfferAdmin {
        /// Who is asked; nobody any more when absent.
        admin: Option<String>,
    },
    /// Become the admin. Only who was asked.
    AcceptAdmin {},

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
    /// Exempt the shared key from the blacklist, so that clients buy their ticketbooks under it. This cannot be undone.
    /// Admin only.
    AdoptSharedKey {},
}

/// What the quorum can forgive; in JSON exactly the [`ExecuteMsg`] of the same name.
#[cw_serde]
pub enum Pardon {
    /// As [`ExecuteMsg::RemoveFromBlacklist`].
    RemoveFromBlacklist {
        /// Base58 of the ecash user key.
        public_key: String,
        /// The proposal because of which it is on the blacklist, as `get_blacklisted_account` names it.
        proposal_id: ProposalId,
    },
    /// As [`ExecuteMsg::ReleaseDeposit`].
    ReleaseDeposit {
        /// The deposit.
        deposit_id: DepositId,
    },
}

/// What only the admin may do; in JSON exactly the [`ExecuteMsg`] of the same name.
#[cw_serde]
pub enum AdminAction {
    /// As [`ExecuteMsg::UpdateAdmin`].
    UpdateAdmin {
        /// The new admin.
        admin: String,
    },
    /// As [`ExecuteMsg::OfferAdmin`].
    OfferAdmin {
        /// Who is asked.
        admin: Option<String>,
    },
    /// As [`ExecuteMsg::AcceptAdmin`], for when the multisig was asked.
    AcceptAdmin {},
    /// As [`ExecuteMsg::UpdateDefaultDepositValue`].
    UpdateDefaultDepositValue {
        /// The new price.
        new_deposit: Coin,
    },
    /// As [`ExecuteMsg::SetReducedDepositPrice`].
    SetReducedDepositPrice {
        /// The account.
        address: String,
        /// Its price.
        deposit: Coin,
    },
    /// As [`ExecuteMsg::RemoveReducedDepositPrice`].
    RemoveReducedDepositPrice {
        /// The account.
        address: String,
    },
}

impl AdminAction {
    /// The matter that it changes. What was proposed about it before a change is void.
    #[must_use]
    pub fn matter(&self) -> String {
        match self {
            Self::UpdateAdmin { .. } | Self::OfferAdmin { .. } | Self::AcceptAdmin {} => ADMINISTRATION.to_owned(),
            Self::UpdateDefaultDepositValue { .. } => DEFAULT_PRICE.to_owned(),
            Self::SetReducedDepositPrice { address, .. } | Self::RemoveReducedDepositPrice { address } => {
                reduced_price_of(address)
            }
        }
    }
}

/// The matter of the default price.
pub(crate) const DEFAULT_PRICE: &str = "default price";

/// The matter of an account's reduced price.
pub(crate) fn reduced_price_of(address: &str) -> String {
    format!("reduced price of {address}")
}

impl From<AdminAction> for ExecuteMsg {
    fn from(action: AdminAction) -> Self {
        match action {
            AdminAction::UpdateAdmin { admin } => Self::UpdateAdmin { admin },
            AdminAction::OfferAdmin { admin } => Self::OfferAdmin { admin },
            AdminAction::AcceptAdmin {} => Self::AcceptAdmin {},
            AdminAction::UpdateDefaultDepositValue { new_deposit } => Self::UpdateDefaultDepositValue { new_deposit },
            AdminAction::SetReducedDepositPrice { address, deposit } => {
                Self::SetReducedDepositPrice { address, deposit }
            }
            AdminAction::RemoveReducedDepositPrice { address } => Self::RemoveReducedDepositPrice { address },
        }
    }
}
