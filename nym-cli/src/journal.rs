//! Remembers payments from before they are broadcast until their result is printed. A record that outlives its process
//! therefore belongs to an interrupted run, and the next run follows that transaction instead of signing another.

mod finished;
mod folder;

use std::io;

pub(crate) use finished::Finished;
pub(crate) use folder::{Entry, Folder, Record};
use nym_files::{FileLock, format_time};
use nyxd_client::{ClientError, Outcome, QueryClient, SignedTransaction, SigningClient, Transaction, machine_time};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::output::{once_sent, progress, say};
use crate::{CliError, Mode, Receipt, Session};

/// For this many seconds, the same payment after an interruption counts as a retry, and without one as a repeat. Later it
/// may as well be the next regular payment.
pub(crate) const RETRY_WINDOW: i64 = 12 * 3600;

/// Makes a payment, unless an interrupted run has made it. `what` describes it and tells it from other payments.
pub(crate) async fn once(
    session: &Session,
    client: &SigningClient,
    what: String,
    payment: impl Future<Output = Result<Transaction, ClientError>>,
) -> Result<Transaction, CliError> {
    let journal = session.journal()?;
    if journal.folder().is_none() {
        return Ok(payment.await?);
    }
    let intent = Intent::new(client, &what).await?;
    if !session.mode.sends() {
        if let Some((_, record)) = journal.earlier(&intent)?.first() {
            return Err(CliError::Refused(format!(
                "an interrupted run may have made this payment, in transaction {0}: repeat it without this option to \
                 finish it, or run `nym-cli tx forget {0}` to pay again",
                record.signed.hash
            )));
        }
        return Ok(payment.await?);
    }
    if let Some(sent) = Box::pin(journal.resume(client, &intent)).await? {
        return Ok(sent);
    }
    journal.begin(intent);
    let sent = payment.await;
    journal.end(sent.as_ref());
    Ok(sent?)
}

/// What a transaction is meant to do.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Intent {
    /// Equal for the same payment, or the same bulk command, of one account on one chain.
    pub(crate) key: String,
    /// For people.
    pub(crate) what: String,
    /// Time of block 1, if the node still has it. It tells apart chains that share an ID, as after a reset.
    pub(crate) genesis: Option<String>,
    /// Memo of a bulk transaction.
    pub(crate) memo: String,
    /// Rows of a bulk transaction, as they begin in its output file.
    pub(crate) rows: Vec<[String; 3]>,
}

impl Intent {
    pub(crate) async fn new(client: &SigningClient, what: &str) -> Result<Self, ClientError> {
        let queries = client.queries();
        let key = digest([queries.chain_id().await?.as_str(), client.address().as_ref(), what]);
        let genesis = genesis_time(queries).await;
        let what = nym_files::shorten(what, 200).into_owned();
        Ok(Self { key, what, genesis, memo: String::new(), rows: Vec::new() })
    }
}

async fn genesis_time(queries: &QueryClient) -> Option<String> {
    queries.block_time(Some(1)).await.ok().map(|time| time.to_rfc3339())
}

/// Compares times of block 1. In doubt it is the same chain: that answer cannot cause a second payment.
fn is_same_chain(one: Option<&str>, other: Option<&str>) -> bool {
    one.zip(other).is_none_or(|(one, other)| one == other)
}

/// A file name for a list of texts.
pub(crate) fn digest<'a>(parts: impl IntoIterator<Item = &'a str>) -> String {
    let hash = parts.into_iter().fold(Sha256::new(), |hash, part| hash.chain_update(part).chain_update([0]));
    hex::encode(&hash.finalize()[..16])
}

/// The records of this run. Without a folder it stores nothing.
pub(crate) struct Journal {
    folder: Option<Folder>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    intent: Option<Intent>,
    in_flight: Option<Entry>,
    included: Vec<Entry>,
    has_paid: bool,
    lock: Option<FileLock>,
}

impl Journal {
    /// Only a run that sends creates the folder.
    pub(crate) fn open(mode: Mode) -> Result<Self, CliError> {
        let folder = if mode.sends() { Folder::open()? } else { Folder::existing()? };
        Ok(Self { folder, state: Mutex::default() })
    }

    pub(crate) fn folder(&self) -> Option<&Folder> {
        self.folder.as_ref()
    }

    /// Records of the same intent, in the order in which they were signed.
    pub(crate) fn earlier(&self, intent: &Intent) -> Result<Vec<(Entry, Record)>, CliError> {
        let mut found = self.folder().map(|folder| folder.records(&intent.key)).transpose()?.unwrap_or_default();
        found.retain(|(_, record)| is_same_chain(intent.genesis.as_deref(), record.intent.genesis.as_deref()));
        Ok(found)
    }

    /// Keeps a lock until the run has ended and its records are removed.
    pub(crate) fn hold(&self, lock: FileLock) {
        self.state.lock().lock = Some(lock);
    }

    /// Names the purpose of what is signed until [`Journal::end`].
    pub(crate) fn begin(&self, intent: Intent) {
        self.state.lock().intent = Some(intent);
    }

    /// Called before each transaction is broadcast.
    pub(crate) fn record(&self, signed: &SignedTransaction) -> io::Result<()> {
        if let Some(folder) = &self.folder {
            let mut state = self.state.lock();
            folder.log(signed).map_err(io::Error::other)?;
            // An intent is signed again only when its previous transaction can have no effect.
            if let Some(replaced) = state.in_flight.take() {
                replaced.remove().map_err(io::Error::other)?;
            }
            if let Some(intent) = state.intent.clone() {
                let record = Record { intent, time: machine_time(), signed: signed.clone(), receipt: None };
                state.in_flight = Some(folder.add(&record).map_err(io::Error::other)?);
            }
        }
        progress(&format!("transaction {} is being sent", signed.hash));
        Ok(())
    }

    /// Keeps the record if the transaction took effect or still may.
    pub(crate) fn end(&self, result: Result<&Transaction, &ClientError>) {
        let mut state = self.state.lock();
        state.intent = None;
        state.has_paid |= result.is_ok();
        let Some(entry) = state.in_flight.take() else { return };
        drop(state);
        match result {
            Ok(sent) => self.included(entry, &Receipt::from(sent)),
            Err(ClientError::MissingEvent { .. }) => {}
            Err(error) if error.unknown_transaction().is_some() => {
                progress("note: it is safe to run the same command again here: it first looks for this transaction");
            }
            Err(_) => {
                let _the_next_run_checks_a_leftover = entry.remove();
            }
        }
    }

    /// Holds the record of a successful transaction until [`Journal::reported`].
    pub(crate) fn included(&self, entry: Entry, receipt: &Receipt) {
        let _the_chain_knows_it_too = entry.add_receipt(receipt);
        let mut state = self.state.lock();
        state.has_paid = true;
        state.included.push(entry);
    }

    /// Whether a transaction of this command has succeeded, in this run or in one that it resumes.
    pub(crate) fn has_paid(&self) -> bool {
        self.state.lock().has_paid
    }

    /// The user has the result, so the same command does not resume this one.
    pub(crate) fn reported(&self) {
        for entry in self.state.lock().included.drain(..) {
            once_sent("it is still recorded as unfinished", entry.remove());
        }
    }

    async fn resume(&self, client: &SigningClient, intent: &Intent) -> Result<Option<Transaction>, CliError> {
        for (mut entry, record) in self.earlier(intent)? {
            // Its process is still running. If it is a transfer, the gate waits for it and finds the repeat.
            if !entry.claim()? {
                continue;
            }
            let hash = record.signed.hash;
            progress(&format!("transaction {hash} of an interrupted run is being looked up"));
            let Some(sent) = effect(&record.signed, client.queries().resolve(&record.signed).await)? else {
                entry.remove()?;
                continue;
            };
            ensure_retry(record.time, &hash.to_string())?;
            say(&format!("note: an interrupted run already did this in transaction {hash}; it was not repeated"));
            self.included(entry, &Receipt::from(&sent));
            return Ok(Some(sent));
        }
        Ok(None)
    }
}

/// The transaction of an earlier run if it succeeded, `None` if it never will.
pub(crate) fn effect(signed: &SignedTransaction, outcome: Outcome) -> Result<Option<Transaction>, ClientError> {
    match outcome {
        Outcome::Included(sent) => Ok(Some(sent)),
        Outcome::Failed(_) | Outcome::Dead => Ok(None),
        Outcome::Unknown { reason } => {
            let reason = format!("{reason}; an interrupted run sent it, and repeating that command resumes it");
            Err(ClientError::Uncertain { hash: signed.hash, reason })
        }
    }
}

/// Refuses to report an old payment as the result of this run.
fn ensure_retry(signed_at: i64, hash: &str) -> Result<(), CliError> {
    if is_within_retry_window(signed_at) {
        return Ok(());
    }
    Err(CliError::Refused(format!(
        "a run that was interrupted at {} already paid this in transaction {hash}: to pay it again, first remove \
         all records of that run with `nym-cli tx forget` (`nym-cli tx unfinished` lists them)",
        format_time(signed_at)
    )))
}

/// Whether a command that is repeated now counts as a retry of one at `time`.
pub(crate) fn is_within_retry_window(time: i64) -> bool {
    machine_time().saturating_sub(time) <= RETRY_WINDOW
}
