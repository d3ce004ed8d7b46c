//! The messages of the published proxy, and helpers for programs that speak them.

use std::fmt;
use std::ops::Deref;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::net::tcp::OwnedWriteHalf;
use tokio::time::Instant;
use uuid::Uuid;

/// How long a [`MessageBuffer`] waits for a message that is missing.
const DECAY: Duration = Duration::from_secs(6);

/// A piece of a connection. On the wire it is in bincode.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProxiedMessage {
    /// What it says.
    pub message: Payload,
    /// The connection.
    #[serde(with = "as_bytes")]
    pub session_id: Uuid,
    /// Its place in its direction.
    pub message_id: u16,
}

/// What a piece says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Payload {
    /// The next bytes.
    Data(Vec<u8>),
    /// There are no more.
    Close,
}

/// Puts the pieces of one direction in order.
#[derive(Debug, Default)]
pub struct MessageBuffer {
    waiting: Vec<DecayWrapper<ProxiedMessage>>,
    /// The one that was written last.
    written: Option<u16>,
}

/// A value that knows whether it has waited for six seconds.
#[derive(Debug)]
pub struct DecayWrapper<T>(T, Instant);

impl ProxiedMessage {
    /// See the fields.
    pub fn new(message: Payload, session_id: Uuid, message_id: u16) -> Self {
        Self { message, session_id, message_id }
    }

    /// What it says.
    pub fn message(&self) -> &Payload {
        &self.message
    }

    /// The connection.
    pub fn session_id(&self) -> Uuid {
        self.session_id
    }

    /// Its place.
    pub fn message_id(&self) -> u16 {
        self.message_id
    }
}

impl fmt::Display for ProxiedMessage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "message {} of session {}", self.message_id, self.session_id)
    }
}

impl MessageBuffer {
    /// An empty one.
    pub fn new() -> Self {
        Self::default()
    }

    /// Takes a piece.
    pub fn push(&mut self, message: ProxiedMessage) {
        self.waiting.push(DecayWrapper::new(message));
    }

    /// Keeps only some.
    pub fn retain(&mut self, keep: impl FnMut(&DecayWrapper<ProxiedMessage>) -> bool) {
        self.waiting.retain(keep);
    }

    /// How many wait.
    pub fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Whether none does.
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Those that do.
    pub fn iter(&self) -> std::slice::Iter<'_, DecayWrapper<ProxiedMessage>> {
        self.waiting.iter()
    }

    /// Writes what comes next, and returns whether that was the end. The first piece has the number 0, or 1 once that has decayed.
    ///
    /// # Errors
    /// Those of writing, and a piece that has decayed behind a gap: nothing is skipped.
    pub async fn tick(&mut self, write: &mut OwnedWriteHalf) -> anyhow::Result<bool> {
        while let Some(next) = self.waiting.iter().position(|piece| self.is_next(piece)) {
            let piece = self.waiting.remove(next).into_inner();
            self.written = Some(piece.message_id);
            let Payload::Data(bytes) = piece.message else { return Ok(true) };
            write.write_all(&bytes).await?;
        }
        let may_begin = self.written.is_none() && self.iter().any(|piece| piece.message_id == 1);
        anyhow::ensure!(
            may_begin || !self.iter().any(DecayWrapper::decayed),
            "part of the connection's data is missing"
        );
        Ok(false)
    }

    fn is_next(&self, piece: &DecayWrapper<ProxiedMessage>) -> bool {
        match self.written {
            Some(written) => piece.message_id == written.wrapping_add(1),
            None => {
                piece.message_id == 0
                    || piece.message_id == 1 && piece.decayed() && self.iter().all(|other| other.message_id != 0)
            }
        }
    }
}

impl<T> DecayWrapper<T> {
    /// It waits from now on.
    pub fn new(value: T) -> Self {
        Self(value, Instant::now())
    }

    /// Whether it has waited long enough.
    pub fn decayed(&self) -> bool {
        self.1.elapsed() > DECAY
    }

    /// The value.
    pub fn inner(&self) -> &T {
        &self.0
    }

    /// The value itself.
    pub fn into_inner(self) -> T {
        self.0
    }
}

impl<T> Deref for DecayWrapper<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

mod as_bytes {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};
    use uuid::Uuid;

    pub(super) fn serialize<S: Serializer>(id: &Uuid, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(id.as_bytes())
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Uuid, D::Error> {
        Uuid::from_slice(&Vec::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}
