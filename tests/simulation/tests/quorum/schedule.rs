//! What happens in a simulated month, as data. Every part of a random schedule is a schedule too: the world leaves out an action that
//! is not possible when its time comes, or that would exceed the threat model.
//!
//! A month is eight episodes of some minutes, half of them with faults. Between them, about four days pass in which nothing
//! runs. Each episode buys a ticketbook, spends three tickets and attacks. The seed's last digit chooses the members, the
//! dishonest ones and the losses, up to the numbers that the promises allow. Kills, power cuts and full disks can begin at a
//! host's n-th write, synchronisation or request. The adversary repeats requests, races two for one deposit or the same tickets,
//! spends a ticket at both gateways, and falsifies the fields of valid requests. Signers hold each purchase, with a window of
//! 12 s, and drop, delay or hurry three in four. The buyer may be killed at any step, and must pay once.
//!
//! A random schedule leaves out actions beyond the threat model, and restores only after the other signers have had two
//! undisturbed polls. Faults end before a served ticket or an unfinished purchase would expire.

mod random;

use serde::{Deserialize, Serialize};

use crate::system::Moment;

pub const DAY: u64 = 86_400;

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
    /// The same, when the gateway's payout is due. The first signer that is to send its request betrays it.
    SpendAndBetray {
        gateway: usize,
        betrayal: Betrayal,
    },
    /// A buyer presents a new request for each of its deposits, first to the signers of this bit set.
    CheatAsBuyer {
        signers: u8,
    },
    /// A provider asks to be paid for a new ticket, and for those that it was paid for, at the signers of this bit set.
    CheatAsProvider {
        signers: u8,
    },
    Attack(Attack),
    Fault {
        target: Target,
        fault: Fault,
        seconds: u64,
    },
    /// A fault that begins at the host's `nth` such moment from now.
    FaultAt {
        moment: Moment,
        nth: u32,
        target: Target,
        fault: Fault,
        seconds: u64,
    },
    Halt {
        seconds: u64,
    },
    /// The admin does so.
    PausePayouts {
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
pub enum Betrayal {
    /// It names itself as the payee.
    Lies,
    /// It sends the request, and dies before it answers.
    Dies,
}

/// What the adversary does while the schedule waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Attack {
    /// It sends all signers a request with one false field.
    Falsify(Field),
    /// Two requests for one deposit reach each signer together.
    RaceForDeposit,
    /// So do two payouts for the same tickets.
    RaceForPayout,
    /// It pays both gateways with one ticket, so many seconds apart.
    SpendTwice { seconds: u64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Field {
    /// A request for a ticketbook is not signed with its deposit's key.
    DepositKey,
    /// It names a deposit that was not made.
    DepositId,
    /// A payout is for a ticket that was paid to another provider.
    Provider,
    /// The request and the proposal have the digest of other tickets than the request lists.
    Digest,
    /// The proposal pays for more tickets than the request lists.
    Count,
    /// The request lists its ticket twice.
    Serials,
    /// The proposal commits to other tickets than the request lists.
    Commitment,
    /// The proposal pays another account than the request names.
    Account,
}

impl Field {
    pub const ALL: [Self; 8] = [
        Self::DepositKey,
        Self::DepositId,
        Self::Provider,
        Self::Digest,
        Self::Count,
        Self::Serials,
        Self::Commitment,
        Self::Account,
    ];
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
