//! What programs written for the published SDK call of `nym-sphinx-anonymous-replies` (`docs/protocol/clients-and-exit.md` 2.8).
#![allow(missing_docs, reason = "the modules are only paths")]

pub use nym_sdk::mixnet::reply_storage::{ReplySurb, ReplySurbWithKeyRotation, SurbEncryptionKey};

pub mod encryption_key {
    pub use nym_sdk::mixnet::reply_storage::{EncryptionKeyDigest, SurbEncryptionKey};
}

pub mod requests {
    pub use nym_sdk::mixnet::AnonymousSenderTag;

    /// An answer, whose packets `nym-sphinx` counts.
    #[derive(Debug)]
    pub struct ReplyMessage(#[doc(hidden)] pub Vec<u8>);

    impl ReplyMessage {
        /// One that says this.
        pub fn new_data_message(data: Vec<u8>) -> Self {
            Self(data)
        }
    }
}
