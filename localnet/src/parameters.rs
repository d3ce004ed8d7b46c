//! What the mixnet contract is instantiated with, and who has how much.

use nym_governance::founding::LEAST_NODES;
use nym_mixnet_contract::constants::NYM;
use nym_mixnet_contract::types::RewardedSetParams;

use crate::error::LocalnetError;
use crate::setup::{Parameters, Setup};

/// How many nodes get each role: all that there are, or the live network's set sizes.
pub fn rewarded_set(parameters: Parameters, nodes: u32) -> Result<RewardedSetParams, LocalnetError> {
    if nodes < LEAST_NODES {
        return Err(LocalnetError::TooFewNodes(nodes));
    }
    Ok(match parameters {
        Parameters::Mainnet => RewardedSetParams { entry_gateways: 80, exit_gateways: 100, mixnodes: 60, standby: 0 },
        Parameters::Local => nym_governance::founding::places(nodes),
    })
}

/// What the contracts are instantiated with.
pub(crate) fn of_contracts(setup: &Setup) -> Result<nym_governance::founding::Parameters, LocalnetError> {
    let mut parameters = nym_governance::founding::Parameters::default();
    if setup.node_count() > 0 {
        parameters.places = rewarded_set(setup.params, setup.node_count())?;
    }
    parameters.epoch = setup.epoch_length();
    parameters.key_validity = setup.key_validity();
    parameters.ceremony_phase = setup.phase;
    if matches!(setup.params, Parameters::Mainnet) {
        // The live network's snapshot (docs/protocol/mixnet-contract.md §2.4).
        let snapshot = ["166613455567357.391753168447944888", "61194672938727.325886595653401629", "0.07342892"];
        [parameters.reward_pool, parameters.staking_supply, parameters.staking_supply_growth] =
            snapshot.map(|text| text.parse().expect("a constant of this file"));
    }
    Ok(parameters)
}

/// What operator number `index` (from 0) pledges, in base units: 100 to 500 NYM.
pub fn pledge(index: usize) -> u128 {
    100 * NYM * (1 + index as u128 % 5)
}

/// What is delegated to node number `index` (from 0), in base units.
pub fn delegation(parameters: Parameters, index: usize) -> u128 {
    match parameters {
        // Enough for every node's reward to exceed its operating cost, standby nodes included.
        Parameters::Local => 100_000 * NYM * (1 + index as u128 % 9),
        // Between a fifth and all of the saturation point of about 255,000 NYM.
        Parameters::Mainnet => NYM * (50_000 + (index as u128 * 37 % 200) * 1000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_networks_expect_the_release_that_our_nodes_announce() {
        assert_eq!(nym_governance::founding::Parameters::default().node_version, nym_node::COMPATIBLE_RELEASE);
    }

    #[test]
    fn every_number_of_nodes_fills_every_role() {
        for nodes in LEAST_NODES..400 {
            let set = rewarded_set(Parameters::Local, nodes).expect("enough nodes");
            assert!(set.entry_gateways > 0 && set.exit_gateways > 0 && set.mixnodes > 0, "{nodes}: {set:?}");
            assert_eq!(set.mixnodes % 3, 0);
            assert_eq!(set.rewarded_set_size(), Some(nodes + 1), "a spare place");
        }
        assert!(matches!(rewarded_set(Parameters::Local, 4), Err(LocalnetError::TooFewNodes(4))));
    }
}
