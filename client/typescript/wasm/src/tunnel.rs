//! Names and connections through an IP packet router.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use nym_client_core::{InputMessage, Recipient};
use nym_ip_packet_requests::codec::Bundler;
use nym_ip_packet_requests::session::{Event, Outgoing, Patience, Session, USUAL_MTU};
use nym_netstack::dns::{Resolved, Resolver};
use nym_netstack::{Settings, Stack};
use rustls::{ClientConfig, ClientConnection};
use serde::Deserialize;
use serde_json::json;

use crate::client::{Client, LANE};
use crate::socket::{Socket, at_once, tls_config, unless_blocked};
use crate::{Answer, Result, milliseconds, parse, value};

/// Packets that wait in the engine. Further segments are not made yet, so that TCP does not take the wait for a loss.
const MOST_QUEUED: usize = 4;
/// Until the next look while so many wait.
const QUEUE_PAUSE: Duration = Duration::from_millis(5);

/// Of what the session says. IP packets are sent once: whoever needs them sends them again.
const RETRANSMISSIONS: u32 = 2;

/// See `SetupMixTunnelOpts` in `../src/page/options.ts`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Options {
    preferred_ipr: Option<String>,
    primary_dns: Option<String>,
    fallback_dns: Option<String>,
    dns_timeout_ms: u32,
    tcp_keepalive_ms: u32,
    tcp_buffer_size: u16,
    open_reply_surbs: Option<u16>,
    data_reply_surbs: Option<u16>,
    root_certificates: Vec<String>,
}

pub struct Tunnel {
    options: Options,
    resolver: Resolver,
    tls: Arc<ClientConfig>,
    /// Or why there is none.
    exit: std::result::Result<Exit, String>,
    /// Why the router has last dropped something.
    notice: String,
    /// By numbers that the worker chooses.
    handles: BTreeMap<u32, Handle>,
}

struct Exit {
    router: Recipient,
    session: Session,
    bundler: Bundler,
    /// Once the router has given addresses.
    stack: Option<Stack>,
}

enum Handle {
    Waiting(Pin<Box<dyn Future<Output = io::Result<Handle>>>>),
    Resolved(Resolved),
    Socket(Box<Socket>),
    Failed(String),
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Call {
    /// Asks a router for addresses, in the place of any before.
    Join {
        router: String,
    },
    /// Whether they have come; an error once the router is lost.
    IsJoined {},
    Leave {},
    /// A message from the mixnet.
    Receive {},
    /// Does what is due, and answers in how many milliseconds there is more.
    Turn {},
    Notice {},
    Resolve {
        id: u32,
        name: String,
    },
    /// With TLS, if there is a name for the server to prove.
    Connect {
        id: u32,
        ip: IpAddr,
        port: u16,
        tls_name: Option<String>,
    },
    /// What has come of one of the two, or nothing yet.
    Outcome {
        id: u32,
    },
    Read {
        id: u32,
    },
    Write {
        id: u32,
    },
    Close {
        id: u32,
    },
}

impl Tunnel {
    pub fn new(options: Options) -> Result<Self> {
        if let Some(router) = &options.preferred_ipr {
            parse::<Recipient>("preferredIpr", router)?;
        }
        let mut resolver =
            Resolver { timeout: Duration::from_millis(options.dns_timeout_ms.into()), ..Resolver::default() };
        // Whoever names a server does not want the questions to go to a stranger.
        if let Some(server) = &options.primary_dns {
            resolver.servers = vec![parse("primaryDns (ip:port)", server)?];
        }
        if let Some(server) = &options.fallback_dns {
            resolver.servers.truncate(1);
            resolver.servers.push(parse("fallbackDns (ip:port)", server)?);
        }
        let (tls, exit) =
            (Arc::new(tls_config(&options.root_certificates)?), Err("no packet router was contacted".to_owned()));
        Ok(Self { options, resolver, tls, exit, notice: String::new(), handles: BTreeMap::new() })
    }

    pub fn answer(&mut self, call: Call, bytes: &[u8], client: &mut Client) -> Answer {
        let now = client.now();
        match call {
            Call::Join { router } => {
                self.lose("the tunnel has switched to another router".to_owned());
                // The worker has the deadline.
                let session =
                    Session::new(rand::random(), Patience { connect: Duration::MAX, ..Patience::default() }, now);
                let router = parse("the router's address", &router)?;
                self.exit = Ok(Exit { router, session, bundler: Bundler::default(), stack: None });
            }
            Call::IsJoined {} => return value(self.exit()?.stack.is_some()),
            Call::Leave {} => {
                let exit = self.exit()?;
                client.send(message(exit.router, exit.session.disconnect(now), None))?;
            }
            Call::Receive {} => self.exit.iter_mut().for_each(|exit| exit.session.receive(bytes, now)),
            Call::Turn {} => {
                let next = self.turn(client, now).map_err(|error| self.lose(error.to_string()));
                // Timers have rung, or the stack is closed.
                self.handles.values_mut().for_each(Handle::turn);
                return value(next.ok().flatten().map(|next| milliseconds(next.saturating_sub(now))));
            }
            Call::Notice {} => return value(&self.notice),
            Call::Resolve { id, name } => {
                let (stack, resolver) = (self.stack()?, self.resolver.clone());
                let resolving = async move { resolver.resolve(&stack, &name).await.map(Handle::Resolved) };
                self.handles.insert(id, Handle::Waiting(Box::pin(resolving)));
            }
            Call::Connect { id, ip, port, tls_name } => {
                let name = tls_name.map(TryInto::try_into).transpose()?;
                let tls = name.map(|name| ClientConnection::new(self.tls.clone(), name)).transpose()?;
                let (stack, socket) = (self.stack()?, |tcp| Handle::Socket(Box::new(Socket::new(tcp, tls))));
                let connecting = async move { stack.tcp_connect((ip, port).into()).await.map(socket) };
                self.handles.insert(id, Handle::Waiting(Box::pin(connecting)));
            }
            Call::Outcome { id } => match self.handles.get(&id) {
                Some(Handle::Waiting(_)) => {}
                Some(Handle::Resolved(Resolved { addresses, ttl })) => return value((addresses, milliseconds(*ttl))),
                _ => return value(self.socket(id)?.is_ready()),
            },
            Call::Read { id } => {
                let read = self.socket(id)?.read()?;
                return Ok((json!(read.is_some()), read.unwrap_or_default()));
            }
            Call::Write { id } => return value(self.socket(id)?.write(bytes)?),
            Call::Close { id } => drop(self.handles.remove(&id)),
        }
        value(())
    }

    /// When there is something to do next.
    fn turn(&mut self, client: &mut Client, now: Duration) -> Result<Option<Duration>> {
        let Ok(Exit { router, session, bundler, stack }) = &mut self.exit else { return Ok(None) };
        let options = &self.options;
        while let Some(event) = session.poll(now) {
            match event {
                Event::Send(outgoing) => {
                    client.send(message(*router, outgoing, options.open_reply_surbs.filter(|_| stack.is_none())))?;
                }
                Event::Connected { ips, mtu } => {
                    *stack = Some(Stack::new(ips.ipv4, ips.ipv6, options.stack(mtu), rand::random()))
                }
                Event::Packets(packets) => {
                    if let Some(stack) = stack {
                        packets.iter().for_each(|packet| stack.receive(packet, now));
                    }
                }
                Event::Notice(notice) => self.notice = notice.to_string(),
                Event::Ended(end) => return Err(end.into()),
            }
        }
        let Some(stack) = stack else { return Ok(session.next_deadline()) };
        self.handles.values_mut().for_each(Handle::turn);
        while client.engine()?.lane_length(LANE) < MOST_QUEUED {
            let Some(bundle) = bundler.bundle(|| stack.transmit(now)) else {
                return Ok(session.next_deadline().into_iter().chain(stack.next_deadline(now)).min());
            };
            client.send(
                message(*router, session.data(bundle, now), options.data_reply_surbs).with_max_retransmissions(0),
            )?;
        }
        Ok(Some(now + QUEUE_PAUSE))
    }

    fn lose(&mut self, reason: String) {
        if let Ok(stack) = self.stack() {
            stack.close(&reason);
        }
        self.exit = Err(reason);
    }

    fn exit(&mut self) -> Result<&mut Exit> {
        Ok(self.exit.as_mut().map_err(|reason| reason.as_str())?)
    }

    fn stack(&mut self) -> Result<Stack> {
        Ok(self.exit()?.stack.clone().ok_or("the router has assigned no addresses yet")?)
    }

    fn socket(&mut self, id: u32) -> Result<&mut Socket> {
        match self.handles.get_mut(&id) {
            Some(Handle::Socket(socket)) => Ok(socket),
            Some(Handle::Failed(reason)) => Err(reason.as_str().into()),
            _ => Err("the connection is not open".into()),
        }
    }
}

impl Options {
    fn stack(&self, mtu: Option<u16>) -> Settings {
        let keep_alive = Duration::from_millis(self.tcp_keepalive_ms.into());
        Settings { mtu: mtu.unwrap_or(USUAL_MTU), tcp_buffer: self.tcp_buffer_size, keep_alive, ..Settings::default() }
    }
}

impl Handle {
    fn turn(&mut self) {
        if let Self::Waiting(work) = self
            && let Some(outcome) = unless_blocked(at_once(|context| work.as_mut().poll(context))).transpose()
        {
            *self = outcome.unwrap_or_else(|error| Self::Failed(error.to_string()));
        }
        if let Self::Socket(socket) = self
            && let Err(error) = socket.turn()
        {
            *self = Self::Failed(error.to_string());
        }
    }
}

fn message(router: Recipient, Outgoing { message, reply_blocks }: Outgoing, wanted: Option<u16>) -> InputMessage {
    InputMessage::new_anonymous(router, message, wanted.map_or(reply_blocks, u32::from), LANE, None)
        .with_max_retransmissions(RETRANSMISSIONS)
}
