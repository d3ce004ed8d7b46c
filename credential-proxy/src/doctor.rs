//! `doctor`: whether the proxy can sell. It pays nothing, and works beside a running proxy.

use std::fmt::Display;
use std::net::SocketAddr;
use std::path::Path;

use nym_network::Network;
use nym_program::{Check, Exit, Format, Verdict};
use nym_server::doctor::{self, Checks, Layout, Server};
use nym_server::health::observe::{self, Process};
use nym_server::health::{Fact, Report};
use nyxd_client::redacted;

use crate::error::Result;
use crate::service::{LOCK_FILE, Proxy};
use crate::start_checks::{check_start, table};
use crate::transfers::{check_height, latest_height};
use crate::{Config, Error};

const ROUTE: &str = "api/public/v1/health/checks";
/// The bytes that should stay free.
const DISK_RESERVE: u64 = 500_000_000;

type Row = doctor::Row<Examined>;

/// The proxy of a folder.
struct Examined {
    proxy: Proxy,
    process: Process,
}

pub(crate) async fn run(folder: &Path, network: &Network, config: Config, output: Format) -> Result<()> {
    let folder = folder.to_owned();
    let network = network.clone();
    let has_passed = doctor::run(output, async move || Examined::open(&folder, &network, config).await).await?;
    if has_passed { Ok(()) } else { Err(Error::setup(Exit::Other, "some checks have failed")) }
}

impl Server for Examined {
    const LAYOUT: Layout = Layout::Proxy;

    fn report(&self) -> Option<&Report> {
        self.process.report.as_ref()
    }

    fn table(&self) -> Vec<Row> {
        // Scripts run `doctor` before a start, so a stopped proxy is no failure.
        let result = if self.process.is_stopped() { Verdict::Doubtful } else { self.process.check.result };
        vec![
            Row::new("wallet", &["rpc"], async |own, checks| own.proxy.check_wallet(checks).await),
            Row::new("signers", &["rpc"], async |own, checks| own.proxy.check_signers(checks).await),
            Row::new("stock", &["rpc"], async |own, checks| own.proxy.check_stock(checks).await),
            Row::new("url", &[], async |own, checks| checks.add(own.proxy.check_url())),
            Row::known(Check { result, ..self.process.check.clone() }),
            Row::new("files", &[], Self::check_files),
            Row::new("disk", &[], async |own, checks| checks.add(own.proxy.disk().judge())),
            Row::new("address", &[], Self::check_address).only_if(!self.process.is_stopped()),
            Row::new("rpc", &[], Self::check_rpc),
        ]
    }
}

impl Examined {
    /// Fails where a start would, with the same error.
    async fn open(folder: &Path, network: &Network, config: Config) -> Result<Self> {
        check_start(folder)?;
        let bound = SocketAddr::new(config.bind_address.ip(), config.port.unwrap_or(config.bind_address.port()));
        let proxy = Proxy::open(folder, network, config).await?;
        Ok(Self { proxy, process: Process::find(&folder.join(LOCK_FILE), bound, ROUTE).await })
    }

    async fn check_files(&self, checks: &mut Checks) {
        checks.add(doctor::check_files(&self.proxy.folder, &table(&self.proxy.folder)));
    }

    async fn check_address(&self, checks: &mut Checks) {
        if let Some(url) = &self.proxy.config.public_url {
            let answer = observe::ask(&format!("{}/{ROUTE}", url.as_str().trim_end_matches('/'))).await;
            checks.add(Fact::Address { address: url.to_string(), process: self.process.id(), answer }.judge());
        }
    }

    async fn check_rpc(&self, checks: &mut Checks) {
        let chain = &self.proxy.chain;
        checks.add(doctor::check_rpc(&redacted(&chain.config().rpc_url), chain.latest_block()).await);
    }
}

impl Proxy {
    pub(crate) fn disk(&self) -> Fact {
        Fact::Disk { free: nym_server::free_space(&self.folder), reserve: DISK_RESERVE, takes_writes: None }
    }

    async fn check_wallet(&self, checks: &mut Checks) -> Result<()> {
        let (price, balance) = (self.price().await?, self.chain.balance(&self.address, &self.denom).await?);
        let deposits = balance.amount.u128() / u128::from(price.max(1));
        let mut is_unconfirmed = false;
        if self.config.book_price.is_some() {
            match latest_height(&self.endpoints).await {
                Ok(latest) => check_height(latest, self.stored_start_height().await?.unwrap_or(0))?,
                Err(_) => is_unconfirmed = true,
            }
        }
        let is_a_loss = self.config.book_price.is_some_and(|asked| self.units(asked) < price);
        let advice = match deposits {
            0 => ": send NYM to it",
            _ if is_a_loss => ": --book-price is below the price of a deposit",
            _ if self.units(self.config.daily_limit) < price => ": --daily-limit is below the price of a deposit",
            _ if is_meant_as_base_units(self.config.daily_limit, price) => {
                ": --daily-limit is millions of NYM; if you meant base units, add `unym` to the number"
            }
            _ if self.config.book_price.is_some_and(|asked| is_meant_as_base_units(asked, price)) => {
                ": --book-price is millions of NYM; if you meant base units, add `unym` to the number"
            }
            _ if is_unconfirmed => {
                ": RPC endpoints are down, lag or disagree, which delays credit for transfers; check them and the clock"
            }
            _ => "",
        };
        let detail = format!("{} can pay {deposits} deposits of {price}{}{advice}", self.address, self.denom);
        checks.add(good_if(advice.is_empty(), "wallet", detail));
        Ok(())
    }

    async fn check_signers(&self, checks: &mut Checks) -> Result<()> {
        let generation = self.generation().await?;
        checks.add(doctor::check_signers(&generation.readiness(&self.http).await, generation.threshold));
        Ok(())
    }

    async fn check_stock(&self, checks: &mut Checks) -> Result<()> {
        self.check_chain().await?;
        for paid in self.buyer.store.pending().await? {
            self.database.check_deposit(paid.deposit_id, &paid.signing_key).await?;
        }
        let (stock, limit) = (self.database.stock().await?, self.units(self.config.daily_limit));
        let can_buy = stock.spent.saturating_add(self.price().await?) <= limit;
        let detail = format!("{} deposits; {} of {limit}{} spent in 24 hours", stock.free, stock.spent, self.denom);
        checks.add(good_if(stock.free > 0 || can_buy, "stock", detail));
        Ok(())
    }

    fn check_url(&self) -> Check {
        match self.config.public_url.as_ref().map(|url| nym_ticketbooks::CredentialProxy::check_url(url.as_str())) {
            Some(Ok(url)) => Check::new("url", Verdict::Good, url),
            Some(Err(error)) => Check::new("url", Verdict::Bad, error),
            None => {
                let detail = "only buyers on this machine are served: set --public-url for others";
                good_if(self.config.bind_address.ip().is_loopback(), "url", detail)
            }
        }
    }
}

fn good_if(is_good: bool, name: &'static str, detail: impl Display) -> Check {
    Check::new(name, if is_good { Verdict::Good } else { Verdict::Bad }, detail)
}

/// Whether a number of NYM is so large that as base units it would still pay for a deposit at this price.
fn is_meant_as_base_units(whole: u32, price: u64) -> bool {
    u64::from(whole) >= price.max(1_000_000)
}

#[cfg(test)]
mod tests {
    use super::is_meant_as_base_units;

    #[test]
    fn only_a_limit_that_makes_sense_in_base_units_is_doubted() {
        assert!(is_meant_as_base_units(150_000_000, 75_000_000));
        assert!(!is_meant_as_base_units(2_000_000, 75_000_000));
        assert!(!is_meant_as_base_units(7500, 75));
    }
}
