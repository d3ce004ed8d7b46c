//! The socket for `nym-vpnc`. Root may do everything, and the members of one group all but change the account or the network.

use std::convert::Infallible;
use std::ffi::CString;
use std::fs::{self, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::path::Path;
use std::pin::pin;

use clap::Parser;
use nix::unistd::{Gid, Group, Uid, User, getgrouplist};
use nym_files::failed;
use nym_io::accept::Acceptor;
use nym_program::{Exit, sentence};
use tokio::io::{AsyncReadExt, BufReader};
use tokio::net::unix::UCred;
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::program::Cli;
use crate::program::context::{Daemon, Output};
use crate::program::control::{Line, PATIENCE};
use crate::program::remote::{Call, LONGEST, NOT_ALLOWED, Reply};
use crate::{Error, Home, Result};

/// Commands that are served at a time.
const MOST_CALLERS: usize = 64;
/// Replies that wait for a caller.
const MOST_REPLIES: usize = 256;

pub(super) struct Listener {
    socket: UnixListener,
    /// `None` if there is no such group.
    group: Option<Gid>,
}

impl Listener {
    pub(super) fn bind(path: &Path, group: &str) -> Result<Self> {
        remove_socket(path)?;
        let socket = UnixListener::bind(path).map_err(failed("listen on", path))?;
        let gid = Group::from_name(group).map_err(io::Error::from)?.map(|group| group.gid);
        let gid = gid.filter(|gid| std::os::unix::fs::chown(path, None, Some(gid.as_raw())).is_ok());
        if gid.is_none() {
            tracing::warn!("the group {group} cannot be used, so only this user may control the daemon");
        }
        fs::set_permissions(path, Permissions::from_mode(if gid.is_some() { 0o660 } else { 0o600 }))?;
        Ok(Self { socket, group: gid })
    }

    pub(super) async fn serve(self, home: Home, daemon: Daemon) -> Infallible {
        let (mut callers, mut acceptor) = (JoinSet::new(), Acceptor::default());
        loop {
            tokio::select! {
                (stream, _) = acceptor.retry(|| self.socket.accept()), if callers.len() < MOST_CALLERS => {
                    let is_root = stream.peer_cred().ok().and_then(|caller| self.admit(caller));
                    let daemon = is_root.map(|is_caller_root| Daemon { is_caller_root, ..daemon.clone() });
                    callers.spawn_local(converse(stream, home.clone(), daemon));
                }
                Some(_) = callers.join_next() => {}
            }
        }
    }

    /// Whether a caller has root's rights; `None` if it has none.
    fn admit(&self, caller: UCred) -> Option<bool> {
        let (uid, gid) = (Uid::from_raw(caller.uid()), Gid::from_raw(caller.gid()));
        if uid.is_root() || uid == Uid::effective() {
            return Some(true);
        }
        let name = User::from_uid(uid).ok().flatten().and_then(|user| CString::new(user.name).ok());
        let groups = name.and_then(|name| getgrouplist(&name, gid).ok()).unwrap_or_else(|| vec![gid]);
        groups.contains(&self.group?).then_some(false)
    }
}

/// Leaves any other kind of file alone.
pub(super) fn remove_socket(path: &Path) -> Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.file_type().is_socket() => Ok(fs::remove_file(path).map_err(failed("remove", path))?),
        _ => Ok(()),
    }
}

/// Runs one command, for as long as its caller stays.
async fn converse(stream: UnixStream, home: Home, daemon: Option<Daemon>) -> io::Result<()> {
    let mut line = Line(BufReader::new(stream));
    let Some(daemon) = daemon else { return line.send(&ending(Err(Error::because(Exit::Other, NOT_ALLOWED)))).await };
    let call = timeout(PATIENCE, line.receive(LONGEST)).await??.ok_or(ErrorKind::UnexpectedEof)?;
    let (output, mut replies) = mpsc::channel(MOST_REPLIES);
    let mut running = pin!(run(call, home, daemon, Output::Caller(output)));
    let done = loop {
        tokio::select! {
            biased;
            Some(reply) = replies.recv() => line.send(&reply).await?,
            done = &mut running => break done,
            _ = line.0.read_u8() => return Ok(()),
        }
    };
    while let Ok(reply) = replies.try_recv() {
        line.send(&reply).await?;
    }
    line.send(&ending(done)).await
}

async fn run(Call { words, given }: Call, home: Home, daemon: Daemon, output: Output) -> Result<()> {
    // The parser's message could quote a mnemonic.
    let outdated =
        "the daemon does not know this command: restart it after an upgrade (`sudo systemctl restart nym-vpnd`)";
    let cli = Cli::try_parse_from(words).map_err(|_| Error::because(Exit::Usage, outdated))?;
    Box::pin(cli.run(home, output, given, Some(daemon))).await
}

fn ending(done: Result<()>) -> Reply {
    done.map_or_else(
        |error| Reply::Failed { reason: sentence(&error), exit_code: error.exit().number() },
        |()| Reply::Done,
    )
}
