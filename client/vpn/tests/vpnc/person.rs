//! Somebody at a terminal, and a server that they fetch from. `tests/e2e` has this file, too.

use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{Path as Segment, Request};
use axum::routing::get;
use nym_vpnc::gateways::{Choice, Wish};
use nym_vpnc::{Home, Kind, ProxySettings, Settings, State, Status, ticket_type};
use serde_json::Value;
pub use test_support::in_time as soon;
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;
use tokio::process::Command;

/// What downloads are made of.
pub const BLOCK: u64 = 10_000;

/// Their client in the background ends when its folder is dropped.
pub struct Person {
    pub home: Home,
    /// For every command.
    pub variables: Vec<(&'static str, PathBuf)>,
    program: PathBuf,
    _folder: tempfile::TempDir,
}

impl Person {
    /// Wants an entry in CH, an exit in JP, and any port.
    pub fn new(program: PathBuf, env_file: impl FnOnce(&Path) -> PathBuf, ticket_bytes: Option<u64>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let [entry, exit] = ["CH", "JP"].map(|country| Wish::Country(country.to_owned()));
        let (home, gateways) = (Home::open(folder.path()).unwrap(), Choice { entry, exit, allow_related: false });
        let (env_file, proxy) =
            (Some(env_file(folder.path())), ProxySettings { enabled: true, listen: ([127, 0, 0, 1], 0).into() });
        home.store(&Settings { env_file, ticket_bytes, gateways, proxy, ..Settings::default() }).unwrap();
        let variables = vec![("NYM_VPNC_FOLDER", home.path("")), ("HOME", home.path(""))];
        Self { variables, home, program, _folder: folder }
    }

    pub fn command(&self, line: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.args(line.split(' ')).args(["-o", "json"]).env_clear().envs(self.variables.clone());
        command.current_dir(self.home.path("")).stdin(Stdio::null()).stdout(Stdio::null()).kill_on_drop(true);
        command
    }

    pub async fn types(&self, line: &str) -> Value {
        let output = soon(self.command(line).output()).await.unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    pub async fn fails(&self, line: &str, code: i32, says: &str) {
        let output = soon(self.command(line).output()).await.unwrap();
        let is_said = String::from_utf8_lossy(&output.stderr).contains(says);
        assert!(output.status.code() == Some(code) && is_said, "{line}: {output:?}");
    }

    pub async fn connects(&self) -> Status {
        serde_json::from_value(self.types("connect --wait --timeout 110").await).unwrap()
    }

    pub async fn sees(&self, is_so: impl Fn(&Status) -> bool) -> Status {
        soon(async {
            loop {
                let status = serde_json::from_value(self.types("status").await).unwrap();
                if is_so(&status) {
                    return status;
                }
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        })
        .await
    }

    /// Tickets for entries, and for exits.
    pub async fn left(&self) -> [u64; 2] {
        let summary = self.types("account summary").await;
        [Kind::Entry, Kind::Exit].map(|kind| {
            let books = summary["ticketbooks"].as_array().unwrap().iter();
            books
                .filter(|book| book["type"] == ticket_type(kind).name())
                .map(|book| book["tickets_left"].as_u64().unwrap())
                .sum()
        })
    }

    /// Asks for a page until one comes: whatever was broken has healed by itself.
    pub async fn gets_through(&self, port: u16) -> Status {
        soon(async {
            loop {
                let status = self.sees(|status| matches!(status.state, State::Connected { .. })).await;
                if download(&status, port, BLOCK).await.0 == BLOCK {
                    return status;
                }
            }
        })
        .await
    }
}

impl Drop for Person {
    #[allow(clippy::print_stderr, reason = "shown if the test fails")]
    fn drop(&mut self) {
        eprintln!("{}", std::fs::read_to_string(self.home.path("nym-vpnc.log")).unwrap_or_default());
    }
}

/// Starts a server whose `/bytes/N` are numbered blocks, and which answers all else with the request. Returns its port.
pub async fn server() -> u16 {
    let bytes = async |Segment(bytes): Segment<u64>| {
        Body::from_stream(futures::stream::iter((0..bytes / BLOCK).map(|number| std::io::Result::Ok(block(number)))))
    };
    let echo = async |request: Request| {
        let (head, body) = request.into_parts();
        format!(
            "{} {} {:?} {:?}\n",
            head.method,
            head.uri,
            head.headers,
            axum::body::to_bytes(body, 100).await.unwrap()
        )
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(axum::serve(listener, Router::new().route("/bytes/{bytes}", get(bytes)).fallback(echo)).into_future());
    port
}

pub fn curl(status: &Status, scheme: &str, arguments: &str) -> Command {
    let mut curl = Command::new("curl");
    curl.args(["-qsS", "--noproxy", "", "--proxy", &format!("{scheme}://{}", status.proxy.unwrap())]);
    curl.args(arguments.split(' ')).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    curl
}

/// The bytes that have come, each as it was sent, and how curl has ended.
pub async fn download(status: &Status, port: u16, bytes: u64) -> (u64, Output) {
    let mut curl =
        curl(status, "socks5h", &format!("--max-time 1200 http://localhost:{port}/bytes/{bytes}")).spawn().unwrap();
    let (mut page, mut got, mut blocks) = (curl.stdout.take().unwrap(), block(0).to_vec(), 0);
    while soon(page.read_exact(&mut got)).await.is_ok() {
        assert!(got == block(blocks), "block {blocks} is another");
        blocks += 1;
    }
    (blocks * BLOCK, soon(curl.wait_with_output()).await.unwrap())
}

/// Tickets that entry and exit have got.
pub fn tickets(status: &Status) -> [u64; 2] {
    [&status.entry, &status.exit].map(|hop| hop.as_ref().map_or(0, |hop| hop.tickets))
}

fn block(number: u64) -> Bytes {
    number.to_be_bytes().repeat((BLOCK / 8).try_into().unwrap()).into()
}
