//! A tunnel that stands: each gateway is asked for its balance, and paid ahead of need, inside its own tunnel
//! (`docs/protocol/clients-and-exit.md` 5.7).

use std::convert::Infallible;
use std::time::Duration;

use nym_netstack::Stack;
use nym_ticketbooks::{FEW_TICKETS, Stock};
use nym_vpn_requests::metadata;
use nym_wireguard::{Entry, Exit, Health, Hop, Path, TcpStream, Traffic, Transport};
use tokio::time::{Instant, sleep};

use crate::gateways::Gateway;
use crate::meter::Pace;
use crate::tab::{Answer, Tab, soon};
use crate::{Error, HopStatus, Kind, Result};

/// Between two looks at the client's own count.
const TICK: Duration = Duration::from_millis(100);
/// Between two questions for a balance that should be ample.
const REST: Duration = Duration::from_secs(10);
/// After a question or a payment that has failed.
const RETRY: Duration = Duration::from_secs(1);
/// Questions in a row that a gateway may leave unanswered.
const MOST_UNANSWERED: u32 = 3;
/// A balance that is too small for a packet.
const EMPTY: u64 = 1500;

/// It ends, and its counts are stored, when it is dropped.
pub(crate) struct Tunnel<'a> {
    pub(crate) path: Path,
    pub(crate) hops: [Hop; 2],
    pub(crate) keepers: [Keeper<'a>; 2],
    is_bridged: bool,
}

/// Keeps one gateway paid. Its tickets and the way that they take both follow from the tab's kind, so that neither gateway can
/// be shown the other's.
pub(crate) struct Keeper<'a> {
    pub(crate) tab: Tab<'a>,
    pub(crate) shown: HopStatus,
    path: Path,
    /// What the gateway last said, less what was carried since.
    expected: u64,
    pace: Pace,
    began: Instant,
    last_count: Instant,
}

impl<'a> Tunnel<'a> {
    /// Returns when both gateways have answered through it.
    pub(crate) async fn open(
        tabs: [Tab<'a>; 2],
        hops: [Hop; 2],
        transport: Transport,
        stack: (Stack, Instant),
        mtu: u16,
    ) -> Result<Self> {
        let is_bridged = matches!(transport, Transport::Bridge(_));
        let settings =
            nym_wireguard::Settings { mtu, transport: Some(transport), stack: Some(stack), ..Default::default() };
        let path = Path::start(hops[0].clone(), hops[1].clone(), settings)?;
        let mut tunnel = Self { keepers: tabs.map(|tab| Keeper::new(tab, path.clone())), path, hops, is_bridged };
        // The entry first: without a balance it lets nothing through to the exit.
        let outer = tunnel
            .path
            .health()
            .wait_for(|health| *health != Health::Connecting(Kind::Entry))
            .await
            .map(|health| *health);
        if outer.is_ok_and(|health| health == Health::Silent(Kind::Entry)) {
            return Err(tunnel.silence(Kind::Entry));
        }
        tunnel.keepers[0].begin().await?;
        tunnel.path.up().await.map_err(|kind| tunnel.silence(kind))?;
        tunnel.keepers[1].begin().await?;
        Ok(tunnel)
    }

    pub(crate) fn exit(&self) -> &Gateway {
        self.keepers[1].tab.gateway
    }

    /// Until it breaks.
    pub(crate) async fn keep_up(&mut self) -> Result<Infallible> {
        let [entry, exit] = &mut self.keepers;
        let (path, client) = (&self.path, entry.tab.client);
        let silent = async {
            loop {
                match path.silent().await {
                    // The entry may be waiting for that ticket.
                    Kind::Exit if client.account.is_buying() || client.sessions.borrow().is_checking => {
                        sleep(REST).await
                    }
                    kind => break kind,
                }
            }
        };
        let mut error = tokio::select! {
            Err(error) = entry.run() => error,
            Err(error) = exit.run() => error,
            kind = silent => self.silence(kind),
        };
        if matches!(error, Error::Gateway { kind: Kind::Exit, .. }) {
            // An entry that has stopped carrying looks the same.
            error = self.keepers[0].look().await.err().unwrap_or(error);
        }
        if matches!(error, Error::Cheated { kind: Kind::Entry, .. }) {
            // An honest entry also counts what an exit sends faster than the client's line takes it. If that cost the exit nothing,
            // it could have entries barred until its accomplice is chosen.
            self.keepers[1].tab.accuse("may have flooded the entry, which overcharged".to_owned())?;
        }
        Err(error)
    }

    fn silence(&self, kind: Kind) -> Error {
        let tab = &self.keepers[usize::from(kind == Kind::Exit)].tab;
        let advice = match kind {
            Kind::Entry if self.is_bridged => return tab.fault("does not respond through its QUIC bridge"),
            Kind::Entry => "; if WireGuard is blocked here, try `nym-vpnc tunnel set --circumvention-transports on`",
            Kind::Exit => "",
        };
        tab.fault(format_args!("does not respond on UDP port {}{advice}", tab.gateway.vpn.tunnel_port))
    }
}

impl Drop for Tunnel<'_> {
    fn drop(&mut self) {
        self.path.close();
        for keeper in &mut self.keepers {
            keeper.count();
            keeper.tab.is_carrying = false;
            if let Err(error) = keeper.tab.store() {
                tracing::warn!(%error, "cannot save the traffic count: the next tunnel will trust the balance that the gateway reports");
            }
        }
    }
}

impl<'a> Keeper<'a> {
    fn new(tab: Tab<'a>, path: Path) -> Self {
        let shown =
            HopStatus { identity: tab.gateway.identity(), country: tab.gateway.country(), ..HopStatus::default() };
        Self { tab, shown, path, expected: 0, pace: Pace::default(), began: Instant::now(), last_count: Instant::now() }
    }

    async fn begin(&mut self) -> Result<()> {
        self.look().await?;
        self.replenish().await?;
        (self.tab.is_carrying, self.tab.session.has_served) = (true, true);
        self.tab.store()
    }

    async fn run(&mut self) -> Result<Infallible> {
        let (mut asked, mut unanswered) = (Instant::now(), 0);
        loop {
            sleep(TICK).await;
            self.count();
            self.show();
            if asked.elapsed() < REST && !self.is_due(self.reserve()) {
                continue;
            }
            match self.look().await {
                Err(Error::Gateway { .. }) if unanswered < MOST_UNANSWERED => unanswered += 1,
                looked => (unanswered, asked) = looked.map(|()| (0, Instant::now()))?,
            }
            if unanswered > 0 || !self.replenish().await? {
                sleep(RETRY).await;
            }
        }
    }

    async fn look(&mut self) -> Result<()> {
        let answer = soon(async { metadata::available(self.connect().await?).await }).await;
        self.take(answer.map_err(|error| self.tab.fault(format_args!("does not report its balance: {error}")))?).await
    }

    /// Pays what is due, and says whether that went well. A failure is only a warning for as long as something is left.
    async fn replenish(&mut self) -> Result<bool> {
        let paid = self.fill(self.reserve()).await;
        let is_paid = paid.is_ok();
        self.shown.warning = match paid {
            Ok(()) => {
                let risks = self.tab.warnings.iter().cloned();
                let warnings = self.shortage().await?.into_iter().chain(risks);
                warnings.reduce(|first, second| format!("{first}; {second}"))
            }
            Err(error) if self.expected < EMPTY || matches!(error, Error::Cheated { .. }) => return Err(error),
            Err(error) => Some(error.to_string()),
        };
        self.show();
        Ok(is_paid)
    }

    /// Pays until the balance is so high. Each answer is audited, so this ends.
    pub(crate) async fn fill(&mut self, wanted: u64) -> Result<()> {
        while self.is_due(wanted) {
            let ticket = self.tab.payment().await?;
            let answer = soon(async { metadata::top_up(self.connect().await?, &ticket).await }).await;
            let balance = self.tab.outcome(answer).await?;
            self.take(balance).await?;
            self.show();
        }
        Ok(())
    }

    fn is_due(&self, wanted: u64) -> bool {
        self.tab.gateway.vpn.demands_tickets && (self.expected < wanted || self.tab.session.unanswered.is_some())
    }

    fn reserve(&self) -> u64 {
        self.pace.reserve(self.tab.worth())
    }

    async fn connect(&self) -> Answer<TcpStream> {
        Ok(match self.tab.kind {
            Kind::Entry => self.path.metadata::<Entry>().connect().await?,
            Kind::Exit => self.path.metadata::<Exit>().connect().await?,
        })
    }

    /// Takes what the gateway says is left.
    async fn take(&mut self, balance: u64) -> Result<()> {
        self.count();
        (self.expected, self.shown.tickets) = (balance, self.tab.session.tickets);
        self.note_need();
        self.shown.balance = self.tab.gateway.vpn.demands_tickets.then_some(balance);
        // Nobody knows whether an unanswered ticket is in it.
        if self.shown.balance.is_some() && self.tab.session.unanswered.is_none() {
            self.tab.audit(balance).await
        } else {
            Ok(())
        }
    }

    fn count(&mut self) {
        let Traffic { sent, received } = self.path.traffic(self.tab.kind);
        let bytes = (sent + received).saturating_sub(self.shown.carried);
        self.shown.carried += bytes;
        self.expected = self.expected.saturating_sub(bytes);
        // The traffic during a delayed payment is not that of one second.
        let seconds = std::mem::replace(&mut self.last_count, Instant::now()).elapsed().as_secs();
        self.pace.carry(bytes / seconds.max(1), self.began.elapsed());
        self.tab.session.meter.carry(bytes);
        self.note_need();
    }

    /// With less than half a ticket here, a ticket for the other hop would mostly be lost.
    fn note_need(&self) {
        self.tab.note_need(self.expected < self.tab.worth() / 2 && self.tab.session.unanswered.is_none());
    }

    /// What the person should know of the tickets that are left, unless the client may buy more.
    async fn shortage(&self) -> Result<Option<String>> {
        let Tab { client, kind, gateway, .. } = self.tab;
        if !gateway.vpn.demands_tickets || client.settings.borrow().auto_buy {
            return Ok(None);
        }
        let Stock { left, expiring } = client.account.wallet.stock_of(&self.tab.types()).await?;
        let warning = if left <= FEW_TICKETS {
            Some(format!("tickets left for the {kind}: {left}"))
        } else {
            (expiring == left).then(|| format!("the tickets for the {kind} expire today"))
        };
        Ok(warning)
    }

    fn show(&self) {
        self.tab.client.status.send_if_modified(|status| {
            let place = if self.tab.kind == Kind::Entry { &mut status.entry } else { &mut status.exit };
            let before = place.replace(self.shown.clone());
            before.is_some_and(|before| (before.tickets, &before.warning) != (self.shown.tickets, &self.shown.warning))
        });
    }
}
