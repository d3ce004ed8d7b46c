//! A paid tunnel for any other WireGuard.

use crate::driver::Client;
use crate::gateways::Directory;
use crate::{Account, HopStatus, Result, Settings};
use nym_keyfiles::{failed, write_private};
use std::path::{Path, PathBuf};
use tokio::sync::watch;

/// Registers keys of their own, tries the tunnel, fills both balances up to about so many tickets, and writes the files for
/// `wg-quick`: the entry's and the exit's. For a day, the same again goes on with the same keys.
///
/// # Errors
/// As any attempt to connect; what was paid serves the next one.
pub async fn export(
    account: Account,
    settings: Settings,
    folder: &Path,
    tickets: u8,
) -> Result<[(PathBuf, HopStatus); 2]> {
    std::fs::create_dir_all(folder).map_err(failed("make", folder))?;
    let gateways = Directory::new(&account.home, &account.network.details)?.read().await?;
    let client = Client::new(account, watch::channel(settings.clone()).1, true)?;
    let mut tunnel = client.connect(&gateways, &settings.gateways).await?;
    for keeper in &mut tunnel.keepers {
        let worth = keeper.tab.worth();
        keeper.fill(worth.saturating_mul(tickets.into()).saturating_sub(worth / 2)).await?;
    }
    let files = ["nym-entry.conf", "nym-exit.conf"].map(|name| folder.join(name));
    for (file, text) in files.iter().zip(texts(&tunnel.hops)) {
        write_private(file, text.as_bytes())?;
    }
    Ok([0, 1].map(|hop| (files[hop].clone(), tunnel.keepers[hop].shown.clone())))
}
