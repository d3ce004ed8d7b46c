//! Who can tell a buyer's account (`docs/testing.md`). Real wallets with default settings buy from real signers. The test records
//! what each sends and when, reads the chain, and lets observers guess by the part that they could see.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures::future::BoxFuture;
use nym_ecash::SecretKeyUser;
use nym_io::runtime::{SimulatedListener, SimulatedStream, SimulatedUdpSocket, Simulator, set_simulator, simulator};
use nym_net::Route;
use nym_ticketbooks::{COMMON_TYPE, Store, Wallet};
use nyxd_client::{QueryClient, SigningClient};
use parking_lot::Mutex;
use rand::rngs::OsRng;
use rand::seq::SliceRandom as _;
use tokio::time::sleep;

use super::chain::{Account, FIRST_RPC_PORT, FUNDS};
use super::host::{Host, Program};
use super::schedule::Schedule;
use super::world::World;
use super::{setting, simulate};
use crate::system::{START, child, now};

/// Buyers who begin one after another. Observers are told the groups, so chance names one in eight.
const GROUP: usize = 8;
const WINDOW: Duration = Duration::from_secs(30 * 60);

/// One buyer's purchase. Times are seconds.
#[derive(Clone, Debug, Default)]
struct Trace {
    /// All its requests.
    requests: Vec<f64>,
    /// Its first request for a signature.
    collection: Option<f64>,
    first_use: Option<f64>,
    deposit: f64,
    /// The numbers in its transaction, by name.
    fields: BTreeMap<&'static str, f64>,
}

/// Notes what leaves a buyer's machine.
struct Tap {
    link: Arc<dyn Simulator>,
    trace: Arc<Mutex<Trace>>,
}

impl Simulator for Tap {
    fn system_time(&self) -> SystemTime {
        self.link.system_time()
    }

    fn bind(&self, address: SocketAddr) -> io::Result<Box<dyn SimulatedListener>> {
        self.link.bind(address)
    }

    fn bind_udp(self: Arc<Self>, address: SocketAddr) -> io::Result<Box<dyn SimulatedUdpSocket>> {
        self.link.clone().bind_udp(address)
    }

    fn connect(self: Arc<Self>, address: SocketAddr) -> BoxFuture<'static, io::Result<Box<dyn SimulatedStream>>> {
        self.trace.lock().requests.push(now().as_secs_f64());
        self.link.clone().connect(address)
    }

    fn request(self: Arc<Self>, request: reqwest::Request) -> BoxFuture<'static, reqwest::Response> {
        let mut trace = self.trace.lock();
        trace.requests.push(now().as_secs_f64());
        if request.url().path().contains("blind-sign") {
            trace.collection.get_or_insert(now().as_secs_f64());
        }
        self.link.clone().request(request)
    }
}

impl Trace {
    fn start(&self) -> f64 {
        self.requests[0]
    }

    /// The same purchase without one of its three delays. The later steps move up.
    fn without_delay(&self, number: usize) -> Self {
        let steps = [self.start(), self.deposit, self.collection.unwrap(), self.first_use.unwrap()];
        let (from, to) = (steps[number], steps[number + 1]);
        let moved = |time: f64| if time >= to - 1.0 { time - (to - from) + 2.0 } else { time };
        Self {
            requests: self.requests.iter().copied().map(moved).collect(),
            collection: self.collection.map(moved),
            first_use: self.first_use.map(moved),
            deposit: moved(self.deposit),
            fields: self.fields.clone(),
        }
    }
}

/// The buyers for whom two orders agree. Ties are drawn.
fn by_order(group: &[Trace], one: impl Fn(&Trace) -> f64, other: impl Fn(&Trace) -> f64) -> usize {
    let order = |key: &dyn Fn(&Trace) -> f64| {
        let mut buyers = Vec::from_iter(0..group.len());
        buyers.shuffle(&mut OsRng);
        buyers.sort_by(|a, b| key(&group[*a]).total_cmp(&key(&group[*b])));
        buyers
    };
    order(&one).into_iter().zip(order(&other)).filter(|(a, b)| a == b).count()
}

/// The buyers whose own event is the closest to `moment`. `distance` is negative for an event on the wrong side of it.
fn by_closeness(group: &[Trace], moment: impl Fn(&Trace) -> f64, distance: impl Fn(&Trace, f64) -> f64) -> usize {
    let is_named = |buyer: &usize| {
        let mut distances = Vec::from_iter(group.iter().map(|one| distance(one, moment(&group[*buyer]))).enumerate());
        distances.shuffle(&mut OsRng);
        let closest = distances.into_iter().filter(|(_, at)| *at >= 0.0).min_by(|a, b| a.1.total_cmp(&b.1));
        closest.is_some_and(|(guess, _)| guess == *buyer)
    };
    (0..group.len()).filter(is_named).count()
}

/// The accounts that each observer names in one group.
fn guesses(group: &[Trace]) -> BTreeMap<String, usize> {
    let deposit = |one: &Trace| one.deposit;
    let collection = |one: &Trace| one.collection.unwrap();
    let first_use = |one: &Trace| one.first_use.unwrap();
    // A block's time has whole seconds.
    let last_before = |one: &Trace, at: f64| {
        one.requests.iter().rfind(|time| **time <= at + 1.0).map_or(-1.0, |time| at + 1.0 - time)
    };
    let first_after =
        |one: &Trace, at: f64| one.requests.iter().find(|time| **time >= at).map_or(-1.0, |time| time - at);
    let guesses = [
        ("the first hop, by the order of first contacts", by_order(group, Trace::start, deposit)),
        ("the first hop, by who sent last before a deposit", by_closeness(group, deposit, last_before)),
        ("the first hop, by who sends first after a deposit", by_closeness(group, deposit, first_after)),
        ("the exit, by the order of first uses", by_order(group, first_use, deposit)),
        ("the exit, by the last deposit", by_closeness(group, first_use, |one, at| at - one.deposit)),
        ("a signer that is the exit, by the order", by_order(group, first_use, collection)),
        (
            "a signer that is the exit, by the last request",
            by_closeness(group, first_use, |one, at| at - collection(one)),
        ),
    ];
    let by_field = |name: &&str| {
        (format!("the first hop, by the deposit's {name}"), by_order(group, Trace::start, |one| one.fields[name]))
    };
    let guesses = guesses.into_iter().map(|(observer, right)| (observer.to_owned(), right));
    guesses.chain(group[0].fields.keys().map(by_field)).collect()
}

/// The best observer, with its share of the accounts.
fn best_observer(traces: &[Trace], title: &str) -> (String, f64) {
    let mut totals = BTreeMap::<String, usize>::new();
    for (observer, right) in traces.chunks(GROUP).flat_map(guesses) {
        *totals.entry(observer).or_default() += right;
    }
    println!("{title}: {totals:#?} of {}", traces.len());
    let (observer, right) = totals.into_iter().max_by_key(|(_, right)| *right).unwrap();
    (observer, right as f64 / traces.len() as f64)
}

/// A user's machine, which buys one ticketbook after `delay`.
fn buyer(world: &World, number: usize, account: &Account, delay: Duration, trace: &Arc<Mutex<Trace>>) -> Host {
    let (file, network) = (world.root.join(format!("buyer-{number}.db")), world.internet.chain.network(FIRST_RPC_PORT));
    let (key, trace) = (account.key.clone(), trace.clone());
    let program: Program = Arc::new(move || {
        let (file, network, key, trace) = (file.clone(), network.clone(), key.clone(), trace.clone());
        Box::pin(async move {
            set_simulator(Some(Arc::new(Tap { link: simulator().unwrap(), trace: trace.clone() })));
            sleep(delay).await;
            let wallet = Wallet::new(Store::open(&file).await.unwrap(), network, &Route::direct());
            let buyer = wallet.buyer_on(SigningClient::new(wallet.chain().unwrap(), key)).unwrap();
            buyer.buy(&SecretKeyUser::random(&mut OsRng), COMMON_TYPE, 1, &mut drop).await.unwrap();
            let today = wallet.today().await.unwrap();
            assert_eq!(wallet.store.tickets_left(COMMON_TYPE, today).await.unwrap(), 50);
            trace.lock().first_use = Some(now().as_secs_f64());
            Ok(())
        })
    });
    let mut host = Host::new(format!("buyer {number}"), &world.internet, program);
    host.start();
    host
}

/// Adds what anybody can read. Each account must have sent one transaction.
async fn read_chain(
    chain: &QueryClient,
    heights: impl Iterator<Item = u64>,
    accounts: &[Account],
    traces: &mut [Trace],
) {
    for height in heights {
        let block = chain.block(Some(height)).await.unwrap().block;
        for bytes in &block.data {
            let cosmrs::Tx { body, auth_info, .. } = cosmrs::Tx::from_bytes(bytes).unwrap();
            let signer = &auth_info.signer_infos[0];
            let key = signer.public_key.as_ref().and_then(cosmrs::tx::SignerPublicKey::single).unwrap();
            let sender = key.account_id("n").unwrap();
            let Some(buyer) = accounts.iter().position(|account| *account.key.address() == sender) else { continue };
            assert!(traces[buyer].fields.is_empty(), "buyer {buyer} has paid twice");
            let timeout = body.timeout_height.value() as f64;
            traces[buyer].deposit = (block.header.time.unix_timestamp() - START.cast_signed()) as f64;
            traces[buyer].fields = BTreeMap::from([
                ("timeout", timeout),
                ("timeout from its block", timeout - height as f64),
                ("gas limit", auth_info.fee.gas_limit as f64),
                ("fee", auth_info.fee.amount.iter().map(|coin| coin.amount as f64).sum()),
                ("sequence", signer.sequence as f64),
                ("memo", body.memo.bytes().map(f64::from).sum()),
                ("length", bytes.len() as f64),
            ]);
        }
    }
    assert!(traces.iter().all(|trace| !trace.fields.is_empty()), "a buyer has no deposit");
}

async fn observe(seed: u64, root: &Path, count: usize, gap: Duration) -> Vec<Trace> {
    let world = World::found(&Schedule { seed, ..Schedule::fixed([]) }, root).await;
    let chain = &world.internet.chain;
    let accounts = Vec::from_iter((0..count).map(|_| Account::new()));
    for account in &accounts {
        chain.set_balance(account, FUNDS).await;
    }
    let traces = Vec::from_iter((0..count).map(|_| Arc::<Mutex<Trace>>::default()));
    let (first_height, delay) = (chain.height(), |number: usize| gap * u32::try_from(number % GROUP).unwrap());
    let _hosts = Vec::from_iter((0..count).map(|n| buyer(&world, n, &accounts[n], delay(n), &traces[n])));
    sleep(delay(GROUP - 1) + WINDOW + Duration::from_secs(60)).await;
    let mut traces = Vec::from_iter(traces.iter().map(|trace| trace.lock().clone()));
    assert!(traces.iter().all(|trace| trace.first_use.is_some()), "a purchase outlasts its window");
    read_chain(world.admin.ecash.ledger().queries(), first_height..=chain.height(), &accounts, &mut traces).await;
    traces
}

#[test]
#[ignore = "the other test starts it"]
fn one_crowd() {
    let (seed, count) = (setting("NYM_SEED").unwrap_or(1), setting("NYM_BUYERS").unwrap_or(200));
    let gap = Duration::from_secs(setting("NYM_GAP").unwrap_or(10));
    simulate(seed, async move |root| {
        let traces = Box::pin(observe(seed, root, count.try_into().unwrap(), gap)).await;
        let chance = 1.0 / GROUP as f64;
        // Four standard deviations, because the best of many observers counts.
        let limit = chance + 4.0 * (chance / traces.len() as f64).sqrt();
        let (observer, share) = best_observer(&traces, "as bought");
        assert!(share <= limit, "{observer} names {share} of the accounts");
        for delay in 0..3 {
            let traces = Vec::from_iter(traces.iter().map(|trace| trace.without_delay(delay)));
            let (_, share) = best_observer(&traces, &format!("without delay {}", delay + 1));
            assert!(share > limit, "no observer needs delay {}", delay + 1);
        }
    });
}

#[test]
#[ignore = "takes minutes"]
fn no_observer_beats_chance_among_two_hundred_buyers() {
    assert!(child("quorum::observers::one_crowd").status().unwrap().success());
}
