//! Everything that takes part, and the run of one schedule.

use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use nym_api_requests::payouts::PAYABLE_DAYS;
use nym_io::runtime::set_simulator;
use nyxd_client::dkg::contract::types::KeyGeneration;
use nyxd_client::{Execution, Ledger, QuorumContracts, SigningClient, Terms};
use tokio::task::spawn_local;
use tokio::time::sleep;

use super::adversary::Adversary;
use super::buyers::{Buyers, Interruption};
use super::chain::{Account, Chain, EPOCH, FIRST_RPC_PORT};
use super::checkers::Findings;
use super::faults::Ongoing;
use super::holding::Treatment;
use super::host::Internet;
use super::losses::Losses;
use super::schedule::{Action, DAY, Schedule};
use super::servers::{Gateway, Proxy, Signer};
use super::trials::Trial;
use crate::system::{self, START};

/// Between two looks of the checkers, and two attempts of the buyers.
const ROUND: Duration = Duration::from_secs(120);

pub struct World {
    pub root: PathBuf,
    pub internet: Arc<Internet>,
    /// The contracts in the name of their admin.
    pub admin: QuorumContracts<SigningClient>,
    pub signers: Vec<Signer>,
    /// The members that it began with, and how many of the first are dishonest.
    pub founders: usize,
    pub dishonest: usize,
    pub gateways: Vec<Gateway>,
    pub proxy: Proxy,
    pub buyers: Rc<Buyers>,
    pub adversary: Rc<tokio::sync::Mutex<Adversary>>,
    pub faults: Vec<Ongoing>,
    pub losses: Losses,
    pub copies: usize,
    pub findings: Findings,
    next_round: Duration,
}

impl World {
    pub async fn run(schedule: &Schedule, root: &Path) {
        let mut world = Self::found(schedule, root).await;
        Trial::RunsWithDishonest.add((schedule.dishonest > 0).into());
        for (seconds, action) in &schedule.steps {
            world.pass(Duration::from_secs(*seconds)).await;
            let is_done = world.perform(*action).await;
            event!("{action:?}{}", if is_done { "" } else { " is left out" });
            assert!(is_done || !schedule.is_fixed, "a fixed schedule is played whole: {action:?} is left out");
        }
        world.end_faults(Duration::MAX).await;
        world.check_recovery().await;
    }

    pub async fn found(schedule: &Schedule, root: &Path) -> Self {
        let account = Account::new();
        let chain = Chain::start(&account, Duration::from_secs(1), Duration::from_secs(60));
        let internet = Internet::new(schedule.seed, chain.clone());
        set_simulator(Some(internet.link()));
        let admin = chain.contracts(&account, FIRST_RPC_PORT);
        let mut parameters = nym_governance::founding::Parameters::default();
        (parameters.epoch, parameters.ceremony_phase) = (EPOCH, Duration::from_secs(180));
        chain.deploy(admin.ecash.ledger(), parameters).await;
        // Whether the contracts were compiled or found in the cache must not change what follows.
        system::reseed(schedule.seed);

        let gateways = vec![Gateway::start(0, root, &internet).await, Gateway::start(1, root, &internet).await];
        let mut signers = Vec::new();
        for number in 0..schedule.members {
            signers.push(Signer::new(number, root, &internet).await);
        }
        super::first_key::deal(&signers, &chain, &admin).await;
        signers.iter_mut().for_each(|signer| signer.host.start());
        chain.appoint_rewarders(&admin).await;

        internet
            .senders
            .lock()
            .liars
            .extend(signers[..schedule.dishonest].iter().map(|signer| signer.account.address()));
        let accomplice = |signer: &Signer| (signer.folder.clone(), chain.contracts(&signer.account, FIRST_RPC_PORT));
        let adversary =
            Adversary::new(root, &chain, signers[..schedule.dishonest].iter().map(accomplice).collect()).await;
        let mut world = Self {
            root: root.to_owned(),
            proxy: Proxy::start(root, &internet).await,
            buyers: Rc::new(Buyers::new(root, &chain).await),
            adversary: Rc::new(adversary.into()),
            internet,
            admin,
            signers,
            founders: schedule.members,
            dishonest: schedule.dishonest,
            gateways,
            faults: Vec::new(),
            losses: Losses::default(),
            copies: 0,
            findings: Findings::default(),
            next_round: Duration::ZERO,
        };
        sleep(Duration::from_secs(20)).await;
        let voucher = world.proxy.voucher.lock().clone().unwrap();
        world.buyers.proxy.redeem_voucher(&voucher).await.unwrap();
        world.back_up().await;
        world.buyers.save().await;
        world.check_safety().await;
        world.buyers.buy_at_once().await.unwrap();
        world
    }

    pub async fn in_service(&self) -> KeyGeneration {
        self.admin.dkg.key_generations().await.unwrap().in_service.unwrap()
    }

    /// Lets time pass in which everything runs, faults end and the checkers look.
    pub async fn pass(&mut self, duration: Duration) {
        let end = system::now() + duration;
        loop {
            let next = self.faults.iter().map(|fault| fault.until).fold(end.min(self.next_round), Duration::min);
            sleep(next.saturating_sub(system::now())).await;
            self.note_calm();
            self.check_alerts().await;
            self.end_faults(system::now()).await;
            if system::now() >= self.next_round {
                self.next_round = system::now() + ROUND;
                self.check_safety().await;
                let buyers = self.buyers.clone();
                spawn_local(async move { buyers.resume().await });
            }
            if system::now() >= end {
                return;
            }
        }
    }

    /// Lets time pass in which nothing runs.
    pub async fn skip(&mut self, seconds: u64) {
        system::skip(Duration::from_secs(seconds));
        self.internet.chain.make_block().await;
        let now = system::now();
        self.findings.quiet_since = now;
        // Each program meets a fault of the night once, before it ends.
        for fault in self.faults.iter_mut().filter(|fault| fault.until < now) {
            fault.until =
                now + Duration::from_secs(if fault.until - fault.since >= Duration::from_secs(DAY) { 60 } else { 0 });
        }
    }

    /// The episodes are short, so a few faults in a row can fill all the days of a ticket or a request. No promise covers that: faults end
    /// before a night in which a served ticket or an unfinished purchase would expire.
    async fn prevent_expiry(&mut self, night: u64) {
        let payable = u64::from(PAYABLE_DAYS - 1) * DAY;
        let expiring = system::now().saturating_sub(Duration::from_secs(payable.saturating_sub(night)));
        for round in 0..12 {
            let morning = (START + system::now().as_secs() + night).cast_signed();
            if self.unpaid_since(expiring) == 0 && !self.buyers.has_request_expiring_by(morning).await {
                return;
            }
            self.end_faults(Duration::MAX).await;
            // A new or restored signer votes only once the payouts that were open have ended, which can take their hour.
            if round == 4 {
                self.skip(3600).await;
            }
            self.pass(ROUND).await;
        }
    }

    async fn back_up(&mut self) {
        for place in 0..self.signers.len() {
            if self.is_unharmed(super::schedule::Target::Signer(place)) {
                self.signers[place].back_up().await;
            }
        }
    }

    /// False if the action is left out.
    async fn perform(&mut self, action: Action) -> bool {
        let (buyers, adversary) = (self.buyers.clone(), self.adversary.clone());
        match action {
            Action::Buy { steps, seconds, is_killed } => {
                let interruption = Interruption { steps, pause: Duration::from_secs(seconds), is_killed };
                let treatment = Treatment::ALL[rand::random::<usize>() % Treatment::ALL.len()];
                spawn_local(async move {
                    let outcome = buyers.buy(interruption, treatment).await.map_err(|error| error.to_string());
                    event!("bought with {treatment:?}: {outcome:?}");
                });
            }
            Action::OrderAtProxy => {
                buyers.orders.update(|wanted| wanted + 1);
                spawn_local(async move { event!("ordered: {:?}", buyers.resume().await) });
            }
            Action::Spend { gateway } if !self.takes_clients(gateway) => return false,
            Action::Spend { gateway } => buyers.spend(&self.gateways[gateway]).await,
            Action::SpendAndBetray { gateway, betrayal } => {
                return Box::pin(self.spend_and_betray(gateway, betrayal)).await;
            }
            Action::CheatAsBuyer { signers } => {
                spawn_local(async move {
                    let mut adversary = adversary.lock().await;
                    event!("cheated as a buyer: {:?}", adversary.buy(signers).await.map_err(|error| error.to_string()));
                    if signers % 4 == 0 {
                        adversary.begin_resharing().await;
                    }
                });
            }
            Action::CheatAsProvider { signers } => {
                spawn_local(async move {
                    event!(
                        "cheated as a provider: {:?}",
                        adversary.lock().await.redeem(&buyers, signers).await.map_err(|error| error.to_string())
                    )
                });
            }
            Action::Fault { target, fault, seconds } => return self.begin_fault(target, fault, seconds).await,
            Action::FaultAt { moment, nth, target, fault, seconds } => {
                return self.begin_fault_at((moment, nth), target, fault, seconds).await;
            }
            Action::Halt { seconds } => return self.halt(seconds),
            Action::Restore { signer, age, loses_share_backup } => {
                return self.restore(signer % self.signers.len(), age, loses_share_backup).await;
            }
            Action::Attack(_)
            | Action::PausePayouts { .. }
            | Action::ChangeMembers { .. }
            | Action::Reshare
            | Action::Reset
                if self.is_halted() =>
            {
                return false;
            }
            Action::Attack(attack) => {
                let outcome = Box::pin(adversary.lock().await.attack(attack, self)).await;
                return outcome.inspect_err(|error| event!("the attack is not made: {error}")).is_ok();
            }
            Action::PausePayouts { seconds } => {
                let pause = serde_json::json!({"pause_payouts": {"duration_secs": seconds}});
                let pause = Execution::new(self.admin.ecash.address(), &pause, Vec::new()).unwrap();
                Ledger::execute(self.admin.ecash.ledger(), vec![pause], "", Terms::default()).await.unwrap();
            }
            Action::ChangeMembers { joins, leaver, is_dead, reshares } => {
                let is_done =
                    self.change_members(joins, leaver.map(|leaver| leaver % self.signers.len()), is_dead).await;
                // A member that has left keeps its share until there are new keys.
                if is_done && (reshares || !joins) {
                    self.begin_ceremony(false).await;
                }
                return is_done;
            }
            Action::Reshare => return self.begin_ceremony(false).await,
            Action::Reset => return self.begin_ceremony(true).await,
            Action::Night { seconds } => {
                self.prevent_expiry(seconds).await;
                self.back_up().await;
                self.skip(seconds).await;
                if !self.is_halted() && rand::random::<u8>() < 96 {
                    buyers.save().await;
                }
            }
        }
        true
    }

    async fn begin_ceremony(&mut self, is_reset: bool) -> bool {
        let begun =
            if is_reset { self.admin.dkg.trigger_reset().await } else { self.admin.dkg.trigger_resharing().await };
        self.findings.awaits_admins_keys |= begun.is_ok();
        begun.is_ok()
    }
}
