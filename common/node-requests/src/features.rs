//! What a VPN gateway offers beyond its announcement, which cannot gain members (`docs/protocol/dvpn.md` §7.3).

use std::collections::BTreeMap;
use std::net::SocketAddr;

use base64::prelude::{BASE64_STANDARD, Engine};
use ed25519_dalek::VerifyingKey;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::Signed;
use crate::encoding::base58;

const QUIC: &str = "quic_plain";
const NETWORK: &str = "network";
const RESIDENTIAL: &str = "residential";
const REGION: &str = "region";
const BRIDGE: &str = "bridge";
const BUILT_IN: &str = "built-in";
const ENTRY_TICKETS: &str = "entry-tickets";
const COMMON_TYPE: &str = "v1-wireguard-exit";

/// A gateway in a nym-api's list of features.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct GatewayFeatures {
    /// The key that it is bonded with.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub identity: [u8; 32],
    /// Upstream's nodes have none.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    pub declared: Option<Signed<Declaration>>,
    /// Its QUIC bridge, which nobody signs.
    pub bridge: Option<Bridge>,
}

/// What is signed in `/gateway/declaration`. It is the operator's word, which nobody has checked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Declaration {
    /// A map, so that a reader can verify properties that it does not know.
    properties: BTreeMap<String, String>,
}

/// `/bridges/client-params`, in upstream's form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct BridgeParameters {
    version: String,
    /// Of several kinds, of which we know one.
    transports: Vec<Value>,
}

/// How a QUIC bridge is reached.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct Bridge {
    /// Where it listens.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub addresses: Vec<SocketAddr>,
    /// The name for the TLS handshake.
    pub host: Option<String>,
    /// Its Ed25519 key in base64.
    pub id_pubkey: String,
}

impl GatewayFeatures {
    /// `None` if the gateway has nothing to list.
    pub fn new(
        identity: [u8; 32],
        declared: Option<Signed<Declaration>>,
        bridges: Option<&BridgeParameters>,
    ) -> Option<Self> {
        let declared = declared.filter(|declared| !declared.data.properties.is_empty());
        let bridge = bridges.and_then(BridgeParameters::quic);
        (declared.is_some() || bridge.is_some()).then_some(Self { identity, declared, bridge })
    }

    /// What the gateway has signed; nothing if the signature is somebody else's.
    pub fn verified(&self) -> Declaration {
        let key = VerifyingKey::from_bytes(&self.identity).ok();
        let signed = self.declared.as_ref().filter(|declared| key.is_some_and(|key| declared.is_signed_by(&key)));
        signed.map(|signed| signed.data.clone()).unwrap_or_default()
    }
}

impl Declaration {
    /// The arguments are what the methods return.
    pub fn new(is_residential: bool, region: Option<&str>, has_built_in_bridge: bool, takes_common_type: bool) -> Self {
        let properties = [
            (NETWORK, is_residential.then_some(RESIDENTIAL)),
            (REGION, region),
            (BRIDGE, has_built_in_bridge.then_some(BUILT_IN)),
            (ENTRY_TICKETS, takes_common_type.then_some(COMMON_TYPE)),
        ];
        let properties = properties.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())));
        Self { properties: properties.collect() }
    }

    /// Whether its address belongs to a consumer's internet connection.
    pub fn is_residential(&self) -> bool {
        self.property(NETWORK) == Some(RESIDENTIAL)
    }

    /// The part of its country that it stands in.
    pub fn region(&self) -> Option<&str> {
        self.property(REGION)
    }

    /// Whether its bridge also takes registration and QUIC datagrams.
    pub fn has_built_in_bridge(&self) -> bool {
        self.property(BRIDGE) == Some(BUILT_IN)
    }

    /// Whether it also takes an exit's tickets as an entry.
    pub fn takes_common_type(&self) -> bool {
        self.property(ENTRY_TICKETS) == Some(COMMON_TYPE)
    }

    fn property(&self, name: &str) -> Option<&str> {
        self.properties.get(name).map(String::as_str)
    }
}

impl BridgeParameters {
    /// Those of one QUIC bridge.
    pub fn new(addresses: Vec<SocketAddr>, host: String, key: [u8; 32]) -> Self {
        let bridge = Bridge { addresses, host: Some(host), id_pubkey: BASE64_STANDARD.encode(key) };
        Self { version: "0".to_owned(), transports: vec![json!({"transport_type": QUIC, "args": bridge})] }
    }

    /// The first QUIC bridge that can be used.
    pub fn quic(&self) -> Option<Bridge> {
        let offered = self.transports.iter().filter(|transport| transport["transport_type"] == QUIC);
        offered
            .filter_map(|transport| Bridge::deserialize(&transport["args"]).ok())
            .find(|bridge| bridge.key().is_some())
    }
}

impl Bridge {
    /// Its key, unless that is malformed.
    pub fn key(&self) -> Option<[u8; 32]> {
        BASE64_STANDARD.decode(self.id_pubkey.trim()).ok()?.try_into().ok()
    }
}
