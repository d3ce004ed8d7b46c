//! A web server, and `curl`.

use anyhow::{Result, ensure};
use axum::Router;
use axum::extract::Path;
use axum::routing::get;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::line::User;
use super::network::IPV4;

pub struct WebServer {
    port: u16,
    _server: JoinSet<std::io::Result<()>>,
}

impl WebServer {
    pub async fn start() -> Result<Self> {
        let (listener, mut server) = (TcpListener::bind("[::]:0").await?, JoinSet::new());
        let (port, router) =
            (listener.local_addr()?.port(), Router::new().route("/{bytes}", get(async |Path(bytes)| page(bytes))));
        server.spawn(axum::serve(listener, router).into_future());
        Ok(Self { port, _server: server })
    }

    pub fn url(&self, bytes: u32) -> String {
        format!("http://{IPV4}:{}/{bytes}", self.port)
    }

    /// Seconds from the first connection to the last byte.
    pub async fn fetch(&self, user: &User, proxy: &str, bytes: u32) -> Result<f64> {
        let mut curl = user.command("curl".as_ref());
        curl.args(["-sS", "--max-time", "120", "--proxy", proxy, "--write-out", "%{stderr}%{time_total}"]);
        let output = curl.arg(self.url(bytes)).output().await?;
        let said = String::from_utf8(output.stderr)?;
        ensure!(output.status.success(), "{said}");
        ensure!(output.stdout == page(bytes), "{} bytes came, and they are others", output.stdout.len());
        Ok(said.parse()?)
    }
}

/// Every place has a number of its own.
pub fn page(bytes: u32) -> Vec<u8> {
    (0..bytes / 4).flat_map(u32::to_le_bytes).collect()
}
