//! How often each promise was put to the test. A run in which one was not has shown nothing about it.

use std::collections::BTreeMap;
use std::fmt::Write;

macro_rules! trials {
    ($($name:ident: $text:literal,)*) => {
        /// An event in which a broken promise would have shown.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Trial { $($name,)* }

        const TRIALS: &[(Trial, &str)] = &[$((Trial::$name, $text),)*];
    };
}

trials! {
    UnlistedMessage: "a message that the row may not send was refused",
    Holdings: "the adversary moved coins or stakes, and everybody's wealth was compared",
    Rewards: "it earned rewards",
    Tickets: "it was paid for tickets that it had bought",
    Theft: "a threshold of servers took deposits",
    PayoutLimit: "a passed payout was refused after a batch or more had been paid within a day",
    Pause: "a passed payout was refused in a pause",
    ReplacedVoters: "a passed payout was refused after its voters had been replaced",
    Minority: "a proposal with too few votes was refused",
    Delay: "a passed proposal was refused within its delay",
    MixedDelay: "such a proposal also had an urgent message",
    Settings: "the governance keys changed settings or admins",
    Draw: "it sent messages after the seed of the draw was known",
    MinorityRewards: "too few servers approved rewards or roles",
    DirectedRewards: "a threshold of servers approved rewards, roles or descriptions",
    Removal: "an honest node was removed",
    RemovalLimit: "a passed removal was refused within a day of another",
    EarlySweep: "it tried to finish a sweep within the notice",
    Sweep: "a sweep took deposits",
    Revocation: "the governance keys revoked a key",
    Cancellation: "the governance keys cancelled a passed payout",
    Blacklisting: "a threshold of servers blacklisted a key",
    Exit: "a staker left within a day",
    Deposit: "a deposit was accepted",
    Stake: "a new stake was accepted",
    Epoch: "honest servers alone ended an epoch",
    Proposal: "an honest proposal was executed after its delay",
    Payout: "an honest payout was paid in time",
    QueuedPayout: "an honest payout was paid in time, behind a provider's batches",
    PayoutAfterBacklog: "an honest payout was paid in time, after stolen servers' payouts had been voided",
    Recovery: "stolen servers were replaced, and their key revoked",
}

#[derive(Default)]
pub struct Counts(BTreeMap<Trial, u64>);

impl Counts {
    pub fn add_if(&mut self, has_happened: bool, trial: Trial) {
        if has_happened {
            self.add(trial);
        }
    }

    pub fn add(&mut self, trial: Trial) {
        *self.0.entry(trial).or_default() += 1;
    }

    pub fn table(&self) -> String {
        TRIALS.iter().fold(String::new(), |mut table, (trial, text)| {
            writeln!(table, "{:>8}  {text}", self.0.get(trial).unwrap_or(&0)).unwrap();
            table
        })
    }

    pub fn missing(&self) -> Vec<&'static str> {
        TRIALS.iter().filter(|(trial, _)| !self.0.contains_key(trial)).map(|(_, text)| *text).collect()
    }
}
