//! What a developer tells the chain. The thread that produces blocks obeys, between two of them.

use std::time::Duration;

use tokio::sync::oneshot;

use super::Chain;
use super::snapshots::MOST_SNAPSHOTS;
use crate::clock::{ClockError, Nanos};
use crate::modules::bank::Coin;

impl Chain {
    /// Produces `blocks` blocks now. With a `spacing`, each is that much later than the one before, and the clock goes on
    /// from the last one.
    ///
    /// # Errors
    /// The clock cannot go that far, or the chain has stopped.
    pub async fn mine(&self, blocks: u64, spacing: Option<Duration>) -> Result<Progress, ControlError> {
        self.control(|reply| Command::Mine { blocks, spacing, reply }).await
    }

    /// Moves the clock and produces a block at the new time.
    ///
    /// # Errors
    /// The clock refuses, or the chain has stopped.
    pub async fn warp(&self, moment: Moment) -> Result<Progress, ControlError> {
        self.control(|reply| Command::Warp { moment, mine: true, reply }).await
    }

    /// Moves the clock; the next block, whenever it comes, has the new time or a later one.
    ///
    /// # Errors
    /// The clock refuses, or the chain has stopped.
    pub(crate) async fn set_time(&self, moment: Moment) -> Result<Progress, ControlError> {
        self.control(|reply| Command::Warp { moment, mine: false, reply }).await
    }

    /// Makes `coin` what the address `owner` holds of its denom, in a block without transactions. The supply follows.
    ///
    /// # Errors
    /// The bank refuses, or the chain has stopped.
    pub async fn set_balance(&self, owner: Vec<u8>, coin: Coin) -> Result<Progress, ControlError> {
        self.control(|reply| Command::SetBalance { owner, coin, reply }).await
    }

    /// Remembers the last block and the clock, and returns the id that [`Chain::revert`] takes.
    ///
    /// # Errors
    /// Too many are kept, or the chain has stopped.
    pub async fn snapshot(&self) -> Result<u64, ControlError> {
        self.control(|reply| Command::Snapshot { reply }).await
    }

    /// Takes state, blocks, index and clock back to a snapshot, and throws out what waits. That snapshot and all later
    /// ones are used up. Subscribers hear of the following heights once more.
    ///
    /// # Errors
    /// There is no such snapshot, or the chain has stopped.
    pub async fn revert(&self, id: u64) -> Result<Progress, ControlError> {
        self.control(|reply| Command::Revert { id, reply }).await
    }

    async fn control<T>(&self, command: impl FnOnce(Reply<T>) -> Command) -> Result<T, ControlError> {
        let (reply, answer) = oneshot::channel();
        let gone =
            || ControlError::Stopped(self.shared.stopped.lock().clone().unwrap_or_else(|| "it shuts down".into()));
        self.commands.send(command(reply)).map_err(|_| gone())?;
        answer.await.map_err(|_| gone())?
    }
}

/// Why the chain does not do as told.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ControlError {
    /// The clock cannot be set so.
    #[error(transparent)]
    Clock(#[from] ClockError),
    /// The bank refuses.
    #[error("the balance cannot be set: {0}")]
    Balance(String),
    /// The id is unknown, or used up.
    #[error(
        "there is no snapshot {0}: a snapshot is dropped on exit, and by a revert to it or to an earlier one; take a new one"
    )]
    NoSnapshot(u64),
    /// No room for another snapshot.
    #[error("{MOST_SNAPSHOTS} snapshots are kept already; revert to one, which frees it and all later ones")]
    TooManySnapshots,
    /// It has stopped.
    #[error("the chain has stopped: {0}")]
    Stopped(String),
}

/// The target of a warp, a jump in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    /// That much later than now.
    By(Duration),
    /// To a moment later than the last block.
    To(Nanos),
}

/// Height and time of the chain after a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// The height of the last block.
    pub height: u64,
    /// The time of the last block.
    pub block_time: Nanos,
    /// The time the next block would have now.
    pub now: Nanos,
}

type Reply<T> = oneshot::Sender<Result<T, ControlError>>;

pub(super) enum Command {
    Wake,
    Mine { blocks: u64, spacing: Option<Duration>, reply: Reply<Progress> },
    Warp { moment: Moment, mine: bool, reply: Reply<Progress> },
    SetBalance { owner: Vec<u8>, coin: Coin, reply: Reply<Progress> },
    Snapshot { reply: Reply<u64> },
    Revert { id: u64, reply: Reply<Progress> },
    Stop,
}
