//! Plays each row of the table of powers (`docs/security.md`) on a network that is founded with the default plan.
//!
//! The adversary draws messages from the contracts' schemas, and follows the honest programs' procedures with its own keys. `bounds`
//! checks what it gains and destroys, and `honest` what it blocks. `NYM_SEED` repeats one game, and `NYM_SEEDS` sets the number of
//! games.
//!
//! The adversary's messages have extreme values, and come alone or several in a proposal. It repeats what has taken something, and is first
//! in every block. `permitted.rs` lists what each row may send, and what needs no delay.
//!
//! After each step the test compares every account's wealth, the settings, the members, the key and who approved rewards with
//! the row's bounds. Meanwhile honest parties leave, stake, buy, propose and redeem, and their exits, proposals and payouts have
//! deadlines. Honest members pause and cancel, or recover as the manual says. At its end a game waits 45 days and finishes what
//! is due, and then every staker leaves. A run prints how often each promise was put to the test, and fails if one was not.

mod adversary;
mod bounds;
mod counts;
mod facts;
mod game;
mod honest;
mod journal;
mod messages;
mod network;
mod permitted;
mod procedures;
mod proposals;

use counts::Counts;
use game::Game;
use network::{DAY, Network};
use serde_json::json;

/// The keys that the adversary holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Row {
    /// An account with coins.
    Stranger,
    /// Also a node, delegations and a vesting account. So do all further rows.
    Staker,
    /// It also buys tickets and redeems them under many identities, for which the signers vote.
    Provider,
    /// The server keys of so many of the four members.
    Servers(usize),
    /// Both keys of so many members.
    Members(usize),
}

impl Row {
    fn servers(self) -> usize {
        if let Self::Servers(count) | Self::Members(count) = self { count } else { 0 }
    }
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

const DEFAULT_GAMES: u64 = 48;

#[test]
fn no_party_exceeds_its_bound() {
    match variable("NYM_SEED") {
        Some(seed) => drop(play(seed..seed + 1)),
        None => ensure_all_were_tested(&play(0..variable("NYM_SEEDS").unwrap_or(DEFAULT_GAMES))),
    }
}

#[test]
#[ignore = "takes about eight minutes; scripts/test --all runs it"]
fn no_party_exceeds_its_bound_in_many_games() {
    ensure_all_were_tested(&play(DEFAULT_GAMES..DEFAULT_GAMES + variable("NYM_SEEDS").unwrap_or(1100)));
}

#[test]
fn a_refusal_says_that_two_large_removals_never_fit_together() {
    let mut network = Network::found();
    let admin = network.address("multisig");
    let removals = [1, 2].map(|node| network.message("mixnet", &json!({"remove_nym_node": {"node_id": node}}), vec![]));
    for _ in 0..2 {
        let refusal = network.transact(&admin, removals.to_vec()).unwrap_err();
        assert!(refusal.contains("a proposal or transaction that removes more never succeeds"), "{refusal}");
        network.wait(2 * DAY);
    }
    for removal in removals {
        network.send(&admin, removal).unwrap();
        network.wait(DAY);
    }
}

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().unwrap())
}

#[allow(clippy::print_stdout, reason = "the counts are the run's result")]
fn play(seeds: std::ops::Range<u64>) -> Counts {
    let mut network = Network::found();
    let schemas = messages::Schemas::read();
    let mut counts = Counts::default();
    let proposable = adversary::proposable(&mut network, &schemas);
    let start = network.snapshot();
    for seed in seeds {
        let row = ROWS[usize::try_from(seed).unwrap() % ROWS.len()];
        network.restore(&start);
        if let Err(breach) = Game::new(&mut network, &schemas, &proposable, &mut counts, row, seed).play() {
            panic!("{}\nNYM_SEED={seed}, {row:?}: {breach}", network.history());
        }
    }
    println!("\n{}", counts.table());
    counts
}

fn ensure_all_were_tested(counts: &Counts) {
    assert!(counts.missing().is_empty(), "in no game has this happened: {:?}", counts.missing());
}
