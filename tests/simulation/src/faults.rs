//! What can go wrong, and a network that has to live with it.

use std::time::Duration;

use nym_sdk::DebugConfig;
use nym_sdk::config::{CoverTraffic, Traffic};

use crate::network::{Fault, Setup, SimulatedNetwork};

const MINUTE: Duration = Duration::from_secs(60);
/// An epoch: nodes keep a key for so long after its rotation.
const EPOCH: Duration = Duration::from_secs(3600);

/// Something that goes wrong while everybody writes.
pub struct Trial {
    /// What it is.
    pub name: &'static str,
    happens: fn(&mut SimulatedNetwork),
}

/// All of them.
pub const TRIALS: [Trial; 7] = [
    Trial { name: "nothing goes wrong", happens: |network| network.run(10 * MINUTE) },
    Trial {
        name: "a mixnode of each layer drops everything",
        happens: |network| {
            (0..3).for_each(|node| network.set_fault(node, Fault::Drops(1.0)));
            network.run(10 * MINUTE);
        },
    },
    Trial {
        name: "a mixnode of each layer delays everything by 20 s",
        happens: |network| {
            (0..3).for_each(|node| network.set_fault(node, Fault::Delays(Duration::from_secs(20))));
            network.run(10 * MINUTE);
        },
    },
    Trial {
        name: "a mixnode is killed",
        happens: |network| {
            network.run(2 * MINUTE);
            network.set_fault(0, Fault::Away);
            network.run(10 * MINUTE);
        },
    },
    Trial {
        name: "a gateway is away for a minute",
        happens: |network| {
            let gateway = network.first_gateway();
            network.run(2 * MINUTE);
            network.set_fault(gateway, Fault::Away);
            network.run(3 * MINUTE);
            network.set_fault(gateway, Fault::None);
            network.run(10 * MINUTE);
        },
    },
    Trial {
        name: "an epoch ends: other routes",
        happens: |network| {
            network.run(2 * MINUTE);
            network.begin_epoch(1);
            network.run(10 * MINUTE);
        },
    },
    Trial {
        name: "nodes change their keys",
        happens: |network| {
            // The next key is there an epoch early, and the earlier one stays for an epoch.
            network.set_rotation(1, &(1..=2));
            network.run(2 * MINUTE);
            network.begin_epoch(2);
            network.set_rotation(2, &(1..=2));
            network.run(2 * MINUTE + EPOCH);
            network.set_rotation(2, &(2..=2));
            network.run(10 * MINUTE + EPOCH);
        },
    },
];

impl Trial {
    /// What a network has gone through: two hundred clients, each of which writes every ten seconds. There is no cover
    /// traffic, so that hours take seconds.
    pub fn run(&self, seed: u64) -> SimulatedNetwork {
        let config = DebugConfig {
            traffic: Traffic { disable_main_poisson_packet_distribution: true, ..Traffic::default() },
            cover_traffic: CoverTraffic { disable_loop_cover_traffic_stream: true, ..CoverTraffic::default() },
            ..DebugConfig::default()
        };
        let mut network =
            SimulatedNetwork::new(&Setup { seed, gateways: 30, clients: 200, config, ..Setup::default() });
        network.everybody_writes(Duration::from_secs(10));
        (self.happens)(&mut network);
        network.settle(10 * MINUTE);
        network
    }
}
