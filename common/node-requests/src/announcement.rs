//! All that others need to reach a node, as one thing that it has signed (5.7).

use ed25519_dalek::VerifyingKey;
use serde::{Deserialize, Serialize};

use crate::{HostInformation, Roles, Signed, Vpn, Websockets};

/// Where nodes take packets unless they say otherwise.
pub const USUAL_MIX_PORT: u16 = 1789;
/// Where gateways take clients unless they say otherwise.
pub const USUAL_WS_PORT: u16 = 9000;

/// `/announcement`. Members keep their order: the signature is over the text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Announcement {
    /// Addresses and keys.
    pub host: HostInformation,
    /// Where it takes packets.
    pub mix_port: u16,
    /// Where it takes clients, if its roles say that it does.
    pub websockets: Websockets,
    /// What it does with packets.
    pub roles: Roles,
    /// When this began to be so, in Unix seconds by the node's clock: of two announcements the later counts.
    pub signed_at: u64,
    /// Left out by nodes that are no exits.
    #[serde(default, skip_serializing_if = "Exits::is_empty")]
    pub exits: Exits,
    /// Left out by nodes that are no gateways of the VPN.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vpn: Option<Vpn>,
}

/// The exits in a node, by their addresses in the mixnet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Exits {
    /// Opens TCP connections.
    pub network_requester: Option<String>,
    /// Routes IP packets.
    pub ip_packet_router: Option<String>,
    /// Where the operator says that they stand: two letters of ISO 3166.
    pub location: Option<String>,
}

impl Exits {
    /// Whether nothing is said.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// What a node has signed of itself. Published nodes sign addresses and keys only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[allow(clippy::large_enum_variant, reason = "the large one is the usual one")]
pub enum SignedDescription {
    /// Everything.
    Whole(Signed<Announcement>),
    /// Addresses and keys.
    Host(Signed<HostInformation>),
}

impl SignedDescription {
    /// What the node with this identity has said; `None` if it was somebody else. Where a node signs no ports, the
    /// usual ones are filled in.
    pub fn verified(&self, identity: &[u8; 32]) -> Option<Announcement> {
        let key = VerifyingKey::from_bytes(identity).ok()?;
        let (is_signed, announcement) = match self {
            Self::Whole(signed) => (signed.is_signed_by(&key), signed.data.clone()),
            Self::Host(signed) => (signed.is_signed_by(&key), Announcement::of_host(signed.data.clone())),
        };
        (is_signed && announcement.host.keys.ed25519_identity == *identity).then_some(announcement)
    }
}

impl Announcement {
    fn of_host(host: HostInformation) -> Self {
        let websockets = Websockets { ws_port: USUAL_WS_PORT, wss_port: None };
        Self {
            host,
            mix_port: USUAL_MIX_PORT,
            websockets,
            roles: Roles::default(),
            signed_at: 0,
            exits: Exits::default(),
            vpn: None,
        }
    }
}
