//! Where reply blocks and the keys of answers are kept between two runs.

use std::path::{Path, PathBuf};
use std::time::Duration;

use async_trait::async_trait;
use futures::future::BoxFuture;
use nym_files::{failed, read, write_private};
use nym_io::disk::blocking;
use time::OffsetDateTime;

use super::files::{Claim, in_its_folder};
use super::tolerated;
use crate::config::ReplySurbs;
use crate::mixnet::engine::{Engine, SavedReplies};
use crate::mixnet::reply_storage::{CombinedReplyStorage, ROTATION};
use crate::{Error, Result};

/// Keeps reply blocks and the keys of answers. A client starts a session, loads, and flushes an empty storage, so that no block
/// is used twice after a crash; when it ends it flushes and stops the session.
#[async_trait]
pub trait ReplyStorageBackend: Sized {
    /// Why it does not.
    type StorageError: std::error::Error + Send + Sync + 'static;

    /// Whether there is any use in flushing.
    #[doc(hidden)]
    const KEEPS: bool = true;

    /// Comes first.
    async fn start_storage_session(&self) -> Result<(), Self::StorageError> {
        Ok(())
    }

    /// What was flushed. The client leaves out by itself what is too old.
    async fn load_surb_storage(&self, oldest: OffsetDateTime) -> Result<CombinedReplyStorage, Self::StorageError>;

    /// Prepares a new store. A client does not call this.
    async fn init_fresh(&mut self, fresh: &CombinedReplyStorage) -> Result<(), Self::StorageError>;

    /// Keeps this in the place of what it has.
    async fn flush_surb_storage(&mut self, storage: &CombinedReplyStorage) -> Result<(), Self::StorageError>;

    /// Comes last.
    async fn stop_storage_session(self) -> Result<(), Self::StorageError> {
        Ok(())
    }
}

/// Keeps nothing.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "see `CombinedReplyStorage::new`")]
pub struct EmptyReplyStorage {
    pub min_surb_threshold: usize,
    pub max_surb_threshold: usize,
}

/// A file that is there only between two runs.
#[derive(Clone, Debug)]
pub struct ReplyStorage(pub(super) PathBuf);

impl Default for EmptyReplyStorage {
    fn default() -> Self {
        Self { min_surb_threshold: 20, max_surb_threshold: 200 }
    }
}

impl ReplyStorage {
    /// In this file, with what the last run has left there, if anything.
    ///
    /// # Errors
    /// Its folder cannot be made or has a newer format.
    pub async fn try_load(file: impl AsRef<Path>) -> Result<Self> {
        in_its_folder(file.as_ref()).map(Self)
    }

    /// The same: the file is made when there is something to keep.
    ///
    /// # Errors
    /// Its folder cannot be made or has a newer format.
    pub async fn init(file: impl AsRef<Path>) -> Result<Self> {
        Self::try_load(file).await
    }

    /// Drops it. The file is never held open.
    pub async fn shutdown(self) {}
}

#[async_trait]
impl ReplyStorageBackend for EmptyReplyStorage {
    type StorageError = Error;

    const KEEPS: bool = false;

    async fn load_surb_storage(&self, _: OffsetDateTime) -> Result<CombinedReplyStorage> {
        Ok(CombinedReplyStorage::new(self.min_surb_threshold, self.max_surb_threshold))
    }

    async fn init_fresh(&mut self, _: &CombinedReplyStorage) -> Result<()> {
        Ok(())
    }

    async fn flush_surb_storage(&mut self, _: &CombinedReplyStorage) -> Result<()> {
        Ok(())
    }
}

#[async_trait]
impl ReplyStorageBackend for ReplyStorage {
    type StorageError = Error;

    async fn load_surb_storage(&self, _: OffsetDateTime) -> Result<CombinedReplyStorage> {
        let saved = read(&self.0)?.map(|bytes| CombinedReplyStorage::from_bytes(&bytes)).transpose();
        let saved = saved.inspect_err(|error| tracing::warn!(%error, "the reply blocks of the last run are lost"));
        Ok(saved.ok().flatten().unwrap_or_default())
    }

    async fn init_fresh(&mut self, fresh: &CombinedReplyStorage) -> Result<()> {
        self.flush_surb_storage(fresh).await
    }

    async fn flush_surb_storage(&mut self, storage: &CombinedReplyStorage) -> Result<()> {
        let file = self.0.clone();
        let bytes = (!storage.is_empty()).then(|| storage.to_bytes());
        let flushed = blocking(move || match bytes {
            Some(bytes) => write_private(&file, &bytes),
            None if file.exists() => std::fs::remove_file(&file).map_err(failed("remove", &file)),
            None => Ok(()),
        });
        Ok(flushed.await?)
    }
}

/// The storage in the hands of a running client.
pub(in crate::mixnet) struct Keeper {
    backend: Option<Box<dyn Backend>>,
    claim: Option<Claim>,
}

impl Keeper {
    pub(super) fn new<B: ReplyStorageBackend + Send + Sync + 'static>(backend: B, claim: Option<Claim>) -> Self {
        Self { backend: B::KEEPS.then(|| Box::new(backend) as Box<dyn Backend>), claim }
    }

    /// Gives a new engine what the last run has saved.
    pub(in crate::mixnet) async fn restore(&mut self, engine: &mut Engine) -> Result<()> {
        let Some(backend) = &mut self.backend else { return Ok(()) };
        let settings = engine.config().reply_surbs;
        engine.restore_replies(backend.take_out(&settings).await?, Duration::ZERO);
        Ok(())
    }

    pub(in crate::mixnet) fn save(self, engine: &mut Engine, now: Duration) -> BoxFuture<'static, ()> {
        let Self { backend, claim } = self;
        let saving = backend.map(|backend| {
            backend.put_away(CombinedReplyStorage::of(engine.save_replies(now), &engine.config().reply_surbs))
        });
        Box::pin(async move {
            if let Some(saving) = saving
                && let Err(error) = saving.await
            {
                tracing::warn!(%error, "cannot save the reply blocks");
            }
            drop(claim);
        })
    }
}

/// A [`ReplyStorageBackend`] as an object.
#[async_trait]
trait Backend: Send + Sync {
    async fn take_out(&mut self, settings: &ReplySurbs) -> Result<SavedReplies>;

    async fn put_away(self: Box<Self>, saved: CombinedReplyStorage) -> Result<()>;
}

#[async_trait]
impl<B: ReplyStorageBackend + Send + Sync> Backend for B {
    async fn take_out(&mut self, settings: &ReplySurbs) -> Result<SavedReplies> {
        tolerated(self.start_storage_session().await)?;
        let saved = tolerated(self.load_surb_storage(nym_io::clock::now_utc() - ROTATION).await)?.take();
        let empty = CombinedReplyStorage::new(
            settings.minimum_reply_surb_storage_threshold,
            settings.maximum_reply_surb_storage_threshold,
        );
        tolerated(self.flush_surb_storage(&empty).await.map(|()| saved))
    }

    async fn put_away(mut self: Box<Self>, saved: CombinedReplyStorage) -> Result<()> {
        let failed = |error: B::StorageError| Error::ReplyStorageError { source: error.into() };
        self.flush_surb_storage(&saved).await.map_err(failed)?;
        (*self).stop_storage_session().await.map_err(failed)
    }
}
