//! Floors that the localnet's own nodes hold in every epoch.

use nym_mixnet_contract::constants::NYM;
use nym_mixnet_contract::directory::STAKES_KEY;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::stake_table;
use nym_mixnet_contract::types::RewardedSetParams;
use nyxd_client::Ledger as _;

use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::steps::Outcome;

/// Sets them from the stakes of this epoch, so the delegations must have taken effect. `--contracts` can name a contract
/// without floors.
pub async fn set(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let mixnet = &network.mixnet;
    let table = mixnet.ledger().stored(mixnet.address(), STAKES_KEY).await?;
    let Some((_, stakes)) = stake_table::decode(&table) else {
        return Ok(((), Outcome::held("none: this mixnet contract has no table of stakes")));
    };
    let own = network.nodes.iter().filter_map(|node| stakes.get(&node.id?).copied());
    let (layer, gateways) = floors(own.collect(), mixnet.rewarding_params().await?.rewarded_set);
    let [layer_units, entry, exit] = [layer, gateways, gateways].map(|floor| (u128::from(floor) * NYM).into());
    let message = ExecuteMsg::UpdateStakeFloors { layer: layer_units, entry, exit };
    network.client(network.accounts.admin("mixnet")).execute(mixnet.address(), &message, vec![], "floors").await?;
    Ok((
        (),
        Outcome::held(format!(
            "clients expect a stake of {layer} NYM in a layer and {gateways} NYM in entries and in exits"
        )),
    ))
}

/// Of a layer, and of the gateways. Every node is an entry and an exit, but a draw can fill a layer with the smallest nodes, and
/// gives it only one for certain if there are fewer nodes than places.
fn floors(mut stakes: Vec<u64>, places: RewardedSetParams) -> (u64, u64) {
    stakes.sort_unstable();
    let active: u64 = [places.entry_gateways, places.exit_gateways, places.mixnodes].map(u64::from).iter().sum();
    let in_layer = if stakes.len() as u64 >= active { places.mixnodes as usize / 3 } else { 1 };
    let two_thirds = |count: usize| stakes.iter().take(count).sum::<u64>() * 2 / 3;
    (two_thirds(in_layer), two_thirds(stakes.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_layer_of_the_smallest_nodes_holds_its_floor() {
        let places = RewardedSetParams { entry_gateways: 1, exit_gateways: 1, mixnodes: 6, standby: 3 };
        assert_eq!(floors(vec![900, 30, 900, 900, 60, 900, 900, 900], places), (60, 3660));
        assert_eq!(floors(vec![900, 30, 900, 900, 60], places), (20, 1860));
    }
}
