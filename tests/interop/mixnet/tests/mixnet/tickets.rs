//! The published SDK with credentials: it buys tickets from our quorum and pays our gateway with one. The gateway takes it,
//! but is not paid for it: clients of this release leave out the proof that payouts need (`docs/protocol/nym-api.md` §7.4).

use anyhow::{Context, Result, ensure};
use futures::StreamExt;
use interop_mixnet::{Client, Sdk};
use interop_quorum::{LocalnetProgram, storage};
use nym_credential_storage::storage::Storage;
use nym_credentials_interface::TicketType;
use nym_sdk::mixnet::{GatewaysDetailsStore, MixnetClientBuilder, MixnetMessageSender, StoragePaths};

const BUYER: &str = "user-3";

/// With credentials the SDK asks for no free bandwidth, so that it connects only if its ticket is taken.
pub async fn are_bought_and_spent(network: &LocalnetProgram) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let paths = StoragePaths::new_from_dir(folder.path())?;
    let tickets = paths.credential_database_path.clone();
    let client = MixnetClientBuilder::new_with_default_storage(paths)
        .await?
        .network_details(serde_json::from_str(&network.description().await?)?)
        .enable_credentials_mode()
        .build()?;
    client.setup_client_keys().await?;
    let words = network.mnemonic(BUYER)?.to_owned();
    client.create_bandwidth_client(words, TicketType::V1MixnetEntry).await?.acquire().await.context("purchase")?;

    let mut client = client.connect_to_mixnet().await.context("payment")?;
    client.send_plain_message(*client.nym_address(), "paid for").await?;
    ensure!(client.next().await.context("the client has ended")?.message == b"paid for");
    client.disconnect().await;
    let store = storage(&tickets).await?;
    let held = store.get_ticketbooks_info().await?;
    ensure!(held.len() == 1 && held[0].used_tickets == 1, "{} ticketbooks are held", held.len());
    store.close().await;
    Ok(())
}

/// The program changes its manifest: ours starts in the folder, at the same gateway with the same key, and pays from the ticketbook.
pub async fn move_to_our_sdk_with_their_client(network: &LocalnetProgram) -> Result<()> {
    let (folder, details) = (tempfile::tempdir()?, network.description().await?);
    let paths = StoragePaths::new_from_dir(folder.path())?;
    let builder = MixnetClientBuilder::new_with_default_storage(paths.clone()).await?;
    let mut client = builder.network_details(serde_json::from_str(&details)?).enable_credentials_mode().build()?;
    client.setup_client_keys().await?;
    client.setup_gateway().await?;
    let words = network.mnemonic(BUYER)?.to_owned();
    client.create_bandwidth_client(words, TicketType::V1MixnetEntry).await?.acquire().await.context("purchase")?;
    drop(client);
    // Gateways refuse an authentication in the second of the registration.
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;

    let ours = Client::start(Sdk::Ours, &["--paying-from", &folder.path().to_string_lossy(), &details, "100"]).await?;
    let address = ours.address.clone();
    ours.ended().await?;

    let theirs = paths.on_disk_gateway_details_storage().await?.active_gateway().await?.registration.context("none")?;
    let identity = paths.on_disk_key_storage_spec().load_identity_keypair()?;
    ensure!(
        address.starts_with(&identity.public_key().to_string()) && address.ends_with(&theirs.gateway_id().to_string())
    );
    let kept: serde_json::Value =
        serde_json::from_slice(&std::fs::read(folder.path().join("gateway_registration.json"))?)?;
    let key = theirs.details.shared_key().context("no key")?.to_bytes();
    ensure!(kept["gateways"][0]["session_key"] == serde_json::json!(key), "it has registered anew");
    let left = async { anyhow::Ok(storage(&paths.credential_database_path).await?.get_ticketbooks_info().await?) };
    ensure!(left.await.is_err(), "both SDKs could spend the same tickets");
    Ok(())
}
