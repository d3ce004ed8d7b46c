//! `diagnostic`: which of the things that a tunnel needs can be reached from here.

use std::cell::Cell;
use std::fmt::Display;
use std::io;
use std::time::Duration;

use clap::Subcommand;
use futures::future::{OptionFuture, join_all};
use nym_net::Route;
use nym_network::Network;
use nym_program::Exit;
use nym_vpn_requests::lp::{Client, PublicKeys, Role};
use nyxd_client::{QueryClient, chain_time};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::handshake::client::generate_key;

use super::{Context, gateway};
use crate::gateways::Listed;
use crate::{Error, Kind, Result, access, registration};

/// For each test.
const PATIENCE: Duration = Duration::from_secs(20);

#[derive(Subcommand)]
pub enum Command {
    /// Print a JSON report; the exit code is 5 if a test has failed
    Run {
        /// Also test the gateway with this identity key. It learns your address
        #[arg(long, value_name = "KEY")]
        gateway: Option<String>,
        /// Do not test DNS
        #[arg(long)]
        skip_dns: bool,
        /// Do not test the chain and the nym-api
        #[arg(long)]
        skip_http: bool,
    },
}

/// Counts the tests that have failed.
#[derive(Default)]
struct Tests(Cell<u32>);

impl Command {
    pub async fn run(self, context: &Context) -> Result<()> {
        let (Self::Run { gateway: identity, skip_dns, skip_http }, network) = (self, context.network()?);
        let (tests, encrypted) = (Tests::default(), access::encrypted_dns(&network, &context.home.options()?)?);
        let dns = OptionFuture::from((!skip_dns).then(|| tests.dns(&network, &encrypted)));
        let route = access::route(&context.home, &network.details)?;
        let http = OptionFuture::from((!skip_http).then(|| tests.http(context, &network, &route)));
        let (dns, http) = tokio::join!(dns, http);
        let gateway = OptionFuture::from(identity.map(|identity| tests.gateway(context, &network, identity))).await;
        let report = json!({"dns": dns, "http": http, "gateway": gateway});
        context.output.print(format_args!("{report:#}"), &report);
        match tests.0.get() {
            0 => Ok(()),
            failed => Err(Error::because(Exit::Node, format_args!("{failed} of the tests failed"))),
        }
    }
}

impl Tests {
    async fn run<T: Serialize, E: Display>(&self, test: impl Future<Output = Result<T, E>>) -> Value {
        let error = match timeout(PATIENCE, test).await {
            Ok(Ok(value)) => return json!({"ok": true, "value": value}),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("no answer within {} s", PATIENCE.as_secs()),
        };
        self.0.update(|failed| failed + 1);
        json!({"ok": false, "error": error})
    }

    /// `null` for a network whose endpoints have no names.
    async fn dns(&self, network: &Network, encrypted: &[url::Url]) -> Value {
        let chain = network.details.endpoints.iter().map(|endpoint| &endpoint.nyxd_url);
        let Some(name) = network.details.nym_apis().chain(chain).find_map(url::Url::domain) else { return Value::Null };
        let by_nameserver = join_all(
            encrypted.iter().map(async |server| (server.to_string(), self.run(access::by_https(server, name)).await)),
        );
        let (system, by_nameserver) = tokio::join!(self.run(access::by_system(name)), by_nameserver);
        json!({"name": name, "system": system, "by_nameserver": serde_json::Map::from_iter(by_nameserver)})
    }

    async fn http(&self, context: &Context, network: &Network, route: &Route) -> Value {
        // If it fails, the tests say why.
        let _unprepared =
            timeout(PATIENCE, context.home.entries(&network.details).prepare(&network.details, route)).await;
        let time = async { Result::<_>::Ok(chain_time(&QueryClient::from_network_via(network, route)?).await?) };
        let health = async {
            access::health(network.details.nym_apis().next().ok_or("the network names no nym-api")?, route).await
        };
        let gateways = async { gateway::read(context, false).await.map(|listed| listed.len()) };
        let (time, health, gateways) = tokio::join!(self.run(time), self.run(health), self.run(gateways));
        json!({"remote_time": time, "health_response": health, "nb_nymnodes": gateways})
    }

    async fn gateway(&self, context: &Context, network: &Network, identity: String) -> Value {
        let mut found = None;
        let finding = async {
            found = gateway::read(context, true).await?.into_iter().find(|one| one.gateway.identity() == identity);
            let unknown = || Error::NoGateway("it is not listed: see `nym-vpnc gateway list`".to_owned());
            found.as_ref().map(|listed| listed.gateway.addresses.clone()).ok_or_else(unknown)
        };
        let gateway = self.run(finding).await;
        let Some(listed) = &found else { return json!({"gateway": gateway}) };
        context.home.entries(&network.details).change(|list, now| list.note_contact(&listed.gateway.key, now));
        let address = |port| listed.gateway.at(Kind::Entry, port);
        let websocket = listed.websocket.map(|port| self.run(open_websocket(listed, address(port))));
        let control = listed.has_wireguard.then(|| address(listed.gateway.vpn.control_port));
        let tcp = control.map(|address| self.run(async move { TcpStream::connect(address).await.map(|_| address) }));
        let handshake = control.map(|address| self.run(shake_hands(listed, address)));
        let quic = listed
            .bridge_address()
            .map(|address| self.run(async move { registration::bridge(listed).await.map(|_| address) }));
        let (tcp, websocket, handshake, quic) = tokio::join!(
            OptionFuture::from(tcp),
            OptionFuture::from(websocket),
            OptionFuture::from(handshake),
            OptionFuture::from(quic)
        );
        json!({"gateway": gateway, "tcp": tcp, "websocket": websocket, "lp_handshake": handshake, "quic": quic})
    }
}

/// At the `plain` address, unless the gateway is reached only with TLS. Returns where.
async fn open_websocket(listed: &Listed, plain: std::net::SocketAddr) -> io::Result<String> {
    let Some(tls) = &listed.required_tls else {
        let stream = TcpStream::connect(plain).await?;
        tokio_tungstenite::client_async(format!("ws://{plain}"), stream).await.map_err(io::Error::other)?;
        return Ok(plain.to_string());
    };
    let is_plain_address = |host: &&url::Host| host.to_string().trim_matches(['[', ']']) == plain.ip().to_string();
    let (host, port) = (tls.hosts().iter().find(is_plain_address).unwrap_or(tls.first_host()), tls.port);
    // HTTP clients resolve names outside the tunnel.
    let http = Route::direct().http().http1_only().build().map_err(io::Error::other)?;
    let request =
        http.get(format!("https://{host}:{port}/")).header("connection", "upgrade").header("upgrade", "websocket");
    let request = request.header("sec-websocket-version", "13").header("sec-websocket-key", generate_key());
    match nym_io::http::send(request).await.map_err(|error| io::Error::other(nyxd_client::innermost(&error)))?.status()
    {
        reqwest::StatusCode::SWITCHING_PROTOCOLS => Ok(format!("{host}:{port}")),
        status => Err(io::Error::other(format!("{host}:{port} opens no WebSocket: {status}"))),
    }
}

/// Registers a new key, up to where a ticket is due.
async fn shake_hands(listed: &Listed, address: std::net::SocketAddr) -> io::Result<&'static str> {
    let keys = PublicKeys { x25519: listed.gateway.vpn.lp_key, kem_digest: listed.gateway.vpn.kem_digest };
    let (stream, secret) = (TcpStream::connect(address).await?, rand::random::<[u8; 32]>().into());
    let mut client = Client::connect(stream, &keys, Role::Entry, &secret).await.map_err(io::Error::other)?;
    let registered = client.begin(rand::random()).await.map_err(io::Error::other)?;
    Ok(if registered.is_some() { "it registers without a ticket" } else { "it asks for a ticket" })
}
