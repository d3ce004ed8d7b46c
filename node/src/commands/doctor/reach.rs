//! Whether the network reaches this very process: at the bonded address, and at its other ports.

use std::net::SocketAddr;
use std::time::Duration;

use nym_api_requests::NymApiClient;
use nym_api_requests::directory::{CheckedPort, PortCheckRequest, PortPurpose};
use nym_io::net::TcpStream;
use nym_net::Route;
use nym_node::unix_time;
use nym_program::{Check, Verdict};
use nym_server::health::{Cause, Fact, Report};
use tokio::time::timeout;

use super::{Checks, Node, addresses};
use crate::commands::settings::Settings;

/// For a connection to this machine.
const TIMEOUT: Duration = Duration::from_secs(3);

/// `asked` is the result of the request to fetch the node's description, which a nym-api takes once a minute. A node that is not
/// listed uses up that limit itself, and so has the result in its `report`.
pub(super) fn judge_reachable(url: &str, asked: Option<Result<(), String>>, report: Option<&Report>) -> Check {
    match asked {
        Some(Ok(())) => Check::new("reachable", Verdict::Good, format_args!("{url} fetched this node's description")),
        Some(Err(reason)) => {
            Cause::Unreachable.check(format_args!("{url} cannot fetch this node's description ({reason})"))
        }
        None if report.is_some_and(|report| report.has(Cause::Unreachable)) => {
            Fact::Cause(Cause::Unreachable, Some(true)).judge()
        }
        None => {
            Check::new("reachable", Verdict::Unknown, format_args!("{url} tests this once a minute: try again later"))
        }
    }
}

/// Tests the ports from outside, or else from here.
pub(super) async fn check_ports(node: &Node, checks: &mut Checks) {
    let Node { settings, key, .. } = node;
    let has_moved = addresses::has_moved(node).await;
    let advice = if has_moved { "correct host.public_ips" } else { "open the port in the firewall and router" };
    let mut refusal = "no nym-api is configured".to_owned();
    // Upstream's nym-apis do not do this.
    for url in &settings.mixnet.nym_api_urls {
        let request = PortCheckRequest::sign(key, unix_time().cast_signed());
        let Ok(api) = NymApiClient::new(url.clone(), &Route::direct()) else { continue };
        match api.check_ports(&request).await {
            Ok(ports) => {
                let url = nyxd_client::redacted(url);
                return ports.into_iter().for_each(|port| report_port(&url, port, advice, checks));
            }
            Err(error) => refusal = error.to_string(),
        }
    }
    checks.unknown("ports", format!("not tested from outside: {refusal}"));
    let (mixnet, gateway) = (&settings.mixnet, &settings.gateway_tasks);
    try_from_here(settings, "packets", announced(mixnet.announce_port, mixnet.bind_address), checks).await;
    if settings.modes.entry {
        try_from_here(settings, "clients", announced(gateway.announce_ws_port, gateway.ws_bind_address), checks).await;
    }
}

pub(super) async fn check_vpn(Node { settings, process, .. }: &Node, checks: &mut Checks) {
    let Settings { wireguard, lp, host, modes, .. } = settings;
    let role = if modes.exit { "entry and exit" } else { "entry" };
    let price = if wireguard.free { "free" } else { "paid with tickets" };
    let port = announced(wireguard.announced_tunnel_port, wireguard.bind_address);
    // WireGuard answers no stranger.
    let found = format!("{role}, {price}; UDP port {port} cannot be tested, so check that the firewall allows it");
    match (settings.vpn(), &host.location) {
        (Err(error), _) => checks.bad("vpn", error),
        (Ok(_), None) => checks.doubtful("vpn", format!("{found}. Clients choose by country: set host.location")),
        (Ok(_), Some(_)) => checks.unknown("vpn", found),
    }
    if !process.is_stopped() {
        try_from_here(settings, "lp", announced(lp.announce_control_port, lp.control_bind_address), checks).await;
    }
}

fn report_port(url: &str, CheckedPort { purpose, address, failure }: CheckedPort, advice: &str, checks: &mut Checks) {
    let name = match purpose {
        PortPurpose::Packets => "packets",
        PortPurpose::Clients => "clients",
    };
    let Some(failure) = failure else { return checks.good(name, format!("{url} reaches {address}")) };
    let found = format!("{url} does not reach {address}: {failure}; {advice}, and retry in 30 s");
    if address.is_ipv6() {
        checks.doubtful(name, format!("{found} (or the nym-api has no IPv6)"));
    } else {
        checks.bad(name, found);
    }
}

fn announced(announced: u16, bound: SocketAddr) -> u16 {
    if announced == 0 { bound.port() } else { announced }
}

async fn try_from_here(settings: &Settings, name: &'static str, port: u16, checks: &mut Checks) {
    let Some(ip) = settings.host.public_ips.first() else { return checks.unknown(name, "its address is not known") };
    let address = SocketAddr::new(*ip, port);
    match timeout(TIMEOUT, TcpStream::connect(address)).await {
        Ok(Ok(_)) => checks.unknown(
            name,
            format!("{address} is reachable from this machine; not tested from outside, so check the firewall"),
        ),
        Ok(Err(error)) => checks.bad(
            name,
            format!("{address} is not reachable from this machine: {error}; announce the port that the node binds"),
        ),
        Err(_) => checks.unknown(
            name,
            format!("connecting to {address} from this machine timed out, which is normal behind some NAT routers"),
        ),
    }
}

#[cfg(test)]
mod tests {
    use nym_server::health::Live;

    use super::*;

    #[test]
    fn a_request_that_came_too_soon_proves_nothing() {
        for (asked, is_closed, result) in [
            (Some(Ok(())), None, Verdict::Good),
            (Some(Err("connection refused".to_owned())), None, Verdict::Bad),
            (None, Some(true), Verdict::Bad),
            (None, Some(false), Verdict::Unknown),
            (None, None, Verdict::Unknown),
        ] {
            let live = Live::default();
            live.observe(&Fact::Cause(Cause::Unreachable, is_closed));
            let check = judge_reachable("api", asked, Some(&live.report()));
            assert_eq!(
                (check.result, check.detail.contains("firewall")),
                (result, result == Verdict::Bad),
                "{check:?}"
            );
        }
    }
}
