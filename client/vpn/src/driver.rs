//! Does what the [`Machine`] wants: attempts, tunnels and pauses, on a thread that may wait for the disk. Packets and proxies
//! never wait for it.

mod outage;
mod purchases;
mod records;
mod selection;
mod stock;
mod tickets;

use std::cell::{Cell, RefCell};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use nym_files::FileLock;
use nym_netstack::{Mask, Stack};
use nym_topology::{Entries, HopStake, Topology};
use nym_wireguard::{StaticSecret, Transport};
use nyxd_client::machine_time;
use outage::Connections;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::gateways::{Choice, Directory, Gateway, Listed};
use crate::machine::{Machine, State};
use crate::meter::most_tickets;
use crate::names::{Names, Rules};
use crate::options::Route;
use crate::proxy::Proxy;
use crate::registration::{self, register};
use crate::sessions::Sessions;
use crate::tab::Tab;
use crate::upkeep::Tunnel;
use crate::way::{Sockets, Used, Way};
use crate::{Account, Error, Home, Kind, Result, Settings, Status, access, mixnet};

/// For a client of the mixnet to say farewell and free its folder.
const FAREWELL: Duration = Duration::from_secs(10);
/// With it, both layers of WireGuard fit into one QUIC datagram on a path of 1500 bytes.
const BRIDGED_MTU: u16 = 1280;

/// A client that keeps a tunnel up, and offers it as a proxy, until it is dropped.
pub struct Vpn {
    home: Home,
    settings: watch::Sender<Settings>,
    wanted: watch::Sender<Wanted>,
    rules: watch::Sender<Arc<Rules>>,
    status: watch::Sender<Status>,
    pub(crate) way: watch::Receiver<Way>,
    proxy: Option<Proxy>,
    driver: JoinHandle<()>,
}

/// Any change to it takes a new tunnel.
#[derive(Clone, PartialEq)]
struct Wanted {
    choice: Choice,
    route: Route,
    /// How often the user has asked for other gateways.
    reconnections: u32,
}

/// What all attempts share.
pub(crate) struct Client {
    pub(crate) account: Account,
    pub(crate) sessions: RefCell<Sessions>,
    pub(crate) entries: Entries,
    pub(crate) settings: watch::Receiver<Settings>,
    pub(crate) status: watch::Sender<Status>,
    /// Whether its keys are for another WireGuard.
    pub(crate) exports: bool,
    pub(crate) topology: watch::Receiver<Option<Arc<Topology>>>,
    /// Behind the hops of the last choice.
    pub(crate) stakes: RefCell<Vec<HopStake>>,
    /// Tickets of this run, for entries and for exits,
    pub(crate) paid: [Cell<u64>; 2],
    /// and how many of each the person has asked for.
    pub(crate) wished: Cell<u64>,
    /// Whether the entry, and the exit, of this attempt will soon stop without another ticket.
    pub(crate) needs_ticket: [Cell<bool>; 2],
    /// As in the last selection.
    needs_common_type: Cell<bool>,
    pub(crate) used: Used,
    pub(crate) mixnet: mixnet::Spending,
    /// It has to end before its keys can be used again.
    pub(crate) last_mixnet: RefCell<Option<smolmix::Tunnel>>,
    rules: watch::Receiver<Arc<Rules>>,
    /// Whether the daemon's device shares the tunnel.
    has_device: bool,
    connections: RefCell<Option<Connections>>,
    /// What the user can do if a failed gateway is tried again while a rule keeps others away.
    advice: Cell<Option<&'static str>>,
    /// The gateways of the WireGuard tunnel that is up.
    serving: RefCell<Option<[Listed; 2]>>,
    pub(crate) machine: RefCell<Machine>,
    way: watch::Sender<Way>,
    began: Instant,
    _lock: FileLock,
}

impl Vpn {
    /// Opens the proxy and begins to connect.
    ///
    /// # Errors
    /// The folder or the proxy's port cannot be used; nothing was paid.
    pub async fn start(account: Account, settings: Settings) -> Result<Self> {
        Self::start_with(account, settings, false).await
    }

    pub(crate) async fn start_with(account: Account, settings: Settings, has_device: bool) -> Result<Self> {
        let directory =
            Directory::through(account.wallet.route().clone(), &account.home, &account.wallet.network().details)?;
        let (home, options) = (account.home.clone(), account.home.options()?);
        let wanted = Wanted { choice: settings.gateways.clone(), route: options.route(), reconnections: 0 };
        let (wanted, rules) = (watch::Sender::new(wanted), watch::Sender::new(Rules::new(&home, &options)?));
        let (port, settings) = (settings.proxy, watch::Sender::new(settings));
        let client = Client::new(account, settings.subscribe(), rules.subscribe(), &directory, false)?;
        let client = Client { has_device, ..client };
        let (status, way) = (client.status.clone(), client.way.subscribe());
        let proxy = if port.enabled { Some(Proxy::start(port.listen, way.clone()).await?) } else { None };
        status.send_modify(|status| status.proxy = proxy.as_ref().map(|proxy| proxy.address));
        client.note(Machine::begin);
        let driver = client.spawn(directory, wanted.subscribe());
        Ok(Self { home, settings, wanted, rules, status, way, proxy, driver })
    }

    /// How it stands. Those who wait are woken by all but the counts of bytes.
    pub fn status(&self) -> watch::Receiver<Status> {
        self.status.subscribe()
    }

    /// Goes on with other settings, and with the folder's `tunnel.toml` as it is now. The tunnel stays unless another kind or other
    /// gateways are wanted. One that has none tries again at once.
    ///
    /// # Errors
    /// The new port cannot be used, and nothing has changed.
    pub(crate) async fn reconfigure(&mut self, settings: Settings) -> Result<()> {
        let (options, wanted, before) = (self.home.options()?, settings.proxy, self.settings.borrow().clone());
        let rules = Rules::new(&self.home, &options)?;
        if !wanted.enabled {
            self.proxy = None;
        } else if wanted != before.proxy && self.proxy.as_ref().is_none_or(|proxy| proxy.address != wanted.listen) {
            self.proxy = Some(Proxy::start(wanted.listen, self.way.clone()).await?);
        }
        self.status.send_modify(|status| status.proxy = self.proxy.as_ref().map(|proxy| proxy.address));
        self.rules.send_replace(rules);
        let choice = settings.gateways.clone();
        self.settings.send_replace(settings);
        self.want(|wanted| (wanted.choice, wanted.route) = (choice, options.route()));
        Ok(())
    }

    /// Makes a new tunnel through the user's first entry, with a new draw of the exit.
    pub(crate) fn reconnect(&self) {
        self.want(|wanted| wanted.reconnections = wanted.reconnections.wrapping_add(1));
    }

    fn want(&self, change: impl FnOnce(&mut Wanted)) {
        let mut wanted = self.wanted.borrow().clone();
        change(&mut wanted);
        // Whoever asks next must not take the old tunnel, or the old failure, for the outcome.
        if wanted != *self.wanted.borrow() || matches!(self.status.borrow().state, State::Error { .. }) {
            let state = State::Connecting { step: crate::Step::Choosing, attempt: 1 };
            self.status.send_modify(|status| status.state = state);
        }
        self.wanted.send_replace(wanted);
    }

    /// Returns when the sessions are stored and the folder is free.
    pub async fn disconnect(self) {
        drop((self.proxy, self.wanted));
        if let Err(error) = self.driver.await {
            tracing::error!(%error, "the client did not shut down cleanly");
        }
        self.status.send_replace(Status::default());
    }
}

impl Client {
    pub(crate) fn new(
        account: Account,
        settings: watch::Receiver<Settings>,
        rules: watch::Receiver<Arc<Rules>>,
        directory: &Directory,
        exports: bool,
    ) -> Result<Self> {
        let (lock, mut sessions) = (account.home.lock()?, Sessions::load(&account.home)?);
        sessions.is_checking = false;
        account.leave_entry_to_client();
        Ok(Self {
            _lock: lock,
            sessions: RefCell::new(sessions),
            entries: account.entries(),
            account,
            settings,
            status: watch::Sender::default(),
            exports,
            topology: directory.topology.subscribe(),
            stakes: RefCell::default(),
            advice: Cell::default(),
            paid: Default::default(),
            wished: Cell::new(0),
            needs_ticket: Default::default(),
            needs_common_type: Cell::default(),
            used: Used::default(),
            mixnet: mixnet::Spending::default(),
            last_mixnet: RefCell::default(),
            rules,
            has_device: false,
            connections: RefCell::default(),
            serving: RefCell::default(),
            machine: RefCell::default(),
            way: watch::Sender::new(Way::Coming),
            began: Instant::now(),
        })
    }

    fn spawn(self, directory: Directory, wanted: watch::Receiver<Wanted>) -> JoinHandle<()> {
        nym_io::runtime::block_on_thread(move || async move {
            tokio::select! {
                () = Box::pin(self.run(directory, wanted)) => {}
                never = Box::pin(self.follow_purchases()) => match never {},
            }
            self.way.send_replace(Way::Closed);
            self.leave_mixnet().await;
            self.account.settled().await;
        })
    }

    /// Until nobody can say any more what is wanted.
    async fn run(&self, mut directory: Directory, mut news: watch::Receiver<Wanted>) {
        let mut before = None::<Wanted>;
        while news.has_changed().is_ok() {
            let wanted = news.borrow_and_update().clone();
            let before = before.replace(wanted.clone());
            if before.as_ref() != Some(&wanted) {
                self.wish(1);
            }
            let anew = before.is_some_and(|before| before.reconnections != wanted.reconnections);
            let mut wishes = news.clone();
            self.note(Machine::begin);
            self.serving.take();
            let error = tokio::select! {
                Err(error) = self.serve(&mut directory, &wanted, anew) => error,
                _ = wishes.wait_for(|now| *now != wanted) => continue,
            };
            tracing::warn!(%error, "there is no tunnel");
            let pause = self.note_failure(&error);
            // Its cover traffic costs tickets.
            self.leave_mixnet().await;
            self.interrupt_connections(&error);
            let silent = self.serving.take().filter(|_| matches!(error, Error::Gateway { kind: Kind::Entry, .. }));
            let waiting = async {
                sleep(pause).await;
                if let Some(pair) = &silent {
                    self.await_link(&directory, &wanted, pair).await;
                }
            };
            tokio::select! {
                () = waiting => {}
                _ = news.changed() => self.machine.borrow_mut().retry(),
            }
        }
    }

    async fn serve(&self, directory: &mut Directory, wanted: &Wanted, anew: bool) -> Result<Infallible> {
        self.leave_mixnet().await;
        Box::pin(self.await_tickets(&wanted.route)).await?;
        let pair = Box::pin(self.select(directory, &wanted.choice, &wanted.route, anew)).await?;
        tokio::select! {
            biased;
            never = self.renew_records(&pair) => match never {},
            failure = self.carry(directory, wanted, pair.each_ref()) => failure,
        }
    }

    async fn carry(&self, directory: &mut Directory, wanted: &Wanted, pair: [&Listed; 2]) -> Result<Infallible> {
        if let Some(timing) = wanted.route.mixnet {
            self.connections.take();
            return mixnet::serve(self, directory, pair, timing).await;
        }
        let mut tunnel = Box::pin(self.connect(pair, wanted.route.uses_bridge)).await?;
        self.open(tunnel.path.stack().clone(), tunnel.exit(), Some(&tunnel.hops[1].secret));
        self.serving.replace(Some(pair.map(Listed::clone)));
        self.connections.borrow_mut().iter_mut().for_each(|kept| kept.interrupted = None);
        tunnel.keep_up().await
    }

    /// One attempt with WireGuard.
    pub(crate) async fn connect<'a>(&'a self, [first, second]: [&'a Listed; 2], by_bridge: bool) -> Result<Tunnel<'a>> {
        let mut mtu = self.account.home.options()?.mtu;
        let (mut entry, mut exit) = (Tab::open(self, Kind::Entry, first), Tab::open(self, Kind::Exit, second));
        // Before anybody is paid, and before a check that needs the machine to be online.
        let bridge = if by_bridge { Some(registration::bridge(first).await) } else { None };
        let bridge =
            bridge.transpose().map_err(|error| entry.fault(format_args!("is unreachable by QUIC: {error}")))?;
        let may_prepare = bridge.is_some() || self.may_prepare(&first.gateway).await?;
        entry.provide(may_prepare).await?;
        exit.provide(may_prepare).await?;
        let is_built_in = first.declared.has_built_in_bridge();
        let hops = Box::pin(register(&mut entry, &mut exit, bridge.as_ref().filter(|_| is_built_in))).await?;
        self.note(|machine, _| machine.registered());
        let transport = match bridge {
            Some(bridge) => {
                mtu = if is_built_in { mtu.min(BRIDGED_MTU) } else { mtu };
                Transport::Bridge(bridge.datagrams(is_built_in))
            }
            None => Transport::Decoys(access::udp_socket(hops[0].endpoint)?),
        };
        let stack = (self.stack_for(&hops[1]), self.began);
        Box::pin(Tunnel::open([entry, exit], hops, transport, stack, mtu)).await
    }

    /// Lets applications use a tunnel. One through the mixnet has no `key` at its exit.
    pub(crate) fn open(&self, stack: Stack, exit: &Gateway, key: Option<&StaticSecret>) {
        self.note_exit(exit);
        let names = Arc::new(Names::new(stack.clone(), self.rules.clone(), key.is_none()));
        let mask = Mask::new(&key.map_or_else(rand::random, |key| key.to_bytes()));
        self.way.send_replace(Way::Open(Sockets { stack, names, mask, used: self.used.clone() }));
        self.note(|machine, now| machine.connected(&exit.identity(), now));
    }

    async fn leave_mixnet(&self) {
        let Some(tunnel) = self.last_mixnet.borrow().clone() else { return };
        let _late = timeout(FAREWELL, tunnel.shutdown()).await;
        self.last_mixnet.take();
    }

    /// The person wants what takes so many tickets of each kind.
    pub(crate) fn wish(&self, tickets: u64) {
        self.wished.update(|wished| wished + tickets);
    }

    /// Whether a further ticket of this worth is wished for, or applications have used enough for it.
    pub(crate) fn may_pay(&self, kind: Kind, worth: u64) -> bool {
        self.paid[kind as usize].get()
            < self.wished.get() + most_tickets(self.used.bytes(), worth, self.began.elapsed())
    }

    /// Tells the machine of an event, and everybody else of what follows.
    pub(crate) fn note<T>(&self, event: impl FnOnce(&mut Machine, Duration) -> T) -> T {
        let (mut machine, sessions) = (self.machine.borrow_mut(), self.sessions.borrow());
        let result = event(&mut machine, self.began.elapsed());
        match machine.state() {
            State::Connected { .. } => {}
            State::Error { .. } => drop(self.way.send_replace(Way::Closed)),
            _ => drop(self.way.send_replace(Way::Coming)),
        }
        let avoided = machine.avoided().iter().map(|(who, (_, how))| (who, how)).chain(sessions.cheats(machine_time()));
        self.status.send_modify(|status| {
            status.state = machine.state().clone();
            if let (State::Waiting { reason }, Some(advice)) = (&mut status.state, self.advice.get()) {
                *reason = format!("{reason}; {advice}");
            }
            status.avoided = avoided.map(|(who, how)| (who.clone(), how.clone())).collect();
            if !matches!(status.state, State::Connected { .. }) {
                (status.entry, status.exit) = (None, None);
            }
        });
        result
    }

    /// For records that precede no payment. After a failure they still hold until the client ends.
    fn store_sessions(&self) {
        if let Err(error) = self.sessions.borrow().store(&self.account.home) {
            tracing::warn!(%error, "cannot save what the gateways have seen");
        }
    }
}
