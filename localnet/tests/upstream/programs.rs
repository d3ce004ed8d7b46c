//! A quorum of processes on upstream's contracts. `NYM_UPSTREAM` names a folder with its `nym-api` and its contracts' wasm files.
//! `scripts/bench upstream` uses this file too.

#[path = "mixnet.rs"]
#[allow(clippy::duplicate_mod, reason = "the tests and the benchmarks include both files that use it")]
mod mixnet;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use cosmwasm_std::coin;
use localnet::free_port;
use nym_api_requests::NymApiClient;
use nym_net::Route;
use nym_network::Network;
use nyxd_client::{AccountId, AccountKey, Config, QueryClient, QuorumContracts, SigningClient};
use nyxlet::chain::Mining;
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use nyxlet::{Handle, Nyxlet, WasmLimit};
use serde_json::{Value, json};
use test_support::process::KilledOnDrop;
use url::Url;

/// Upstream's signers sleep for up to a minute in each phase of a ceremony.
const TIMEOUT: Duration = Duration::from_secs(1800);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    Upstream,
    Ours,
}

pub struct Signer {
    home: PathBuf,
    pub url: Url,
    pub program: Program,
    process: Option<KilledOnDrop>,
}

pub struct MixedQuorum {
    pub network: Network,
    pub signers: Vec<Signer>,
    /// It administers all contracts.
    pub admin: SigningClient,
    _chain: Handle,
}

pub async fn until(what: &str, holds: impl AsyncFnMut() -> bool) {
    test_support::eventually_within(TIMEOUT, what, holds).await;
}

fn upstream(name: &str) -> PathBuf {
    Path::new(&std::env::var_os("NYM_UPSTREAM").expect("NYM_UPSTREAM is set")).join(name)
}

impl MixedQuorum {
    /// Deploys the contracts, and creates each signer's folder with upstream's program. The logs stay in `folder`.
    pub async fn start(folder: &Path, programs: [Program; 4]) -> Self {
        drop(fs::remove_dir_all(folder));
        let config = nyxlet::Config { mining: Mining::Mixed(Duration::from_secs(1)), ..nyxlet::Config::default() };
        let chain = Nyxlet::start(nyxlet::Config { wasm_limit: WasmLimit::new(2_000_000).unwrap(), ..config }).unwrap();
        let queries = QueryClient::connect(Config::new(chain.rpc_url().parse().unwrap())).unwrap();
        let admin = SigningClient::new(queries, AccountKey::from_mnemonic(PUBLIC_MNEMONIC, 0, "n").unwrap());
        let words = [1, 2, 3, 4].map(|seed| bip39::Mnemonic::from_entropy(&[seed; 32]).unwrap().to_string());
        let members = words.each_ref().map(|words| AccountKey::from_mnemonic(words, 0, "n").unwrap().address().clone());
        for member in &members {
            admin.send(member, vec![coin(1_000_000_000, "unym")], "").await.unwrap();
        }
        let signer = |(index, program): (usize, Program)| {
            let url = format!("http://127.0.0.1:{}/", free_port().unwrap()).parse().unwrap();
            Signer { home: folder.join(index.to_string()), url, program, process: None }
        };
        let mut signers: Vec<_> = programs.into_iter().enumerate().map(signer).collect();
        // A node closes idle connections, and upstream's program begins anew if that happens while it verifies dealings.
        let rpc = super::proxy::proxy(chain.rpc_url().parse().unwrap(), |_| true, |_, answer| answer).await;
        let mut network = Network::local(rpc.as_str(), signers[0].url.as_str()).unwrap();
        deploy(&admin, &members, &mut network).await;
        for (signer, words) in signers.iter_mut().zip(&words) {
            signer.create(&network, words);
            signer.start().await;
        }
        Self { network, signers, admin, _chain: chain }
    }

    /// In the name of one of the chain's funded accounts; 0 is the admin.
    pub fn contracts(&self, account: u32) -> QuorumContracts<SigningClient> {
        let key = AccountKey::from_mnemonic(PUBLIC_MNEMONIC, account, "n").unwrap();
        QuorumContracts::of(&self.network, SigningClient::new(self.admin.queries().clone(), key)).unwrap()
    }

    /// Runs a ceremony in which all four get a share, and returns the master key on which they agree.
    pub async fn ceremony(&mut self, message: &str, epoch_id: u64) -> String {
        let dkg = self.contracts(0).dkg;
        self.admin.execute(dkg.address(), &json!({ message: {} }), vec![], "").await.unwrap();
        // Between ceremonies upstream's signers poll only every two minutes.
        for signer in self.signers.iter_mut().filter(|signer| signer.program == Program::Upstream && epoch_id > 0) {
            signer.start().await;
        }
        let has_ended =
            async || dkg.current_epoch().await.is_ok_and(|now| now.epoch_id != epoch_id || now.state.is_in_progress());
        until("the ceremony ends", has_ended).await;
        let epoch = dkg.current_epoch().await.unwrap();
        assert_eq!((epoch.epoch_id, epoch.state_progress.verified_keys), (epoch_id, 4));
        let mut keys = Vec::new();
        for api in self.signers.iter().map(Signer::api) {
            until("a signer has its key", async || api.partial_coin_indices_signatures(Some(epoch_id)).await.is_ok())
                .await;
            keys.push(api.master_verification_key(Some(epoch_id)).await.unwrap().to_base58());
        }
        keys.dedup();
        assert_eq!(keys.len(), 1);
        keys.remove(0)
    }

    /// To our code.
    pub async fn migrate(&self, file: &str, contract: &Option<String>, message: &Value) {
        let wasm = fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../target/contracts/{file}.wasm")));
        let (code_id, _) = self.admin.upload(&wasm.unwrap(), "").await.unwrap();
        self.admin.migrate(&contract.as_ref().unwrap().parse().unwrap(), code_id, message, "").await.unwrap();
    }
}

async fn deploy(admin: &SigningClient, members: &[AccountId], network: &mut Network) {
    let own = admin.address();
    let folder = upstream("");
    let deploy = async |file: &str, message: Value| mixnet::instantiate(admin, &folder, file, message).await;
    let members: Vec<_> = members.iter().map(|member| json!({"addr": member, "weight": 1})).collect();
    let (group, _) = deploy("cw4_group", json!({"admin": own, "members": members})).await;
    let message = json!({
        "group_addr": group, "coconut_bandwidth_contract_address": own, "coconut_dkg_contract_address": own,
        "threshold": {"absolute_percentage": {"percentage": "0.67"}}, "max_voting_period": {"time": 3600},
    });
    let (multisig, code_id) = deploy("cw3_flex_multisig", message).await;
    let times = json!({
        "public_key_submission_time_secs": 30, "dealing_exchange_time_secs": 900, "verification_key_submission_time_secs": 900,
        "verification_key_validation_time_secs": 70, "verification_key_finalization_time_secs": 120,
    });
    let message = json!({"group_addr": group, "multisig_addr": multisig, "time_configuration": times, "mix_denom": "unym", "key_size": 5});
    let (dkg, _) = deploy("nym_coconut_dkg", message).await;
    let message = json!({"holding_account": own, "multisig_addr": multisig, "group_addr": group, "deposit_amount": coin(75_000_000, "unym")});
    let (ecash, _) = deploy("nym_ecash", message).await;
    let links = json!({"coconut_bandwidth_address": ecash, "coconut_dkg_address": dkg});
    admin.migrate(&multisig, code_id, &links, "").await.unwrap();
    let (vesting, _) = deploy("vesting_contract", json!({"mixnet_contract_address": own, "mix_denom": "unym"})).await;
    let message = mixnet::instantiate_message(own, &vesting, 3600, 3_000_000_000_000, 2);
    let (mixnet, mut links) = mixnet::deploy(admin, &folder, message).await;
    let known = &mut network.details.contracts;
    known.performance_contract_address = links.remove("performance_contract_address");
    network.other_variables.extend(links.into_iter().map(|(field, address)| (field.to_uppercase(), address)));
    [
        known.group_contract_address,
        known.multisig_contract_address,
        known.coconut_dkg_contract_address,
        known.ecash_contract_address,
        known.vesting_contract_address,
        known.mixnet_contract_address,
    ] = [group, multisig, dkg, ecash, vesting, mixnet].map(|address| Some(address.to_string()));
}

impl Signer {
    pub fn api(&self) -> NymApiClient {
        NymApiClient::new(self.url.clone(), &Route::direct()).unwrap()
    }

    fn command(&self, program: Program) -> Command {
        let mut command = match program {
            Program::Upstream => Command::new(upstream("nym-api")),
            Program::Ours => localnet::command("nym-api").unwrap(),
        };
        command.env("HOME", &self.home).arg("-c").arg(self.home.join("network.env"));
        command
    }

    /// Runs our program in this signer's folder, and returns all that it prints.
    pub fn ours(&self, arguments: &[&str]) -> String {
        let output = self.command(Program::Ours).args(arguments).output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    fn create(&self, network: &Network, words: &str) {
        fs::create_dir_all(&self.home).unwrap();
        network.write_env_file(&self.home.join("network.env")).unwrap();
        let (rpc, address) =
            (&network.details.endpoints[0].nyxd_url, format!("127.0.0.1:{}", self.url.port().unwrap()));
        let mut init = self.command(Program::Upstream);
        init.args([
            "init",
            "--enable-zk-nym",
            "--mnemonic",
            words,
            "--nyxd-validator",
            rpc.as_str(),
            "--allow-illegal-ips",
        ]);
        let created =
            init.args(["--announce-address", self.url.as_str(), "--bind-address", &address]).output().unwrap();
        assert!(created.status.success(), "{created:?}");
        let file = self.home.join(".nym/nym-api/default/config/config.toml");
        let polling = "\n[ecash_signer.debug]\ndkg_contract_polling_rate = '2s'\n";
        fs::write(&file, fs::read_to_string(&file).unwrap() + polling).unwrap();
        if self.program == Program::Ours {
            assert!(self.ours(&["run"]).contains("run `nym-api upstream enable` first"));
            self.ours(&["upstream", "enable"]);
        }
    }

    #[allow(dead_code, reason = "only the benchmark uses it")]
    pub fn pid(&self) -> u32 {
        self.process.as_ref().unwrap().0.id()
    }

    pub fn stop(&mut self) {
        self.process = None;
    }

    /// Starts or restarts its program.
    pub async fn start(&mut self) {
        self.stop();
        let log = File::options().append(true).create(true).open(self.home.join("log")).unwrap();
        let mut command = self.command(self.program);
        command.args(["run", "--allow-illegal-ips"]).stdout(log.try_clone().unwrap()).stderr(log);
        let (mut process, status) =
            (KilledOnDrop(command.spawn().unwrap()), self.url.join("v1/api-status/health").unwrap());
        until("a signer answers", async || {
            assert!(process.0.try_wait().unwrap().is_none(), "it has ended: see {}", self.home.display());
            reqwest::get(status.clone()).await.is_ok()
        })
        .await;
        self.process = Some(process);
    }

    /// Upstream's program reads the nodes' descriptions every 75 minutes, and at a start without its cache files.
    pub async fn restart_without_caches(&mut self) {
        self.stop();
        drop(fs::remove_dir_all(self.home.join(".nym/nym-api/default/data/.cache")));
        self.start().await;
    }

    /// By the steps of `docs/upstream/signer.md`.
    pub async fn switch_to(&mut self, program: Program) {
        self.stop();
        let (command, said) =
            if program == Program::Ours { ("enable", "upstream's rules") } else { ("export", "exported") };
        let output = self.ours(&["upstream", command]);
        assert!(output.contains(said), "{output}");
        self.program = program;
        self.start().await;
    }
}
