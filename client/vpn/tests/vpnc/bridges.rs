//! Upstream's bridge at either end. `scripts/interop` builds it.

use std::process::Stdio;

use mixnet_rig::directory::ask;
use mixnet_rig::vpn::{gateway, with_bridge};
use nym_wireguard::{Health, Kind, Path};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

use crate::vpnc::person::{download, server, soon};
use crate::vpnc::{ENTRY, world};

/// With the line that it prints.
async fn upstream(role: &str, argument: &str) -> (Child, String) {
    let mut command = Command::new(std::env::var_os("NYM_UPSTREAM_BRIDGE").unwrap());
    let mut child = command.args([role, argument]).stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let line = soon(BufReader::new(child.stdout.as_mut().unwrap()).lines().next_line()).await.unwrap().unwrap();
    (child, line)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs upstream's bridge"]
async fn our_client_uses_upstreams_bridge() {
    let mut configs = ["CH", "JP"].map(gateway);
    let (mut bridge, parameters) =
        upstream("server", &configs[ENTRY].vpn.as_ref().unwrap().tunnel_address.to_string()).await;
    for vpn in configs.iter_mut().flat_map(|config| &mut config.vpn) {
        vpn.external_bridge = Some(serde_json::from_str(&parameters).unwrap());
    }
    let (_gateways, person) = world(configs.into(), None).await;
    person.types("tunnel set --ct on").await;
    assert_eq!(download(&person.connects().await, server().await, 2_000_000).await.0, 2_000_000);
    bridge.kill().await.unwrap();
    person.sees(|status| status.to_string().contains("QUIC")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs upstream's bridge"]
async fn upstreams_client_uses_our_bridge() {
    let configs = ["CH", "JP"].map(|country| with_bridge(gateway(country), 0));
    let (gateways, _person) = world(configs.into(), None).await;
    let parameters: serde_json::Value = ask(gateways.configs[ENTRY].http_address, "bridges/client-params").await;
    let (_forwarder, address) = upstream("client", &parameters.to_string()).await;
    let peers = [gateways.described[0].entry_peer(), gateways.described[1].exit_peer()];
    let mut entry = peers[0].hop(peers[0].register_from([127, 0, 0, 1].into()).await.unwrap().unwrap());
    let exit = peers[1].hop(peers[1].register_from([127, 0, 0, 1].into()).await.unwrap().unwrap());
    entry.endpoint = address.parse().unwrap();
    let path = Path::start(entry, exit, Default::default()).unwrap();
    assert_eq!(soon(path.up()).await, Ok::<_, Kind>(()));
    soon(path.tcp_connect(([127, 0, 0, 1], server().await).into())).await.unwrap();
    assert_eq!(*path.health().borrow(), Health::Up);
}
