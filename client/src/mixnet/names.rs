//! Names in the place of addresses.

use std::time::Duration;

use nym_net::{RelayOptions, Route};
use nym_network::NymNetworkDetails;
use nym_topology::Entries;
use nyxd_client::leases::names::types::outline;

use super::Recipient;
use crate::{ClientCoreError, Error, Result};

/// For one answer of the chain.
const PATIENCE: Duration = Duration::from_secs(10);

/// Reads an address, or looks up a name that is registered in this network. The published SDK does not have this.
///
/// For a name the whole list is read from the chain, so that nobody learns which one is wanted: keep the result.
///
/// # Errors
/// [`crate::ClientCoreError::UnknownRecipient`].
pub async fn resolve_recipient(address_or_name: &str, network: &NymNetworkDetails) -> Result<Recipient> {
    let entries = Entries::of_user(network);
    resolve(address_or_name, network, &entries, &entries.route(network, RelayOptions::default())).await
}

pub(super) async fn resolve(
    address_or_name: &str,
    network: &NymNetworkDetails,
    entries: &Entries,
    route: &Route,
) -> Result<Recipient> {
    let unknown =
        |reason: String| Error::from(ClientCoreError::UnknownRecipient { text: address_or_name.to_owned(), reason });
    let read = |address: &str| address.parse::<Recipient>().map_err(|error| unknown(error.to_string()));
    if address_or_name.contains('@') {
        return read(address_or_name);
    }
    outline(address_or_name)
        .map_err(|error| unknown(format!("expected IDENTITY.ENCRYPTION@GATEWAY or a name: {error}")))?;
    entries.prepare(network, route).await?;
    match nym_topology::address_of(address_or_name, network, PATIENCE, route).await {
        Ok(Some(address)) => read(&address),
        Ok(None) => Err(unknown("nobody has registered this name, or it has expired".to_owned())),
        Err(error) => Err(unknown(format!("names cannot be looked up: {error}"))),
    }
}
