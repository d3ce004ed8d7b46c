//! Exits follow the chain's list of ports.

#[allow(dead_code, reason = "other tests use the rest")]
#[path = "../../client/vpn/tests/vpnc/person.rs"]
mod person;

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use localnet::{Localnet, Node, Process, Setup, beside};
use nym_exits::{Policy, open_ports};
use nym_node::{NodeError, PolicyFollower};
use nym_sdk::DebugConfig;
use nym_sdk::mixnet::{MixnetClientBuilder, Socks5};
use nym_topology::Sources;
use nyxd_client::network_monitors::contract::msg::ExecuteMsg;
use person::{Person, soon};
use serde_json::Value;
use test_support::process::{Signal, signal};
use test_support::{eventually_within, until};
use tokio::process::Command;

const EPOCH: Duration = Duration::from_secs(20);
const TIMEOUT: Duration = Duration::from_secs(120);
const INSIDE: &str = "NYM_TEST_OWN_NETWORK";
/// Exits refuse the ranges for documentation. This address exists only in the test's namespaces.
const WEB: Ipv4Addr = Ipv4Addr::new(192, 175, 48, 2);
/// One that operators reject, one that the vote closes, and one that stays open.
const PORTS: [u16; 3] = [25, 80, 81];

async fn get(node: &Node, route: &str) -> Option<Value> {
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    http.get(format!("http://{}/api/v1/{route}", node.http_address())).send().await.ok()?.json().await.ok()
}

async fn await_statements(nodes: &[Node], ports: &str, timeout: Duration) {
    let states = async |node| get(node, "exit-ports").await.is_some_and(|signed| signed["data"]["open_ports"] == ports);
    let all_state = async || !futures::future::join_all(nodes.iter().map(&states)).await.contains(&false);
    eventually_within(timeout, "the exits to state the chain's ports", all_state).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn exits_follow_the_list_and_keep_it_without_the_chain() {
    let setup = Setup { nodes: Some(5), no_quorum: true, exit_policy_on_chain: true, ..Setup::default() };
    let network = Localnet::deploy(setup).await.unwrap();
    await_statements(&network.nodes, "1-24,26-65535", TIMEOUT).await;
    let change = ExecuteMsg::UpdateExitPolicy { open: String::new(), close: "1-21,81-65535".to_owned() };
    network.monitors_admin().execute(&change, vec![], "").await.unwrap();
    await_statements(&network.nodes, "22-24,26-80", TIMEOUT).await;
    let served = get(&network.nodes[0], "network-requester/exit-policy").await.unwrap();
    assert_eq!(served["upstream_source"], network.monitors_admin().address().as_ref());

    let folder = tempfile::tempdir().unwrap();
    let start = async |source, url: Option<&str>| {
        let policy = Policy::of_network(url.map(|url| url.parse().unwrap()));
        let begun = PolicyFollower::begin(vec![policy.clone()], Some(source), Some(folder.path()), EPOCH).await;
        begun.map(|_| open_ports([&policy]))
    };
    let source = Sources::of(&network.details().unwrap()).unwrap().chain.unwrap();
    let listed = Some(vec![22..=24, 26..=80]);
    assert_eq!(start(&source, None).await.unwrap(), listed);
    // A contract without the key, like upstream's or that of 0.4.0. The list of another contract does not count for it.
    let unlisted = nym_topology::ChainSource { monitors: Some(source.contract.clone()), ..source.clone() };
    assert!(matches!(start(&unlisted, None).await, Err(NodeError::NoExitPolicy)));
    assert_eq!(start(&unlisted, Some(source.endpoints[0].as_str())).await.unwrap(), None);

    network.discard().await.unwrap();
    assert_eq!(start(&source, None).await.unwrap(), listed);
    assert_eq!(start(&unlisted, None).await.unwrap(), None, "an outage is no answer");
}

async fn shell(script: &str) {
    let output = soon(Command::new("sh").args(["-ec", script]).output()).await.unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
}

async fn through_socks(proxy: SocketAddr) -> Vec<u16> {
    let mut reached = Vec::new();
    for port in PORTS {
        let mut curl = Command::new("curl");
        curl.args([
            "-qsS",
            "--noproxy",
            "",
            "--proxy",
            &format!("socks5h://{proxy}"),
            &format!("http://{WEB}:{port}/"),
        ]);
        reached.extend((soon(curl.output()).await.unwrap().stdout == b"hello").then_some(port));
    }
    reached
}

fn client(network: &Localnet) -> MixnetClientBuilder {
    let mut config = DebugConfig::default();
    config.traffic.disable_main_poisson_packet_distribution = true;
    config.topology.topology_refresh_rate = Duration::from_secs(1);
    let builder = MixnetClientBuilder::new_ephemeral().network_details(network.details().unwrap().into());
    builder.debug_config(config).with_entries(Default::default())
}

/// Exactly these of [`PORTS`] are reached through each node's network requester and packet router, and through the VPN.
async fn assert_reached(network: &Localnet, person: &Person, expected: &[u16]) {
    let identity = |node: &Node| bs58::encode(node.identity()).into_string();
    for (index, node) in network.nodes.iter().enumerate() {
        let requester = Socks5::new(node.exits().network_requester.to_string());
        let socks5 = Socks5 { bind_address: (Ipv4Addr::LOCALHOST, 0).into(), ..requester };
        let proxy = client(network).socks5_config(socks5).build().unwrap();
        let proxy = soon(proxy.connect_to_mixnet_via_socks5()).await.unwrap();
        assert_eq!(through_socks(proxy.local_address()).await, expected, "the requester of {}", node.name());
        proxy.disconnect().await;

        let connected = soon(client(network).build().unwrap().connect_to_mixnet()).await.unwrap();
        let tunnel = smolmix::Tunnel::builder().client(connected).ipr_address(node.exits().ip_packet_router);
        let tunnel = soon(tunnel.build()).await.unwrap();
        for port in PORTS {
            let is_reached = soon(tunnel.tcp_connect((WEB, port).into())).await.is_ok();
            assert_eq!(is_reached, expected.contains(&port), "port {port} at the router of {}", node.name());
        }
        tunnel.shutdown().await;

        // The first node is the VPN's entry.
        if index > 0 {
            let entry = identity(&network.nodes[0]);
            person.types(&format!("gateway set --entry-id {entry} --exit-id {}", identity(node))).await;
            let proxy = person.connects().await.proxy.unwrap();
            assert_eq!(through_socks(proxy).await, expected, "the VPN of {}", node.name());
            person.types("disconnect").await;
        }
    }
}

/// The packets that the packet router and the VPN have handed to the kernel.
fn kernel_packets() -> [u64; 2] {
    let devices = std::fs::read_to_string("/proc/net/dev").unwrap();
    [nym_exits::ROUTER_DEVICE, nym_exits::VPN_DEVICE].map(|name| {
        let counts = devices.lines().find_map(|line| line.trim_start().strip_prefix(name)).unwrap();
        counts.split_whitespace().nth(2).unwrap().parse().unwrap()
    })
}

/// The test starts itself once more, in namespaces of its own.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root, nft and /dev/net/tun: scripts/test processes"]
async fn a_vote_closes_a_port_at_every_exit_in_user_space_and_through_the_kernel() {
    if std::env::var_os(INSIDE).is_none() {
        let mut again = Command::new("unshare");
        again.args(["--net", "--mount", "--pid", "--mount-proc", "--kill-child"]).arg(std::env::current_exe().unwrap());
        again.args(["--ignored", "exit_policy::a_vote"]).env(INSIDE, "yes").kill_on_drop(true);
        let output = again.output().await.unwrap();
        let said = String::from_utf8_lossy(&output.stdout);
        return assert!(said.contains("ok. 1 passed"), "{said}{}", String::from_utf8_lossy(&output.stderr));
    }
    shell(&format!(
        "mount -t tmpfs tmpfs /run; ip link set lo up; ip netns add web
        ip link add wire up type veth peer name wire netns web; ip address add 192.175.48.1/24 dev wire
        ip -n web address add {WEB}/24 dev wire; ip -n web link set wire up"
    ))
    .await;
    let server = format!(
        "for (const port of {PORTS:?}) require('http').createServer((_, page) => page.end('hello')).listen(port)"
    );
    let _server = Command::new("ip").args(["netns", "exec", "web", "node", "-e", &server]).kill_on_drop(true).spawn();

    let nodes = Setup { nodes: Some(5), processes: true, exit_policy_on_chain: true, ..Setup::default() };
    let network = localnet::mixing(Setup { signers: 2, epoch: Some(EPOCH), ..nodes }).await.unwrap();
    network.make_keys().await.unwrap();
    network.hand_over(2 * EPOCH).await.unwrap();

    // Only one node can have the devices. It finds them at its next start.
    shell(concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/systemd/nym-node-forwarding start root")).await;
    let process = network.nodes[4].process().unwrap();
    let command = network.nodes[4].command().unwrap();
    signal(process.pid(), Signal::SIGTERM).unwrap();
    until(|| process.ended().is_some()).await;
    let arguments = Vec::from_iter(command[1..].iter().map(String::as_str));
    let restarted = Process::start(command[0].as_ref(), &arguments, process.log()).unwrap();
    await_statements(&network.nodes, "1-24,26-65535", TIMEOUT).await;

    let mut person = Person::new(beside("nym-vpnc").unwrap(), |_| network.env_file(), None);
    person.variables.push((nym_ticketbooks::BUY_NOW, "1".into()));
    std::fs::write(network.path("words"), network.accounts.users[0].mnemonic.to_string()).unwrap();
    let words = std::fs::File::open(network.path("words")).unwrap();
    soon(person.command("account set").stdin(words).status()).await.unwrap();
    person.types("account obtain-ticketbooks").await;
    assert_reached(&network, &person, &[80, 81]).await;

    let quorum = async |member: usize, line: &str| {
        let mut command = Command::from(localnet::command("nym-cli").unwrap());
        command.arg("-c").arg(network.env_file()).arg("quorum").args(line.split(' ')).env("HOME", network.path(""));
        let mnemonic = network.governance_key(member).mnemonic.to_string();
        let output = soon(command.env("MNEMONIC", mnemonic).output()).await.unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    let proposed = quorum(1, "propose exit-policy --close 80").await;
    assert!(proposed.contains("removes the ports 80"), "{proposed}");
    let id = network.quorum.multisig.last_governance_proposal().await.unwrap().unwrap();
    let voted = quorum(2, &format!("vote {id} yes")).await;
    assert!(voted.contains("removes the ports 80"), "{voted}");
    let early = quorum(1, &format!("execute {id}")).await;
    assert_eq!(quorum(1, "exit-policy").await.lines().next(), Some("1-65535"), "{early}");
    network.skip_delay(id).await.unwrap();
    let executed = quorum(1, &format!("execute {id}")).await;
    assert_eq!(quorum(1, "exit-policy").await.lines().next(), Some("1-79,81-65535"), "{executed}");

    await_statements(&network.nodes, "1-24,26-79,81-65535", EPOCH).await;
    let before = kernel_packets();
    assert_reached(&network, &person, &[81]).await;
    let after = kernel_packets();
    assert!(after[0] > before[0] && after[1] > before[1], "{before:?} {after:?}");
    restarted.stop().await;
    network.discard().await.unwrap();
}
