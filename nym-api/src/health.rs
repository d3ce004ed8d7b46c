//! The signer's part of the health model. Its status, its health routes, its gauges and its log report the same checks.

use std::path::Path;

use ed25519_dalek::{Signer as _, SigningKey};
use nym_api_requests::quorum::Signer;
use nym_files::Secret;
use nym_server::health::{Cause, Fact, Live, Report};
use prometheus::{IntGaugeVec, Opts, Registry};
use sha2::{Digest as _, Sha256};
use url::Url;

use crate::Config;
use crate::keys::{Generations, KeyError};
use crate::metrics::register;

/// What keeps a running signer from its work.
pub const CAUSES: [Cause; 8] = [
    Cause::Disk,
    Cause::ClockBehind,
    Cause::NodeSilent,
    Cause::NodeBehind,
    Cause::SecondCopy,
    Cause::ShareMissing,
    Cause::RecordsMissing,
    Cause::TaskStalled,
];
/// The open files that a nym-api needs for a full port and its own requests.
pub const OPEN_FILES: usize = 4096;
/// The bytes that should stay free, as the alert has it.
const DISK_RESERVE: u64 = 2_000_000_000;

/// The disk of a database, which needs its own size again for a backup.
pub fn disk(database: &Path, takes_writes: Option<bool>) -> Fact {
    let free = nym_server::free_space(nym_files::folder_of(database));
    Fact::Disk { free, reserve: DISK_RESERVE.max(database_size(database)), takes_writes }
}

/// Whether `key_file`, or an archived file beside it, has the secret of a signer's share.
///
/// # Errors
/// A file cannot be read or is damaged.
pub fn holds_share(config: &Config, key_file: &Path, epoch: u64, signer: &Signer) -> Result<bool, KeyError> {
    let secret = Generations::open(key_file, &config.generations_file())?.secret(epoch);
    Ok(secret.is_some_and(|secret| secret.verification_key() == signer.key))
}

/// Lets `doctor` recognise the RPC node of the running signer, which strangers must not learn.
pub fn rpc_tag(identity: &SigningKey, url: &Url) -> String {
    let signature = identity.sign(format!("nym-api RPC node {}", nyxd_client::redacted(url)).as_bytes());
    hex::encode(&Sha256::digest(signature.to_bytes())[..8])
}

/// Lets `doctor` read the metrics of the running server, whether or not the operator has set a token.
pub fn doctor_token(identity: &SigningKey) -> Secret {
    Secret::new(hex::encode(Sha256::digest(identity.sign(b"nym-api doctor token").to_bytes())))
}

/// Bytes of the database and of the log beside it.
pub(crate) fn database_size(database: &Path) -> u64 {
    let mut log = database.as_os_str().to_owned();
    log.push("-wal");
    let length = |path: &Path| std::fs::metadata(path).map_or(0, |file| file.len());
    length(database) + length(Path::new(&log))
}

#[derive(Debug)]
pub(crate) struct Health {
    live: Live,
    gauges: IntGaugeVec,
}

impl Health {
    pub(crate) fn gauges(registry: &Registry) -> IntGaugeVec {
        let gauges = register(
            registry,
            IntGaugeVec::new(Opts::new("nym_api_impaired", "1 while this keeps the signer from its work"), &["cause"]),
        );
        for cause in CAUSES {
            gauges.with_label_values(&[cause.label()]).set(0);
        }
        gauges
    }

    pub(crate) fn new(gauges: IntGaugeVec) -> Self {
        let live = Live::default();
        live.record(nym_server::open_files::check(OPEN_FILES));
        Self { live, gauges }
    }

    pub(crate) fn observe(&self, fact: &Fact) {
        self.live.observe(fact);
        for cause in CAUSES {
            self.gauges.with_label_values(&[cause.label()]).set(self.has(cause).into());
        }
    }

    pub(crate) fn set(&self, cause: Cause, is_present: bool) {
        self.observe(&Fact::Cause(cause, Some(is_present)));
    }

    pub(crate) fn has(&self, cause: Cause) -> bool {
        self.live.has(cause)
    }

    /// Whether the signer's status says that it is disabled. The status has a field of its own for a missing share, and
    /// most tasks are not needed for signing.
    pub(crate) fn is_impaired(&self) -> bool {
        CAUSES.into_iter().any(|cause| !matches!(cause, Cause::ShareMissing | Cause::TaskStalled) && self.has(cause))
    }

    pub(crate) fn report(&self) -> Report {
        self.live.report()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::Metrics;

    #[test]
    fn a_stalled_task_raises_the_alerts_gauge_and_turns_no_buyer_away() {
        let metrics = Metrics::new();
        let health = Health::new(metrics.impaired.clone());
        health.observe(&Fact::Tasks { stalled: vec!["history"] });
        assert!(metrics.render().contains("nym_api_impaired{cause=\"task_stalled\"} 1"));
        assert!(!health.report().ok && !health.is_impaired());
    }
}
