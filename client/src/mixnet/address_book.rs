//! Names that have been looked up.

use std::collections::HashMap;
use std::time::Duration;

use futures::future::BoxFuture;
use nym_net::{RelayOptions, Route};
use nym_network::NymNetworkDetails;
use nym_topology::Entries;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{Recipient, names};
use crate::Result;

/// How long a name may still lead to an address that its owner has replaced.
const KEPT_FOR: Duration = Duration::from_secs(10 * 60);

/// Reads addresses and names, and remembers names for ten minutes: a look at the chain before every message would be slow, and
/// would tell the chain's endpoints when one is sent. The published SDK does not have this.
#[derive(Debug)]
pub struct AddressBook {
    network: NymNetworkDetails,
    entries: Entries,
    route: Route,
    names: Mutex<HashMap<String, (Recipient, Instant)>>,
}

impl AddressBook {
    /// For the names of this network.
    pub fn new(network: NymNetworkDetails) -> Self {
        let entries = Entries::of_user(&network);
        let route = entries.route(&network, RelayOptions::default());
        Self::via(network, entries, &route)
    }

    /// The same on the route of a program's other requests.
    #[doc(hidden)]
    pub fn via(network: NymNetworkDetails, entries: Entries, route: &Route) -> Self {
        Self { network, entries, route: route.clone(), names: Mutex::default() }
    }

    /// The address that a text is or names.
    ///
    /// # Errors
    /// [`crate::ClientCoreError::UnknownRecipient`].
    pub fn resolve<'a>(&'a self, address_or_name: &'a str) -> BoxFuture<'a, Result<Recipient>> {
        Box::pin(async move {
            if let Some(address) = address_or_name.parse().ok().or_else(|| self.remembered(address_or_name)) {
                return Ok(address);
            }
            let address = names::resolve(address_or_name, &self.network, &self.entries, &self.route).await?;
            self.names.lock().insert(address_or_name.to_owned(), (address, Instant::now()));
            Ok(address)
        })
    }

    fn remembered(&self, name: &str) -> Option<Recipient> {
        let mut names = self.names.lock();
        names.retain(|_, (_, since)| since.elapsed() < KEPT_FOR);
        names.get(name).map(|(address, _)| *address)
    }
}
