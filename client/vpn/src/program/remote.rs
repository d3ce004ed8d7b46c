//! `nym-vpnc` as the daemon's client. It sends its command line, and the daemon runs that: one line of JSON goes there, and one
//! comes back for each reply.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use nym_files::{failed, write_private};
use nym_program::{Exit, Format};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::time::timeout;

use super::context::{Given, Output};
use super::control::{Line, PATIENCE};
use crate::{Error, Result};

pub(crate) const SOCKET: &str = "/run/nym-vpn.sock";
/// Bytes of a call or a reply. The longest has a blocklist.
pub(crate) const LONGEST: u64 = 40 << 20;

#[derive(Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) words: Vec<String>,
    pub(crate) given: Given,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reply {
    Result {
        text: String,
        json: Value,
    },
    Note(String),
    /// For the caller to write.
    File {
        path: PathBuf,
        text: String,
    },
    Failed {
        reason: String,
        exit_code: u8,
    },
    Done,
}

/// The daemon's usual socket, if it is there. A daemon that stops leaves it, so that nobody gets a mere proxy by mistake.
pub(super) fn installed() -> Option<PathBuf> {
    Some(PathBuf::from(SOCKET)).filter(|socket| socket.exists())
}

pub(super) async fn call(socket: &Path, given: Given, format: Format) -> Result<()> {
    // A command may take any time, but a daemon that works closes an empty connection at once.
    let mut empty = connect(socket).await?;
    let _closed = empty.shutdown().await;
    if timeout(PATIENCE, empty.read_u8()).await.is_err() {
        return Err(Error::because(Exit::Other, "nym-vpnd does not respond: run `sudo systemctl restart nym-vpnd`"));
    }
    let stream = connect(socket).await?;
    let (mut line, output) = (Line(BufReader::new(stream)), Output::Terminal(format));
    let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    // A daemon that refuses the caller says so, and reads nothing.
    let _refused = line.send(&Call { words, given }).await;
    loop {
        match line.receive(LONGEST).await?.ok_or_else(|| Error::because(Exit::Other, NOT_RUNNING))? {
            Reply::Done => return Ok(()),
            Reply::Failed { reason, exit_code } => return Err(Error::Reported { reason, exit_code }),
            Reply::File { path, text } => write_private(&path, text.as_bytes())?,
            reply => output.send(reply),
        }
    }
}

async fn connect(socket: &Path) -> Result<UnixStream> {
    UnixStream::connect(socket).await.map_err(|error| match error.kind() {
        ErrorKind::PermissionDenied => Error::because(Exit::Other, NOT_ALLOWED),
        ErrorKind::ConnectionRefused => Error::because(Exit::Other, NOT_RUNNING),
        ErrorKind::NotFound => {
            Error::because(Exit::Other, format_args!("there is no socket at {}: start nym-vpnd", socket.display()))
        }
        _ => failed("connect to", socket)(error).into(),
    })
}

pub(crate) const NOT_ALLOWED: &str = "you may not control nym-vpnd: join its group (`sudo usermod -aG nym-vpn $USER`, then log in \
     again), or pass --folder for a proxy of your own";
const NOT_RUNNING: &str = "nym-vpnd is not running, and traffic stays blocked if it was connected: start it with `sudo systemctl \
     start nym-vpnd`, or lift the block with `sudo nym-vpnd reset` (and its --folder, if it had one)";
