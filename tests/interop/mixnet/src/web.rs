//! A web server with one page, and `curl`, which fetches it through a proxy.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;

/// It serves as long as the runtime runs.
pub struct WebServer {
    url: String,
    page: Arc<[u8]>,
}

/// How long a page took, from the connection to the proxy on.
pub struct Download {
    /// Until the answer began.
    pub first_byte: Duration,
    /// Until it was complete.
    pub whole: Duration,
}

impl WebServer {
    /// With a page of so many bytes, in which every place has a number of its own.
    pub async fn start(bytes: usize) -> Result<Self> {
        let page: Arc<[u8]> = (0u32..).flat_map(u32::to_le_bytes).take(bytes).collect();
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let server = Self { url: format!("http://localhost:{}/", listener.local_addr()?.port()), page: page.clone() };
        tokio::spawn(async move {
            while let Ok((connection, _)) = listener.accept().await {
                tokio::spawn(answer(connection, page.clone()));
            }
        });
        Ok(server)
    }

    /// Fetches the page through the proxy with this URL, and compares it.
    pub async fn fetch(&self, proxy: &str) -> Result<Download> {
        let mut curl = Command::new("curl");
        // The environment may exempt this machine from proxies.
        curl.args(["-sS", "--max-time", "600", "--noproxy", "", "--proxy", proxy, &self.url]);
        curl.args(["--write-out", "%{stderr}%{time_starttransfer} %{time_total}"]).env("LC_ALL", "C");
        let output = curl.output().await.context("cannot start curl")?;
        let said = String::from_utf8(output.stderr)?;
        ensure!(output.status.success(), "{said}");
        ensure!(output.stdout == *self.page, "{} bytes came, and they are others", output.stdout.len());
        let (first_byte, whole) = said.split_once(' ').context("curl names no times")?;
        let seconds = |text: &str| text.parse().map(Duration::from_secs_f64);
        Ok(Download { first_byte: seconds(first_byte)?, whole: seconds(whole)? })
    }
}

async fn answer(mut connection: TcpStream, page: Arc<[u8]>) -> Result<()> {
    let mut request = BufReader::new(&mut connection).lines();
    while request.next_line().await?.is_some_and(|line| !line.is_empty()) {}
    let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", page.len());
    Ok(connection.write_all(&[head.as_bytes(), &page].concat()).await?)
}
