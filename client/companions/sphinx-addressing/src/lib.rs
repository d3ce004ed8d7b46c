//! What programs written for the published SDK call of `nym-sphinx-addressing` (`docs/protocol/clients-and-exit.md` 2.8).
#![allow(missing_docs, reason = "the modules are only paths")]

pub use nym_client_core::{NodeIdentity, Recipient};

pub mod clients {
    pub use nym_client_core::x25519::PublicKey as ClientEncryptionKey;
    pub use nym_client_core::{ClientIdentity, Recipient, RecipientFormattingError};
}

pub mod nodes {
    pub use nym_client_core::NodeIdentity;
}
