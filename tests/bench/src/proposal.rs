//! `localnet rehearse` on a large network, which a wasmd node serves behind the shipped nginx limits.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use cosmrs::proto::cosmos::base::query::v1beta1::PageRequest;
use cosmrs::proto::cosmwasm::wasm::v1::{QueryAllContractStateRequest, QueryAllContractStateResponse};
use cosmrs::proto::traits::Message;
use cosmwasm_std::testing::{MockStorage, mock_dependencies, mock_env};
use cosmwasm_std::{Addr, Coin, DepsMut, Order, Storage, WasmMsg};
use futures::future::try_join_all;
use localnet::{Localnet, Parameters, Setup};
use nym_contract_scenarios::mixnet::NodeIdentity;
use nym_mixnet_contract::state::{LAST_NODE_ID, OWED, REWARDING, TOTALS, bonds, delegations};
use nym_mixnet_contract::types::{Delegation, NodeRewarding};
use nyxd_client::ecash::contract::state::{CONFIG, PAID_COMMITMENTS, PAYOUTS};
use nyxd_client::multisig::contract::state::{BALLOTS, PROPOSAL_COUNT, PROPOSALS};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use test_support::process::peak_megabytes;

use crate::Options;
use crate::nginx::Nginx;
use crate::node::Node;
use crate::peer::Peer;
use crate::row::{Goal, Row};

const NODES: u32 = 1_000;
/// Delegations for each node, and as many finished payouts.
const PER_NODE: u32 = 20;
/// In unym.
const DELEGATION: u128 = 1_000_000_000;
/// In this time nginx forgets earlier requests.
const REST: Duration = Duration::from_secs(5);

/// A small governed network with one paid payout and an open migration of the mixnet contract.
struct Seed {
    /// What nyxlet dumps.
    state: Value,
    env_file: String,
    mixnet: String,
    multisig: String,
    ecash: String,
    payout: u64,
    migration: u64,
}

/// In seconds and megabytes.
struct Cost {
    download: f64,
    rehearsal: f64,
    memory: f64,
}

/// The full size, and a tenth.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let script = options.peer.as_deref().context("this group needs --peer scripts/nyxd")?;
    let seed = Seed::new(options).await?;
    let small = rehearse(options, script, &seed, NODES / 10).await?;
    let large = rehearse(options, script, &seed, NODES).await?;
    Ok(vec![
        Row::figure("download of 100 nodes, 2,000 delegations and payouts", small.download, "s"),
        Row::figure("  fork and rehearsal", small.rehearsal, "s"),
        Row::figure("  peak memory", small.memory, "MB"),
        Row::figure("download of 1,000 nodes, 20,000 delegations and payouts", large.download, "s"),
        Row::figure("  fork and rehearsal", large.rehearsal, "s"),
        Row::new("  by the download", large.rehearsal / large.download, "times", Goal::AtMost(2.0)),
        Row::new("  by that of a tenth", large.rehearsal / small.rehearsal, "times", Goal::AtMost(10.0)),
        Row::new("  peak memory", large.memory, "MB", Goal::Below(1_000.0)),
    ])
}

async fn rehearse(options: &Options, script: &Path, seed: &Seed, nodes: u32) -> Result<Cost> {
    tracing::info!("a chain with {nodes} nodes");
    let folder = tempfile::tempdir()?;
    let (state, env_file) = (folder.path().join("state.json"), folder.path().join("network.env"));
    fs::write(&state, seed.grown(nodes)?.to_string())?;
    fs::write(&env_file, &seed.env_file)?;
    let peer = Peer::start_with(script, &["--block-pause", "5000", "--contracts-of", &state.to_string_lossy()])?;
    let nginx = Nginx::with_limits(include_str!("../../../deploy/nginx/rpc.conf"), &peer.node.rpc.parse()?).await?;

    let node = Node::at(nginx.url.to_string());
    let started = Instant::now();
    try_join_all([&seed.mixnet, &seed.multisig, &seed.ecash].map(|contract| download(&node, contract))).await?;
    let download = started.elapsed().as_secs_f64();
    tokio::time::sleep(REST).await;

    let mut command = Command::new(options.programs.join("localnet"));
    command.args(["rehearse", &seed.migration.to_string(), "--nyxd-url", nginx.url.as_str(), "-o", "json", "-c"]);
    let findings = folder.path().join("findings.json");
    let started = Instant::now();
    let mut child = command.arg(env_file).stdin(Stdio::null()).stdout(fs::File::create(&findings)?).spawn()?;
    let mut memory = 0.0;
    while child.try_wait()?.is_none() {
        memory = peak_megabytes(child.id()).unwrap_or(memory);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let rehearsal = started.elapsed().as_secs_f64();
    let findings: Value = serde_json::from_slice(&fs::read(findings)?).context("the rehearsal has failed")?;
    let has_all = findings["stakers"].as_u64() >= Some((nodes * (PER_NODE + 1)).into());
    ensure!(findings["verdict"] == "no_loss_seen" && has_all, "the rehearsal has found {findings}");
    Ok(Cost { download, rehearsal, memory })
}

/// A contract's storage in the largest pages that wasmd gives. Nothing is kept.
async fn download(node: &Node, contract: &str) -> Result<()> {
    let mut key = Vec::new();
    loop {
        let pagination = Some(PageRequest { key, limit: 100, ..PageRequest::default() });
        let data =
            hex::encode(QueryAllContractStateRequest { address: contract.to_owned(), pagination }.encode_to_vec());
        let answer =
            node.call("abci_query", json!({"path": "/cosmwasm.wasm.v1.Query/AllContractState", "data": data})).await?;
        let page = BASE64.decode(answer["response"]["value"].as_str().context("a page is refused")?)?;
        key = QueryAllContractStateResponse::decode(page.as_slice())?.pagination.unwrap_or_default().next_key;
        if key.is_empty() {
            return Ok(());
        }
    }
}

impl Seed {
    async fn new(options: &Options) -> Result<Self> {
        let contracts = options.contracts.clone();
        let network =
            Localnet::deploy(Setup { nodes: Some(5), params: Parameters::Mainnet, contracts, ..Setup::default() })
                .await?;
        network.hand_over(Duration::from_secs(3 * 86_400)).await?;
        let user = &network.accounts.users[0];
        let ecash = network.quorum.ecash.address();
        let multisig = network.quorum.multisig.address();
        let send =
            async |account: &localnet::Account, contract: &nyxd_client::AccountId, message: Value, funds: &[Coin]| {
                let message = nyxd_client::execute_contract(&account.address, contract, &message, funds)?;
                network.client(account).execute_messages(vec![message], "").await
            };
        let config = network.queries().raw_query(ecash, CONFIG.as_slice()).await?;
        let price = serde_json::from_value(serde_json::from_slice::<Value>(&config)?["deposit_amount"].take())?;
        let deposit = json!({"deposit_ticket_book_funds": {"identity_key": NodeIdentity::number(1).to_base58()}});
        send(user, ecash, deposit, &[price]).await?;
        let request = json!({"commitment_bs58": bs58::encode([1; 32]).into_string(), "number_of_tickets": 50});
        send(&network.accounts.operators[0], ecash, json!({ "request_payout": request }), &[]).await?;
        let payout = serde_json::from_slice(&network.queries().raw_query(multisig, PROPOSAL_COUNT.as_slice()).await?)?;
        for signer in &network.accounts.signers[..3] {
            send(signer, multisig, json!({"vote": {"proposal_id": payout, "vote": "yes"}}), &[]).await?;
        }
        send(user, multisig, json!({"execute": {"proposal_id": payout}}), &[]).await?;

        // With an empty custom section.
        let wasm = [fs::read(options.contracts.join("mixnet_contract.wasm"))?, b"\0\x02\x01x".to_vec()].concat();
        let (new_code_id, _) = network.client(user).upload(&wasm, "").await?;
        let mixnet = network.mixnet.address().to_string();
        let migrate = WasmMsg::Migrate { contract_addr: mixnet.clone(), new_code_id, msg: b"{}".into() };
        let member = network.quorum_of(&network.governance_key(1)).multisig;
        let seed = Self {
            migration: member.propose_governance(String::new(), vec![migrate.into()]).await?.0,
            state: Node::at(network.queries().config().rpc_url.to_string()).call("nyxlet_dumpState", json!([])).await?,
            env_file: fs::read_to_string(network.env_file())?,
            mixnet,
            multisig: multisig.to_string(),
            ecash: ecash.to_string(),
            payout,
        };
        network.discard().await?;
        Ok(seed)
    }

    /// The state with copies of its first node and of its payout. Real transactions would take hours.
    fn grown(&self, nodes: u32) -> Result<Value> {
        let mut state = self.state.clone();
        let added = edit(&mut state, &self.mixnet, |storage| add_stakers(storage, nodes))?;
        edit(&mut state, &self.multisig, |storage| {
            let proposal = PROPOSALS.load(storage, self.payout)?;
            let last = PROPOSAL_COUNT.load(storage)?;
            let ballots = BALLOTS.prefix(self.payout).range(storage, None, None, Order::Ascending);
            let ballots = ballots.collect::<Result<Vec<_>, _>>()?;
            for id in (last + 1..).take((nodes * PER_NODE) as usize) {
                PROPOSALS.save(storage, id, &proposal)?;
                ballots.iter().try_for_each(|(voter, ballot)| BALLOTS.save(storage, (id, voter), ballot))?;
                PROPOSAL_COUNT.save(storage, &id)?;
            }
            Ok(())
        })?;
        edit(&mut state, &self.ecash, |storage| {
            let (_, payout) = PAYOUTS.range(storage, None, None, Order::Ascending).next().context("no payout")??;
            for commitment in (0..nodes * PER_NODE).map(|number| Sha256::digest(number.to_be_bytes())) {
                PAYOUTS.save(storage, (&payout.gateway, &commitment[..]), &payout)?;
                PAID_COMMITMENTS.save(storage, &commitment[..], &payout.gateway)?;
            }
            Ok(())
        })?;
        let balance =
            &mut find(&mut state["app_state"]["bank"]["balances"], "address", &self.mixnet)?["coins"][0]["amount"];
        *balance = (balance.as_str().context("no balance")?.parse::<u128>()? + added).to_string().into();
        Ok(state)
    }
}

/// Returns the coins that they have staked.
fn add_stakers(storage: &mut MockStorage, nodes: u32) -> Result<u128> {
    let seed = |numbers: [u32; 2]| <[u8; 32]>::from(Sha256::digest(numbers.map(u32::to_be_bytes).concat()));
    let account = |numbers| Addr::unchecked(nyxlet::address::encode(&seed(numbers)[..20]));
    let first = bonds().load(storage, 1)?;
    let costs = REWARDING.load(storage, 1)?.cost_params;
    let mut added = 0;
    for node_id in (LAST_NODE_ID.load(storage)? + 1..).take(nodes as usize) {
        let mut bond = first.clone();
        (bond.node_id, bond.owner) = (node_id, account([node_id, 0]));
        bond.node.identity_key = NodeIdentity::from_seed(seed([node_id, 0])).to_base58();
        bonds().save(storage, node_id, &bond)?;
        LAST_NODE_ID.save(storage, &node_id)?;
        let mut rewarding = NodeRewarding::bonded(costs.clone(), &bond.original_pledge, 0)?;
        for number in 1..=PER_NODE {
            let delegation = Delegation {
                owner: account([node_id, number]),
                node_id,
                cumulative_reward_ratio: rewarding.total_unit_reward,
                amount: Coin::new(DELEGATION, "unym"),
                height: bond.bonding_height,
                proxy: None,
            };
            delegations().save(storage, delegation.key(), &delegation)?;
            rewarding.add_delegation(DELEGATION.into())?;
        }
        REWARDING.save(storage, node_id, &rewarding)?;
        added += bond.original_pledge.amount.u128() + u128::from(PER_NODE) * DELEGATION;
    }
    // A migration adds up what is missing, and hashes the bonds.
    TOTALS.remove(storage);
    OWED.remove(storage);
    let mut mocks = mock_dependencies();
    nym_mixnet_contract::contract::migrate(DepsMut { storage, ..mocks.as_mut() }, mock_env(), Default::default())?;
    Ok(added)
}

/// Changes the storage of a contract in a dump.
fn edit<T>(state: &mut Value, contract: &str, change: impl FnOnce(&mut MockStorage) -> Result<T>) -> Result<T> {
    let entries =
        &mut find(&mut state["app_state"]["wasm"]["contracts"], "contract_address", contract)?["contract_state"];
    let mut storage = MockStorage::new();
    for entry in entries.as_array().context("no storage")? {
        let [key, value] = ["key", "value"].map(|field| entry[field].as_str().unwrap_or_default());
        storage.set(&hex::decode(key)?, &BASE64.decode(value)?);
    }
    let result = change(&mut storage)?;
    let stored = storage.range(None, None, Order::Ascending);
    *entries =
        stored.map(|(key, value)| json!({"key": hex::encode_upper(key), "value": BASE64.encode(value)})).collect();
    Ok(result)
}

fn find<'a>(list: &'a mut Value, field: &str, address: &str) -> Result<&'a mut Value> {
    list.as_array_mut().into_iter().flatten().find(|item| item[field] == address).context("the dump lacks a contract")
}
