//! The observations that all servers make alike. None of them writes anything.

use std::fs::{File, TryLockError};
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;

use nym_io::http::{builder, read_body, send};
use nym_program::{Check, Verdict};
use reqwest::{Response, StatusCode};
use serde::de::DeserializeOwned;

use super::{Answer, Fact, Failure, Report};

const TIMEOUT: Duration = Duration::from_secs(5);
const MAX_BODY: usize = 64 << 10;

/// The process that serves a folder, as `doctor` finds it.
#[derive(Debug)]
pub struct Process {
    /// The first line of `doctor`.
    pub check: Check,
    /// Its own checks, if it answers.
    pub report: Option<Report>,
}

impl Process {
    /// Looks at the folder's `lock` file, and asks the health `route` at the address that the settings bind.
    pub async fn find(lock: &Path, bound: SocketAddr, route: &str) -> Self {
        let address = local_url(bound);
        let (is_locked, answer) = (is_locked(lock), ask(&format!("{address}{route}")).await);
        let report = if let Answer::Report(report) = &answer { Some(report.clone()) } else { None };
        let check = Fact::Process { is_locked, address, answer }.judge();
        Self { report: report.filter(|_| check.result == Verdict::Good), check }
    }

    /// Whether it is certain that none runs.
    pub fn is_stopped(&self) -> bool {
        self.check.result == Verdict::Bad
    }

    /// Fails if the database of a running process is gone. The process keeps writing to the deleted file, and does not notice.
    pub fn check_database(&self, file: &Path) -> Option<Check> {
        self.report.as_ref()?;
        let is_gone =
            file.metadata().map_or_else(|error| error.kind() == ErrorKind::NotFound, |found| found.len() == 0);
        let remedy = "stop the server and restore a backup, or restart it without those records";
        let detail = format!("{} is missing or empty, so nothing is stored: {remedy}", file.display());
        is_gone.then(|| Check::new("database", Verdict::Bad, detail))
    }

    /// Its ID, if it answers.
    pub fn id(&self) -> Option<u64> {
        self.report.as_ref().map(|report| report.process)
    }
}

/// The URL at which this machine reaches a bound address, with a final slash.
pub fn local_url(mut bound: SocketAddr) -> String {
    if bound.ip().is_unspecified() {
        bound.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    format!("http://{bound}/")
}

/// Asks a health route.
pub async fn ask(url: &str) -> Answer {
    match get(url, &[]).await {
        Err(failure) => Answer::Silent(failure),
        // A reverse proxy answers like this for a server that is down.
        Ok(response) if response.status().is_server_error() || response.status() == StatusCode::TOO_MANY_REQUESTS => {
            Answer::Silent(unexpected(&response))
        }
        Ok(response) => decode(response).await.map_or(Answer::Foreign, Answer::Report),
    }
}

/// A short JSON body, or `None` for any failure.
pub async fn json<T: DeserializeOwned>(url: &str) -> Option<T> {
    decode(get(url, &[]).await.ok()?).await
}

/// Opens a WebSocket over TLS as a client would, with the system's roots.
pub async fn wss(host: &str, port: u16) -> Fact {
    let upgrade = [
        ("connection", "Upgrade"),
        ("upgrade", "websocket"),
        ("sec-websocket-version", "13"),
        ("sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA=="),
    ];
    let outcome = get(&format!("https://{host}:{port}/"), &upgrade).await.and_then(|response| {
        if response.status() == StatusCode::SWITCHING_PROTOCOLS { Ok(()) } else { Err(unexpected(&response)) }
    });
    Fact::Wss { address: format!("wss://{host}:{port}"), outcome }
}

/// Whether the folder's owner can read the files in it and below `config` and `data`. Root reads them all, and so would not notice.
pub fn files(folder: &Path) -> Check {
    let owner = match folder.metadata() {
        Ok(owner) => owner,
        Err(error) => return Check::new("files", Verdict::Unknown, format_args!("{}: {error}", folder.display())),
    };
    let lacks = |path: &Path, needed| lacks_permissions(&owner, path, needed);
    // Folders, with the permissions that the owner needs for them.
    let mut parts = vec![(folder.join("data"), 0o7), (folder.join("config"), 0o5), (folder.to_owned(), 0o7)];
    let mut foreign = None;
    while foreign.is_none()
        && let Some((part, needed)) = parts.pop()
    {
        let entries: Vec<_> = part.read_dir().into_iter().flatten().flatten().collect();
        let is_folder =
            |entry: &&std::fs::DirEntry| part != folder && entry.file_type().is_ok_and(|kind| kind.is_dir());
        let folders = entries.iter().filter(is_folder).filter(|entry| entry.file_name() != "lost+found");
        parts.extend(folders.map(|entry| (entry.path(), needed)));
        let mut files = entries.iter().map(std::fs::DirEntry::path);
        foreign = if lacks(&part, needed) { Some(part) } else { files.find(|file| file.is_file() && lacks(file, 0o4)) };
    }
    Fact::Files { folder: folder.to_owned(), owner: owner.uid(), foreign }.judge()
}

/// Whether `path` is another user's, and denies the owner of a `folder` some of the `needed` permissions, such as `0o4` for reading.
pub fn lacks_permissions(folder: &std::fs::Metadata, path: &Path, needed: u32) -> bool {
    path.metadata().is_ok_and(|found| {
        let shift = if found.gid() == folder.gid() { 3 } else { 0 };
        folder.uid() != 0 && found.uid() != folder.uid() && (found.mode() >> shift) & needed != needed
    })
}

/// `None` if the file cannot be opened, as in a folder where no process has run.
fn is_locked(lock: &Path) -> Option<bool> {
    match File::open(lock).ok()?.try_lock_shared() {
        Ok(()) => Some(false),
        Err(TryLockError::WouldBlock) => Some(true),
        Err(TryLockError::Error(_)) => None,
    }
}

async fn get(url: &str, headers: &[(&str, &str)]) -> Result<Response, Failure> {
    let client = builder().no_proxy().redirect(reqwest::redirect::Policy::none()).timeout(TIMEOUT).build();
    let mut request = client.map_err(failure)?.get(url);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    send(request).await.map_err(failure)
}

async fn decode<T: DeserializeOwned>(response: Response) -> Option<T> {
    serde_json::from_slice(&read_body(response, MAX_BODY).await.ok()?).ok()
}

fn failure(error: reqwest::Error) -> Failure {
    let mut innermost: &dyn std::error::Error = &error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }
    Failure { reason: innermost.to_string(), is_timeout: error.is_timeout() }
}

fn unexpected(response: &Response) -> Failure {
    Failure { reason: format!("HTTP status {}", response.status()), is_timeout: false }
}
