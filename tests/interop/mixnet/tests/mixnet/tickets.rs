//! The published SDK with credentials: it buys tickets from our quorum and pays our gateway with one. The gateway takes it,
//! but is not paid for it: clients of this release leave out the proof that payouts need (`docs/protocol/nym-api.md` 13.2).

use anyhow::{Context, Result, ensure};
use futures::StreamExt;
use interop_quorum::{LocalnetProgram, storage};
use nym_credential_storage::storage::Storage;
use nym_credentials_interface::TicketType;
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender, StoragePaths};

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
