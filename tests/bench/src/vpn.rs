//! What the VPN promises. An exit is a `nym-node` of its own, and is judged by all the processor time of that process: clients,
//! entry and server, which share the machine with it, do not enter.

pub mod connecting;
mod library;
mod traffic;
mod wireguard_go;

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, Result};
use futures::{StreamExt, TryStreamExt, stream};
use library::Sending;
use mixnet_rig::directory::Directory;
use mixnet_rig::vpn::Gateway;
use nym_wireguard::Hop;
use traffic::{Entry, Server};
use wireguard_go::WireguardGo;

use crate::Options;
use crate::nym_node::Node;
use crate::row::{Goal, Row, median};

/// Ours and the peers take turns so often, and the medians count.
const ROUNDS: usize = 3;
/// Bytes of a download that is timed.
const DOWNLOAD: u64 = 200_000_000;
const CLIENTS: u16 = 500;
/// Bytes that each of them sends and gets: more than the buffers of a connection hold, so that these are really in memory.
const EXCHANGE: u64 = 300_000;

/// All rows.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let (directory, mut policy) = (Directory::start().await, tempfile::NamedTempFile::new()?);
    std::io::Write::write_all(&mut policy, b"ExitPolicy accept 127.0.0.1:*")?;
    let ports = ["entry", "wireguard", "lp-control"].map(|name| format!("--{name}-bind-address=127.0.0.1:0"));
    let policy = format!("--exit-policy={}", policy.path().display());
    let mut arguments = vec!["--mode=exit-gateway", "--wireguard-enabled", "--wireguard-free", "--log=error", &policy];
    arguments.extend(ports.iter().map(String::as_str));
    let exit = Node::start(&options.programs, &directory.url, &arguments).await?;

    let (gateway, server) = (Gateway::at(exit.addresses.http).await, Server::start(Ipv4Addr::LOCALHOST).await?);
    let mut rows = speed(options, &exit, &gateway, &server).await?;
    rows.push(crowd(&exit, &gateway, &server).await?);
    drop(exit);
    rows.push(connecting::measure(options).await?);
    // With a peer there are namespaces. The daemon changes its group, which takes the machine's own root.
    if options.peer.is_some() && std::fs::read_to_string("/proc/self/gid_map")?.contains("4294967295") {
        rows.extend(crate::lines::daemon::measure(options).await?);
    }
    Ok(rows)
}

async fn speed(options: &Options, exit: &Node, gateway: &Gateway, server: &Server) -> Result<Vec<Row>> {
    let peer = match &options.peer {
        Some(program) => Some(WireguardGo::start(program).await?),
        None => None,
    };
    let hop = register(gateway, 0).await?;
    let entry = Entry::start(peer.iter().map(|peer| peer.hop.endpoint).chain([hop.endpoint]))?;
    let path = entry.path(0, hop)?;
    let peer = peer.map(|peer| anyhow::Ok((entry.path(1, peer.hop.clone())?, peer))).transpose()?;

    let [mut ours, mut alone, mut joined, mut foreign] = [const { Vec::new() }; 4];
    for _ in 0..ROUNDS {
        ours.push(server.megabytes_per_core(&path, DOWNLOAD, || exit.processor_seconds()).await?);
        alone.push(library::megabytes_per_core(Sending::OneByOne, DOWNLOAD).await?);
        joined.push(library::megabytes_per_core(Sending::Joined, DOWNLOAD).await?);
        if let Some((path, peer)) = &peer {
            foreign.push(peer.server.megabytes_per_core(path, DOWNLOAD, || peer.processor_seconds()).await?);
        }
    }
    let (ours, foreign) = (median(ours), (!foreign.is_empty()).then(|| median(foreign)));
    let row = |peer: &str, figure| {
        Row::figure(format!("download at an exit; peer: {peer}"), ours, "MB/s/core").against_rate(figure)
    };
    Ok(vec![
        row("boringtun alone", Some(median(alone))).at_least_times(0.7),
        row("the same with our UDP", Some(median(joined))),
        row("wireguard-go", foreign).at_least_times(1.0),
    ])
}

/// The exit's memory while every client has a connection open.
async fn crowd(exit: &Node, gateway: &Gateway, server: &Server) -> Result<Row> {
    let entry = Entry::start([SocketAddr::new(gateway.control.ip(), gateway.vpn.tunnel_port)])?;
    let client = async |number| {
        let path = entry.path(number, register(gateway, number).await?)?;
        anyhow::Ok((server.exchange(&path, EXCHANGE, EXCHANGE).await?, path))
    };
    let open: Vec<_> = stream::iter(1..=CLIENTS).map(client).buffer_unordered(4).try_collect().await?;
    let work = format!("memory of an exit with {} clients, a connection each", open.len());
    Ok(Row::new(work, exit.megabytes()?, "MB", Goal::Below(500.0)))
}

/// Each client comes from an address of its own, of which a gateway takes only so many registrations.
async fn register(gateway: &Gateway, number: u16) -> Result<Hop> {
    let (peer, [high, low]) = (gateway.exit_peer(), number.to_be_bytes());
    let registered = peer.register_from([127, 1 + high, low, 1].into()).await?;
    Ok(peer.hop(registered.context("the exit asks for a ticket")?))
}
