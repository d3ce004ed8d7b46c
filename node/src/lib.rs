//! A node of the mixnet (`docs/protocol/data-plane.md`; section numbers in this crate's comments are of that document).
//!
//! What it is: a mixnode, which takes a layer off every packet, keeps it for as long as its sender says and sends it on; or
//! an entry gateway, which has clients on websockets, sends their packets and keeps for them what arrives, for tickets or for
//! nothing. A gateway can have `exits`, which are clients inside of it, and be an entry or exit of the `vpn`.
//!
//! A packet's way through a mixnode: `mixing/ingress` reads it from a connection, `mixing/processor` unwraps it,
//! `router` decides, `mixing/delay` keeps it, `mixing/egress` sends it, and `data_plane` carries it between them. At a gateway `gateway/clients` keeps the message
//! for its client, `gateway/session` says what a client may do, and `gateway/connection` carries both.
//! `gateway/acks` holds its ack back until it is safe. `gateway/payments` takes their tickets and has the quorum pay for them;
//! `gateway/ledger` holds the state of each ticket. `gateway/relay` carries clients' requests to the network's servers.
//!
//! ```no_run
//! use nym_node::{Config, Mode, Node, NodeKeys};
//!
//! # async fn example() -> Result<(), nym_node::NodeError> {
//! let keys = NodeKeys::generate(&mut rand::rngs::OsRng);
//! let node = Node::start(Config::local(Mode::EntryGateway), keys).await?;
//! println!("described at http://{}/api/v1/host-information", node.http_address());
//! # Ok(())
//! # }
//! ```

mod accept;
mod config;
mod counters;
mod data_plane;
mod description;
pub mod directory;
mod earnings;
mod error;
mod exit_policy;
mod exits;
mod files;
mod gateway;
pub mod health;
mod http;
mod key_schedule;
mod keys;
mod mixing;
mod network;
mod node;
mod packet_keys;
mod release;
mod router;
pub mod score_factors;
mod sessions;
pub mod standing;
mod upstream_rules;
mod verloc;
mod vpn;
mod waiting;

pub use config::{About, Config, Mode, Shown, Tickets, Vpn};
pub use counters::{Counters, DropReason, LoopCounts};
pub use description::COMPATIBLE_RELEASE;
pub use earnings::Earnings;
pub use error::NodeError;
pub use exit_policy::PolicyFollower;
pub use exits::ExitAddresses;
pub use files::NodeFiles;
pub use gateway::store::Import;
pub use http::openapi_json;
pub use keys::NodeKeys;
pub use mixing::loss::Loss;
pub use node::Node;
pub use release::release_to_announce;

/// The format of a node's files, recorded in its `data` folder: settings, keys, replay journals, topology and client database.
/// An incompatible change to any of them raises it.
pub const FOLDER_FORMAT: nym_files::FolderFormat = nym_files::FolderFormat::new("node", 2);

/// Seconds since the start of 1970 by the machine's clock.
pub fn unix_time() -> u64 {
    nym_io::clock::unix_seconds()
}

fn is_disk_full(error: &std::io::Error) -> bool {
    matches!(error.kind(), std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded)
}

/// What decides in a node, without sockets and clocks, for the simulation (`tests/simulation`) and the bench. It changes as the
/// node does.
pub mod machines {
    pub use crate::gateway::acks::Arrival;
    pub use crate::gateway::clients::{Attachment, Clients, MessageId};
    pub use crate::mixing::delay::DelayQueue;
    pub use crate::mixing::egress::Outgoing;
    pub use crate::mixing::loops::Loops;
    pub use crate::mixing::next_hops::NextHops;
    pub use crate::mixing::processor::Wish;
    pub use crate::mixing::replay::ReplayFilter;
    pub use crate::packet_keys::{PacketKey, PacketKeys};
    pub use crate::router::{Departure, Router};
    pub use crate::vpn::registry::{Applicant, Peer, Place, Proof, Registry, Unserved};
}
