//! Points the system's resolver at the daemon: through systemd-resolved if that is in use, and otherwise in `/etc/resolv.conf`.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::process::{Command, Stdio};

use nym_keyfiles::{failed, read, wipe, write_private};
use nym_program::Exit;

use super::{DEVICE, PEER};
use crate::{Error, Home, Result};

const FILE: &str = "/etc/resolv.conf";
/// In the folder: what other programs have last written there.
const BACKUP: &str = "resolv.conf.backup";
const HEADING: &str = "# Written by nym-vpnd. `nym-vpnc disconnect` or `nym-vpnd reset` restores the earlier file.";

/// Whether the file leads to the daemon. DHCP clients and NetworkManager rewrite it at any time.
pub(super) fn is_intact() -> bool {
    fs::read(FILE).is_ok_and(|content| content == own() || is_of_resolved(&content))
}

/// systemd-resolved is only told if the device `is_new`, or if it has forgotten that.
pub(super) fn set(home: &Home, is_new: bool) -> Result<()> {
    let content = current()?;
    if is_of_resolved(&content) {
        let peer = PEER.0.to_string();
        if is_new || !resolvectl(&["dns", DEVICE])?.contains(&peer) {
            // `~.` takes all names. The settings go with the device.
            for arguments in [["dns", DEVICE, &peer], ["domain", DEVICE, "~."], ["dnsovertls", DEVICE, "no"]] {
                resolvectl(&arguments)?;
            }
            resolvectl(&["flush-caches"])?;
        }
    } else if content != own() {
        // An empty file may be one that was being written.
        let is_torn = content.is_empty() && home.path(BACKUP).exists();
        if !is_own(&content) && !is_torn {
            write_private(&home.path(BACKUP), &content)?;
        }
        write(&own())?;
    }
    Ok(())
}

/// What another program has written since is newer than the backup, and stays.
pub(super) fn restore(home: &Home) -> Result<()> {
    let (backup, content) = (read(&home.path(BACKUP))?, current()?);
    let Some(backup) = backup else {
        let advice = "pass the daemon's --folder, or reconnect to your network to have the file written again";
        let lost = Error::because(Exit::Other, format_args!("there is no backup of {FILE}, so DNS fails: {advice}"));
        return if is_own(&content) { Err(lost) } else { Ok(()) };
    };
    if is_own(&content) || content.is_empty() {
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
    let text = String::from_utf8_lossy(content);
    let mut servers = text.lines().filter_map(|line| line.strip_prefix("nameserver")).map(str::trim);
    servers.next() == Some("127.0.0.53") && Path::new("/run/systemd/resolve/io.systemd.Resolve").exists()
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
    written.map_err(|error| Error::because(Exit::Other, format_args!("cannot set DNS: make {FILE} writable ({error})")))
}

fn resolvectl(arguments: &[&str]) -> Result<String> {
    let output =
        Command::new("resolvectl").args(arguments).env("SYSTEMD_BUS_TIMEOUT", "5").stdin(Stdio::null()).output();
    let cause = match output {
        Ok(output) if output.status.success() => return Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        Err(error) => error.to_string(),
    };
    Err(Error::because(Exit::Other, format_args!("cannot set DNS: check that `resolvectl status` works ({cause})")))
}
