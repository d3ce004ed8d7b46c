//! Points the system's resolver at the daemon: through systemd-resolved if that runs, and in `/etc/resolv.conf` unless it leads there.

mod resolved;

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;

use nym_files::{failed, read, wipe, write_private};
use nym_program::Exit;

use super::PEER;
use crate::{Error, Home, Result};

const FILE: &str = "/etc/resolv.conf";
/// In the folder: what other programs have last written there.
const BACKUP: &str = "resolv.conf.backup";
const HEADING: &str = "# Written by nym-vpnd. `nym-vpnc disconnect` or `nym-vpnd reset` restores the earlier file.";

/// Whether the file leads to the daemon. DHCP clients and NetworkManager rewrite it at any time.
pub(super) fn is_intact() -> bool {
    fs::read(FILE).is_ok_and(|content| content == own() || is_of_resolved(&content))
}

/// `is_new` says whether the device is.
pub(super) fn set(home: &Home, is_new: bool, local_bridges: &BTreeSet<String>) -> Result<()> {
    // The file comes first, because systemd-resolved may add the daemon to it.
    let written = set_file(home);
    if resolved::is_running() { resolved::set(is_new, local_bridges).and(written) } else { written }
}

/// The search domains that [`set`] has removed or is about to remove. A file that cannot be read is reported there.
pub(super) fn search_domains(home: &Home) -> Vec<String> {
    let files = [FILE.into(), home.path(BACKUP)].into_iter().filter_map(|file| fs::read(file).ok());
    files.flat_map(|content| searched(&String::from_utf8_lossy(&content))).chain(resolved::search_domains()).collect()
}

pub(super) fn restore(home: &Home) -> Result<()> {
    restore_file(home).and(resolved::restore())
}

fn set_file(home: &Home) -> Result<()> {
    let content = current()?;
    if content != own() && !is_of_resolved(&content) {
        // An empty file may be one that was being written.
        let is_torn = content.is_empty() && home.path(BACKUP).exists();
        if !is_own(&content) && !is_torn && read(&home.path(BACKUP))?.is_none_or(|backup| *backup != content) {
            write_private(&home.path(BACKUP), &content)?;
        }
        write(&own()).or_else(|error| if names_first(&content, &PEER.0.to_string()) { Ok(()) } else { Err(error) })?;
    }
    Ok(())
}

/// What another program has written since is newer than the backup, and stays.
fn restore_file(home: &Home) -> Result<()> {
    let (backup, content) = (read(&home.path(BACKUP))?, current()?);
    let Some(backup) = backup else {
        let advice = "pass the daemon's --folder, or reconnect to your network to have the file written again";
        let lost = Error::because(Exit::Other, format_args!("there is no backup of {FILE}, so DNS fails: {advice}"));
        return if is_own(&content) { Err(lost) } else { Ok(()) };
    };
    if is_own(&content) || content.is_empty() && !backup.is_empty() {
        write(&backup)?;
    }
    Ok(wipe(&home.path(BACKUP))?)
}

fn own() -> Vec<u8> {
    format!("{HEADING}\nnameserver {}\noptions edns0\n", PEER.0).into_bytes()
}

/// Also if somebody has added to it.
fn is_own(content: &[u8]) -> bool {
    content.starts_with(HEADING.as_bytes())
}

fn is_of_resolved(content: &[u8]) -> bool {
    names_first(content, "127.0.0.53") && resolved::is_running()
}

fn names_first(content: &[u8], server: &str) -> bool {
    let text = String::from_utf8_lossy(content);
    let mut servers = text.lines().filter_map(|line| line.strip_prefix("nameserver")).map(str::trim);
    servers.next() == Some(server)
}

fn searched(text: &str) -> Vec<String> {
    let lists = text.lines().filter_map(|line| line.strip_prefix("search").or_else(|| line.strip_prefix("domain")));
    lists.flat_map(str::split_whitespace).map(str::to_owned).collect()
}

fn current() -> Result<Vec<u8>> {
    match fs::read(FILE) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        content => Ok(content.map_err(failed("read", FILE.as_ref()))?),
    }
}

/// In place: the file may be a link or a mount point.
fn write(content: &[u8]) -> Result<()> {
    let written = fs::write(FILE, content).and_then(|()| fs::File::open(FILE)?.sync_all());
    let advice = format!("make {FILE} writable, or put `nameserver {}` first in it", PEER.0);
    written.map_err(|error| Error::because(Exit::Other, format_args!("cannot set DNS: {advice} ({error})")))
}
