//! Opens a gateway's WebSocket over TLS as a client does: by its host name or address, and with the system's roots.

use std::error::Error;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use nym_topology::is_allowed;
use reqwest::{StatusCode, header, redirect};
use url::{Host, Url};

/// For the lookup, the handshake and the upgrade together.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Any 16 bytes will do, because the connection is not used.
const WEBSOCKET_KEY: &str = "AAAAAAAAAAAAAAAAAAAAAA==";

/// Returns why clients cannot use the port at this host of a node with the addresses `own`.
pub(crate) async fn check_wss(host: &Host, port: u16, own: &[IpAddr]) -> Result<(), String> {
    let url = Url::parse(&format!("https://{host}:{port}/")).map_err(|error| error.to_string())?;
    let opened = tokio::time::timeout(TIMEOUT, upgrade(url, own)).await;
    let opened = opened.unwrap_or_else(|_| Err(format!("no answer within {} s", TIMEOUT.as_secs())));
    opened.map_err(|reason| format!("wss://{host}:{port} fails: {reason}"))
}

/// The name may lead to a proxy elsewhere. It may lead to a private address only if that is among the node's `own`, which the
/// directory accepts in a test network alone.
async fn upgrade(url: Url, own: &[IpAddr]) -> Result<(), String> {
    let (name, port) = (url.host_str().unwrap_or_default().to_owned(), url.port_or_known_default().unwrap_or_default());
    let found = tokio::net::lookup_host(format!("{name}:{port}")).await.map_err(|error| error.to_string())?;
    let addresses: Vec<SocketAddr> =
        found.filter(|address| is_allowed(address.ip(), false) || own.contains(&address.ip())).collect();
    if addresses.is_empty() {
        return Err("the name has no public address".to_owned());
    }
    let client = nym_io::http::builder().no_proxy().redirect(redirect::Policy::none());
    let client = client.resolve_to_addrs(&name, &addresses).build().map_err(cause)?;
    let request = client
        .get(url)
        .header(header::CONNECTION, "Upgrade")
        .header(header::UPGRADE, "websocket")
        .header(header::SEC_WEBSOCKET_VERSION, "13")
        .header(header::SEC_WEBSOCKET_KEY, WEBSOCKET_KEY);
    match nym_io::http::send(request).await.map_err(cause)?.status() {
        StatusCode::SWITCHING_PROTOCOLS => Ok(()),
        status => Err(format!("the server answers {status} instead of opening a WebSocket")),
    }
}

/// Only the innermost error names a refused connection or an expired certificate.
fn cause(error: reqwest::Error) -> String {
    let mut cause: &dyn Error = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause.to_string()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use tokio::task::JoinHandle;

    use super::*;

    const LOCALHOST: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    /// A port without TLS that answers once with this status, and the first byte that it has received.
    async fn server(status: u16) -> (u16, JoinHandle<u8>) {
        let listener = TcpListener::bind((LOCALHOST, 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let serving = tokio::spawn(async move {
            let ((mut stream, _), mut request) = (listener.accept().await.unwrap(), [0; 4096]);
            assert!(stream.read(&mut request).await.unwrap() > 0);
            stream.write_all(format!("HTTP/1.1 {status} Status\r\n\r\n").as_bytes()).await.unwrap();
            request[0]
        });
        (port, serving)
    }

    #[tokio::test]
    async fn an_open_port_fails_without_tls_or_an_allowed_address() {
        const TLS_HANDSHAKE: u8 = 22;
        let ((port, first_byte), host) = (server(101).await, Host::parse("127.0.0.1").unwrap());
        for private in [&host, &Host::parse("[::1]").unwrap()] {
            assert!(check_wss(private, port, &[]).await.unwrap_err().contains("no public"), "{private}");
        }
        assert!(check_wss(&host, port, &[LOCALHOST]).await.is_err());
        assert_eq!(first_byte.await.unwrap(), TLS_HANDSHAKE);
    }

    #[tokio::test]
    async fn a_proxy_passes_only_if_it_reaches_the_gateway() {
        for (status, passes) in [(101, true), (502, false)] {
            let url = format!("http://127.0.0.1:{}/", server(status).await.0).parse().unwrap();
            assert_eq!(upgrade(url, &[LOCALHOST]).await.is_ok(), passes);
        }
    }
}
