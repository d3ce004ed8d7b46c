//! A small value that outlives a restart in a file of JSON.

use std::path::PathBuf;
use std::sync::Arc;

use nym_files::write_public;
use nym_io::disk::blocking;
use parking_lot::RwLock;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The value and its file. Losing the file is no reason to stop: failures are logged.
#[derive(Debug)]
pub(super) struct Kept<T> {
    value: RwLock<Arc<T>>,
    /// Locked from a change until it is written.
    file: tokio::sync::Mutex<PathBuf>,
}

impl<T: Clone + Default + PartialEq + Serialize + DeserializeOwned> Kept<T> {
    pub(super) fn open(file: PathBuf) -> Self {
        let value = std::fs::read(&file).ok().and_then(|json| {
            let damaged = |error: &_| tracing::warn!(file = %file.display(), %error, "a damaged file is ignored");
            serde_json::from_slice(&json).inspect_err(damaged).ok()
        });
        Self { value: RwLock::new(Arc::new(value.unwrap_or_default())), file: file.into() }
    }

    pub(super) fn get(&self) -> Arc<T> {
        self.value.read().clone()
    }

    pub(super) async fn change<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        let turn = self.file.lock().await;
        let mut value = T::clone(&self.get());
        let result = change(&mut value);
        if value != *self.get() {
            let (file, json) = (turn.clone(), serde_json::to_vec(&value).expect("these are plain structures"));
            *self.value.write() = Arc::new(value);
            if let Err(error) = blocking(move || write_public(&file, &json)).await {
                tracing::warn!(%error, "cannot save score data; it will be lost on restart");
            }
        }
        result
    }
}
