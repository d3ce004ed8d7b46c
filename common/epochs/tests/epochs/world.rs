//! Four rewarders, some nodes, and a monitor's signed report of them.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

use async_trait::async_trait;
use cosmwasm_std::Addr;
use ed25519_dalek::SigningKey;
use nym_api_requests::directory::SupportedRoles;
use nym_contract_scenarios::mixnet::{Mixnet as Deployment, nym, percent};
use nym_contract_scenarios::{Engine as _, Faults, Faulty, LocalChain, MultiTest};
use nym_epochs::scores::{Configuration, Count, Measurement, MonitorId, Report, ReportBody, ReportHash, Scores};
use nym_epochs::{Archive, Audit, Driver, Evidence, Mixnet, Observer, Offers, Sheet, Step, Transition, audit};
use nym_mixnet_contract::msg::{ExecuteMsg, InstantiateMsg};
use nym_mixnet_contract::types::{
    EpochTransition, HistoricalNymNodeVersion, Holder, NodeCostParams, RewardedSetParams, Rewarders,
};
use tempfile::TempDir;

use crate::chain::Node;

pub const ANY: SupportedRoles = SupportedRoles { mixnode: true, entry: true, exit_nr: true, exit_ipr: true };

pub fn costs(margin: &str, cost: u128) -> NodeCostParams {
    NodeCostParams { profit_margin_percent: percent(margin), interval_operating_cost: nym(cost) }
}

/// What a member knows of the nodes.
#[derive(Clone, Default)]
pub struct View {
    pub reports: Vec<Arc<Report>>,
    pub offers: Offers,
}

impl View {
    /// Nodes from number 1 on that offer everything and give back so many of 100 packets.
    pub fn of(delivered: &[u16]) -> Self {
        let semver = "1.31.0".to_owned();
        let release =
            HistoricalNymNodeVersion { semver, introduced_at_height: 1, difference_since_genesis: Default::default() };
        let configuration = Some(Configuration::new("nym-node", "1.31.0", true, &Default::default(), &[release]));
        let measured =
            |(node, &back)| Measurement { node, direct: Some(Count(back, 100)), configuration, ..Default::default() };
        let key = SigningKey::from_bytes(&[1; 32]);
        let body = ReportBody {
            mixnet: "n1mixnet".into(),
            epoch: 0,
            monitor: MonitorId(key.verifying_key().to_bytes()),
            previous: None,
            void: false,
            confidence: Default::default(),
            nodes: (1..).zip(delivered).map(measured).collect(),
        };
        let offers = body.nodes.iter().map(|measured| (measured.node, ANY)).collect();
        Self { reports: vec![Arc::new(Report::sign(body, &key).unwrap())], offers }
    }
}

impl Observer for View {
    fn scores(&self, epoch: u32) -> Scores {
        Scores::compute(epoch, &self.reports)
    }

    fn offers(&self) -> Offers {
        self.offers.clone()
    }
}

pub struct Member {
    pub account: Addr,
    pub faults: Arc<Faults>,
    pub mixnet: Mixnet,
    pub driver: Driver,
}

pub struct World {
    pub node: Node,
    pub mixnet: Mixnet,
    /// The truth.
    pub view: View,
    /// In the order of the contract: the first in epoch N is number N mod 4.
    pub members: Vec<Member>,
    pub disks: TempDir,
}

impl World {
    /// Eight of ten measured nodes are bonded and delegated to, and seven have a role. It is epoch 1; an interval has ten.
    pub async fn usual() -> Self {
        let mut world = Self::new(View::of(&[100, 100, 97, 100, 99, 100, 98, 70, 100, 100]), |message| {
            message.epochs_in_interval = 10;
            message.initial_rewarding_params.rewarded_set_params =
                RewardedSetParams { entry_gateways: 2, exit_gateways: 1, mixnodes: 3, standby: 1 };
        })
        .await;
        for number in 1..=8 {
            world.bond(number, 1_000_000_000, 5_000_000_000 * u128::from(number), costs("0.2", 40_000)).await;
        }
        world.turn().await;
        world
    }

    pub async fn new(view: View, change: fn(&mut InstantiateMsg)) -> Self {
        let chain = LocalChain::default();
        let deploy = move |engine: &mut MultiTest| {
            let mut deployed = Deployment::deploy_with(engine, change);
            (deployed.appoint_group(4, Rewarders::default()), deployed.contract)
        };
        let (accounts, contract) = chain.with(deploy).await;
        let node = Node { ledger: chain.seen_by(None), past: Arc::default(), tamper: |_| {} };
        let mixnet = Mixnet::new(Arc::new(node.clone()), contract.as_str().parse().unwrap());
        let mut world = Self { node, mixnet, view, members: Vec::new(), disks: tempfile::tempdir().unwrap() };
        world.members = accounts.into_iter().map(|account| world.member(account, world.view.clone(), |_| {})).collect();
        world
    }

    fn member(&self, account: Addr, view: View, tamper: fn(&mut ExecuteMsg)) -> Member {
        let node =
            Node { ledger: self.node.ledger.chain().seen_by(Some(&account)), past: self.node.past.clone(), tamper };
        let faults = Arc::<Faults>::default();
        let mixnet = Mixnet::new(Arc::new(Faulty::new(node.clone(), faults.clone())), self.mixnet.address().clone());
        let driver = Driver::new(mixnet.clone(), Arc::new(node), Arc::new(view), self.archive(&account));
        Member { account, faults, mixnet, driver: driver.with_evidence(Arc::new(self.served())) }
    }

    pub fn archive(&self, account: &Addr) -> Archive {
        Archive::at(self.disks.path().join(account.as_str()))
    }

    fn served(&self) -> Served {
        Served { disks: self.disks.path().to_owned(), view: self.view.clone() }
    }

    /// A member starts anew, with nothing but its disk.
    pub fn restart(&mut self, index: usize) {
        self.restart_as(index, self.view.clone(), |_| {});
    }

    pub fn restart_as(&mut self, index: usize, view: View, tamper: fn(&mut ExecuteMsg)) {
        self.members[index] = self.member(self.members[index].account.clone(), view, tamper);
    }

    pub fn kill(&self, index: usize) {
        self.members[index].faults.dead.store(true, SeqCst);
    }

    /// Does what operators and delegators do, in a block of its own.
    pub async fn act<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Deployment<MultiTest>) -> T + Send + 'static,
    ) -> T {
        let contract = Addr::unchecked(self.mixnet.address().as_ref());
        let [admin, validator, treasury] = ["admin", "validator", "treasury"].map(MultiTest::address);
        let act = move |engine: &mut MultiTest| {
            engine.advance_time(0);
            work(&mut Deployment { engine, contract, code: 1, admin, validator, treasury })
        };
        self.node.ledger.chain().with(act).await
    }

    /// The account of this name sends a message, and has so much afterwards.
    pub async fn send(&self, name: &str, message: ExecuteMsg) -> u128 {
        let sender = MultiTest::address(name);
        self.act(move |mixnet| {
            mixnet.takes(&sender, &message, &[]);
            mixnet.balance(&sender)
        })
        .await
    }

    /// "operator NUMBER" bonds a node, and "alice" delegates to it.
    pub async fn bond(&self, number: u8, pledge: u128, delegated: u128, costs: NodeCostParams) {
        self.act(move |mixnet| {
            let (_, node_id) = mixnet.bond(number, pledge, costs);
            (delegated > 0).then(|| mixnet.delegate("alice", node_id, delegated))
        })
        .await;
    }

    pub async fn facts(&self) -> EpochTransition {
        self.mixnet.epoch_transition().await.unwrap()
    }

    /// Lets time pass until so many seconds after the epoch's end.
    pub async fn end_epoch(&self, late: u64) {
        let end = self.facts().await.epoch_end;
        self.act(move |mixnet| mixnet.engine.advance_to(end + late)).await;
    }

    /// One member looks at the chain. Returns whether it had anything to do; only the dead may fail.
    pub async fn step(&mut self, index: usize) -> bool {
        let member = &mut self.members[index];
        match member.driver.step().await {
            Err(_) if member.faults.dead.load(SeqCst) => false,
            step => !matches!(step.unwrap(), Step::Waiting),
        }
    }

    /// All members run until the current epoch is over, and it is audited.
    pub async fn run(&mut self) -> Audit {
        let epoch = self.facts().await.epoch;
        self.end_epoch(0).await;
        for _ in 0..100 {
            for index in 0..self.members.len() {
                while self.facts().await.epoch == epoch && self.step(index).await {}
            }
            if self.facts().await.epoch > epoch {
                return self.audit(epoch).await;
            }
            self.act(|mixnet| mixnet.engine.advance_time(10)).await;
        }
        panic!("the epoch does not end: {:?}", self.facts().await)
    }

    /// The same where all are honest: each node with a role is paid once, and everything recomputes.
    pub async fn turn(&mut self) -> Audit {
        let due = self.mixnet.rewarded_set().await.unwrap().roles();
        let audit = self.run().await;
        assert_eq!(audit.findings, []);
        assert!(audit.rewards.iter().map(|paid| paid.node_id).eq(due.into_keys()), "{audit:?}");
        audit
    }

    pub async fn audit(&self, epoch: u32) -> Audit {
        let transition = Transition::read(&self.node, self.mixnet.address(), epoch).await.unwrap();
        audit(&transition, &self.mixnet, &self.node, &self.served(), Some(&self.view)).await.unwrap()
    }

    pub fn index_of(&self, account: &str) -> usize {
        self.members.iter().position(|member| member.account.as_str() == account).unwrap()
    }

    /// Who held a transition.
    pub fn holders(&self, audit: &Audit) -> Vec<usize> {
        audit.rewarders.iter().map(|account| self.index_of(account)).collect()
    }
}

/// What the members' nym-apis serve.
struct Served {
    disks: PathBuf,
    view: View,
}

#[async_trait]
impl Evidence for Served {
    async fn sheet(&self, epoch: u32, holder: &Holder) -> Option<Sheet> {
        Archive::at(self.disks.join(holder.rewarder.as_str())).sheet(epoch, &holder.sheet).await
    }

    async fn recompute(&self, epoch: u32, sheet: &Sheet) -> Result<Scores, String> {
        let find = |hash: &ReportHash| self.view.reports.iter().find(|report| report.hash() == *hash).cloned();
        let reports: Option<Vec<_>> = sheet.reports.iter().map(find).collect();
        Ok(Scores::compute(epoch, &reports.ok_or("no such report")?))
    }
}
