//! Keeps the machine as the user wants it. The firewall is closed first and opened last, and stays while anything else fails.

use std::cell::Cell;
use std::future::pending;
use std::rc::Rc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures::future::OptionFuture;
use nym_files::{wipe, write_private};
use nym_program::sentence;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::device::Device;
use super::firewall::{Firewall, Openings};
use super::links::{Links, Watcher};
use super::resolver;
use super::routes::Routes;
use crate::program::context::{self, Daemon};
use crate::program::control::Request;
use crate::sessions::Sessions;
use crate::{Account, Home, Result, State, Status, Step, Vpn, access};

/// In the folder from `connect` until `disconnect`, so that a crash or a reboot opens nothing.
const WANTED: &str = "connected";
/// Between two looks at the system's resolver, and between two at all else.
const LOOK: Duration = Duration::from_secs(1);
const INSPECTION: Duration = Duration::from_secs(5);
const MOST_REQUESTS: usize = 64;

type Requests = mpsc::Receiver<(Request, oneshot::Sender<Result<()>>)>;

pub(super) struct Supervisor {
    home: Home,
    is_wanted: bool,
    /// `None` in proxy mode.
    routes: Option<Routes>,
    firewall: Firewall,
    links: Option<Watcher>,
    /// Whether the system's resolver is left alone.
    pub(super) keeps_dns: bool,
    /// Why names do not resolve. Other traffic passes.
    dns_failure: Option<String>,
    /// What the firewall lets through.
    openings: Option<Openings>,
    has_firewall: Rc<Cell<bool>>,
    vpn: Option<(Vpn, watch::Receiver<Status>)>,
    device: Option<Device>,
    /// Why something is not in place.
    failure: Option<State>,
    status: watch::Sender<Status>,
}

impl Supervisor {
    pub(super) fn new(home: Home, has_device: bool, firewall: Firewall) -> Result<Self> {
        Ok(Self {
            is_wanted: home.path(WANTED).exists(),
            routes: has_device.then(|| Routes::new(&home)).transpose()?,
            home,
            firewall,
            links: has_device.then(Watcher::new).transpose()?,
            keeps_dns: false,
            dns_failure: None,
            openings: None,
            has_firewall: Rc::default(),
            vpn: None,
            device: None,
            failure: None,
            status: watch::Sender::default(),
        })
    }

    /// Closes the firewall if the last run was connected, and otherwise removes what that may have left.
    pub(super) async fn resume(&mut self, has_folder: bool) -> Result<()> {
        if self.is_wanted {
            return self.close_firewall(true).await;
        }
        if has_folder && let Err(error) = self.disconnect().await {
            tracing::warn!(%error, "cannot remove all that an earlier run has left");
        }
        Ok(())
    }

    pub(super) fn handle(&self) -> (Daemon, Requests) {
        let ((requests, received), status) = (mpsc::channel(MOST_REQUESTS), self.status.subscribe());
        let (has_device, has_firewall) = (self.routes.is_some(), self.has_firewall.clone());
        (Daemon { requests, status, has_device, has_firewall, is_caller_root: false }, received)
    }

    /// Until a signal, which is caught from this call on.
    pub(super) fn run(mut self, mut requests: Requests) -> Result<impl Future<Output = Result<()>>> {
        let (mut interrupted, mut terminated) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        Ok(async move {
            let (mut looks, mut inspected) = (interval(LOOK), Instant::now());
            looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            self.repair().await;
            loop {
                let news = async {
                    let Some((_, news)) = &mut self.vpn else { return pending().await };
                    news.changed().await
                };
                tokio::select! {
                    _ = interrupted.recv() => return self.disconnect().await,
                    _ = terminated.recv() => break,
                    Ok(()) = news => self.publish(),
                    () = self.firewall.changed() => self.repair().await,
                    Some(()) = OptionFuture::from(self.links.as_mut().map(Watcher::changed)) => if let Some(links) = self.changed_links().await {
                        self.repair_with(Some(links)).await;
                    },
                    Some((request, answer)) = requests.recv() => {
                        let done = self.serve(request).await;
                        self.publish();
                        let _gone = answer.send(done);
                    }
                    _ = looks.tick(), if self.is_wanted => {
                        let is_intact = self.device.is_none() || self.keeps_dns || self.dns_failure.is_some() || resolver::is_intact();
                        if inspected.elapsed() >= INSPECTION || !is_intact && self.failure.is_none() {
                            self.repair().await;
                            inspected = Instant::now();
                        }
                    }
                }
            }
            self.stop_tunnel().await;
            if self.has_firewall.get() {
                tracing::warn!("traffic stays blocked until the next start, or until `nym-vpnd reset`");
            }
            Ok(())
        })
    }

    /// Goes on after a failure, and returns the first one.
    pub(super) async fn disconnect(&mut self) -> Result<()> {
        let recorded = self.home.with(|home| wipe(&home.path(WANTED))).await.map_err(Into::into);
        (self.is_wanted, self.failure, self.dns_failure) = (false, None, None);
        self.stop_tunnel().await;
        let Some(routes) = &self.routes else { return recorded };
        let (dns, routes) = (self.home.with(resolver::restore).await, routes.remove().await);
        self.firewall.remove()?;
        self.openings = None;
        self.has_firewall.set(false);
        access::IS_CONFINED.store(false, Relaxed);
        recorded.and(dns).and(routes)
    }

    async fn serve(&mut self, request: Request) -> Result<()> {
        match request {
            Request::Status => {}
            Request::Disconnect => self.disconnect().await?,
            Request::Connect if !self.is_wanted => {
                self.home.with(|home| write_private(&home.path(WANTED), b"")).await?;
                if let Err(error) = self.close_firewall(true).await {
                    let _unusable = self.firewall.remove();
                    self.home.with(|home| wipe(&home.path(WANTED))).await?;
                    return Err(error);
                }
                self.is_wanted = true;
                self.repair().await;
            }
            Request::Connect => self.configure(self.home.settings()?).await?,
            Request::Configure(settings) => self.configure(*settings).await?,
            Request::Reconnect => self.vpn.iter().for_each(|(vpn, _)| vpn.reconnect()),
            Request::Pardon => {
                self.stop_tunnel().await;
                let pardoned = self.home.with(Sessions::pardon).await;
                self.repair().await;
                pardoned?;
            }
        }
        Ok(())
    }

    async fn configure(&mut self, settings: crate::Settings) -> Result<()> {
        if self.is_wanted {
            self.close_firewall(false).await?;
        }
        match &mut self.vpn {
            Some((vpn, _)) => {
                // For the fronting options.
                context::network(&self.home, &settings)?;
                vpn.reconfigure(settings).await?;
            }
            None if self.is_wanted => self.home.replace(&settings).await?,
            None => {}
        }
        self.repair().await;
        Ok(())
    }

    /// Puts in place whatever is wanted and missing: at first, and after another program has removed it.
    async fn repair(&mut self) {
        self.repair_with(None).await;
    }

    /// Without `changed_links`, the links are read when they are needed.
    async fn repair_with(&mut self, changed_links: Option<Links>) {
        if self.is_wanted {
            let failure = self.set_up(changed_links).await.err();
            let failure =
                failure.map(|error| State::Error { reason: sentence(&error), exit_code: error.exit().number() });
            self.failure = failure;
        }
        self.publish();
    }

    async fn set_up(&mut self, changed_links: Option<Links>) -> Result<()> {
        if self.routes.is_some() && !(self.has_firewall.get() && self.firewall.is_intact()) {
            if self.has_firewall.replace(false) {
                tracing::warn!(
                    "another program has changed the firewall, so traffic may have leaked: restoring the rules"
                );
            }
            match changed_links {
                Some(links) => self.close_firewall_for(links, true)?,
                None => self.close_firewall(true).await?,
            }
            // After this line, the log does not take the next change for a repeat.
            tracing::info!("the firewall's rules are in place again");
        } else if let Some(links) = changed_links {
            self.close_firewall_for(links, false)?;
        } else if let Some(links) = self.changed_links().await {
            self.close_firewall_for(links, false)?;
        }
        if let (Some(routes), None) = (&self.routes, &self.device) {
            // The daemon's own connections need a route before the firewall marks them.
            routes.remove_unreachable().await?;
        }
        let (vpn, _) = match &mut self.vpn {
            Some(running) => running,
            none => {
                let settings = self.home.settings()?;
                let account = Account::open(self.home.clone(), context::network(&self.home, &settings)?).await?;
                let vpn = Vpn::start_with(account, settings, self.routes.is_some()).await?;
                let news = vpn.status();
                none.insert((vpn, news))
            }
        };
        let (Some(routes), Some(openings)) = (&self.routes, &self.openings) else { return Ok(()) };
        if let Some(broken) = self.device.take_if(|device| device.has_failed()) {
            broken.close().await;
        }
        let is_new = self.device.is_none();
        let device = match &mut self.device {
            Some(device) => device,
            none => none.insert(Device::open(vpn.way.clone())?),
        };
        if !self.keeps_dns {
            device.hide(resolver::search_domains(&self.home));
        }
        routes.add(device, openings.lan).await?;
        if !self.keeps_dns {
            let is_new = is_new || self.failure.is_some();
            let bridges = openings.links.local_bridges.clone();
            let set = self.home.with(move |home| resolver::set(home, is_new, &bridges)).await;
            let before = std::mem::replace(&mut self.dns_failure, set.err().map(|error| sentence(&error)));
            self.dns_failure.iter().filter(|_| before.is_none()).for_each(|failure| tracing::warn!("{failure}"));
        }
        Ok(())
    }

    /// The links, if they differ from those that the firewall's rules were written for.
    async fn changed_links(&self) -> Option<Links> {
        let known = &self.openings.as_ref()?.links;
        Some(self.links.as_ref()?.read().await).filter(|links| links != known)
    }

    /// Unless it is to be written `anew`, only if the options have changed it.
    async fn close_firewall(&mut self, anew: bool) -> Result<()> {
        let Some(links) = &self.links else { return Ok(()) };
        self.close_firewall_for(links.read().await, anew)
    }

    fn close_firewall_for(&mut self, links: Links, anew: bool) -> Result<()> {
        // Options that cannot be read open nothing. Starting the tunnel reports them.
        let openings = Openings::of(&self.home.options().unwrap_or_default(), links);
        if anew || self.openings.as_ref() != Some(&openings) {
            self.firewall.apply(&openings)?;
            self.openings = Some(openings);
            self.has_firewall.set(true);
            access::IS_CONFINED.store(true, Relaxed);
        }
        Ok(())
    }

    async fn stop_tunnel(&mut self) {
        if let Some(device) = self.device.take() {
            device.close().await;
        }
        if let Some((vpn, _)) = self.vpn.take() {
            vpn.disconnect().await;
        }
    }

    fn publish(&mut self) {
        let mut status = self.vpn.as_mut().map(|(_, news)| news.borrow_and_update().clone()).unwrap_or_default();
        let starting = State::Connecting { step: Step::Choosing, attempt: 1 };
        let own = self.failure.clone().or((self.is_wanted && self.vpn.is_none()).then_some(starting));
        status.state = own.unwrap_or(status.state);
        if let (Some(exit), Some(failure)) = (&mut status.exit, &self.dns_failure) {
            exit.warning = Some(exit.warning.iter().fold(failure.clone(), |text, other| format!("{text}; {other}")));
        }
        self.status.send_if_modified(|known| {
            if known.state != status.state {
                tracing::info!("{}", Status { state: status.state.clone(), ..Status::default() });
            }
            // Listeners are not woken for every byte.
            let essence = |status: &Status| {
                let hops = [&status.entry, &status.exit].map(|hop| hop.clone().map(|hop| (hop.tickets, hop.warning)));
                (status.state.clone(), status.proxy, hops)
            };
            essence(&std::mem::replace(known, status)) != essence(known)
        });
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        if let Some(Err(error)) = self.openings.as_ref().map(|openings| self.firewall.unlock(openings)) {
            tracing::warn!(%error, "cannot unlock the firewall");
        }
    }
}
