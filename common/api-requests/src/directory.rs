//! What clients and nodes read of the network: epochs and packet keys, the rewarded set, lists of nodes
//! (`docs/protocol/nym-api.md` §2.1, §2.6, §2.7).
//!
//! Members keep their order for ever: the lists are also served as bincode, which has no names.

mod annotation;
mod announced;
mod client;
mod described;
mod other_forms;
mod refresh;

use std::net::IpAddr;
use std::time::Duration;

pub use annotation::{
    AnnotationResponse, AssignedRole, ConfigScore, DetailedPerformance, NodeAnnotation, PerformanceResponse,
    RoutingScore,
};
pub use announced::AnnouncedNode;
pub use described::*;
use nym_contracts_common::Percent;
use nym_mixnet_contract::types::{Interval, KeyRotationState, Role};
use nym_node_requests::Roles;
pub use nym_node_requests::{
    AnnouncedPorts, AuxiliaryDetails, BuildInformation, HostInformation, NoiseKey, Websockets, Wireguard,
};
pub use other_forms::*;
pub use refresh::{CheckedPort, PortCheckRequest, PortPurpose, RefreshRequest};
use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

use crate::encoding::key_base58;

/// `/v1/epoch/key-rotation-info`: which packet keys are in use, and until when.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct KeyRotationInfo {
    /// The rule.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub key_rotation_state: KeyRotationState,
    /// The current epoch, counted since the network began.
    pub current_absolute_epoch_id: u32,
    /// When it began.
    #[serde(with = "time::serde::rfc3339")]
    #[cfg_attr(feature = "openapi", schema(value_type = String, format = DateTime))]
    pub current_epoch_start: OffsetDateTime,
    /// How long epochs last.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub epoch_duration: Duration,
    /// What follows from all that.
    pub progress: KeyRotationProgress,
}

/// The rotation in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct KeyRotationProgress {
    /// Its number.
    pub current_key_rotation_id: u32,
    /// Its first epoch.
    pub current_rotation_starting_epoch: u32,
    /// Its last epoch.
    pub current_rotation_ending_epoch: u32,
}

/// `/v1/nym-nodes/rewarded-set`: the nodes that have a role in an epoch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say which nodes")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RewardedSet {
    /// The epoch, counted since the network began.
    pub epoch_id: u32,
    pub entry_gateways: Vec<u32>,
    pub exit_gateways: Vec<u32>,
    pub layer1: Vec<u32>,
    pub layer2: Vec<u32>,
    pub layer3: Vec<u32>,
    pub standby: Vec<u32>,
}

/// `/v2/unstable/nym-nodes/…`: a list of nodes and the epoch that it is of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeList<N> {
    /// The epoch. Clients refuse lists that disagree about it.
    pub metadata: ListMetadata,
    /// The nodes.
    pub nodes: Paged<N>,
}

/// What a list of nodes belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ListMetadata {
    /// Null in the lists of all nodes.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Value>))]
    pub status: Option<ListStatus>,
    /// The epoch, counted since the network began.
    pub absolute_epoch_id: u32,
    /// The rotation that the packet keys are of.
    pub rotation_id: u32,
    /// The age of the oldest part.
    #[serde(with = "refresh_time")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub refreshed_at: OffsetDateTime,
}

/// Whether a list has something new.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ListStatus {
    /// Nothing since the epoch that was asked about; the list is empty.
    NoUpdates,
    /// The list of this epoch.
    Fresh(Interval),
}

/// One page, which holds everything: clients ask for more until they have `total` elements.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Paged<T> {
    /// Where it stands among the others.
    pub pagination: Pagination,
    /// Its elements.
    pub data: Vec<T>,
}

/// Where a page stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Pagination {
    /// Elements of all pages.
    pub total: usize,
    /// The page, from 0.
    pub page: u32,
    /// Elements of this page.
    pub size: usize,
}

/// What a client needs to know of a node to route packets over it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SkimmedNode {
    /// Its number on the chain.
    pub node_id: u32,
    /// Its identity.
    #[serde(with = "key_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub ed25519_identity_pubkey: [u8; 32],
    /// Its addresses; packets go to the first.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub ip_addresses: Vec<IpAddr>,
    /// Where it takes packets.
    pub mix_port: u16,
    /// The key that packets of this rotation are made for.
    #[serde(with = "key_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub x25519_sphinx_pubkey: [u8; 32],
    /// Its role in this epoch.
    #[serde(alias = "epoch_role")]
    pub role: NodeRole,
    /// What it could do.
    pub supported_roles: SupportedRoles,
    /// Where clients connect, if it takes any.
    pub entry: Option<EntryDetails>,
    /// How much of what it is given it delivers. Clients leave out nodes below a half.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub performance: Percent,
}

/// What a node needs to know of another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SemiSkimmedNode {
    /// What clients know.
    pub basic: SkimmedNode,
    /// Its key for Noise; without one links to it are plain TCP.
    pub x25519_noise_versioned_key: Option<NoiseKey>,
}

/// A node's role in an epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub enum NodeRole {
    /// It mixes.
    Mixnode {
        /// In this layer, 1 to 3.
        layer: u8,
    },
    /// Clients enter here.
    EntryGateway,
    /// Traffic leaves here.
    ExitGateway,
    /// It steps in when others fail.
    Standby,
    /// None.
    #[default]
    Inactive,
}

/// What a node is able to do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[allow(clippy::struct_excessive_bools, reason = "the wire has them")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct SupportedRoles {
    /// Mix.
    pub mixnode: bool,
    /// Have clients.
    pub entry: bool,
    /// Open connections for others.
    pub exit_nr: bool,
    /// Route IP packets for others.
    pub exit_ipr: bool,
}

/// Where clients connect to a gateway.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct EntryDetails {
    /// Its name, needed for `wss://`.
    pub hostname: Option<String>,
    /// The port for `ws://`.
    pub ws_port: u16,
    /// The port for `wss://`.
    pub wss_port: Option<u16>,
}

impl KeyRotationInfo {
    /// What follows from the contract's two answers.
    pub fn new(interval: &Interval, key_rotation_state: KeyRotationState) -> Self {
        let epoch = interval.current_epoch_absolute_id();
        Self {
            key_rotation_state,
            current_absolute_epoch_id: epoch,
            current_epoch_start: interval.current_epoch_start(),
            epoch_duration: interval.epoch_length(),
            progress: KeyRotationProgress {
                current_key_rotation_id: key_rotation_state.rotation_id(epoch),
                current_rotation_starting_epoch: key_rotation_state.current_rotation_start(epoch),
                current_rotation_ending_epoch: key_rotation_state.next_rotation_start(epoch).saturating_sub(1),
            },
        }
    }
}

impl NodeRole {
    /// Whether it is none.
    pub fn is_inactive(&self) -> bool {
        *self == Self::Inactive
    }
}

impl From<Option<Role>> for NodeRole {
    fn from(role: Option<Role>) -> Self {
        role.map_or(Self::Inactive, Self::from)
    }
}

impl From<Role> for NodeRole {
    fn from(role: Role) -> Self {
        match role {
            Role::EntryGateway => Self::EntryGateway,
            Role::ExitGateway => Self::ExitGateway,
            Role::Layer1 => Self::Mixnode { layer: 1 },
            Role::Layer2 => Self::Mixnode { layer: 2 },
            Role::Layer3 => Self::Mixnode { layer: 3 },
            Role::Standby => Self::Standby,
        }
    }
}

impl SupportedRoles {
    /// What a node with these roles can do. An exit is a gateway, too: it has an address in the mixnet.
    pub fn new(roles: Roles) -> Self {
        Self {
            mixnode: roles.mixnode_enabled,
            entry: roles.gateway_enabled,
            exit_nr: roles.gateway_enabled && roles.network_requester_enabled,
            exit_ipr: roles.gateway_enabled && roles.ip_packet_router_enabled,
        }
    }

    /// Whether it has both kinds of exits.
    pub fn can_operate_exit_gateway(&self) -> bool {
        self.exit_nr && self.exit_ipr
    }
}

impl RewardedSet {
    /// What a node does in this epoch.
    pub fn role(&self, node_id: u32) -> NodeRole {
        let roles = [
            (&self.entry_gateways, NodeRole::EntryGateway),
            (&self.exit_gateways, NodeRole::ExitGateway),
            (&self.layer1, NodeRole::Mixnode { layer: 1 }),
            (&self.layer2, NodeRole::Mixnode { layer: 2 }),
            (&self.layer3, NodeRole::Mixnode { layer: 3 }),
            (&self.standby, NodeRole::Standby),
        ];
        roles.into_iter().find(|(nodes, _)| nodes.contains(&node_id)).map_or(NodeRole::Inactive, |(_, role)| role)
    }
}

impl<T> Paged<T> {
    /// Everything in one page.
    pub fn whole(data: Vec<T>) -> Self {
        Self { pagination: Pagination { total: data.len(), page: 0, size: data.len() }, data }
    }
}

/// `2026-01-02 03:04:05.0 +00:00:00`, with one to nine digits behind the point; RFC 3339 is read as well.
mod refresh_time {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer, ser};
    use time::OffsetDateTime;
    use time::format_description::well_known::Rfc3339;
    use time::format_description::{BorrowedFormatItem, parse_borrowed};

    const FORM: &str = "[year]-[month]-[day] [hour]:[minute]:[second].[subsecond] \
                        [offset_hour sign:mandatory]:[offset_minute]:[offset_second]";

    fn form() -> Vec<BorrowedFormatItem<'static>> {
        parse_borrowed::<1>(FORM).expect("the form is a constant")
    }

    pub(super) fn serialize<S: Serializer>(time: &OffsetDateTime, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&time.format(&form()).map_err(ser::Error::custom)?)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<OffsetDateTime, D::Error> {
        let text = String::deserialize(deserializer)?;
        let time = OffsetDateTime::parse(&text, &form()).or_else(|_| OffsetDateTime::parse(&text, &Rfc3339));
        time.map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use serde::de::DeserializeOwned;

    use super::*;
    use crate::encoding::{from_bincode, to_bincode};

    /// The examples of `docs/protocol/nym-api.md` §2.13.
    const GATEWAYS: &str = concat!(
        r#"{"metadata":{"status":{"fresh":{"id":1,"epochs_in_interval":720,"current_epoch_start":"2026-01-02T03:00:00Z","#,
        r#""current_epoch_id":92,"epoch_length":{"secs":3600,"nanos":0},"total_elapsed_epochs":812}},"#,
        r#""absolute_epoch_id":812,"rotation_id":33,"refreshed_at":"2026-01-02 03:04:05.0 +00:00:00"},"#,
        r#""nodes":{"pagination":{"total":1,"page":0,"size":1},"data":["#,
        r#"{"node_id":7,"ed25519_identity_pubkey":"AKnL4NNf3DGWZJS6cPknBuEGnVsV4A4m5tgebLHaRSZ9","ip_addresses":["192.0.2.7"],"#,
        r#""mix_port":1789,"x25519_sphinx_pubkey":"EuHtd9yCn95edmJqLKFeyXeoPw9nPzp1HTwdJEWEw9YL","role":"EntryGateway","#,
        r#""supported_roles":{"mixnode":false,"entry":true,"exit_nr":true,"exit_ipr":true},"#,
        r#""entry":{"hostname":"gw7.example","ws_port":9000,"wss_port":9001},"performance":"0.98"}]}}"#,
    );
    const GATEWAYS_BINCODE: &str = concat!(
        "010101fbd00214323032362d30312d30325430333a30303a30305a5cfb100e00fb2c03fb2c03211f323032362d30312d30322030333a30343a30352e3",
        "0202b30303a30303a303001000101072c414b6e4c344e4e66334447575a4a533663506b6e427545476e5673563441346d35746765624c486152535a39",
        "0100c0000207fbfd062c45754874643979436e393565646d4a714c4b46657958656f5077396e507a7031485477644a4557457739594c0100010101010",
        "10b6777372e6578616d706c65fb282301fb292304302e3938",
    );
    const ROTATION: &str = concat!(
        r#"{"key_rotation_state":{"validity_epochs":24,"initial_epoch_id":0},"current_absolute_epoch_id":812,"#,
        r#""current_epoch_start":"2026-01-02T03:00:00Z","epoch_duration":{"secs":3600,"nanos":0},"#,
        r#""progress":{"current_key_rotation_id":33,"current_rotation_starting_epoch":792,"current_rotation_ending_epoch":815}}"#,
    );
    const REWARDED_SET: &str = concat!(
        r#"{"epoch_id":812,"entry_gateways":[7],"exit_gateways":[9],"#,
        r#""layer1":[1],"layer2":[2],"layer3":[3],"standby":[]}"#,
    );

    fn read<T: DeserializeOwned + Serialize>(text: &str) -> T {
        let value = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&value).unwrap(), text);
        value
    }

    #[test]
    fn answers_have_the_published_form() {
        let gateways: NodeList<SkimmedNode> = read(GATEWAYS);
        let bincode = to_bincode(&gateways).unwrap();
        let hex: String = bincode.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex, GATEWAYS_BINCODE);
        assert_eq!(from_bincode::<NodeList<SkimmedNode>>(&bincode).unwrap(), gateways);

        let rotation: KeyRotationInfo = read(ROTATION);
        let Some(ListStatus::Fresh(interval)) = gateways.metadata.status else { panic!("a fresh list") };
        assert_eq!(KeyRotationInfo::new(&interval, rotation.key_rotation_state), rotation);

        let set: RewardedSet = read(REWARDED_SET);
        assert_eq!(
            [7, 9, 2, 4].map(|node| set.role(node)),
            [NodeRole::EntryGateway, NodeRole::ExitGateway, NodeRole::Mixnode { layer: 2 }, NodeRole::Inactive]
        );
    }

    #[test]
    fn refresh_times_of_other_programs_are_read() {
        let metadata = |time: &str| {
            let text = format!(r#"{{"status":null,"absolute_epoch_id":1,"rotation_id":0,"refreshed_at":"{time}"}}"#);
            serde_json::from_str::<ListMetadata>(&text).map(|metadata| metadata.refreshed_at.unix_timestamp())
        };
        for time in ["2026-01-02T03:04:05Z", "2026-01-02 03:04:05.123456789 +00:00:00"] {
            assert_eq!(metadata(time).unwrap(), 1_767_323_045);
        }
        assert!(metadata("yesterday").is_err());
    }
}
