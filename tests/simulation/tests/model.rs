//! What must hold whatever happens to a network, and what its parameters were chosen by.

#![allow(clippy::print_stdout, reason = "whoever asks for it sees the figures")]

use std::time::Duration;

use simulation::faults::TRIALS;
use simulation::figures::{observe, summary, traffic};
use simulation::network::{Setup, SimulatedNetwork};

fn assert_everything_has_arrived_once(network: &SimulatedNetwork, what: &str) {
    let tally = &network.tally;
    assert!(tally.messages.len() > 1000, "{what}: nobody writes");
    let outcome = (tally.arrived(1), tally.unacknowledged);
    assert_eq!(outcome, (tally.messages.len(), 0), "{what}: {}", summary(network));
}

#[test]
fn a_network_of_the_usual_size_delivers_for_twenty_seconds() {
    delivers_for(Duration::from_secs(20));
}

#[test]
#[ignore = "takes over half an hour when optimised: scripts/test --all"]
fn a_network_of_the_usual_size_delivers_for_ten_minutes() {
    delivers_for(Duration::from_secs(600));
}

fn delivers_for(time: Duration) {
    let network = traffic(&Setup::default(), time);
    println!("{}", summary(&network));
    assert_everything_has_arrived_once(&network, "the usual network");
    assert_eq!((network.dropped(), network.tally.lost), (Vec::new(), 0));
}

#[test]
fn faults_cost_time_and_no_message() {
    for trial in &TRIALS {
        let network = trial.run(1);
        println!("{}\n{}", trial.name, summary(&network));
        assert_everything_has_arrived_once(&network, trial.name);
        // Packets find nodes that know their keys, also while these change.
        assert_eq!(network.dropped(), [], "{}", trial.name);
    }
}

#[test]
fn the_same_seed_gives_the_same_result() {
    let run = |seed| {
        let setup = Setup { seed, mixnodes: 9, gateways: 3, clients: 20, ..Setup::default() };
        traffic(&setup, Duration::from_secs(60)).tally
    };
    let first = run(1);
    assert!(first == run(1));
    assert!(first != run(2));
}

#[test]
fn a_packet_hides_among_as_many_as_the_formula_says() {
    let [first, _, last] = observe(&Setup { clients: 300, ..Setup::default() });
    let close = |one: f64, other: f64| (one - other).abs() < 0.15;
    assert!(close(first.entropy(), first.formula()), "{} bits, not {}", first.entropy(), first.formula());
    // The observer is neither better nor worse than it believes.
    assert!(close(last.entropy(), last.surprise()), "{} bits, but {}", last.entropy(), last.surprise());
    let (expected, right) = last.guesses();
    assert!((expected - right).abs() < 0.02, "{right} of the guesses were right, not {expected}");
    assert!(last.entropy() > first.entropy());
}
