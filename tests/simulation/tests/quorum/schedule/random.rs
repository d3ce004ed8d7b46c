//! Drawing a schedule from a seed.

use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::{Action, Attack, DAY, Fault, Field, NodeFault, Place, Schedule, Target};
use crate::system::Moment;

/// Days are skipped in steps of about this length, with an episode of work and faults between them.
const DAYS_PER_EPISODE: u64 = 4;
/// Faults are of the kinds below this number. The others lead to a key generation, which is most of a run's time.
const FAULTS: u32 = 9;
const TROUBLES: u32 = 14;
/// Seconds from one step to the next.
const PAUSES: [u64; 8] = [0, 0, 1, 5, 10, 10, 20, 45];
/// Seconds that a fault lasts. The longest outlasts its episode.
const DURATIONS: [u64; 6] = [5, 40, 150, 450, 450, DAY];
const CLOCK_JUMPS: [i64; 6] = [-30 * 86_400, -86_400, -3600, 86_400, 30 * 86_400, 30 * 86_400];

/// The members of a month, the dishonest ones, and its planned losses, by the last digit of its seed. So each run of ten months has
/// the most that the promises allow for three and four members.
const QUORUMS: [(usize, usize, usize); 9] =
    [(3, 0, 0), (4, 1, 0), (3, 0, 1), (4, 0, 2), (3, 0, 0), (4, 1, 0), (3, 0, 1), (4, 0, 2), (4, 0, 1)];
/// For the digit 0, in turn. Only these can have a loss beside a dishonest member.
const LARGE_QUORUMS: [(usize, usize, usize); 4] = [(7, 2, 0), (7, 1, 1), (7, 0, 3), (7, 1, 1)];

type Steps = Vec<(u64, Action)>;

impl Schedule {
    pub fn random(seed: u64, days: u64) -> Self {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let (members, dishonest, losses) = match usize::try_from(seed % 40).unwrap() {
            turn if turn % 10 == 0 => LARGE_QUORUMS[turn / 10],
            turn => QUORUMS[turn % 10 - 1],
        };
        // A month in which a few kinds of trouble are frequent finds pairs of them sooner than one with a little of each.
        let faults: Vec<u32> = (0..3).map(|_| rng.gen_range(0..FAULTS)).collect();
        let changes: Vec<u32> = (0..2).map(|_| rng.gen_range(FAULTS..TROUBLES)).collect();
        // In a month, four episodes have faults, and the others only work. Two of the four have key generations too, unless losses bring them.
        let count = usize::try_from(days.div_ceil(DAYS_PER_EPISODE)).unwrap();
        let mut episodes: Vec<usize> = (0..count)
            .map(|episode| if episode / 4 + losses < 2 { [3, 2, 0, 0] } else { [2, 2, 0, 0] }[episode % 4])
            .collect();
        episodes.shuffle(rng);
        let losses = plan_losses(&Vec::from_iter(dishonest..members), losses, count, rng);

        let mut steps = Vec::new();
        for (episode, kinds) in episodes.into_iter().enumerate() {
            steps.extend(business(rng));
            for (_, loss) in losses.iter().filter(|(planned, _)| *planned == episode) {
                // The adversary tries again what the lost records would have stopped, and tickets are spent in the days after.
                let [buyer, provider] = cheats(rng);
                steps.extend([(0, buyer), (0, provider), (40, *loss), (30, buyer), (0, provider)]);
                steps.extend([(200, Action::Spend { gateway: 0 })]);
                if let (4, Action::ChangeMembers { leaver: Some(dead), .. }) = (members, *loss) {
                    // With a second former signer away, the newcomer has to report that it refuses tickets.
                    let target = Target::Signer((dead + 1) % members);
                    let outage = Action::Fault { target, fault: Fault::Kill, seconds: 150 };
                    steps.extend([(0, outage), (160, Action::Spend { gateway: 0 })]);
                }
            }
            for _ in 0..if kinds == 0 { 1 } else { rng.gen_range(10..=16) } {
                let pause = *PAUSES.choose(rng).unwrap();
                match rng.gen_range(0..=kinds) {
                    0 if kinds > 0 && rng.gen_bool(0.4) => steps.extend(interrupted_work(pause, rng)),
                    0 => steps.push((pause, work(rng))),
                    1 => steps.push((pause, trouble(rng.gen_range(0..FAULTS), rng))),
                    2 => steps.push((pause, trouble(*faults.choose(rng).unwrap(), rng))),
                    _ => steps.push((pause, trouble(*changes.choose(rng).unwrap(), rng))),
                }
            }
            let seconds = DAYS_PER_EPISODE * DAY - rng.gen_range(0..DAY / 4);
            steps.push((
                if kinds == 0 { 30 } else { *[30, 150, 150, 430].choose(rng).unwrap() },
                Action::Night { seconds },
            ));
        }
        Self { seed, members, dishonest, is_fixed: false, steps }
    }
}

/// Losses of different members, each with its episode. They fall into two neighbouring episodes, so they count together.
fn plan_losses(honest: &[usize], count: usize, episodes: usize, rng: &mut ChaCha8Rng) -> Vec<(usize, Action)> {
    let first = rng.gen_range(0..episodes.div_ceil(2));
    // All are restores, all are deaths, or each is either.
    let deaths = *[0.0, 0.5, 1.0].choose(rng).unwrap();
    let signers: Vec<usize> = honest.choose_multiple(rng, count).copied().collect();
    let loss = |signer| {
        let action = if rng.gen_bool(deaths) {
            Action::ChangeMembers { joins: true, leaver: Some(signer), is_dead: true, reshares: true }
        } else {
            restore(signer, rng)
        };
        (first + rng.gen_range(0..2), action)
    };
    signers.into_iter().map(loss).collect()
}

/// What each episode begins with, so that there are always tickets to pay and to erase, and deposits to attack.
fn business(rng: &mut ChaCha8Rng) -> Steps {
    let mut steps = vec![(0, Action::Buy { steps: 0, seconds: 0, is_killed: false })];
    steps
        .extend([(10, 0), (0, 1), (0, rng.gen_range(0..2))].map(|(pause, gateway)| (pause, Action::Spend { gateway })));
    steps.push((0, *cheats(rng).choose(rng).unwrap()));
    steps.push((0, attack(rng)));
    steps
}

fn cheats(rng: &mut ChaCha8Rng) -> [Action; 2] {
    [
        Action::CheatAsBuyer { signers: rng.r#gen() },
        Action::CheatAsProvider { signers: rng.r#gen::<u8>() | rng.r#gen::<u8>() },
    ]
}

fn attack(rng: &mut ChaCha8Rng) -> Action {
    Action::Attack(match rng.gen_range(0..6) {
        0 => Attack::RaceForDeposit,
        1 => Attack::RaceForPayout,
        2 => Attack::SpendTwice { seconds: *[0, 2].choose(rng).unwrap() },
        _ => Attack::Falsify(*Field::ALL.choose(rng).unwrap()),
    })
}

fn work(rng: &mut ChaCha8Rng) -> Action {
    match rng.gen_range(0..10) {
        0 | 1 => Action::Buy {
            steps: rng.gen_range(1..12),
            seconds: *[0, 0, 20, 600, 600].choose(rng).unwrap(),
            is_killed: rng.gen_bool(0.2),
        },
        2 => Action::OrderAtProxy,
        3..=5 => Action::Spend { gateway: rng.gen_range(0..2) },
        6 | 7 => *cheats(rng).choose(rng).unwrap(),
        _ => attack(rng),
    }
}

/// Work, and a fault that strikes one of its servers in the middle of it.
fn interrupted_work(pause: u64, rng: &mut ChaCha8Rng) -> [(u64, Action); 2] {
    let (signer, gateway) = (Target::Signer(rng.gen_range(0..56)), rng.gen_range(0..2));
    let [buyer, provider] = cheats(rng);
    let (work, target) = *[
        (Action::Buy { steps: 0, seconds: 0, is_killed: false }, signer),
        (buyer, signer),
        (provider, signer),
        (Action::Spend { gateway }, signer),
        (Action::Spend { gateway }, Target::Gateway(gateway)),
        (Action::OrderAtProxy, Target::Proxy),
    ]
    .choose(rng)
    .unwrap();
    let (moment, most) = *[(Moment::Write, 16), (Moment::Synchronised, 2), (Moment::Request, 2)].choose(rng).unwrap();
    let fault = *[Fault::Kill, Fault::PowerCut, Fault::PowerCut, Fault::FullDisk].choose(rng).unwrap();
    let seconds = *[0, 5, 40].choose(rng).unwrap();
    [(pause, work), (0, Action::FaultAt { moment, nth: rng.gen_range(1..=most), target, fault, seconds })]
}

fn restore(signer: usize, rng: &mut ChaCha8Rng) -> Action {
    Action::Restore { signer, age: rng.gen_range(0..4), loses_share_backup: rng.gen_bool(0.3) }
}

fn trouble(kind: u32, rng: &mut ChaCha8Rng) -> Action {
    let (signer, seconds, blocks) = (rng.gen_range(0..56), *DURATIONS.choose(rng).unwrap(), rng.gen_range(2..30));
    let fault = match kind {
        0 => *[Fault::Kill, Fault::PowerCut].choose(rng).unwrap(),
        1 => *[Fault::Pause, Fault::Partition].choose(rng).unwrap(),
        2 => Fault::FullDisk,
        3 => Fault::ClockJump(*CLOCK_JUMPS.choose(rng).unwrap()),
        4 => Fault::Node(*[NodeFault::Lagging(blocks), NodeFault::Balanced(blocks)].choose(rng).unwrap()),
        5 => Fault::Node(*[NodeFault::Down, NodeFault::Pruned, NodeFault::Lying].choose(rng).unwrap()),
        6 => Fault::EmptyAccount,
        7 => Fault::SecondCopy(*[Place::SameFolder, Place::SameAddress, Place::OtherAddress].choose(rng).unwrap()),
        8 => return Action::Halt { seconds },
        9 => return restore(signer, rng),
        10 => {
            let (joins, leaver) = *[(true, Some(signer)), (true, None), (false, Some(signer))].choose(rng).unwrap();
            return Action::ChangeMembers { joins, leaver, is_dead: rng.gen_bool(0.3), reshares: rng.gen_bool(0.7) };
        }
        _ => return if rng.gen_bool(0.85) { Action::Reshare } else { Action::Reset },
    };
    let target = match rng.gen_range(0..10) {
        0 => Target::Gateway(signer),
        1 => Target::Proxy,
        _ => Target::Signer(signer),
    };
    Action::Fault { target, fault, seconds }
}
