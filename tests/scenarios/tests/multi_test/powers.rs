//! Plays each row of the table of powers (`docs/security.md`) on a network that is founded with the default plan.
//!
//! The adversary knows no attack. It draws messages from the contracts' schemas, and keeps those that are accepted. `NYM_SEED` repeats
//! one game, and `NYM_SEEDS` sets the number of games in the long run.

mod adversary;
mod bounds;
mod messages;
mod network;
mod permitted;

use adversary::Game;
use network::Network;

/// The keys that the adversary holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Row {
    /// An account with coins.
    Stranger,
    /// Also a node, delegations and a vesting account. So do all further rows.
    Staker,
    /// It serves tickets too, for which the signers vote.
    Provider,
    /// The server keys of so many of the four members.
    Servers(usize),
    /// Both keys of so many members.
    Members(usize),
}

/// A seed plays the row at its remainder. Those with more messages to choose from come more often.
const ROWS: [Row; 16] = [
    Row::Stranger,
    Row::Staker,
    Row::Members(3),
    Row::Servers(3),
    Row::Members(3),
    Row::Provider,
    Row::Members(2),
    Row::Members(3),
    Row::Servers(1),
    Row::Staker,
    Row::Members(3),
    Row::Servers(3),
    Row::Servers(2),
    Row::Members(3),
    Row::Members(1),
    Row::Members(3),
];

#[test]
fn no_party_exceeds_its_bound() {
    play(variable("NYM_SEED").map_or(0..48, |seed| seed..seed + 1));
}

#[test]
#[ignore = "takes about an hour; scripts/test --all runs it"]
fn no_party_exceeds_its_bound_in_many_games() {
    play(48..48 + variable("NYM_SEEDS").unwrap_or(2000));
}

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().unwrap())
}

fn play(seeds: std::ops::Range<u64>) {
    let (mut network, schemas) = (Network::found(), messages::Schemas::read());
    let start = network.snapshot();
    for seed in seeds {
        let row = ROWS[usize::try_from(seed).unwrap() % ROWS.len()];
        network.restore(&start);
        if let Err(breach) = Game::new(&mut network, &schemas, row, seed).play() {
            panic!("{}\nNYM_SEED={seed}, {row:?}: {breach}", network.history());
        }
    }
}
