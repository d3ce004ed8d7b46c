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
mod holding;
mod host;
mod losses;
mod observers;
mod refusals;
mod rehearsal;
mod schedule;
mod senders;
mod servers;
mod trials;
mod world;

use std::cell::RefCell;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use schedule::{Action, Attack, Betrayal, DAY, Fault, Field, NodeFault, Schedule, Target};
use tracing_subscriber::fmt::format::Writer;
use trials::{Trial, Trials, require};

use crate::system::{self, Moment, child};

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

/// The events of a run. If it fails, also the promise that it breaks.
fn run(schedule: &Schedule, worker: Option<usize>) -> (String, Option<String>) {
    let mut command = child("quorum::one_schedule");
    command.env("NYM_SCHEDULE", serde_json::to_string(schedule).unwrap());
    let output = command.envs(worker.map(|index| ("NYM_WORKER", index.to_string()))).output().unwrap();
    // On a slow machine the test harness adds a line of its own.
    let notice = "test quorum::one_schedule has been running for over 60 seconds\n";
    let events = String::from_utf8(output.stdout).unwrap().replace(notice, "");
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

fn trials(events: &str) -> Trials {
    let counts = events.rsplit_once("passed: ").and_then(|(_, rest)| rest.lines().next());
    counts.map(|counts| serde_json::from_str(counts).unwrap()).unwrap_or_default()
}

/// Fails unless the run keeps all promises, stays within the threat model, and has the `required` trials. Returns its events.
fn check(schedule: Schedule, required: &[Trial]) -> String {
    let (events, failure) = run(&schedule, None);
    println!("{events}");
    if let Some(promise) = failure {
        panic!("{}", report(schedule, &promise));
    }
    require(&trials(&events), required.iter().chain([&Trial::RunsWithinModel]).map(|trial| (*trial, 1)));
    events
}

#[test]
fn three_members_keep_their_promises_and_a_seed_gives_the_same_events() {
    let [first, again] = [(); 2].map(|()| check(Schedule::random(1, 4), &[Trial::ServedTickets]));
    assert_eq!(first, again);
}

#[test]
fn four_members_keep_their_promises_with_a_dishonest_one() {
    let fault = |signer, fault, seconds| Action::Fault { target: Target::Signer(signer), fault, seconds };
    let cheat = Action::CheatAsProvider { signers: 255 };
    let steps = [
        (0, Action::CheatAsBuyer { signers: 255 }),
        (0, Action::Spend { gateway: 0 }),
        (10, fault(3, Fault::Kill, 150)),
        // A key without all four would tolerate no dishonest member.
        (170, Action::Reshare),
        (200, fault(2, Fault::ClockJump(30 * 86_400), 130)),
        (0, cheat),
        (140, cheat),
        (0, Action::Attack(Attack::RaceForDeposit)),
        (0, Action::Attack(Attack::RaceForPayout)),
        (0, Action::Attack(Attack::SpendTwice { seconds: 2 })),
    ];
    let required = [
        Trial::RunsWithDishonest,
        Trial::SecondRequests,
        Trial::SecondPayouts,
        Trial::Ceremonies,
        Trial::OutgoingSharesWithClockAhead,
        Trial::ServedTickets,
        Trial::Alerts,
    ];
    check(Schedule { members: 4, dishonest: 1, ..Schedule::fixed(steps) }, &required);
}

#[test]
fn tickets_are_paid_after_two_of_four_members_are_gone_for_good() {
    let [first, second] =
        [0, 1].map(|signer| Action::ChangeMembers { joins: true, leaver: Some(signer), is_dead: true, reshares: true });
    let (spend, cheat) = (Action::Spend { gateway: 0 }, Action::CheatAsBuyer { signers: 255 });
    let outage = Action::Fault { target: Target::Signer(2), fault: Fault::Kill, seconds: 150 };
    let night = Action::Night { seconds: 2 * DAY };
    let steps = [(0, cheat), (10, first), (200, outage), (160, spend), (30, night), (0, second), (200, spend)];
    let required = [Trial::SecondDeaths, Trial::AlertsOfNewcomers, Trial::ServedTickets, Trial::SecondRequests];
    check(Schedule { members: 4, ..Schedule::fixed(steps) }, &required);
}

#[test]
fn a_gateways_income_includes_a_payout_that_has_waited_for_days() {
    let spend = Action::Spend { gateway: 0 };
    // The pause begins when the payout is proposed, and two signers cannot vote yet.
    let [first, second] = [0, 1].map(|signer| {
        (0, Action::Fault { target: Target::Signer(signer), fault: Fault::Node(NodeFault::Down), seconds: 30 })
    });
    let (pause, night) = (Action::PausePayouts { seconds: 2 * DAY }, Action::Night { seconds: DAY });
    let steps = [first, second, (0, spend), (20, pause), (240, night), (130, spend), (0, night)];
    check(Schedule::fixed(steps), &[Trial::ServedTickets, Trial::DelayedPayouts]);
}

#[test]
fn gateways_without_funds_are_paid_although_senders_lie_or_die_and_few_races_are_lost() {
    let night = (120, Action::Night { seconds: DAY });
    let day = [0, 1].map(|gateway| (60, Action::Spend { gateway }));
    let mut steps = vec![
        (0, Action::SpendAndBetray { gateway: 0, betrayal: Betrayal::Lies }),
        (0, Action::SpendAndBetray { gateway: 1, betrayal: Betrayal::Dies }),
    ];
    for _ in 0..3 {
        steps.push(night);
        steps.extend(day);
    }
    let events = check(Schedule { members: 4, ..Schedule::fixed(steps) }, &[Trial::LyingSenders]);
    require(&trials(&events), [(Trial::Payouts, 8)]);
    checkers::require_few_lost_races(&trials(&events));
}

#[test]
fn records_outlast_a_power_cut_at_any_moment() {
    let cheat = Action::CheatAsBuyer { signers: 0b011 };
    let (target, fault) = (Target::Signer(0), Fault::PowerCut);
    let spend = Action::Spend { gateway: 0 };
    // The checker looks at the records before and after the first cut.
    let mut steps = vec![(0, spend), (130, Action::Fault { target, fault, seconds: 0 }), (120, spend)];
    for (moment, nth, target) in
        [(Moment::Write, 3, target), (Moment::Synchronised, 1, target), (Moment::Request, 1, Target::Gateway(1))]
    {
        let cut = Action::FaultAt { moment, nth, target, fault, seconds: 0 };
        steps.extend([(10, cheat), (0, Action::Spend { gateway: 1 }), (0, cut)]);
    }
    check(Schedule::fixed(steps), &[Trial::FaultsAtMoments, Trial::SecondRequests, Trial::ServedTickets]);
}

#[test]
fn a_gateway_is_paid_after_its_clock_was_ahead_at_a_payout() {
    let jump = Action::Fault { target: Target::Gateway(0), fault: Fault::ClockJump(30 * 86_400), seconds: DAY + 200 };
    let [first, second] = [0, 90].map(|seconds| (seconds, Action::Spend { gateway: 0 }));
    let steps = [first, second, (20, jump), (1, Action::Night { seconds: DAY }), (300, Action::Spend { gateway: 1 })];
    check(Schedule::fixed(steps), &[Trial::ServedTickets]);
}

#[test]
fn a_restored_signer_signs_no_deposit_twice_even_beside_a_lagging_node() {
    let lag = Action::Fault { target: Target::Signer(0), fault: Fault::Node(NodeFault::Lagging(29)), seconds: 20 };
    let restore = Action::Restore { signer: 0, age: 0, loses_share_backup: false };
    let cheat = Action::CheatAsBuyer { signers: 0b011 };
    for fault in [vec![(100, restore)], vec![(100, lag), (0, restore)]] {
        let steps = [vec![(120, cheat)], fault, vec![(60, cheat)]].concat();
        check(Schedule::fixed(steps), &[Trial::Restores, Trial::SecondRequests]);
    }
}

#[test]
fn the_adversary_gains_nothing_by_asking_again_racing_spending_twice_or_lying() {
    let again = [0, 90, 90].map(|seconds| (seconds, Action::CheatAsProvider { signers: 255 }));
    let [together, apart] = [0, 2].map(|seconds| Attack::SpendTwice { seconds });
    let attacks = [Attack::RaceForDeposit, Attack::RaceForPayout, together, apart];
    let attacks = attacks.into_iter().chain(Field::ALL.map(Attack::Falsify)).map(|attack| (0, Action::Attack(attack)));
    let required = [
        Trial::SecondPayouts,
        Trial::RacedRequests,
        Trial::RacedPayouts,
        Trial::DoubleSpends,
        Trial::ServedTickets,
        Trial::FalseRequests,
        Trial::FalsePayouts,
    ];
    check(Schedule::fixed(again.into_iter().chain(attacks)), &required);
}

#[test]
fn tickets_votes_and_used_deposits_are_remembered_after_twenty_days() {
    let work = [(0, Action::CheatAsBuyer { signers: 255 }), (0, Action::Spend { gateway: 0 })];
    let nights = [(130, 12), (60, 8)].map(|(pause, days)| (pause, Action::Night { seconds: days * DAY }));
    let required = [Trial::OldTickets, Trial::OldVotes, Trial::SecondRequests, Trial::Epochs];
    check(Schedule::fixed([work, nights].concat()), &required);
}

#[test]
fn a_ticket_is_paid_although_two_signers_were_away_when_it_was_served() {
    let [first, second] =
        [0, 1].map(|signer| (0, Action::Fault { target: Target::Signer(signer), fault: Fault::Kill, seconds: 150 }));
    let steps = [first, second, (5, Action::Spend { gateway: 0 }), (200, Action::OrderAtProxy)];
    check(Schedule::fixed(steps), &[Trial::ServedTickets, Trial::Orders]);
}

/// `NYM_SEEDS` months from `NYM_SEED` on, one on each processor. The first failure is shrunk. A run of `MIN_MONTHS` or more must put each
/// promise to the test often enough.
#[test]
#[ignore = "simulates many months: scripts/test --all"]
fn many_months() {
    const MIN_MONTHS: u64 = 8;
    let totals = Mutex::new(Trials::new());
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
            for (trial, count) in trials(&events) {
                *totals.lock().unwrap().entry(trial).or_default() += count;
            }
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
    let (totals, months) = (totals.into_inner().unwrap(), end - first);
    println!("{months} months: {totals:?}");
    if months >= MIN_MONTHS {
        require(&totals, trials::of_months(months));
        checkers::require_few_lost_races(&totals);
    }
}
