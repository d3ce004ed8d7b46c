//! Names that have been looked up.

use std::collections::HashMap;
use std::time::Duration;

use futures::future::BoxFuture;
use nym_network::NymNetworkDetails;
use nyxd_client::Relay;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{Recipient, resolve_recipient};
use crate::Result;

/// How long a name may still lead to an address that its owner has replaced.
const KEPT_FOR: Duration = Duration::from_secs(10 * 60);

/// Reads addresses and names, and remembers names for ten minutes: a look at the chain before every message would be slow, and
/// would tell the chain's endpoints when one is sent. The published SDK does not have this.
#[derive(Debug)]
pub struct AddressBook {
    network: NymNetworkDetails,
    relay: Relay,
    names: Mutex<HashMap<String, (Recipient, Instant)>>,
}

// The relay's socket hook would take this away from a released type. A panic leaves at worst a name that is not remembered.
impl std::panic::UnwindSafe for AddressBook {}

impl AddressBook {
    /// For the names of this network.
    pub fn new(network: NymNetworkDetails) -> Self {
        Self { relay: Relay::bound_or_new(&network), network, names: Mutex::default() }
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
            let address = self.relay.scope(resolve_recipient(address_or_name, &self.network)).await?;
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
