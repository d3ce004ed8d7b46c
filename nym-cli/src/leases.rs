//! Names and services.

use std::fmt;

use cosmwasm_std::Coin;
use futures::future::ready;
use futures::{StreamExt as _, TryStreamExt as _};
use nym_contracts_common::MessageSignature;
use nym_files::format_date;
use nyxd_client::leases::common::{LEASE_BEGUN, LEASE_SETTLED, LeaseId, MOST_LEASES, Standing, Subject as _};
use nyxd_client::leases::{Leased, Leases, Names};
use nyxd_client::{AccountId, Ledger, SigningClient, Transaction};
use serde::Serialize;

use crate::output::for_people;
use crate::{CliError, Done, Receipt};

/// A term that has begun.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Term {
    /// Number of the name or service.
    pub id: LeaseId,
    /// When it ends, in Unix seconds.
    pub expires_at: u64,
    /// The transaction.
    #[serde(flatten)]
    pub receipt: Receipt,
}

impl Term {
    fn of(id: LeaseId, sent: &Transaction) -> Result<Self, CliError> {
        let expires_at = sent.parsed(&format!("wasm-{LEASE_BEGUN}"), "expires_at")?;
        Ok(Self { id, expires_at, receipt: sent.into() })
    }

    /// The result as text; `title` says what was registered.
    pub(crate) fn describe(&self, title: &str) -> String {
        let Self { id, expires_at, receipt } = self;
        format!(
            "{title} is registered with ID {id} until {}; renew it before then\n{receipt}",
            format_date(*expires_at)
        )
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe("the entry"))
    }
}

/// Registers a name or announces a service, as [`Leases::enter`].
///
/// # Errors
/// [`CliError::Refused`] when the account has the same entry in force, and when the contract refuses.
pub async fn enter<S: Leased + PartialEq>(
    leases: &Leases<S, SigningClient>,
    subject: S,
    deposit: Coin,
    signature: MessageSignature,
    replaces: Option<LeaseId>,
) -> Result<Term, CliError> {
    // The directory of services would take a second deposit for it.
    let owner = leases.contract.ledger().address().to_string();
    let all: Vec<Standing<S>> = leases.all().try_collect().await?;
    let mut own = all.iter().filter(|one| !one.expired && one.lease.owner.as_str() == owner);
    if let Some(same) = own.find(|one| one.lease.subject == subject && Some(one.lease.id) != replaces) {
        return Err(CliError::Refused(format!("this is already listed as {}: renew it", same.lease.id)));
    }
    let (id, sent) = leases.enter(subject, deposit, signature, replaces).await?;
    Term::of(id, &sent)
}

/// Pays for a new term.
///
/// # Errors
/// When the contract refuses.
pub async fn renew(leases: &Leases<impl Leased, impl Ledger>, id: LeaseId, deposit: Coin) -> Result<Term, CliError> {
    Term::of(id, &leases.renew(id, deposit).await?)
}

/// Gives a name or service up.
///
/// # Errors
/// When the contract refuses.
pub async fn delete(leases: &Leases<impl Leased, impl Ledger>, id: LeaseId) -> Result<Done, CliError> {
    let sent = leases.delete(id).await?;
    let returned = for_people(&sent.parsed::<Coin>(&format!("wasm-{LEASE_SETTLED}"), "returned")?);
    Ok(Done::new(format!("entry {id} is deleted, and {returned} of its deposit were refunded"), &sent))
}

/// Removes as many lapsed entries as one message may.
///
/// # Errors
/// [`CliError::NotFound`] when there is none.
pub async fn sweep(leases: &Leases<impl Leased, impl Ledger>) -> Result<Done, CliError> {
    let now = leases.contract.ledger().latest_block().await?.time;
    let lapsed = leases.all().try_filter(|one| ready(now >= one.lease.reserved_until()));
    let ids: Vec<_> = lapsed.map_ok(|one| one.lease.id).take(MOST_LEASES).try_collect().await?;
    if ids.is_empty() {
        return Err(CliError::NotFound {
            what: "an entry past its renewal deadline".to_owned(),
            hint: "nothing was sent",
        });
    }
    Ok(Done::new(format!("expired entries removed: {}", ids.len()), &leases.sweep(ids).await?))
}

/// All entries, or those of an account.
///
/// # Errors
/// When the chain does not answer.
pub async fn list<S: Leased>(leases: &Leases<S>, owner: Option<&AccountId>) -> Result<Vec<Standing<S>>, CliError> {
    let is_wanted = |one: &Standing<S>| ready(owner.is_none_or(|owner| one.lease.owner.as_str() == owner.as_ref()));
    Ok(leases.all().try_filter(is_wanted).try_collect().await?)
}

/// The address of a name. All names are read, so the endpoint does not learn which one is wanted.
///
/// # Errors
/// [`CliError::NotFound`] unless it is in force.
pub async fn resolve(names: &Names, name: &str) -> Result<String, CliError> {
    let found = list(names, None).await?.into_iter().find(|one| !one.expired && one.lease.subject.name == name);
    let hint = "nobody has registered it, or it has expired";
    found.map(|one| one.lease.subject.address()).ok_or(CliError::NotFound { what: format!("the name {name:?}"), hint })
}
