//! The addresses that names stand for (`docs/protocol/names.md` §6).

use crate::chain::Chain;
use crate::{Sources, TopologyError};
use futures::{StreamExt, TryStreamExt};
use nym_network::NymNetworkDetails;
use nyxd_client::leases::{Names, common::Subject};
use nyxd_client::parse_address;
use std::time::Duration;

/// Names that are read, the oldest first: a flood of new ones hides none that was there.
const MOST_NAMES: usize = 10_000;

/// The address of a name that is in force, as far as two endpoints of the chain agree.
///
/// All names are read and compared, whichever is wanted: a question for one would tell the endpoint whom its asker writes to.
///
/// # Errors
/// [`TopologyError::NoNames`], [`TopologyError::TooManyNames`]; the chain is out of reach, or its endpoints disagree.
pub async fn address_of(
    name: &str,
    network: &NymNetworkDetails,
    request_timeout: Duration,
) -> Result<Option<String>, TopologyError> {
    let contract = network.contracts.name_service_contract_address.as_ref();
    let (source, contract) = Sources::of(network)?.chain.zip(contract).ok_or(TopologyError::NoNames)?;
    let contract = parse_address(contract, source.contract.prefix())?;
    let (all, _) = Chain::new(source, request_timeout)?
        .agreed(&|mixnet| {
            let names = Names::new(mixnet.ledger().clone(), contract.clone());
            Box::pin(async move { names.all().take(MOST_NAMES).try_collect::<Vec<_>>().await })
        })
        .await?;
    match all.iter().find(|standing| standing.lease.subject.name == name) {
        None if all.len() == MOST_NAMES => Err(TopologyError::TooManyNames(MOST_NAMES)),
        found => Ok(found.filter(|standing| !standing.expired).map(|standing| standing.lease.subject.address())),
    }
}
