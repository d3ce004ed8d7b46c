//! How often a run has put each promise to the test. Without that, a checker could pass because it had nothing to check.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// A process has one run.
static COUNTS: Mutex<Trials> = Mutex::new(Trials::new());

pub type Trials = BTreeMap<Trial, u64>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Trial {
    /// Requests for a deposit that had given its ticketbook.
    SecondRequests,
    RacedRequests,
    FalseRequests,
    /// Requests for votes, each with tickets that the adversary had asked to be paid for before.
    SecondPayouts,
    RacedPayouts,
    FalsePayouts,
    /// Tickets that one gateway has served and the other was offered.
    DoubleSpends,
    /// Restores that lose records.
    Restores,
    Deaths,
    /// Deaths of a member of an accepted key that has lost one before.
    SecondDeaths,
    /// Losses that bring their number to f + 1, and to at least two.
    MostLosses,
    LossesBesideDishonest,
    RunsWithDishonest,
    /// Only these check that a deposit gives one ticketbook and that a ticket is paid once, so no other counts the trials above.
    RunsWithinModel,
    /// Those that the contract has paid.
    Payouts,
    /// Those that it has paid a day or more after they had passed.
    DelayedPayouts,
    /// Those that have put a key into service.
    Ceremonies,
    /// Shares that were looked for after their key was replaced.
    OutgoingShares,
    /// Looks at such a share while its signer's clock was past the key's end.
    OutgoingSharesWithClockAhead,
    /// A signer's records of tickets that were looked for after the last day on which they could be paid.
    OldTickets,
    /// The same with a vote.
    OldVotes,
    Purchases,
    ResumedPurchases,
    Orders,
    UnusedDeposits,
    ServedTickets,
    Epochs,
    /// Looks at a signer that had to have an alert.
    Alerts,
    /// Times at which a new signer had to report that it refuses tickets.
    AlertsOfNewcomers,
    FaultsAtMoments,
    /// Requests in which the signer has named itself as the payee.
    LyingSenders,
    /// The gas that signers have paid for in transactions about payouts.
    PayoutGas,
    /// The part of it in those that failed.
    LostRaceGas,
}

/// What 100 random months must have at least. The figures leave room for chance, and catch a trial that has all but stopped.
const PER_HUNDRED_MONTHS: [(Trial, u64); 29] = [
    (Trial::SecondRequests, 1000),
    (Trial::RacedRequests, 25),
    (Trial::FalseRequests, 15),
    (Trial::SecondPayouts, 50),
    (Trial::RacedPayouts, 25),
    (Trial::FalsePayouts, 40),
    (Trial::DoubleSpends, 15),
    (Trial::Restores, 15),
    (Trial::Deaths, 10),
    (Trial::SecondDeaths, 2),
    (Trial::MostLosses, 4),
    (Trial::LossesBesideDishonest, 1),
    (Trial::RunsWithDishonest, 8),
    (Trial::RunsWithinModel, 75),
    (Trial::Payouts, 300),
    (Trial::Ceremonies, 50),
    (Trial::OutgoingShares, 150),
    (Trial::OutgoingSharesWithClockAhead, 2),
    (Trial::OldTickets, 1000),
    (Trial::OldVotes, 1000),
    (Trial::Purchases, 200),
    (Trial::ResumedPurchases, 10),
    (Trial::Orders, 150),
    (Trial::UnusedDeposits, 100),
    (Trial::ServedTickets, 700),
    (Trial::Epochs, 100),
    (Trial::Alerts, 150),
    (Trial::AlertsOfNewcomers, 1),
    (Trial::FaultsAtMoments, 50),
];

impl Trial {
    pub fn count(self) {
        self.add(1);
    }

    pub fn add(self, number: u64) {
        if number > 0 {
            *COUNTS.lock().entry(self).or_default() += number;
        }
    }
}

pub fn of_this_run(is_within_model: bool) -> Trials {
    let mut trials = COUNTS.lock().clone();
    trials.retain(|trial, _| is_within_model || *trial > Trial::RunsWithinModel);
    trials.extend(is_within_model.then_some((Trial::RunsWithinModel, 1)));
    trials
}

/// What so many random months must have.
pub fn of_months(months: u64) -> impl Iterator<Item = (Trial, u64)> {
    PER_HUNDRED_MONTHS.into_iter().map(move |(trial, least)| (trial, least * months / 100))
}

pub fn require(trials: &Trials, least: impl IntoIterator<Item = (Trial, u64)>) {
    let is_rare = |(trial, least): &(Trial, u64)| trials.get(trial).unwrap_or(&0) < least;
    let rare: Trials = least.into_iter().filter(is_rare).collect();
    assert!(rare.is_empty(), "a checker has had too little to check: at least {rare:?} are needed, in {trials:?}");
}

#[test]
#[should_panic(expected = "at least {SecondDeaths: 2} are needed")]
fn months_fail_if_one_trial_is_too_rare() {
    let mut trials: Trials = of_months(100).collect();
    trials.insert(Trial::SecondDeaths, 1);
    require(&trials, of_months(100));
}
