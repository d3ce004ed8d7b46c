//! The name service and the directory of services (`docs/protocol/names.md`).

use std::fmt::Debug;

use cosmwasm_std::{Addr, Coin};
use futures::stream::BoxStream;
pub use names::types::NameDetails;
use nym_contracts_common::MessageSignature;
pub use nym_leases as common;
use nym_leases::{
    ConfigResponse, LEASE_BEGUN, LeaseId, LeasesResponse, OwnerSignature, PAGE, Standing, Subject, payload,
};
pub use nym_name_service as names;
pub use nym_service_provider_directory as services;
use serde::Serialize;
pub use services::types::{ServiceDetails, ServiceType};

use crate::contract::Sent;
use crate::{AccountId, ClientError, Contract, Ledger, QueryClient, Transaction};

/// The name service, on any ledger.
pub type Names<L = QueryClient> = Leases<NameDetails, L>;
/// The directory of services, on any ledger.
pub type Services<L = QueryClient> = Leases<ServiceDetails, L>;

/// Either of the two. Methods fail as those of [`Contract`] do.
#[derive(Debug)]
pub struct Leases<S: Leased, L = QueryClient> {
    /// The contract in its own words, for what has no method here.
    pub contract: Contract<(S::Query, S::Execute), L>,
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<S: Leased, L: Ledger> Leases<S, L> {
    /// The contract at this address.
    pub fn new(ledger: L, address: AccountId) -> Self {
        Self { contract: Contract::new(ledger, address) }
    }

    /// What a term costs.
    pub async fn deposit(&self) -> Result<Coin, ClientError> {
        Ok(self.contract.ask::<ConfigResponse>(&S::CONFIG).await?.deposit_required)
    }

    /// How many days it lasts.
    pub async fn term_days(&self) -> Result<u16, ClientError> {
        self.contract.ask(&S::TERM_DAYS).await
    }

    /// All leases, the oldest first, expired ones among them.
    pub fn all(&self) -> BoxStream<'_, Result<Standing<S>, ClientError>> {
        self.contract.list(PAGE, S::page, |page: LeasesResponse<S>| (page.leases, page.start_next_after))
    }

    /// The bytes that the client has to sign for the next entry of an account.
    pub async fn document(&self, owner: &AccountId, subject: &S, deposit: &Coin) -> Result<Vec<u8>, ClientError> {
        let nonce = self.contract.ask(&S::nonce(owner.to_string())).await?;
        let document = payload(nonce, Addr::unchecked(owner.as_ref()), deposit.clone(), subject).to_plaintext();
        document.map_err(|reason| ClientError::message("a document to sign", reason))
    }

    /// Registers or announces, and returns the new number. The lease that it `replaces` is deleted in the same transaction, so
    /// a name moves to another address without being free in between.
    pub async fn enter(
        &self,
        subject: S,
        deposit: Coin,
        signature: MessageSignature,
        replaces: Option<LeaseId>,
    ) -> Result<(LeaseId, Transaction), ClientError> {
        let mut messages = Vec::from_iter(replaces.map(|id| (S::delete(id), Vec::new())));
        messages.push((subject.enter(OwnerSignature(signature)), vec![deposit]));
        let sent = self.contract.execute_many(&messages, "").await?;
        Ok((sent.parsed(&format!("wasm-{LEASE_BEGUN}"), "id")?, sent))
    }

    /// Pays for a whole new term; what is left of the old one comes back.
    pub async fn renew(&self, id: LeaseId, deposit: Coin) -> Sent {
        self.contract.execute(&S::renew(id), vec![deposit], "").await
    }

    /// Gives a lease up; what is left of its deposit comes back.
    pub async fn delete(&self, id: LeaseId) -> Sent {
        self.contract.execute(&S::delete(id), Vec::new(), "").await
    }

    /// Removes those of these leases that cannot be renewed any more.
    pub async fn sweep(&self, ids: Vec<LeaseId>) -> Sent {
        self.contract.execute(&S::sweep(ids), Vec::new(), "").await
    }

    /// The admin sets what terms cost from now on.
    pub async fn update_deposit(&self, deposit: Coin) -> Sent {
        self.contract.execute(&S::update_deposit(deposit), Vec::new(), "").await
    }
}

/// How the contract for a subject spells what both do.
#[allow(missing_docs, reason = "each is the message for a method of `Leases`")]
pub trait Leased: Subject + Send + Sync + 'static {
    type Query: Serialize + Debug + Send + Sync;
    type Execute: Serialize + Debug + Send + Sync;
    const CONFIG: Self::Query;
    const TERM_DAYS: Self::Query;
    fn page(limit: Option<u32>, start_after: Option<LeaseId>) -> Self::Query;
    fn nonce(address: String) -> Self::Query;
    fn enter(self, owner_signature: OwnerSignature) -> Self::Execute;
    fn renew(id: LeaseId) -> Self::Execute;
    fn delete(id: LeaseId) -> Self::Execute;
    fn sweep(ids: Vec<LeaseId>) -> Self::Execute;
    fn update_deposit(deposit_required: Coin) -> Self::Execute;
}

macro_rules! leased {
    ($subject:ty, $contract:ident, $enter:ident, $member:ident, $id:ident) => {
        impl Leased for $subject {
            type Query = $contract::msg::QueryMsg;
            type Execute = $contract::msg::ExecuteMsg;
            const CONFIG: Self::Query = Self::Query::Config {};
            const TERM_DAYS: Self::Query = Self::Query::TermDays {};
            fn page(limit: Option<u32>, start_after: Option<LeaseId>) -> Self::Query {
                Self::Query::Leases { limit, start_after }
            }
            fn nonce(address: String) -> Self::Query {
                Self::Query::SigningNonce { address }
            }
            fn enter(self, owner_signature: OwnerSignature) -> Self::Execute {
                Self::Execute::$enter { $member: self, owner_signature }
            }
            fn renew(id: LeaseId) -> Self::Execute {
                Self::Execute::Renew { id }
            }
            fn delete(id: LeaseId) -> Self::Execute {
                Self::Execute::DeleteId { $id: id }
            }
            fn sweep(ids: Vec<LeaseId>) -> Self::Execute {
                Self::Execute::Sweep { ids }
            }
            fn update_deposit(deposit_required: Coin) -> Self::Execute {
                Self::Execute::UpdateDepositRequired { deposit_required }
            }
        }
    };
}

leased!(NameDetails, names, Register, name, name_id);
leased!(ServiceDetails, services, Announce, service, service_id);
