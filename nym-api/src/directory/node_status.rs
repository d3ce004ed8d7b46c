//! Nodes in the forms of upstream's node-status API.

mod types;

use nym_api_requests::directory::NodeDescription;
use nym_epochs::scores::Hundredths;
use nym_files::format_time;
use nyxd_client::mixnet::contract::types::NymNodeDetails;
use time::OffsetDateTime;
pub(crate) use types::*;

use super::snapshot::{describe, semi_skimmed};
use super::{Description, Snapshot};

/// A bonded node that has described itself.
pub(crate) struct Listed<'a> {
    snapshot: &'a Snapshot,
    node: &'a NymNodeDetails,
    said: &'a Description,
}

pub(crate) struct Summary {
    pub(crate) time: i64,
    pub(crate) nodes: i64,
    pub(crate) described: Option<usize>,
    pub(crate) gateways: Option<usize>,
    /// Mixnodes, entries and exits.
    pub(crate) roles: [Option<i64>; 3],
}

impl Snapshot {
    pub(crate) fn listed(&self) -> impl Iterator<Item = Listed<'_>> {
        let nodes = self.registry().nodes.iter();
        nodes.filter_map(|node| {
            Some(Listed { snapshot: self, node, said: self.description(node.bond_information.node_id)? })
        })
    }

    pub(crate) fn summary(&self) -> Summary {
        let set = &self.registry().rewarded_set;
        let roles =
            [set.layer1.len() + set.layer2.len() + set.layer3.len(), set.entry_gateways.len(), set.exit_gateways.len()];
        Summary {
            time: self.refreshed_at,
            nodes: self.registry().nodes.len().try_into().unwrap_or(i64::MAX),
            described: Some(self.listed().count()),
            gateways: Some(self.listed().filter(Listed::is_gateway).count()),
            roles: roles.map(|count| count.try_into().ok()),
        }
    }
}

impl From<Summary> for NetworkSummary {
    fn from(summary: Summary) -> Self {
        let ([mixnodes, entry, exit], updated) = (summary.roles, || format_time(summary.time));
        let historical = || HistoricalCount { count: None, last_updated_utc: updated() };
        Self {
            total_nodes: summary.nodes,
            mixnodes: MixnodeSummary {
                bonded: BondedMixnodes {
                    count: mixnodes,
                    self_described: summary.described,
                    last_updated_utc: updated(),
                },
                historical: historical(),
            },
            gateways: GatewaySummary {
                bonded: BondedGateways { count: summary.gateways, entry, exit, last_updated_utc: updated() },
                historical: historical(),
            },
        }
    }
}

impl Listed<'_> {
    pub(crate) fn is_gateway(&self) -> bool {
        self.said.roles.gateway_enabled
    }

    pub(crate) fn identity(&self) -> &str {
        &self.node.bond_information.node.identity_key
    }

    pub(crate) fn version(&self) -> Option<semver::Version> {
        self.said.build.build_version.parse().ok()
    }

    pub(crate) fn for_explorer(&self) -> ExplorerNode {
        let (bond, stake) = (&self.node.bond_information, &self.node.rewarding_details);
        let ip_address = self.snapshot.address_of(self.said).map(|address| address.to_string()).unwrap_or_default();
        let geoip = self.said.country().map(|country| GeoIp {
            country,
            ip_address: ip_address.clone(),
            latitude: "0".to_owned(),
            longitude: "0".to_owned(),
            ..GeoIp::default()
        });
        ExplorerNode {
            node_id: bond.node_id,
            identity_key: bond.node.identity_key.clone(),
            uptime: fraction(self.performance()),
            total_stake: stake.operator.saturating_add(stake.delegates),
            original_pledge: u64::try_from(bond.original_pledge.amount.u128()).ok(),
            bonding_address: bond.owner.to_string(),
            bonded: true,
            node_type: "nym_node".to_owned(),
            ip_address,
            accepted_tnc: self.said.details.accepted_operator_terms_and_conditions,
            self_description: self.description(),
            rewarding_details: stake.clone(),
            description: self.profile(),
            geoip,
        }
    }

    pub(crate) fn as_skinny_gateway(&self) -> SkinnyGateway {
        let bond = &self.node.bond_information;
        let score = self.snapshot.facts.scores.nodes().get(&bond.node_id);
        SkinnyGateway {
            gateway_identity_key: bond.node.identity_key.clone(),
            performance: self.performance().get(),
            self_described: self.description(),
            explorer_pretty_bond: GatewayBond {
                identity_key: bond.node.identity_key.clone(),
                owner: bond.owner.to_string(),
                pledge_amount: bond.original_pledge.clone(),
                location: self.location(),
            },
            last_probe_result: None,
            last_testrun_utc: None,
            last_updated_utc: format_time(self.snapshot.refreshed_at),
            routing_score: score.map_or(0.0, |score| fraction(score.delivery)),
            config_score: score.and_then(|score| Some(score.configuration.as_ref()?.score.get())).unwrap_or(0),
            bridges: self.bridges(),
        }
    }

    pub(crate) fn as_gateway(&self) -> StatusGateway {
        StatusGateway {
            skinny: self.as_skinny_gateway(),
            bonded: true,
            description: self.profile(),
            last_probe_log: None,
        }
    }

    /// `None` for a gateway that does not work.
    pub(crate) fn for_vpn(&self) -> Option<VpnGateway> {
        let (bond, said, performance) = (&self.node.bond_information, self.said, self.performance());
        self.snapshot.address_of(said).filter(|_| performance.get() > 0)?;
        let role = self.snapshot.registry().rewarded_set.role(bond.node_id);
        let basic = semi_skimmed(bond.node_id, said, role, 0, performance.percent()).basic;
        Some(VpnGateway {
            identity_key: bond.node.identity_key.clone(),
            name: said.profile.moniker.clone(),
            description: said.profile.details.clone(),
            ip_packet_router: said.ip_packet_router.clone(),
            authenticator: said.authenticator.clone(),
            location: self.location(),
            last_probe: None,
            ip_addresses: said.own_addresses(&self.snapshot.taken).collect(),
            mix_port: basic.mix_port,
            role,
            entry: basic.entry,
            bridges: self.bridges(),
            performance: format!("{:.2}", fraction(performance)),
            performance_v2: None,
            lewes_protocol_details: said.lewes_protocol.clone(),
            build_information: said.build.clone(),
        })
    }

    fn performance(&self) -> Hundredths {
        self.snapshot.facts.scores.listing(self.node.bond_information.node_id)
    }

    fn description(&self) -> NodeDescription {
        let polled =
            OffsetDateTime::from_unix_timestamp(self.snapshot.refreshed_at).unwrap_or(OffsetDateTime::UNIX_EPOCH);
        describe(self.node.bond_information.node_id, self.said, polled).description
    }

    fn profile(&self) -> OperatorDescription {
        let nym_node_requests::NodeDescription { moniker, website, security_contact, details } =
            self.said.profile.clone();
        OperatorDescription { moniker, website, security_contact, details }
    }

    fn location(&self) -> GatewayLocation {
        GatewayLocation {
            two_letter_iso_country_code: self.said.country().unwrap_or_default(),
            ..GatewayLocation::default()
        }
    }

    fn bridges(&self) -> Option<GatewayBridges> {
        let args = self.said.features.as_ref()?.bridge.clone()?;
        let transports = vec![BridgeTransport { transport_type: "quic_plain".to_owned(), args }];
        Some(GatewayBridges { version: "0".to_owned(), transports })
    }
}

fn fraction(score: Hundredths) -> f64 {
    f64::from(score.get()) / 100.0
}
