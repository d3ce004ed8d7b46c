//! What programs do while tickets are on their way: they tell the user by when, and contact nobody.

use std::pin::pin;
use std::sync::atomic::AtomicI64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use cosmwasm_std::Coin;
use futures::future::{Either, select};
use nym_ecash::TicketType;
use nym_files::{format_span, format_time};
use nym_network::ChainDetails;
use nyxd_client::{Ledger, display_amount, machine_time};
use tokio::time::sleep;

use crate::store::HeldTicketbook;
use crate::{Apis, Progress, Result, Store, Wallet, types_for};

/// The variable that stands for `--now`. Any value but an empty one, `0` or `false` sets it.
pub const BUY_NOW: &str = "NYM_BUY_NOW";
/// What a buyer who does not wait is told.
pub const NOW_WARNING: &str = "buying without the random wait: by the time of the public payment, your gateways and your \
    internet provider can tell which account is yours";

/// Between two lines about the time that is left.
const REMINDER: Duration = Duration::from_secs(60);

/// Whether this process has [`BUY_NOW`] set.
pub fn is_buy_now_set() -> bool {
    let is_on = |value: &String| !matches!(value.to_lowercase().as_str(), "" | "0" | "false");
    nym_io::environment::variables().get(BUY_NOW).is_some_and(is_on)
}

/// For people: by when tickets are ready. `ready_by` is in Unix seconds.
pub fn on_their_way(ready_by: i64) -> String {
    format!("tickets are on their way: {}", deadline(ready_by))
}

pub(crate) fn deadline(ready_by: i64) -> String {
    match ready_by - machine_time() {
        ..=0 => "the purchase can be finished".to_owned(),
        left => format!("ready by {} (in {})", format_time(ready_by), format_span(left)),
    }
}

/// Runs a purchase, and has `show` hear each step with its line for people. During a wait it hears the time that is left, once a
/// minute. That comes from the clock alone, because a question about the deposit would tell who waits for it.
pub async fn narrate<T>(
    chain: &ChainDetails,
    show: &(dyn Fn(&Progress, String) + Sync),
    buying: impl AsyncFnOnce(&mut (dyn FnMut(Progress) + Send)) -> T,
) -> T {
    let awaited = AtomicI64::new(0);
    let tell = |mut step: Progress| {
        if let Progress::Depositing { price } | Progress::Terms { price: Some(price), .. } = &mut step
            && let Ok(coin) = price.parse::<Coin>()
        {
            *price = display_amount(coin.amount, &coin.denom, chain);
        }
        if let Progress::Waiting { ready_by } = step {
            awaited.store(ready_by, Relaxed);
        }
        show(&step, step.to_string());
    };
    let mut progress = &tell;
    let mut buying = pin!(buying(&mut progress));
    loop {
        if let Either::Left((done, _)) = select(&mut buying, pin!(sleep(REMINDER))).await {
            return done;
        }
        let ready_by = awaited.load(Relaxed);
        if ready_by > machine_time() {
            tell(Progress::Waiting { ready_by });
        }
    }
}

#[allow(clippy::missing_errors_doc, reason = "they fail when the store does")]
impl Store {
    /// By when all tickets that are on their way are ready, in Unix seconds. A time that has passed means that a purchase waits
    /// for a program to finish it.
    pub async fn ready_by(&self) -> Result<Option<i64>> {
        let coming = self.expected().await?.into_iter().filter(|expected| !expected.is_kept);
        Ok(coming.map(|expected| expected.ready_by.unwrap_or_else(machine_time)).max())
    }

    /// The time until a purchase or a kept deposit needs the network, for a program that spends no tickets meanwhile.
    pub async fn until_next_step(&self) -> Result<Option<Duration>> {
        Ok(self.plans().await?.iter().filter_map(|plan| plan.left.or((!plan.is_kept).then_some(Duration::ZERO))).min())
    }
}

#[allow(clippy::missing_errors_doc, reason = "they fail when the store does")]
impl<L: Ledger, A: Apis> Wallet<L, A> {
    /// Whether the tickets do not suffice for a connection over these hops, and some for them are on their way.
    pub async fn must_wait(&self, hops: &[TicketType]) -> Result<bool> {
        let types = Vec::from_iter(hops.iter().flat_map(|hop| types_for(*hop, true)));
        if !self.store.expected().await?.iter().any(|one| !one.is_kept && types.contains(&one.ticket_type)) {
            return Ok(false);
        }
        let today = self.today().await?;
        let mut books = Vec::new();
        for ticket_type in std::collections::HashSet::<TicketType>::from_iter(types) {
            books.extend(self.store.usable(ticket_type, today).await?);
        }
        let has_none = |hop: &TicketType| !books.iter().any(|book| types_for(*hop, true).contains(&book.ticket_type));
        Ok(hops.iter().any(has_none) || books.iter().map(HeldTicketbook::left).sum::<u64>() < hops.len() as u64)
    }
}
