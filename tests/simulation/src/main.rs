//! Prints what the simulation finds.

use std::time::Duration;

use clap::{Parser, Subcommand};
use simulation::figures;
use simulation::network::Setup;

/// A mixnet in virtual time. The same seed prints the same.
#[derive(Parser)]
struct Arguments {
    /// Decides about everything that is random.
    #[arg(long, default_value_t = 1, global = true)]
    seed: u64,
    #[command(subcommand)]
    figures: Figures,
}

#[derive(Subcommand)]
enum Figures {
    /// Delivery, latency, overhead and drops, while everybody writes every ten seconds.
    Traffic {
        #[arg(long, default_value_t = 10)]
        minutes: u64,
        #[arg(long, default_value_t = 1000)]
        clients: usize,
        /// In all three layers.
        #[arg(long, default_value_t = 120)]
        mixnodes: usize,
        #[arg(long, default_value_t = 120)]
        gateways: usize,
    },
    /// What somebody who sees all links knows about a packet's sender.
    Anonymity,
    /// Whom somebody finds who counts what gateways send to their clients.
    Counting,
    /// What a network makes of nodes that drop, delay or go away, and of new epochs and keys.
    Faults,
    /// How many samples a node's score takes.
    Scores,
}

#[allow(clippy::print_stdout, reason = "that is what it is for")]
fn main() {
    let Arguments { seed, figures } = Arguments::parse();
    let text = match figures {
        Figures::Traffic { minutes, clients, mixnodes, gateways } => {
            let setup = Setup { seed, clients, mixnodes, gateways, ..Setup::default() };
            figures::summary(&figures::traffic(&setup, Duration::from_secs(60 * minutes)))
        }
        Figures::Anonymity => figures::anonymity(seed),
        Figures::Counting => figures::counting(seed),
        Figures::Faults => figures::faults(seed),
        Figures::Scores => figures::scores(seed),
    };
    print!("{text}");
}
