//! `buy NETWORK MNEMONIC` buys a ticketbook with the published SDK. NETWORK is the network's description as JSON.

use anyhow::{Result, bail};
use nym_credential_storage::storage::Storage;
use nym_credentials_interface::TicketType;
use nym_sdk::mixnet::{MixnetClientBuilder, StoragePaths};

#[tokio::main]
async fn main() -> Result<()> {
    let [_, network, mnemonic] = &std::env::args().collect::<Vec<_>>()[..] else { bail!("buy NETWORK MNEMONIC") };
    let folder = tempfile::tempdir()?;
    let paths = StoragePaths::new_from_dir(folder.path())?;
    let builder = MixnetClientBuilder::new_with_default_storage(paths.clone()).await?;
    let client = builder.network_details(serde_json::from_str(network)?).enable_credentials_mode().build()?;
    client.setup_client_keys().await?;
    client.create_bandwidth_client(mnemonic.clone(), TicketType::V1MixnetEntry).await?.acquire().await?;
    let store = interop_quorum::storage(&paths.credential_database_path).await?;
    println!("{} tickets", store.get_ticketbooks_info().await?.iter().map(|book| book.total_tickets).sum::<u32>());
    Ok(())
}
