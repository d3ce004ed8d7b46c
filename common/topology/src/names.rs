//! The addresses that names stand for (`docs/protocol/names.md` §6).

use std::time::Duration;

use nym_net::Route;
use nym_network::NymNetworkDetails;
use nyxd_client::leases::common::{LeaseId, LeasesResponse, Subject};
use nyxd_client::leases::{Leased, NameDetails, Names};
use nyxd_client::{Policy, parse_address};

use crate::chain::Chain;
use crate::{Sources, TopologyError};

/// For reading all names.
const PATIENCE: Duration = Duration::from_secs(60);

type Page = LeasesResponse<NameDetails>;

/// The address of a name that is in force, as far as two endpoints of the chain agree.
///
/// All names are read and compared, whichever is wanted: a question for one would tell the endpoint whom its asker writes to.
///
/// # Errors
/// [`TopologyError::NoNames`], [`TopologyError::TooManyNames`], [`TopologyError::Unconfirmed`];
/// the chain is out of reach, or its endpoints disagree.
pub async fn address_of(
    name: &str,
    network: &NymNetworkDetails,
    request_timeout: Duration,
    route: &Route,
) -> Result<Option<String>, TopologyError> {
    let contract = network.contracts.name_service_contract_address.as_ref();
    let (source, contract) = Sources::of(network)?.chain.zip(contract).ok_or(TopologyError::NoNames)?;
    let contract = parse_address(contract, source.contract.prefix())?;
    let (chain, contract) = (&Chain::new(source, request_timeout, None, route)?, &contract);
    find(name, PATIENCE, |after| async move {
        let page = chain
            .agreed(Policy::NAMES, &|mixnet| {
                let names = Names::new(mixnet.ledger().clone(), contract.clone());
                Box::pin(async move { names.contract.ask::<Page>(&NameDetails::page(None, after)).await })
            })
            .await?;
        Ok(page.value)
    })
    .await
}

/// Reads the oldest first, and what was found counts even if the end is not reached: a flood hides no name that was before it.
async fn find<F: Future<Output = Result<Page, TopologyError>>>(
    name: &str,
    patience: Duration,
    page_after: impl Fn(Option<LeaseId>) -> F,
) -> Result<Option<String>, TopologyError> {
    let deadline = tokio::time::Instant::now() + patience;
    let (mut found, mut read, mut after) = (None, 0, None);
    loop {
        let page = tokio::time::timeout_at(deadline, page_after(after)).await;
        let page = match page.unwrap_or(Err(TopologyError::TooManyNames(read))) {
            Ok(page) => page,
            Err(error) => return found.map(Some).ok_or(error),
        };
        let wanted = page.leases.iter().find(|standing| !standing.expired && standing.lease.subject.name == name);
        found = wanted.map(|standing| standing.lease.subject.address()).or(found);
        read += page.leases.len();
        after = page.start_next_after;
        if after.is_none() {
            return Ok(found);
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    const FIRST: &str = r#"{"start_next_after":1,"leases":[{"expired":false,"lease":{"id":1,"owner":"n1","block_height":1,
        "deposit":{"denom":"unym","amount":"1"},"since":0,"expires_at":1,"subject":{"name":"shop","identity_key":"a",
        "address":{"nym_address":{"client_id":"a","client_enc":"b","gateway_id":"c"}}}}}]}"#;

    async fn endless(after: Option<LeaseId>) -> Result<Page, TopologyError> {
        if after.is_some() { std::future::pending().await } else { Ok(serde_json::from_str(FIRST).unwrap()) }
    }

    #[tokio::test]
    async fn a_list_that_is_too_long_hides_no_old_name() {
        assert_eq!(find("shop", Duration::ZERO, endless).await.unwrap().unwrap(), "a.b@c");
        assert!(matches!(find("new", Duration::ZERO, endless).await, Err(TopologyError::TooManyNames(1))));
    }
}
