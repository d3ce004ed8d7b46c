//! What `--json` writes and `--once` prints.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use nym_files::write_private;
use nyxd_client::AccountId;
use serde::Serialize;

use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::node::Node;
use crate::process::Process;
use crate::signer::LocalSigner;
use crate::steps::Step;

/// Who and where the signers are, for whoever cannot wait for the walk's end.
const SIGNERS_FILE: &str = "signers.json";

/// Everything that another program needs to use the network, and all that was done and checked.
#[derive(Serialize)]
struct Report<'a> {
    /// Chain id.
    chain_id: &'a str,
    /// Where the network answers.
    endpoints: Endpoints<'a>,
    /// Path of the env file that nym-cli takes with `--config-env-file`.
    env_file: PathBuf,
    /// Contract addresses by name; placeholder accounts stand for contracts that are not built yet.
    contracts: &'a BTreeMap<String, AccountId>,
    /// Addresses by role.
    addresses: BTreeMap<&'a str, &'a AccountId>,
    /// Mnemonics by role: test money only.
    mnemonics: BTreeMap<&'a str, String>,
    /// `url`, the backends' `token`, an unused `voucher` and its `folder`; `null` without signers or nodes.
    credential_proxy: Option<serde_json::Value>,
    /// The quorum's signers.
    signers: Vec<SignerReport<'a>>,
    /// The nodes.
    nodes: Vec<NodeReport<'a>>,
    /// The exits of each node, in the same order.
    exits: Vec<ExitReport>,
    /// All that was done and checked.
    steps: Vec<Step>,
    /// True if every step held.
    ok: bool,
}

/// Where the network answers.
#[derive(Serialize)]
struct Endpoints<'a> {
    /// The page with a client for browsers, while a network with signers runs.
    playground: Option<&'a str>,
    /// JSON-RPC over HTTP.
    rpc: &'a str,
    /// Websocket of the same RPC.
    websocket: String,
    /// REST; `null` with `--node`.
    rest: Option<&'a str>,
    /// gRPC without TLS; `null` with `--node`.
    grpc: Option<&'a str>,
    /// The first signer's API; nothing listens there with `--no-quorum`.
    nym_api: String,
    /// The explorer's page, where something serves it.
    explorer: Option<String>,
}

/// A signer of the quorum.
#[derive(Serialize)]
struct SignerReport<'a> {
    /// Its role among the accounts, for instance `signer-1`.
    name: &'a str,
    /// Its account.
    address: &'a AccountId,
    /// Base URL of its API.
    url: &'a str,
    /// Base58 of its ed25519 identity.
    identity: String,
    /// Its process, with `--processes`.
    pid: Option<u32>,
    /// Folder of its configuration, keys and database.
    home: &'a Path,
    /// What it writes, with `--processes`.
    log: Option<PathBuf>,
    /// Program and arguments that start it, with `--processes`.
    command: Option<Vec<String>>,
}

/// A node.
#[derive(Serialize)]
struct NodeReport<'a> {
    /// Its operator's role among the accounts, for instance `node-1`.
    name: &'a str,
    /// Its id on the chain; `null` if the run ended before bonding.
    node_id: Option<u32>,
    /// Base URL of its API.
    url: String,
    /// Base58 of its ed25519 identity.
    identity: String,
    /// Its process, with `--processes`.
    pid: Option<u32>,
    /// What it writes, with `--processes`.
    log: Option<&'a Path>,
    /// Program and arguments that start it, with `--processes`.
    command: Option<&'a [String]>,
    /// Ports, keys and country as a gateway of the VPN.
    vpn: &'a nym_node_requests::Vpn,
}

/// Addresses in the mixnet.
#[derive(Serialize)]
struct ExitReport {
    network_requester: String,
    ip_packet_router: String,
}

/// Finds out before the walk whether a file can be written.
pub(crate) fn check_writable(file: &Path) -> Result<(), LocalnetError> {
    let failed = |source| LocalnetError::Write { file: file.into(), source };
    let trial = file.with_added_extension(format!("trial-{}", std::process::id()));
    write_private(&trial, b"").map_err(|error| failed(error.source))?;
    fs::remove_file(&trial).map_err(failed)
}

/// Removes a report, which others take for the sign that the network is up.
pub fn remove(file: &Path) -> Result<(), LocalnetError> {
    match fs::remove_file(file) {
        Err(source) if source.kind() != ErrorKind::NotFound => Err(LocalnetError::Write { file: file.into(), source }),
        _ => Ok(()),
    }
}

/// Writes what was asked for with `--json`. A step that ended with an error is not in the list: `walked_through` says
/// whether there was one.
pub fn write(
    network: &Localnet,
    walked_through: bool,
    playground: Option<&str>,
    file: &Path,
) -> Result<(), LocalnetError> {
    let keys = (1..=network.signers.len()).filter(|_| network.is_governed);
    let keys: Vec<_> = keys.map(|number| network.governance_key(number)).collect();
    let accounts = || network.accounts.all().chain(&keys).map(|account| (account.role.as_str(), account));
    let report = Report {
        chain_id: network.chain.id(),
        endpoints: Endpoints {
            playground,
            rpc: network.chain.rpc_url(),
            websocket: network.chain.websocket_url(),
            rest: network.chain.faces_url(),
            grpc: network.chain.faces_url(),
            nym_api: network.nym_api(),
            explorer: network.explorer(),
        },
        env_file: network.env_file(),
        contracts: &network.contracts,
        addresses: accounts().map(|(role, account)| (role, &account.address)).collect(),
        mnemonics: accounts().map(|(role, account)| (role, account.mnemonic.to_string())).collect(),
        credential_proxy: network.proxy.as_ref().map(|proxy| {
            let (url, folder) = (proxy.service.url(), network.path("credential-proxy"));
            serde_json::json!({"url": url, "token": crate::proxy::TOKEN, "voucher": proxy.voucher, "folder": folder.to_string_lossy()})
        }),
        signers: signers(network),
        nodes: network.nodes.iter().map(node).collect(),
        exits: network.exits().iter().map(exit).collect(),
        steps: network.steps(),
        ok: walked_through && network.steps.check().is_ok(),
    };
    write_json(&report, file)
}

/// Writes who and where the signers are.
pub(crate) fn write_signers(network: &Localnet) -> Result<(), LocalnetError> {
    write_json(&signers(network), &network.path(SIGNERS_FILE))
}

/// Those that were started.
fn signers(network: &Localnet) -> Vec<SignerReport<'_>> {
    network.signers.iter().filter(|signer| signer.pid().is_some()).map(signer).collect()
}

fn signer(signer: &LocalSigner) -> SignerReport<'_> {
    SignerReport {
        name: signer.name(),
        address: &signer.account.address,
        url: signer.url().as_str(),
        identity: bs58::encode(signer.identity().as_bytes()).into_string(),
        home: &signer.home,
        pid: signer.process().map(Process::pid),
        log: signer.process().map(|process| process.log().to_owned()),
        command: signer.command(),
    }
}

fn node(node: &Node) -> NodeReport<'_> {
    NodeReport {
        name: node.name(),
        node_id: node.id,
        url: format!("http://{}/", node.http_address()),
        identity: bs58::encode(node.identity()).into_string(),
        pid: node.process().map(Process::pid),
        log: node.process().map(Process::log),
        command: node.command(),
        vpn: node.vpn(),
    }
}

fn exit(exits: &nym_node::ExitAddresses) -> ExitReport {
    ExitReport {
        network_requester: exits.network_requester.to_string(),
        ip_packet_router: exits.ip_packet_router.to_string(),
    }
}

/// Writes JSON by renaming, so that whoever waits for the file never reads half of it, for its owner alone: it holds mnemonics.
fn write_json(content: &impl Serialize, file: &Path) -> Result<(), LocalnetError> {
    let text = serde_json::to_string_pretty(content).expect("reports have string keys only");
    Ok(write_private(file, (text + "\n").as_bytes())?)
}
