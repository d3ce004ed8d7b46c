//! All but the user's machine, in the test's own namespace: gateways, a directory, a web server, DNS servers and a censor.

use std::net::{IpAddr, SocketAddr};

use axum::Router;
use axum::body::Bytes;
use axum::extract::DefaultBodyLimit;
use mixnet_rig::directory::Directory;
use mixnet_rig::vpn::{Gateways, Mint, paid_gateway};
use nym_exits::{Exit, Policy};
use nym_netstack::dns::Query;
use nym_node::{Config, VpnOptions};
use tokio::net::{TcpListener, UdpSocket};
use tokio::process::Command;

use crate::machine::{Machine, soon};

pub const ENTRY: &str = "198.51.100.1";
const EXIT: &str = "203.0.113.1";
pub const API: &str = "192.0.2.1";
pub const FRONT: &str = "192.0.2.2";
pub const WEB: &str = "192.175.48.2";
pub const WEB6: &str = "2620:4f:8000::2";
const DNS_SERVERS: [&str; 3] = ["8.8.8.8", "9.9.9.9", "192.168.1.1"];

pub struct Internet {
    pub gateways: Gateways,
    pub mint: Mint,
}

impl Internet {
    /// With a machine that has so many tickets for entries, for exits and for the mixnet.
    pub async fn start(ticket_bytes: Option<u64>, tickets: [u64; 3]) -> (Self, Machine) {
        check_isolation().await;
        here(&format!(
            "for ip in {ENTRY} {EXIT} {API} {FRONT} {WEB} {WEB6} 8.8.8.8 9.9.9.9; do ip address add $ip dev lo; done
            sysctl -qw net.ipv4.ping_group_range='0 0'
            echo 'nameserver 8.8.8.8' >/run/resolv.conf; mount --bind /run/resolv.conf /etc/resolv.conf
            nft 'add table inet censor; add chain inet censor input {{ type filter hook input priority 0; }}'"
        ))
        .await;
        let (mint, mut options) = (Mint::default(), VpnOptions::default());
        let configs = [("CH", ENTRY), ("JP", EXIT)].map(|(country, ip)| gateway(&mint, country, ip, ticket_bytes));
        options.bridge_address = Some(([0; 4], 4443).into());
        let directory = Directory::at(([0; 4], 8000).into(), 30).await;
        let gateways = soon(Gateways::start_with(configs.into(), directory, options)).await;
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
