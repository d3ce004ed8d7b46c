//! The steady rate of one TCP connection, as the receiver counts it.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::time::{Instant, timeout, timeout_at};

use super::line::{Line, User};
use super::network::{IPV4, IPV6};

/// Slow start and the search for the MTU are not counted.
const WARM_UP: Duration = Duration::from_secs(6);
/// It is longer than any window.
const PATTERN_LENGTH: u32 = 20_000_000;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy)]
pub enum Route<'a> {
    Direct,
    Device,
    Proxy(&'a str),
}

/// Mbit/s down and up.
pub async fn rates(user: &User, line: &Line, route: Route<'_>) -> Result<[f64; 2]> {
    // Under random loss, the rate depends on when the losses fall.
    let duration = Duration::from_secs(if line.loss > 0.0 { 45 } else { 12 });
    Ok([rate(user, route, false, duration).await?, rate(user, route, true, duration).await?])
}

async fn rate(user: &User, route: Route<'_>, is_upload: bool, duration: Duration) -> Result<f64> {
    let listener = TcpListener::bind("[::]:0").await?;
    let host = if user.is_ipv6 && matches!(route, Route::Direct) { format!("[{IPV6}]") } else { IPV4.to_owned() };
    let mut curl = user.command("curl".as_ref());
    curl.args(["-sN", "-H", "Expect:", &format!("http://{host}:{}/", listener.local_addr()?.port())]);
    if let Route::Proxy(proxy) = route {
        curl.args(["--socks5", proxy]);
    }
    if is_upload {
        curl.args(["--upload-file", "-"]).stdin(std::fs::File::open("/dev/zero")?);
    }
    let mut curl = curl.stdout(Stdio::piped()).spawn()?;
    let (mut server, _) = timeout(CONNECT_TIMEOUT, listener.accept()).await.context("curl does not connect")??;
    if is_upload {
        return count(server, None, duration).await;
    }
    server.write_all(b"HTTP/1.0 200 OK\r\n\r\n").await?;
    let pattern = super::web::page(PATTERN_LENGTH);
    let sending = async { while server.write_all(&pattern).await.is_ok() {} };
    tokio::select! {
        rate = count(curl.stdout.take().context("no output")?, Some(&pattern), duration) => rate,
        () = sending => anyhow::bail!("the download has ended"),
    }
}

/// Fails unless the data repeats the pattern, if one is given.
async fn count(mut stream: impl AsyncRead + Unpin, pattern: Option<&[u8]>, duration: Duration) -> Result<f64> {
    let mut expected = pattern.unwrap_or_default().iter().cycle();
    let (mut buffer, mut bytes) = (vec![0; 1 << 16], 0);
    for period in [WARM_UP, duration] {
        let end = Instant::now() + period;
        bytes = 0;
        while let Ok(read) = timeout_at(end, stream.read(&mut buffer)).await {
            let data = &buffer[..read?];
            ensure!(!data.is_empty(), "the transfer has ended");
            ensure!(data.iter().zip(&mut expected).all(|(byte, expected)| byte == expected), "the data is corrupted");
            bytes += u32::try_from(data.len())?;
        }
    }
    Ok(super::megabits(bytes, duration.as_secs_f64()))
}
