//! A file for each payment of `send` or `send-multiple` that was completed. It shows a repeat on a node without an index.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use nym_files::{folder_of, write_private};
use nyxd_client::{ClientError, Payment, SigningClient, chain_time, machine_time};
use serde::{Deserialize, Serialize};

use super::{Journal, digest, genesis_time, is_same_chain};
use crate::output::once_sent;

/// How long a file is kept. It also marks the records that a killed run has left of a complete table.
const REMEMBERED: Duration = Duration::from_secs(90 * 86_400);

/// The latest time that a payment was completed.
#[derive(Serialize, Deserialize)]
pub(crate) struct Finished {
    /// By the chain's clock, in Unix seconds.
    pub(crate) time: i64,
    /// Its last transaction.
    pub(crate) hash: String,
    genesis: Option<String>,
}

impl Finished {
    pub(crate) async fn read(
        journal: &Journal,
        account: &SigningClient,
        payment: &Payment,
    ) -> Result<Option<Self>, ClientError> {
        let json = path(journal, account, payment).await?.and_then(|path| fs::read(path).ok());
        let Some(finished) = json.and_then(|json| serde_json::from_slice::<Self>(&json).ok()) else { return Ok(None) };
        let genesis = genesis_time(account.queries()).await;
        Ok(is_same_chain(finished.genesis.as_deref(), genesis.as_deref()).then_some(finished))
    }

    /// A failure is only a warning, because the payment is made.
    pub(crate) async fn write(journal: &Journal, account: &SigningClient, payment: &Payment, hash: String) {
        const LACK: &str = "it was not recorded as paid";
        let Some(path) = once_sent(LACK, path(journal, account, payment).await).flatten() else { return };
        for file in fs::read_dir(folder_of(&path)).into_iter().flatten().flatten() {
            let age = file.metadata().and_then(|file| file.modified()).ok().and_then(|time| time.elapsed().ok());
            if age.is_some_and(|age| age > REMEMBERED) {
                let _tried_again_next_time = fs::remove_file(file.path());
            }
        }
        let time = chain_time(account.queries()).await.unwrap_or_else(|_| machine_time());
        let finished = Self { time, hash, genesis: genesis_time(account.queries()).await };
        once_sent(LACK, write_private(&path, serde_json::json!(finished).to_string().as_bytes()));
    }
}

/// The order of the transfers does not matter, and a single transfer has the file of a table with that one row.
async fn path(journal: &Journal, account: &SigningClient, payment: &Payment) -> Result<Option<PathBuf>, ClientError> {
    let key = digest([account.queries().chain_id().await?.as_str(), account.address().as_ref(), "send-multiple"]);
    let mut rows: Vec<_> = payment.transfers.iter().map(|row| row.join(",")).collect();
    rows.sort_unstable();
    let name = digest([&key, &payment.memo].into_iter().chain(&rows).map(String::as_str));
    Ok(journal.folder().map(|folder| folder.path().join("finished").join(name + ".json")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_file_is_read_whole() {
        let json = include_str!("../../tests/released/f17ea1db/finished.json");
        let Finished { time, hash, genesis } = serde_json::from_str(json).expect("it can be read");
        assert_eq!(hash, "C92F1156B80A7B6AA51A49DAABF1BABDFF5209BCF87150712D9DE8D8F1798A16");
        assert_eq!((time, genesis.as_deref()), (1_799_525_455, Some("2027-01-09T20:08:40.270492757Z")));
    }
}
