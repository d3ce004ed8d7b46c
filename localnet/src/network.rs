//! A whole network: chain, contracts, bonded nodes, signers and those who use them.

use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fs};

use cw4::Member;
use futures::FutureExt as _;
use futures::future::{LocalBoxFuture, join_all, try_join_all};
use nym_mixnet_contract::constants::NYM;
use nym_network::{ApiUrl, NymContracts, NymNetworkDetails, TrustAnchor};
use nyxd_client::dkg::Dkg;
use nyxd_client::dkg::contract::types::{EpochState, KeyGeneration};
use nyxd_client::ecash::Ecash;
use nyxd_client::group::Group;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::multisig::Multisig;
use nyxd_client::network_monitors::NetworkMonitors;
use nyxd_client::{AccountId, Any, Ledger, QueryClient, QuorumContracts, SigningClient};
use tokio::time::Instant;

use crate::accounts::{Account, Accounts};
use crate::chain::{Chain, UNSIGNED_FEE};
use crate::contracts::{self, Codes, Contracts};
use crate::error::LocalnetError;
use crate::node::Node;
use crate::provider::Provider;
use crate::setup::Setup;
use crate::signer::{self, LocalSigner};
use crate::steps::{Outcome, Step, Steps};
use crate::user::User;
use crate::{custodian, deploy, funds, home, nodes, resume, words};

/// Where the first signer usually answers.
pub(crate) const USUAL_NYM_API: &str = "http://127.0.0.1:8000/";
/// How long a ceremony may take in real time before it is given up.
const CEREMONY_PATIENCE: Duration = Duration::from_secs(600);
/// The pause between two looks at the chain.
pub(crate) const LOOK: Duration = Duration::from_millis(100);
/// How many nodes are listed for a client's first start. Every node is a VPN exit, but one that has relayed for a client is not its
/// exit for an hour. So only the first are listed, and the exit of the smoke test is not among them.
const LISTED_GATEWAYS: usize = 3;

/// A running network. What it started ends with it; [`Localnet::stop`] lets signers write what they have to write.
pub struct Localnet {
    /// Who is who.
    pub accounts: Accounts,
    /// The registry of nodes, delegations and epochs, as anybody may ask it.
    pub mixnet: Mixnet,
    /// The contracts of the quorum, as anybody may ask them.
    pub quorum: QuorumContracts<QueryClient>,
    /// The quorum's members; any of them can be stopped and started again.
    pub signers: Vec<LocalSigner>,
    /// The nodes, in the order of their operators. They go by the machine's clock, as published
    /// clients do, also where the chain's clock is moved.
    pub nodes: Vec<Node>,
    pub(crate) proxy: Option<crate::proxy::LocalProxy>,
    pub(crate) setup: Setup,
    pub(crate) contracts: Contracts,
    pub(crate) codes: Codes,
    pub(crate) steps: Steps,
    pub(crate) lists_gateways: bool,
    /// Whether the program has found it handed over to the quorum.
    pub(crate) is_governed: bool,
    pub(crate) exits_follow_chain: bool,
    /// Gateways relay only to a credential proxy that the env file has named at their start.
    pub(crate) proxy_port: Option<u16>,
    anchor: Option<TrustAnchor>,
    folder: PathBuf,
    // Signers end before the chain.
    pub(crate) chain: Chain,
}

impl Localnet {
    /// Starts a network whose nodes are bonded and delegated to and whose signers have made their keys.
    ///
    /// # Errors
    /// When something does not start, or when the chain, read back, shows something else than it should.
    pub fn start(setup: Setup) -> LocalBoxFuture<'static, Result<Self, LocalnetError>> {
        // Boxed: so it is compiled here, and not once more in every program and test that calls it.
        async move {
            let mut network = Self::deploy(setup).await?;
            if !network.signers.is_empty() {
                network.start_signers().await?;
                network.make_keys().await?;
                network.steps.check()?;
            }
            Ok(network)
        }
        .boxed_local()
    }

    /// The same without keys: no signer runs yet, and the group has no members.
    ///
    /// # Errors
    /// As [`Localnet::start`].
    pub fn deploy(setup: Setup) -> LocalBoxFuture<'static, Result<Self, LocalnetError>> {
        async move {
            let mut network = Self::prepare(setup, Steps::announced_by(|_| {})).await?;
            network.fill().await?;
            network.steps.check()?;
            Ok(network)
        }
        .boxed_local()
    }

    /// A chain without anything, and a place for everything that is to come.
    pub(crate) async fn prepare(setup: Setup, steps: Steps) -> Result<Self, LocalnetError> {
        home::check(&setup).await?;
        let folder = folder(&setup);
        let words = setup.mnemonic.as_deref().unwrap_or(nyxlet::mnemonic::PUBLIC_MNEMONIC);
        let master = nym_files::mnemonic(words).map_err(bip39::Error::from)?;
        let accounts = Accounts::derive(master, setup.node_count(), setup.signer_count())?;
        let codes = contracts::read(&setup, &accounts)?;
        if setup.reset {
            home::reset(&folder, setup.signer_count())?;
        }
        let start = async {
            let chain = Chain::start(&setup, &accounts.master.mnemonic.to_string()).await?;
            let outcome = Outcome::held(format!("{} at {}", chain.id(), chain.rpc_url()));
            Ok((chain, outcome))
        };
        let chain = steps.run("chain", start).await?;
        let contracts = contracts::locate(chain.queries(), &accounts, &codes).await?;
        if setup.home.is_none() {
            // Everybody writes among the temporary files: a folder that is there already is somebody else's.
            let made = fs::DirBuilder::new().mode(0o700).create(&folder);
            made.map_err(|source| LocalnetError::Write { file: folder.clone(), source })?;
        }
        // Now that the home is known to be this chain's, and in nobody else's use.
        home::record(&folder)?;
        let signers = signer::prepare(&accounts.signers, &setup, &folder, &env_file(&setup, &folder))?;
        let ticketbooks = folder.join("ticketbooks");
        fs::create_dir_all(&ticketbooks)
            .map_err(|source| LocalnetError::Write { file: ticketbooks.clone(), source })?;
        let nodes = Vec::new();
        let mixnet = Mixnet::new(chain.queries().clone(), contracts["mixnet"].clone());
        let quorum = quorum(&contracts, chain.queries().clone());
        Ok(Self {
            accounts,
            mixnet,
            quorum,
            signers,
            nodes,
            proxy: None,
            setup,
            contracts,
            codes,
            steps,
            lists_gateways: false,
            is_governed: false,
            exits_follow_chain: false,
            proxy_port: None,
            anchor: None,
            folder,
            chain,
        })
    }

    /// All steps up to nodes that are bonded and delegated to.
    pub(crate) async fn fill(&mut self) -> Result<(), LocalnetError> {
        self.steps.run("fund accounts", funds::fund(self)).await?;
        let resumes = nym_governance::founding::deployed(self.queries(), self.mixnet.address()).await?.is_some();
        deploy::contracts(self).await?;
        let anchor = self.chain.trust_anchor().await?;
        if self.lists_gateways || anchor.is_some() {
            self.proxy_port = Some(crate::free_port()?);
        }
        self.description()?.write_env_file(&self.env_file())?;
        if !self.accounts.operators.is_empty() {
            if resumes {
                resume::finish_epoch(self).await?;
            }
            self.exits_follow_chain = self.publish_exit_policy().await?;
            self.nodes = self.steps.run("nodes", nodes::start(self)).await?;
            self.steps.run("reward pool", funds::fund_pool(self)).await?;
            let ids = self.steps.run("bond", nodes::bond(self)).await?;
            self.nodes.iter_mut().zip(ids).for_each(|(node, id)| node.id = id);
            for lossy in &self.setup.lose {
                self.loss(lossy.node_id).await?.set(lossy.percent, lossy.percent);
            }
            self.steps.run("delegate", nodes::delegate(self)).await?;
            self.steps.run("vesting account", custodian::delegate(self)).await?;
            if resumes {
                resume::skip_missed_epochs(self).await?;
            }
        }
        // Last, because the nodes choose their own ports.
        self.anchor = anchor;
        if self.lists_gateways || self.anchor.is_some() { self.list_gateways() } else { Ok(()) }
    }

    /// Lists gateways in the env file and in [`Localnet::details`], so that clients send all their requests through one. A network
    /// on `nyxd` does so from its start.
    ///
    /// # Errors
    /// When the env file cannot be written.
    pub fn list_gateways(&mut self) -> Result<(), LocalnetError> {
        self.lists_gateways = true;
        Ok(self.description()?.write_env_file(&self.env_file())?)
    }

    /// Starts all signers that do not run and waits until they answer.
    ///
    /// # Errors
    /// As [`LocalSigner::start`].
    pub async fn start_signers(&mut self) -> Result<(), LocalnetError> {
        let Self { signers, setup, steps, .. } = self;
        let start = async {
            try_join_all(signers.iter_mut().map(LocalSigner::start)).await?;
            let form = if setup.processes { " as processes" } else { "" };
            Ok((
                (),
                Outcome::held(format!("{}{form}, the first at {}", words::signers(signers.len()), signers[0].url())),
            ))
        };
        steps.run("signers", start).await
    }

    /// Makes the signers the group's members, lets them generate a key, and waits until all serve with it. A quorum
    /// that has keys already, from an earlier run on the same home, keeps them.
    ///
    /// # Errors
    /// As [`Localnet::await_keys`].
    pub async fn make_keys(&self) -> Result<KeyGeneration, LocalnetError> {
        let make = async {
            if self.quorum.dkg.current_epoch().await?.state == EpochState::WaitingInitialisation {
                self.admit_signers().await?;
                self.dkg_admin().initiate().await?;
            }
            self.await_keys(0).await
        };
        self.steps.run("ceremony", make).await
    }

    /// Makes the signers the group's members.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn admit_signers(&self) -> Result<(), LocalnetError> {
        let member = |signer: &LocalSigner| Member { addr: signer.account.address.to_string(), weight: 1 };
        self.group_admin().update_members(self.signers.iter().map(member).collect(), &[]).await?;
        Ok(())
    }

    /// Waits until keys of this or a later DKG epoch are in service, and until all running signers that have a share of
    /// them serve with it. The outcome names those that do not take part.
    ///
    /// # Errors
    /// When there are no such keys after ten minutes.
    pub async fn await_keys(&self, epoch: u64) -> Result<(KeyGeneration, Outcome), LocalnetError> {
        let (deadline, dkg) = (Instant::now() + CEREMONY_PATIENCE, &self.quorum.dkg);
        let generation = loop {
            let generations = dkg.key_generations().await?;
            if let Some(generation) = generations.in_service.filter(|generation| generation.epoch_id >= epoch) {
                break generation;
            }
            if Instant::now() > deadline {
                let running = generations.ceremony.map(|ceremony| format!("{:?}", ceremony.state));
                return Err(LocalnetError::Quorum(format!(
                    "no keys are in service after {} s; DKG phase: {}",
                    CEREMONY_PATIENCE.as_secs(),
                    running.unwrap_or_else(|| "none".into())
                )));
            }
            self.steps.progress(&words::ceremony(&dkg.current_epoch().await?, self.signers.len()));
            tokio::time::sleep(LOOK).await;
        };
        let verified = nym_api_requests::KeyGeneration::read(dkg, &generation).await?.signers;
        let mut wrong = Vec::new();
        if verified.len() != self.signers.len() {
            wrong.push(format!("{} of {} verification keys were accepted", verified.len(), self.signers.len()));
        }
        for signer in &self.signers {
            let has_share = verified.iter().any(|holder| holder.owner == signer.account.address.as_ref());
            let settled = || async {
                // A ceremony that the last run began may replace these keys meanwhile.
                let current = dkg.key_generations().await?.in_service.map_or(generation.epoch_id, |keys| keys.epoch_id);
                Ok(!signer.is_running() || signer.serves_with(current).await)
            };
            if has_share && !until(deadline, settled).await? {
                wrong.push(format!(
                    "{} is not signing with the keys of DKG epoch {}",
                    signer.name(),
                    generation.epoch_id
                ));
            }
            wrong.extend(signer.ended().map(|how| format!("{} {how}", signer.name())));
        }
        let (epoch, threshold) = (generation.epoch_id, generation.threshold);
        let detail = format!("epoch {epoch}, {}, {threshold} needed", words::signers(verified.len()));
        Ok((generation, Outcome::of(&wrong, detail)))
    }

    /// Checks that the servers in this process have all their tasks. Those in processes of their own exit instead.
    ///
    /// # Errors
    /// [`LocalnetError::Server`] for the first that has lost one.
    pub(crate) fn check_servers(&self) -> Result<(), LocalnetError> {
        let failed = |failure: String| format!("failed: {failure}");
        let here = self.signers.iter().filter(|signer| signer.process().is_none());
        let signers = here.filter_map(|signer| Some((signer.name(), signer.ended()?)));
        let nodes = self.nodes.iter().filter_map(|node| Some((node.name(), failed(node.in_process()?.failure()?))));
        let proxy =
            self.proxy.iter().filter_map(|proxy| Some(("the credential proxy", failed(proxy.service.failure()?))));
        match signers.chain(nodes).chain(proxy).next() {
            Some((name, reason)) => Err(LocalnetError::Server { name: name.to_owned(), reason }),
            None => Ok(()),
        }
    }

    /// The signer with this number, from 1 as in its name; a number that none has is a mistake of the caller's.
    pub fn signer(&mut self, number: usize) -> &mut LocalSigner {
        &mut self.signers[number - 1]
    }

    /// A new person who buys ticketbooks with an account's money and keeps them in a store of this name.
    ///
    /// # Errors
    /// When the store cannot be opened.
    pub async fn user(&self, account: &Account, name: &str) -> Result<User, LocalnetError> {
        User::open(self, account, &self.path("ticketbooks").join(name).with_extension("db")).await
    }

    /// A provider of bandwidth, which takes tickets for this account.
    ///
    /// # Errors
    /// When there are no signers.
    pub fn provider(&self, account: &Account) -> Result<Provider, LocalnetError> {
        Provider::new(self, account)
    }

    /// A client of the chain that reads.
    pub fn queries(&self) -> &QueryClient {
        self.chain.queries()
    }

    /// A client of the chain that sends from an account: one at a time, as clients do not know of each other.
    pub fn client(&self, account: &Account) -> SigningClient {
        account.client(self.queries())
    }

    /// Whether [`Localnet::send_for`] can send for this account.
    pub(crate) fn can_send_for(&self, sender: &AccountId) -> bool {
        self.setup.node.is_none() || self.accounts.all().any(|own| own.address == *sender)
    }

    /// Sends what a start needs of an account. On the own chain that may be any account, also a contract or one without money.
    pub(crate) async fn send_for(
        &self,
        sender: &AccountId,
        messages: Vec<Any>,
        memo: &str,
    ) -> Result<(), LocalnetError> {
        match self.accounts.all().find(|own| own.address == *sender) {
            Some(own) if self.setup.node.is_some() || self.chain.balance(sender).await? >= NYM => {
                Ok(self.client(own).execute_messages(messages, memo).await.map(drop)?)
            }
            _ => {
                funds::give(self, sender, UNSIGNED_FEE).await?;
                self.chain.send_unsigned(sender, messages, memo).await
            }
        }
    }

    /// The mixnet contract in the name of an account.
    pub fn mixnet_of(&self, account: &Account) -> Mixnet<SigningClient> {
        Mixnet::new(self.client(account), self.mixnet.address().clone())
    }

    /// The contracts of the quorum in the name of an account.
    pub fn quorum_of(&self, account: &Account) -> QuorumContracts<SigningClient> {
        quorum(&self.contracts, self.client(account))
    }

    /// The network-monitors contract in the name of its administrator, who is its first orchestrator as well.
    pub fn monitors_admin(&self) -> NetworkMonitors<SigningClient> {
        NetworkMonitors::new(self.client(self.accounts.admin("monitors")), self.contracts["monitors"].clone())
    }

    /// Moves the chain's clock forward to a time in Unix seconds; on another's node, waits for it.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn warp_to(&self, time: i64) -> Result<(), LocalnetError> {
        self.chain.warp_to(time).await
    }

    /// The key generations in the name of their administrator.
    pub fn dkg_admin(&self) -> Dkg<SigningClient> {
        self.quorum_of(self.accounts.admin("dkg")).dkg
    }

    /// The quorum's members in the name of their administrator.
    pub fn group_admin(&self) -> Group<SigningClient> {
        self.quorum_of(self.accounts.admin("group")).group
    }

    /// A path in the network's folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// What programs are told about the network, as `--config-env-file` takes it.
    pub fn env_file(&self) -> PathBuf {
        env_file(&self.setup, &self.folder)
    }

    /// What was done so far, and how long it took.
    pub fn steps(&self) -> Vec<Step> {
        self.steps.list()
    }

    /// URL of the first signer's API. Without one the env file still has to name something, and nothing of another network:
    /// the port that a signer would have, or in place of a free one port 1, where nothing listens.
    pub(crate) fn nym_api(&self) -> String {
        let unused = || format!("http://127.0.0.1:{}/", self.setup.signer_port.max(1));
        self.signers.first().map_or_else(unused, |signer| signer.url().to_string())
    }

    /// Where the explorer is: at the own chain, or else at the first signer.
    pub fn explorer(&self) -> Option<String> {
        let server =
            if self.setup.node.is_none() { self.chain.rpc_url() } else { self.signers.first()?.url().as_str() };
        Some(format!("{}/explorer/", server.trim_end_matches('/')))
    }

    /// Stops the nodes and the signers, then the chain.
    pub async fn stop(mut self) {
        join_all(self.proxy.take().map(|proxy| proxy.service.stop())).await;
        join_all(self.nodes.drain(..).map(Node::stop)).await;
        join_all(self.signers.iter_mut().map(LocalSigner::stop)).await;
    }

    /// The same, and removes its folder.
    ///
    /// # Errors
    /// When the folder cannot be removed.
    pub async fn discard(self) -> Result<(), LocalnetError> {
        let folder = self.folder.clone();
        self.stop().await;
        fs::remove_dir_all(&folder).map_err(|source| LocalnetError::Write { file: folder, source })
    }

    /// What clients of its mixnet are told about the network.
    ///
    /// # Errors
    /// When an address is none.
    pub fn details(&self) -> Result<NymNetworkDetails, LocalnetError> {
        let mut details = self.description()?.details;
        details.nym_api_urls = Some(self.signers.iter().map(|signer| ApiUrl::plain(signer.url().clone())).collect());
        Ok(details)
    }

    pub(crate) fn description(&self) -> Result<nym_network::Network, LocalnetError> {
        let address = |contract: &str| Some(self.contracts[contract].to_string());
        let of_nodes = |contract| if self.accounts.operators.is_empty() { None } else { address(contract) };
        let of_quorum = |contract| if self.setup.no_quorum { None } else { address(contract) };
        let mut network =
            nym_network::Network::local(self.chain.rpc_url(), &self.nym_api())?.with_contracts(NymContracts {
                mixnet_contract_address: of_nodes("mixnet"),
                vesting_contract_address: of_nodes("vesting"),
                network_monitors_contract_address: of_nodes("monitors"),
                name_service_contract_address: of_nodes("names"),
                service_provider_directory_contract_address: of_nodes("services"),
                group_contract_address: address("group"),
                multisig_contract_address: address("multisig"),
                ecash_contract_address: of_quorum("ecash"),
                coconut_dkg_contract_address: of_quorum("dkg"),
                ..NymContracts::default()
            });
        if let Some(anchor) = self.anchor {
            network.details = network.details.with_trust_anchor(anchor);
        }
        network.details.nym_vpn_api_url =
            self.proxy_port.and_then(|port| format!("http://127.0.0.1:{port}/").parse().ok());
        if self.lists_gateways {
            let listed: Vec<_> =
                self.nodes.iter().filter(|node| node.id.is_some()).take(LISTED_GATEWAYS).map(Node::listed).collect();
            network.details = network.details.with_gateways(&listed);
        }
        Ok(nym_network::Network {
            chain_id: Some(self.chain.id().to_owned()),
            rewarding_validator_address: Some(self.accounts.rewarder.address.to_string()),
            ..network
        })
    }
}

fn quorum<L: Ledger + Clone>(contracts: &Contracts, ledger: L) -> QuorumContracts<L> {
    QuorumContracts {
        ecash: Ecash::new(ledger.clone(), contracts["ecash"].clone()),
        dkg: Dkg::new(ledger.clone(), contracts["dkg"].clone()),
        group: Group::new(ledger.clone(), contracts["group"].clone()),
        multisig: Multisig::new(ledger, contracts["multisig"].clone()),
    }
}

/// Looks until it is so or the deadline has passed.
pub(crate) async fn until<F: Future<Output = Result<bool, LocalnetError>>>(
    deadline: Instant,
    look: impl Fn() -> F,
) -> Result<bool, LocalnetError> {
    loop {
        if look().await? {
            return Ok(true);
        }
        if Instant::now() > deadline {
            return Ok(false);
        }
        tokio::time::sleep(LOOK).await;
    }
}

fn env_file(setup: &Setup, folder: &Path) -> PathBuf {
    setup.env_file.clone().unwrap_or_else(|| folder.join("localnet.env"))
}

/// The folder for keys and ticketbooks: the home, or one of this network's own.
fn folder(setup: &Setup) -> PathBuf {
    let own = || format!("nym-localnet-{:016x}", rand::random::<u64>());
    setup.home.clone().unwrap_or_else(|| env::temp_dir().join(own()))
}
