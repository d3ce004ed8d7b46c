//! What it costs to get a client's hops (`docs/testing.md`). The contract, the descriptions and the clients' choice are real. The
//! test counts for itself, by its own books of who is hostile, who works and who has which stake.
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a failed unwrap fails the test, which then shows its output"
)]

mod network;
mod signers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use network::{Approval, HONEST_NODES, Listed, MIN_PLEDGE, Network, SATURATION};
use nym_contract_scenarios::MultiTest;
use nym_mixnet_contract::types::NodeId;
use nym_topology::{Pool, Service, Stakes, Topology};
use rand::rngs::StdRng;
use rand::seq::IteratorRandom as _;
use rand::{Rng as _, SeedableRng as _};
use signers::{LEVERS, Lever};

const LAYERS: [Service; 3] = [Service::Layer(1), Service::Layer(2), Service::Layer(3)];
/// Choices that are counted for one figure. The standard deviation of a share of 4% is then 0.14 and 0.5 points.
const ROUTES: u32 = 20_000;
const TUNNELS: u32 = 1_500;
/// The gateways that a new mixnet client tries.
const ATTEMPTS: usize = 4;
const RANDOM_GAMES: usize = 4;

/// One epoch as a client sees it, and as it really is.
struct Epoch<'a> {
    seen: Topology,
    network: &'a Network<'a>,
    approval: &'a Approval,
    down: &'a BTreeSet<NodeId>,
}

impl Epoch<'_> {
    fn pool(&self, service: Service) -> Pool<NodeId> {
        self.seen.default_pool(service).filter_map(|node| Some(node.node_id))
    }

    fn works(&self, node_id: NodeId, service: Service) -> bool {
        self.is_described(node_id, service) && !self.down.contains(&node_id)
    }

    fn is_described(&self, node_id: NodeId, service: Service) -> bool {
        self.approval.listed[&node_id] == Listed::Truly && self.network.nodes[&node_id].can_serve(service)
    }

    fn are_hostile(&self, nodes: &[NodeId]) -> bool {
        nodes.iter().all(|node_id| self.network.nodes[node_id].is_hostile)
    }

    fn warns(&self, services: &[Service]) -> bool {
        services.iter().any(|service| self.pool(*service).report().warning().is_some())
    }

    /// The share of delivered packets whose three mixnodes are hostile. A lost packet is sent again, on a new route.
    fn hostile_routes(&self, rng: &mut StdRng) -> f64 {
        let (pools, mut counts) = (LAYERS.map(|layer| self.pool(layer)), [0_u32; 2]);
        while counts[0] + counts[1] < ROUTES {
            let route = pools.each_ref().map(|pool| *pool.choose(rng).unwrap());
            if route.iter().zip(LAYERS).all(|(node_id, layer)| self.works(*node_id, layer)) {
                counts[usize::from(self.are_hostile(&route))] += 1;
            }
        }
        f64::from(counts[1]) / f64::from(ROUTES)
    }

    /// The share of new clients that get only hostile gateways for these services. Each passes over those that do not work.
    fn hostile_gateways(&self, services: &[Service], rng: &mut StdRng) -> f64 {
        let pools = Vec::from_iter(services.iter().map(|service| (*service, self.pool(*service))));
        let is_hostile = |_: &u32| {
            let mut taken = Vec::new();
            // An honest entry decides the matter.
            pools.iter().all(|(service, pool)| {
                let mut order = pool.order(rng).into_iter().copied();
                taken.push(order.find(|node_id| self.works(*node_id, *service) && !taken.contains(node_id)).unwrap());
                self.are_hostile(&taken)
            })
        };
        (0..TUNNELS).filter(is_hostile).count() as f64 / f64::from(TUNNELS)
    }

    fn used(&self, service: Service) -> BTreeSet<NodeId> {
        self.pool(service).weights().map(|(node_id, _)| *node_id).collect()
    }

    /// The promise, for one hop: the client warns exactly if all described stake that it can use is below the floor, and otherwise
    /// a stake of X gets at most X ÷ (floor − unreachable stake) of what works.
    fn check(&self, service: Service) {
        let (pool, floor) = (self.pool(service), self.network.floor(service, self.approval));
        let mut used = self.used(service);
        let mut unused = self.approval.members(self.network, service);
        if LAYERS.contains(&service) {
            unused.extend(self.approval.spare_mixnodes(self.network));
            for other in LAYERS.into_iter().filter(|layer| *layer != service).map(|layer| self.used(layer)) {
                assert!(used.is_disjoint(&other), "a node is in two layers");
                unused.retain(|node_id| !other.contains(node_id));
            }
        }
        used.retain(|node_id| self.is_described(*node_id, service));
        unused.retain(|node_id| self.is_described(*node_id, service) && !used.contains(node_id));
        let stake = |wanted: &dyn Fn(&NodeId) -> bool| self.network.stake(used.iter().copied().filter(wanted));
        let (described, report) = (stake(&|_| true), pool.report());
        assert_eq!((report.stake, report.floor), (Some(described), floor), "the client reports the real figures");
        assert_eq!(report.warning().is_some(), described < floor, "{report}");
        if described < floor {
            return assert!(unused.is_empty(), "{report}, and yet it does not use {unused:?}");
        }
        let is_forged = |(node_id, _): (&NodeId, u64)| self.approval.listed[node_id] == Listed::Shortened;
        assert!(
            service != Service::NetworkRequester || !pool.weights().any(is_forged),
            "the signers have named an exit"
        );
        let weight = |is_hostile: bool| -> u64 {
            let working = pool.weights().filter(|(node_id, _)| self.works(**node_id, service));
            working.filter(|(node_id, _)| self.are_hostile(&[**node_id]) == is_hostile).map(|(_, weight)| weight).sum()
        };
        let (hostile, unreachable) = (stake(&|id| self.are_hostile(&[*id])), stake(&|id| self.down.contains(id)));
        let (got, all) = (weight(true), weight(true) + weight(false));
        assert!(got * floor.saturating_sub(unreachable) <= hostile * all, "{report}: {hostile} NYM get {got} of {all}");
    }

    /// The probability that a packet is lost, and that none of a new client's attempts reaches a gateway.
    fn losses(&self, rng: &mut StdRng) -> [f64; 2] {
        let (pools, entries) = (LAYERS.map(|layer| self.pool(layer)), self.pool(Service::MixnetEntry));
        let lost = (0..1000).filter(|_| pools.iter().any(|pool| self.down.contains(pool.choose(rng).unwrap()))).count();
        let fails = |_: &u32| entries.order(rng).into_iter().take(ATTEMPTS).all(|node_id| self.down.contains(node_id));
        [lost as f64 / 1000.0, (0..20).filter(fails).count() as f64 / 20.0]
    }
}

fn some_down(percent: usize, rng: &mut StdRng) -> BTreeSet<NodeId> {
    (1..).take(HONEST_NODES).choose_multiple(rng, HONEST_NODES * percent / 100).into_iter().collect()
}

fn seeded() -> StdRng {
    StdRng::seed_from_u64(std::env::var("NYM_SEED").map_or(1, |seed| seed.parse().unwrap()))
}

#[test]
fn signers_with_a_twentieth_of_the_stake_get_few_routes_or_clients_warn() {
    use Lever::{DeadNodes, IgnoringFloors, Keeping, Omission, Packing, Roles, Scores, WrongRoles};
    let (mut engine, rng) = (MultiTest::default(), &mut seeded());
    let mut network = Network::new(&mut engine, rng);
    // Each hostile node is both a mixnode and a gateway, so its stake serves twice. Fifteen have that stake, and the rest fill places.
    let hostile = Vec::from_iter((0..45).map(|_| network.bond(MIN_PLEDGE, (true, true), true)));
    let share = (network.stake((1..).take(HONEST_NODES)) / 19 - 45 * MIN_PLEDGE) / 15;
    // Only then is there an earlier key rotation.
    for _ in 0..2 {
        network.next_epoch(&network.honest_approval(&BTreeSet::new(), rng), false);
    }

    let mut games = Vec::from([
        BTreeSet::from([Roles, Scores, DeadNodes, IgnoringFloors]),
        BTreeSet::from([Roles, Omission, DeadNodes]),
        BTreeSet::from([Roles, Scores, DeadNodes, Keeping]),
        BTreeSet::from([Scores, DeadNodes, Packing]),
        BTreeSet::from([Roles, Omission, IgnoringFloors]),
        BTreeSet::from([Roles, Omission, WrongRoles]),
        BTreeSet::from([Roles, Omission, Lever::OutdatedDescriptions]),
        BTreeSet::from([Roles, Scores, Lever::ShortDescriptions]),
        BTreeSet::from([Omission, Lever::TakenAddresses]),
        BTreeSet::from([Lever::ForgedExits]),
    ]);
    let count = std::env::var("NYM_SEEDS").map_or(RANDOM_GAMES, |count| count.parse().unwrap());
    let is_likely = |lever: &Lever| [Roles, Scores, Omission, DeadNodes].contains(lever);
    games.extend(
        (0..count).map(|_| {
            LEVERS.into_iter().filter(|lever| rng.gen_bool(if is_likely(lever) { 0.7 } else { 0.15 })).collect()
        }),
    );
    let (mut worst, mut silent) = ([0.0_f64; 2], BTreeMap::<Lever, u32>::new());
    for levers in games {
        hostile[..15].iter().for_each(|node_id| network.set_delegation(*node_id, share));
        let down = &some_down(5, rng);
        let approval = &signers::approval(&network, down, &levers, rng);
        for keep in [false, true].into_iter().take(1 + usize::from(levers.contains(&Keeping))) {
            hostile[..15].iter().filter(|_| keep).for_each(|node_id| network.set_delegation(*node_id, 0));
            let epoch = Epoch { seen: network.next_epoch(approval, keep), network: &network, approval, down };
            let vpn = [Service::VpnEntry, Service::VpnExit];
            let routes = (!epoch.warns(&LAYERS)).then(|| epoch.hostile_routes(rng));
            let tunnels = (!epoch.warns(&vpn)).then(|| epoch.hostile_gateways(&vpn, rng));
            println!("{levers:?}, kept: {keep}; without a warning: routes {routes:.4?}, tunnels {tunnels:.4?}");
            Service::ALL.into_iter().for_each(|service| epoch.check(service));
            worst = [worst[0].max(routes.unwrap_or(0.0)), worst[1].max(tunnels.unwrap_or(0.0))];
            levers
                .iter()
                .filter(|_| routes.and(tunnels).is_some())
                .for_each(|lever| *silent.entry(*lever).or_default() += 1);
        }
    }
    println!("at most {:.1}% of the routes and {:.1}% of the tunnels; {silent:?}", 100.0 * worst[0], 100.0 * worst[1]);
    assert!(worst.iter().all(|share| *share <= 0.06), "{worst:?}");
    // With honest signers that stake gets about 0.1% of the routes and 1% of the tunnels.
    assert!(worst.iter().all(|share| *share > 0.02), "the signers have not tried hard: {worst:?}");
    assert!([Roles, Scores, Omission, Keeping, DeadNodes].iter().all(|lever| silent.contains_key(lever)), "{silent:?}");

    // Their best levers with fewer and more nodes down, and then against floors that governance has set.
    hostile[..15].iter().for_each(|node_id| network.set_delegation(*node_id, share));
    for (percent, is_voted, limit) in [(0, false, 0.035), (20, false, 0.75), (5, true, 0.03)] {
        if is_voted {
            network.set_floors(20 * SATURATION, 90 * SATURATION);
        }
        let down = &some_down(percent, rng);
        let approval = &signers::approval(&network, down, &[Scores, DeadNodes, Packing].into(), rng);
        let epoch = Epoch { seen: network.next_epoch(approval, false), network: &network, approval, down };
        let routes = epoch.hostile_routes(rng);
        println!("{percent}% down, voted floors: {is_voted}; {:.1}% of the routes", 100.0 * routes);
        Service::ALL.into_iter().for_each(|service| epoch.check(service));
        assert!(!epoch.warns(&Service::ALL) && routes <= limit);
    }
}

#[test]
fn honest_networks_share_out_by_stake_and_lose_no_more_than_an_even_choice() {
    let (mut engine, rng) = (MultiTest::default(), &mut seeded());
    let mut network = Network::new(&mut engine, rng);
    let evenly = |seen: &Topology| Topology { stakes: Arc::new(Stakes::even()), ..seen.clone() };

    // On ordinary days the layers are those of the draw, whether or not the list still has the nodes that are down.
    for (percent, listed) in [(0, Listed::Truly), (5, Listed::Truly), (5, Listed::Omitted), (20, Listed::Truly)] {
        let down = &some_down(percent, rng);
        let mut approval = network.honest_approval(down, rng);
        approval.listed.extend(down.iter().map(|node_id| (*node_id, listed)));
        let epoch = Epoch { seen: network.next_epoch(&approval, false), network: &network, approval: &approval, down };
        assert!(!epoch.warns(&Service::ALL));
        for layer in LAYERS {
            assert_eq!(epoch.used(layer), BTreeSet::from_iter(approval.members(&network, layer)), "{percent}% down");
        }
    }

    // 30% of the nodes are down, and the signers know it.
    let down = &some_down(30, rng);
    let approval = &network.honest_approval(down, rng);
    let epoch = Epoch { seen: network.next_epoch(approval, false), network: &network, approval, down };
    assert!(!epoch.warns(&Service::ALL));
    assert_eq!(epoch.losses(rng), [0.0; 2]);

    // They fail during the epoch.
    let approval = &network.honest_approval(&BTreeSet::new(), rng);
    let (seen, mut sums) = (network.next_epoch(approval, false), [[0.0; 2]; 2]);
    for _ in 0..50 {
        let down = &some_down(30, rng);
        for (sum, seen) in sums.iter_mut().zip([seen.clone(), evenly(&seen)]) {
            let losses = Epoch { seen, network: &network, approval, down }.losses(rng);
            *sum = [sum[0] + losses[0] / 50.0, sum[1] + losses[1] / 50.0];
        }
    }
    let [by_stake, even] = sums;
    println!("lost packets and failed starts: {by_stake:.3?} by stake, {even:.3?} evenly");
    assert!(even[0] > 0.6 && by_stake[0] < even[0] + 0.015 && by_stake[1] < even[1] + 0.015);

    for _ in 0..500 {
        network.bond(MIN_PLEDGE, (false, true), true);
    }
    let down = &BTreeSet::new();
    let approval = &network.honest_approval(down, rng);
    let epoch = Epoch { seen: network.next_epoch(approval, false), network: &network, approval, down };
    for service in Service::ALL {
        let expected = approval.members(&network, service).into_iter().map(|id| (id, network.nodes[&id].stake()));
        let pool = epoch.pool(service);
        assert_eq!(BTreeMap::from_iter(pool.weights().map(|(id, weight)| (*id, weight))), expected.collect());
    }
    assert!(network.nodes.values().any(|node| node.pledge > 2 * SATURATION), "no stake was capped");
    let by_stake = epoch.hostile_gateways(&[Service::MixnetEntry], rng);
    let even = Epoch { seen: evenly(&epoch.seen), ..epoch }.hostile_gateways(&[Service::MixnetEntry], rng);
    println!(
        "500 bonds of 100 NYM get {:.2}% of the entries, and {:.0}% of an even choice",
        100.0 * by_stake,
        100.0 * even
    );
    assert!(by_stake < 0.01 && even > 0.4);
}
