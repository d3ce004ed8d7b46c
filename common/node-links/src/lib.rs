//! Encrypted links between nodes (`docs/protocol/data-plane.md` 2.2; section numbers in this crate's comments are of that
//! document).
//!
//! What it is: the Noise protocol as published nodes speak it, and the version of it whose messages all have one length. A link
//! goes one way: the caller [`dial`]s and writes what its [`Sealer`] gives it, the other side [`answer`]s and reads with its
//! [`Opener`]. What it is not: it neither decides who has to encrypt nor knows whose keys are whose.
//!
//! ```
//! use nym_node_links::{LinkKey, answer, dial};
//! use nym_packets::{NoiseVersion, SecretKey};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), nym_node_links::LinkError> {
//! let [caller, called] = [(); 2].map(|()| SecretKey::generate(&mut rand::rngs::OsRng));
//! let announced = LinkKey { version: NoiseVersion::default(), key: called.public_key() };
//! let (mut there, mut here) = tokio::io::duplex(1024);
//! let (dialled, answered) = tokio::join!(dial(&mut there, &caller, &announced), answer(&mut here, &called));
//! let (mut sealer, (mut opener, key)) = (dialled?, answered?);
//! assert_eq!(key, caller.public_key());
//!
//! let (mut sealed, mut opened) = (Vec::new(), Vec::new());
//! sealer.seal(b"frames of packets", &mut sealed)?;
//! assert_eq!(opener.open(&sealed, &mut opened)?, sealed.len());
//! assert!(opened.starts_with(b"frames of packets"));
//! # Ok(())
//! # }
//! ```

mod handshake;
mod stream;

pub use handshake::{HANDSHAKE_PATIENCE, LinkKey, answer, dial};
use nym_packets::PacketError;
pub use stream::{Opener, Sealer};

/// Why a link cannot be used, or not any longer. Close its connection.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    /// The connection broke off.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// No handshake within [`HANDSHAKE_PATIENCE`].
    #[error("the peer did not finish the Noise handshake: it may not have this node's Noise key yet")]
    Silent,
    /// A frame that is none.
    #[error(transparent)]
    Frame(#[from] PacketError),
    /// A frame that does not belong here.
    #[error("{0}")]
    Unexpected(&'static str),
    /// What the other side sent does not fit the keys.
    #[error("the peer does not hold its announced key, or the data was modified in transit: {0}")]
    Noise(#[from] snow::Error),
}
