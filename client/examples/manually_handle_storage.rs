//! A storage put together from a key store of the program and ready parts: two runs have one address.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use std::io;
use std::sync::{Arc, OnceLock};

use anyhow::{Result, ensure};
use async_trait::async_trait;
use nym_sdk::mixnet::{
    ClientKeys, EmptyReplyStorage, EphemeralCredentialStorage, GatewaysDetails, KeyStore, MixnetClientBuilder,
    MixnetClientStorage,
};

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let (stores, mut addresses) = (Stores::default(), Vec::new());
    for _ in 0..2 {
        let client = MixnetClientBuilder::new_with_storage(stores.clone()).build()?.connect_to_mixnet().await?;
        addresses.push(*client.nym_address());
        client.disconnect().await;
    }
    ensure!(addresses[0] == addresses[1], "the address has changed");
    println!("both runs were {}", addresses[0]);
    Ok(())
}

/// Stands for the system's key chain, or a table of the program's database.
#[derive(Clone, Default)]
struct Vault(Arc<OnceLock<ClientKeys>>);

#[async_trait]
impl KeyStore for Vault {
    type StorageError = io::Error;

    async fn load_keys(&self) -> io::Result<ClientKeys> {
        self.0.get().cloned().ok_or(io::ErrorKind::NotFound.into())
    }

    async fn store_keys(&self, keys: &ClientKeys) -> io::Result<()> {
        self.0.set(keys.clone()).map_err(|_| io::ErrorKind::AlreadyExists.into())
    }
}

#[derive(Clone, Default)]
struct Stores {
    keys: Vault,
    replies: EmptyReplyStorage,
    credentials: EphemeralCredentialStorage,
    gateways: GatewaysDetails,
}

impl MixnetClientStorage for Stores {
    type KeyStore = Vault;
    type ReplyStore = EmptyReplyStorage;
    type CredentialStore = EphemeralCredentialStorage;
    type GatewaysDetailsStore = GatewaysDetails;

    fn into_runtime_stores(self) -> (EmptyReplyStorage, EphemeralCredentialStorage, GatewaysDetails) {
        (self.replies, self.credentials, self.gateways)
    }

    fn key_store(&self) -> &Vault {
        &self.keys
    }

    fn reply_store(&self) -> &EmptyReplyStorage {
        &self.replies
    }

    fn credential_store(&self) -> &EphemeralCredentialStorage {
        &self.credentials
    }

    fn gateway_details_store(&self) -> &GatewaysDetails {
        &self.gateways
    }
}
