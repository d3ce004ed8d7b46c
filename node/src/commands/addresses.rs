//! The node's public addresses. Those that the operator gave are kept; otherwise they follow the machine's.

use std::net::{IpAddr, UdpSocket};
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::time::Duration;

use anyhow::{bail, ensure};
use nym_exits::policy::source_addresses;
use nym_files::{read, write_public};

use super::bonding::NEEDS_IPV4;
use super::run::is_public;
use super::settings::Settings;

/// Holds the addresses that were detected last. Losing it loses nothing that the machine has.
const FILE: &str = "detected_ips.json";
const POLL_INTERVAL: Duration = Duration::from_secs(20);
/// Polls in a row that must find the same new addresses, so that a route that comes and goes restarts nothing.
const CONFIRMATIONS: u32 = 3;
const BOND_ADVICE: &str = "correct the DNS record that the bond names, or the bond itself with `nym-cli mixnet \
                           operators nymnode settings update-config --host`";

/// Finds the public addresses at which a node with certain settings is reached.
#[derive(Clone, Copy, Debug)]
pub(super) struct Detector {
    serves_ipv6: bool,
}

/// Fills in the addresses for a command that only looks at the node.
pub(super) fn fill_in(settings: &mut Settings) {
    if settings.host.public_ips.is_empty() {
        let detected = Detector::new(settings).detect();
        settings.host.public_ips = if detected.is_empty() { recorded(settings) } else { detected };
    }
}

/// Fills in and checks the addresses of a node that starts. Returns a detector if they are to follow the machine's; the caller
/// then [records](record) them.
pub(super) fn complete(settings: &mut Settings) -> anyhow::Result<Option<Detector>> {
    let (detector, is_given) = (Detector::new(settings), !settings.host.public_ips.is_empty());
    let detected = detector.detect();
    if !is_given {
        settings.host.public_ips = choose(settings, detected);
    } else if let Some(lost) = lost(&settings.host.public_ips, &detected, |ip| UdpSocket::bind((ip, 0)).is_ok()) {
        tracing::warn!(
            "this node announces {lost}, but the machine has {detected:?}: unless that address is forwarded here, \
             set host.public_ips = [] in config.toml, so that the node follows the machine's addresses"
        );
    }
    let ips = &settings.host.public_ips;
    ensure!(!ips.is_empty(), "cannot detect a public IP address: pass --public-ips; {NEEDS_IPV4}");
    if let Some(ip) = ips.iter().find(|ip| !settings.debug.testnet && !is_public(**ip)) {
        bail!("{ip} is not a public IP address: pass one with --public-ips, or --local on a test network");
    }
    Ok((!is_given).then_some(detector))
}

/// Returns once the machine has other addresses than those that are `announced`. Without a detector it never does.
pub(super) async fn changed(detector: Option<Detector>, announced: &[IpAddr]) {
    let Some(detector) = detector else { return std::future::pending().await };
    let detected = next_addresses(announced, || detector.detect()).await;
    tracing::warn!("the machine's addresses are now {detected:?}: restarting the node to announce them");
}

/// Replaces this process by a new start, and returns only if that fails. The exit policy, the relay, the VPN and the node's
/// description all depend on the addresses.
pub(super) fn restart() -> anyhow::Error {
    let mut arguments = std::env::args_os();
    let error = Command::new(arguments.next().unwrap_or_default()).args(arguments).exec();
    anyhow::Error::new(error).context("cannot restart the node with its new addresses: start it again")
}

impl Detector {
    fn new(Settings { mixnet, gateway_tasks, wireguard, lp, .. }: &Settings) -> Self {
        let ports =
            [mixnet.bind_address, gateway_tasks.ws_bind_address, wireguard.bind_address, lp.control_bind_address];
        Self { serves_ipv6: ports.iter().all(|port| port.is_ipv6()) }
    }

    fn detect(self) -> Vec<IpAddr> {
        let is_served = |ip: &IpAddr| is_public(*ip) && (ip.is_ipv4() || self.serves_ipv6);
        let interfaces = std::fs::read_to_string("/proc/net/if_inet6").unwrap_or_default();
        announced(source_addresses().filter(is_served).collect(), &interfaces)
    }
}

fn recorded(settings: &Settings) -> Vec<IpAddr> {
    let text = read(&settings.files.path(FILE)).ok().flatten();
    text.and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default()
}

/// Returns the addresses to announce. The last ones stay while there are none, as on a machine that is still booting.
fn choose(settings: &Settings, detected: Vec<IpAddr>) -> Vec<IpAddr> {
    let last = recorded(settings);
    if detected == last {
        return detected;
    }
    if detected.is_empty() {
        tracing::warn!("cannot detect a public IP address, so {last:?} stays announced: behind NAT, pass --public-ips");
        return last;
    }
    if !last.is_empty() {
        tracing::warn!("this node's addresses have changed from {last:?} to {detected:?}: {BOND_ADVICE}");
        if settings.gateway_tasks.announce_wss_port != 0 && settings.host.hostname.is_none() {
            tracing::warn!("clients cannot connect until the wss port has a certificate for the new addresses");
        }
    }
    detected
}

/// Records the addresses that were detected, for the next start.
pub(super) fn record(settings: &Settings) {
    if settings.host.public_ips == recorded(settings) {
        return;
    }
    let text = serde_json::to_vec(&settings.host.public_ips).expect("addresses are plain data");
    if let Err(error) = write_public(&settings.files.path(FILE), &text) {
        tracing::warn!(%error, "cannot record the detected addresses");
    }
}

/// A given address that the machine lacks, although it has a public one of that family. Earlier releases saved detected addresses
/// like given ones. Behind NAT nothing is detected, and nothing can be told.
fn lost(given: &[IpAddr], detected: &[IpAddr], is_own: impl Fn(IpAddr) -> bool) -> Option<IpAddr> {
    given.iter().copied().find(|ip| detected.iter().any(|other| other.is_ipv4() == ip.is_ipv4()) && !is_own(*ip))
}

async fn next_addresses(announced: &[IpAddr], mut detect: impl FnMut() -> Vec<IpAddr>) -> Vec<IpAddr> {
    let (mut last, mut polls) = (Vec::new(), 0_u32);
    while polls < CONFIRMATIONS || last.is_empty() || last == announced {
        tokio::time::sleep(POLL_INTERVAL).await;
        let detected = detect();
        polls = if detected == last { polls.saturating_add(1) } else { 1 };
        last = detected;
    }
    last
}

/// Most nodes cannot reach one that has no IPv4 address. An IPv6 address counts if Linux's list of them does not call it temporary.
fn announced(mut found: Vec<IpAddr>, interfaces: &str) -> Vec<IpAddr> {
    const TEMPORARY: u32 = 1;
    let is_stable = |bits: u128| {
        let listed = interfaces.lines().find(|line| line.starts_with(&format!("{bits:032x}")));
        let flags = listed.and_then(|line| u32::from_str_radix(line.split_whitespace().nth(4)?, 16).ok());
        flags.is_some_and(|flags| flags & TEMPORARY == 0)
    };
    let has_ipv4 = found.iter().any(IpAddr::is_ipv4);
    found.retain(|ip| if let IpAddr::V6(ip) = ip { has_ipv4 && is_stable(ip.to_bits()) } else { true });
    found
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_node::NodeFiles;

    use super::*;

    fn ips(hosts: &[u8]) -> Vec<IpAddr> {
        hosts.iter().map(|host| IpAddr::from([203, 0, 113, *host])).collect()
    }

    #[test]
    fn a_stable_ipv6_address_is_announced_beside_ipv4() {
        let interfaces =
            "20010db8000000000000000000000001 02 40 00 80 eth0\n20010db8000000000000000000000002 02 40 00 01 eth0\n";
        let [ipv4, stable, temporary]: [IpAddr; 3] =
            ["203.0.113.1", "2001:db8::1", "2001:db8::2"].map(|text| text.parse().unwrap());
        assert_eq!(announced(vec![ipv4, stable], interfaces), [ipv4, stable]);
        assert_eq!(announced(vec![ipv4, temporary], interfaces), [ipv4]);
        assert!(announced(vec![stable], interfaces).is_empty());
    }

    #[test]
    fn each_start_takes_the_machines_address_unless_one_is_given() {
        let data = tempfile::tempdir().unwrap();
        let mut settings = Settings { files: NodeFiles::new(data.path()), ..Settings::default() };
        let starts = [ips(&[]), ips(&[7]), ips(&[8]), ips(&[])].map(|detected| {
            settings.host.public_ips = choose(&settings, detected);
            record(&settings);
            settings.host.public_ips.clone()
        });
        assert_eq!(starts, [ips(&[]), ips(&[7]), ips(&[8]), ips(&[8])]);

        (settings.host.public_ips, settings.debug.testnet) = (ips(&[9]), true);
        assert!(complete(&mut settings).unwrap().is_none());
        assert_eq!(settings.host.public_ips, ips(&[9]));
    }

    #[test]
    fn a_saved_address_is_lost_if_the_machine_has_only_other_public_ones() {
        let saved = ips(&[7]);
        assert_eq!(lost(&saved, &ips(&[8]), |_| false), Some(saved[0]));
        assert_eq!(lost(&saved, &ips(&[8]), |_| true), None, "one of several");
        assert_eq!(lost(&saved, &[], |_| false), None, "behind NAT");
    }

    #[tokio::test(start_paused = true)]
    async fn a_running_node_follows_only_a_lasting_change() {
        let mut polls = [7, 7, 7, 9, 9, 7, 0, 0, 0, 0, 8, 8, 8].into_iter();
        let detect = || ips(polls.next().map(|host| Some(host).filter(|host| *host != 0)).unwrap().as_slice());
        assert_eq!(next_addresses(&ips(&[7]), detect).await, ips(&[8]));
    }
}
