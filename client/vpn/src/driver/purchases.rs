//! Purchases in a running client: it waits for those that it needs, finishes all, and with `auto-buy` begins new ones.

use std::collections::HashMap;
use std::convert::Infallible;
use std::time::Duration;

use nym_ecash::TicketType;
use nym_ticketbooks::Renewal;
use tokio::time::{sleep, timeout};

use super::Client;
use crate::account::paid_hops;
use crate::machine::{Machine, State};
use crate::options::Route;
use crate::{Kind, Result, Status, ticket_type};

/// Between two looks at the store, at most. Commands put purchases there.
const MAX_INTERVAL: Duration = Duration::from_secs(60);
/// The same while the tunnel waits for tickets.
const WAITING_INTERVAL: Duration = Duration::from_secs(1);
/// After `auto-buy` has failed, at most. Each attempt shows the account to the chain's endpoint.
const MAX_PAUSE: Duration = Duration::from_secs(3600);

impl Client {
    /// Returns when no attempt would lack tickets that are on their way. Until then no gateway is asked for a tunnel: the first
    /// contact must not follow the order.
    pub(crate) async fn await_tickets(&self, route: &Route) -> Result<()> {
        let (account, hops) = (&self.account, paid_hops(route.mixnet.is_some()));
        if !account.wallet.must_wait(hops).await? {
            return Ok(());
        }
        self.note(|machine, _| machine.await_tickets());
        account.find_entry().await?;
        // With a proxy, a purchase that the wallet cannot pay must not keep the attempt from ordering.
        let has_proxy = account.proxy()?.is_some();
        let unless_proxy = |error| if has_proxy { Ok(None) } else { Err(error) };
        while let Some(next) = account.advance(self.has_auto_buy()).await.or_else(unless_proxy)?
            && account.wallet.must_wait(hops).await?
        {
            // A command may finish the purchase sooner.
            let finished = async {
                sleep(WAITING_INTERVAL).await;
                while matches!(account.wallet.store.ready_by().await, Ok(Some(_))) {
                    sleep(WAITING_INTERVAL).await;
                }
            };
            let _is_due = timeout(next.max(WAITING_INTERVAL), finished).await;
        }
        self.note(Machine::begin);
        Ok(())
    }

    /// Runs for as long as the client does.
    pub(super) async fn follow_purchases(&self) -> Infallible {
        tokio::join!(self.finish_purchases(), self.buy_ahead()).0
    }

    async fn finish_purchases(&self) -> Infallible {
        // Requests take the entry that the first attempt has chosen.
        let mut news = self.status.subscribe();
        let _never_closed = news.wait_for(|status| !matches!(status.state, State::Connecting { .. })).await.map(drop);
        loop {
            let next = self.account.advance(self.has_auto_buy()).await;
            let next = next.inspect_err(|error| tracing::warn!(%error, "cannot finish a purchase"));
            sleep(next.ok().flatten().unwrap_or(MAX_INTERVAL)).await;
        }
    }

    async fn buy_ahead(&self) -> Infallible {
        let (mut news, mut renewals) = (self.status.subscribe(), HashMap::new());
        loop {
            let _looks_anyway = timeout(MAX_INTERVAL, news.changed()).await;
            if self.has_auto_buy()
                && let Err(error) = self.renew(&mut renewals).await
            {
                tracing::warn!(%error, "cannot buy tickets");
                sleep(MAX_PAUSE.mul_f64(rand::random())).await;
            }
        }
    }

    /// Only a tunnel that is up and paid for buys ahead. Of the hops that share a type, the one with the fewest tickets decides.
    async fn renew(&self, renewals: &mut HashMap<TicketType, Renewal>) -> Result<()> {
        let Status { entry, exit, .. } = self.status.borrow().clone();
        let [exit, entry] =
            [(Kind::Exit, exit), (Kind::Entry, entry)].map(|(kind, hop)| hop?.balance.map(|_| ticket_type(kind)));
        let is_in_mixnet = self.mixnet.is_paying.get() && self.last_mixnet.borrow().is_some();
        let mut seen = Vec::new();
        for hop in [exit, entry, is_in_mixnet.then_some(TicketType::V1MixnetEntry)].into_iter().flatten() {
            let kind = self.account.wallet.type_to_buy(hop).await?;
            if !seen.contains(&kind) {
                seen.push(kind);
                self.account.renew(hop, renewals.entry(kind).or_default()).await?;
            }
        }
        Ok(())
    }

    fn has_auto_buy(&self) -> bool {
        self.settings.borrow().auto_buy
    }
}
