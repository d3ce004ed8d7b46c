//! The whole path of money under random faults: the chain with its contracts, signers, gateways, a credential proxy, buyers and an
//! adversary (`docs/testing.md`).
//!
//! `NYM_SEED` and `NYM_DAYS` choose a schedule, or `NYM_SCHEDULE` holds one as a failed run has printed it. `RUST_LOG` shows the logs.
#![cfg(target_os = "linux")]
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a failed unwrap fails the test, which then shows its output"
)]

macro_rules! event {
    ($($words:tt)*) => {{
        let words = format!($($words)*);
        println!("event {}: {words}", $crate::quorum::time());
    }};
}

mod adversary;
mod alerts;
mod buyers;
mod chain;
mod checkers;
mod faults;
mod first_key;
mod host;
mod rehearsal;
mod schedule;
mod servers;
mod world;

use std::cell::RefCell;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use schedule::{Action, DAY, Fault, NodeFault, Schedule, Target};
use tracing_subscriber::fmt::format::Writer;

use crate::system;

thread_local! {
    /// The host that this thread logs for.
    static NAME: RefCell<String> = const { RefCell::new(String::new()) };
}

/// The true time, as days and seconds.
fn time() -> String {
    let now = system::now();
    format!("{}d{:09.3}", now.as_secs() / DAY, now.as_secs_f64() % 86_400.0)
}

fn setting(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().unwrap())
}

/// A simulation takes its process over, so the tests below start this one in a child.
#[test]
#[ignore = "the other tests start it"]
fn one_schedule() {
    let given = std::env::var("NYM_SCHEDULE").ok().map(|text| serde_json::from_str(&text).unwrap());
    let schedule =
        given.unwrap_or_else(|| Schedule::random(setting("NYM_SEED").unwrap_or(1), setting("NYM_DAYS").unwrap_or(30)));
    println!("NYM_SCHEDULE='{}'", serde_json::to_string(&schedule).unwrap());
    simulate(schedule.seed, async move |root| Box::pin(world::World::run(&schedule, root)).await);
}

/// Runs `main` on the first simulated thread with a scratch folder, and ends the process.
fn simulate(seed: u64, main: impl AsyncFnOnce(&Path) + Send + 'static) {
    let stamp: fn(&mut Writer<'_>) -> std::fmt::Result =
        |line| write!(line, "{} {}", time(), NAME.try_with(|name| name.borrow().clone()).unwrap_or_default());
    let filter = tracing_subscriber::EnvFilter::try_from_default_env().unwrap_or_else(|_| "off".into());
    tracing_subscriber::fmt().with_env_filter(filter).with_timer(stamp).with_ansi(false).init();
    let root = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap().keep();
    let folder = root.clone();
    // A panic on any thread is a failure, also one that a program would survive.
    std::panic::set_hook(Box::new(move |panic| {
        println!("failed {}: {}\n{}", time(), panic.payload_as_str().unwrap_or_default(), panic.location().unwrap());
        let _may_be_in_use = std::fs::remove_dir_all(&folder);
        std::process::exit(1);
    }));
    // A new thread has drawn no random numbers yet.
    let simulation = std::thread::Builder::new().stack_size(64 << 20).spawn(move || {
        system::enter(seed, setting("NYM_WORKER").map(|index| index.try_into().unwrap()));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        tokio::task::LocalSet::new().block_on(&runtime, async {
            main(&root).await;
            std::fs::remove_dir_all(&root).unwrap();
            std::process::exit(0);
        });
    });
    simulation.unwrap().join().unwrap();
}

fn child(test: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args([test, "--exact", "--ignored", "--nocapture"]).env_remove("RUST_LOG");
    command
}

/// The events of a run. If it fails, also the promise that it breaks.
fn run(schedule: &Schedule, worker: Option<usize>) -> (String, Option<String>) {
    let mut command = child("quorum::one_schedule");
    command.env("NYM_SCHEDULE", serde_json::to_string(schedule).unwrap());
    let output = command.envs(worker.map(|index| ("NYM_WORKER", index.to_string()))).output().unwrap();
    let events = String::from_utf8(output.stdout).unwrap();
    let promise = events.split("\nfailed ").nth(1).and_then(|failure| failure.split([':', '\n']).nth(1));
    let failure = (!output.status.success())
        .then(|| promise.map_or_else(|| output.status.to_string(), |promise| promise.trim().to_owned()));
    (events, failure)
}

/// Shrinks a schedule that has failed, for as long as it breaks the same promise, and runs the result again.
fn report(schedule: Schedule, promise: &str) -> String {
    let seed = schedule.seed;
    let shrunk = schedule.shrink(|shorter| run(shorter, None).1.as_deref() == Some(promise));
    format!("seed {seed} breaks a promise: {promise}\n{}", run(&shrunk, None).0)
}

fn check(schedule: Schedule) -> String {
    let (events, failure) = run(&schedule, None);
    if let Some(promise) = failure {
        println!("{events}");
        panic!("{}", report(schedule, &promise));
    }
    events
}

#[test]
fn three_members_keep_their_promises_and_a_seed_gives_the_same_events() {
    let [first, again] = [(); 2].map(|()| check(Schedule::random(1, 4)));
    assert!(first.contains("passed: ") && !first.contains(" 0 paid"), "{first}");
    assert_eq!(first, again);
}

#[test]
fn four_members_keep_their_promises() {
    let mut schedule = Schedule::random(2, 8);
    let outage = Action::Fault { target: Target::Signer(3), fault: Fault::Kill, seconds: 240 };
    let work = [(0, Action::Spend { gateway: 0 }), (0, Action::CheatAsBuyer { signers: 255 })];
    schedule.steps.splice(..0, work.into_iter().chain([(10, outage), (260, Action::Reshare)]));
    let events = check(schedule);
    let counts = events.split("passed: ").nth(1).unwrap();
    assert!(!format!(" {counts}").contains(" 0 "), "a checker has had nothing to check: {counts}");
}

#[test]
fn a_gateway_is_paid_after_its_clock_was_ahead_at_a_payout() {
    let jump = Action::Fault { target: Target::Gateway(0), fault: Fault::ClockJump(30 * 86_400), seconds: DAY + 200 };
    let [first, second] = [0, 90].map(|seconds| (seconds, Action::Spend { gateway: 0 }));
    let steps =
        vec![first, second, (20, jump), (1, Action::Night { seconds: DAY }), (300, Action::Spend { gateway: 1 })];
    check(Schedule { steps, ..Schedule::random(1, 4) });
}

#[test]
fn a_signer_that_is_restored_beside_a_lagging_node_signs_no_deposit_twice() {
    let lag = Action::Fault { target: Target::Signer(0), fault: Fault::Node(NodeFault::Lagging(29)), seconds: 20 };
    let restore = Action::Restore { signer: 0, age: 0, loses_share_backup: false };
    let cheat = Action::CheatAsBuyer { signers: 0b011 };
    let steps = vec![(120, cheat), (45, lag), (0, restore), (60, cheat)];
    check(Schedule { steps, ..Schedule::random(1, 4) });
}

/// `NYM_SEEDS` months from `NYM_SEED` on, one on each processor. The first failure is shrunk.
#[test]
#[ignore = "simulates many months: scripts/test --all"]
fn many_months() {
    let (first, failures) = (setting("NYM_SEED").unwrap_or(1), Mutex::new(Vec::new()));
    let (next, end) = (AtomicU64::new(first), first + setting("NYM_SEEDS").unwrap_or(200));
    let work = |worker: usize| {
        while let seed = next.fetch_add(1, Ordering::Relaxed)
            && seed < end
        {
            let schedule = Schedule::random(seed, 30);
            let (events, failure) = run(&schedule, Some(worker));
            let result =
                events.rfind("\nfailed ").or(events.rfind("passed: ")).map_or("", |start| events[start..].trim());
            println!("seed {seed}, {} members, {} dishonest: {result}", schedule.members, schedule.dishonest);
            failures.lock().unwrap().extend(failure.map(|promise| (schedule, promise)));
        }
    };
    std::thread::scope(|scope| {
        for worker in 0..std::thread::available_parallelism().unwrap().get() {
            scope.spawn(move || work(worker));
        }
    });
    if let Some((schedule, promise)) = failures.into_inner().unwrap().into_iter().next() {
        panic!("{}", report(schedule, &promise));
    }
}
