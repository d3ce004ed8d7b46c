//! A folder that upstream's nym-node 1.31.0 made as an exit gateway. The JSON files beside it are that node's answers.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};

use mixnet_rig::TestMixnet;
use mixnet_rig::directory::{Directory, ask};
use nym_network::{Network, NymContracts};
use nym_node_requests::GatewayMessage;
use serde_json::Value;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

use crate::client::Client;
use crate::released::files;

/// Nothing listens there.
const NOWHERE: &str = "http://127.0.0.1:1/";
const UNIT: [&str; 6] =
    ["run", "--mode", "exit-gateway", "--accept-operator-terms-and-conditions", "--wireguard-enabled", "true"];

/// A home directory with that folder, whose node listens at a loopback address of its own.
struct Home {
    home: TempDir,
    folder: PathBuf,
    http: SocketAddr,
}

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/upstream/1.31.0").join(name)
}

fn recorded(route: &str) -> Value {
    serde_json::from_slice(&fs::read(fixture(&format!("{route}.json"))).unwrap()).unwrap()
}

fn keys(table: &toml::Table) -> BTreeSet<String> {
    let below = |(key, value): (&String, &toml::Value)| match value.as_table() {
        Some(table) => keys(table).into_iter().map(|inner| format!("{key}.{inner}")).collect(),
        None => vec![key.clone()],
    };
    table.iter().flat_map(below).collect()
}

impl Home {
    fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let nodes = home.path().join(".nym/nym-nodes");
        fs::create_dir_all(&nodes).unwrap();
        let mut tar = std::process::Command::new("tar");
        tar.args(["--no-same-owner", "-xzf"]).arg(fixture("default-nym-node.tar.gz")).arg("-C").arg(&nodes);
        assert!(tar.status().unwrap().success());
        let ip = format!("127.{}.{}.3", rand::random::<u8>().clamp(1, 254), rand::random::<u8>());
        let this = Self { home, folder: nodes.join("default-nym-node"), http: format!("{ip}:8080").parse().unwrap() };
        this.edit(|text| {
            let services = ["38000", "26657", "3000"].map(|port| format!("http://127.0.0.1:{port}/"));
            let text = services.iter().fold(text, |text, service| text.replace(service, NOWHERE));
            text.replace("127.0.0.3", &ip).replace("0.0.0.0", &ip).replace("[host]", "# Ours.\n[host]")
        });
        let contract = Some("n1f627c5z3qetn5qkd7f0q0mf37tjqa9ath8wqcqe8lqkaj5eam9vsmykr9u".to_owned());
        let contracts = NymContracts {
            ecash_contract_address: contract.clone(),
            coconut_dkg_contract_address: contract.clone(),
            group_contract_address: contract.clone(),
            multisig_contract_address: contract,
            ..NymContracts::default()
        };
        let network = Network::local(NOWHERE, NOWHERE).unwrap().with_contracts(contracts);
        network.write_env_file(&this.home.path().join("network.env")).unwrap();
        this
    }

    fn config(&self) -> String {
        fs::read_to_string(self.folder.join("config/config.toml")).unwrap()
    }

    fn edit(&self, change: impl FnOnce(String) -> String) {
        fs::write(self.folder.join("config/config.toml"), change(self.config())).unwrap();
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_nym-node"));
        command.args(arguments).env("HOME", self.home.path()).env("NYMNODE_LOCAL", "true").kill_on_drop(true);
        command.env("NYMNODE_CONFIG_ENV_FILE_ARG", self.home.path().join("network.env"));
        command
    }

    async fn output(&self, arguments: &[&str]) -> (Option<i32>, String) {
        let Output { status, stdout, stderr } = self.command(arguments).output().await.unwrap();
        (status.code(), String::from_utf8([stdout, stderr].concat()).unwrap())
    }

    /// With the command of upstream's unit. Returns once it serves.
    async fn start(&self, variables: &[(&str, &str)]) -> Child {
        let mut command = self.command(&UNIT);
        command.envs(variables.iter().copied()).env("NYMNODE_OUTPUT", "json").stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let line = BufReader::new(child.stdout.as_mut().unwrap()).lines().next_line().await.unwrap();
        assert!(line.is_some_and(|line| line.starts_with('{')), "the node has not started");
        child
    }

    async fn page(&self, path: &str) -> String {
        let request = reqwest::Client::new().get(format!("http://{}{path}", self.http)).bearer_auth("test");
        request.send().await.unwrap().text().await.unwrap()
    }

    /// The recorded database with today's dates, in which the first client is this one.
    async fn add_database(&self, client: &Client) {
        let (address, key) = client.registration();
        let statements = format!(
            "{}
             UPDATE shared_keys SET client_address_bs58 = '{address}', derived_aes256_gcm_siv_key = x'{key}' WHERE client_id = 1;
             UPDATE shared_keys SET last_used_authentication = datetime('now', '-1 hour');
             UPDATE available_bandwidth SET expiration = date('now', '+6 days');
             UPDATE received_ticket SET received_at = datetime('now');",
            fs::read_to_string(fixture("clients.sql")).unwrap()
        );
        let options = sqlx::sqlite::SqliteConnectOptions::new().filename(self.folder.join("data/clients.sqlite"));
        let mut database = options.create_if_missing(true).connect().await.unwrap();
        sqlx::raw_sql(AssertSqlSafe(statements)).execute(&mut database).await.unwrap();
        database.close().await.unwrap();
    }
}

#[tokio::test]
async fn upstreams_unit_keeps_every_address_and_the_clients_bandwidth() {
    let (home, network) = (Home::new(), TestMixnet::start(1).await);
    let mut client = Client::register(&network.directory.nodes).await;
    home.add_database(&client).await;
    fs::write(home.folder.join("data/description.toml"), "moniker = '<b>mine'\n").unwrap();
    let before = files(&home.folder);
    let (_, said) = home.output(&["doctor"]).await;
    for warning in ["can cost nearly all rewards", "NETWORK_MONITORS_CONTRACT_ADDRESS", "without the coin-index proof"]
    {
        assert!(said.contains(warning), "{said}");
    }
    let requester = recorded("network-requester")["address"].as_str().unwrap().to_owned();
    assert!(said.contains(&requester) && said.contains("3 clients and 0 VPN peers with 599 MB"), "{said}");
    assert!(
        said.contains("gateway_tasks.upgrade_mode.enabled has no effect") && files(&home.folder) == before,
        "{said}"
    );

    let policy = format!("{NOWHERE}chosen");
    let _node = home.start(&[("NYMNODE_UPSTREAM_EXIT_POLICY", &policy)]).await;
    for route in ["network-requester", "ip-packet-router", "authenticator"] {
        assert_eq!(ask::<Value>(home.http, route).await, recorded(route));
    }
    for (route, member) in [
        ("host-information", "/data/keys/ed25519_identity"),
        ("host-information", "/data/keys/primary_x25519_sphinx_key"),
        ("host-information", "/data/keys/x25519_versioned_noise/x25519_pubkey"),
        ("lewes-protocol", "/data/x25519"),
        ("lewes-protocol", "/data/kem_keys/mlkem768"),
    ] {
        assert_eq!(
            ask::<Value>(home.http, route).await.pointer(member).unwrap(),
            recorded(route).pointer(member).unwrap()
        );
    }
    let wireguard = nym_files::X25519.read_public(&home.folder.join("data/x25519_wg_dh.pub")).unwrap();
    let announced: Value = ask(home.http, "gateway/client-interfaces/wireguard").await;
    assert_eq!(announced["public_key"], bs58::encode(wireguard).into_string());
    assert_eq!(ask::<Value>(home.http, "network-requester/exit-policy").await["upstream_source"], policy);
    assert_eq!(ask::<Value>(home.http, "network/upgrade-mode-status").await["enabled"], false);
    assert_eq!(ask::<Value>(home.http, "auxiliary-details").await["announce_ports"]["verloc_port"], 1790);
    assert!(home.page("/").await.contains("<dd>&lt;b&gt;mine</dd>"));

    client.gateway = SocketAddr::new(home.http.ip(), 9000);
    let (_socket, answer) = client.authenticate(nym_node::unix_time()).await;
    assert!(matches!(answer, GatewayMessage::Authenticate { bandwidth_remaining: 199_975_870, .. }), "{answer:?}");
    let metrics = home.page("/api/v1/metrics/prometheus").await;
    assert!(metrics.contains("nym_node_tickets_waiting 3\n"), "{metrics}");
    assert!(metrics.contains("nym_node_network_active_ingress_web_socket_connections 1\n"), "{metrics}");
    let names = fs::read_to_string(fixture("metric-names.txt")).unwrap();
    let missing: Vec<_> = names.lines().filter(|name| !metrics.contains(&format!("# TYPE {name} "))).collect();
    assert_eq!(missing.len(), 12, "{missing:?}");
    let after = files(&home.folder);
    assert!(before.iter().all(|(name, content)| after[name] == *content), "a file of upstream's was changed");
}

#[tokio::test]
async fn after_saved_changes_and_two_rotations_upstreams_program_finds_all_that_it_needs() {
    let home = Home::new();
    let (before, config) = (files(&home.folder), home.config());
    let page = home.home.path().join("page");
    fs::create_dir(&page).unwrap();
    fs::write(page.join("index.html"), "my own page").unwrap();
    for rotation in [1_u32, 2] {
        let directory = Directory::in_epoch(24 * rotation + 1).await;
        let variables = [
            ("NYMNODE_WRITE_CONFIG_CHANGES", "true"),
            ("NYMNODE_LOCATION", "Poland"),
            ("NYMNODE_HTTP_LANDING_ASSETS", page.to_str().unwrap()),
            ("NYMNODE_NYM_APIS", &directory.url),
        ];
        let mut node = home.start(&variables).await;
        let host: Value = ask(home.http, "host-information").await;
        assert_eq!(home.page("/").await, "my own page");
        node.kill().await.unwrap();
        let primary = fs::read(home.folder.join("data/x25519_sphinx_primary")).unwrap();
        let primary = nym_files::pem::decode("X25519 SPHINX PRIVATE KEY", &primary).unwrap();
        let public = nym_packets::SecretKey::from_bytes(primary[4..].try_into().unwrap()).public_key().to_bytes();
        assert_eq!(primary[..4], rotation.to_be_bytes());
        assert_eq!(host["data"]["keys"]["x25519_sphinx"], bs58::encode(public).into_string());
    }
    let (after, changed) =
        (files(&home.folder), ["config/config.toml", "data/x25519_sphinx_primary"].map(PathBuf::from));
    assert!(before.iter().all(|(name, content)| changed.contains(name) || after[name] == *content));
    // Upstream's program refuses a missing key and an unknown one alike.
    let saved = home.config();
    assert_eq!(keys(&saved.parse().unwrap()), keys(&config.parse().unwrap()));
    assert!(
        saved.contains("# Ours.\n[host]") && saved.contains("location = \"PL\"") && saved.contains("enabled = true")
    );
    let (_, log) = home.output(&["run", "--init-only"]).await;
    assert!(!log.contains("--accept-operator-terms"), "what upstream's file cannot hold is saved beside it: {log}");
}

/// The keys that the templates of these releases add to that of 1.31, move or remove.
#[tokio::test]
async fn the_folders_of_later_releases_keep_their_account_and_their_keys() {
    for release in [39, 46, 47] {
        let home = Home::new();
        let details = async || {
            serde_json::from_slice::<Value>(&home.command(&["node-details"]).output().await.unwrap().stdout).unwrap()
        };
        let before = details().await;
        let mnemonic = home.home.path().join("words");
        fs::rename(home.folder.join("data/cosmos_mnemonic"), &mnemonic).unwrap();
        home.edit(|text| {
            let mut config: toml::Table = text.parse().unwrap();
            let mut take = |path: &str| {
                let (sections, key) = path.rsplit_once('.').unwrap();
                let table = sections.split('.').fold(&mut config, |table, name| table[name].as_table_mut().unwrap());
                table.remove(key).unwrap()
            };
            let urls = take("mixnet.nyxd_urls");
            take("gateway_tasks.storage_paths.cosmos_mnemonic");
            if release >= 47 {
                take("service_providers.authenticator");
                take("service_providers.storage_paths.authenticator");
            }
            let path = mnemonic.to_str().unwrap().into();
            config["storage_paths"].as_table_mut().unwrap().insert("cosmos_mnemonic".to_owned(), path);
            let fallbacks = if release >= 46 { "nyxd_fallback_urls = ['http://127.0.0.1:2/']\n" } else { "" };
            let nyx = format!("nyxd_websocket_url = 'ws://127.0.0.1:1/'\nnyxd_urls = {urls}\n{fallbacks}");
            format!("{config}[nyx]\n{nyx}[directory]\nenabled = true\n")
        });
        if release == 47 {
            let recorded = include_str!("../upstream/053a6e54c1/config.toml");
            assert_eq!(keys(&home.config().parse().unwrap()), keys(&recorded.parse().unwrap()));
        }
        assert_eq!(details().await, before, "1.{release}");

        let config = home.config();
        let flags = "run --init-only -w --directory-submission-enabled false --nyxd-fallback-urls http://127.0.0.1:3/";
        let (code, log) = home.output(&Vec::from_iter(flags.split(' '))).await;
        assert!(code == Some(0) && !log.contains("no such"), "{log}");
        let saved: toml::Table = home.config().parse().unwrap();
        assert_eq!(keys(&saved), keys(&config.parse().unwrap()));
        assert_eq!(saved["directory"]["enabled"].as_bool(), Some(false));
        assert_eq!(home.config().contains("127.0.0.1:3/"), release >= 46);
    }
}

#[tokio::test]
async fn keys_are_taken_from_where_the_configuration_says_and_never_replaced() {
    let home = Home::new();
    let (usual, moved) = (home.folder.join("data/ed25519_identity"), home.home.path().join("safe.pem"));
    fs::rename(&usual, &moved).unwrap();
    let (code, log) = home.output(&["run", "--init-only"]).await;
    assert!(code == Some(4) && log.contains("gets no new identity") && !usual.exists(), "{log}");
    home.edit(|text| {
        let named = text.lines().find(|line| line.ends_with("/ed25519_identity'")).unwrap();
        text.replace(named, &format!("private_ed25519_identity_key_file = '{}'", moved.display()))
    });
    let identity = recorded("host-information")["data"]["keys"]["ed25519_identity"].as_str().unwrap().to_owned();
    assert!(home.output(&["bonding-information"]).await.1.contains(&format!("Identity Key: {identity}\n")));
    assert!(home.output(&["run", "--init-only"]).await.0 == Some(0) && !usual.exists());
    fs::remove_file(home.folder.join("data/x25519_nr_dh")).unwrap();
    let (code, log) = home.output(&["run", "--init-only"]).await;
    assert!(code == Some(4) && log.contains("x25519_nr_dh"), "{log}");
}

#[tokio::test]
async fn a_setting_about_keys_money_or_exits_stops_the_start_and_any_other_gets_its_own_warning() {
    let home = Home::new();
    let config = home.config();
    for (setting, stops) in [
        ("[service_providers.ip_packet_router.debug]\nenabled = false", true),
        ("[lp.debug]\nuse_mock_ecash = true", true),
        ("[gateway_tasks.debug.zk_nym_tickets]\nminimum_api_quorum = 0.5", true),
        ("[verloc.storage_paths]\nprivate_key_file = 'a'", false),
        ("[service_providers.torrents]\nenabled = false", true),
        ("[service_providers.torrents]\nports = []", false),
        ("[lp.data]\nrequire_tickets = true", true),
        ("[lp.data]\nworkers = 2", false),
        ("[gateway_tasks.debug.zk_nym_tickets]\nminimum_api_quorum = 0.7\npending_poller = '1m'", false),
    ] {
        home.edit(|_| format!("{config}\n{setting}\n"));
        let (code, log) = home.output(&["run", "--init-only"]).await;
        let key = setting.lines().last().unwrap().split(' ').next().unwrap();
        assert_eq!(
            (code, log.lines().filter(|line| line.contains(&format!(".{key} "))).count()),
            (Some(9 * i32::from(stops)), 1),
            "{log}"
        );
    }
    home.edit(|_| config.replace("cosmos_mnemonic = ", "account_mnemonic = "));
    let (code, log) = home.output(&["run", "--init-only"]).await;
    assert!(code == Some(9) && log.contains("no known key names the file cosmos_mnemonic"), "{log}");
    home.edit(|_| config.clone());
    let (code, log) = home.output(&["run", "--init-only", "--dry-run"]).await;
    assert_eq!(code, Some(2), "an unknown flag may be meant to prevent something: {log}");
    for arguments in [
        &["--mode", "mixnode", "entry-gateway", "--accept-operator-terms"][..],
        &["--mode", "exit-providers-only"],
        &["--accept-t&c", "--directory-submission-write-retry-count", "5"],
        &["--modes", "mixnode", "--wireguard-enabled", "true"],
    ] {
        let (code, log) = home.output(&[&["run", "--init-only"], arguments].concat()).await;
        assert_eq!(code, Some(0), "{log}");
    }
}
