//! Messages and answers.

use cosmwasm_schema::{QueryResponses, cw_serde};
use cosmwasm_std::Coin;
pub use nym_leases::{ConfigResponse, InstantiateMsg, MigrateMsg};
use nym_leases::{LeaseId, OwnerSignature};

use crate::types::{Address, NameDetails, RegisteredName};

/// Changes. `register` and `renew` come with exactly the deposit, the others without coins.
#[cw_serde]
#[allow(missing_docs, reason = "each message says what its members are")]
pub enum ExecuteMsg {
    /// Enters a name for one term, with the signature of the client at its address.
    Register { name: NameDetails, owner_signature: OwnerSignature },
    /// The owner gives a name up, and gets back what is left of the deposit.
    DeleteId { name_id: LeaseId },
    /// The same by its name.
    DeleteName { name: String },
    /// The admin sets what terms cost from now on.
    UpdateDepositRequired { deposit_required: Coin },
    /// The owner pays for a whole new term, and gets back what is left of the old one.
    Renew { id: LeaseId },
    /// Anybody removes those of up to 100 names that cannot be renewed any more.
    Sweep { ids: Vec<LeaseId> },
    /// The admin offers to hand over, or takes the offer back.
    OfferAdmin { admin: Option<String> },
    /// Who was offered it becomes the admin.
    AcceptAdmin {},
}

/// Questions. Only `leases` tells of what has expired.
#[cw_serde]
#[derive(QueryResponses)]
#[allow(missing_docs, reason = "each question says what its members are")]
pub enum QueryMsg {
    /// The name with a number.
    #[returns(RegisteredName)]
    NameId { name_id: LeaseId },
    /// The names of an account.
    #[returns(NamesListResponse)]
    ByOwner { owner: String },
    /// What a name stands for.
    #[returns(RegisteredName)]
    ByName { name: String },
    /// The names of a client.
    #[returns(NamesListResponse)]
    ByAddress { address: Address },
    /// All names by number. A page may be short or empty: the list ends where `start_next_after` is null.
    #[returns(PagedNamesListResponse)]
    All { limit: Option<u32>, start_after: Option<LeaseId> },
    /// All names by number with their terms, 100 at most.
    #[returns(nym_leases::LeasesResponse<NameDetails>)]
    Leases { limit: Option<u32>, start_after: Option<LeaseId> },
    /// The nonce of an account's next signature.
    #[returns(u32)]
    SigningNonce { address: String },
    /// What a term costs.
    #[returns(ConfigResponse)]
    Config {},
    /// How many days it lasts.
    #[returns(u16)]
    TermDays {},
    /// Who administers the contract.
    #[returns(cw_controllers::AdminResponse)]
    Admin {},
    /// Where the contract's bytes came from.
    #[returns(nym_contracts_common::ContractBuildInformation)]
    GetContractVersion {},
    /// Its name and version.
    #[returns(cw2::ContractVersion)]
    GetCw2ContractVersion {},
}

/// The names of an account or a client.
#[cw_serde]
pub struct NamesListResponse {
    /// By number.
    pub names: Vec<RegisteredName>,
}

/// A page of names.
#[cw_serde]
pub struct PagedNamesListResponse {
    /// By number.
    pub names: Vec<RegisteredName>,
    /// How many there could be.
    pub per_page: usize,
    /// The last number that was read.
    pub start_next_after: Option<LeaseId>,
}
