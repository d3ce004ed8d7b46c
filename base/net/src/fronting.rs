//! Domain fronting for requests to the chain and to nym-apis (`docs/protocol/dvpn.md` §7.4): DNS and TLS name a front, and only the
//! `Host` header names the server. Like the proxy variables, the settings hold for the whole process.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use nym_io::http;
use reqwest::dns::{Name, Resolve, Resolving};
use reqwest::header::{HOST, HeaderValue};
use reqwest::{ClientBuilder, Request, RequestBuilder, Response};
use serde::{Deserialize, Serialize};
use url::Url;

/// A censor may drop packets instead of refusing the connection.
const CONNECT_PATIENCE: Duration = Duration::from_secs(5);
/// The front of hosts that have none under [`Policy::Always`]. It never resolves, so such a request fails before anything is sent.
const NO_FRONT: &str = "no-front.invalid";
/// The statuses of a front that does not pass requests on, or cannot.
const REFUSALS: [u16; 5] = [403, 421, 502, 503, 504];

static SETTINGS: RwLock<Option<Arc<Settings>>> = RwLock::new(None);

/// When fronts are used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Policy {
    /// Never.
    Off,
    /// After a host has failed, and until its fronts have.
    #[default]
    OnRetry,
    /// No host is contacted directly, not even one without fronts.
    Always,
}

struct Settings {
    policy: Policy,
    hosts: BTreeMap<String, Routes>,
    resolver: Arc<dyn Resolve>,
}

struct Routes {
    /// `None` is the host itself.
    fronts: Vec<Option<String>>,
    current: AtomicUsize,
}

/// Passes names to the current settings' resolver.
struct Resolver;

/// Sets the fronts of each host, and the resolver of HTTP clients that are built from now on. A host whose fronts stay the same
/// keeps the one that works.
pub fn configure(policy: Policy, fronts: BTreeMap<String, Vec<String>>, resolver: Arc<dyn Resolve>) {
    let before = settings();
    let hosts = fronts.into_iter().filter(|(_, fronts)| policy != Policy::Off && !fronts.is_empty());
    let hosts = hosts.map(|(host, fronts)| {
        let direct = (policy != Policy::Always).then_some(None);
        let fronts: Vec<_> = direct.into_iter().chain(fronts.into_iter().map(Some)).collect();
        let known = before.as_ref().and_then(|before| before.hosts.get(&host)).filter(|known| known.fronts == fronts);
        (host, Routes { fronts, current: known.map_or(0, |known| known.current.load(Relaxed)).into() })
    });
    let settings = Settings { policy, hosts: hosts.collect(), resolver };
    *SETTINGS.write().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(settings));
}

/// Sends a request directly or through a front. It tries the next route only if no connection was made, so no server gets the
/// request twice. After any other failure, the next request takes the next route.
///
/// # Errors
/// That of the last route.
pub async fn send(request: RequestBuilder) -> reqwest::Result<Response> {
    let Some(settings) = settings() else { return http::send(request).await };
    let (client, request) = request.build_split();
    let mut request = request?;
    let Some(routes) = request.url().host_str().and_then(|host| settings.hosts.get(host)) else {
        let front = (settings.policy == Policy::Always).then_some(NO_FRONT);
        return http::execute(&client, through(front, request)).await;
    };
    let (mut route, mut left) = (routes.current.load(Relaxed), routes.fronts.len());
    loop {
        let spare = request.try_clone();
        let front = routes.fronts[route].as_deref();
        let outcome = http::execute(&client, through(front, request)).await;
        if outcome.as_ref().is_ok_and(|response| front.is_none() || !REFUSALS.contains(&response.status().as_u16())) {
            return outcome;
        }
        let next = (route + 1) % routes.fronts.len();
        // Another request may have found a working one meanwhile.
        let _moved_on = routes.current.compare_exchange(route, next, Relaxed, Relaxed);
        (route, left) = (next, left - 1);
        match spare.filter(|_| left > 0 && outcome.as_ref().is_err_and(reqwest::Error::is_connect)) {
            Some(spare) => request = spare,
            None => return outcome,
        }
    }
}

/// The addresses of a host, from the configured resolver if there is one. An IP address comes back as it is.
///
/// # Errors
/// The name cannot be resolved.
pub async fn lookup(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = host.trim_matches(['[', ']']).parse::<IpAddr>() {
        return Ok(vec![(address, port).into()]);
    }
    let Some(settings) = settings() else { return Ok(tokio::net::lookup_host((host, port)).await?.collect()) };
    let found = settings.resolver.resolve(host.parse().map_err(io::Error::other)?).await;
    Ok(found.map_err(io::Error::other)?.map(|found| (found.ip(), port).into()).collect())
}

/// Whether the URL's host must not be contacted directly now.
pub(crate) fn is_in_use(url: &Url) -> bool {
    settings().is_some_and(|settings| {
        let routes = url.host_str().and_then(|host| settings.hosts.get(host));
        settings.policy == Policy::Always || routes.is_some_and(|routes| routes.current.load(Relaxed) > 0)
    })
}

pub(crate) fn prepare(builder: ClientBuilder) -> ClientBuilder {
    if settings().is_none() {
        return builder;
    }
    builder.connect_timeout(CONNECT_PATIENCE).dns_resolver(Arc::new(Resolver))
}

fn settings() -> Option<Arc<Settings>> {
    SETTINGS.read().unwrap_or_else(PoisonError::into_inner).clone()
}

fn through(front: Option<&str>, mut request: Request) -> Request {
    let Some(front) = front else { return request };
    let host = request.url().host_str().and_then(|host| HeaderValue::from_str(host).ok());
    if request.url_mut().set_host(Some(front)).is_err() {
        let _is_valid = request.url_mut().set_host(Some(NO_FRONT));
    }
    request.headers_mut().extend(host.map(|host| (HOST, host)));
    if let Ok(front) = HeaderValue::from_str(front) {
        request.headers_mut().insert("nym-original-outer-sni", front);
    }
    request
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        match settings().filter(|_| name.as_str() != NO_FRONT) {
            Some(settings) => settings.resolver.resolve(name),
            None => Box::pin(async { Err("this host has no front: name one, or set fronting to on-retry".into()) }),
        }
    }
}
