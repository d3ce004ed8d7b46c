//! What programs written for the published SDK call of `nym-crypto` (`docs/protocol/clients-and-exit.md` 2.8).
#![allow(missing_docs, reason = "the modules are only paths")]

pub mod asymmetric {
    pub use nym_sdk::mixnet::{ed25519, ed25519 as identity, x25519, x25519 as encryption};
}

pub mod hkdf {
    pub use nym_sdk::mixnet::DerivationMaterial;
}
