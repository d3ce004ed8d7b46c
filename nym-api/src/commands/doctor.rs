//! `nym-api doctor`: whether the server can start, runs, and does the work of each of its roles.

mod history;
mod holdings;
mod signer;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::ensure;
use ed25519_dalek::SigningKey;
use nym_api::config::{Config, Options};
use nym_api::dkg::doctor::{check_balance, check_clock, check_contract_versions};
use nym_api::{QuorumKind, epochs, health, identity, instance, node, solvency, validator_rewarder};
use nym_api_requests::KeyGeneration;
use nym_epochs::scores::MonitorId;
use nym_governance::Governance;
use nym_history::Coverage;
use nym_network::Network;
use nym_program::{Check, Exit, Format, Verdict};
use nym_server::doctor::{self, Checks, Layout, Server};
use nym_server::health::observe::{self, Process};
use nym_server::health::{Cause, Report};
use nyxd_client::{AccountId, AccountKey, QueryClient, redacted};
use tokio::sync::OnceCell;
use url::Url;

use super::failure::Missing;
use super::{Instance, network, score, start_checks};

const ROUTE: &str = "v1/api-status/health/checks";
/// For a request to a nym-api.
const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_METRICS: usize = 4 << 20;

type Row = doctor::Row<Api>;

/// The nym-api of a folder.
struct Api {
    folder: PathBuf,
    config: Config,
    options: Options,
    network: Network,
    identity: SigningKey,
    kind: QuorumKind,
    process: Process,
    chain: QueryClient,
    second_chain: Option<QueryClient>,
    /// `None` without an account.
    member: Option<Member>,
    is_signer: bool,
    keeps_history: bool,
    keys_in_service: OnceCell<Option<KeyGeneration>>,
}

/// The server's account, and the contract in which it is a dealer.
struct Member {
    account: AccountId,
    dkg_contract: AccountId,
}

pub(super) async fn run(instance: &Instance, env_file: Option<PathBuf>, output: Format) -> anyhow::Result<ExitCode> {
    let folder = instance.folder();
    let has_passed = doctor::run(output, async move || Api::open(folder, env_file).await).await?;
    Ok(if has_passed { ExitCode::SUCCESS } else { Exit::Other.into() })
}

impl Server for Api {
    const LAYOUT: Layout = Layout::Width(12);
    const CAUSES: &[Cause] = &health::CAUSES;

    fn report(&self) -> Option<&Report> {
        self.process.report.as_ref()
    }

    fn table(&self) -> Vec<Row> {
        let signs = self.is_signer;
        let has_account = self.member.is_some();
        let monitors = self.config.network_monitor.enabled;
        let is_upstream = self.kind == QuorumKind::Upstream;
        vec![
            Row::known(self.process.check.clone()),
            Row::new("files", &[], Self::check_files),
            Row::new("disk", &[], Self::check_disk),
            Row::known(self.rpc_in_use()),
            Row::new("rpc", &[], async |api, checks| checks.add(check_rpc(&api.chain).await)),
            Row::new("second rpc", &[], Self::check_second_rpc),
            Row::new("node", &["rpc", "second rpc"], Self::check_trust)
                .only_if(has_account)
                .on_error(Verdict::Doubtful),
            Row::new("clock", &["rpc"], Self::check_clock),
            Row::new("contracts", &["rpc"], signer::check_contracts).only_if(signs),
            Row::new("identity", &["contracts"], signer::check_identity).only_if(signs),
            Row::new("membership", &["contracts"], signer::check_membership).only_if(signs),
            Row::new("voting", &["contracts"], signer::check_voting).only_if(signs),
            Row::new("balance", &["rpc"], Self::check_balance).only_if(signs),
            Row::new("address", &["process", "contracts"], signer::check_address).only_if(signs),
            Row::new("ceremony", &["contracts"], signer::check_ceremony).only_if(signs),
            Row::new("share", &["contracts"], holdings::check_share).only_if(signs),
            Row::new("records", &["process", "share"], holdings::check_records).only_if(signs && !is_upstream),
            Row::new("signers", &["contracts"], signer::check_signers).only_if(signs),
            Row::new("quorum", &["contracts"], signer::check_kind).only_if(signs && is_upstream),
            Row::new("priority", &[], signer::check_priority).only_if(signs && is_upstream),
            Row::new("monitor", &["process", "rpc"], Self::check_monitor).only_if(monitors).on_error(Verdict::Doubtful),
            Row::new("tickets", &["rpc"], Self::check_purchases).only_if(monitors).on_error(Verdict::Doubtful),
            Row::new("versions", &["rpc"], Self::check_versions),
            Row::new("epochs", &["versions"], Self::check_epochs).only_if(has_account).on_error(Verdict::Doubtful),
            Row::new("reward pool", &["versions"], Self::check_pool).only_if(has_account).on_error(Verdict::Doubtful),
            Row::new("validators", &["rpc"], Self::check_validators).only_if(self.config.validator_rewarder.enabled),
            Row::new("history", &["process", "rpc"], history::check).only_if(self.keeps_history),
            Row::new("proposals", &["rpc"], Self::check_proposals).leading().on_error(Verdict::Unknown),
        ]
    }
}

impl Api {
    /// Fails where a start would, with the same error.
    async fn open(folder: PathBuf, env_file: Option<PathBuf>) -> anyhow::Result<Self> {
        start_checks::check_start(&folder).await?;
        let config = start_checks::load(&folder).await?;
        let options = Options::load(&config)?;
        let network = network(env_file, &config)?;
        let identity = identity::load(&config.base.storage_paths)?;
        let lock = config.node_status_api.storage_paths.database_path.with_extension("lock");
        let process = Process::find(&lock, config.base.bind_address, ROUTE);
        let (mut process, config) = tokio::join!(process, node::settle(config, &network, Duration::ZERO));
        let chain = node::connect(&config, &network)?;

        // The flag for a role may be in the server's unit, and not in its settings.
        let status = format!("{}{}", observe::local_url(config.base.bind_address), history::ROUTE);
        let keeps_history =
            options.history.enabled || process.report.is_some() && observe::json::<Coverage>(&status).await.is_some();
        let signs = config.ecash_signer.enabled || config.ecash_signer.storage_paths.ecash_key_path.exists();
        ensure!(config.base.mnemonic.is_some() || !signs, Missing::Account);
        let member = match &config.base.mnemonic {
            Some(mnemonic) => Some(Member {
                dkg_contract: node::dkg_contract(&network)?,
                account: AccountKey::from_mnemonic(mnemonic.expose(), 0, chain.prefix())?.address().clone(),
            }),
            None => None,
        };
        // A server that has another role and announces no address is not advised to join the quorum.
        let has_other_role =
            config.ecash_signer.announce_address.is_none() && (config.validator_rewarder.enabled || keeps_history);
        let is_signer = signs || member.is_some() && !has_other_role;
        // Every nym-api reports a signer's checks, and the others never observe some of them.
        if let Some(report) = process.report.as_mut().filter(|_| !is_signer) {
            report.checks.retain(|entry| entry.result != Verdict::Unknown);
        }
        Ok(Self {
            is_signer,
            kind: QuorumKind::of(&config),
            second_chain: node::connect_second(&config, &network)?,
            keys_in_service: OnceCell::new(),
            keeps_history,
            folder,
            config,
            options,
            network,
            identity,
            process,
            chain,
            member,
        })
    }

    fn member(&self) -> Result<&Member, Missing> {
        self.member.as_ref().ok_or(Missing::Account)
    }

    /// A short answer of the running server.
    async fn ask<T: serde::de::DeserializeOwned>(&self, route: &str) -> Option<T> {
        observe::json(&format!("{}{route}", observe::local_url(self.config.base.bind_address))).await
    }

    /// A gauge of the running server.
    async fn metric(&self, name: &str) -> Option<u64> {
        let base = &self.config.base;
        let url = format!("{}metrics", observe::local_url(base.metrics_address.unwrap_or(base.bind_address)));
        let client = nym_io::http::builder().no_proxy().timeout(TIMEOUT).build().ok()?;
        let request = client.get(url).bearer_auth(health::doctor_token(&self.identity).expose());
        let response = nym_io::http::send(request).await.ok()?;
        let text = String::from_utf8(nym_io::http::read_body(response, MAX_METRICS).await.ok()?).ok()?;
        text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
    }

    fn rpc_in_use(&self) -> Check {
        let role = if self.is_signer { "signer" } else { "server" };
        judge_rpc_in_use(role, self.report(), &self.identity, &self.chain.config().rpc_url, &self.network)
    }

    async fn check_files(&self, checks: &mut Checks) {
        checks.add(doctor::check_files(&self.folder, &instance::table(Some(&self.folder), &self.config)));
    }

    async fn check_disk(&self, checks: &mut Checks) {
        let write_has_failed = self.report().is_some_and(|report| report.has(Cause::Disk));
        let database = &self.config.node_status_api.storage_paths.database_path;
        checks.add(health::disk(database, write_has_failed.then_some(false)).judge());
        checks.extend(self.process.check_database(&instance::own_database(&self.config)));
    }

    async fn check_second_rpc(&self, checks: &mut Checks) {
        if let Some(second) = &self.second_chain {
            checks.add(Check { name: "second rpc", ..check_rpc(second).await });
        }
    }

    async fn check_trust(&self, checks: &mut Checks) {
        // One that runs may have its node from an argument.
        if self.process.report.is_none()
            && let Err(refusal) = node::require_trusted(&self.config, &self.network)
        {
            return checks.bad("node", refusal);
        }
        let trust = node::check_trust(&self.config, &self.network, &self.chain, self.second_chain.as_ref()).await;
        if trust.result == Verdict::Good && self.rpc_in_use().result != Verdict::Good {
            checks.unknown(trust.name, trust.detail);
        } else {
            checks.add(trust);
        }
    }

    async fn check_clock(&self, checks: &mut Checks) {
        checks.add(check_clock(&self.chain, self.config.base.chain_time).await);
    }

    async fn check_balance(&self, checks: &mut Checks) -> anyhow::Result<()> {
        let minimum = self.config.ecash_signer.debug.minimum_balance.into();
        checks.add(check_balance(&self.chain, &self.member()?.account, minimum).await);
        Ok(())
    }

    async fn check_monitor(&self, checks: &mut Checks) -> anyhow::Result<()> {
        let own = MonitorId(self.identity.verifying_key().to_bytes());
        checks.good("monitor", score::check(&self.config, &self.chain, &self.network, own).await?);
        Ok(())
    }

    async fn check_purchases(&self, checks: &mut Checks) -> anyhow::Result<()> {
        checks.add(nym_api::check_purchases(&self.config, &self.chain, &self.network, &self.member()?.account).await);
        Ok(())
    }

    async fn check_versions(&self, checks: &mut Checks) {
        let versions = check_contract_versions(&self.chain, &self.network).await;
        // On upstream's contracts, the other rows would only repeat the advice to migrate.
        if self.kind == QuorumKind::Upstream && !self.config.rewarding.enabled && versions.result != Verdict::Good {
            checks.skip_dependents();
        }
        checks.add(versions);
    }

    async fn check_epochs(&self, checks: &mut Checks) -> anyhow::Result<()> {
        let account = &self.member()?.account;
        checks.extend(epochs::check(&self.chain, &self.network, account, self.config.rewarding.enabled).await);
        Ok(())
    }

    async fn check_proposals(&self, checks: &mut Checks) -> anyhow::Result<()> {
        checks.extend(Governance::new(self.chain.clone(), &self.network)?.checks().await);
        Ok(())
    }

    async fn check_pool(&self, checks: &mut Checks) {
        checks.extend(solvency::check(&self.chain, &self.network).await);
    }

    async fn check_validators(&self, checks: &mut Checks) -> anyhow::Result<()> {
        checks.add(validator_rewarder::check(&self.config, &self.chain, &self.member()?.account).await);
        Ok(())
    }
}

async fn check_rpc(chain: &QueryClient) -> Check {
    doctor::check_rpc(&redacted(&chain.config().rpc_url), chain.latest_block()).await
}

/// Which RPC node the running process uses. Its options and its environment can name another than the settings do.
fn judge_rpc_in_use(
    role: &str,
    report: Option<&Report>,
    key: &SigningKey,
    configured: &Url,
    network: &Network,
) -> Check {
    let tag = report.and_then(|report| report.rpc.as_ref());
    let is_used = |url: &Url| tag == Some(&health::rpc_tag(key, url));
    let public = network.details.endpoints.iter().map(|endpoint| &endpoint.nyxd_url).find(|url| is_used(url));
    let name = redacted(configured);
    let (result, detail) = match public {
        _ if is_used(configured) => (Verdict::Good, format!("the running {role} uses {name}")),
        Some(public) => (
            Verdict::Bad,
            format!("the running {role} uses {}, but its settings name {name}: restart it with them", redacted(public)),
        ),
        None if tag.is_some() => (
            Verdict::Unknown,
            format!("the running {role} uses another RPC node than {name}: save its address as base.local_validator"),
        ),
        None => (Verdict::Unknown, format!("no running {role} confirms that it uses {name}")),
    };
    Check::new("rpc in use", result, detail)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use nym_network::{NymNetworkDetails, ValidatorDetails};
    use nym_server::health::Live;

    use super::*;

    #[test]
    fn the_rpc_node_in_use_is_named() {
        let [own, public, other] = ["http://localhost:26657/", "https://rpc.example/", "https://other.example/"]
            .map(|url| Url::parse(url).unwrap());
        let endpoints = vec![ValidatorDetails { nyxd_url: public.clone(), websocket_url: None, api_url: None }];
        let network = Network::from(NymNetworkDetails { endpoints, ..NymNetworkDetails::new("test") });
        let key = SigningKey::from_bytes(&[1; 32]);
        for (used, result, words) in [
            (Some(&own), Verdict::Good, "uses http://localhost:26657/"),
            (Some(&public), Verdict::Bad, "uses https://rpc.example/"),
            (Some(&other), Verdict::Unknown, "another RPC node"),
            (None, Verdict::Unknown, "no running signer"),
        ] {
            let report = used.map(|url| Report { rpc: Some(health::rpc_tag(&key, url)), ..Live::default().report() });
            let check = judge_rpc_in_use("signer", report.as_ref(), &key, &own, &network);
            assert!(check.result == result && check.detail.contains(words), "{check:?}");
        }
    }
}
