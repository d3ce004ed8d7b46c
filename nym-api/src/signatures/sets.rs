//! Sets of signatures in memory and on disk. Each is made once, however many ask for it, and so is the attempt to make one
//! that cannot be made.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_api_requests::ErrorCode;
use nym_ecash::{
    CoinIndexSignature, EcashDay, EcashError, ExpirationDateSignature, coin_indices_from_bin, coin_indices_to_bin,
    expiration_dates_from_bin, expiration_dates_to_bin,
};
use parking_lot::Mutex;

use super::Signatures;
use crate::error::{ApiError, ApiResult};
use crate::storage::{GlobalKind, Storage, StorageError};
use crate::tasks;

/// Sets kept in memory; a set is below 10 KiB.
const REMEMBERED: usize = 256;
/// How long it is not tried again to make a set for which too few signers answered.
const FAILURE_LASTS: Duration = Duration::from_secs(5);
/// While it is tried again, others hear the last failure if it is no older than this, instead of waiting for the next one.
const FAILURE_STANDS: Duration = Duration::from_secs(60);

/// Which set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Key {
    pub(super) kind_is_partial: bool,
    pub(super) epoch_id: u64,
    pub(super) expiration: Option<EcashDay>,
}

impl Key {
    fn kind(self) -> GlobalKind {
        if self.kind_is_partial { GlobalKind::Partial } else { GlobalKind::Aggregated }
    }
}

/// Sets in memory, and those that are being made.
#[derive(Debug, Default)]
pub(crate) struct Cache {
    dates: Memory<ExpirationDateSignature>,
    coins: Memory<CoinIndexSignature>,
    making: Mutex<HashMap<Key, Arc<Making>>>,
}

/// Sets of one kind in memory.
type Memory<T> = Mutex<HashMap<Key, Arc<Vec<T>>>>;

/// A set that is not there yet.
#[derive(Debug, Default)]
struct Making {
    /// Held by whoever makes it.
    turn: Arc<tokio::sync::Mutex<()>>,
    failure: Mutex<Option<Failure>>,
}

#[derive(Clone, Debug)]
struct Failure {
    error: ApiError,
    at: Instant,
    /// What was known of the signers then: where they are, or who they are, may be news that helps.
    keys: u64,
}

impl Making {
    fn failure(&self, keys: u64, no_older_than: Duration) -> Option<ApiError> {
        let failure = self.failure.lock();
        let standing = failure.as_ref().filter(|failure| failure.keys == keys && failure.at.elapsed() < no_older_than);
        standing.map(|failure| failure.error.clone())
    }
}

impl Cache {
    fn making(&self, key: Key) -> Arc<Making> {
        let mut making = self.making.lock();
        if making.len() > REMEMBERED {
            making.retain(|_, set| Arc::strong_count(set) > 1);
        }
        making.entry(key).or_default().clone()
    }
}

/// A kind of signatures that are kept in sets.
pub(super) trait Kept: Sized + Send + Sync + 'static {
    fn memory(cache: &Cache) -> &Memory<Self>;
    fn read(bytes: &[u8]) -> Result<Vec<Self>, EcashError>;
    fn write(set: &[Self]) -> Vec<u8>;
    fn load(storage: &Storage, key: Key) -> impl Future<Output = Result<Option<Vec<u8>>, StorageError>> + Send;
    fn store(storage: &Storage, key: Key, bytes: Vec<u8>) -> impl Future<Output = Result<(), StorageError>> + Send;
}

impl Kept for CoinIndexSignature {
    fn memory(cache: &Cache) -> &Memory<Self> {
        &cache.coins
    }

    fn read(bytes: &[u8]) -> Result<Vec<Self>, EcashError> {
        coin_indices_from_bin(bytes)
    }

    fn write(set: &[Self]) -> Vec<u8> {
        coin_indices_to_bin(set)
    }

    async fn load(storage: &Storage, key: Key) -> Result<Option<Vec<u8>>, StorageError> {
        storage.coin_indices(key.kind(), key.epoch_id).await
    }

    async fn store(storage: &Storage, key: Key, bytes: Vec<u8>) -> Result<(), StorageError> {
        storage.store_coin_indices(key.kind(), key.epoch_id, bytes).await
    }
}

impl Kept for ExpirationDateSignature {
    fn memory(cache: &Cache) -> &Memory<Self> {
        &cache.dates
    }

    fn read(bytes: &[u8]) -> Result<Vec<Self>, EcashError> {
        expiration_dates_from_bin(bytes)
    }

    fn write(set: &[Self]) -> Vec<u8> {
        expiration_dates_to_bin(set)
    }

    async fn load(storage: &Storage, key: Key) -> Result<Option<Vec<u8>>, StorageError> {
        let Some(expiration) = key.expiration else { return Ok(None) };
        storage.expiration_signatures(key.kind(), key.epoch_id, expiration).await
    }

    async fn store(storage: &Storage, key: Key, bytes: Vec<u8>) -> Result<(), StorageError> {
        let Some(expiration) = key.expiration else { return Ok(()) };
        storage.store_expiration_signatures(key.kind(), key.epoch_id, expiration, bytes).await
    }
}

impl Signatures {
    /// A set from memory, else from disk, else made, stored and remembered. One who asks makes it, the others wait for that
    /// or hear at once why it did not work a moment ago.
    pub(super) async fn set<T: Kept>(
        self: &Arc<Self>,
        key: Key,
        make: impl Future<Output = ApiResult<Vec<T>>> + Send + 'static,
    ) -> ApiResult<Arc<Vec<T>>> {
        let cache = &self.cache;
        let find = || T::memory(cache).lock().get(&key).cloned();
        if let Some(found) = find() {
            return Ok(found);
        }
        let (making, keys) = (cache.making(key), self.context.generations.version());
        let turn = match making.turn.clone().try_lock_owned() {
            Ok(turn) => turn,
            Err(_) => match making.failure(keys, FAILURE_STANDS) {
                Some(error) => return Err(error),
                None => making.turn.clone().lock_owned().await,
            },
        };
        if let Some(found) = find() {
            return Ok(found);
        }
        if let Some(error) = making.failure(keys, FAILURE_LASTS) {
            return Err(error);
        }
        let signatures = self.clone();
        // A task of its own: whoever hangs up does not send the next one back to the start.
        let made = tasks::run(Box::pin(async move {
            let made = signatures.load_or_make(key, make).await;
            let too_few = made.as_ref().err().filter(|error| error.code == ErrorCode::NotEnoughSigners);
            *making.failure.lock() = too_few.map(|error| Failure { error: error.clone(), at: Instant::now(), keys });
            drop(turn);
            made
        }));
        made.await.unwrap_or_else(|error| {
            tracing::error!(%error, "cannot create a set of signatures");
            Err(ApiError::refused(ErrorCode::StorageFailed, "internal error: retry the request"))
        })
    }

    async fn load_or_make<T: Kept>(
        &self,
        key: Key,
        make: impl Future<Output = ApiResult<Vec<T>>> + Send,
    ) -> ApiResult<Arc<Vec<T>>> {
        let storage = &self.storage;
        let stored = T::load(storage, key).await?.and_then(|stored| T::read(&stored).ok());
        let set = match stored {
            Some(set) => set,
            None => {
                let made = make.await?;
                T::store(storage, key, T::write(&made)).await?;
                made
            }
        };
        let set = Arc::new(set);
        let mut memory = T::memory(&self.cache).lock();
        if memory.len() >= REMEMBERED {
            memory.clear();
        }
        memory.insert(key, set.clone());
        Ok(set)
    }
}
