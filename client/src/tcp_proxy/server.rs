//! The end before the service.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use dashmap::DashSet;
use futures::StreamExt;
use futures::future::BoxFuture;
use nym_client_core::streams::Peer;
use nym_io::net::TcpStream;
use parking_lot::Mutex;
use tokio::sync::{RwLock, mpsc, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, timeout};
use uuid::Uuid;

use super::ProxiedMessage;
use super::session::{IDLE, Link, Session};
use crate::mixnet::{
    AnonymousSenderTag, MixnetClient, MixnetClientSender, NodeIdentity, Recipient, ReconstructedMessage, StoragePaths,
};
use crate::socket::Socket;

/// Connections at a time, and of these by the published proxy's messages.
const MOST_CONNECTIONS: usize = 1000;
const MOST_SESSIONS: usize = 128;
/// Proxy clients have a tag for each connection.
const MOST_OF_A_SENDER: usize = 16;
/// A connection that has been silent for so long gives its place to a new one, if there is no other.
const DISPENSABLE: Duration = Duration::from_secs(30);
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
    places: HashMap<Uuid, Place>,
    ended: VecDeque<Uuid>,
}

struct Place {
    /// The only one who may write into it.
    peer: Peer,
    /// Unless it is a stream.
    session: Option<Arc<Session>>,
    active: Arc<Mutex<Instant>>,
    task: AbortHandle,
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

    /// Leaves the network after a run, once visitors have been told of the resets. If it is only dropped, they wait for up to a minute.
    pub async fn disconnect(self) {
        self.client.disconnect().await;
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
                    Some(stream) = listener.accept() => {
                        self.serve(Uuid::new_v4(), stream.peer(), Link::stream(stream), &mut connections);
                    }
                    message = self.client.next() => {
                        self.take(&message.context("the server's mixnet client has stopped")?, &mut connections);
                    }
                    // One that was aborted is forgotten already.
                    Some(ended) = connections.tasks.join_next() => if let Ok(id) = ended {
                        self.forget(id, &mut connections);
                    },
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
        let (id, peer) = (message.session_id, Peer::Opener(tag));
        if !connections.places.contains_key(&id) && !connections.ended.contains(&id) {
            self.serve(id, peer, Link::Messages(Session::new(id, peer, self.client.split_sender())), connections);
        }
        if !self.latest.is_closed() {
            self.latest.send_replace(Some((message.clone(), tag)));
        }
        if let Some(Place { session: Some(session), .. }) =
            connections.places.get(&id).filter(|place| place.peer == peer)
        {
            session.take(message);
        }
    }

    /// A stream for which there is no room is reset.
    fn serve(&self, id: Uuid, peer: Peer, link: Link, connections: &mut Connections) {
        let session = if let Link::Messages(session) = &link { Some(session.clone()) } else { None };
        if !self.make_room(peer, session.is_some(), connections) {
            return;
        }
        let active = Arc::new(Mutex::new(Instant::now()));
        let (upstream, noted) = (self.upstream.clone(), active.clone());
        let task = connections.tasks.spawn(async move {
            let socket =
                timeout(CONNECT_PATIENCE, TcpStream::connect(&upstream)).await.unwrap_or_else(|late| Err(late.into()));
            if let Err(error) = &socket {
                tracing::warn!(%upstream, %error, "rejected a session: cannot connect to the service");
            }
            link.carry(socket.map(Socket::new).with_context(|| format!("cannot connect to {upstream}")), IDLE, &noted)
                .await;
            id
        });
        self.open.insert(id);
        connections.places.insert(id, Place { peer, session, active, task });
    }

    fn make_room(&self, peer: Peer, is_session: bool, connections: &mut Connections) -> bool {
        let alike = connections.places.iter().filter(|(_, place)| place.session.is_some() == is_session);
        if alike.clone().filter(|(_, place)| place.peer == peer).count() >= MOST_OF_A_SENDER {
            return false;
        }
        if alike.clone().count() < if is_session { MOST_SESSIONS } else { MOST_CONNECTIONS - MOST_SESSIONS } {
            return true;
        }
        let quietest = alike.map(|(id, place)| (place.active.lock().elapsed(), *id)).max();
        let Some((_, id)) = quietest.filter(|(silence, _)| *silence >= DISPENSABLE) else { return false };
        self.forget(id, connections);
        true
    }

    fn forget(&self, id: Uuid, connections: &mut Connections) {
        self.open.remove(&id);
        connections.places.remove(&id).into_iter().for_each(|place| place.task.abort());
        connections.ended.push_front(id);
        connections.ended.truncate(MOST_ENDED);
    }
}
