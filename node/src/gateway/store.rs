//! What a gateway knows after a restart: its clients' keys and bandwidth, when they last authenticated, the tickets that they
//! have paid with, the messages that wait for them, and the peers of its VPN.

mod format;
mod overlay;
#[cfg(test)]
mod released;
mod summary;
mod tickets;
mod upstream;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_api_requests::KeyGeneration;
use nym_ecash::SerialNumber;
use nym_io::clock;
use nym_io::database::{TIMEOUT, within};
use parking_lot::{Mutex, RwLock};
use redb::backends::FileBackend;
use redb::{Database, DatabaseError, ReadTransaction, ReadableDatabase, ReadableTable, TableDefinition};
use tokio::sync::{mpsc, oneshot};

use self::summary::Summary;
pub(crate) use self::summary::earnings;
use self::tickets::{KEYS, PAYMENTS};
pub use self::upstream::Import;
use super::clients::{Bandwidth, Clients, MessageId};
use super::ledger::{Changes, SharedLedger};
use crate::vpn::peers::{self, Peers};
use crate::{NodeError, unix_time};

/// By identity: the session key, then the time of the last authentication, 8 bytes.
const CLIENTS: TableDefinition<'_, &[u8; 32], &[u8; Record::LEN]> = TableDefinition::new("clients");
/// By identity: the bytes that a client may send, and the last day since the start of 1970 on which it may.
const BANDWIDTH: TableDefinition<'_, &[u8; 32], (i64, u64)> = TableDefinition::new("bandwidth");
/// By number: the client, when the message expires in seconds since the start of 1970, and its content.
const MESSAGES: TableDefinition<'_, u64, (&[u8; 32], u64, &[u8])> = TableDefinition::new("messages");
/// By WireGuard key. It is left as it is while the VPN is off.
const PEERS: TableDefinition<'_, &[u8; 32], peers::Record> = TableDefinition::new("peers");
/// The shortest time between a write that has failed and the next attempt.
const REST: Duration = Duration::from_secs(1);
/// Items of failed writes that are remembered for the next one. Nobody was told that they are stored.
const MOST_UNWRITTEN: usize = 1 << 18;
/// Bytes of the file that are kept in memory.
const CACHE: usize = 16 << 20;
/// Changes that are written together.
const BATCH: usize = 1024;
/// How long a node that starts waits for `nym-node earnings` to close the file.
const READER_TIMEOUT: Duration = Duration::from_secs(30);

/// What is stored of a client.
#[derive(Clone, Copy)]
pub(crate) struct Record {
    pub(crate) key: [u8; 32],
    /// In seconds since the start of 1970.
    pub(crate) authenticated: u64,
    pub(crate) bandwidth: Bandwidth,
}

/// Something that is stored as it stands at that moment, or removed if it is not there any more. The ledger's changes are part of
/// every write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Item {
    Client([u8; 32]),
    Peer([u8; 32]),
    Message(MessageId),
    Keys,
}

/// A file that changes go into, one flush for all that come at the same time. The default keeps nothing.
#[derive(Clone, Debug, Default)]
pub(crate) struct Store {
    changes: Option<mpsc::Sender<Change>>,
    database: SharedDatabase,
    keys: Arc<Mutex<Vec<u8>>>,
}

/// `None` after a failure: redb takes no more writes until its file is opened again.
type SharedDatabase = Arc<RwLock<Option<Database>>>;

struct Change {
    begin: Box<dyn FnOnce() + Send>,
    items: Vec<Item>,
    written: oneshot::Sender<()>,
}

/// The thread that writes.
struct Writer {
    memory: Memory,
    path: PathBuf,
    database: SharedDatabase,
    summary: Summary,
    retry_at: Instant,
    unwritten: HashSet<Item>,
}

/// Where items are looked up.
struct Memory {
    clients: Arc<Clients>,
    ledger: SharedLedger,
    /// The quorum's keys as JSON, once they have been set.
    keys: Arc<Mutex<Vec<u8>>>,
    peers: Option<Arc<Peers>>,
}

impl Store {
    /// Opens the file, or makes one that only its owner may read, and returns what is in it. `peers` get theirs.
    pub(crate) fn open(
        path: &Path,
        peers: Option<Arc<Peers>>,
    ) -> Result<(Self, Arc<Clients>, SharedLedger), NodeError> {
        let (database, memory) = Memory::load(path, open_current(path), peers).map_err(unusable(path))?;
        let (clients, ledger, keys) = (memory.clients.clone(), memory.ledger.clone(), memory.keys.clone());
        let (changes, receiver) = mpsc::channel(BATCH);
        let database = Arc::new(RwLock::new(database));
        let writer = Writer {
            memory,
            path: path.to_owned(),
            database: database.clone(),
            summary: Summary::new(path, &ledger),
            retry_at: clock::now(),
            unwritten: HashSet::new(),
        };
        writer.start(receiver);
        Ok((Self { changes: Some(changes), database, keys }, clients, ledger))
    }

    /// The payment of a waiting ticket.
    pub(crate) async fn payment(&self, serial: SerialNumber) -> Option<Vec<u8>> {
        self.read(move |transaction| {
            Ok(transaction.open_table(PAYMENTS)?.get(&serial)?.map(|row| row.value().to_vec()))
        })
        .await
    }

    /// The quorum's keys. None if they are unreadable: the chain has them too.
    pub(crate) async fn keys(&self) -> Vec<KeyGeneration> {
        let keys = self.read(|transaction| {
            Ok(transaction.open_table(KEYS)?.get(())?.and_then(|row| serde_json::from_slice(row.value()).ok()))
        });
        keys.await.unwrap_or_default()
    }

    pub(crate) async fn set_keys(&self, keys: &[KeyGeneration]) {
        *self.keys.lock() = serde_json::to_vec(keys).expect("keys are plain data");
        self.write(vec![Item::Keys]).await;
    }

    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&ReadTransaction) -> Result<Option<T>, redb::Error> + Send + 'static,
    ) -> Option<T> {
        let database = self.database.clone();
        let reading = nym_io::runtime::spawn_blocking(move || match &*database.read() {
            Some(database) => read(&database.begin_read()?),
            None => Ok(None),
        });
        in_time(reading)
            .await?
            .ok()?
            .inspect_err(|error| tracing::warn!(%error, "the gateway cannot read its database"))
            .ok()?
    }

    /// Stores what has changed. False if that has failed.
    pub(crate) async fn write(&self, items: Vec<Item>) -> bool {
        self.change(items, || {}).await.is_some_and(|((), is_stored)| is_stored)
    }

    /// Removes messages that are in no mailbox any more, stores what peers have used, and makes up for writes that have failed.
    pub(crate) async fn catch_up(&self) {
        self.write(Vec::new()).await;
    }

    /// Catches up every `interval`, and returns when the writer's thread has ended. It has no timeout, so that it stalls with that thread.
    pub(crate) async fn keep_current(self, interval: Duration) {
        while !self.changes.as_ref().is_some_and(mpsc::Sender::is_closed) {
            tokio::time::sleep(interval).await;
            if let Some(changes) = &self.changes {
                submit(changes.clone(), Vec::new(), Box::new(|| {})).await;
            }
        }
    }

    /// Changes several items at once: the file has them as they were before `begin`, or as they are after it.
    /// Returns what that has returned, and whether it is stored; `None` if it was not called.
    pub(crate) async fn change<T: Send + 'static>(
        &self,
        items: Vec<Item>,
        begin: impl FnOnce() -> T + Send + 'static,
    ) -> Option<(T, bool)> {
        let Some(changes) = &self.changes else { return Some((begin(), true)) };
        // It is emptied when the wait ends, after which `begin` must not be called.
        let slot = Arc::new(Mutex::new(Some(None)));
        let shared = slot.clone();
        let begin = Box::new(move || {
            if let Some(outcome) = shared.lock().as_mut() {
                *outcome = Some(begin());
            }
        });
        let is_stored = in_time(submit(changes.clone(), items, begin)).await == Some(true);
        let outcome = slot.lock().take().flatten();
        Some((outcome?, is_stored))
    }

    /// Takes back a change that was not stored. `undo` is called even after a timeout.
    pub(crate) async fn take_back(&self, items: Vec<Item>, undo: impl FnOnce() + Send + 'static) {
        let Some(changes) = &self.changes else { return undo() };
        in_time(tokio::spawn(submit(changes.clone(), items, Box::new(undo)))).await;
    }
}

/// Returns whether it is stored.
async fn submit(changes: mpsc::Sender<Change>, items: Vec<Item>, begin: Box<dyn FnOnce() + Send>) -> bool {
    let (written, done) = oneshot::channel();
    let is_queued = changes.send(Change { begin, items, written }).await.is_ok();
    // The writer ends, and closes the file, only when no sender is left.
    drop(changes);
    is_queued && done.await.is_ok()
}

async fn in_time<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> Option<T> {
    within(TIMEOUT, work).await.inspect_err(|error| tracing::error!(%error, "the gateway's database hangs")).ok()
}

fn unusable(path: &Path) -> impl Fn(redb::Error) -> NodeError {
    move |error| {
        let reason = match error {
            redb::Error::DatabaseAlreadyOpen => "another node uses it".to_owned(),
            redb::Error::Io(error) => error.to_string(),
            error => error.to_string(),
        };
        NodeError::Clients { path: path.to_owned(), reason }
    }
}

/// Opens the file and migrates it.
fn open_current(path: &Path) -> Result<Database, redb::Error> {
    // This fails at once if a node has the file. Whoever else has it only reads.
    format::inspect(path, |_| Ok(()))?;
    let deadline = Instant::now() + READER_TIMEOUT;
    let database = loop {
        match open(path) {
            Err(DatabaseError::DatabaseAlreadyOpen) if Instant::now() < deadline => std::thread::sleep(REST / 10),
            opened => break opened?,
        }
    };
    format::migrate(&database)?;
    Ok(database)
}

fn open(path: &Path) -> Result<Database, DatabaseError> {
    let file = nym_files::owner_only().read(true).write(true).create(true).truncate(false).open(path)?;
    Database::builder().set_cache_size(CACHE).create_with_backend(FileBackend::new(file)?)
}

impl Writer {
    /// Writes on a thread, because it waits for the disk. It ends when the last sender is dropped.
    fn start(mut self, mut changes: mpsc::Receiver<Change>) {
        let mut batch = Vec::new();
        if nym_io::runtime::is_simulated() {
            tokio::spawn(async move {
                while changes.recv_many(&mut batch, BATCH).await > 0 {
                    self.apply(&mut batch);
                }
            });
        } else {
            std::thread::spawn(move || {
                while changes.blocking_recv_many(&mut batch, BATCH) > 0 {
                    self.apply(&mut batch);
                }
            });
        }
    }

    fn apply(&mut self, batch: &mut Vec<Change>) {
        let (mut items, mut waiting) = (Vec::new(), Vec::new());
        for Change { begin, items: changed, written } in batch.drain(..) {
            begin();
            items.extend(changed);
            waiting.push(written);
        }
        items.extend(self.memory.clients.take_obsolete().into_iter().map(Item::Message));
        items.extend(self.memory.peers.iter().flat_map(|peers| peers.take_changed()).map(Item::Peer));
        if self.write(items) {
            for written in waiting {
                // Whoever has asked may be gone.
                let _ = written.send(());
            }
        }
        self.summary.update(&self.memory.ledger);
    }

    /// Writes these items and those that failed before. False if they are not on disk.
    fn write(&mut self, items: Vec<Item>) -> bool {
        let began = clock::now();
        if began >= self.retry_at {
            let all: HashSet<_> = self.unwritten.iter().chain(&items).copied().collect();
            let is_retry = self.database.read().is_none();
            let Err(error) = self.commit(&all) else {
                self.unwritten = HashSet::new();
                return true;
            };
            tracing::error!(
                %error,
                path = %self.path.display(),
                "the gateway cannot write its database: is the disk full? Until a write succeeds it accepts \
                 no new clients or tickets, and acknowledges no messages for offline clients"
            );
            // Opening reads the whole file, and acks wait meanwhile: that shall take a tenth of the time at most.
            self.retry_at = clock::now() + if is_retry { REST.max(10 * clock::elapsed(began)) } else { REST };
        }
        let room = MOST_UNWRITTEN.saturating_sub(self.unwritten.len());
        self.unwritten.extend(items.into_iter().take(room));
        false
    }

    fn commit(&self, items: &HashSet<Item>) -> Result<(), redb::Error> {
        let has_failed = self.database.read().is_none();
        if has_failed {
            *self.database.write() = Some(open(&self.path)?);
        }
        let changes = self.memory.ledger.lock().begin_write();
        if items.is_empty() && changes.is_none() {
            return Ok(());
        }
        let written = match &*self.database.read() {
            Some(database) => self.memory.write(database, items, changes.as_ref()),
            None => Err(redb::Error::DatabaseClosed),
        };
        if let Some(changes) = changes {
            self.memory.ledger.lock().end_write(changes, written.is_ok());
        }
        written.inspect_err(|_| *self.database.write() = None)?;
        if has_failed {
            tracing::info!(path = %self.path.display(), "the gateway can write again");
        }
        Ok(())
    }
}

impl Memory {
    /// Opening writes to the file. On a full disk it is only read, and the writer opens it later, as after a failed write.
    fn load(
        path: &Path,
        opened: Result<Database, redb::Error>,
        peers: Option<Arc<Peers>>,
    ) -> Result<(Option<Database>, Self), redb::Error> {
        match opened {
            Ok(database) => {
                let memory = Self::read(&database, peers, unix_time())?;
                Ok((Some(database), memory))
            }
            Err(redb::Error::Io(error)) if crate::is_disk_full(&error) => {
                let memory = format::inspect(path, |transaction| {
                    let is_current = format::version(transaction)? == format::VERSION;
                    is_current.then(|| Self::read_in(transaction, peers, unix_time())).transpose()
                })?;
                let Some(memory) = memory.flatten() else { return Err(redb::Error::Io(error)) };
                tracing::error!(%error, "the gateway accepts no new clients or tickets until its disk has room");
                Ok((None, memory))
            }
            Err(error) => Err(error),
        }
    }

    fn read(database: &Database, peers: Option<Arc<Peers>>, unix_now: u64) -> Result<Self, redb::Error> {
        Self::read_in(&database.begin_read()?, peers, unix_now)
    }

    fn read_in(transaction: &ReadTransaction, peers: Option<Arc<Peers>>, unix_now: u64) -> Result<Self, redb::Error> {
        let bandwidth = transaction.open_table(BANDWIDTH)?;
        let clients = transaction.open_table(CLIENTS)?;
        let clients = clients.iter()?.map(|entry| {
            let (client, record) = entry?;
            let bandwidth = bandwidth.get(client.value())?.map(|bandwidth| bandwidth.value());
            Ok((*client.value(), Record::from_bytes(record.value(), bandwidth.unwrap_or_default().into())))
        });
        let clients = Clients::restore(clients.collect::<Result<_, redb::Error>>()?);
        let now = clock::now();
        for entry in transaction.open_table(MESSAGES)?.iter()? {
            let (number, message) = entry?;
            let (client, expires, content) = message.value();
            let left = Duration::from_secs(expires.saturating_sub(unix_now));
            clients.restore_message(MessageId { client: *client, number: number.value() }, left, content.to_vec(), now);
        }
        if let Some(peers) = &peers {
            for entry in transaction.open_table(PEERS)?.iter()? {
                let (key, record) = entry?;
                peers.restore(*key.value(), record.value());
            }
        }
        Ok(Self {
            peers,
            clients: Arc::new(clients),
            ledger: Arc::new(Mutex::new(tickets::read(transaction)?)),
            keys: Arc::default(),
        })
    }

    fn write(&self, database: &Database, items: &HashSet<Item>, changes: Option<&Changes>) -> Result<(), redb::Error> {
        let (now, unix_now) = (clock::now(), unix_time());
        let transaction = database.begin_write()?;
        if let Some(changes) = changes {
            tickets::write(&transaction, changes)?;
        }
        {
            let mut clients = transaction.open_table(CLIENTS)?;
            let mut bandwidth = transaction.open_table(BANDWIDTH)?;
            let mut keys = transaction.open_table(KEYS)?;
            let mut messages = transaction.open_table(MESSAGES)?;
            let mut peers = transaction.open_table(PEERS)?;
            for item in items {
                match item {
                    Item::Peer(key) => match self.peers.as_ref().and_then(|peers| peers.record(key)) {
                        Some(record) => drop(peers.insert(key, record)?),
                        None => drop(peers.remove(key)?),
                    },
                    Item::Message(id) => match self.clients.message_to_store(*id, now) {
                        Some((left, content)) => {
                            messages.insert(id.number, (&id.client, unix_now + left.as_secs(), content.as_slice()))?;
                        }
                        None => drop(messages.remove(id.number)?),
                    },
                    Item::Client(client) => match self.clients.record(*client) {
                        Some(record) => {
                            clients.insert(client, &record.to_bytes())?;
                            bandwidth.insert(client, <(i64, u64)>::from(record.bandwidth))?;
                        }
                        None => {
                            clients.remove(client)?;
                            bandwidth.remove(client)?;
                        }
                    },
                    Item::Keys => drop(keys.insert((), self.keys.lock().as_slice())?),
                }
            }
        }
        Ok(transaction.commit()?)
    }
}

impl std::fmt::Debug for Change {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Change").field("items", &self.items).finish_non_exhaustive()
    }
}

impl Record {
    const LEN: usize = 40;

    fn to_bytes(self) -> [u8; Self::LEN] {
        let time = self.authenticated.to_be_bytes();
        std::array::from_fn(|index| if index < 32 { self.key[index] } else { time[index - 32] })
    }

    fn from_bytes(bytes: &[u8; Self::LEN], bandwidth: Bandwidth) -> Self {
        Self {
            key: std::array::from_fn(|index| bytes[index]),
            authenticated: u64::from_be_bytes(std::array::from_fn(|index| bytes[32 + index])),
            bandwidth,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU8, Ordering};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn after_a_timeout_a_change_is_dropped_and_one_that_takes_back_is_not() {
        static CALLED: AtomicU8 = AtomicU8::new(0);
        let (changes, mut queue) = mpsc::channel(2);
        let store = Store { changes: Some(changes), ..Store::default() };
        assert_eq!(store.change(Vec::new(), || CALLED.fetch_add(1, Ordering::Relaxed)).await, None);
        store.take_back(Vec::new(), || _ = CALLED.fetch_add(2, Ordering::Relaxed)).await;
        while let Ok(change) = queue.try_recv() {
            (change.begin)();
        }
        assert_eq!(CALLED.load(Ordering::Relaxed), 2);
    }
}
