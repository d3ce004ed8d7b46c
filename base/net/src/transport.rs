//! What all outgoing HTTP and WebSocket connections share: proxies, and URLs that are safe to print.

use std::io;
use std::sync::Arc;

use http::header::USER_AGENT;
use http::{HeaderValue, Uri};
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use hyper_util::rt::TokioIo;
use nym_io::http::tls;
use nym_io::net;
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::handshake::client::Request;
use tokio_tungstenite::{Connector, MaybeTlsStream, WebSocketStream, client_async_tls_with_config};
use tower::{Service as _, service_fn};
use url::Url;

/// An open WebSocket to a server or a gateway.
pub type WebSocket = WebSocketStream<MaybeTlsStream<net::TcpStream>>;

/// A URL without the parts that can hold a password or an API key: user, path, query and fragment.
pub fn redacted(url: &Url) -> String {
    let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
    let rest = if matches!(url.path(), "" | "/") && url.query().is_none() { "" } else { "…" };
    format!("{}://{}{port}/{rest}", url.scheme(), url.host_str().unwrap_or_default())
}

/// The last of an error's causes: the one that people can do something about.
pub fn innermost(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), innermost)
}

/// Refuses a malformed proxy variable that applies to `url`. HTTP clients would ignore it, and connect directly.
///
/// # Errors
/// What to write instead.
pub fn check_proxy(url: &Url, variable: impl Fn(&str) -> Option<String>) -> Result<(), String> {
    let Some((name, value)) = proxy_variable(url, &variable) else { return Ok(()) };
    let exempt = read_variable("NO_PROXY", &variable).unwrap_or_default();
    let any_proxy = Matcher::builder().all("http://proxy").no(exempt).build();
    let applies = url.as_str().parse::<Uri>().is_ok_and(|destination| any_proxy.intercept(&destination).is_some());
    let proxy = Url::parse(&if value.contains("://") { value } else { format!("http://{value}") });
    let schemes = ["http", "https", "socks4", "socks4a", "socks5", "socks5h"];
    if applies && !proxy.is_ok_and(|proxy| proxy.has_host() && schemes.contains(&proxy.scheme())) {
        return Err(format!("{name} is not a proxy's URL: write http://HOST:PORT or socks5h://HOST:PORT"));
    }
    Ok(())
}

/// The URL of the proxy that an HTTP client takes for `url`, with its password.
pub(crate) fn proxy_url(url: &Url) -> Option<String> {
    let variables = nym_io::environment::variables();
    Proxy::for_url(url).and(proxy_variable(url, |name| variables.get(name).cloned())).map(|(_, value)| value)
}

/// The name and value of the variable for the URL's scheme.
fn proxy_variable(url: &Url, variable: impl Fn(&str) -> Option<String>) -> Option<(&'static str, String)> {
    let own = if url.scheme() == "https" { "HTTPS_PROXY" } else { "HTTP_PROXY" };
    [own, "ALL_PROXY"].into_iter().find_map(|name| Some((name, read_variable(name, &variable)?)))
}

fn read_variable(name: &str, variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    variable(name).or_else(|| variable(&name.to_lowercase())).filter(|value| !value.is_empty())
}

/// The proxy that the environment names for one destination. WebSockets use it; HTTP clients find it by themselves.
#[derive(Debug)]
pub struct Proxy {
    proxy: Intercept,
    destination: Uri,
}

impl Proxy {
    /// `None` if connections to `host_and_port` go direct.
    pub fn for_destination(host_and_port: &str, uses_tls: bool) -> Option<Self> {
        let scheme = if uses_tls { "https" } else { "http" };
        let destination = format!("{scheme}://{host_and_port}/").parse().ok()?;
        Some(Self { proxy: Matcher::from_env().intercept(&destination)?, destination })
    }

    /// The same for a URL's host.
    pub fn for_url(url: &Url) -> Option<Self> {
        Self::for_destination(&host_and_port(url)?, matches!(url.scheme(), "https" | "wss"))
    }

    /// The proxy's host and port.
    pub fn address(&self) -> String {
        let uri = self.proxy.uri();
        let usual = if uri.scheme_str() == Some("http") { 80 } else { 1080 };
        format!("{}:{}", uri.host().unwrap_or_default(), uri.port_u16().unwrap_or(usual))
    }

    /// Turns a connection to [`Self::address`] into one to the destination.
    ///
    /// # Errors
    /// When the proxy refuses, or is neither an HTTP nor a SOCKS5 proxy.
    pub async fn tunnel(&self, stream: TcpStream) -> io::Result<TcpStream> {
        let (uri, destination, mut stream) = (self.proxy.uri().clone(), self.destination.clone(), Some(stream));
        let connector = service_fn(move |_: Uri| {
            std::future::ready(stream.take().map(TokioIo::new).ok_or(io::Error::from(io::ErrorKind::NotConnected)))
        });
        let tunnelled = match self.proxy.uri().scheme_str() {
            Some("http") => {
                let mut tunnel = Tunnel::new(uri, connector);
                if let Some(authorization) = self.proxy.basic_auth() {
                    tunnel = tunnel.with_auth(authorization.clone());
                }
                tunnel.call(destination).await.map_err(|error| error.to_string())
            }
            Some(scheme @ ("socks5" | "socks5h")) => {
                let mut socks = SocksV5::new(uri, connector).local_dns(scheme == "socks5");
                if let Some((user, password)) = self.proxy.raw_auth() {
                    socks = socks.with_auth(user.to_owned(), password.to_owned());
                }
                socks.call(destination).await.map_err(|error| error.to_string())
            }
            _ => Err("WebSockets need an http://, socks5:// or socks5h:// proxy".to_owned()),
        };
        let failed = |reason| io::Error::other(format!("the proxy at {}: {reason}", self.address()));
        tunnelled.map(TokioIo::into_inner).map_err(failed)
    }
}

/// The request that opens a WebSocket, with the `User-Agent` of HTTP requests.
pub(crate) fn websocket_request(url: &str) -> Result<Request, String> {
    let mut request = url.into_client_request().map_err(|error| error.to_string())?;
    request.headers_mut().insert(USER_AGENT, HeaderValue::from_static(nym_io::http::USER_AGENT));
    Ok(request)
}

pub(crate) async fn websocket(url: &Url) -> Result<WebSocket, String> {
    let stream = dial(url).await.map_err(|error| error.to_string())?;
    let connector = Some(Connector::Rustls(Arc::new(tls())));
    let opened = client_async_tls_with_config(websocket_request(url.as_str())?, stream, None, connector).await;
    Ok(opened.map_err(|error| error.to_string())?.0)
}

/// A TCP connection to a URL's host, through its proxy if it has one.
async fn dial(url: &Url) -> io::Result<net::TcpStream> {
    if crate::fronting::is_in_use(url) {
        return Err(io::Error::new(io::ErrorKind::Unsupported, "WebSockets are not fronted"));
    }
    match Proxy::for_url(url) {
        Some(proxy) => Ok(proxy.tunnel(connect(&proxy.address()).await?.into_system()?).await?.into()),
        None => connect(&host_and_port(url).ok_or(io::ErrorKind::InvalidInput)?).await,
    }
}

async fn connect(address: &str) -> io::Result<net::TcpStream> {
    let parts = address.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = parts.ok_or(io::ErrorKind::InvalidInput)?;
    net::TcpStream::connect(&crate::fronting::lookup(host, port).await?[..]).await
}

pub(crate) fn host_and_port(url: &Url) -> Option<String> {
    Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    #[test]
    fn a_malformed_proxy_is_refused_where_it_applies() {
        let check = |variables: &[(&str, &str)]| {
            let variable =
                |name: &str| variables.iter().find(|(set, _)| *set == name).map(|(_, value)| (*value).into());
            check_proxy(&"https://rpc.example/#trust=1".parse().unwrap(), variable)
        };
        for wrong in ["socks://proxy:1080", "http://proxy:312800", "ftp://proxy"] {
            assert!(check(&[("https_proxy", wrong)]).unwrap_err().starts_with("HTTPS_PROXY"));
            assert!(check(&[("ALL_PROXY", wrong)]).unwrap_err().starts_with("ALL_PROXY"));
            assert_eq!(check(&[("ALL_PROXY", wrong), ("NO_PROXY", "rpc.example")]), Ok(()));
            assert_eq!(check(&[("ALL_PROXY", wrong), ("HTTP_PROXY", wrong), ("HTTPS_PROXY", "proxy:3128")]), Ok(()));
        }
    }
}
