//! All that a signer does differently among upstream's signers (`docs/protocol/signer-memory.md` §9).

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use nym_api_requests::{KeyGeneration, NymApiClient};
use nym_files::{failed, write_public};
use nym_net::Route;
use nym_program::Check;
use nyxd_client::{ClientError, Ledger, QuorumContracts, UpstreamLedger};

use crate::config::{Config, ConfigError};
use crate::storage::StorageError;
use crate::storage::export::Export;

/// Whom a signer works with. The operator says so, because an endpoint could feign upstream's contracts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum QuorumKind {
    /// Our signers, on our contracts.
    #[default]
    Own,
    /// Upstream's signers among them, or upstream's contracts.
    Upstream,
}

impl QuorumKind {
    /// A file of its own holds the choice, so that upstream's program can still read `config.toml`.
    pub(crate) fn file(config: &Config) -> PathBuf {
        config.node_status_api.storage_paths.database_path.with_file_name("upstream_quorum")
    }

    /// That of this signer.
    pub fn of(config: &Config) -> Self {
        if Self::file(config).is_file() { Self::Upstream } else { Self::Own }
    }

    /// Sets it for the next start.
    ///
    /// # Errors
    /// [`ConfigError::File`].
    pub fn store(self, config: &Config) -> Result<(), ConfigError> {
        let file = Self::file(config);
        match self {
            Self::Upstream => {
                write_public(&file, b"This signer works with upstream's. Undo with: nym-api upstream disable\n")?
            }
            Self::Own if file.exists() => std::fs::remove_file(&file).map_err(failed("remove", &file))?,
            Self::Own => {}
        }
        Ok(())
    }

    /// The chain as the service reads it. One that is no signer only serves the public keys, on either kind of contract.
    ///
    /// # Errors
    /// [`ClientError`] if the network lacks a contract of the quorum.
    pub fn ledger(
        config: &Config,
        network: &nym_network::Network,
        ledger: Arc<dyn Ledger>,
    ) -> Result<Arc<dyn Ledger>, ClientError> {
        if config.ecash_signer.enabled && Self::of(config) == Self::Own {
            return Ok(ledger);
        }
        Ok(Arc::new(UpstreamLedger::new(QuorumContracts::of(network, ledger)?)))
    }

    /// Sets what must be equal at all signers of a quorum.
    pub(crate) fn adjust(self, config: &mut Config) {
        let settings = &mut config.ecash_signer.debug;
        if self == Self::Upstream {
            (settings.dkg_format_1, settings.accept_payments_without_coin_index_proof) = (true, true);
        }
    }

    /// Whether the other signers answer questions about their records. If not, this signer goes by its own.
    pub(crate) fn shares_records(self) -> bool {
        self == Self::Own
    }

    /// Whether a caller with priority may use a deposit that the import has closed. Upstream's credential proxy keeps a reserve
    /// of deposits for any length of time.
    pub(crate) fn reopens_deposits(self) -> bool {
        self == Self::Upstream
    }

    /// Whether the quorum blacklists double spenders and withholds their deposits.
    pub(crate) fn blacklists(self) -> bool {
        self == Self::Own
    }

    /// Whether gateways ask for redemptions that pay nothing, without naming a payee.
    pub(crate) fn counts_tickets(self) -> bool {
        self == Self::Upstream
    }

    /// How long this signer leaves to others what any of them may do in a ceremony. Upstream's signers sleep for up to a minute before
    /// they end a phase. One that sleeps through the next gets no key, or never uses it.
    pub(crate) fn turn_delay(self) -> Duration {
        Duration::from_secs(if self == Self::Upstream { 60 } else { 0 })
    }

    /// What the doctor says about it; nothing for our own quorum.
    pub async fn check(self, contracts: &QuorumContracts<impl Ledger>) -> Option<Check> {
        if self == Self::Own {
            return None;
        }
        let is_migrated =
            matches!(tokio::join!(contracts.dkg.is_upstream(), contracts.ecash.is_upstream()), (Ok(false), Ok(false)));
        let signers =
            KeyGeneration::in_service(&contracts.dkg).await.ok().flatten().map(|keys| keys.signers).unwrap_or_default();
        let is_ours =
            async |api: &url::Url| Some(NymApiClient::new(api.clone(), &Route::direct()).ok()?.memory().await.is_ok());
        let answers = join_all(signers.iter().map(|signer| is_ours(&signer.api))).await;
        let ours = answers.iter().filter(|answer| **answer == Some(true)).count();
        let detail = if is_migrated && ours > 0 && ours == signers.len() {
            "the contracts and all signers are ours now: run `nym-api upstream disable` and restart".to_owned()
        } else {
            let contracts = if is_migrated { "" } else { "; leaked keys cannot be revoked, and gateways are not paid" };
            format!(
                "{ours} of {} signers answer as ours. Among upstream's, one ticketbook can yield any number of tickets, an old \
                 deposit can buy another ticketbook, a dealer can copy dealings, double spenders are not blacklisted, and a \
                 database from a backup goes unnoticed{contracts}",
                signers.len()
            )
        };
        Some(Check::doubtful("quorum", detail))
    }

    /// Writes what this signer has issued and accepted into upstream's database, and returns how many ticketbooks and tickets
    /// were new there. A clean stop has done so already.
    ///
    /// # Errors
    /// [`StorageError`], also if the folder was never upstream's.
    pub async fn export(config: &Config) -> Result<(u64, u64), StorageError> {
        Export::of(config).run().await
    }
}
