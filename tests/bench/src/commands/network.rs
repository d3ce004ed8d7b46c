//! A governed localnet that grows by simulated nodes, with delegations, a queue of others' requests and open proposals.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use axum::extract::Path;
use axum::http::StatusCode;
use axum::{Json, Router};
use cosmwasm_std::{BankMsg, Coin, coin};
use ed25519_dalek::{Signer as _, SigningKey};
use futures::future::{join_all, try_join_all};
use localnet::{Account, LocalSigner, Localnet, Parameters, Setup};
use nym_mixnet_contract::constants::NYM;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_node_requests::Signed;
use nym_topology::PortStatement;
use nyxd_client::mixnet::{Bonding, Mixnet};
use nyxd_client::{AccountId, AccountKey, SigningClient};
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};
use serde_json::{Value, json};
use test_support::eventually_within;
use tokio::net::TcpListener;

use super::cases::Who;
use crate::Options;
use crate::topology::day::announcement;

/// The localnet's own. They are stopped, because each would read all nodes again after each bond.
const REAL_NODES: u32 = 5;
const FLEET: u32 = 20;
/// An index under the public mnemonic.
const FIRST_OPERATOR: u32 = 1000;
const TIMEOUT: Duration = Duration::from_secs(300);

pub struct Network {
    pub localnet: Localnet,
    pub nodes: u32,
    contracts: PathBuf,
    /// What the words of the cases stand for.
    values: Vec<(&'static str, String)>,
}

impl Network {
    pub async fn start(options: &Options) -> Result<Self> {
        let contracts = std::path::absolute(&options.contracts)?;
        let setup = Setup {
            nodes: Some(REAL_NODES),
            params: Parameters::Mainnet,
            signers: 3,
            warp: true,
            processes: true,
            nodes_in_process: true,
            nym_api: Some(options.programs.join("nym-api")),
            contracts: contracts.clone(),
            ..Setup::default()
        };
        let mut localnet = Localnet::start(setup).await?;
        localnet.hand_over(Duration::from_secs(3 * 86_400)).await?;
        join_all(localnet.nodes.drain(..).map(localnet::Node::stop)).await;
        Ok(Self { localnet, nodes: REAL_NODES, contracts, values: Vec::new() })
    }

    /// Afterwards an epoch has been paid, and there are two queued requests for each node and an open proposal for each 50.
    pub async fn grow(&mut self, nodes: u32) -> Result<()> {
        ensure!(nodes > self.nodes, "the sizes must ascend");
        let new = Vec::from_iter(self.nodes + 1..=nodes);
        tracing::info!("bonding {} nodes", new.len());
        // They too would follow each bond.
        join_all(self.localnet.signers.iter_mut().map(LocalSigner::stop)).await;
        for some in new.chunks(50) {
            let owners = some.iter().map(|number| operator(*number)).collect::<Result<Vec<_>>>()?;
            self.fund(&owners).await?;
            try_join_all(some.iter().zip(owners).map(|(number, owner)| self.bond(*number, owner))).await?;
        }
        let first = if self.nodes == REAL_NODES { 1 } else { self.nodes + 1 };
        self.delegate(&self.account(Who::Large), (first..=nodes).filter(|node_id| node_id % 2 == 0).collect()).await?;
        self.localnet.start_signers().await?;
        let described = usize::try_from(nodes - REAL_NODES)?;
        for signer in &self.localnet.signers {
            let lists_all = async || {
                // The list is long, and changes all the time.
                tokio::time::sleep(Duration::from_secs(1)).await;
                signer.api().skimmed_nodes().await.is_ok_and(|list| list.nodes.data.len() >= described)
            };
            eventually_within(TIMEOUT, "the descriptions of all nodes", lists_all).await;
        }
        // The first epoch only assigns roles.
        if self.nodes == REAL_NODES {
            self.delegate(&self.account(Who::Delegator), vec![REAL_NODES + 1]).await?;
            localnet::next_epoch(&self.localnet).await?;
        }
        let epoch = localnet::next_epoch(&self.localnet).await?.epoch;

        tracing::info!("queueing {} requests", 2 * nodes);
        self.delegate(&self.localnet.accounts.master, (1..=nodes).chain(1..=nodes).collect()).await?;
        let large = self.account(Who::Large).address.to_string();
        let multisig = self.localnet.quorum_of(&self.account(Who::Member)).multisig;
        let mut latest = None;
        for number in self.nodes / 50..nodes / 50 {
            let payment = BankMsg::Send { to_address: large.clone(), amount: tokens(1 + u128::from(number)) };
            latest = Some(multisig.propose_governance(String::new(), vec![payment.into()]).await?);
        }
        let (proposal, sent) = latest.context("the sizes must differ by 50 nodes")?;
        let has_all = async || {
            let status = self.localnet.signers[0].api().get::<Value>("v1/history/status", &[]).await;
            status.is_ok_and(|status| status["height"].as_u64() >= Some(sent.height))
        };
        eventually_within(TIMEOUT, "the history", has_all).await;

        let fleet = (1..=FLEET).map(|number| Ok(operator(REAL_NODES + number)?.address().to_string()));
        self.nodes = nodes;
        self.values = vec![
            ("$CONTRACTS", self.contracts.display().to_string()),
            ("$CUSTODIAN", self.localnet.accounts.custodian.address.to_string()),
            ("$EPOCH", epoch.to_string()),
            ("$FLEET", fleet.collect::<Result<Vec<String>>>()?.join(" ")),
            ("$HASH", sent.hash.to_string()),
            ("$HEIGHT", sent.height.to_string()),
            ("$LARGE", large),
            ("$MIXNET", self.localnet.mixnet.address().to_string()),
            ("$MULTISIG", multisig.address().to_string()),
            ("$NODE", (nodes - nodes % 2).to_string()),
            ("$PROPOSAL", proposal.to_string()),
        ];
        Ok(())
    }

    pub fn fill(&self, words: &str) -> String {
        self.values.iter().fold(words.to_owned(), |words, (name, value)| words.replace(name, value))
    }

    pub fn account(&self, who: Who) -> Account {
        let accounts = &self.localnet.accounts;
        match who {
            Who::Nobody => accounts.users[0].clone(),
            Who::Delegator => accounts.users[1].clone(),
            Who::Large => accounts.users[2].clone(),
            Who::Operator | Who::Fleet => accounts.master.clone(),
            Who::Member => self.localnet.governance_key(1),
            Who::Voter => self.localnet.governance_key(2),
        }
    }

    async fn fund(&self, keys: &[AccountKey]) -> Result<()> {
        let funds: Vec<(AccountId, Vec<Coin>)> =
            keys.iter().map(|key| (key.address().clone(), tokens(30_000))).collect();
        self.localnet.client(&self.localnet.accounts.master).multi_send(&funds, "").await?;
        Ok(())
    }

    async fn bond(&self, number: u32, owner: AccountKey) -> Result<()> {
        let mut random = StdRng::seed_from_u64(number.into());
        let identity = SigningKey::from_bytes(&random.r#gen());
        let bonding = Bonding {
            host: Ipv4Addr::LOCALHOST.to_string(),
            custom_http_port: Some(simulate(&identity, number, &mut random).await?),
            profit_margin_percent: 10,
            interval_operating_cost: 40 * NYM,
            pledge: random.gen_range(10_000..29_000) * NYM,
        };
        let name = bs58::encode(identity.verifying_key()).into_string();
        let unsigned = bonding.unsigned(owner.address(), 0, &name, "unym")?;
        let signature = identity.sign(&unsigned.to_bytes()?).to_vec().into();
        let client = SigningClient::new(self.localnet.queries().clone(), owner);
        Mixnet::new(client, self.localnet.mixnet.address().clone()).bond(unsigned, signature).await?;
        Ok(())
    }

    async fn delegate(&self, account: &Account, nodes: Vec<u32>) -> Result<()> {
        let mixnet = self.localnet.mixnet_of(account);
        for some in nodes.chunks(100) {
            let messages = Vec::from_iter(some.iter().map(|&node_id| (ExecuteMsg::Delegate { node_id }, tokens(100))));
            mixnet.execute_many(&messages, "").await?;
        }
        Ok(())
    }
}

/// The value of `--account-index`, if the account is not its mnemonic's first.
pub fn indices(who: Who) -> Option<String> {
    let first = FIRST_OPERATOR + REAL_NODES + 1;
    match who {
        Who::Operator => Some((first + FLEET).to_string()),
        Who::Fleet => Some(format!("{first}-{}", first + FLEET - 1)),
        _ => None,
    }
}

fn operator(number: u32) -> Result<AccountKey> {
    Ok(AccountKey::from_mnemonic(PUBLIC_MNEMONIC, FIRST_OPERATOR + number, "n")?)
}

fn tokens(amount: u128) -> Vec<Coin> {
    vec![coin(amount * NYM, "unym")]
}

/// Serves what a node says of itself, and returns the port. Three of four are exits, with 100 open ports.
async fn simulate(identity: &SigningKey, number: u32, random: &mut StdRng) -> Result<u16> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let port = listener.local_addr()?.port();
    let now = nyxd_client::machine_time();
    let mut said = announcement(identity, !number.is_multiple_of(4), random);
    // Whatever is sent to it stays here.
    said.host.ip_address = vec![Ipv4Addr::LOCALHOST.into()];
    said.host.hostname = None;
    said.mix_port = port;
    said.websockets.ws_port = port;
    said.websockets.wss_port = None;
    said.signed_at = now.try_into()?;
    let ports = Vec::from_iter((1..=100).map(|step: u32| (6 * step + number % 5).to_string())).join(",");
    let name = bs58::encode(identity.verifying_key()).into_string();
    let ports: PortStatement = serde_json::from_value(json!({"exit": name, "open_ports": ports, "signed_at": now}))?;
    let pages = Arc::new(json!({
        "host-information": Signed::new(said.host.clone(), identity),
        "announcement": Signed::new(said.clone(), identity),
        "exit-ports": Signed::new(ports, identity),
        "roles": said.roles,
        "gateway/client-interfaces/mixnet-websockets": said.websockets,
        "description": {"moniker": format!("node {name:.8}"), "website": "", "security_contact": "", "details": ""},
        "build-information": {
            "binary_name": "nym-node", "build_version": nym_node::COMPATIBLE_RELEASE, "build_timestamp": "", "commit_sha": "",
            "commit_timestamp": "", "commit_branch": "", "rustc_version": "", "rustc_channel": "", "cargo_profile": "",
            "cargo_triple": "",
        },
    }));
    let page = move |Path(route): Path<String>| {
        std::future::ready(pages.get(route).cloned().map(Json).ok_or(StatusCode::NOT_FOUND))
    };
    tokio::spawn(
        axum::serve(listener, Router::new().route("/api/v1/{*route}", axum::routing::get(page))).into_future(),
    );
    Ok(port)
}
