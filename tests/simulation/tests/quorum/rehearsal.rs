//! What a day costs one signer of a large network without faults (`docs/testing.md`). `scripts/bench rehearsal` runs it.

mod blocks;
mod costs;
mod nodes;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use nym_epochs::scores::WINDOW;
use nym_epochs::{Archive, Audit};
use nym_io::runtime::set_simulator;
use nym_mixnet_contract::types::{RewardedSetParams, Role, RoleAssignment};
use nyxd_client::{QuorumContracts, SigningClient};
use tokio::time::sleep;

use self::costs::{Costs, Day};
use super::buyers::Buyers;
use super::chain::{Account, Chain, FIRST_RPC_PORT};
use super::checkers::alerts;
use super::host::Internet;
use super::schedule::NodeFault;
use super::servers::{Gateway, Signer};
use super::{first_key, setting, simulate};
use crate::system;

const HOUR: Duration = Duration::from_secs(3600);
const BLOCK_TIME: Duration = Duration::from_secs(5);
/// The length of each part of the sample. It is a multiple of the signers' polling intervals, so their polls cancel out.
const PART: Duration = Duration::from_secs(600);
/// For work that began earlier.
const SETTLING: Duration = Duration::from_secs(60);
/// Between two tickets of a million a day.
const TICKET_PAUSE: Duration = Duration::from_millis(86);
const TICKETS_PER_BOOK: u32 = 50;
/// Those of the sample. They come one after another, so no two share a request.
const BOOKS: u32 = 40;
/// A day's tickets for each node of the network.
const TICKETS_PER_NODE: u32 = 1000;

struct Rehearsal {
    internet: Arc<Internet>,
    admin: QuorumContracts<SigningClient>,
    signers: Vec<Signer>,
    gateways: [Gateway; 2],
    buyers: Buyers,
    places: RewardedSetParams,
}

#[test]
#[ignore = "takes minutes: scripts/bench rehearsal"]
fn one_size() {
    let size = |name, full| setting(name).map_or(full, |number| u32::try_from(number).unwrap());
    let (signers, nodes) = (size("NYM_SIGNERS", 20), size("NYM_NODES", 1000));
    let (hours, sample) = (size("NYM_HOURS", 1), size("NYM_TICKETS", 200));
    // A gateway registers 200 clients of one address at once.
    assert!(
        nodes.is_multiple_of(50) && hours > 0 && (2..=200).contains(&sample),
        "it needs nodes in fifties, an hour, and 2 to 200 tickets"
    );
    simulate(1, async move |root| {
        let rehearsal = Box::pin(Rehearsal::found(root, signers, nodes, hours)).await;
        let (rewarded, tickets) = (rehearsal.places.rewarded_set_size().unwrap(), nodes * TICKETS_PER_NODE);
        println!("\nThe mean of {signers} signers, with {nodes} nodes of which {rewarded} are rewarded");
        let mut day = Day::begin();
        let [book, payout, ticket] = Box::pin(rehearsal.sample(sample)).await;
        day.add(tickets, "tickets", sample, ticket);
        day.add(tickets / TICKETS_PER_BOOK, "ticketbooks", BOOKS, book);
        // Each gateway is paid once a day, and a vote costs the same for any number of tickets.
        day.add(nodes / 2, "payouts", 1, payout);
        Box::pin(rehearsal.add_nodes(nodes)).await;
        let resharing = rehearsal.costs_of(Duration::ZERO, rehearsal.reshare()).await;
        day.add(1, "resharing", 1, resharing);
        day.add(24, "hours", hours, rehearsal.costs_of(Duration::ZERO, rehearsal.pass_epochs(hours)).await / hours);
        day.end(signers);

        rehearsal.buy(1).await;
        // The disk is the real one.
        let alerts: Vec<_> =
            rehearsal.signers.iter().flat_map(alerts).filter(|alert| alert != "DiskNearlyFull").collect();
        assert!(alerts.is_empty(), "the signers have alerts: {alerts:?}");
        day.assert_goals();
    });
}

impl Rehearsal {
    /// A network in the last epoch of its first day, so that the monitors' reports fill a whole window. It has only two nodes.
    async fn found(root: &Path, members: u32, nodes: u32, hours: u32) -> Self {
        let account = Account::new();
        let chain = Chain::start(&account, BLOCK_TIME, Duration::ZERO);
        let internet = Internet::new(1, chain.clone());
        set_simulator(Some(internet.link()));
        let (admin, mut parameters) =
            (chain.contracts(&account, FIRST_RPC_PORT), nym_governance::founding::Parameters::default());
        let [entry_gateways, exit_gateways, mixnodes] = [80, 100, 60].map(|places| places * nodes / 1000);
        let places = RewardedSetParams { entry_gateways, exit_gateways, mixnodes, standby: 0 };
        parameters.places = places;
        chain.deploy(admin.ecash.ledger(), parameters).await;

        let mut signers = Vec::new();
        for number in 0..members as usize {
            let signer = Signer::new(number, root, &internet).await;
            blocks::serve(signer.rpc_port(), chain.clone(), signer.host.link.clone()).await;
            signers.push(signer);
        }
        first_key::deal(&signers, &chain, &admin).await;
        nodes::write_reports(&signers, chain.mixnet(admin.ecash.ledger().clone()).address().as_ref(), nodes, hours);
        // The admin advances the first day's epochs, which leaves nothing to verify.
        for (signer, epoch) in signers.iter().flat_map(|signer| (0..WINDOW).map(move |epoch| (signer, epoch))) {
            Archive::at(signer.config().epochs_folder())
                .keep_audit(&Audit { epoch, ..Audit::default() })
                .await
                .unwrap();
        }
        for _ in 1..WINDOW {
            skip_epoch(&chain, &admin).await;
            assign_roles(&chain, &admin, [0; 6]).await;
        }
        signers.iter_mut().for_each(|signer| signer.host.start());
        let gateways = [Gateway::start(0, root, &internet).await, Gateway::start(1, root, &internet).await];
        let rehearsal = Self { buyers: Buyers::new(root, &chain).await, internet, admin, signers, gateways, places };
        sleep(SETTLING).await;
        // The first ticketbook of a day has costs that the others share.
        rehearsal.buy(1).await;
        // The slowest poll has begun by then.
        sleep(PART).await;
        rehearsal
    }

    /// The mean costs of the signers during `work`, or during `least` if that is longer.
    async fn costs_of(&self, least: Duration, work: impl Future<Output = ()>) -> Costs {
        let before = Costs::so_far(&self.signers, self.admin.ecash.ledger()).await;
        tokio::join!(sleep(least), Box::pin(work));
        Costs::so_far(&self.signers, self.admin.ecash.ledger()).await - before
    }

    /// The costs of one ticketbook, one payout and one ticket, as differences between equally long parts. They are measured before
    /// there are many nodes, whose costs would hide them.
    async fn sample(&self, tickets: u32) -> [Costs; 3] {
        let idle = self.part(async {}).await;
        let books = self.part(self.buy(BOOKS)).await;
        let one = self.part(self.pay_out(&self.gateways[0], 1)).await;
        let many = self.part(self.pay_out(&self.gateways[1], tickets)).await;
        let (one, many) = (one - idle, many - idle);
        // Tickets need nothing of the chain. The parts differ by the gas of two votes and by a few polls, which must not be scaled up.
        let requests = (many - one).requests();
        println!("The part with {tickets} tickets had {requests:.1} more RPC requests than that with one.");
        assert!(requests < 5.0, "tickets cause requests to the chain");
        assert!(many.fees() < 1.1 * one.fees(), "a payout's fee grows with its tickets");
        [(books - idle) / BOOKS, one, (many - one).without_chain() / (tickets - 1)]
    }

    async fn part(&self, work: impl Future<Output = ()>) -> Costs {
        self.costs_of(PART, async { tokio::time::timeout(PART, work).await.expect("the work fits into a part") }).await
    }

    async fn buy(&self, books: u32) {
        for _ in 0..books {
            self.buyers.buy_at_once().await.unwrap();
        }
    }

    /// Spends tickets at a gateway, and waits for their payout.
    async fn pay_out(&self, gateway: &Gateway, tickets: u32) {
        let paid = async || self.admin.ecash.pool().await.unwrap().tickets_paid;
        let expected = paid().await + u64::from(tickets);
        // A new gateway would have its first ticket paid at once, and the others a day later.
        *gateway.host.link.node_fault.lock() = Some((NodeFault::Down, 0));
        join_all((0..tickets).map(async |number| {
            sleep(TICKET_PAUSE * number).await;
            self.buyers.spend(gateway).await;
        }))
        .await;
        *gateway.host.link.node_fault.lock() = None;
        while paid().await != expected {
            sleep(BLOCK_TIME).await;
        }
    }

    /// Begins the second day with all nodes and a full rewarded set, and leaves the epochs to the signers.
    async fn add_nodes(&self, nodes: u32) {
        let (chain, RewardedSetParams { entry_gateways, exit_gateways, mixnodes, .. }) =
            (&self.internet.chain, self.places);
        skip_epoch(chain, &self.admin).await;
        nodes::bond_stand_ins(&self.internet, u16::try_from(nodes).unwrap() - 2).await;
        let layer = mixnodes / 3;
        assign_roles(chain, &self.admin, [exit_gateways, entry_gateways, layer, layer, layer, 0]).await;
        chain.appoint_rewarders(&self.admin).await;
        let described = format!("\nnym_api_nodes_described {nodes}\n");
        let knows_all = |signer: &Signer| signer.metrics.lock().as_ref().unwrap().render().contains(&described);
        wait_for("the signers' directories", async || self.signers.iter().all(knows_all)).await;
    }

    async fn reshare(&self) {
        self.admin.dkg.trigger_resharing().await.unwrap();
        wait_for("a new key that all signers share", async || {
            let keys = self.admin.dkg.key_generations().await.unwrap().in_service.unwrap();
            (keys.epoch_id, keys.verified_keys as usize) == (1, self.signers.len())
        })
        .await;
        // Then they hand their records over.
        sleep(SETTLING).await;
        assert!(self.signers.iter().all(|signer| signer.has_share(1) == [true; 2]), "a signer has no new share");
    }

    async fn pass_epochs(&self, hours: u32) {
        for epoch in WINDOW..WINDOW + hours {
            sleep(HOUR).await;
            for signer in &self.signers {
                let audit =
                    Archive::at(signer.config().epochs_folder()).audit(epoch).await.expect("the epoch has advanced");
                let rewarded = audit.rewards.iter().filter(|paid| !paid.operator.is_zero()).count();
                assert_eq!((rewarded, audit.findings), (self.places.rewarded_set_size().unwrap() as usize, Vec::new()));
            }
        }
    }
}

async fn wait_for(what: &str, is_there: impl AsyncFn() -> bool) {
    let deadline = system::now() + HOUR / 2;
    while !is_there().await {
        assert!(system::now() < deadline, "half an hour has passed without {what}");
        sleep(BLOCK_TIME).await;
    }
}

/// Lets the rest of the epoch pass while nothing runs.
async fn skip_epoch(chain: &Chain, admin: &QuorumContracts<SigningClient>) {
    let facts = chain.mixnet(admin.ecash.ledger().clone()).epoch_transition().await.unwrap();
    system::skip(Duration::from_secs(facts.epoch_end - facts.now));
    chain.make_block().await;
}

/// Ends an epoch in which no node had a role. In the next, so many of the first nodes have each role.
async fn assign_roles(chain: &Chain, admin: &QuorumContracts<SigningClient>, counts: [u32; 6]) {
    let (mixnet, mut node_ids) = (chain.mixnet(admin.ecash.ledger().clone()), 1..);
    let assign =
        |(role, count): (Role, u32)| RoleAssignment { role, nodes: node_ids.by_ref().take(count as usize).collect() };
    let roles = Role::IN_ORDER_OF_ASSIGNMENT.into_iter().zip(counts).map(assign).collect();
    mixnet.begin_epoch_transition().await.unwrap();
    mixnet.reconcile_epoch_events(None).await.unwrap();
    mixnet.assign_roles(roles).await.unwrap();
}
