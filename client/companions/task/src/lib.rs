//! What programs written for the published SDK call of `nym-task` (`docs/protocol/clients-and-exit.md` 2.8).
#![allow(missing_docs, reason = "the modules are only paths")]

mod manager;

pub use cancellation::*;

pub mod cancellation {
    pub use nym_sdk::shutdown::{ShutdownDropGuard, ShutdownToken, ShutdownTracker};

    pub use crate::manager::ShutdownManager;
}

pub mod connections {
    pub use nym_sdk::mixnet::{
        ConnectionCommand, ConnectionCommandSender, LaneQueueLengths, LaneQueueLengthsInner, TransmissionLane,
    };

    /// The number of a lane.
    pub type ConnectionId = u64;
}
