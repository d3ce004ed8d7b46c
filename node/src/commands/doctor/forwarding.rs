//! Whether an exit forwards packets in user space or through the kernel, and whether the kernel passes them on.

use nym_exits::policy::source_addresses;
use nym_exits::{ROUTER_DEVICE, VPN_DEVICE};

use super::Checks;
use crate::commands::exits::{Kind, device_packets};
use crate::commands::settings::Settings;

const NAME: &str = "forwarding";
const RESTART: &str = "run `systemctl restart nym-node-forwarding`";
/// Clients' packets for each response. With more, a firewall probably drops them.
const MAX_UNANSWERED: u64 = 100;

pub(super) async fn report(settings: &Settings, checks: &mut Checks) {
    let Settings { modes, service_providers: providers, .. } = settings;
    if let Some(conflict) = settings.nat_conflict(&settings.vpn_options().unwrap_or_else(|_| nym_node::Vpn::local())) {
        return checks.bad(NAME, conflict);
    }
    if providers.runs(Kind::IpPacketRouter, modes.exit) {
        match &providers.ip_packet_router.tun {
            Some(own) if device_packets(own).is_none() => checks.bad(NAME, format!("the device {own} is missing")),
            own => report_path("the packet router", own.as_deref().unwrap_or(ROUTER_DEVICE), checks).await,
        }
    }
    if settings.is_vpn_exit() {
        report_path("the VPN", VPN_DEVICE, checks).await;
    }
}

async fn report_path(service: &str, device: &str, checks: &mut Checks) {
    let Some((sent, received)) = device_packets(device) else {
        let advice = "`systemctl enable --now nym-node-forwarding` moves it to the kernel, which serves clients better";
        return checks.good(NAME, format!("{service} forwards in user space; {advice}"));
    };
    let setting = |name: &str| number(&format!("/proc/sys/net/{name}"));
    let has_ipv6 = source_addresses().any(|address| address.is_ipv6());
    let flows = setting("netfilter/nf_conntrack_count").zip(setting("netfilter/nf_conntrack_max"));
    let found = format!("{service} forwards through the kernel ({device}; {sent} packets out, {received} in)");
    if setting("ipv4/ip_forward") == Some(0) || has_ipv6 && setting("ipv6/conf/all/forwarding") == Some(0) {
        checks.bad(NAME, format!("{found}, but IP forwarding is off: {RESTART}"));
    } else if number(&format!("/sys/class/net/{device}/carrier")) != Some(1) {
        let advice = "it does from the node's next start, provided that the node's user may open /dev/net/tun";
        checks.doubtful(NAME, format!("{service} does not use {device} yet: {advice}"));
    } else if sent > MAX_UNANSWERED * (received + 1) || is_unanswered(device, (sent, received)).await {
        checks.bad(NAME, format!("{found}, but gets no responses: let your firewall forward them, and {RESTART}"));
    } else if flows.is_some_and(|(count, max)| count > max / 4 * 3) {
        checks
            .doubtful(NAME, format!("{found}, whose flow table is nearly full: raise net.netfilter.nf_conntrack_max"));
    } else {
        checks.good(NAME, found);
    }
}

/// Whether clients get no responses now, given the counts so far.
async fn is_unanswered(device: &str, (sent, received): (u64, u64)) -> bool {
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    device_packets(device).is_some_and(|now| now.0 > sent + 10 && now.1 == received)
}

fn number(file: &str) -> Option<u64> {
    std::fs::read_to_string(file).ok()?.trim().parse().ok()
}
