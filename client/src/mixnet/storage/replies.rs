//! Where reply blocks and the keys of answers are kept between two runs.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use futures::future::BoxFuture;
use nym_keyfiles::{failed, read, write_private};
use time::OffsetDateTime;
use zeroize::Zeroizing;

use super::files::{Claim, in_its_folder};
use super::tolerated;
use crate::mixnet::engine::{Engine, SavedReplies};
use crate::{Error, Result};

/// Reply blocks of others, and the keys of answers that may still come. They are secret. By default there are none.
#[derive(Clone, Default)]
pub struct CombinedReplyStorage(Zeroizing<Vec<u8>>);

/// Keeps them. A client starts a session, loads, and has the store emptied, so that no block is used twice after a crash; when it
/// ends it flushes and stops the session.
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

    /// Replaces what is kept with `fresh`, which is empty.
    async fn init_fresh(&mut self, fresh: &CombinedReplyStorage) -> Result<(), Self::StorageError>;

    /// Keeps this for the next run.
    async fn flush_surb_storage(&mut self, storage: &CombinedReplyStorage) -> Result<(), Self::StorageError>;

    /// Comes last.
    async fn stop_storage_session(self) -> Result<(), Self::StorageError> {
        Ok(())
    }
}

/// Keeps nothing.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct EmptyReplyStorage {}

/// A file that is there only between two runs.
#[derive(Clone, Debug)]
pub struct ReplyStorage(pub(super) PathBuf);

impl CombinedReplyStorage {
    /// For a store to keep.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// What a store has kept.
    pub fn from_bytes(bytes: Vec<u8>) -> Self {
        Self(Zeroizing::new(bytes))
    }
}

impl fmt::Debug for CombinedReplyStorage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "CombinedReplyStorage({} bytes)", self.0.len())
    }
}

impl ReplyStorage {
    /// In this file, with what the last run has left there, if anything.
    ///
    /// # Errors
    /// Its folder cannot be made.
    pub async fn try_load(file: impl AsRef<Path>) -> Result<Self> {
        in_its_folder(file.as_ref()).map(Self)
    }

    /// The same: the file is made when there is something to keep.
    ///
    /// # Errors
    /// Its folder cannot be made.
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
        Ok(CombinedReplyStorage::default())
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
        Ok(CombinedReplyStorage(read(&self.0)?.unwrap_or_default()))
    }

    async fn init_fresh(&mut self, _: &CombinedReplyStorage) -> Result<()> {
        if self.0.exists() {
            std::fs::remove_file(&self.0).map_err(failed("remove", &self.0))?;
        }
        Ok(())
    }

    async fn flush_surb_storage(&mut self, storage: &CombinedReplyStorage) -> Result<()> {
        Ok(write_private(&self.0, storage.as_bytes())?)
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
        let saved = backend.take_out().await?;
        match bincode::deserialize::<(SystemTime, SavedReplies)>(saved.as_bytes()) {
            Ok((saved_at, replies)) => {
                engine.restore_replies(&replies, saved_at.elapsed().unwrap_or_default(), Duration::ZERO)
            }
            Err(_) if saved.as_bytes().is_empty() => {}
            Err(error) => tracing::warn!(%error, "the reply blocks of the last run are lost"),
        }
        Ok(())
    }

    pub(in crate::mixnet) fn save(self, engine: &mut Engine, now: Duration) -> BoxFuture<'static, ()> {
        let Self { backend, claim } = self;
        let saving = backend.map(|backend| backend.put_away(engine.save_replies(now)));
        Box::pin(async move {
            if let Some(saving) = saving
                && let Err(error) = saving.await
            {
                tracing::warn!(%error, "reply blocks are not kept for the next start");
            }
            drop(claim);
        })
    }
}

/// A [`ReplyStorageBackend`] as an object.
#[async_trait]
trait Backend: Send + Sync {
    async fn take_out(&mut self) -> Result<CombinedReplyStorage>;

    async fn put_away(self: Box<Self>, replies: SavedReplies) -> Result<()>;
}

#[async_trait]
impl<B: ReplyStorageBackend + Send + Sync> Backend for B {
    async fn take_out(&mut self) -> Result<CombinedReplyStorage> {
        tolerated(self.start_storage_session().await)?;
        let saved = tolerated(self.load_surb_storage(OffsetDateTime::UNIX_EPOCH).await)?;
        tolerated(self.init_fresh(&CombinedReplyStorage::default()).await.map(|()| saved))
    }

    async fn put_away(mut self: Box<Self>, replies: SavedReplies) -> Result<()> {
        let saved = CombinedReplyStorage::from_bytes(bincode::serialize(&(SystemTime::now(), replies))?);
        let failed = |error: B::StorageError| Error::ReplyStorageError { source: error.into() };
        self.flush_surb_storage(&saved).await.map_err(failed)?;
        (*self).stop_storage_session().await.map_err(failed)
    }
}
