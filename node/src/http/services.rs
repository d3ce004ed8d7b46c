//! What the node does for clients.

use std::time::UNIX_EPOCH;

use axum::response::Response;
use nym_exits::Exit;
use nym_node_requests::{
    BridgeParameters, ClientInterfaces, Declaration, Gateway, LewesDetails, ServiceProvider, Signed, UsedExitPolicy,
    Websockets, Wireguard,
};
use nym_sdk::mixnet::Recipient;
use serde_json::json;

use super::State;
use super::answer::{Missing, Output, OutputQuery, missing};

const NO_EXIT: &str = "this node runs no such exit";
const NO_VPN: &str = "this node is not a VPN gateway";

/// Mixnode details (empty).
#[utoipa::path(get, path = "/mixnode", tag = "services", params(OutputQuery), responses((status = 200, body = Value)))]
pub(super) async fn mixnode(output: Output) -> Response {
    output.write(&json!({}))
}

/// Gateway details.
#[utoipa::path(get, path = "/gateway", tag = "services", params(OutputQuery),
    responses((status = 200, body = Gateway)))]
pub(super) async fn gateway(told: State, output: Output) -> Response {
    let enforces_zk_nyms = told.description.enforces_zk_nyms;
    output.write(&Gateway { enforces_zk_nyms, client_interfaces: interfaces(&told) })
}

/// Client interfaces.
#[utoipa::path(get, path = "/gateway/client-interfaces", tag = "services", params(OutputQuery),
    responses((status = 200, body = ClientInterfaces)))]
pub(super) async fn client_interfaces(told: State, output: Output) -> Response {
    output.write(&interfaces(&told))
}

/// WebSocket ports for mixnet clients.
#[utoipa::path(get, path = "/gateway/client-interfaces/mixnet-websockets", tag = "services", params(OutputQuery),
    responses((status = 200, body = Websockets)))]
pub(super) async fn mixnet_websockets(told: State, output: Output) -> Response {
    // Directories insist on it, also of mixnodes.
    output.write(&told.description.websockets)
}

/// WireGuard ports and public key.
#[utoipa::path(get, path = "/gateway/client-interfaces/wireguard", tag = "services", params(OutputQuery),
    responses((status = 200, body = Wireguard), Missing))]
pub(super) async fn wireguard(told: State, output: Output) -> Response {
    interfaces(&told).wireguard.map_or_else(|| missing(NO_VPN), |wireguard| output.write(&wireguard))
}

/// Address of the network requester.
#[utoipa::path(get, path = "/network-requester", tag = "services", params(OutputQuery),
    responses((status = 200, body = ServiceProvider), Missing))]
pub(super) async fn network_requester(told: State, output: Output) -> Response {
    provider(told.description.network_requester.as_ref(), output)
}

/// Exit policy.
#[utoipa::path(get, path = "/network-requester/exit-policy", tag = "services", params(OutputQuery),
    responses((status = 200, body = UsedExitPolicy)))]
pub(super) async fn exit_policy(told: State, output: Output) -> Response {
    let Some(Exit { policy, .. }) = told.description.exits().next() else {
        return output.write(&UsedExitPolicy::default());
    };
    let (rules, read) = policy.rules();
    output.write(&UsedExitPolicy {
        enabled: true,
        upstream_source: policy.upstream(),
        last_updated: read.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs()),
        policy: Some(json!(rules)),
    })
}

/// The ports that the exit policy opens, signed.
#[utoipa::path(get, path = "/exit-ports", tag = "services", params(OutputQuery),
    responses((status = 200, body = Value), Missing))]
pub(super) async fn exit_ports(told: State, output: Output) -> Response {
    let reason = "this node is no exit, or has not fetched its exit policy yet";
    told.description.exit_ports().map_or_else(|| missing(reason), |statement| output.write(&statement))
}

/// Address of the IP packet router.
#[utoipa::path(get, path = "/ip-packet-router", tag = "services", params(OutputQuery),
    responses((status = 200, body = ServiceProvider), Missing))]
pub(super) async fn ip_packet_router(told: State, output: Output) -> Response {
    provider(told.description.ip_packet_router.as_ref(), output)
}

/// Address of the VPN authenticator.
#[utoipa::path(get, path = "/authenticator", tag = "services", params(OutputQuery),
    responses((status = 200, body = ServiceProvider), Missing))]
pub(super) async fn authenticator(told: State, output: Output) -> Response {
    told.description.authenticator.map_or_else(|| missing(NO_VPN), |address| output.write(&described(&address)))
}

/// Ports and keys for VPN registration.
#[utoipa::path(get, path = "/lewes-protocol", tag = "services", params(OutputQuery),
    responses((status = 200, body = Signed<LewesDetails>), Missing))]
pub(super) async fn lewes_protocol(told: State, output: Output) -> Response {
    told.description.vpn.as_ref().map_or_else(|| missing(NO_VPN), |vpn| output.write(&vpn.lewes))
}

/// Upgrade mode status: always off, and only if the configuration names an attester.
#[utoipa::path(get, path = "/network/upgrade-mode-status", tag = "services", params(OutputQuery),
    responses((status = 200, body = Value), Missing))]
pub(super) async fn upgrade_mode_status(told: State, output: Output) -> Response {
    let Some((provider, attester)) = &told.upgrade_mode else {
        return missing("this node does not support upgrade mode");
    };
    output.write(&json!({
        "enabled": false,
        "last_queried": "1970-01-01T00:00:00Z",
        "attestation_provider": provider,
        "attester_pubkey": attester,
        "published_attestation": null,
    }))
}

/// How to reach the QUIC bridge in front of the VPN gateway.
#[utoipa::path(get, path = "/bridges/client-params", tag = "services", params(OutputQuery),
    responses((status = 200, body = BridgeParameters), Missing))]
pub(super) async fn bridges(told: State, output: Output) -> Response {
    let bridges = told.description.vpn.as_ref().and_then(|vpn| vpn.bridges.as_ref());
    bridges.map_or_else(|| missing("there are no bridges in front of this node"), |bridges| output.write(bridges))
}

/// What the operator declares about the VPN gateway, signed.
#[utoipa::path(get, path = "/gateway/declaration", tag = "services", params(OutputQuery),
    responses((status = 200, body = Signed<Declaration>), Missing))]
pub(super) async fn declaration(told: State, output: Output) -> Response {
    told.description.vpn.as_ref().map_or_else(|| missing(NO_VPN), |vpn| output.write(&vpn.declared))
}

fn provider(exit: Option<&(Recipient, Exit)>, output: Output) -> Response {
    exit.map_or_else(|| missing(NO_EXIT), |(address, _)| output.write(&described(address)))
}

fn described(address: &Recipient) -> ServiceProvider {
    ServiceProvider {
        encoded_identity_key: address.identity().to_base58_string(),
        encoded_x25519_key: address.encryption_key().to_base58_string(),
        address: address.to_string(),
    }
}

fn interfaces(told: &State) -> ClientInterfaces {
    let description = &told.description;
    let websockets = description.roles.gateway_enabled.then_some(description.websockets);
    let wireguard = description.vpn.as_ref().map(|vpn| &vpn.announced).map(|vpn| Wireguard {
        port: vpn.tunnel_port,
        tunnel_port: vpn.tunnel_port,
        metadata_port: vpn.metadata_port,
        public_key: bs58::encode(vpn.wireguard_key).into_string(),
    });
    ClientInterfaces { wireguard, mixnet_websockets: websockets }
}
