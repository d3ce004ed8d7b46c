//! systemd-resolved. It sends names under another link's domains to that link's servers, which the firewall blocks, and then waits.
//! Those domains are removed while the daemon is connected: through the tunnel, they would tell the exit the user's provider.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};

use nix::net::if_::if_nametoindex;
use nym_files::{read, wipe, write_private};
use nym_program::Exit;

use crate::daemon::{DEVICE, PEER};
use crate::{Error, Result};

/// The domains that were removed, by link, with the name servers that identify their network. Like the links' settings, it does
/// not outlast a reboot.
const BACKUP: &str = "/run/nym-vpnd.domains.json";

pub(super) fn is_running() -> bool {
    UnixStream::connect("/run/systemd/resolve/io.systemd.Resolve").is_ok()
}

/// The device's settings are only made if it `is_new`, or if they were forgotten.
pub(super) fn set(is_new: bool, local_bridges: &BTreeSet<String>) -> Result<()> {
    let mut domains = link_domains()?;
    if domains.remove(DEVICE).is_none() || is_new {
        // `~.` takes all names. The settings go with the device.
        let peer = PEER.0.to_string();
        for arguments in [["dns", DEVICE, &peer], ["dnsovertls", DEVICE, "no"], ["domain", DEVICE, "~."]] {
            resolvectl(&arguments)?;
        }
        resolvectl(&["flush-caches"])?;
    }
    for (link, domains) in domains.into_iter().filter(|(link, _)| link != "lo" && !local_bridges.contains(link)) {
        let mut removed = removed()?;
        removed.insert(link.clone(), (domains, resolvectl(&["dns", &link])?));
        write_private(BACKUP.as_ref(), &serde_json::to_vec(&removed).map_err(std::io::Error::other)?)?;
        resolvectl(&["domain", &link, ""])?;
    }
    Ok(())
}

pub(super) fn restore() -> Result<()> {
    for (link, (domains, servers)) in removed()?.iter().filter(|_| is_running()) {
        let Ok(index) = if_nametoindex(link.as_str()) else { continue };
        // systemd-networkd would keep domains that are set here even after a new lease.
        let state = fs::read_to_string(format!("/run/systemd/netif/links/{index}")).unwrap_or_default();
        if state.lines().any(|line| line.starts_with("NETWORK_FILE=")) {
            resolvectl(&["revert", link])?;
        } else if !link_domains()?.contains_key(link) && resolvectl(&["dns", link])? == *servers {
            resolvectl(&Vec::from_iter(["domain", link].into_iter().chain(domains.iter().map(String::as_str))))?;
        }
    }
    Ok(wipe(BACKUP.as_ref())?)
}

/// Those that were removed. A domain after `~` only routes queries.
pub(super) fn search_domains() -> impl Iterator<Item = String> {
    let domains = removed().unwrap_or_default().into_values().flat_map(|(domains, _)| domains);
    domains.filter(|domain| !domain.starts_with('~'))
}

fn removed() -> Result<BTreeMap<String, (Vec<String>, String)>> {
    Ok(read(BACKUP.as_ref())?.and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default())
}

/// Of the links that have any. The output is `Link 2 (eth0): one two`, with long lists wrapped.
fn link_domains() -> Result<BTreeMap<String, Vec<String>>> {
    let listed = resolvectl(&["domain"])?;
    let links = listed.split("\nLink ").skip(1).filter_map(|entry| {
        let (link, domains) = entry.split_once('(')?.1.split_once("):")?;
        let domains: Vec<_> = domains.split_whitespace().map(str::to_owned).collect();
        (!domains.is_empty()).then(|| (link.to_owned(), domains))
    });
    Ok(links.collect())
}

fn resolvectl(arguments: &[&str]) -> Result<String> {
    // A domain comes from the network, and must not be taken for an option.
    let output = Command::new("resolvectl")
        .arg("--")
        .args(arguments)
        .env("SYSTEMD_BUS_TIMEOUT", "5")
        .stdin(Stdio::null())
        .output();
    let cause = match output {
        Ok(output) if output.status.success() => return Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        Err(error) => error.to_string(),
    };
    Err(Error::because(Exit::Other, format_args!("cannot set DNS: check that `resolvectl status` works ({cause})")))
}
