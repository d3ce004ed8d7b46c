//! The factors of a node's score on upstream's contracts, for `doctor` and the metrics (`docs/upstream/node.md`).

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use nym_mixnet_contract::performance::version_score;
use nym_mixnet_contract::types::{ConfigScoreParams, HistoricalNymNodeVersion};
use nym_server::health::observe;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, ClientError, Ledger, QueryClient};
use serde_json::Value;
use url::Url;

use crate::health::Health;
use crate::release::AnnouncedRelease;

/// In base units. This and the next are defaults of upstream's nym-api, which does not publish its settings.
const MIN_BALANCE: u128 = 1_000_000;
const UNFUNDED_FACTOR: f64 = 0.8;
/// The alert in `deploy/prometheus` has the same exponent.
const SELECTION_EXPONENT: i32 = 20;
const POLL_INTERVAL: Duration = Duration::from_secs(600);

/// A number from 0 to 1 that multiplies the score.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Factor {
    /// How far the announced release is behind the contract's.
    Version,
    /// Whether the operator accepts the terms.
    Terms,
    /// Whether the node's account can pay fees.
    Account,
    /// Whether the node's entries in the directory contract let it be listed.
    Directory,
    /// What the monitors have measured.
    Tests,
}

impl Factor {
    /// All of them.
    pub const ALL: [Self; 5] = [Self::Version, Self::Terms, Self::Account, Self::Directory, Self::Tests];

    /// Its name in `doctor` and in the metric's label.
    pub fn name(self) -> &'static str {
        match self {
            Self::Version => "version",
            Self::Terms => "terms",
            Self::Account => "account",
            Self::Directory => "directory",
            Self::Tests => "tests",
        }
    }
}

/// What a node knows of itself. `None` is unknown.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Own {
    /// Its identity in base58.
    pub identity: String,
    /// The release that it announces.
    pub version: String,
    /// Whether its operator accepts the terms.
    pub accepts_terms: Option<bool>,
    /// `None` if it has no account.
    pub account: Option<AccountId>,
    /// See [`Plan::is_listed`](crate::directory::Plan::is_listed).
    pub is_in_directory: Option<bool>,
}

/// All that the score depends on.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Inputs {
    /// What the node knows.
    pub own: Own,
    /// The contract's formula for versions.
    pub params: ConfigScoreParams,
    /// The contract's releases, oldest first.
    pub releases: Vec<HistoricalNymNodeVersion>,
    /// Of the node's account, in base units.
    pub balance: u128,
    /// It is read only if the balance is too low.
    pub has_fee_grant: bool,
    /// The `detailed_performance` of a nym-api's annotation, or null.
    pub performance: Value,
}

impl Inputs {
    /// Asks the chain, and the first of `apis` that knows the node.
    ///
    /// # Errors
    /// The chain does not answer.
    pub async fn read(mixnet: &Mixnet, apis: &[Url], own: Own) -> Result<Self, ClientError> {
        let releases: Vec<_> =
            mixnet.node_version_history().map_ok(|entry| entry.version_information).try_collect().await?;
        let params = mixnet.state_params().await?.config_score_params;
        let (chain, mut inputs) = (mixnet.ledger(), Self { params, releases, ..Self::default() });
        if let Some(account) = &own.account {
            inputs.balance = Ledger::balance(chain, account, chain.mix_denom()).await?.amount.u128();
            inputs.has_fee_grant = inputs.balance < MIN_BALANCE && has_fee_grant(chain, account).await;
        }
        if let Some(node) = mixnet.node_by_identity(&own.identity).await? {
            inputs.performance = performance(apis, node.bond_information.node_id).await;
        }
        Ok(Self { own, ..inputs })
    }

    /// `None` if it is unknown.
    pub fn factor(&self, factor: Factor) -> Option<f64> {
        let one_or_zero = |is_met: bool| f64::from(u8::from(is_met));
        match factor {
            Factor::Version => {
                let (params, version) = (&self.params, self.own.version.parse::<semver::Version>().ok());
                let behind = version.and_then(|own| params.version_weights.versions_behind(&self.releases, &own));
                Some(behind.map_or(0.0, |behind| version_score(&params.version_score_formula_params, behind)))
            }
            Factor::Terms => self.own.accepts_terms.map(one_or_zero),
            Factor::Account if self.balance >= MIN_BALANCE || self.has_fee_grant => Some(1.0),
            Factor::Account => Some(UNFUNDED_FACTOR),
            Factor::Directory => self.own.is_in_directory.map(one_or_zero),
            // The weights of the tests are the nym-api's own, so their mean is taken from its result.
            Factor::Tests => match (self.performance["performance_score"].as_f64()?, self.part("config_score")?) {
                (score, config) if config > 0.0 => Some((score / config).clamp(0.0, 1.0)),
                _ => self.part("routing_score"),
            },
        }
    }

    /// The product of the known factors.
    pub fn score(&self) -> f64 {
        Factor::ALL.into_iter().filter_map(|factor| self.factor(factor)).product()
    }

    /// One of the scores in the nym-api's annotation.
    pub fn part(&self, name: &str) -> Option<f64> {
        self.performance[name]["score"].as_f64()
    }
}

/// The share that a score or a factor leaves of a node's weight in the draw for roles.
pub fn role_weight(score: f64) -> f64 {
    score.powi(SELECTION_EXPONENT)
}

/// Keeps the metrics' inputs up to date while the contract is upstream's. Never returns.
pub(crate) async fn follow(mixnet: Mixnet, apis: Vec<Url>, own: Own, release: AnnouncedRelease, health: Arc<Health>) {
    loop {
        let (version, is_in_directory) = (release.known().await, *health.is_in_directory.lock());
        let inputs = match mixnet.is_upstream().await {
            Ok(true) => Inputs::read(&mixnet, &apis, Own { version, is_in_directory, ..own.clone() }).await.map(Some),
            other => other.map(|_| None),
        };
        match inputs {
            Ok(inputs) => *health.score_inputs.lock() = inputs,
            Err(error) => tracing::debug!(%error, "cannot read the factors of the score"),
        }
        nym_io::supervisor::sleep(POLL_INTERVAL).await;
    }
}

async fn performance(apis: &[Url], node_id: u32) -> Value {
    for api in apis {
        let url = format!("{}/v2/nym-nodes/annotation/{node_id}", api.as_str().trim_end_matches('/'));
        let answer: Value = observe::json(&url).await.unwrap_or_default();
        if let Some(found) = answer.pointer("/annotation/detailed_performance") {
            return found.clone();
        }
    }
    Value::Null
}

#[derive(prost::Message)]
struct AllowancesRequest {
    #[prost(string, tag = "1")]
    grantee: String,
}

#[derive(prost::Message)]
struct Allowances {
    #[prost(bytes = "vec", repeated, tag = "1")]
    grants: Vec<Vec<u8>>,
}

/// A chain without that module has no grants.
async fn has_fee_grant(chain: &QueryClient, account: &AccountId) -> bool {
    let request = AllowancesRequest { grantee: account.to_string() };
    let answer: Result<Allowances, _> = chain.service("/cosmos.feegrant.v1beta1.Query/Allowances", &request).await;
    answer.is_ok_and(|found| !found.grants.is_empty())
}
