//! What programs written for the published SDK call of `nym-statistics-common` (`docs/protocol/clients-and-exit.md` 2.8).
#![allow(missing_docs, reason = "the modules are only paths")]

pub mod clients {
    pub use nym_sdk::mixnet::{ClientStatsEvents, ClientStatsSender};

    pub mod packet_statistics {
        pub use nym_sdk::mixnet::statistics::PacketStatisticsEvent;
    }

    pub mod gateway_conn_statistics {
        pub use nym_sdk::mixnet::statistics::GatewayStatsEvent;
    }

    pub mod nym_api_statistics {
        pub use nym_sdk::mixnet::statistics::NymApiStatsEvent;
    }

    pub mod connection {
        pub use nym_sdk::mixnet::ConnectionStatsEvent;
    }
}

pub mod types {
    pub use nym_sdk::config::SessionType;
}
