//! Buying ticketbooks, with the wallet or with credit at a proxy.

use std::time::Duration;

use futures::future::{FutureExt, LocalBoxFuture, join_all};
use nym_api_requests::KeyGeneration;
use nym_ecash::TicketType;
use nym_net::Route;
use nym_program::Exit;
use nym_ticketbooks::{
    Buyer, COMMON_TYPE, CredentialProxy, FEW_TICKETS, HttpApis, Outcome, Progress, Recovered, Renewal, Store,
};
use nyxd_client::{SigningClient, machine_time, redacted};
use tokio::sync::mpsc;

use super::{Account, TICKETS};
use crate::{Error, Home, Result, access};

type OwnBuyer = Buyer<SigningClient, HttpApis>;
type Listener<'a> = &'a mut (dyn FnMut(Progress) + Send);

impl Account {
    /// The same account, which buys without the random wait. Observers can then match its payments with its connections.
    #[must_use]
    pub fn at_once(self) -> Self {
        Self { is_at_once: true, ..self }
    }

    /// Buys `count` ticketbooks. Unfinished purchases of this type count. While there are tickets, it returns before the new ones
    /// are ready.
    ///
    /// # Errors
    /// Each says what was paid.
    pub fn buy<'a>(
        &'a self,
        kind: TicketType,
        count: usize,
        progress: Listener<'a>,
    ) -> LocalBoxFuture<'a, Result<Outcome>> {
        async move {
            let buyer = self.buyer()?;
            self.prepare().await?;
            if let Some(proxy) = self.proxy()? {
                for _ in Box::pin(self.use_deposits(&buyer, kind, progress)).await?..count {
                    Box::pin(buyer.order_with(&proxy, kind, progress)).await?;
                }
                let ready_by = self.wallet.store.ready_by().await?.filter(|ready_by| *ready_by > machine_time());
                return Ok(ready_by.map_or(Outcome::Ready, |ready_by| Outcome::Pending { ready_by }));
            }
            // Behind a censor, signers without a front would stay out of reach until the deposit has lapsed.
            if !self.wallet.route().is_relayed()
                && !access::fronts(self.wallet.network())?.is_empty()
                && !self.unfinished().await?.contains(&kind)
            {
                check_signers(&buyer.generation().await?, self.wallet.route()).await?;
            }
            Ok(Box::pin(buyer.buy(&self.user()?, kind, count, progress)).await?)
        }
        .boxed_local()
    }

    /// With a proxy, deposits that the wallet has paid before are used first. Returns how many ticketbooks of this type they give.
    async fn use_deposits(&self, buyer: &OwnBuyer, kind: TicketType, progress: Listener<'_>) -> Result<usize> {
        let store = &self.wallet.store;
        let purchases = store.purchases().await?;
        if purchases.is_empty() {
            return Ok(0);
        }
        store.release_kept(kind).await?;
        // The recovery waits for the first use of those that are collected, and does not report them.
        let expected = store.expected().await?.iter().filter(|one| one.ticket_type == kind).count();
        let collected = expected.saturating_sub(purchases.iter().filter(|one| one.ticket_type == kind).count());
        let gives_one = |one: &&Recovered| match one {
            Recovered::Issued(book) => book.ticketbook_type == kind,
            Recovered::Pending { ticket_type, .. } => *ticket_type == kind,
            Recovered::NothingPaid(_) | Recovered::Failed(_) => false,
        };
        Ok(collected + buyer.recover(progress).await?.iter().filter(gives_one).count())
    }

    /// The types of purchases that are under way or were interrupted, and of the orders at a credential proxy. A deposit that is
    /// kept is not among them.
    ///
    /// # Errors
    /// Their file cannot be read.
    pub async fn unfinished(&self) -> Result<Vec<TicketType>> {
        let (store, expected) = (&self.wallet.store, self.wallet.store.expected().await?);
        let mut types = match self.proxy()? {
            Some(proxy) => store.ordered(&proxy).await?,
            None => {
                let purchases = store.purchases().await?.into_iter().filter(|purchase| !purchase.stage.is_missed());
                purchases.map(|purchase| purchase.ticket_type).collect()
            }
        };
        types.retain(|kind| expected.iter().all(|one| one.ticket_type != *kind));
        types.extend(expected.iter().filter(|one| !one.is_kept).map(|one| one.ticket_type));
        Ok(types)
    }

    /// The folder's store, if it has one that can be used. It needs no network, and makes no file.
    pub(crate) async fn stored_in(home: &Home) -> Option<Store> {
        Store::open(&Some(home.path(TICKETS)).filter(|file| file.exists())?).await.ok()
    }

    /// By when the tickets that are on their way to this folder are ready.
    pub(crate) async fn ready_by(home: &Home) -> Option<i64> {
        Self::stored_in(home).await?.ready_by().await.ok()?
    }

    /// Pays the proxy for so many ticketbooks, and returns the credit.
    pub(crate) async fn transfer(&self, proxy: &CredentialProxy, books: u32, progress: Listener<'_>) -> Result<u64> {
        Ok(Box::pin(self.buyer()?.transfer(proxy, books, progress)).await?)
    }

    /// Adds a transfer that the user has sent to the credit, and returns that.
    pub(crate) async fn claim_transfer(&self, proxy: &CredentialProxy, hash: &str) -> Result<u64> {
        Ok(Box::pin(self.buyer()?.claim_transfer(proxy, hash)).await?)
    }

    /// Gets a ticketbook for a hop that cannot go on, unless another hop has just got one.
    ///
    /// # Errors
    /// [`Error::TicketsOnTheirWay`] instead of a wait.
    pub(crate) async fn restock(&self, hop: TicketType) -> Result<()> {
        let _one_at_a_time = self.buying.lock().await;
        let (kind, today) = (self.wallet.type_to_buy(hop).await?, self.wallet.today().await?);
        if self.wallet.store.tickets_left(kind, today).await? > FEW_TICKETS {
            return Ok(());
        }
        if let Some(ready_by) = until_waiting(async |progress| self.buy(kind, 1, progress).await.map(drop)).await? {
            return Err(Error::TicketsOnTheirWay { ready_by });
        }
        self.pay_ahead().await.unwrap_or_else(|error| tracing::warn!(%error, "cannot pay for the next ticketbook"));
        Ok(())
    }

    /// For `auto-buy` in a tunnel that is up: gets the hop's next ticketbook if that is due, and keeps a deposit for the one after.
    pub(crate) async fn renew(&self, hop: TicketType, renewal: &mut Renewal) -> Result<()> {
        let _one_at_a_time = self.buying.lock().await;
        let (stock, now) = (self.wallet.stock_for(hop).await?, self.wallet.clock.now().await);
        if renewal.is_due(stock, now, &mut rand::thread_rng()) {
            let kind = self.wallet.type_to_buy(hop).await?;
            until_waiting(async |progress| self.buy(kind, 1, progress).await.map(drop)).await?;
        }
        self.pay_ahead().await
    }

    /// Takes the steps of purchases that are due, and returns when to call again. With `auto_buy`, the next deposit follows a
    /// collection. It must not follow the first connection, which an exit sees.
    pub(crate) async fn advance(&self, auto_buy: bool) -> Result<Option<Duration>> {
        if self.wallet.store.expected().await?.is_empty() {
            return Ok(None);
        }
        let _one_at_a_time = self.buying.lock().await;
        self.prepare().await?;
        let mut has_collected = false;
        let mut progress = |step| {
            has_collected |= matches!(step, Progress::Issued { .. });
            log(&step);
        };
        let next = match self.buyer() {
            Err(Error::NoAccount) => {
                Box::pin(self.wallet.buyer_on(self.wallet.chain()?)?.advance(&mut progress)).await?
            }
            buyer => Box::pin(buyer?.advance(&mut progress)).await?,
        };
        if auto_buy && has_collected {
            self.pay_ahead().await.unwrap_or_else(|error| tracing::warn!(%error, "cannot pay for the next ticketbook"));
        }
        Ok(next)
    }

    /// Credit at a proxy is paid ahead already, and on upstream's contracts no purchase waits.
    async fn pay_ahead(&self) -> Result<()> {
        if self.proxy()?.is_none() && self.wallet.type_to_buy(TicketType::V1WireguardEntry).await? == COMMON_TYPE {
            Box::pin(self.buyer()?.keep_deposit(&self.user()?, COMMON_TYPE, &mut |step| log(&step))).await?;
        }
        Ok(())
    }

    fn buyer(&self) -> Result<OwnBuyer> {
        let buyer = self.wallet.buyer_on(SigningClient::new(self.wallet.chain()?, self.signer(&self.words()?)?))?;
        Ok(if self.is_at_once { buyer.at_once() } else { buyer })
    }
}

/// Runs a purchase until it ends, or until it only waits. Then it returns by when the tickets are ready: the store has the rest.
async fn until_waiting(buying: impl AsyncFnOnce(Listener<'_>) -> Result<()>) -> Result<Option<i64>> {
    let (waiting, mut waits) = mpsc::channel(1);
    let mut progress = |step| {
        log(&step);
        if let Progress::Waiting { ready_by } = step {
            let _is_known = waiting.try_send(ready_by);
        }
    };
    let done = tokio::select! {
        ready_by = waits.recv() => return Ok(ready_by),
        done = buying(&mut progress) => done,
    };
    done.map(|()| waits.try_recv().ok())
}

fn log(step: &Progress) {
    tracing::info!(%step, "buying a ticketbook");
}

async fn check_signers(generation: &KeyGeneration, route: &Route) -> Result<()> {
    let answers = join_all(generation.signers.iter().map(|signer| access::health(&signer.api, route))).await;
    let silent = generation.signers.iter().zip(answers).filter(|(_, answer)| answer.is_err());
    let silent: Vec<_> = silent.map(|(signer, _)| redacted(&signer.api)).collect();
    if generation.signers.len() - silent.len() >= generation.threshold {
        return Ok(());
    }
    let advice = "nothing was paid; try again later, or name fronts for them in NYM_FRONT_HOSTS";
    Err(Error::because(Exit::Node, format_args!("too many signers are unreachable ({}): {advice}", silent.join(", "))))
}
