//! What programs written for the published SDK call of `nym-client-core-gateways-storage` (`docs/protocol/clients-and-exit.md` 2.8).

pub use nym_client_core::gateways::*;
pub use nym_client_core::{gateways as error, gateways as types};
pub use nym_sdk::mixnet::{
    GatewaysDetails as InMemGatewaysDetails, GatewaysDetails as OnDiskGatewaysDetails, GatewaysDetailsStore,
};
pub use nym_sdk::{Error as InMemStorageError, Error as StorageError};
