//! What a node offers to clients beside packets (5.1).

use serde::{Deserialize, Serialize};

use crate::Websockets;

/// `/gateway`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Gateway {
    /// Whether clients have to pay with tickets.
    pub enforces_zk_nyms: bool,
    /// Where they connect.
    pub client_interfaces: ClientInterfaces,
}

/// `/gateway/client-interfaces`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ClientInterfaces {
    /// For its VPN.
    pub wireguard: Option<Wireguard>,
    /// For the mixnet.
    pub mixnet_websockets: Option<Websockets>,
}

/// `/gateway/client-interfaces/wireguard`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Wireguard {
    /// The same as `tunnel_port`, for upstream's older readers.
    pub port: u16,
    /// For the tunnel.
    pub tunnel_port: u16,
    /// For questions inside of it.
    pub metadata_port: u16,
    /// Its key, base58.
    pub public_key: String,
}

/// `/network-requester`, `/ip-packet-router`: a client of the mixnet inside the node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ServiceProvider {
    /// Who it is, base58.
    pub encoded_identity_key: String,
    /// What messages for it are encrypted for, base58.
    pub encoded_x25519_key: String,
    /// Where it is reached.
    pub address: String,
}

/// `/network-requester/exit-policy`: where connections may lead that a node opens for others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct UsedExitPolicy {
    /// Whether there is one.
    pub enabled: bool,
    /// Where its text comes from.
    pub upstream_source: String,
    /// When it was read, in Unix seconds.
    pub last_updated: u64,
    /// Its rules. They are written, not read.
    #[serde(default, deserialize_with = "crate::unread")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Value>))]
    pub policy: Option<serde_json::Value>,
}
