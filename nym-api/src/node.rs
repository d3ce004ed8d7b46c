//! Which node of the chain a signer asks, and whether it can be believed.
//!
//! Without a trust anchor, whoever runs or breaks into a signer's node decides what that signer takes for deposits,
//! whom it gives shares of its key, and what it votes for. With nodes of their own, signers have to be deceived one by one; with the network's, all at once.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use nym_files::{Reach, is_private};
use nym_network::{Network, TrustAnchor};
use nym_program::{Check, Verdict};
use nyxd_client::{
    AccountId, AccountKey, ClientError, Confirmed, Ledger, LightClient, Proven, QueryClient, SigningClient, Watcher,
    parse_address, redacted,
};
use tokio::net::TcpStream;
use tokio::time::Instant;
use url::Url;

use crate::QuorumKind;
use crate::config::{Config, ConfigError};
use crate::metrics::Metrics;

/// How long a node may take to start together with this signer.
pub const START_PATIENCE: Duration = Duration::from_secs(30);
/// The pause between two looks for it.
const LOOK: Duration = Duration::from_secs(1);
/// For a connection to a node, or the address of its name.
const CONNECT_PATIENCE: Duration = Duration::from_secs(5);

/// Refuses a signer that would believe a public endpoint of the network, whose operator could obtain the shares of all such
/// signers. A node that the network does not list, or that has a local address, is taken for the signer's own.
///
/// # Errors
/// [`ConfigError::Invalid`], which says what to set.
pub fn require_trusted(config: &Config, network: &Network) -> Result<(), ConfigError> {
    let (first, second) = endpoints(config, network);
    let is_listed = |url: &Url| network.details.endpoints.iter().any(|listed| place(&listed.nyxd_url) == place(url));
    let is_own = first.iter().all(|url| Reach::of_url(url) != Reach::Everybody || !is_listed(url));
    let is_checked = network.details.trust_anchor().is_some() || second.iter().any(|url| !first.contains(url));
    if !config.ecash_signer.enabled || is_own || is_checked {
        return Ok(());
    }
    Err(ConfigError::Invalid(
        "a signer does not start on the network's RPC endpoint alone, whose operator could forge deposits and obtain its \
         key share: set base.local_validator to a node of your own, base.second_validator to another operator's, or \
         NYXD_TRUST_ANCHOR in the network file"
            .to_owned(),
    ))
}

/// A client of the signer's own node, or of the network's nodes if it has none.
///
/// # Errors
/// [`ClientError`] if no node is named anywhere, or its address is none.
pub fn connect(config: &Config, network: &Network) -> Result<QueryClient, ClientError> {
    if config.base.local_validator.is_none() && config.base.second_validator.is_empty() {
        return QueryClient::from_network(network);
    }
    let (mut first, second) = endpoints(config, network);
    // Proofs do not cover stakes and the seed of the draw, so the network's endpoints confirm a node that somebody else runs.
    if second.is_empty() && anchor(config, network).is_some() {
        first.extend(network.details.endpoints.iter().map(|endpoint| endpoint.nyxd_url.clone()));
    }
    client(first, network).unwrap_or_else(|| QueryClient::from_network(network))
}

/// A client of the second node and its fallbacks, where any are named.
///
/// # Errors
/// [`ClientError`] if its address is none.
pub fn connect_second(config: &Config, network: &Network) -> Result<Option<QueryClient>, ClientError> {
    let (_, second) = endpoints(config, network);
    client(second, network).transpose()
}

/// A client of each node that this signer or the network names, without failover. Invalid addresses are left out.
pub(crate) fn connect_each(config: &Config, network: &Network) -> Vec<QueryClient> {
    let public = network.details.endpoints.iter().map(|endpoint| endpoint.nyxd_url.clone());
    let mut urls: Vec<Url> =
        public.chain(config.base.local_validator.clone()).chain(config.base.second_validator.clone()).collect();
    urls.iter_mut().for_each(|url| url.set_fragment(None));
    urls.sort();
    urls.dedup();
    urls.into_iter().filter_map(|url| client(vec![url], network)?.ok()).collect()
}

/// What this signer knows of the chain, in the name of its account if it has one. With a second node, an answer counts only
/// if both give it: deposits, keys, ceremonies and proposals alike.
/// The watcher wakes the service's tasks.
pub(crate) fn watched_ledger(
    config: &Config,
    network: &Network,
    metrics: &Metrics,
) -> Result<(Arc<dyn Ledger>, Watcher), ClientError> {
    let (queries, signer) = (connect(config, network)?, &config.ecash_signer.debug);
    let mut interval = signer.quorum_polling_rate.min(signer.dkg_contract_polling_rate);
    if config.rewarding.enabled {
        interval = interval.min(config.rewarding.debug.epoch_polling_rate);
    }
    let watcher = Watcher::of(&queries, interval);
    if !config.base.chain_time {
        queries.refuse_reverts();
    }
    let queries = watcher.attach(queries);
    let mut first: Arc<dyn Ledger> = match &config.base.mnemonic {
        Some(mnemonic) => {
            let signer = AccountKey::from_mnemonic(mnemonic.expose(), 0, queries.prefix())?;
            Arc::new(SigningClient::new(queries.clone(), signer))
        }
        None => Arc::new(queries.clone()),
    };
    if let Some(light) = light_client(config, network) {
        first = Arc::new(Proven::new(first, queries, light, network)?);
    }
    let Some(second) = connect_second(config, network)? else { return Ok((first, watcher)) };
    let disagreements = metrics.node_disagreements.clone();
    let confirmed: Arc<dyn Ledger> = Arc::new(Confirmed::new(first, Arc::new(watcher.attach(second)), move |about| {
        disagreements.inc();
        tracing::error!(about, "the two RPC nodes disagree: one of them is faulty or dishonest");
    }));
    Ok((confirmed, watcher))
}

/// The network's trust anchor, unless the signer has a node of its own.
fn anchor(config: &Config, network: &Network) -> Option<TrustAnchor> {
    let is_own =
        |url: &Url| place(url).is_some_and(|(host, _)| host == "localhost" || host.parse().is_ok_and(is_private));
    network.details.trust_anchor().filter(|_| !config.base.local_validator.as_ref().is_some_and(is_own))
}

fn light_client(config: &Config, network: &Network) -> Option<LightClient> {
    network.details.contracts.ecash_contract_address.as_ref()?;
    Some(LightClient::new(anchor(config, network)?, Some(config.epochs_folder().with_file_name(TRUST_FILE))))
}

/// As [`check`], but where the signer verifies proofs, whether its node gives them.
pub async fn check_trust(
    config: &Config,
    network: &Network,
    queries: &QueryClient,
    second: Option<&QueryClient>,
) -> Check {
    let Some(light) = light_client(config, network) else {
        let check = check(queries, second).await;
        return Check { detail: format!("answers are not proved; {}", check.detail), ..check };
    };
    let nodes = queries.single_clients();
    let (is_alone, light) = (nodes.len() == 1 && second.is_none(), light.with_witnesses(nodes));
    let proved = async {
        let (state, contract) = (light.latest_state(queries).await?, dkg_contract(network)?);
        state.stored(&contract, b"state").await.map(|_| state.block().height)
    };
    let (result, detail) = match proved.await {
        Ok(_) if is_alone && config.rewarding.enabled => (
            Verdict::Doubtful,
            "its answers about tickets and keys are proved, but its operator could choose the nodes' roles: set \
             base.local_validator to a node of your own, or base.second_validator to another operator's"
                .to_owned(),
        ),
        Ok(height) => (Verdict::Good, format!("its answers are proved from the trust anchor, up to block {height}")),
        Err(error) => (Verdict::Bad, error.at(queries).to_string()),
    };
    Check::new("node", result, detail)
}

/// The contract of key generations.
///
/// # Errors
/// [`ClientError::NoContract`], [`ClientError::Address`].
pub fn dkg_contract(network: &Network) -> Result<AccountId, ClientError> {
    let address = network.details.contracts.coconut_dkg_contract_address.as_deref();
    let name = nym_network::variable::COCONUT_DKG_CONTRACT_ADDRESS;
    parse_address(
        address.ok_or(ClientError::NoContract { name })?,
        &network.details.chain_details.bech32_account_prefix,
    )
}

/// The nodes that are asked, and those that confirm them. No failover makes a node confirm itself.
fn endpoints(config: &Config, network: &Network) -> (Vec<Url>, Vec<Url>) {
    let mut first = match &config.base.local_validator {
        Some(url) => vec![url.clone()],
        None => network.details.endpoints.iter().map(|endpoint| endpoint.nyxd_url.clone()).collect(),
    };
    let mut second = config.base.second_validator.clone();
    // The network's URLs may carry its trust anchor.
    first.iter_mut().chain(&mut second).for_each(|url| url.set_fragment(None));
    if first.iter().any(|url| !second.contains(url)) {
        first.retain(|url| !second.contains(url));
    } else if second.len() > 1 {
        first.truncate(1);
        second.retain(|url| !first.contains(url));
    }
    (first, second)
}

fn client(urls: Vec<Url>, network: &Network) -> Option<Result<QueryClient, ClientError>> {
    let (chain, chain_id) = (network.details.chain_details.clone(), network.chain_id.clone());
    let config = nyxd_client::Config { chain, chain_id, ..nyxd_client::Config::new(urls.first()?.clone()) };
    Some(QueryClient::connect_with_fallbacks(config, urls))
}

/// Exists beside the database once the presumed RPC node has answered.
pub(crate) const OWN_NODE_FILE: &str = "has_local_validator";
/// The last block that the light client has verified, beside the database.
pub(crate) const TRUST_FILE: &str = "trust.json";

/// Finds out what a file of an earlier release means by `http://localhost:26657`: the node that runs here, or none. Then
/// the network's is asked, as that release did. A configuration that says what it wants stays as it is, and so does one whose
/// node has answered at an earlier start. Without `patience` it only looks, and records nothing.
#[must_use]
pub async fn settle(mut config: Config, network: &Network, patience: Duration) -> Config {
    let marker = config.epochs_folder().with_file_name(OWN_NODE_FILE);
    config.base.local_validator_is_presumed &= !marker.exists() && QuorumKind::of(&config) == QuorumKind::Own;
    let base = &mut config.base;
    let (true, Some(local), Some(other)) =
        (base.local_validator_is_presumed, base.local_validator.clone(), network.nyxd_url())
    else {
        return config;
    };
    let end = Instant::now() + patience;
    while !answers(&local).await {
        if Instant::now() >= end {
            tracing::warn!(
                "no RPC node is running at {local}, the default of an earlier release: asking {other} instead. Set \
                 base.local_validator to your own node, or to \"\" to use the network's node without this startup \
                 delay"
            );
            base.local_validator = None;
            break;
        }
        tokio::time::sleep(LOOK).await;
    }
    if base.local_validator.is_some()
        && !patience.is_zero()
        && let Err(error) = nym_files::write_public(&marker, b"")
    {
        tracing::warn!(%error, "cannot record that this signer has its own RPC node");
    }
    base.local_validator_is_presumed = false;
    config
}

/// Whether something listens there.
async fn answers(url: &Url) -> bool {
    let Some(place) = place(url) else { return false };
    matches!(tokio::time::timeout(CONNECT_PATIENCE, TcpStream::connect(place)).await, Ok(Ok(_)))
}

fn place(url: &Url) -> Option<(String, u16)> {
    // IPv6 addresses stand in brackets there.
    let host = url.host_str()?.trim_matches(['[', ']']).to_owned();
    Some((host, url.port_or_known_default()?))
}

/// Whether the signer's node is its own: one on a private address is taken for that.
pub async fn check(queries: &QueryClient, second: Option<&QueryClient>) -> Check {
    let url = redacted(&queries.config().rpc_url);
    let (result, detail) = match (addresses(&queries.config().rpc_url).await, second) {
        (Err(reason), _) => (Verdict::Bad, format!("cannot resolve {url}: {reason}")),
        (Ok(found), _) if found.iter().all(|address| is_private(*address)) => {
            (Verdict::Good, format!("{url} is on this machine or in its network"))
        }
        (Ok(_), Some(second)) => {
            let second = redacted(&second.config().rpc_url);
            (Verdict::Good, format!("{url} is not on a private address; its responses are compared with {second}"))
        }
        (Ok(_), None) => (
            Verdict::Doubtful,
            format!(
                "{url} is not on a private address, and its operator could forge deposits and obtain this signer's \
                 key share: set base.local_validator to a node of your own, base.second_validator to another \
                 operator's, or NYXD_TRUST_ANCHOR"
            ),
        ),
    };
    Check::new("node", result, detail)
}

async fn addresses(url: &Url) -> Result<Vec<IpAddr>, String> {
    let place = place(url).ok_or("the URL has no host")?;
    let found = tokio::time::timeout(CONNECT_PATIENCE, tokio::net::lookup_host(place));
    let found = found.await.map_err(|_| "DNS lookup timed out")?.map_err(|error| error.to_string())?;
    let found: Vec<IpAddr> = found.map(|address| address.ip().to_canonical()).collect();
    if found.is_empty() { Err("DNS lookup returned no address".into()) } else { Ok(found) }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use nym_network::{NymNetworkDetails, ValidatorDetails};
    use tokio::net::TcpListener;

    use super::*;

    fn network() -> Network {
        let nyxd_url = "https://203.0.113.5/".parse().unwrap();
        let endpoints = vec![ValidatorDetails { nyxd_url, websocket_url: None, api_url: None }];
        Network::from(NymNetworkDetails { endpoints, ..NymNetworkDetails::new("test") })
    }

    fn asked(config: &Config) -> String {
        connect(config, &network()).unwrap().config().rpc_url.to_string()
    }

    #[test]
    fn a_list_of_second_nodes_is_stored_and_shares_no_node_with_the_first() {
        let [a, b, c] =
            ["a", "b?key=1&x=%2F", "c"].map(|path| Url::parse(&format!("http://127.0.0.1/{path}")).unwrap());
        let mut network = network();
        let endpoint = |url: &Url| ValidatorDetails { nyxd_url: url.clone(), websocket_url: None, api_url: None };
        network.details.endpoints = vec![endpoint(&a), endpoint(&b)];
        for (written, first, second) in [
            ("''".to_owned(), vec![&a, &b], vec![]),
            (format!("'{a}'"), vec![&b], vec![&a]),
            (format!("['{c}', '{b}']"), vec![&a], vec![&c, &b]),
            (format!("['{a}', '{b}', '{c}']"), vec![&a], vec![&b, &c]),
        ] {
            let config: Config = toml::from_str(&format!("[base]\nsecond_validator = {written}")).unwrap();
            assert_eq!(toml::from_str::<Config>(&toml::to_string(&config).unwrap()).unwrap(), config);
            let found = endpoints(&config, &network);
            assert!(found.0.iter().eq(first) && found.1.iter().eq(second), "{written}: {found:?}");
        }
    }

    #[test]
    fn a_signer_needs_its_own_node_an_anchor_or_a_second_node() {
        let public = Network::local("https://rpc.example/", "https://api.example/").unwrap();
        let details = public.details.clone().with_trust_anchor(TrustAnchor::new(12, [0xab; 32]));
        let anchored = Network::from(details);
        let local = Network::local("http://127.0.0.1:1/", "http://127.0.0.1:1/").unwrap();
        for (network, settings, starts) in [
            (&public, "", false),
            (&public, "local_validator = 'https://rpc.example/my-key'", false),
            (&public, "second_validator = 'https://rpc.example/'", false),
            (&public, "local_validator = 'http://localhost:26657'", true),
            (&public, "local_validator = 'https://mine.example/'", true),
            (&public, "second_validator = 'https://other.example/'", true),
            (&anchored, "", true),
            (&local, "", true),
        ] {
            let mut config: Config = toml::from_str(&format!("[base]\n{settings}")).unwrap();
            assert!(require_trusted(&config, network).is_ok(), "one that does not sign");
            config.ecash_signer.enabled = true;
            assert_eq!(require_trusted(&config, network).is_ok(), starts, "{:?}, {settings}", network.nyxd_url());
        }
    }

    #[tokio::test]
    async fn a_node_that_is_named_is_the_one_that_is_asked() {
        let mut config = Config::default();
        assert_eq!(asked(&config), "https://203.0.113.5/");
        for url in ["http://localhost:26657/", "http://10.0.0.7:26657/"] {
            config.base.local_validator = Some(url.parse().unwrap());
            assert_eq!(asked(&settle(config.clone(), &network(), Duration::ZERO).await), url);
        }
    }

    #[tokio::test]
    async fn a_node_that_an_earlier_release_presumed_is_asked_if_it_is_or_was_there() {
        let node = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", node.local_addr().unwrap());
        let folder = tempfile::tempdir().unwrap();
        let [started, other] = ["started", "other"].map(|name| {
            let mut config = Config::in_folder(name, &folder.path().join(name));
            config.base.local_validator = Some(url.parse().unwrap());
            config.base.local_validator_is_presumed = true;
            config
        });
        assert_eq!(asked(&settle(started.clone(), &network(), START_PATIENCE).await), url);
        drop(node);
        assert_eq!(asked(&settle(started, &network(), Duration::ZERO).await), url, "after a slow reboot");
        assert_eq!(asked(&settle(other.clone(), &network(), Duration::ZERO).await), "https://203.0.113.5/");
        QuorumKind::Upstream.store(&other).unwrap();
        assert_eq!(asked(&settle(other, &network(), Duration::ZERO).await), url);
    }

    #[tokio::test]
    async fn a_node_that_others_run_is_doubted_unless_there_is_a_second() {
        let mut config = Config::default();
        let foreign = connect(&config, &network()).unwrap();
        let check_alone = check(&foreign, None).await;
        assert!(check_alone.result == Verdict::Doubtful && check_alone.detail.contains("local_validator"));
        config.base.second_validator = vec!["https://rpc.example/".parse().unwrap()];
        let second = connect_second(&config, &network()).unwrap();
        assert_eq!(check(&foreign, second.as_ref()).await.result, Verdict::Good);
        for private in ["http://127.0.0.1:26657", "http://[::1]:26657", "http://192.168.1.4:26657", "http://[fd00::7]/"]
        {
            config.base.local_validator = Some(private.parse().unwrap());
            let own = connect(&config, &network()).unwrap();
            assert_eq!(check(&own, None).await.result, Verdict::Good, "{private}");
        }
    }
}
