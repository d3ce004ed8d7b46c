//! A custodian: somebody whose tokens are vesting, and who delegates some of them meanwhile.

use futures::{TryStreamExt, future};
use nym_mixnet_contract::constants::NYM;
use nym_mixnet_contract::types::PendingEpochEventKind;
use nyxd_client::vesting::Vesting;
use nyxd_client::vesting::contract::types::{PledgeCap, VestingSpecification};

use crate::chain::{DENOM, coin};
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::steps::Outcome;
use crate::words::nym;

/// What vests.
const VESTING: u128 = 500 * NYM;
/// What of it is delegated: more than will be vested for a year.
const DELEGATED: u128 = 400 * NYM;

/// Makes the custodian's account, from which the first node gets a delegation. That is its first transaction, and is not repeated.
pub async fn delegate(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let Localnet { accounts, mixnet, contracts, .. } = network;
    let (custodian, contract) = (&accounts.custodian, &contracts["vesting"]);
    if network.chain.sent_by(&custodian.address).await? > 0 {
        return Ok(((), Outcome::held("left as it is")));
    }
    let Some(node_id) = network.nodes.iter().find_map(|node| node.id) else {
        return Ok(((), Outcome::held("none: there is no node to delegate to")));
    };
    let vesting = Vesting::new(network.client(custodian), contract.clone());
    if vesting.account(&custodian.address).await?.is_none() {
        let admin = Vesting::new(network.client(accounts.admin("vesting")), contract.clone());
        let (schedule, all) = (VestingSpecification::default(), PledgeCap::Absolute(VESTING.into()));
        admin.create_account(&custodian.address, None, schedule, Some(all), coin(VESTING)).await?;
    }
    vesting.delegate(node_id, coin(DELEGATED), None).await?;

    // Both contracts have to say the same.
    let through_vesting =
        |owner: &str, proxy: Option<&str>| owner == custodian.address.as_ref() && proxy == Some(contract.as_ref());
    let standing = mixnet.delegator_delegations(&custodian.address);
    let standing = standing.try_filter(|one| {
        future::ready(through_vesting(one.owner.as_str(), one.proxy.as_ref().map(|proxy| proxy.as_str())))
    });
    let waiting = mixnet.pending_epoch_events().try_filter(|event| {
        future::ready(matches!(&event.event.kind, PendingEpochEventKind::Delegate { owner, proxy, .. }
            if through_vesting(owner.as_str(), proxy.as_ref().map(|proxy| proxy.as_str()))))
    });
    let seen = standing.try_collect::<Vec<_>>().await?.len() + waiting.try_collect::<Vec<_>>().await?.len();
    let staked = vesting.schedule(&custodian.address).await?.map(|schedule| schedule.delegated.amount.u128());
    let outcome = if seen == 1 && staked == Some(DELEGATED) {
        Outcome::held(format!("{} of {} to node {node_id}", nym(DELEGATED), nym(VESTING)))
    } else {
        Outcome::broken(format!(
            "the vesting contract has delegated {staked:?}{DENOM}, and the mixnet contract has {seen} such delegations"
        ))
    };
    Ok(((), outcome))
}
