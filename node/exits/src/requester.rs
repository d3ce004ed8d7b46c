//! The network requester: it opens TCP connections for SOCKS clients (3.1 to 3.3, 3.8).
//!
//! One task reads all requests and waits for no client; each connection has a task of its own.

mod connection;
mod dialling;
mod flight;
mod resolver;
mod table;

use std::sync::Arc;
use std::time::Duration;

use connection::Connection;
use dialling::Dialler;
use futures::StreamExt;
use nym_node_requests::BuildInformation;
use nym_sdk::mixnet::socks5::relay::KEEP_ALIVE;
use nym_sdk::mixnet::{AnonymousSenderTag, ReconstructedMessage};
use nym_service_providers_common::interface::{
    BinaryInformation, ControlRequest, ControlResponse, Request, RequestContent, Response, SupportedVersions,
};
use nym_service_providers_common::socks5::{
    Connect, Failure, Greeting, QueryRequest, QueryResponse, Socks5Request, Socks5RequestContent,
    Socks5ResponseContent, Versions,
};
pub use resolver::{Resolver, SystemResolver};
use table::{Key, Table};
use tokio::task::JoinSet;

use crate::link::FEW_RETRANSMISSIONS;
use crate::policy::ExitPolicy;
use crate::{Answers, Client, Counters, Link, Policy};

const NAME: &str = "nym-network-requester";

/// The limits of a requester. Identities are free, so when one for all clients is reached, whoever has most gives way.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Connections of all clients.
    pub most_connections: usize,
    /// Connections of one client.
    pub most_connections_per_client: usize,
    /// Bytes of all clients that servers have not taken yet.
    pub most_bytes: usize,
    /// The same of one client.
    pub most_bytes_per_client: usize,
    /// Requests with a return address, which may be somebody else's, are dropped. Published clients name one by default.
    pub anonymous_only: bool,
    /// For resolving a name and connecting.
    pub connect_timeout: Duration,
    /// Between signs of life on a quiet connection. Less than the usual minute is for tests: clients go by that.
    pub keep_alive: Duration,
    /// Who knows the addresses of names.
    pub resolver: Arc<dyn Resolver>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            most_connections: 4096,
            most_connections_per_client: 512,
            most_bytes: 128 << 20,
            most_bytes_per_client: 16 << 20,
            anonymous_only: false,
            connect_timeout: Duration::from_secs(30),
            keep_alive: KEEP_ALIVE,
            resolver: Arc::new(SystemResolver::default()),
        }
    }
}

/// Serves until the link ends. Connections are reset when this ends or is dropped.
pub(crate) async fn serve(link: Link, policy: Policy, settings: Settings, counters: Counters) {
    let Link { mut requests, answers } = link;
    let table = Table::new(settings.clone(), counters.clone());
    let dialler = Arc::new(Dialler { policy, settings, counters: counters.clone() });
    let mut requester = Requester { answers, dialler, counters, table, tasks: JoinSet::new(), run: rand::random() };
    loop {
        tokio::select! {
            biased;
            Some(ended) = requester.tasks.join_next() => ended.into_iter().for_each(|key| requester.table.remove(key)),
            request = requests.next() => match request {
                Some(request) => requester.take(request).await.unwrap_or_else(|reason| requester.counters.drop(reason)),
                None => return,
            },
        }
    }
}

struct Requester {
    answers: Answers,
    dialler: Arc<Dialler>,
    counters: Counters,
    table: Table,
    tasks: JoinSet<Key>,
    run: u64,
}

/// The error is the reason for which a request is dropped.
type Taken = Result<(), &'static str>;

impl Requester {
    async fn take(&mut self, ReconstructedMessage { message, sender_tag }: ReconstructedMessage) -> Taken {
        self.counters.add("requests", 1);
        if let Some(Greeting(number)) = Greeting::from_bytes(&message) {
            let confirmed = Socks5ResponseContent::Confirmed { number, run: self.run };
            return self.answer(sender_tag, Versions::CURRENT.response(confirmed)).await;
        }
        let Request { interface_version: interface, content } =
            Request::<Socks5Request>::try_from_bytes(&message).map_err(|_| "malformed")?;
        let Socks5Request { protocol_version: protocol, content } = match content {
            RequestContent::ProviderData(request) => request,
            RequestContent::Control(request) => {
                let response: Response = Response::new_control(interface, control(request));
                return self.answer(sender_tag, response.into_bytes()).await;
            }
        };
        let versions = Versions { interface, protocol };
        match content {
            Socks5RequestContent::Connect(connect) => self.connect(sender_tag, versions, connect).await,
            Socks5RequestContent::Segment(number, segment) => self.table.take((sender_tag, number), segment),
            Socks5RequestContent::Query(query) => {
                // A policy takes many packets.
                if sender_tag.is_some_and(|tag| !self.answers.to(Client::Anonymous(tag)).has_room()) {
                    return Err("unanswerable");
                }
                self.answer(sender_tag, versions.response(Socks5ResponseContent::Query(self.query(query)))).await
            }
        }
    }

    async fn connect(&mut self, tag: Option<AnonymousSenderTag>, versions: Versions, connect: Connect) -> Taken {
        let Connect { connection: number, target, return_address, is_extended } = connect;
        let named = return_address.map(|address| Client::At((*address).into()));
        let is_named = named.is_some();
        if is_named && self.dialler.settings.anonymous_only {
            return Err("return_address");
        }
        let (client, key) = (named.or(tag.map(Client::Anonymous)).ok_or("unanswerable")?, (tag, number));
        if self.table.has(key) {
            return Err("duplicate_connection");
        }
        let (lane, counters) = (self.answers.to(client), self.counters.clone());
        let connection =
            Connection { number, versions, run: is_extended.then_some(self.run), is_named, lane, counters };
        let Some(place) = self.table.admit(key, client) else {
            connection.refuse(Failure::Overloaded).await;
            return Err("too_many_connections");
        };
        let dialler = self.dialler.clone();
        self.tasks.spawn(async move {
            connection.serve(&dialler, target, place).await;
            key
        });
        Ok(())
    }

    fn query(&self, query: QueryRequest) -> QueryResponse {
        let policy = &self.dialler.policy;
        match query {
            QueryRequest::OpenProxy => QueryResponse::OpenProxy(policy.rules().0 == ExitPolicy::open()),
            QueryRequest::Description => QueryResponse::Description(format!("{NAME} {}", env!("CARGO_PKG_VERSION"))),
            QueryRequest::ExitPolicy => {
                QueryResponse::ExitPolicy { enabled: true, upstream: policy.upstream(), policy: Some(policy.rules().0) }
            }
        }
    }

    async fn answer(&self, tag: Option<AnonymousSenderTag>, answer: Vec<u8>) -> Taken {
        let lane = self.answers.to(Client::Anonymous(tag.ok_or("unanswerable")?));
        lane.send(answer, FEW_RETRANSMISSIONS).await.then_some(()).ok_or("unanswerable")
    }
}

fn control(request: ControlRequest) -> ControlResponse {
    match request {
        ControlRequest::Health => ControlResponse::Health,
        ControlRequest::BinaryInfo => ControlResponse::BinaryInfo(Box::new(BinaryInformation {
            binary_name: NAME.to_owned(),
            build_information: BuildInformation::new(NAME, env!("CARGO_PKG_VERSION")),
        })),
        ControlRequest::SupportedRequestVersions => ControlResponse::SupportedRequestVersions(SupportedVersions {
            interface_version: Versions::CURRENT.interface.to_string(),
            provider_version: Versions::CURRENT.protocol.to_string(),
        }),
    }
}
