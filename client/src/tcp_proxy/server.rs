//! The end before the service.

use super::ProxiedMessage;
use super::session::{IDLE, Link, Session, Socket};
use crate::mixnet::{
    AnonymousSenderTag, MixnetClient, MixnetClientSender, NodeIdentity, Recipient, ReconstructedMessage, StoragePaths,
};
use anyhow::{Context, Result};
use dashmap::DashSet;
use futures::StreamExt;
use futures::future::BoxFuture;
use nym_client_core::streams::Peer;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::{RwLock, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;
use uuid::Uuid;

/// Connections at a time, and of these by the published proxy's messages. Further ones are refused.
const MOST_CONNECTIONS: usize = 1000;
const MOST_SESSIONS: usize = 128;
/// Sessions that have ended and are remembered, so that a late message does not begin them anew.
const MOST_ENDED: usize = 1024;
const CONNECT_PATIENCE: Duration = Duration::from_secs(10);

type Latest = Option<(ProxiedMessage, AnonymousSenderTag)>;

/// Connects the visitors of a mixnet address to one TCP service.
pub struct NymProxyServer {
    upstream: String,
    client: MixnetClient,
    open: DashSet<Uuid>,
    latest: watch::Sender<Latest>,
    stop: (mpsc::Sender<()>, mpsc::Receiver<()>),
}

/// What ends with a run.
#[derive(Default)]
struct Connections {
    tasks: JoinSet<Uuid>,
    /// With the one sender that may write into each.
    sessions: HashMap<Uuid, (AnonymousSenderTag, Arc<Session>)>,
    ended: VecDeque<Uuid>,
}

impl NymProxyServer {
    /// Connects a client whose files are in `config_dir`, so that its address stays. `upstream` is the service's host and port;
    /// the network is that of the file `env`, or the environment's.
    ///
    /// # Errors
    /// Those of connecting.
    pub async fn new(
        upstream: &str,
        config_dir: &str,
        env: Option<String>,
        gateway: Option<NodeIdentity>,
    ) -> Result<Self> {
        let storage = StoragePaths::new_from_dir(config_dir)?.initialise_default_persistent_storage().await?;
        let mut builder = super::builder(env)?.set_storage(storage);
        if let Some(gateway) = gateway {
            builder = builder.request_gateway(gateway.to_base58_string());
        }
        Ok(Self::with_client(upstream, builder.build()?.connect_to_mixnet().await?))
    }

    /// With a client that is connected.
    pub fn with_client(upstream: &str, client: MixnetClient) -> Self {
        Self {
            upstream: upstream.to_owned(),
            client,
            open: DashSet::new(),
            latest: watch::Sender::new(None),
            stop: mpsc::channel(1),
        }
    }

    /// Works until something is sent to [`Self::disconnect_signal`], and resets the connections that are left.
    ///
    /// # Errors
    /// The client has ended, or the server has run before.
    pub async fn run_with_shutdown(&mut self) -> Result<()> {
        self.work().await
    }

    /// Ends the run.
    pub fn disconnect_signal(&self) -> mpsc::Sender<()> {
        self.stop.0.clone()
    }

    /// Where visitors reach it.
    pub fn nym_address(&self) -> &Recipient {
        self.client.nym_address()
    }

    /// Its client.
    pub fn mixnet_client_mut(&mut self) -> &mut MixnetClient {
        &mut self.client
    }

    /// Sends messages of its client.
    pub fn mixnet_client_sender(&self) -> Arc<RwLock<MixnetClientSender>> {
        Arc::new(RwLock::new(self.client.split_sender()))
    }

    /// The connections that are open.
    pub fn session_map(&self) -> &DashSet<Uuid> {
        &self.open
    }

    /// Shows the latest message of a published client. It is for watching: connections do not pass through it, where they would
    /// lose messages.
    pub fn rx(&self) -> watch::Receiver<Latest> {
        self.latest.subscribe()
    }

    /// The other end of [`Self::rx`].
    pub fn tx(&self) -> watch::Sender<Latest> {
        self.latest.clone()
    }

    /// Boxed, so that it is compiled here and not in every program.
    fn work(&mut self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let (mut listener, early) = self.client.listen_beside_messages()?;
            let mut connections = Connections::default();
            early.iter().for_each(|message| self.take(message, &mut connections));
            loop {
                tokio::select! {
                    Some(stream) = listener.accept() => if connections.tasks.len() < MOST_CONNECTIONS {
                        self.serve(Uuid::new_v4(), Link::stream(stream), &mut connections);
                    } else {
                        stream.reset();
                    },
                    message = self.client.next() => {
                        self.take(&message.context("the server's client has ended")?, &mut connections);
                    }
                    Some(id) = connections.tasks.join_next() => {
                        let id = id?;
                        self.open.remove(&id);
                        if connections.sessions.remove(&id).is_some() {
                            connections.ended.push_front(id);
                            connections.ended.truncate(MOST_ENDED);
                        }
                    }
                    _ = self.stop.1.recv() => break,
                }
            }
            connections.tasks.shutdown().await;
            self.open.clear();
            Ok(())
        })
    }

    fn take(&self, message: &ReconstructedMessage, connections: &mut Connections) {
        let (Some(tag), Ok(message)) = (message.sender_tag, bincode::deserialize::<ProxiedMessage>(&message.message))
        else {
            return;
        };
        let id = message.session_id;
        let has_room = connections.sessions.len() < MOST_SESSIONS && connections.tasks.len() < MOST_CONNECTIONS;
        if has_room && !self.open.contains(&id) && !connections.ended.contains(&id) {
            let session = Session::new(id, Peer::Opener(tag), self.client.split_sender());
            connections.sessions.insert(id, (tag, session.clone()));
            self.serve(id, Link::Messages(session), connections);
        }
        if !self.latest.is_closed() {
            self.latest.send_replace(Some((message.clone(), tag)));
        }
        if let Some((_, session)) = connections.sessions.get(&id).filter(|(owner, _)| *owner == tag) {
            session.take(message);
        }
    }

    fn serve(&self, id: Uuid, link: Link, connections: &mut Connections) {
        let upstream = self.upstream.clone();
        self.open.insert(id);
        connections.tasks.spawn(async move {
            let socket =
                timeout(CONNECT_PATIENCE, TcpStream::connect(&upstream)).await.unwrap_or_else(|late| Err(late.into()));
            link.carry(socket.map(Socket::new).with_context(|| format!("cannot connect to {upstream}")), IDLE).await;
            id
        });
    }
}
