//! What programs written for the published SDK call of `nym-sphinx` (`docs/protocol/clients-and-exit.md` 2.8).
#![allow(missing_docs, reason = "the modules are only paths")]

pub use nym_client_core::sphinx::{Destination, DestinationAddressBytes, Node, NodeAddressBytes};
pub use nym_sphinx_addressing as addressing;
pub use nym_sphinx_anonymous_replies as anonymous_replies;

pub mod acknowledgements {
    pub use nym_packets::AckKey;
}

pub mod forwarding {
    pub mod packet {
        pub use nym_client_core::MixPacket;
    }
}

pub mod message;

pub mod params {
    pub use nym_client_core::PacketType;
    pub use nym_client_core::config::PacketSize;
    pub use nym_packets::KeyRotation as SphinxKeyRotation;
}

pub mod receiver {
    pub use nym_client_core::ReconstructedMessage;
}
