//! The chain with the real contracts, and what a host's RPC node makes of it.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use nym_governance::founding::{Addresses, CONTRACTS, Deployment, Parameters, Wasm};
use nym_network::{Network, NymContracts};
use nyxd_client::{AccountKey, Gas, QueryClient, QuorumContracts, SigningClient, contract_address};
use nyxlet::DirectRpc;
use nyxlet::app::{App, AppOptions, GenesisAccount};
use nyxlet::chain::{Limits, Mining, Start};
use nyxlet::clock::Nanos;
use nyxlet::genesis_doc::GenesisDoc;
use nyxlet::store::Db;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::schedule::{DAY, NodeFault};

pub const DENOM: &str = "unym";
/// What each account starts with.
pub const FUNDS: u128 = 1_000_000_000_000;
pub const EPOCH: Duration = Duration::from_secs(7 * DAY);
/// Ports from this one on are RPC nodes, each on the loopback interface of its host.
pub const FIRST_RPC_PORT: u16 = 26_000;
const CHAIN_ID: &str = "simulation-1";

#[derive(Clone)]
pub struct Account {
    pub mnemonic: String,
    pub key: Arc<AccountKey>,
}

pub struct Chain {
    pub inner: nyxlet::chain::Chain,
    pub is_halted: AtomicBool,
    /// The latest height.
    pub new_blocks: watch::Sender<u64>,
    rpc: DirectRpc,
    /// The answer to `status` at each height.
    statuses: Mutex<BTreeMap<u64, String>>,
    has_transactions: Notify,
    contracts: Addresses,
}

impl Account {
    pub fn new() -> Self {
        let mnemonic = bip39::Mnemonic::from_entropy(&rand::random::<[u8; 32]>()).unwrap().to_string();
        Self { key: Arc::new(AccountKey::from_mnemonic(&mnemonic, 0, "n").unwrap()), mnemonic }
    }

    pub fn address(&self) -> String {
        self.key.address().to_string()
    }
}

impl Chain {
    /// A chain without contracts, on which `admin` has all tokens. A block takes `block_time`, and while no transaction waits it
    /// begins only after `idle_time`.
    pub fn start(admin: &Account, block_time: Duration, idle_time: Duration) -> Arc<Self> {
        let (db, modules) = (Db::memory(), vec![Box::new(nyxlet::wasm::Wasm::in_memory().unwrap()) as _]);
        let app = App::open(db.clone(), AppOptions { modules, ..AppOptions::default() }).unwrap();
        let accounts =
            vec![GenesisAccount { address: admin.address(), coins: [(DENOM.to_owned(), 1000 * FUNDS)].into() }];
        let genesis = GenesisDoc {
            chain_id: CHAIN_ID.into(),
            genesis_time: Nanos::wall(),
            initial_height: 1,
            accounts,
            validator: None,
            loaded: None,
        };
        let start = Start {
            db,
            app,
            genesis,
            id_is_given: true,
            home: None,
            mining: Mining::Manual,
            limits: Limits::default(),
        };
        let (inner, production) = nyxlet::chain::Chain::start(start).unwrap();
        let locate = |name: &str| match name {
            "vesting" => admin.key.address().clone(),
            _ => contract_address(&code(name).checksum, admin.key.address(), b"salt").unwrap(),
        };
        let contracts = ["group", "multisig", "ecash", "dkg", "mixnet", "vesting"]
            .map(|name| (name.to_owned(), locate(name)))
            .into();
        let (is_halted, new_blocks, statuses, has_transactions) = Default::default();
        let chain = Arc::new(Self {
            rpc: DirectRpc::new(inner.clone()),
            inner,
            is_halted,
            new_blocks,
            statuses,
            has_transactions,
            contracts,
        });
        chain.note_status();
        let producer = chain.clone();
        tokio::spawn(async move {
            let _production = production;
            loop {
                let _idle = timeout(idle_time, producer.has_transactions.notified()).await;
                sleep(block_time).await;
                producer.make_block().await;
            }
        });
        chain
    }

    pub async fn deploy(&self, admin: &SigningClient, parameters: Parameters) {
        let (pool, creator) = (parameters.reward_pool.to_uint_ceil(), admin.address());
        let creators = self.contracts.keys().map(|name| (name.clone(), creator.clone())).collect();
        let deployment = Deployment::new(parameters, self.contracts.clone(), creators, b"salt", creator.clone());
        for contract in CONTRACTS
            .iter()
            .filter(|contract| self.contracts.get(contract.name).is_some_and(|address| address != creator))
        {
            let wasm = code(contract.name).bytes;
            let (code_id, _) = admin.upload_with_gas(&wasm, "", Gas::Limit(10 * wasm.len() as u64)).await.unwrap();
            admin
                .execute_messages(deployment.messages(admin.queries(), contract.name, code_id).await.unwrap(), "")
                .await
                .unwrap();
        }
        admin
            .multi_send(&[(self.contracts["mixnet"].clone(), vec![cosmwasm_std::coin(pool.u128(), DENOM)])], "")
            .await
            .unwrap();
    }

    /// From now on the group's members advance the epochs.
    pub async fn appoint_rewarders(&self, admin: &QuorumContracts<SigningClient>) {
        let group = Some(cosmwasm_std::Addr::unchecked(admin.group.address().as_ref()));
        let rewarders = nym_mixnet_contract::types::Rewarders { group, ..Default::default() };
        self.mixnet(admin.ecash.ledger().clone()).update_rewarders(rewarders).await.unwrap();
    }

    /// The network, as the host with this RPC node knows it.
    pub fn network(&self, rpc_port: u16) -> Network {
        let address = |name: &str| Some(self.contracts[name].to_string());
        let network = Network::local(&format!("http://127.0.0.1:{rpc_port}"), "http://127.0.0.1:1/")
            .unwrap()
            .with_contracts(NymContracts {
                mixnet_contract_address: address("mixnet"),
                group_contract_address: address("group"),
                multisig_contract_address: address("multisig"),
                ecash_contract_address: address("ecash"),
                coconut_dkg_contract_address: address("dkg"),
                ..NymContracts::default()
            });
        Network { chain_id: Some(CHAIN_ID.into()), ..network }
    }

    pub fn contracts(&self, account: &Account, rpc_port: u16) -> QuorumContracts<SigningClient> {
        let network = self.network(rpc_port);
        QuorumContracts::of(
            &network,
            SigningClient::new(QueryClient::from_network(&network).unwrap(), account.key.clone()),
        )
        .unwrap()
    }

    pub fn mixnet(&self, client: SigningClient) -> nyxd_client::mixnet::Mixnet<SigningClient> {
        nyxd_client::mixnet::Mixnet::new(client, self.contracts["mixnet"].clone())
    }

    pub async fn make_block(&self) {
        if !self.is_halted.load(SeqCst) {
            self.inner.mine(1, None).await.unwrap();
            self.note_status();
        }
    }

    pub async fn set_balance(&self, account: &Account, amount: u128) {
        let coin = nyxlet::modules::coins::Coin { denom: DENOM.into(), amount };
        self.inner.set_balance(account.key.address().to_bytes(), coin).await.unwrap();
        self.note_status();
    }

    pub fn height(&self) -> u64 {
        self.inner.tip().height()
    }

    fn note_status(&self) {
        let status = self.rpc.answer(r#"{"jsonrpc":"2.0","id":1,"method":"status","params":{}}"#).unwrap();
        self.statuses.lock().insert(self.height(), status);
        self.new_blocks.send_replace(self.height());
    }

    /// The response of a node that has had this fault since a height. `None` if it gives none.
    pub fn answer(&self, request: &str, fault: Option<(NodeFault, u64)>) -> Option<String> {
        if request.contains("broadcast_tx") {
            self.has_transactions.notify_one();
        }
        let Some((fault, since)) = fault else { return self.rpc.answer(request) };
        let mut request: Value = serde_json::from_str(request).unwrap();
        let named = request["params"]["height"]
            .as_str()
            .and_then(|height| height.parse::<u64>().ok())
            .filter(|height| *height > 0);
        let refusal = |reason: &str| {
            Some(json!({"jsonrpc": "2.0", "id": 1, "error": {"code": -32603, "message": "Internal error", "data": reason}}).to_string())
        };
        match (fault, request["method"].as_str().unwrap()) {
            (NodeFault::Down, _) => return None,
            (NodeFault::Balanced(_), _) if rand::random() => {}
            (NodeFault::Lagging(blocks) | NodeFault::Balanced(blocks), method) => {
                let height = since.saturating_sub(blocks);
                match method {
                    "status" => return self.statuses.lock().range(height..).next().map(|(_, status)| status.clone()),
                    "tx" => return refusal("tx not found"),
                    _ if named > Some(height) => {
                        return refusal("height must be less than or equal to the current blockchain height");
                    }
                    "abci_query" | "block" if named.is_none() => {
                        request["params"]["height"] = height.to_string().into()
                    }
                    _ => {}
                }
            }
            (NodeFault::Pruned, _) if named.is_some_and(|height| height + 2 < self.height()) => {
                return refusal("height is not available");
            }
            (NodeFault::Lying, "status") => {
                let mut status: Value = serde_json::from_str(&self.rpc.answer(&request.to_string())?).unwrap();
                let time = self.inner.tip().block.time().after(Duration::from_secs(30 * DAY));
                status["result"]["sync_info"]["latest_block_time"] = time.rfc3339().into();
                return Some(status.to_string());
            }
            _ => {}
        }
        self.rpc.answer(&request.to_string())
    }
}

fn code(name: &str) -> Wasm {
    let file = CONTRACTS.iter().find(|contract| contract.name == name).unwrap().file;
    Wasm::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/contracts").join(file))
        .expect("run scripts/contracts first")
}
