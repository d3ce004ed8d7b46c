//! The HTTP proxy: `CONNECT`, and requests for whole `http://` URLs (RFC 9110, 7.6 and 9.3.6).

use std::convert::Infallible;
use std::io::{self, ErrorKind};

use http_body_util::Either;
use hyper::body::Incoming;
use hyper::header::{CONNECTION, HOST, HeaderMap};
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode, client, server};
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use super::{PATIENCE, Server, Tunnel, carry};

/// Headers that are meant for the next hop alone, beside those that `Connection` names.
const OF_THIS_HOP: [&str; 6] = ["connection", "keep-alive", "proxy-authorization", "proxy-connection", "te", "upgrade"];

type Answer = Response<Either<Incoming, String>>;

/// What outlasts a request.
struct Connection {
    tunnel: Tunnel,
    /// Where `CONNECT` has led.
    connected: Mutex<Option<(hyper::upgrade::OnUpgrade, Server)>>,
    /// Carries the bodies of the latest request.
    carrier: Mutex<JoinSet<hyper::Result<()>>>,
}

pub(super) async fn serve(socket: TcpStream, tunnel: Tunnel) -> io::Result<()> {
    let connection = &Connection { tunnel, connected: Mutex::default(), carrier: Mutex::default() };
    let service = service_fn(|request| async move {
        Ok::<_, Infallible>(connection.answer(request).await.unwrap_or_else(|error| refusal(&error)))
    });
    let mut server = server::conn::http1::Builder::new();
    server.timer(TokioTimer::new()).header_read_timeout(PATIENCE).preserve_header_case(true).auto_date_header(false);
    server.serve_connection(TokioIo::new(socket), service).with_upgrades().await.map_err(io::Error::other)?;

    let Some((upgrade, mut server)) = connection.connected.lock().take() else { return Ok(()) };
    let upgraded = upgrade.await.map_err(io::Error::other)?;
    let parts = upgraded.downcast::<TokioIo<TcpStream>>().expect("that is what was served");
    server.write_all(&parts.read_buf).await?;
    carry(parts.io.into_inner(), server).await
}

impl Connection {
    async fn answer(&self, mut request: Request<Incoming>) -> io::Result<Answer> {
        let (url, is_connect) = (request.uri().clone(), request.method() == Method::CONNECT);
        let Some(host) = url.host().filter(|_| is_connect || url.scheme_str() == Some("http")) else {
            return Err(io::Error::new(ErrorKind::InvalidInput, "this is a proxy: ask for an http:// URL, or CONNECT"));
        };
        let port = url.port_u16().unwrap_or(if is_connect { 443 } else { 80 });
        let target = format!("{host}:{port}");
        let server = self.tunnel.connect(&target).await?;
        if is_connect {
            *self.connected.lock() = Some((hyper::upgrade::on(request), server));
            return Ok(Response::new(Either::Right(String::new())));
        }

        let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
        *request.uri_mut() = format!("{}{query}", url.path()).parse().map_err(io::Error::other)?;
        strip(request.headers_mut());
        request.headers_mut().insert(HOST, if port == 80 { host } else { &target }.parse().map_err(io::Error::other)?);
        // A connection for each request: the application's next one may be for another server.
        let opening = client::conn::http1::Builder::new().preserve_header_case(true).clone();
        let (mut sender, carrying) = opening.handshake(TokioIo::new(server)).await.map_err(io::Error::other)?;
        *self.carrier.lock() = JoinSet::from_iter([carrying]);
        let mut answer = sender.send_request(request).await.map_err(io::Error::other)?;
        strip(answer.headers_mut());
        // Bodies without a length then go in chunks, of which the application misses the last if the tunnel breaks.
        *answer.version_mut() = hyper::Version::HTTP_11;
        Ok(answer.map(Either::Left))
    }
}

fn strip(headers: &mut HeaderMap) {
    let lists = headers.get_all(CONNECTION).iter().filter_map(|list| list.to_str().ok());
    let named: Vec<_> = lists.flat_map(|list| list.split(',')).map(|name| name.trim().to_owned()).collect();
    for name in named.iter().map(String::as_str).chain(OF_THIS_HOP) {
        headers.remove(name);
    }
}

fn refusal(error: &io::Error) -> Answer {
    let mut answer = Response::new(Either::Right(format!("{error}\n")));
    *answer.status_mut() = match error.kind() {
        ErrorKind::InvalidInput => StatusCode::BAD_REQUEST,
        ErrorKind::PermissionDenied => StatusCode::FORBIDDEN,
        ErrorKind::NetworkDown => StatusCode::SERVICE_UNAVAILABLE,
        ErrorKind::TimedOut => StatusCode::GATEWAY_TIMEOUT,
        _ => StatusCode::BAD_GATEWAY,
    };
    answer
}
