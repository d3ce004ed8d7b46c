//! Buys a ticketbook with the signer's account when a gateway demands a ticket and the monitor has none.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cosmwasm_std::Coin;
use nym_ecash::{EcashDay, SecretKeyUser, TicketType};
use nym_net::Route;
use nym_network::Network;
use nym_program::{Check, Verdict};
use nym_ticketbooks::{Buyer, COMMON_TYPE, Deadlines, HttpApis, Progress, Store, TicketbookError, types_for};
use nyxd_client::ecash::Ecash;
use nyxd_client::{AccountId, ClientError, Ledger, QueryClient, QuorumContracts};
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use super::budget::{Budget, BudgetError};
use crate::config::{Config, ConfigError, MonitorPurchases};
use crate::metrics::Metrics;
use crate::service::Roles;
use crate::tasks;

const HOP: TicketType = TicketType::V1MixnetEntry;
/// How long loops wait for a purchase. It goes on without them.
const PATIENCE: Duration = Duration::from_secs(120);

/// Makes one purchase at a time, for whoever asks.
pub(super) struct Purchases {
    store: PathBuf,
    budget: Budget,
    contracts: QuorumContracts<Arc<dyn Ledger>>,
    account: AccountId,
    /// Identifies this monitor's unfinished purchases. No ticketbook is issued to it.
    user: SecretKeyUser,
    metrics: Metrics,
    wanted: Notify,
    /// Whether the last attempt left tickets in the store.
    outcome: watch::Sender<bool>,
}

#[derive(Debug, thiserror::Error)]
enum PurchaseError {
    #[error(transparent)]
    Budget(#[from] BudgetError),
    #[error(transparent)]
    Chain(#[from] ClientError),
    #[error(transparent)]
    Ticketbook(#[from] TicketbookError),
    #[error(transparent)]
    Http(#[from] nym_api_requests::ClientError),
    #[error(transparent)]
    Config(#[from] ConfigError),
}

/// The `doctor` line about the monitor's tickets: how many it has, and whether it could buy more.
pub async fn check_purchases(config: &Config, chain: &QueryClient, network: &Network, account: &AccountId) -> Check {
    let examine = async {
        let purchases = MonitorPurchases::load(config)?;
        let now = chain.latest_block().await?.time;
        let left = match purchases.ticketbooks(config).filter(|file| file.exists()) {
            Some(file) => tickets_in(&file, now).await?,
            None => 0,
        };
        if purchases.daily_limit == 0 {
            let file = MonitorPurchases::file(config);
            return Ok(format!("{left} left, and purchases are off: see daily_limit in {}", file.display()));
        }
        let (price, balance) = quote(&QuorumContracts::of(network, chain.clone())?.ecash, account).await?;
        let spent = Budget::new(config, purchases).allow(&price, balance, now)?.spent;
        let [price, spent, limit] = [price.amount.u128(), spent, purchases.daily_limit.into()]
            .map(|amount| nyxd_client::display_amount(amount, &price.denom, &chain.config().chain));
        Ok::<_, PurchaseError>(format!("{left} left; buys ticketbooks at {price}; {spent} of {limit} spent today"))
    };
    let (result, detail) = match examine.await {
        Ok(detail) => (Verdict::Good, detail),
        Err(error) => (Verdict::Doubtful, format!("the monitor cannot buy tickets: {error}")),
    };
    Check::new("tickets", result, detail)
}

impl Purchases {
    /// `None` if the monitor buys nothing.
    pub(super) fn new(roles: &Roles, metrics: &Metrics, config: &Config, settings: MonitorPurchases) -> Option<Self> {
        let chain = &roles.proposals.chain;
        Some(Self {
            store: settings.ticketbooks(config).filter(|_| settings.daily_limit > 0)?,
            budget: Budget::new(config, settings),
            contracts: chain.contracts.clone(),
            account: chain.ledger().sender()?.clone(),
            user: SecretKeyUser::from_seed(roles.context.identity.as_bytes()),
            metrics: metrics.clone(),
            wanted: Notify::new(),
            outcome: watch::Sender::new(false),
        })
    }

    /// Asks for tickets, and returns whether they came before `end`.
    pub(super) async fn request(&self, end: Instant) -> bool {
        let mut outcome = self.outcome.subscribe();
        self.wanted.notify_one();
        timeout_at(end.min(Instant::now() + PATIENCE), outcome.changed()).await.is_ok() && *outcome.borrow()
    }

    /// Serves requests until it is dropped, on a thread of its own: the store's futures cannot move between threads.
    pub(super) async fn run(self: Arc<Self>, pause: Duration) {
        let dropped = CancellationToken::new();
        let _guard = dropped.clone().drop_guard();
        let serve = move || Handle::current().block_on(dropped.run_until_cancelled(self.serve(pause)));
        let _has_panicked = tasks::blocking(serve).await;
    }

    /// Rests for `pause` after a failure.
    async fn serve(&self, pause: Duration) {
        loop {
            self.wanted.notified().await;
            let bought = self.restock().await;
            self.outcome.send_replace(bought.is_ok());
            if let Err(error) = bought {
                self.metrics.monitor_purchase_failures.inc();
                tracing::warn!(%error, "the monitor cannot buy tickets, so it sends no loops where they are required");
                sleep(pause).await;
            }
        }
    }

    async fn restock(&self) -> Result<(), PurchaseError> {
        let QuorumContracts { ecash, dkg, .. } = self.contracts.clone();
        let apis = HttpApis::new(Deadlines::default().answer, &Route::direct())?;
        let buyer = Buyer::new(Store::open(&self.store).await?, ecash, dkg, apis);
        let bought = self.buy(&buyer).await;
        buyer.store.close().await;
        bought
    }

    async fn buy(&self, buyer: &Buyer<Arc<dyn Ledger>, HttpApis>) -> Result<(), PurchaseError> {
        // What is paid for is collected whatever the budget says.
        buyer.recover(&mut |_| {}).await?;
        let now = buyer.ecash.ledger().latest_block().await?.time;
        if tickets_left(&buyer.store, now).await? > 0 {
            return Ok(());
        }
        // With another type than the clients', gateways would recognise the monitor.
        let ticket_type = if buyer.ecash.is_upstream().await? { HOP } else { COMMON_TYPE };
        let (price, balance) = quote(&buyer.ecash, &self.account).await?;
        let before = self.budget.allow(&price, balance, now)?;
        // Counted before it is sent, so that no crash lets the monitor exceed its limit.
        self.budget.record(before.plus(&price))?;
        let mut is_sent = false;
        let mut watch = |step: Progress| is_sent |= matches!(step, Progress::Depositing { .. });
        let issued = buyer.issue_with_new_key(&self.user, ticket_type, &mut watch).await;
        if !is_sent {
            self.budget.record(before)?;
        }
        issued?;
        self.metrics.monitor_purchases.inc();
        tracing::info!(%price, "the monitor has bought a ticketbook");
        Ok(())
    }
}

/// What a ticketbook costs this account, and its balance in that denom.
async fn quote<L: Ledger>(ecash: &Ecash<L>, account: &AccountId) -> Result<(Coin, u128), ClientError> {
    let price = ecash.price_for(account).await?;
    let balance = ecash.ledger().balance(account, &price.denom).await?;
    Ok((price, balance.amount.u128()))
}

async fn tickets_in(file: &Path, now: u64) -> Result<u64, TicketbookError> {
    let store = Store::open(file).await?;
    let left = tickets_left(&store, now).await;
    store.close().await;
    left
}

async fn tickets_left(store: &Store, now: u64) -> Result<u64, TicketbookError> {
    let today = EcashDay::containing(now.cast_signed())?;
    let mut left = 0;
    for ticket_type in types_for(HOP, true) {
        left += store.tickets_left(ticket_type, today).await?;
    }
    Ok(left)
}
