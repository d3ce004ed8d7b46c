//! Pays validators for signing blocks and signers for issuing ticketbooks (`docs/protocol/validator-rewards.md`).
//!
//! `blocks` and `issuance` work out what is due and write it into the journal; `paying` pays what stands there, once.

mod blocks;
mod issuance;
mod journal;
mod paying;

use std::path::PathBuf;
use std::sync::Arc;

pub use journal::{Journal, Payment, PaymentState};
use nym_files::FileError;
use nym_io::clock::SECONDS_PER_DAY as DAY;
use nym_io::disk::blocking;
use nym_io::supervisor;
use nym_network::Network;
use nym_program::{Check, Verdict};
use nyxd_client::dkg::Dkg;
use nyxd_client::{AccountId, AccountKey, ClientError, QueryClient, SigningClient};

use crate::config::{Config, Secret, ValidatorRewarding};
use crate::context::Context;
use crate::metrics::{Metrics, ValidatorRewards};
use crate::node;
use crate::shutdown::Shutdown;

/// Days for which the account should hold the budget.
const DAYS_AHEAD: u128 = 7;

/// Why nothing can be worked out or paid at the moment.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum RewarderError {
    #[error(transparent)]
    Chain(#[from] ClientError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error("the chain names no validators; on nyxlet, set block_signing_daily_budget = 0: {0}")]
    Staking(ClientError),
    #[error("{0} is damaged: move it away to start again with the next period; nothing will be paid twice")]
    Damaged(PathBuf),
    #[error("{account} lacks {missing} base units for a payment and its minimum balance: fund it, and payments resume")]
    Poor { account: AccountId, missing: u128 },
}

/// The role.
pub(crate) struct ValidatorRewarder {
    client: SigningClient,
    dkg: Dkg,
    context: Arc<Context>,
    settings: ValidatorRewarding,
    /// Base units that stay in the account: the other roles pay their fees from it.
    reserve: u128,
    file: PathBuf,
    /// As it is on disk.
    journal: Journal,
    /// The hour of the chain in which signers were last asked.
    asked_in: u64,
    metrics: ValidatorRewards,
}

impl ValidatorRewarder {
    pub(crate) fn open(
        config: &Config,
        network: &Network,
        context: Arc<Context>,
        metrics: &Metrics,
    ) -> Result<Self, RewarderError> {
        let (queries, file) = (node::connect(config, network)?, config.validator_rewards_file());
        let signer =
            AccountKey::from_mnemonic(config.base.mnemonic.as_ref().map_or("", Secret::expose), 0, queries.prefix())?;
        Ok(Self {
            dkg: Dkg::new(queries.clone(), node::dkg_contract(network)?),
            client: SigningClient::new(queries, signer),
            context,
            settings: config.validator_rewarder.clone(),
            reserve: config.ecash_signer.debug.minimum_balance.into(),
            journal: Journal::read(&file)?,
            file,
            asked_in: 0,
            metrics: metrics.validator_rewards.clone(),
        })
    }

    /// Until the end, which may come anywhere. A part that fails keeps no other from its work.
    pub(crate) async fn run(mut self, shutdown: Shutdown) {
        let mode = if self.settings.monitor_only { "calculates rewards without paying" } else { "PAYS" };
        let (account, daily_budget) = (self.client.address(), self.settings.daily_budget());
        tracing::info!(%account, daily_budget, "the validator rewarder {mode}, after each whole period and day");
        let work = async {
            loop {
                self.context.fence.active().await;
                let parts = [
                    ("blocks", self.count_blocks().await),
                    ("issuance", self.check_issuance().await),
                    ("paying", self.pay().await),
                ];
                for (part, result) in parts {
                    if let Err(error) = result {
                        self.metrics.failures.inc();
                        tracing::warn!(part, %error, "the validator rewarder failed; retrying");
                    }
                }
                self.metrics.unpaid.set(self.journal.payments.iter().map(|payment| i64::from(payment.is_open())).sum());
                supervisor::sleep(self.settings.polling_rate).await;
            }
        };
        tokio::select! {
            () = work => {}
            () = shutdown.triggered() => {}
        }
    }

    /// Changes the journal on disk and here, or nowhere.
    async fn record(&mut self, change: impl FnOnce(&mut Journal)) -> Result<(), RewarderError> {
        let mut changed = self.journal.clone();
        change(&mut changed);
        if changed != self.journal {
            let file = self.file.clone();
            self.journal = blocking(move || changed.write(&file).map(|()| changed)).await?;
        }
        Ok(())
    }

    /// What a new payment begins as.
    fn first_state(&self) -> PaymentState {
        if self.settings.monitor_only { PaymentState::MonitorOnly } else { PaymentState::Due }
    }
}

/// For `doctor`: whether the node has what the role needs, and the account enough for what is owed and for a week.
pub async fn check(config: &Config, chain: &QueryClient, account: &AccountId) -> Check {
    let examine = async {
        let (settings, journal) = (&config.validator_rewarder, Journal::read(&config.validator_rewards_file())?);
        if settings.block_signing_daily_budget > 0 {
            chain.validator_operators().await.map_err(RewarderError::Staking)?;
        }
        if let Some(tally) = &journal.blocks {
            chain.precommits(tally.next_height).await?;
        }
        let owed: u128 = journal.payments.iter().filter(|payment| payment.is_open()).map(Payment::total).sum();
        let (balance, ahead) = (chain.balance(account, chain.mix_denom()).await?, DAYS_AHEAD * settings.daily_budget());
        let suffices = settings.monitor_only || balance.amount.u128() >= owed + ahead;
        let mode = if settings.monitor_only { "only monitors" } else { "pays" };
        let [balance, owed, ahead] = [balance.amount.u128(), owed, ahead]
            .map(|amount| nyxd_client::display_amount(amount, chain.mix_denom(), &chain.config().chain));
        let detail = format!("{mode}; {account} holds {balance}, owes {owed} and needs {ahead} for a week");
        Ok::<_, RewarderError>((if suffices { Verdict::Good } else { Verdict::Doubtful }, detail))
    };
    let (result, detail) = examine.await.unwrap_or_else(|error| (Verdict::Bad, error.to_string()));
    Check::new("validators", result, detail)
}
