//! Our nodes behind a front that signs, announces and speaks Noise as upstream's nym-node does.
//!
//! With `NYM_UPSTREAM_LINK`, that program takes the mix port's connections. `scripts/interop` builds one of upstream's `nym-noise`.

use std::net::SocketAddr;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use localnet::{Localnet, Setup, free_port};
use nym_epochs::scores::{Hundredths, ScoresApi as _};
use nym_exits::{Exit, Policy};
use nym_net::Route;
use nym_node::{About, Config, Mode, Node, NodeKeys, Vpn};
use nym_node_requests::{Signed, SignedHostInformation};
use nym_packets::SecretKey;
use nym_sdk::mixnet::{ExitKind, MixnetClientBuilder, MixnetMessageSender};
use nym_topology::{Follower, Settings, Sources, Topology};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::process::{Child, Command};

use super::{bond_at, eventually, next_message, proxy, take_over};

struct Peer {
    id: u32,
    node: Node,
    mix_port: u16,
    /// Whether callers come from the address of a listed node. On loopback they all have one address, so the test says so.
    knows_callers: Arc<AtomicBool>,
    program: Option<Child>,
    _folder: tempfile::TempDir,
}

impl Peer {
    /// Takes the place of a node that has run ours, with its identity.
    async fn replace(network: &mut Localnet, id: u32, mode: Mode) -> Self {
        let (operator, folder) = (take_over(network, id).await, tempfile::tempdir().unwrap());
        let (identity, mix_port) = (operator.node_identity(), free_port().unwrap());
        let pem = nym_files::ED25519.private_pem(identity.as_bytes());
        std::fs::write(folder.path().join("ed25519_identity"), pem.as_bytes()).unwrap();
        let keys = NodeKeys::load_or_create(folder.path(), &mut rand::rngs::OsRng).unwrap();
        let noise = *nym_files::X25519.read_private(&folder.path().join("x25519_noise")).unwrap();
        let Sources { nym_apis, chain } = Sources::of(&network.details().unwrap()).unwrap();
        let about = About { accepted_terms: true, mix_port: Some(mix_port), ..About::default() };
        let look = std::time::Duration::from_secs(1);
        let mut config = Config { nym_apis, chain, about, look, loops_per_minute: 0, ..Config::local(mode) };
        if mode == Mode::EntryGateway {
            let policy = Policy::new("ExitPolicy reject *:*".parse().unwrap());
            config.exits = vec![Exit::network_requester(policy.clone()), Exit::ip_packet_router(policy)];
            config.vpn = Some(Vpn { is_free: true, ..Vpn::local() });
        }
        let node = Node::start(config, keys).await.unwrap();
        let http = proxy(
            format!("http://{}/", node.http_address()).parse().unwrap(),
            |request| !request.path.ends_with("/announcement") && !request.path.contains("/topology/"),
            move |path, answer| {
                if !path.ends_with("/host-information") {
                    return answer;
                }
                let mut host = serde_json::from_slice::<SignedHostInformation>(&answer).unwrap().data;
                host.keys.x25519_versioned_noise.as_mut().unwrap().supported_version = 1;
                serde_json::to_vec(&Signed::new(host, &identity)).unwrap().into()
            },
        );
        let (http, knows_callers) = (http.await, Arc::<AtomicBool>::default());
        let program = listen(mix_port, node.mixnet_address(), noise, knows_callers.clone()).await;
        bond_at(network, &operator, http.port().unwrap()).await;
        Self { id, node, mix_port, knows_callers, program, _folder: folder }
    }

    async fn know_callers(&mut self) {
        self.knows_callers.store(true, Ordering::SeqCst);
        if let Some(program) = &mut self.program {
            program.stdin.as_mut().unwrap().write_all(b"127.0.0.1\n").await.unwrap();
            confirmed(program).await;
        }
    }
}

async fn confirmed(program: &mut Child) {
    BufReader::new(program.stdout.as_mut().unwrap()).lines().next_line().await.unwrap().unwrap();
}

async fn listen(port: u16, node: SocketAddr, noise: [u8; 32], knows_callers: Arc<AtomicBool>) -> Option<Child> {
    if let Some(program) = std::env::var_os("NYM_UPSTREAM_LINK") {
        let mut command = Command::new(program);
        command.args([port.to_string(), node.to_string(), hex::encode(noise)]).kill_on_drop(true);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        confirmed(&mut child).await;
        return Some(child);
    }
    let listener = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
    tokio::spawn(async move {
        while let Ok((caller, _)) = listener.accept().await {
            tokio::spawn(relay(
                caller,
                node,
                knows_callers.load(Ordering::SeqCst).then(|| SecretKey::from_bytes(noise)),
            ));
        }
    });
    None
}

/// Insists on Noise if there is a key, and takes everything for plain frames otherwise.
async fn relay(mut caller: TcpStream, node: SocketAddr, key: Option<SecretKey>) -> Option<()> {
    let mut opener = match key {
        Some(key) => Some(nym_node_links::answer(&mut caller, &key).await.ok()?.0),
        // A Noise header is no frame.
        None if is_noise(&caller).await => return None,
        None => None,
    };
    // Our node takes plain frames only from an address that is not a node's.
    let socket = TcpSocket::new_v4().ok()?;
    socket.bind("127.0.0.5:0".parse().unwrap()).ok()?;
    let (mut onward, mut received) = (socket.connect(node).await.ok()?, Vec::new());
    while caller.read_buf(&mut received).await.ok()? > 0 {
        let mut frames = Vec::new();
        match &mut opener {
            Some(opener) => drop(received.drain(..opener.open(&received, &mut frames).ok()?)),
            None => frames.append(&mut received),
        }
        onward.write_all(&frames).await.ok()?;
    }
    Some(())
}

async fn is_noise(caller: &TcpStream) -> bool {
    let mut version = [0];
    caller.peek(&mut version).await.is_ok() && version == [1]
}

#[tokio::test(flavor = "multi_thread")]
async fn upstream_nodes_on_their_own_ports_are_measured_and_used() {
    let setup = Setup { signers: 1, nodes: Some(9), no_monitors: false, warp: true, ..Setup::default() };
    let mut network = localnet::mixing(setup).await.unwrap();
    let set = network.mixnet.rewarded_set().await.unwrap();
    let is_active = |id: &u32| set.by_role().any(|(role, nodes)| role.is_active() && nodes.contains(id));
    let idle: Vec<u32> = (1..=9).filter(|id| !is_active(id)).collect();
    assert!(idle.len() >= 2 && set.layer2.len() == 1, "{set:?}");
    let mut layer = Peer::replace(&mut network, set.layer2[0], Mode::Mixnode).await;
    let spare = Peer::replace(&mut network, idle[0], Mode::Mixnode).await;
    let mut gateway = Peer::replace(&mut network, idle[1], Mode::EntryGateway).await;
    layer.know_callers().await;
    gateway.know_callers().await;
    // So that it reads the changed bonds now, not in the next epoch.
    network.signer(1).stop().await;
    network.signer(1).start().await.unwrap();
    let details = network.details().unwrap();
    let sources = Sources::of(&details).unwrap();
    let peers = [&layer, &spare, &gateway];
    eventually("nodes and clients know the new ports", async || {
        let topology =
            Follower::new(sources.clone(), Settings::default(), &Route::direct()).unwrap().read().await.unwrap();
        let lists = |topology: &Topology| {
            let ports: Vec<_> = topology.nodes.iter().map(|node| (node.node_id, node.mix_port)).collect();
            peers.iter().all(|peer| ports.contains(&(peer.id, peer.mix_port)))
        };
        let own = network.nodes.iter().filter_map(localnet::Node::in_process);
        let mut nodes = own.chain(peers.map(|peer| &peer.node));
        let vpn = topology.nodes.iter().find(|node| node.node_id == gateway.id).and_then(|node| node.vpn.as_ref());
        lists(&topology)
            && vpn.is_some_and(|vpn| vpn.is_exit)
            && nodes.all(|node| node.topology().is_some_and(|known| lists(&known)))
    })
    .await;
    let mut first = MixnetClientBuilder::new_ephemeral()
        .network_details(details.clone().into())
        .build()
        .unwrap()
        .connect_to_mixnet()
        .await
        .unwrap();
    first.send_plain_message(*first.nym_address(), "through layer 2").await.unwrap();
    assert_eq!(next_message(&mut first).await, b"through layer 2");
    assert!(layer.node.counters().sent() > 0);
    first.disconnect().await;

    // The spare mixnode takes the monitor for a stranger.
    network.make_keys().await.unwrap();
    network.measured().await.unwrap();
    for peer in [&spare, &gateway, &layer] {
        let score = network.signers[0].api().score(peer.id).await.unwrap();
        assert_eq!(score.score, Some(Hundredths::ONE), "{score:?}");
    }

    let builder = MixnetClientBuilder::new_ephemeral().network_details(details.into());
    let builder = builder.request_gateway(bs58::encode(gateway.node.identity()).into_string());
    let mut second = builder.clone().build().unwrap().connect_to_mixnet().await.unwrap();
    second.send_plain_message(*second.nym_address(), "at a gateway without a role").await.unwrap();
    assert_eq!(next_message(&mut second).await, b"at a gateway without a role");
    let is_there = |exit: &nym_sdk::mixnet::Recipient| exit.gateway().to_bytes() == gateway.node.identity();
    let exits = second.exits(ExitKind::NetworkRequester).await;
    assert!(!exits.iter().any(is_there), "{exits:?}");
    let stranger = builder.with_entries(Default::default()).request_gateway(exits[0].gateway().to_string());
    let exits = stranger.build().unwrap().connect_to_mixnet().await.unwrap().exits(ExitKind::NetworkRequester).await;
    assert!(exits.iter().any(is_there), "{exits:?}");
    second.disconnect().await;
    network.discard().await.unwrap();
}
