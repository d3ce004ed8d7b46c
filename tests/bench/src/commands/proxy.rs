//! An HTTP proxy that stands for a distant line. It delays and records each request, to whichever server on this machine.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

const ROUND_TRIP: Duration = Duration::from_millis(100);

type Log = Arc<Mutex<Vec<Exchange>>>;

/// It runs until it is dropped.
pub struct Proxy {
    pub url: String,
    log: Log,
    _server: JoinSet<()>,
}

#[derive(Debug, Default, PartialEq)]
pub struct Traffic {
    pub requests: u32,
    /// The most requests of which each began after the one before was answered.
    pub in_a_row: u32,
    /// Of HTTP in both directions.
    pub bytes: u32,
}

#[derive(Clone, Copy)]
struct Exchange {
    began: Instant,
    /// When the latest part of the response came.
    answered: Option<Instant>,
    bytes: u32,
}

impl Proxy {
    pub async fn start() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let url = format!("http://{}", listener.local_addr()?);
        let log = Log::default();
        let shared = log.clone();
        let mut server = JoinSet::new();
        server.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(forward(client, shared.clone()));
            }
        });
        Ok(Self { url, log, _server: server })
    }

    pub fn traffic(&self) -> Traffic {
        summary(self.log.lock().expect("no holder panics").clone())
    }
}

/// A client keeps a connection for one server, and sends its next request only after the response.
async fn forward(mut client: TcpStream, log: Log) -> Result<()> {
    let mut request = vec![0; 1 << 20];
    let mut response = vec![0; 1 << 20];
    let length = client.peek(&mut request).await?;
    let mut server = TcpStream::connect(destination(&String::from_utf8_lossy(&request[..length]))?).await?;
    client.set_nodelay(true).and(server.set_nodelay(true))?;
    // A tunnel stands for the connection itself, and no connection is counted.
    if request.starts_with(b"CONNECT ") {
        client.read_exact(&mut request[..length]).await?;
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
    }
    let mut current: Option<usize> = None;
    loop {
        let (length, is_response) = tokio::select! {
            length = client.read(&mut request) => (length?, false),
            length = server.read(&mut response) => (length?, true),
        };
        if length == 0 {
            return Ok(());
        }
        let is_new = record(&mut log.lock().expect("no holder panics"), &mut current, length.try_into()?, is_response);
        if is_new {
            tokio::time::sleep(ROUND_TRIP).await;
        }
        match is_response {
            true => client.write_all(&response[..length]).await?,
            false => server.write_all(&request[..length]).await?,
        }
    }
}

/// Adds bytes to the connection's `current` exchange, and returns whether they begin a new one.
fn record(log: &mut Vec<Exchange>, current: &mut Option<usize>, bytes: u32, is_response: bool) -> bool {
    let Some(at) = current.filter(|at| is_response || log[*at].answered.is_none()) else {
        *current = Some(log.len());
        log.push(Exchange { began: Instant::now(), answered: None, bytes });
        return true;
    };
    log[at].bytes += bytes;
    log[at].answered = is_response.then(Instant::now);
    false
}

fn destination(request: &str) -> Result<SocketAddr> {
    let target = request.split(' ').nth(1).context("it is no request")?;
    let address: SocketAddr = target.trim_start_matches("http://").split('/').next().unwrap_or_default().parse()?;
    ensure!(address.ip().is_loopback(), "{address} is not on this machine");
    Ok(address)
}

fn summary(mut log: Vec<Exchange>) -> Traffic {
    log.sort_by_key(|exchange| exchange.answered);
    let mut traffic = Traffic::default();
    let mut row_end: Option<Instant> = None;
    for Exchange { began, answered, bytes } in log {
        traffic.requests += 1;
        traffic.bytes += bytes;
        if answered.is_some() && Some(began) >= row_end {
            traffic.in_a_row += 1;
            row_end = answered;
        }
    }
    traffic
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_that_overlap_or_were_abandoned_are_not_in_a_row() {
        let start = Instant::now();
        let at = |seconds: u64| start + Duration::from_secs(seconds);
        let spans = [(0, Some(9)), (0, Some(2)), (1, Some(3)), (2, Some(4)), (5, None), (6, Some(8))];
        let log = spans.map(|(began, answered)| Exchange { began: at(began), answered: answered.map(at), bytes: 10 });
        assert_eq!(summary(log.to_vec()), Traffic { requests: 6, in_a_row: 3, bytes: 60 });
    }
}
