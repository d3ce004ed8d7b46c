//! Messages and answers.

use cosmwasm_schema::{QueryResponses, cw_serde};
use cosmwasm_std::Coin;
pub use nym_leases::{ConfigResponse, InstantiateMsg, MigrateMsg};
use nym_leases::{LeaseId, OwnerSignature};

use crate::types::{NymAddress, Service, ServiceDetails};

/// Changes. `announce` and `renew` come with exactly the deposit, the others without coins.
#[cw_serde]
#[allow(missing_docs, reason = "each message says what its members are")]
pub enum ExecuteMsg {
    /// Enters a service for one term, with the signature of the client at its address.
    Announce { service: ServiceDetails, owner_signature: OwnerSignature },
    /// The announcer gives a service up, and gets back what is left of the deposit.
    DeleteId { service_id: LeaseId },
    /// The same for all that the sender has announced at an address.
    DeleteNymAddress { nym_address: NymAddress },
    /// The admin sets what terms cost from now on.
    UpdateDepositRequired { deposit_required: Coin },
    /// The announcer pays for a whole new term, and gets back what is left of the old one.
    Renew { id: LeaseId },
    /// Anybody removes those of up to 100 services that cannot be renewed any more.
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
    /// The service with a number.
    #[returns(Service)]
    ServiceId { service_id: LeaseId },
    /// The services of an account.
    #[returns(ServicesListResponse)]
    ByAnnouncer { announcer: String },
    /// The services of a client.
    #[returns(ServicesListResponse)]
    ByNymAddress { nym_address: NymAddress },
    /// All services by number. A page may be short or empty: the list ends where `start_next_after` is null.
    #[returns(PagedServicesListResponse)]
    All { limit: Option<u32>, start_after: Option<LeaseId> },
    /// All services by number with their terms, 100 at most.
    #[returns(nym_leases::LeasesResponse<ServiceDetails>)]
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

/// The services of an account or a client.
#[cw_serde]
pub struct ServicesListResponse {
    /// By number.
    pub services: Vec<Service>,
}

/// A page of services.
#[cw_serde]
pub struct PagedServicesListResponse {
    /// By number.
    pub services: Vec<Service>,
    /// How many there could be.
    pub per_page: usize,
    /// The last number that was read.
    pub start_next_after: Option<LeaseId>,
}
