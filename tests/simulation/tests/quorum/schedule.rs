//! What happens in a simulated month, as data. Every part of a random schedule is a schedule too: the world leaves out an action that
//! is not possible when its time comes, or that would exceed the threat model.

use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

pub const DAY: u64 = 86_400;
/// Days are skipped in steps of about this length, with an episode of work and faults between them.
const DAYS_PER_EPISODE: u64 = 4;
/// Faults are of the kinds below this number. The others lead to a key generation, which is most of a run's time.
const FAULTS: u32 = 9;
const TROUBLES: u32 = 15;
/// Seconds from one step to the next.
const PAUSES: [u64; 8] = [0, 0, 1, 5, 10, 10, 20, 45];
/// Seconds that a fault lasts. The longest outlasts its episode.
const DURATIONS: [u64; 6] = [5, 40, 150, 450, 450, DAY];
const CLOCK_JUMPS: [i64; 6] = [-30 * 86_400, -86_400, -3600, 86_400, 30 * 86_400, 30 * 86_400];

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Schedule {
    pub seed: u64,
    pub members: usize,
    /// The first so many members are dishonest.
    pub dishonest: usize,
    /// Its author vouches for the threat model, so leaving out a step is a failure.
    #[serde(default)]
    pub is_fixed: bool,
    /// Each with the seconds that pass before it.
    pub steps: Vec<(u64, Action)>,
}

/// Numbers of signers and gateways count modulo how many there are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Target {
    Signer(usize),
    Gateway(usize),
    Proxy,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// The buyer stops after so many of its steps, for so many seconds.
    Buy {
        steps: usize,
        seconds: u64,
        is_killed: bool,
    },
    OrderAtProxy,
    Spend {
        gateway: usize,
    },
    /// A buyer presents a new request for each of its deposits, first to the signers of this bit set.
    CheatAsBuyer {
        signers: u8,
    },
    /// A provider asks to be paid for a new ticket, and for those that it was paid for, at the signers of this bit set.
    CheatAsProvider {
        signers: u8,
    },
    /// A new provider serves a ticket, and asks all signers for a payout with one false field.
    Falsify(Field),
    Fault {
        target: Target,
        fault: Fault,
        seconds: u64,
    },
    Halt {
        seconds: u64,
    },
    /// From the backup of so many nights ago.
    Restore {
        signer: usize,
        age: usize,
        loses_share_backup: bool,
    },
    /// `reshares`: the admin follows with a resharing.
    ChangeMembers {
        joins: bool,
        leaver: Option<usize>,
        is_dead: bool,
        reshares: bool,
    },
    Reshare,
    Reset,
    /// Every signer is backed up, and then so many seconds pass in which nothing runs.
    Night {
        seconds: u64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Field {
    /// The proposal pays for more tickets than the request lists.
    Count,
    /// The request lists its ticket twice.
    Serials,
    /// The proposal commits to other tickets than the request lists.
    Commitment,
    /// The proposal pays another account than the request names.
    Account,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fault {
    Kill,
    /// A kill that loses the writes that were not synchronised.
    PowerCut,
    Pause,
    FullDisk,
    ClockJump(i64),
    Node(NodeFault),
    EmptyAccount,
    /// Hosts with this fault reach only each other.
    Partition,
    SecondCopy(Place),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeFault {
    Down,
    /// It goes back so many blocks, and stays there.
    Lagging(u64),
    /// Every other request reaches such a node.
    Balanced(u64),
    Pruned,
    /// It dates its latest block a month ahead.
    Lying,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Place {
    SameFolder,
    SameAddress,
    OtherAddress,
}

/// How many of so many members may be dishonest.
pub fn tolerated(members: usize, threshold: usize) -> usize {
    members.saturating_sub(threshold).min((2 * threshold).saturating_sub(members + 1))
}

impl Schedule {
    /// With three honest members.
    pub fn fixed(steps: impl IntoIterator<Item = (u64, Action)>) -> Self {
        Self { seed: 1, members: 3, dishonest: 0, is_fixed: true, steps: steps.into_iter().collect() }
    }

    /// Of ten seeds, five have three members, four have four, and one has seven.
    pub fn random(seed: u64, days: u64) -> Self {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let members: usize = [7, 3, 4, 3, 4, 3, 4, 3, 4, 3][usize::try_from(seed % 10).unwrap()];
        let dishonest =
            if rng.gen_bool(0.6) { 0 } else { rng.gen_range(0..=tolerated(members, (2 * members).div_ceil(3))) };
        // A month in which a few kinds of trouble are frequent finds pairs of them sooner than one with a little of each.
        let faults: Vec<u32> = (0..3).map(|_| rng.gen_range(0..FAULTS)).collect();
        let changes: Vec<u32> = (0..2).map(|_| rng.gen_range(FAULTS..TROUBLES)).collect();
        // In a month, two episodes have faults and key generations, two have faults alone, and the others only work.
        let mut episodes: Vec<u64> = (0..days.div_ceil(DAYS_PER_EPISODE))
            .map(|episode| [3, 2, 0, 0][usize::try_from(episode % 4).unwrap()])
            .collect();
        episodes.shuffle(rng);
        let mut steps = Vec::new();
        for kinds in episodes {
            for _ in 0..if kinds == 0 { 2 } else { rng.gen_range(10..=16) } {
                let action = match rng.gen_range(0..=kinds) {
                    0 => work(rng),
                    1 => trouble(rng.gen_range(0..FAULTS), rng),
                    2 => trouble(*faults.choose(rng).unwrap(), rng),
                    _ => trouble(*changes.choose(rng).unwrap(), rng),
                };
                steps.push((*PAUSES.choose(rng).unwrap(), action));
            }
            let seconds = DAYS_PER_EPISODE * DAY - rng.gen_range(0..DAY / 4);
            steps.push((
                if kinds == 0 { 30 } else { *[30, 150, 150, 430].choose(rng).unwrap() },
                Action::Night { seconds },
            ));
        }
        Self { seed, members, dishonest, is_fixed: false, steps }
    }

    /// A shorter schedule that `fails` too. It drops runs of steps, first long ones and then single steps.
    pub fn shrink(mut self, mut fails: impl FnMut(&Self) -> bool) -> Self {
        let mut length = self.steps.len().div_ceil(2);
        while length > 0 {
            let mut end = self.steps.len();
            while end > 0 {
                let (mut shorter, start) = (self.clone(), end.saturating_sub(length));
                shorter.steps.drain(start..end);
                if fails(&shorter) {
                    self = shorter;
                }
                end = start;
            }
            length /= 2;
        }
        self
    }
}

fn work(rng: &mut ChaCha8Rng) -> Action {
    match rng.gen_range(0..8) {
        0 | 1 => Action::Buy {
            steps: rng.gen_range(1..6),
            seconds: *[0, 0, 20, 600, 600].choose(rng).unwrap(),
            is_killed: rng.gen_bool(0.2),
        },
        2 => Action::OrderAtProxy,
        3 | 4 => Action::Spend { gateway: rng.gen_range(0..2) },
        5 => Action::CheatAsBuyer { signers: rng.r#gen() },
        _ => Action::CheatAsProvider { signers: rng.r#gen::<u8>() | rng.r#gen::<u8>() },
    }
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
        9 | 10 => return Action::Restore { signer, age: rng.gen_range(0..4), loses_share_backup: rng.gen_bool(0.3) },
        11 => {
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

#[test]
fn shrinking_keeps_only_the_steps_that_matter() {
    let mut schedule = Schedule::random(1, 30);
    schedule.steps.retain(|(_, action)| !matches!(action, Action::Reset | Action::Reshare));
    schedule.steps.insert(30, (0, Action::Reset));
    schedule.steps.insert(7, (0, Action::Reshare));
    let has = |schedule: &Schedule, action| schedule.steps.contains(&(0, action));
    let shrunk = schedule.shrink(|schedule| has(schedule, Action::Reset) && has(schedule, Action::Reshare));
    assert_eq!(shrunk.steps, [(0, Action::Reshare), (0, Action::Reset)]);
}
