//! Does what the [`Machine`] wants: attempts, tunnels and pauses, on a thread that may wait for the disk. Packets and proxies
//! never wait for it.

use std::cell::{Cell, RefCell};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use nym_keyfiles::FileLock;
use nym_topology::Topology;
use nyxd_client::machine_time;
use rand::rngs::OsRng;
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::gateways::{Choice, Directory, Gateway, Standing};
use crate::machine::{Machine, State};
use crate::meter::most_tickets;
use crate::proxy::{Proxy, Used, Way};
use crate::registration::register;
use crate::sessions::Sessions;
use crate::tab::Tab;
use crate::upkeep::Tunnel;
use crate::{Account, Kind, Result, Settings, Status};

/// With so few tickets of a type the person is warned, or more are bought.
pub(crate) const FEW_TICKETS: u64 = 5;
/// With so many, more are bought at some moment of the next hour, which no gateway can foresee or bring about.
const STOCK: u64 = 15;
const STOCKTAKING: Duration = Duration::from_secs(3600);
/// Between a payment and a purchase that cannot wait, at most.
const LONGEST_DELAY: Duration = Duration::from_secs(15);

/// A client that keeps a tunnel up, and offers it as a proxy, until it is dropped.
pub struct Vpn {
    settings: watch::Sender<Settings>,
    status: watch::Sender<Status>,
    way: watch::Receiver<Way>,
    proxy: Option<Proxy>,
    driver: JoinHandle<()>,
}

/// What all attempts share.
pub(crate) struct Client {
    pub(crate) account: Account,
    pub(crate) sessions: RefCell<Sessions>,
    pub(crate) settings: watch::Receiver<Settings>,
    pub(crate) status: watch::Sender<Status>,
    /// Whether its keys are for another WireGuard.
    pub(crate) exports: bool,
    /// A gateway was topped up.
    pub(crate) spent: Notify,
    pub(crate) topology: watch::Receiver<Option<Arc<Topology>>>,
    /// Tickets of this run, for entries and for exits,
    pub(crate) paid: [Cell<u64>; 2],
    /// and how many of each the person has asked for.
    wished: Cell<u64>,
    used: Used,
    machine: RefCell<Machine>,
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
        let directory = Directory::new(&account.home, &account.network.details)?;
        let (wanted, settings) = (settings.proxy, watch::Sender::new(settings));
        let client = Client::new(account, settings.subscribe(), &directory, false)?;
        let (status, way) = (client.status.clone(), client.way.subscribe());
        let proxy = if wanted.enabled { Some(Proxy::start(wanted.listen, way.clone()).await?) } else { None };
        status.send_modify(|status| status.proxy = proxy.as_ref().map(|proxy| proxy.address));
        client.note(Machine::begin);
        Ok(Self { settings, status, way, proxy, driver: client.spawn(directory) })
    }

    /// How it stands. Those who wait are woken by all but the counts of bytes.
    pub fn status(&self) -> watch::Receiver<Status> {
        self.status.subscribe()
    }

    /// Goes on with other settings; the tunnel stays unless other gateways are wanted. One that has none tries again at once.
    ///
    /// # Errors
    /// The new port cannot be used, and nothing has changed.
    pub async fn reconfigure(&mut self, settings: Settings) -> Result<()> {
        let (wanted, before) = (settings.proxy, self.settings.borrow().clone());
        if !wanted.enabled {
            self.proxy = None;
        } else if wanted != before.proxy && self.proxy.as_ref().is_none_or(|proxy| proxy.address != wanted.listen) {
            self.proxy = Some(Proxy::start(wanted.listen, self.way.clone()).await?);
        }
        self.status.send_modify(|status| {
            status.proxy = self.proxy.as_ref().map(|proxy| proxy.address);
            // Whoever asks next must not take the old tunnel, or the old failure, for the outcome.
            if settings.gateways != before.gateways || matches!(status.state, State::Error { .. }) {
                status.state = State::Connecting { step: crate::Step::Choosing, attempt: 1 };
            }
        });
        self.settings.send_replace(settings);
        Ok(())
    }

    /// Returns when the sessions are stored and the folder is free.
    pub async fn disconnect(self) {
        drop((self.proxy, self.settings));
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
        directory: &Directory,
        exports: bool,
    ) -> Result<Self> {
        Ok(Self {
            _lock: account.home.lock()?,
            sessions: RefCell::new(Sessions::load(&account.home)?),
            account,
            settings,
            status: watch::Sender::default(),
            exports,
            spent: Notify::new(),
            topology: directory.topology.subscribe(),
            paid: Default::default(),
            wished: Cell::new(0),
            used: Used::default(),
            machine: RefCell::default(),
            way: watch::Sender::new(Way::Coming),
            began: Instant::now(),
        })
    }

    fn spawn(self, directory: Directory) -> JoinHandle<()> {
        tokio::task::spawn_blocking(move || {
            tokio::runtime::Handle::current().block_on(async {
                tokio::select! {
                    () = Box::pin(self.run(directory)) => {}
                    () = Box::pin(self.buy_ahead()) => {}
                }
                self.account.settled().await;
            });
        })
    }

    /// Until nobody has the settings any more.
    async fn run(&self, mut directory: Directory) {
        let (mut settings, mut before) = (self.settings.clone(), None);
        while settings.has_changed().is_ok() {
            let choice = settings.borrow_and_update().gateways.clone();
            if before.replace(choice.clone()).as_ref() != Some(&choice) {
                self.wish(1);
            }
            let mut wishes = settings.clone();
            self.note(Machine::begin);
            let error = tokio::select! {
                Err(error) = self.serve(&mut directory, &choice) => error,
                _ = wishes.wait_for(|settings| settings.gateways != choice) => continue,
            };
            tracing::warn!(%error, "there is no tunnel");
            let pause = self.note(|machine, now| machine.fail(&error, now, &mut OsRng));
            tokio::select! {
                () = sleep(pause) => {}
                _ = settings.changed() => self.machine.borrow_mut().retry(),
            }
        }
    }

    async fn serve(&self, directory: &mut Directory, choice: &Choice) -> Result<Infallible> {
        let gateways = directory.read().await?;
        let mut tunnel = self.connect(&gateways, choice).await?;
        self.way.send_replace(Way::Open(tunnel.path.clone(), self.used.clone()));
        self.note(|machine, now| machine.connected(&tunnel.exit().identity(), now));
        tunnel.keep_up().await
    }

    /// One attempt.
    pub(crate) async fn connect<'a>(&'a self, gateways: &'a [Gateway], choice: &Choice) -> Result<Tunnel<'a>> {
        let mtu = self.account.home.mtu()?;
        let [entry, exit] = choice.pair(gateways, &|kind, gateway| self.standing(kind, gateway), &mut OsRng)?;
        self.note(|machine, _| machine.chosen(entry.identity()));
        let (mut entry, mut exit) = (Tab::open(self, Kind::Entry, entry), Tab::open(self, Kind::Exit, exit));
        entry.provide().await?;
        exit.provide().await?;
        let hops = Box::pin(register(&mut entry, &mut exit)).await?;
        self.note(|machine, _| machine.registered());
        Box::pin(Tunnel::open([entry, exit], hops, mtu)).await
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

    fn standing(&self, kind: Kind, gateway: &Gateway) -> Standing {
        let stored = self.sessions.borrow().standing(kind, gateway, self.exports, machine_time());
        let failed = self.machine.borrow().avoided().get(&gateway.identity()).map(|(at, _)| Standing::Failed(*at));
        failed.into_iter().fold(stored, Standing::max)
    }

    /// Tells the machine of an event, and everybody else of what follows.
    fn note<T>(&self, event: impl FnOnce(&mut Machine, Duration) -> T) -> T {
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
            status.avoided = avoided.map(|(who, how)| (who.clone(), how.clone())).collect();
            if !matches!(status.state, State::Connected { .. }) {
                (status.entry, status.exit) = (None, None);
            }
        });
        result
    }

    async fn buy_ahead(&self) {
        let calmly = async {
            loop {
                sleep(STOCKTAKING.mul_f64(rand::random())).await;
                self.restock(STOCK).await;
            }
        };
        let urgently = async {
            loop {
                self.spent.notified().await;
                sleep(LONGEST_DELAY.mul_f64(rand::random())).await;
                self.restock(FEW_TICKETS).await;
            }
        };
        tokio::join!(calmly, urgently);
    }

    /// For the hops that cost tickets.
    async fn restock(&self, least: u64) {
        let Status { entry, exit, .. } = self.status.borrow().clone();
        for (kind, hop) in [(Kind::Entry, entry), (Kind::Exit, exit)] {
            let may_buy = self.settings.borrow().auto_buy && hop.is_some_and(|hop| hop.balance.is_some());
            if may_buy && let Err(error) = self.account.restock(kind, least).await {
                tracing::warn!(%error, %kind, "cannot buy tickets");
            }
        }
    }
}
