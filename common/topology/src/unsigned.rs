//! What a node reports without a signature. Upstream's nodes sign only addresses and keys, so their ports, roles and services
//! come from here (`docs/protocol/topology.md` §3).

use ed25519_dalek::VerifyingKey;
use nym_api_requests::directory::{NodeDescription, ServiceAddress};
use nym_api_requests::quorum::key_of_base58;
use nym_node_requests::{
    Announcement, AuxiliaryDetails, Digest, Exits, Kem, LewesDetails, LewesProtocol, Roles, Signed, USUAL_MIX_PORT,
    Vpn, Websockets, Wireguard,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use url::Url;

use crate::{Asker, AskingError};

/// A node's answers about its ports, roles and services.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UnsignedDetails {
    /// What it is able to do.
    pub roles: Roles,
    /// Its location and announced ports.
    pub details: AuxiliaryDetails,
    /// Where it takes clients.
    pub websockets: Websockets,
    /// The mixnet address of its network requester.
    pub network_requester: Option<String>,
    /// The mixnet address of its IP packet router.
    pub ip_packet_router: Option<String>,
    /// The mixnet address of its VPN's authenticator.
    pub authenticator: Option<String>,
    /// The ports and key of its VPN.
    pub wireguard: Option<Wireguard>,
    /// How VPN clients register. This record has a signature of its own.
    pub lewes_protocol: Option<LewesProtocol>,
}

impl Asker {
    /// Asks the node at `base`, which has this identity.
    ///
    /// # Errors
    /// If it does not tell its roles or its ports for clients.
    pub async fn unsigned(&self, base: &Url, identity: &[u8; 32]) -> Result<UnsignedDetails, AskingError> {
        let (roles, websockets) = tokio::try_join!(
            self.get::<Roles>(base, "roles"),
            self.get(base, "gateway/client-interfaces/mixnet-websockets"),
        )?;
        let is_gateway = roles.gateway_enabled;
        let is_exit = is_gateway && (roles.network_requester_enabled || roles.ip_packet_router_enabled);
        let address =
            async |route, is_offered| Some(self.offered::<ServiceAddress>(base, route, is_offered).await?.address);
        let (details, network_requester, ip_packet_router, authenticator, wireguard, lewes) = tokio::join!(
            self.get(base, "auxiliary-details"),
            address("network-requester", is_exit),
            address("ip-packet-router", is_exit),
            address("authenticator", is_gateway),
            self.offered(base, "gateway/client-interfaces/wireguard", is_gateway),
            self.offered::<Signed<LewesDetails>>(base, "lewes-protocol", is_gateway),
        );
        let mut details: AuxiliaryDetails = details.unwrap_or_default();
        // Upstream's clients refuse the whole list if it has one country that they do not know.
        details.location = details.location.and_then(|text| nym_files::country(&text).ok()).map(str::to_owned);
        let lewes_protocol = lewes.filter(|lewes| is_signed(lewes, identity)).map(LewesProtocol::from);
        Ok(UnsignedDetails {
            roles,
            details,
            websockets,
            network_requester,
            ip_packet_router,
            authenticator,
            wireguard,
            lewes_protocol,
        })
    }

    async fn offered<T: DeserializeOwned>(&self, base: &Url, route: &str, is_offered: bool) -> Option<T> {
        if is_offered { self.get(base, route).await.ok() } else { None }
    }
}

impl UnsignedDetails {
    /// Fills in what a short description lacks. Addresses and keys for packets stay as they were signed.
    pub(crate) fn complete(&self, said: &Announcement) -> Announcement {
        Announcement {
            mix_port: self.details.announce_ports.mix_port.unwrap_or(USUAL_MIX_PORT),
            websockets: self.websockets,
            roles: self.roles,
            exits: self.exits(),
            vpn: self.vpn(&said.host.keys.ed25519_identity),
            ..said.clone()
        }
    }

    pub(crate) fn exits(&self) -> Exits {
        let (network_requester, ip_packet_router) = (self.network_requester.clone(), self.ip_packet_router.clone());
        let has_any = network_requester.is_some() || ip_packet_router.is_some();
        Exits { network_requester, ip_packet_router, location: self.details.location.clone().filter(|_| has_any) }
    }

    /// `None` unless the node with this identity has signed the keys that clients register with.
    pub(crate) fn vpn(&self, identity: &[u8; 32]) -> Option<Vpn> {
        let (wireguard, lewes) = (self.wireguard.as_ref()?, Signed::from(self.lewes_protocol.clone()?));
        let digest = hex::decode(lewes.data.kem_keys.get(&Kem::MlKem768)?.get(&Digest::Blake3)?).ok()?;
        (lewes.data.enabled && is_signed(&lewes, identity)).then_some(Vpn {
            tunnel_port: wireguard.tunnel_port,
            metadata_port: wireguard.metadata_port,
            control_port: lewes.data.control_port,
            wireguard_key: key_of_base58(&wireguard.public_key)?,
            lp_key: lewes.data.x25519,
            kem_digest: digest.try_into().ok()?,
            authenticator: self.authenticator.clone().unwrap_or_default(),
            is_exit: self.roles.ip_packet_router_enabled,
            demands_tickets: true,
            location: self.details.location.clone(),
            operator: None,
        })
    }
}

impl From<NodeDescription> for UnsignedDetails {
    /// From a nym-api's list of descriptions.
    fn from(said: NodeDescription) -> Self {
        let roles = said.declared_role;
        Self {
            roles: Roles {
                mixnode_enabled: roles.mixnode,
                gateway_enabled: roles.entry,
                network_requester_enabled: roles.exit_nr,
                ip_packet_router_enabled: roles.exit_ipr,
            },
            details: said.auxiliary_details,
            websockets: said.mixnet_websockets,
            network_requester: said.network_requester.map(|exit| exit.address),
            ip_packet_router: said.ip_packet_router.map(|exit| exit.address),
            authenticator: said.authenticator.map(|service| service.address),
            wireguard: said.wireguard,
            lewes_protocol: said.lewes_protocol,
        }
    }
}

fn is_signed(lewes: &Signed<LewesDetails>, identity: &[u8; 32]) -> bool {
    VerifyingKey::from_bytes(identity).is_ok_and(|key| lewes.is_signed_by(&key))
}
