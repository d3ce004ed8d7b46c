//! nginx with a file of `deploy/nginx`, on loopback. It runs without TLS.

use std::fs;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use localnet::free_port;
use reqwest::Url;
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

/// A running nginx; killed when dropped.
pub struct Nginx {
    _child: Child,
    folder: TempDir,
    pub url: Url,
}

/// What its access log says.
#[derive(Default)]
pub struct Traffic {
    pub requests: f64,
    /// Requests that the cache did not answer.
    pub passed_on: f64,
    /// In both directions, with headers.
    pub bytes: f64,
}

impl Nginx {
    /// Without the file's limits, for many clients that all have one address.
    pub async fn start(shipped: &str, upstream: &Url) -> Result<Self> {
        let lines: Vec<_> = shipped.lines().filter(|line| !line.trim().starts_with("limit_")).collect();
        Self::with_limits(&lines.join("\n"), upstream).await
    }

    /// Starts it with a shipped file, whose upstream server becomes the one at `upstream`.
    pub async fn with_limits(shipped: &str, upstream: &Url) -> Result<Self> {
        let (folder, port, unused_port) = (tempfile::tempdir()?, free_port()?, free_port()?);
        let home = folder.path().display();
        let rewrite = |line: &str| match line.trim() {
            "listen 443 ssl;" => format!("listen 127.0.0.1:{port};\n"),
            "listen 80;" => format!("listen 127.0.0.1:{unused_port};\n"),
            line if ["listen ", "ssl_", "access_log "].iter().any(|start| line.starts_with(start)) => String::new(),
            line if line.starts_with("server 127.0.0.1:") => format!("server {};\n", upstream.authority()),
            line => line.replace("/var/cache", &home.to_string()) + "\n",
        };
        let site: String = shipped.lines().map(rewrite).collect();
        let temporary =
            ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|kind| format!("{kind}_temp_path {home}/tmp;"));
        let (file, temporary) = (folder.path().join("nginx.conf"), temporary.concat());
        let config = format!(
            "daemon off; master_process off; pid {home}/pid; events {{ worker_connections 4096; }}
             http {{ log_format counted '$request_length $bytes_sent $upstream_addr'; access_log {home}/log counted;
             {temporary}\n{site} }}"
        );
        fs::write(&file, config)?;
        let mut nginx = Command::new("nginx");
        nginx.args(["-e", "stderr", "-c"]).arg(file).stdin(Stdio::null()).kill_on_drop(true);
        let (mut child, started) = (nginx.spawn().context("cannot start nginx")?, Instant::now());
        while TcpStream::connect(("127.0.0.1", port)).await.is_err() {
            ensure!(child.try_wait()?.is_none() && started.elapsed().as_secs() < 20, "nginx does not start");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Ok(Self { _child: child, folder, url: format!("http://127.0.0.1:{port}").parse()? })
    }

    /// Since the last time.
    pub async fn take_traffic(&self) -> Result<Traffic> {
        // Its one process logs a request before it accepts the next. This one is closed unanswered, and is not logged.
        let mut last = TcpStream::connect(self.url.authority()).await?;
        tokio::io::AsyncWriteExt::shutdown(&mut last).await?;
        last.readable().await?;
        let (file, mut traffic) = (self.folder.path().join("log"), Traffic::default());
        for line in fs::read_to_string(&file)?.lines() {
            let [asked, sent, upstream] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else { continue };
            traffic.requests += 1.0;
            traffic.passed_on += f64::from(upstream != "-");
            traffic.bytes += asked.parse::<f64>()? + sent.parse::<f64>()?;
        }
        fs::write(file, "")?;
        Ok(traffic)
    }
}
