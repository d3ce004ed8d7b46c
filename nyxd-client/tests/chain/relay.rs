//! A client's way to an `https://` server while its first gateway fails, and the servers that it contacts directly.

use std::io::{Read as _, Write as _};
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;

use futures::future::{join_all, pending};
use futures::{FutureExt as _, SinkExt as _, StreamExt as _};
use nym_net::{RELAY_HEADER, RelayOptions, Route};
use nym_network::{ApiUrl, ListedGateway, Network, NymNetworkDetails};
use nym_topology::{Candidate, Entries, ExitStanding, HopKind, Site, Stakes, Verdict};
use nyxd_client::{QueryClient, innermost};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore, ServerConfig, ServerConnection, StreamOwned};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::handshake::server::{Request, Response};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Behaviour {
    Honest,
    /// It takes the connection and nothing more, like a paused process.
    Hangs,
    /// It opens the tunnel, and then hangs.
    Mute,
    /// It hangs once the server has finished its handshake.
    HangsLater,
    /// It answers pings, and passes nothing on.
    OnlyPongs,
    AnswersItself,
    ResetsLater,
    Status(u16),
}
use Behaviour::{AnswersItself, Hangs, HangsLater, Honest, Mute, OnlyPongs, ResetsLater, Status};

struct Gateway {
    listed: ListedGateway,
    connections: Arc<AtomicUsize>,
}

async fn gateway(number: u8, behaviour: Behaviour, server: SocketAddr) -> Gateway {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let connections = Arc::new(AtomicUsize::new(0));
    let counted = connections.clone();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            counted.fetch_add(1, SeqCst);
            tokio::spawn(tunnel(client, behaviour, server));
        }
    });
    Gateway {
        listed: ListedGateway::new([number; 32], url::Host::Ipv4([127, 0, 0, 1].into()), port, false),
        connections,
    }
}

#[allow(clippy::result_large_err, reason = "it is the type of tungstenite's callback")]
async fn tunnel(client: TcpStream, behaviour: Behaviour, server: SocketAddr) -> Option<()> {
    if behaviour == Hangs {
        return pending().await;
    }
    let server = TcpStream::connect(server).await;
    let respond = |_: &Request, mut response: Response| {
        response.headers_mut().insert(RELAY_HEADER, "1".parse().unwrap());
        *response.status_mut() = match behaviour {
            Status(status) => status.try_into().unwrap(),
            _ if server.is_err() => 502.try_into().unwrap(),
            _ => return Ok(response),
        };
        Err(response.map(|()| None))
    };
    let mut client = tokio_tungstenite::accept_hdr_async(client, respond).await.ok()?;
    if behaviour == Mute {
        return pending().await;
    }
    let (mut server, mut buffer, mut has_answered) = (server.ok()?, [0; 4096], false);
    loop {
        tokio::select! {
            message = client.next() => match (message?.ok()?, behaviour) {
                (Message::Binary(_), OnlyPongs) => {}
                (Message::Binary(_), AnswersItself) => client.send(Message::binary("HTTP/1.1 200 OK\r\n\r\n")).await.ok()?,
                (Message::Binary(_), HangsLater) if has_answered => return pending().await,
                (Message::Binary(_), ResetsLater) if has_answered => return None,
                (Message::Binary(bytes), _) => server.write_all(&bytes).await.ok()?,
                _ => {}
            },
            read = server.read(&mut buffer) => {
                let length = read.ok().filter(|length| *length > 0)?;
                has_answered = true;
                client.send(Message::binary(buffer[..length].to_vec())).await.ok()?;
            }
        }
    }
}

/// A server at `localhost` that answers each request when `is_ready` returns, and the settings that trust it.
fn tls_server(is_ready: impl Fn() + Clone + Send + 'static) -> (SocketAddr, ClientConfig) {
    let folder = tempfile::tempdir().unwrap();
    let request = "req -x509 -newkey ed25519 -nodes -keyout key.pem -out certificate.pem -subj /CN=localhost \
                   -addext subjectAltName=DNS:localhost -addext basicConstraints=critical,CA:FALSE";
    let made = Command::new("openssl").args(request.split(' ')).current_dir(&folder).output().expect("install openssl");
    assert!(made.status.success(), "{made:?}");
    let certificate = CertificateDer::from_pem_file(folder.path().join("certificate.pem")).unwrap();
    let key = PrivateKeyDer::from_pem_file(folder.path().join("key.pem")).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(certificate.clone()).unwrap();
    let config =
        Arc::new(ServerConfig::builder().with_no_client_auth().with_single_cert(vec![certificate], key).unwrap());
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let mut stream = StreamOwned::new(ServerConnection::new(config.clone()).unwrap(), stream);
            let is_ready = is_ready.clone();
            std::thread::spawn(move || {
                while let Ok(1..) = stream.read(&mut [0; 4096]) {
                    is_ready();
                    let _gone = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 6\r\n\r\nanswer");
                }
            });
        }
    });
    (address, ClientConfig::builder().with_root_certificates(roots).with_no_client_auth())
}

fn network(rpc: &str, gateways: &[ListedGateway]) -> NymNetworkDetails {
    Network::local(rpc, rpc).unwrap().details.with_gateways(gateways)
}

/// The list of the user with this folder.
fn entries(folder: &Path) -> Entries {
    Entries::in_folder(folder, &network("http://127.0.0.1:1", &[]))
}

/// Makes the first gateway the user's entry, and the others its spares in their order.
fn draw(entries: &Entries, gateways: &[ListedGateway]) {
    entries.change(|list, now| {
        // The latest choice comes first.
        for gateway in gateways.iter().rev() {
            let site = Site { identity: gateway.identity, operator: None, addresses: Vec::new() };
            let candidate = Candidate { site, stake: 0, offers_all: true, relays_at: vec![gateway.to_string()] };
            let pool = Stakes::even().pool(HopKind::Entry, [(candidate, gateway.identity, ())], ());
            assert_eq!(list.order(&pool, &[], now, &mut rand::thread_rng()).len(), 1);
        }
        assert_eq!(list.note_answer(&gateways[0].identity, now), Verdict::Proceed);
    });
}

fn is_entry(entries: &Entries, gateway: &Gateway) -> bool {
    let (list, now) = entries.read();
    list.standing(&gateway.listed.identity, now) == ExitStanding::Entry
}

/// A new command of the user with this folder, whose list is drawn from these gateways at the first.
fn relay(gateways: &[Gateway], folder: &Path, preferred: Option<&Gateway>) -> Route {
    let listed: Vec<_> = gateways.iter().map(|gateway| gateway.listed.clone()).collect();
    let preferred = preferred.map(|gateway| bs58::encode(gateway.listed.identity).into_string());
    let entries = entries(folder);
    if !is_entry(&entries, &gateways[0]) {
        draw(&entries, &listed);
    }
    entries.route(&network("http://127.0.0.1:1", &listed), RelayOptions { preferred, ..RelayOptions::default() })
}

async fn gateways(behaviours: &[Behaviour], server: SocketAddr) -> Vec<Gateway> {
    join_all(behaviours.iter().zip(0..).map(|(behaviour, number)| gateway(number, *behaviour, server))).await
}

async fn get(relay: &Route, (server, tls): &(SocketAddr, ClientConfig)) -> Result<String, String> {
    let http = relay.http().use_preconfigured_tls(tls.clone()).build().unwrap();
    let response = http.get(format!("https://localhost:{}/", server.port())).send().await;
    Ok(response.map_err(|error| innermost(&error))?.text().await.unwrap())
}

fn connections(gateways: &[Gateway]) -> Vec<usize> {
    gateways.iter().map(|gateway| gateway.connections.load(SeqCst)).collect()
}

#[tokio::test]
async fn a_request_gets_past_an_entry_that_fails_in_any_way() {
    let server = tls_server(|| {});
    // With its connections after two requests and after the next command, and whether the next gateway becomes an entry.
    let own_faults = [Hangs, Mute, Status(503)].map(|fault| (fault, [1, 1], true));
    // This machine may have been offline, so the entry gets a second try.
    let hang = [(HangsLater, [2, 2], true)];
    let others = [OnlyPongs, AnswersItself, ResetsLater, Status(502), Status(403), Status(429)];
    let faults = own_faults.into_iter().chain(hang).chain(others.map(|fault| (fault, [1, 2], false)));
    join_all(faults.map(async |(fault, tries, is_replaced)| {
        let (gateways, folder) = (gateways(&[fault, Honest, Honest], server.0).await, tempfile::tempdir().unwrap());
        let first = relay(&gateways, folder.path(), None);
        for _ in 0..2 {
            assert_eq!(get(&first, &server).await.as_deref(), Ok("answer"), "{fault:?}");
        }
        assert_eq!(connections(&gateways)[0], tries[0], "{fault:?}: the next request");
        assert_eq!(get(&relay(&gateways, folder.path(), None), &server).await.as_deref(), Ok("answer"), "{fault:?}");
        assert_eq!(connections(&gateways), [tries[1], 3, 0], "{fault:?}: the next command");
        assert_eq!(is_entry(&entries(folder.path()), &gateways[1]), is_replaced, "{fault:?}");
    }))
    .await;
}

#[tokio::test]
async fn requests_that_fail_one_after_the_other_blame_their_own_gateway() {
    let server = tls_server(|| {});
    let (gateways, folder) = (gateways(&[HangsLater, Honest], server.0).await, tempfile::tempdir().unwrap());
    let relay = relay(&gateways, folder.path(), None);
    let later = async {
        tokio::time::sleep(std::time::Duration::from_secs(2)).await;
        get(&relay, &server).await
    };
    let answers = tokio::join!(get(&relay, &server), later);
    assert_eq!(answers, (Ok("answer".to_owned()), Ok("answer".to_owned())));
}

#[tokio::test]
async fn a_time_offline_leaves_the_entry_first() {
    let (server, folder) = (tls_server(|| {}), tempfile::tempdir().unwrap());
    let sockets = [(); 4].map(|()| tokio::net::TcpSocket::new_v4().unwrap());
    let closed = sockets.iter().zip(0..).map(|(socket, number)| {
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let (host, port) = (url::Host::Ipv4([127, 0, 0, 1].into()), socket.local_addr().unwrap().port());
        Gateway { listed: ListedGateway::new([number; 32], host, port, false), connections: Arc::default() }
    });
    let gateways: Vec<_> = closed.collect();
    let offline = relay(&gateways, folder.path(), None);
    for _ in 0..2 {
        assert!(get(&offline, &server).await.unwrap_err().contains("cannot be reached"));
        // The times of failures are whole seconds.
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    }
    for relay in [offline, relay(&gateways, folder.path(), None)] {
        assert_eq!(relay.gateway().as_ref(), Some(&gateways[0].listed));
    }
}

#[tokio::test]
async fn a_slow_server_is_not_held_against_the_gateway() {
    let server = tls_server(|| std::thread::sleep(std::time::Duration::from_secs(7)));
    let (gateways, folder) = (gateways(&[Honest; 2], server.0).await, tempfile::tempdir().unwrap());
    assert_eq!(get(&relay(&gateways, folder.path(), None), &server).await.as_deref(), Ok("answer"));
    assert_eq!(connections(&gateways), [1, 0]);
}

#[tokio::test]
async fn a_server_that_is_down_shows_the_client_to_one_more_gateway() {
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let server = (closed.local_addr().unwrap(), tls_server(|| {}).1);
    let (gateways, folder) = (gateways(&[Honest; 6], server.0).await, tempfile::tempdir().unwrap());
    for _ in 0..5 {
        let error = get(&relay(&gateways, folder.path(), None), &server).await.unwrap_err();
        assert!(error.ends_with("cannot reach it"), "{error}");
    }
    assert_eq!(connections(&gateways).iter().filter(|count| **count > 0).count(), 2);
    assert!(gateways[1..].iter().all(|gateway| !is_entry(&entries(folder.path()), gateway)));
}

#[tokio::test]
async fn the_files_gateways_are_the_last_resort_and_neither_an_exit_nor_a_new_entry() {
    let server = tls_server(|| {});
    let gateways = gateways(&[Honest, Status(503), Honest, Honest], server.0).await;
    let listed = Vec::from_iter(gateways.iter().map(|gateway| gateway.listed.clone()));
    let network = network("http://127.0.0.1:1", &listed[2..]);
    for (entry, expected) in [(0, [8, 0, 0, 0]), (1, [8, 1, 0, 8])] {
        let entries = Entries::default();
        draw(&entries, &listed[entry..=entry]);
        entries.change(|list, now| list.note_exit(&listed[2].identity, now));
        for _ in 0..8 {
            get(&entries.route(&network, RelayOptions::default()), &server).await.unwrap();
        }
        assert_eq!(connections(&gateways), expected);
        assert!(!is_entry(&entries, &gateways[3]));
    }
}

#[tokio::test]
async fn a_route_without_gateways_refuses_and_one_that_has_relayed_never_goes_direct() {
    let (entries, network) = (Entries::default(), network("https://rpc.invalid", &[]));
    let route = Route::through(Arc::new(entries.clone()), &network, RelayOptions::default());
    let error = innermost(&route.http().build().unwrap().get("https://rpc.invalid").send().await.unwrap_err());
    assert!(error.starts_with("no gateway is known"), "{error}");
    route.allow_direct_if_unsupported();
    assert!(!route.is_relayed(), "as on upstream's contracts");

    draw(&entries, &[ListedGateway::new([1; 32], url::Host::Domain("gateway.invalid".to_owned()), 9000, false)]);
    route.allow_direct_if_unsupported();
    assert!(route.is_relayed() && entries.route(&network, RelayOptions::default()).is_relayed());
}

#[tokio::test]
async fn an_outage_takes_the_failure_of_every_entry_and_a_file_without_gateways() {
    let gateways = gateways(&[Status(503), Status(503), Status(502)], tls_server(|| {}).0).await;
    let listed = Vec::from_iter(gateways.iter().map(|gateway| gateway.listed.clone()));
    // The last gateway works, and cannot reach the server.
    let (failing, none) = (&listed[..2], &listed[..0]);
    for (members, file, is_outage) in [(failing, none, true), (&listed[1..], none, false), (failing, failing, false)] {
        let entries = Entries::default();
        draw(&entries, members);
        let route = entries.route(&network("https://rpc.invalid", file), RelayOptions::default());
        route.http().build().unwrap().get("https://rpc.invalid").send().await.unwrap_err();
        assert_eq!([route.take_outage(), route.take_outage()], [is_outage, false]);
    }
}

#[test]
fn a_signed_tls_port_replaces_the_plain_one_of_the_file_and_of_an_earlier_releases_folder() {
    let at = |port, uses_tls| ListedGateway::new([1; 32], url::Host::Domain("gateway.invalid".into()), port, uses_tls);
    let (plain, tls, folder) = (at(9000, false), at(9001, true), tempfile::tempdir().unwrap());
    let stored = format!(r#"{{"entry":["{plain}"],"contacts":{{"a":1}},"answers":{{"a":1}},"failures":{{}}}}"#);
    nym_files::write_private(&folder.path().join("relay.json"), stored.as_bytes()).unwrap();
    let other = ListedGateway::new([2; 32], plain.host.clone(), 9002, false);
    for (listed, folder) in [(plain.clone(), None), (other, Some(folder.path().to_owned()))] {
        let (entries, options) = (Entries::default(), RelayOptions { folder, ..RelayOptions::default() });
        let route = entries.route(&network("https://rpc.invalid", &[listed]), options);
        assert_eq!(route.gateway().as_ref(), Some(&plain));
        draw(&entries, std::slice::from_ref(&tls));
        assert_eq!(route.gateway().as_ref(), Some(&tls));
    }
}

#[tokio::test]
async fn a_named_entry_goes_before_the_remembered_one() {
    let server = tls_server(|| {});
    let (gateways, folder) = (gateways(&[Honest; 3], server.0).await, tempfile::tempdir().unwrap());
    get(&relay(&gateways, folder.path(), Some(&gateways[2])), &server).await.unwrap();
    assert_eq!(connections(&gateways), [0, 0, 1]);
}

#[tokio::test]
async fn an_error_names_the_gateway_and_does_not_blame_the_node() {
    let gateways = gateways(&[Mute], tls_server(|| {}).0).await;
    let network = network("http://127.0.0.1:1", &[gateways[0].listed.clone()]);
    let route = Entries::default().route(&network, RelayOptions::default());
    let chain = QueryClient::from_network_via(&network.into(), &route);
    let error = chain.unwrap().height().await.unwrap_err().to_string();
    assert!(
        error.ends_with(&format!("the gateway at 127.0.0.1:{} does not respond", gateways[0].listed.port)),
        "{error}"
    );
}

#[tokio::test]
async fn a_client_that_a_spawned_task_builds_is_relayed_and_so_are_those_made_from_it() {
    let chain = nyxlet::Nyxlet::start(nyxlet::Config::default()).unwrap();
    let node = chain.rpc_url().parse::<url::Url>().unwrap().socket_addrs(|| None).unwrap()[0];
    let gateways = gateways(&[Honest], node).await;
    // The network names this port, where nothing answers. Only the gateway knows the way to the node.
    let named = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let network = network(&format!("http://{}", named.local_addr().unwrap()), &[gateways[0].listed.clone()]);
    let route = Entries::default().route(&network, RelayOptions::default());
    let task = tokio::spawn(async move {
        let pool = QueryClient::from_network_via(&network.into(), &route).unwrap();
        for client in [pool.cacheable(), pool.single_clients().remove(0), pool] {
            client.height().await.unwrap();
            let events = client.config().websocket_url.as_ref().unwrap();
            assert_eq!(client.route().websocket(events).await.err().unwrap(), "WebSockets are not relayed");
        }
    });
    test_support::in_time(task).await.unwrap();
    assert!(named.accept().now_or_never().is_none());
}

#[tokio::test]
async fn only_the_users_own_private_servers_are_contacted_directly() {
    let [own, typed, announced] = [(); 3].map(|()| std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let [own_url, typed_url, announced_url] =
        [&own, &typed, &announced].map(|listener| format!("http://{}/", listener.local_addr().unwrap()));
    let redirect = axum::response::Redirect::temporary(&announced_url);
    let routes = axum::Router::new().route("/moved", axum::routing::get(async || redirect)).fallback(async || "answer");
    let [own, typed, announced] = [own, typed, announced].map(|listener| {
        listener.set_nonblocking(true).unwrap();
        TcpListener::from_std(listener).unwrap()
    });
    for listener in [own, typed] {
        tokio::spawn(axum::serve(listener, routes.clone()).into_future());
    }
    // A name makes it a public network. It lacks TLS, so nothing looks it up.
    let public = ListedGateway::new([1; 32], url::Host::Domain("gateway.invalid".to_owned()), 9000, false);
    let network =
        network("https://rpc.invalid", &[public]).with_nym_api_urls(vec![ApiUrl::plain(own_url.parse().unwrap())]);
    let relay = Entries::default().route(&network, RelayOptions::default());
    relay.restrict(true);
    let http = relay.http().build().unwrap();
    let get = async |url: &str| {
        let sending = test_support::in_time(http.get(url).send());
        sending.await.map(|response| response.status().as_u16()).map_err(|error| innermost(&error))
    };

    assert_eq!(get(&own_url).await, Ok(200));
    for url in [&announced_url, &format!("{own_url}moved"), &typed_url] {
        let error = get(url).await.unwrap_err();
        assert!(error.starts_with("its address is private"), "{url}: {error}");
    }
    relay.add_own_server(&typed_url.parse().unwrap());
    assert_eq!(get(&typed_url).await, Ok(200));
    assert!(announced.accept().now_or_never().is_none());
}

#[tokio::test]
async fn a_stored_identitys_gateway_relays_without_joining_the_list() {
    let server = tls_server(|| {});
    let gateways = gateways(&[Honest, Honest], server.0).await;
    let listed = Vec::from_iter(gateways.iter().map(|gateway| gateway.listed.clone()));
    let entries = Entries::default();
    draw(&entries, &listed);
    let route = entries.route(&network("http://127.0.0.1:1", &listed), RelayOptions::default());
    route.set_entry(&listed[1..]);
    get(&route, &server).await.unwrap();
    assert_eq!(connections(&gateways), [0, 1]);
    assert!(!is_entry(&entries, &gateways[1]));
}
