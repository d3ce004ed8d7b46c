//! What programs written for the published SDK call of `nym-client-core` (`docs/protocol/clients-and-exit.md` 2.8).
//!
//! Our crate of that name lies below the SDK, which has the stores. So a manifest names this one with `package = …`.
#![allow(missing_docs, reason = "the modules are only paths")]

pub mod init;

pub mod client {
    pub mod base_client {
        pub use nym_sdk::mixnet::{EventReceiver, EventSender, GatewayConnection, MixnetClientEvent};

        pub mod storage {
            pub use gateways_storage::{GatewaysDetailsStore, InMemGatewaysDetails, OnDiskGatewaysDetails};
            pub use nym_client_core_gateways_storage as gateways_storage;
            pub use nym_sdk::mixnet::{Ephemeral, MixnetClientStorage, OnDiskPersistent, PersistentCredentialStorage};
        }
    }

    pub mod inbound_messages {
        pub use nym_sdk::mixnet::InputMessage;
    }

    pub mod key_manager {
        pub use nym_sdk::mixnet::ClientKeys;

        pub mod persistence {
            pub use nym_sdk::mixnet::{InMemEphemeralKeys, KeyStore, OnDiskKeys};
            pub use nym_sdk::{Error as EphemeralKeysError, Error as OnDiskKeysError};
        }
    }

    pub mod mix_traffic {
        pub use nym_sdk::mixnet::{ClientRequestSender, MixTrafficEvent, transport as transceiver};
    }

    pub mod replies {
        pub mod reply_storage {
            pub use nym_sdk::mixnet::reply_storage::{
                CombinedReplyStorage, ReceivedReplySurb, ReceivedReplySurbsMap, RetrievedReplySurb, SentReplyKeys,
                UsedSenderTags,
            };
            pub use nym_sdk::mixnet::{EmptyReplyStorage as Empty, ReplyStorageBackend};

            pub mod fs_backend {
                pub use nym_sdk::Error as StorageError;
                pub use nym_sdk::mixnet::ReplyStorage as Backend;
            }
        }
    }

    pub mod topology_control {
        pub use nym_sdk::{NymApiTopologyProvider, NymApiTopologyProviderConfig, TopologyProvider};
    }
}

pub mod error {
    pub use nym_sdk::ClientCoreError;
}

pub mod config {
    pub use nym_sdk::config::*;
    pub use nym_sdk::mixnet::{BaseClient as Client, BaseClientConfig as Config};

    pub mod error {
        pub use nym_sdk::mixnet::InvalidTrafficModeFailure;
    }

    pub mod disk_persistence {
        pub use nym_sdk::mixnet::{ClientKeysPaths, CommonClientPaths};
    }
}
