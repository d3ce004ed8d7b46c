//! All but the user's machine, in the test's own namespace: gateways, a directory, a web server, DNS servers and a censor.

use std::net::{IpAddr, SocketAddr};

use axum::Router;
use axum::body::Bytes;
use axum::extract::DefaultBodyLimit;
use mixnet_rig::directory::Directory;
use mixnet_rig::vpn::{Gateways, Mint, paid_gateway, with_bridge};
use nym_exits::{Exit, Policy, Service};
use nym_netstack::dns::Query;
use nym_node::Config;
use tokio::net::{TcpListener, UdpSocket};
use tokio::process::{Child, Command};

use crate::daemon::machine::{Machine, soon};

pub const ENTRY: &str = "198.51.100.1";
const EXIT: &str = "203.0.113.1";
pub const API: &str = "192.0.2.1";
pub const FRONT: &str = "192.0.2.2";
pub const WEB: &str = "192.175.48.2";
pub const WEB6: &str = "2620:4f:8000::2";
/// A host with `tests/vpn/server.mjs`, two routers from the exit, and one in the exit's private network.
pub const FAR: [&str; 2] = ["192.31.196.2", "2620:4f:8000:2::2"];
pub const PRIVATE: [&str; 2] = ["10.1.9.2", "fd00:9::2"];
/// The exit's addresses towards them.
pub const OUTER: [&str; 2] = ["192.52.193.1", "2620:4f:8000:1::1"];
pub const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const DNS_SERVERS: [&str; 3] = ["8.8.8.8", "9.9.9.9", "192.168.1.1"];

pub struct Internet {
    pub gateways: Gateways,
    pub mint: Mint,
}

impl Internet {
    /// With a machine that has so many tickets for entries, for exits and for the mixnet.
    pub async fn start(ticket_bytes: Option<u64>, tickets: [u64; 3]) -> (Self, Machine) {
        check_isolation().await;
        Self::start_with(ticket_bytes, tickets, |_, _| {}).await
    }

    /// With an exit that accepts everything but port 25, and a second entry. Also returns the servers.
    pub async fn with_far_hosts(uses_kernel: bool) -> (Self, Machine, [Child; 3]) {
        check_isolation().await;
        let ([far, far6], [private, private6], [outer, outer6]) = (FAR, PRIVATE, OUTER);
        here(&format!(
            "sysctl -qw net.ipv6.conf.default.accept_dad=0
            for host in router far; do
                ip netns add $host; ip netns exec $host sysctl -qw net.ipv6.conf.default.accept_dad=0
            done
            ip link add wan up type veth peer name exit netns router; ip -n router link set exit up
            ip -n router link add far up type veth peer name wan netns far; ip -n far link set wan up
            for ip in {outer}/24 {outer6}/64 10.1.9.1/24 fd00:9::1/64; do ip address add $ip dev wan; done
            for ip in 192.52.193.2/24 2620:4f:8000:1::2/64 {private}/24 {private6}/64; do ip -n router address add $ip dev exit; done
            for ip in 192.31.196.1/24 2620:4f:8000:2::1/64; do ip -n router address add $ip dev far; done
            for ip in {far}/24 {far6}/64; do ip -n far address add $ip dev wan; done
            ip route add default via 192.52.193.2; ip route add 2620:4f:8000::/48 via 2620:4f:8000:1::2
            for router in 192.31.196.1 2620:4f:8000:2::1; do ip -n far route add default via $router; done
            ip netns exec router sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
            ip address add 198.52.100.1 dev lo; mkdir /run/bin; ln -s $(command -v node) /run/bin
            if {uses_kernel}; then {REPOSITORY}/deploy/systemd/nym-node-forwarding start root; fi"
        ))
        .await;
        let servers = ["ip netns exec far", "ip netns exec router", ""].map(|place| {
            let script = format!("exec {place} node {REPOSITORY}/tests/vpn/server.mjs");
            Command::new("sh").args(["-c", &script]).kill_on_drop(true).spawn().unwrap()
        });
        for host in [FAR, PRIVATE, OUTER].concat() {
            here(&format!("until bash -c ': </dev/tcp/{host}/7000'; do sleep 0.1; done 2>&1")).await;
        }
        let (internet, machine) = Self::start_with(None, [5, 5, 5], |mint, configs| {
            let policy = Policy::new("ExitPolicy reject *:25\nExitPolicy accept *:*".parse().unwrap());
            let policy = policy.on_machine(&OUTER.map(|address| address.parse().unwrap()));
            configs.push(gateway(mint, "CH", "198.52.100.1", None));
            // Only one exit can have the device.
            configs.iter_mut().filter(|_| uses_kernel).for_each(|config| config.vpn.as_mut().unwrap().policy = None);
            configs[1].vpn.as_mut().unwrap().policy = Some(policy.clone());
            let tun = uses_kernel.then(|| "nymexit0".to_owned());
            let router = nym_exits::packet_router::Settings { tun, ..Default::default() };
            configs[1].exits = vec![Exit::new(Service::IpPacketRouter(router), policy)];
            configs.iter_mut().flat_map(|config| &mut config.vpn).for_each(|vpn| vpn.uses_kernel = uses_kernel);
        })
        .await;
        (internet, machine, servers)
    }

    async fn start_with(
        ticket_bytes: Option<u64>,
        tickets: [u64; 3],
        change: impl FnOnce(&Mint, &mut Vec<Config>),
    ) -> (Self, Machine) {
        here(&format!(
            "for ip in {ENTRY} {EXIT} {API} {FRONT} {WEB} {WEB6} 8.8.8.8 9.9.9.9; do ip address add $ip dev lo; done
            sysctl -qw net.ipv4.ping_group_range='0 0'
            echo 'nameserver 8.8.8.8' >/run/resolv.conf; mount --bind /run/resolv.conf /etc/resolv.conf
            nft 'add table inet censor; add chain inet censor input {{ type filter hook input priority 0; }}'"
        ))
        .await;
        let mint = Mint::default();
        let configs = [("CH", ENTRY), ("JP", EXIT)].map(|(country, ip)| gateway(&mint, country, ip, ticket_bytes));
        let mut configs = Vec::from(configs);
        change(&mint, &mut configs);
        let configs = configs.into_iter().map(|config| with_bridge(config, 4443)).collect();
        let directory = Directory::at(([0; 4], 8000).into(), 30).await;
        let gateways = soon(Gateways::start_with(configs, directory)).await;
        let machine = Machine::new(ticket_bytes).await;
        machine.give(&mint, tickets).await;

        let echo = Router::new().fallback(async |body: Bytes| body).layer(DefaultBodyLimit::disable());
        tokio::spawn(axum::serve(TcpListener::bind("[::]:80").await.unwrap(), echo).into_future());
        for server in DNS_SERVERS {
            tokio::spawn(answer(UdpSocket::bind((server, 53)).await.unwrap()));
        }
        (Self { gateways, mint }, machine)
    }
}

/// Also gives it a `/run` of its own, and keeps the machine's resolver from being a link into that.
pub async fn check_isolation() {
    assert_eq!(here("ip -brief link | grep -v DOWN | cut -d ' ' -f 1").await, "lo", "run scripts/vpn-daemon");
    let namespace = |process| std::fs::read_link(format!("/proc/{process}/ns/mnt")).unwrap();
    assert_ne!(namespace(std::process::id()), namespace(std::os::unix::process::parent_id()), "run scripts/vpn-daemon");
    here("mount -t tmpfs tmpfs /run; [ -e /etc/resolv.conf ] || install -D /dev/null $(realpath -m /etc/resolv.conf)")
        .await;
}

/// Drops what the machine sends, if it matches.
pub async fn block(matching: &str) {
    here(&format!("nft 'add rule inet censor input iifname \"line-*\" {matching} drop'")).await;
}

pub async fn unblock() {
    here("nft flush chain inet censor input").await;
}

/// Runs a script that has to succeed, and returns its output.
pub async fn here(script: &str) -> String {
    let output = soon(Command::new("sh").args(["-ec", script]).output()).await.unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

fn gateway(mint: &Mint, country: &str, ip: &str, ticket_bytes: Option<u64>) -> Config {
    let (mut config, ip) = (paid_gateway(country, mint.tickets(), ticket_bytes), ip.parse::<IpAddr>().unwrap());
    let open = [WEB, &format!("[{WEB6}]"), "8.8.8.8", "9.9.9.9"].map(|host| format!("ExitPolicy accept {host}:*\n"));
    let (policy, vpn) = (Policy::new(open.concat().parse().unwrap()), config.vpn.as_mut().unwrap());
    let ports = [&mut config.mixnet_address, &mut config.http_address, &mut config.clients_address];
    ports.into_iter().chain([&mut vpn.tunnel_address, &mut vpn.control_address]).for_each(|at| at.set_ip(ip));
    vpn.policy = Some(policy.clone());
    config.tickets.as_mut().unwrap().enforce_zk_nyms = true;
    Config { public_ips: vec![ip], exits: vec![Exit::ip_packet_router(policy)], ..config }
}

/// Every name is the web server's, but one is the DNS server's own.
async fn answer(socket: UdpSocket) {
    let (mut buffer, own): (_, SocketAddr) = ([0; 1500], socket.local_addr().unwrap());
    while let Ok((length, asker)) = socket.recv_from(&mut buffer).await {
        let query = Query::parse(&buffer[..length]).unwrap();
        let address = if query.host() == Some("server.example.com") { own.ip() } else { WEB.parse().unwrap() };
        let _gone = socket.send_to(&query.answer(&[address]), asker).await;
    }
}
