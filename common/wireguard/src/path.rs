//! A client's two tunnels, one inside the other, and sockets on them.

mod leg;
mod switch;
mod wire;

use std::io::{self, ErrorKind};
use std::marker::PhantomData;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use nym_netstack::dns::Resolver;
use nym_netstack::{Stack, TcpStream, UdpSocket};
use parking_lot::Mutex;
use switch::Switch;
use tokio::sync::watch;
use tokio::task::{AbortHandle, yield_now};
use tokio::time::{Instant, sleep_until};
pub use wire::Transport;
use wire::Wire;

use crate::{INNER_MTU, Kind, METADATA, PublicKey, RESOLVER, StaticSecret};

/// What a registration with one gateway has settled.
#[derive(Clone)]
pub struct Hop {
    /// The client's key, for this gateway alone.
    pub secret: StaticSecret,
    /// The gateway's key.
    pub gateway: PublicKey,
    /// The key that both share.
    pub psk: Option<[u8; 32]>,
    /// The gateway's WireGuard port.
    pub endpoint: SocketAddr,
    /// The client's address inside the tunnel.
    pub ipv4: Ipv4Addr,
    /// The same in IPv6.
    pub ipv6: Ipv6Addr,
}

/// What a user may choose.
pub struct Settings {
    /// The most for the inner tunnel, taken to be within 576 and [`INNER_MTU`]. The outer one has 80 bytes more. A path lowers it
    /// by itself where longer packets are lost.
    pub mtu: u16,
    /// A gateway that does not answer for so long is [`Health::Silent`]. Ten seconds by default, and two at least.
    pub patience: Duration,
    /// By default the exit, and public servers through the exit if that has no resolver.
    pub resolver: Resolver,
    /// A first hop that is harder to recognise than the default, plain UDP.
    pub transport: Option<Transport>,
    /// The caller's stack for applications, and the moment from which its time counts. It stays open when the path ends, so its
    /// connections can continue on the next path to the same exit.
    pub stack: Option<(Stack, Instant)>,
}

/// How a path is. The entry is named first: nothing is known of an exit behind a silent one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// The first handshake with this gateway is under way.
    Connecting(Kind),
    /// Both answer.
    Up,
    /// Handshakes with it go on. An entry that does not relay, for want of balance or will, looks like a silent exit.
    Silent(Kind),
}

/// Bytes of the messages that a gateway charges for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// To it.
    pub sent: u64,
    /// From it.
    pub received: u64,
}

/// A [`Kind`] as a type.
pub trait Side: Send + Sync + 'static {
    /// Which.
    const KIND: Kind;
}

/// [`Kind::Entry`] as a type.
#[derive(Clone, Copy, Debug)]
pub struct Entry;

/// [`Kind::Exit`] as a type.
#[derive(Clone, Copy, Debug)]
pub struct Exit;

/// The way to one gateway's metadata service. Both have the same address, and neither may see the other's tickets.
#[derive(Debug)]
pub struct Metadata<S>(Stack, PhantomData<S>);

/// A running path. It ends with its last clone.
#[derive(Clone, Debug)]
pub struct Path(Arc<Running>);

#[derive(Debug)]
struct Running {
    stacks: Stacks,
    traffic: Arc<Mutex<[Traffic; 2]>>,
    health: watch::Receiver<Health>,
    resolver: Resolver,
    driver: AbortHandle,
}

/// That of the metadata of either gateway, by kind, and that of applications, which thus cannot crowd a top-up out.
#[derive(Clone, Debug)]
struct Stacks {
    metadata: [Stack; 2],
    applications: Stack,
}

impl Path {
    /// Begins the handshakes in a task. Sockets can be used at once, and wait for them.
    ///
    /// # Errors
    /// The machine has no socket for the entry's address, or the transport's cannot be used.
    pub fn start(entry: Hop, mut exit: Hop, mut settings: Settings) -> io::Result<Self> {
        let wire = Wire::new(settings.transport.take(), entry.endpoint)?;
        exit.endpoint.set_ip(exit.endpoint.ip().to_canonical());
        let (applications, start) = settings.stack.take().unzip();
        let switch = Box::new(Switch::new(&entry, &exit, &settings, applications));
        let ((reports, health), stacks) = (watch::channel(switch.health()), switch.stacks.clone());
        let traffic = Arc::default();
        let driver =
            tokio::spawn(drive(switch, wire, start.unwrap_or_else(Instant::now), reports, Arc::clone(&traffic)))
                .abort_handle();
        Ok(Self(Arc::new(Running { stacks, traffic, health, resolver: settings.resolver, driver })))
    }

    /// The stack that applications use. Unlike [`Self::tcp_connect`], it lets them reach the exit's metadata service.
    pub fn stack(&self) -> &Stack {
        &self.0.stacks.applications
    }

    /// Returns when both gateways have answered.
    ///
    /// # Errors
    /// Which one is silent.
    pub async fn up(&self) -> Result<(), Kind> {
        self.silent_when(|health| !matches!(health, Health::Connecting(_))).await.map_or(Ok(()), Err)
    }

    /// Returns when a gateway is silent. One that was restarted and still knows the key gets a new handshake before that.
    pub async fn silent(&self) -> Kind {
        self.silent_when(|health| matches!(health, Health::Silent(_))).await.unwrap_or(Kind::Entry)
    }

    /// How it is, now and later.
    pub fn health(&self) -> watch::Receiver<Health> {
        self.0.health.clone()
    }

    /// Opens a connection from the exit.
    ///
    /// # Errors
    /// `ConnectionRefused` by the server or the exit's policy; `PermissionDenied` for the metadata service, at which a web page
    /// could otherwise recognise the client by its balance.
    pub async fn tcp_connect(&self, to: SocketAddr) -> io::Result<TcpStream> {
        if SocketAddr::new(to.ip().to_canonical(), to.port()) == METADATA {
            return Err(io::Error::new(
                ErrorKind::PermissionDenied,
                "applications cannot connect to the gateway's metadata endpoint",
            ));
        }
        self.0.stacks.applications.tcp_connect(to).await
    }

    /// A socket whose datagrams leave by the exit.
    ///
    /// # Errors
    /// The path is closed, or has no free port.
    pub fn udp_socket(&self) -> io::Result<UdpSocket> {
        self.0.stacks.applications.udp_socket(0)
    }

    /// The addresses of a host, asked through the tunnel.
    ///
    /// # Errors
    /// Those of [`Resolver::resolve`].
    pub async fn resolve(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        Ok(self.0.resolver.resolve(&self.0.stacks.applications, host).await?.addresses)
    }

    /// That of the entry works without the exit.
    pub fn metadata<S: Side>(&self) -> Metadata<S> {
        Metadata(self.0.stacks.metadata[S::KIND as usize].clone(), PhantomData)
    }

    /// Since the start. The gateway has counted the same, but for what was lost on the way.
    pub fn traffic(&self, kind: Kind) -> Traffic {
        self.0.traffic.lock()[kind as usize]
    }

    /// Ends it for all clones. Its sockets fail.
    pub fn close(&self) {
        self.0.driver.abort();
    }

    async fn silent_when(&self, is_awaited: fn(&Health) -> bool) -> Option<Kind> {
        match self.health().wait_for(is_awaited).await.as_deref() {
            Ok(Health::Silent(kind)) => Some(*kind),
            Ok(_) => None,
            Err(_) => Some(Kind::Entry),
        }
    }
}

impl<S: Side> Metadata<S> {
    /// Opens a connection.
    ///
    /// # Errors
    /// The gateway refuses or is silent, or the path is closed.
    pub async fn connect(&self) -> io::Result<TcpStream> {
        self.0.tcp_connect(METADATA).await
    }
}

impl<S> Clone for Metadata<S> {
    fn clone(&self) -> Self {
        Self(self.0.clone(), PhantomData)
    }
}

impl Side for Entry {
    const KIND: Kind = Kind::Entry;
}

impl Side for Exit {
    const KIND: Kind = Kind::Exit;
}

impl Default for Settings {
    fn default() -> Self {
        let mut resolver = Resolver::default();
        resolver.servers.insert(0, RESOLVER);
        Self { mtu: INNER_MTU, patience: Duration::from_secs(10), resolver, transport: None, stack: None }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

async fn drive(
    mut switch: Box<Switch>,
    mut wire: Wire,
    start: Instant,
    reports: watch::Sender<Health>,
    traffic: Arc<Mutex<[Traffic; 2]>>,
) {
    let mut alarm = pin!(sleep_until(start));
    loop {
        let (now, next) = wire.turn(&mut switch, start);
        *traffic.lock() = switch.traffic();
        reports.send_if_modified(|health| std::mem::replace(health, switch.health()) != *health);
        yield_now().await;
        if next > now {
            // To wake for nothing now and then is cheaper than to move a timer for every packet.
            if alarm.is_elapsed() || start + next < alarm.deadline() {
                alarm.as_mut().reset(start + next);
            }
            tokio::select! {
                () = switch.stacks.applications.changed() => {}
                () = switch.stacks.metadata[0].changed() => {}
                () = switch.stacks.metadata[1].changed() => {}
                () = wire.readable() => {}
                () = &mut alarm => {}
            }
        }
    }
}
