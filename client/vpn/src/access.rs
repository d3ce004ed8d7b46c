//! How this process reaches gateways, the chain and the nym-apis: always outside the tunnel, also where names or hosts are blocked.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::select_ok;
use nym_api_requests::client::http_client;
use nym_files::{read, write_private};
use nym_io::disk::blocking;
use nym_net::fronting::{self, Policy};
use nym_net::{RelayOptions, Route};
use nym_netstack::dns::{Family, Question};
use nym_network::{Network, NymNetworkDetails};
use parking_lot::Mutex;
use rand::seq::IteratorRandom;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use tokio::time::timeout;
use url::{Host, Url};

use crate::gateways::{Choice, Wish};
use crate::options::Options;
use crate::{Error, Home, Result};

/// In the network's env file: the fronts of any host, as `{"HOST": ["FRONT", …]}`.
const FRONT_HOSTS: &str = "NYM_FRONT_HOSTS";
/// In the folder: the addresses that names last had.
const ADDRESSES: &str = "addresses.json";
const MOST_REMEMBERED: usize = 256;
/// For the system's resolver, and for encrypted ones. Both have to fit into the time that a connection may take.
const PATIENCE: Duration = Duration::from_secs(2);
const HEALTH_PATIENCE: Duration = Duration::from_secs(10);
const LONGEST_RESPONSE: usize = 4096;

/// Set by a daemon with a TUN device: packets with this mark are routed past it.
pub(crate) static MARK: OnceLock<u32> = OnceLock::new();
/// Set while the system's resolver leads into the tunnel. The exit could answer with an address of its own, and would then see
/// this machine connect to it directly.
pub(crate) static IS_CONFINED: AtomicBool = AtomicBool::new(false);
/// The name of the entry's `wss://` port, with the addresses that the entry has signed. They stand in for the system's resolver, so that
/// no encrypted DNS server learns of the entry, or is needed to reach it.
pub(crate) static ENTRY_NAME: Mutex<Option<(String, Vec<IpAddr>)>> = Mutex::new(None);

#[derive(Clone)]
struct Resolver {
    encrypted: Vec<Url>,
    file: PathBuf,
}

/// A socket for this address that does not use the tunnel. It is not connected, so it outlives a change of the machine's address.
pub(crate) fn udp_socket(remote: SocketAddr) -> io::Result<UdpSocket> {
    let own: IpAddr = match (remote.is_ipv4(), remote.ip().is_loopback()) {
        (true, true) => Ipv4Addr::LOCALHOST.into(),
        (true, false) => Ipv4Addr::UNSPECIFIED.into(),
        (false, true) => Ipv6Addr::LOCALHOST.into(),
        (false, false) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = UdpSocket::bind((own, 0))?;
    socket.set_nonblocking(true)?;
    #[cfg(target_os = "linux")]
    MARK.get().map(|mark| socket2::SockRef::from(&socket).set_mark(*mark)).transpose()?;
    Ok(socket)
}

/// Nothing is sent.
pub(crate) fn has_route(address: IpAddr) -> bool {
    udp_socket((address, 9).into()).and_then(|socket| socket.connect((address, 9))).is_ok()
}

/// Sets up fronting and name resolution for all HTTP clients that are made from now on.
pub(crate) fn configure(home: &Home, network: &Network, options: &Options) -> Result<()> {
    let resolver = Resolver { encrypted: encrypted_dns(network, options)?, file: home.path(ADDRESSES) };
    // Gateways relay to the network's servers only, and not to their fronts. A first reading of the node list may need those.
    let route = route(home, &network.details)?;
    let is_relayed = route.is_relayed() && route.gateway().is_some();
    fronting::configure(if is_relayed { Policy::Off } else { options.fronting }, fronts(network)?, Arc::new(resolver));
    Ok(())
}

/// The way of this folder's requests to the chain, the nym-apis and credential proxies.
pub(crate) fn route(home: &Home, network: &NymNetworkDetails) -> Result<Route> {
    route_for(home.settings()?.gateways, home, network)
}

/// The same with a choice of gateways that is not stored yet.
pub(crate) fn route_for(choice: Choice, home: &Home, network: &NymNetworkDetails) -> Result<Route> {
    let options = home.options()?;
    if options.goes_direct() {
        return Ok(Route::direct());
    }
    let preferred = if let Wish::Id(identity) = choice.entry { Some(identity) } else { None };
    let relay = RelayOptions { preferred, ..RelayOptions::default() };
    let route = home.entries(network).route(network, relay);
    route.restrict(options.route().uses_bridge);
    Ok(route)
}

/// The servers that are asked when the system's resolver fails. Unless blocking is expected, no third party has to learn of that.
pub(crate) fn encrypted_dns(network: &Network, options: &Options) -> Result<Vec<Url>> {
    let expects_blocking = MARK.get().is_some() || options.fronting != Policy::Off && !fronts(network)?.is_empty();
    Ok(if expects_blocking { options.encrypted_dns.clone() } else { Vec::new() })
}

pub(crate) fn fronts(network: &Network) -> Result<BTreeMap<String, Vec<String>>> {
    let listed = network.other_variables.get(FRONT_HOSTS).filter(|text| !text.is_empty());
    let listed: BTreeMap<String, Vec<String>> = serde_json::from_str(listed.map_or("{}", String::as_str))
        .map_err(|error| Error::value(FRONT_HOSTS, format_args!(r#"{error}; write {{"HOST":["FRONT"]}}"#)))?;
    let apis = [&network.details.nym_api_urls, &network.details.nym_vpn_api_urls].into_iter().flatten().flatten();
    let of_apis = apis.filter_map(|api| Some((api.url.host_str()?.to_owned(), api.front_hosts.clone()?)));
    let canonical = |host: &String| match Host::parse(host) {
        Ok(host) => Ok(host.to_string()),
        Err(_) => Err(Error::value(
            format_args!("the host {host:?} in {FRONT_HOSTS} or NYM_APIS"),
            "fronting takes names without scheme or port",
        )),
    };
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (host, fronts) in of_apis.chain(listed) {
        all.entry(canonical(&host)?).or_default().extend(fronts.iter().map(canonical).collect::<Result<Vec<_>>>()?);
    }
    Ok(all)
}

/// The status with which a nym-api says that it runs.
pub(crate) async fn health(api: &Url, route: &Route) -> Result<u16, String> {
    let url = format!("{}/v1/api-status/health", api.as_str().trim_end_matches('/'));
    let response =
        fronting::send(http_client(HEALTH_PATIENCE, route).map_err(|error| error.to_string())?.get(url)).await;
    let response = response.and_then(reqwest::Response::error_for_status);
    response.map(|response| response.status().as_u16()).map_err(|error| nyxd_client::innermost(&error.without_url()))
}

pub(crate) async fn by_system(name: &str) -> io::Result<Vec<IpAddr>> {
    Ok(tokio::net::lookup_host((name, 0)).await?.map(|address| address.ip()).collect())
}

fn in_hosts(hosts: &str, name: &str) -> io::Result<Vec<IpAddr>> {
    let addresses = hosts.lines().filter_map(|line| {
        let mut words = line.split('#').next()?.split_whitespace();
        let address = words.next()?.parse().ok()?;
        words.any(|word| word.eq_ignore_ascii_case(name)).then_some(address)
    });
    let unknown = || io::Error::other(format!("{name} is not in /etc/hosts, and no encrypted DNS server knows it"));
    Some(addresses.collect::<Vec<_>>()).filter(|addresses| !addresses.is_empty()).ok_or_else(unknown)
}

/// DNS over HTTPS (RFC 8484). The server's URL has an address, so that it needs no resolver itself.
pub(crate) async fn by_https(server: &Url, name: &str) -> io::Result<Vec<IpAddr>> {
    let http = Route::direct().http().timeout(PATIENCE).build().map_err(io::Error::other)?;
    let ask = async |family| {
        let question = Question::new(0, name, family)?;
        let request = http.post(server.clone()).header("content-type", "application/dns-message");
        let response = nym_io::http::send(request.body(question.to_bytes())).await.map_err(io::Error::other)?;
        let message = nym_io::http::read_body(response, LONGEST_RESPONSE).await.map_err(io::Error::other)?;
        question.addresses(&message).ok_or_else(|| io::Error::other("the server sent no answer to the question"))
    };
    let (ipv4, ipv6) = tokio::join!(ask(Family::V4), ask(Family::V6));
    let addresses = [ipv4?, ipv6.unwrap_or_default()].concat();
    if addresses.is_empty() { Err(io::Error::other(format!("{name} has no address"))) } else { Ok(addresses) }
}

impl Resolver {
    async fn look_up(self, name: &str) -> io::Result<Vec<IpAddr>> {
        let resolver = self.clone();
        let remembered = blocking(move || resolver.remembered()).await.remove(name);
        let has_fallback = remembered.is_some() || !self.encrypted.is_empty();
        let mut found = match has_fallback {
            _ if IS_CONFINED.load(Relaxed) => {
                in_hosts(&blocking(|| std::fs::read_to_string("/etc/hosts")).await.unwrap_or_default(), name)
            }
            true => timeout(PATIENCE, by_system(name)).await.unwrap_or_else(|late| Err(late.into())),
            false => by_system(name).await,
        };
        let entry = ENTRY_NAME.lock().clone().filter(|(host, _)| host.eq_ignore_ascii_case(name));
        if let Some((_, signed)) = entry.filter(|_| found.is_err()) {
            return Ok(signed);
        }
        if found.is_err() && !self.encrypted.is_empty() {
            let asking = self.encrypted.iter().map(|server| Box::pin(by_https(server, name)));
            found = select_ok(asking).await.map(|(addresses, _)| addresses).or(found);
        }
        match found {
            Ok(addresses) => {
                if remembered.is_none_or(|known| !known.iter().all(|address| addresses.contains(address))) {
                    let resolver = self.clone();
                    let name = name.to_owned();
                    let addresses = addresses.clone();
                    blocking(move || resolver.remember(&name, &addresses)).await;
                }
                Ok(addresses)
            }
            Err(error) => remembered.ok_or(error),
        }
    }

    /// A damaged file is as good as none.
    fn remembered(&self) -> BTreeMap<String, Vec<IpAddr>> {
        read(&self.file).ok().flatten().and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default()
    }

    fn remember(&self, name: &str, addresses: &[IpAddr]) {
        let mut all = self.remembered();
        if all.len() >= MOST_REMEMBERED
            && let Some(any) = all.keys().choose(&mut rand::thread_rng()).cloned()
        {
            all.remove(&any);
        }
        all.insert(name.to_owned(), addresses.to_vec());
        let text = serde_json::to_vec(&all).expect("it is a plain structure");
        if let Err(error) = write_private(&self.file, &text) {
            tracing::debug!(%error, "cannot save the addresses of servers");
        }
    }
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let resolver = self.clone();
        Box::pin(async move {
            // The port is that of the URL.
            let addresses = resolver.look_up(name.as_str()).await?.into_iter().map(|ip| SocketAddr::new(ip, 0));
            Ok(Box::new(addresses) as Addrs)
        })
    }
}
