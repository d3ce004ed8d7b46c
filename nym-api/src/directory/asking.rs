//! Everything that a node says of itself (`docs/protocol/nym-api.md` §4.2).

use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;
use std::time::Duration;

use nym_api_requests::directory::{
    AuxiliaryDetails, BuildInformation, NetworkRequester, ServiceAddress, Websockets, Wireguard,
};
use nym_node_requests::{
    Announcement, GatewayFeatures, HostInformation, LewesProtocol, NodeDescription, Roles, Signed, SignedDescription,
};
use nym_topology::{Asker as Nodes, AskingError, PortStatement};
use nyxd_client::mixnet::contract::types::NymNode;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use url::Url;

/// Longest exit policy. It has hundreds of rules, and none of them is kept.
const LONGEST_POLICY: usize = 256 << 10;
/// Characters of a moniker that are kept.
const LONGEST_NAME: usize = 64;
/// The same for each of the operator's other texts.
const MAX_PROFILE_TEXT: usize = 512;
/// A node that is slow to tell its name is listed without one.
const NAME_PATIENCE: Duration = Duration::from_secs(2);
/// An exit that is slow to state its ports is listed without them.
const PORTS_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a poll repeats what a node does not sign, if what it signs is unchanged. Only short epochs poll more often than this.
const UNSIGNED_VALIDITY: Duration = Duration::from_secs(180);

/// What a node says of itself.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Description {
    /// Signed by the bonded identity.
    pub(crate) host: HostInformation,
    /// The same as it was signed, for those who verify it themselves.
    pub(crate) said: SignedDescription,
    /// Where it was when it said so.
    pub(crate) answered_from: Option<IpAddr>,
    pub(crate) roles: Roles,
    pub(crate) build: BuildInformation,
    pub(crate) details: AuxiliaryDetails,
    pub(crate) websockets: Websockets,
    pub(crate) network_requester: Option<NetworkRequester>,
    pub(crate) ip_packet_router: Option<ServiceAddress>,
    pub(crate) authenticator: Option<ServiceAddress>,
    pub(crate) wireguard: Option<Wireguard>,
    /// Signed by the bonded identity.
    pub(crate) lewes_protocol: Option<LewesProtocol>,
    #[serde(default)]
    pub(crate) features: Option<GatewayFeatures>,
    /// Signed by the bonded identity.
    #[serde(default)]
    pub(crate) exit_ports: Option<Signed<PortStatement>>,
    /// What its operator calls it.
    #[serde(default)]
    pub(crate) name: Option<String>,
    /// All that its operator says about it, shortened.
    #[serde(default)]
    pub(crate) profile: NodeDescription,
}

impl Description {
    /// The declared one, as two letters of ISO 3166.
    pub(crate) fn country(&self) -> Option<String> {
        let is_code = |code: &&String| code.len() == 2 && code.bytes().all(|letter| letter.is_ascii_alphabetic());
        self.details.location.as_ref().filter(is_code).map(|code| code.to_ascii_uppercase())
    }

    /// An address belongs to those who answer there, and has been `taken` by them. What others say of it does not count.
    pub(super) fn own_addresses(&self, taken: &BTreeSet<IpAddr>) -> impl Iterator<Item = IpAddr> {
        let is_own = move |ip: IpAddr| self.answered_from == Some(ip) || !taken.contains(&ip);
        self.host.ip_address.iter().copied().filter(move |ip| is_own(ip.to_canonical()))
    }
}

/// Asks nodes.
#[derive(Debug)]
pub(crate) struct Asker {
    pub(super) nodes: Nodes,
    /// What exits name as the source of the network's policy: its URL, or its contract.
    policy_sources: Vec<String>,
    /// Recent complete descriptions, by identity key.
    recent: Mutex<HashMap<String, (Instant, Description)>>,
}

#[derive(Deserialize)]
struct ExitPolicy {
    enabled: bool,
    upstream_source: String,
}

impl Asker {
    pub(crate) fn new(is_local: bool, network: Option<&nym_network::Network>) -> Self {
        let nodes = Nodes::new(concat!("nym-api/", env!("CARGO_PKG_VERSION")), is_local);
        let url = network.and_then(|network| network.exit_policy.clone()).map(String::from);
        let contract = network.and_then(|network| network.details.contracts.network_monitors_contract_address.clone());
        Self { nodes, policy_sources: url.into_iter().chain(contract).collect(), recent: Mutex::default() }
    }

    /// Everything that a node says of itself.
    pub(crate) async fn describe(&self, node: &NymNode) -> Result<Description, AskingError> {
        self.recent.lock().remove(&node.identity_key);
        self.poll(node).await
    }

    /// The same in two requests instead of a dozen, if the node signs what it did a moment ago.
    pub(super) async fn poll(&self, node: &NymNode) -> Result<Description, AskingError> {
        let described = Nodes::patiently(self.ask_everything(node)).await;
        if described.is_err() {
            self.recent.lock().remove(&node.identity_key);
        }
        described
    }

    /// Frees the descriptions that no poll would repeat any more.
    pub(super) fn forget_old(&self) {
        self.recent.lock().retain(|_, (at, _)| at.elapsed() < UNSIGNED_VALIDITY);
    }

    fn recent(&self, identity: &str) -> Option<Description> {
        let recent = self.recent.lock();
        recent
            .get(identity)
            .filter(|(at, _)| at.elapsed() < UNSIGNED_VALIDITY)
            .map(|(_, description)| description.clone())
    }

    async fn ask_everything(&self, node: &NymNode) -> Result<Description, AskingError> {
        let found = self.nodes.find(node).await?;
        let (said, announcement) = self.nodes.signed(&found, &node.identity_key).await?;
        // Upstream's nodes sign neither their roles nor their ports.
        let is_same = |recent: &Description| {
            matches!(said, SignedDescription::Whole(_))
                && (&recent.said, recent.answered_from) == (&said, found.answered_from)
        };
        if let Some(recent) = self.recent(&node.identity_key).filter(is_same) {
            return Ok(recent);
        }
        let (base, identity) = (found.base, &announcement.host.keys.ed25519_identity);
        let profile = async { Ok(self.profile(&base).await) };
        let (unsigned, build, profile, exit_ports) = tokio::try_join!(
            self.nodes.unsigned(&base, identity),
            self.nodes.get(&base, "build-information"),
            profile,
            async { Ok(self.exit_ports(&base, &announcement).await) }
        )?;
        let network_requester = match unsigned.network_requester {
            Some(address) => Some(NetworkRequester { address, uses_exit_policy: self.uses_exit_policy(&base).await }),
            None => None,
        };
        let features = if unsigned.wireguard.is_some() { self.features(&base, *identity).await } else { None };
        let is_complete = profile.is_some() && features.is_some() == unsigned.wireguard.is_some();
        let profile = profile.unwrap_or_default();
        let description = Description {
            features,
            exit_ports,
            name: Some(profile.moniker.clone()).filter(|name| !name.is_empty()),
            profile,
            host: announcement.host,
            said,
            answered_from: found.answered_from,
            roles: unsigned.roles,
            build,
            details: unsigned.details,
            websockets: unsigned.websockets,
            network_requester,
            ip_packet_router: unsigned.ip_packet_router.map(|address| ServiceAddress { address }),
            authenticator: unsigned.authenticator.map(|address| ServiceAddress { address }),
            wireguard: unsigned.wireguard,
            lewes_protocol: unsigned.lewes_protocol,
        };
        if is_complete {
            self.recent.lock().insert(node.identity_key.clone(), (Instant::now(), description.clone()));
        }
        Ok(description)
    }

    async fn profile(&self, base: &Url) -> Option<NodeDescription> {
        let asked = tokio::time::timeout(NAME_PATIENCE, self.nodes.get::<NodeDescription>(base, "description"));
        let (said, cut) = (asked.await.ok()?.ok()?, |text: String, length| text.trim().chars().take(length).collect());
        let [website, security_contact, details] =
            [said.website, said.security_contact, said.details].map(|text| cut(text, MAX_PROFILE_TEXT));
        Some(NodeDescription { moniker: cut(said.moniker, LONGEST_NAME), website, security_contact, details })
    }

    async fn features(&self, base: &Url, identity: [u8; 32]) -> Option<GatewayFeatures> {
        let (declared, bridges) =
            tokio::join!(self.nodes.get(base, "gateway/declaration"), self.nodes.get(base, "bridges/client-params"));
        GatewayFeatures::new(identity, declared.ok(), bridges.ok().as_ref())
    }

    async fn exit_ports(&self, base: &Url, said: &Announcement) -> Option<Signed<PortStatement>> {
        if said.exits.is_empty() && !said.vpn.as_ref().is_some_and(|vpn| vpn.is_exit) {
            return None;
        }
        let signed = tokio::time::timeout(PORTS_TIMEOUT, self.nodes.get(base, "exit-ports")).await.ok()?.ok()?;
        let now = nym_io::clock::unix_seconds();
        PortStatement::is_valid(&signed, &said.host.keys.ed25519_identity, now).then_some(signed)
    }

    async fn uses_exit_policy(&self, base: &Url) -> bool {
        let policy: Result<ExitPolicy, _> =
            self.nodes.get_up_to(LONGEST_POLICY, base, "network-requester/exit-policy").await;
        policy.is_ok_and(|policy| policy.enabled && self.policy_sources.contains(&policy.upstream_source))
    }
}

#[cfg(test)]
pub(super) mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use ed25519_dalek::SigningKey;
    use nym_node_requests::{HostKeys, Signed, SphinxPublicKey};

    use super::*;

    /// What a node with this identity and packet key says.
    pub(in super::super) fn description(identity: [u8; 32], public_key: [u8; 32], roles: Roles) -> Description {
        let host = HostInformation {
            ip_address: vec![[203, 0, 113, identity[0]].into()],
            hostname: None,
            keys: HostKeys {
                ed25519_identity: identity,
                x25519_sphinx: public_key,
                primary_x25519_sphinx_key: SphinxPublicKey { rotation_id: u32::MAX, public_key },
                pre_announced_x25519_sphinx_key: None,
                x25519_versioned_noise: None,
            },
        };
        Description {
            said: SignedDescription::Host(Signed::new(host.clone(), &SigningKey::from_bytes(&identity))),
            host,
            answered_from: None,
            roles,
            build: BuildInformation::new("nym-node", "1.31.0"),
            details: AuxiliaryDetails::default(),
            websockets: Websockets { ws_port: 9000, wss_port: None },
            network_requester: None,
            ip_packet_router: None,
            authenticator: None,
            wireguard: None,
            lewes_protocol: None,
            features: None,
            exit_ports: None,
            name: None,
            profile: NodeDescription::default(),
        }
    }
}
