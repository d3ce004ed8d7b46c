//! Delegations with tokens that may be locked.

use cosmwasm_std::Addr;
use nym_mixnet_contract::msg::{
    ExecuteMsg as MixnetMsg, NodeDelegationResponse, PagedDelegatorDelegationsResponse, PagedNodeDelegationsResponse,
    PendingEpochEventsResponse, PendingRewardResponse, QueryMsg as MixnetQuery,
};
use nym_mixnet_contract::types::{Delegation, NodeId, PendingEpochEventKind};
use nym_vesting_contract::msg::{AllDelegationsResponse, ExecuteMsg, QueryMsg};

use super::deployment::Vesting;
use super::nodes::costs;
use crate::mixnet::{attributes_of, nym};
use crate::{Engine, HOUR};

fn delegate(mix_id: NodeId, amount: u128) -> ExecuteMsg {
    ExecuteMsg::DelegateToMixnode { mix_id, amount: nym(amount), on_behalf_of: None }
}

fn undelegate(mix_id: NodeId) -> ExecuteMsg {
    ExecuteMsg::UndelegateFromMixnode { mix_id, on_behalf_of: None }
}

fn delegation<E: Engine>(vesting: &mut Vesting<E>, owner: &Addr, node_id: NodeId) -> Option<Delegation> {
    let question = MixnetQuery::GetDelegationDetails {
        node_id,
        delegator: owner.to_string(),
        proxy: Some(vesting.contract.to_string()),
    };
    vesting.mixnet.ask::<NodeDelegationResponse>(&question).delegation
}

/// Stake and rewards come back to the account, whose tokens stay locked, and the mixnet contract says for whom it was.
pub(super) fn delegating_and_undelegating<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (_, mix_id) = vesting.mixnet.bond(1, 100_000_000, costs());
    let owner = vesting.create("owner", 1_000_000_000_000);
    vesting.refuses(&owner, &undelegate(mix_id), &[], "has delegated nothing of its vesting tokens");
    let executed = vesting.takes(&owner, &delegate(mix_id, 700_000_000_000));
    assert!(attributes_of(&executed, "vesting_delegation").is_empty());
    // A chain orders the attributes of messages that contracts send.
    let pending = attributes_of(&executed, "v2_pending_delegation");
    assert!(pending.contains(&("delegator".to_owned(), owner.to_string())), "{pending:?}");
    let question = MixnetQuery::GetPendingEpochEvents { limit: None, start_after: None };
    let pending = vesting.mixnet.ask::<PendingEpochEventsResponse>(&question).events.remove(0).event.kind;
    let proxy = Some(vesting.contract.clone());
    let amount = nym(700_000_000_000);
    assert_eq!(
        pending,
        PendingEpochEventKind::Delegate { owner: owner.clone(), node_id: mix_id, amount, proxy: proxy.clone() }
    );
    let made: AllDelegationsResponse = vesting.ask(&QueryMsg::GetAllDelegations { start_after: None, limit: None });
    let made = made.delegations[0].clone();
    assert_eq!((made.account_id, made.mix_id, made.amount.u128()), (1, mix_id, 700_000_000_000));
    let one =
        QueryMsg::GetDelegation { address: owner.to_string(), mix_id, block_timestamp_secs: made.block_timestamp };
    assert_eq!(vesting.ask::<nym_vesting_contract::types::VestingDelegation>(&one), made);
    vesting.mixnet.turn(&[mix_id]);
    let standing = delegation(&mut vesting, &owner, mix_id).expect("it stands now");
    assert_eq!((standing.owner, standing.proxy), (owner.clone(), proxy.clone()));

    vesting.mixnet.begin();
    vesting.mixnet.reward(mix_id, "1", "0.3");
    vesting.mixnet.finish(&[mix_id]);
    let question = MixnetQuery::GetPendingDelegatorReward {
        address: owner.to_string(),
        node_id: mix_id,
        proxy: proxy.map(String::from),
    };
    let earned = vesting.mixnet.ask::<PendingRewardResponse>(&question).amount_earned.expect("there is a stake");
    let earned = earned.amount.u128();
    assert!(earned > 0);
    // Rewards of locked tokens are not locked.
    let executed = vesting.takes(&owner, &ExecuteMsg::ClaimDelegatorReward { mix_id });
    assert!(attributes_of(&executed, "track_reaward").is_empty());
    assert_eq!(vesting.standing(&owner)[2..], [700_000_000_000, 0]);
    let about = |vesting_account_address| QueryMsg::GetHistoricalVestingStakingReward { vesting_account_address };
    assert_eq!(vesting.ask::<cosmwasm_std::Coin>(&about(owner.to_string())), nym(earned));

    vesting.takes(&owner, &undelegate(mix_id));
    vesting.refuses(&owner, &undelegate(mix_id), &[], "is already undelegating from node");
    // What came after could not be told from what comes back.
    vesting.refuses(&owner, &delegate(mix_id, 1), &[], "is already undelegating from node");
    vesting.mixnet.turn(&[]);
    assert_eq!((delegation(&mut vesting, &owner, mix_id), vesting.mixnet.balance(&owner)), (None, 0));
    let contract = vesting.contract.clone();
    assert_eq!(vesting.mixnet.balance(&contract), 1_000_000_000_000 + earned);
    let [spendable, locked, staked, _] = vesting.standing(&owner);
    assert_eq!((spendable + locked, staked), (1_000_000_000_000 + earned, 0));
    let vested = vesting.ask::<cosmwasm_std::Coin>(&QueryMsg::GetVestedCoins {
        vesting_account_address: owner.to_string(),
        block_time: None,
    });
    assert_eq!(spendable, vested.amount.u128() + earned);
}

/// An owner's own delegation and that of the vesting contract are two.
pub(super) fn two_delegations_of_one_owner<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (_, mix_id) = vesting.mixnet.bond(1, 100_000_000, costs());
    let owner = vesting.create("owner", 1000);
    vesting.mixnet.delegate("owner", mix_id, 50);
    vesting.takes(&owner, &delegate(mix_id, 700));
    vesting.mixnet.turn(&[]);
    let all = MixnetQuery::GetDelegatorDelegations { delegator: owner.to_string(), start_after: None, limit: None };
    let mut found = Vec::new();
    let mut question = all;
    // Page by page, as the keys of both have to be told apart.
    loop {
        let MixnetQuery::GetDelegatorDelegations { limit, .. } = &mut question else { unreachable!("it is this one") };
        *limit = Some(1);
        let page: PagedDelegatorDelegationsResponse = vesting.mixnet.ask(&question);
        let Some(last) = page.start_next_after else { break };
        found.extend(page.delegations);
        question = MixnetQuery::GetDelegatorDelegations {
            delegator: owner.to_string(),
            start_after: Some(last),
            limit: Some(1),
        };
    }
    let mut amounts: Vec<_> = found.iter().map(|one| (one.amount.amount.u128(), one.proxy.is_some())).collect();
    amounts.sort_unstable();
    assert_eq!(amounts, [(50, false), (700, true)]);
    let (mut start_after, mut count) = (None, 0);
    loop {
        let question = MixnetQuery::GetNodeDelegations { node_id: mix_id, start_after, limit: Some(1) };
        let page: PagedNodeDelegationsResponse = vesting.mixnet.ask(&question);
        count += page.delegations.len();
        start_after = page.start_next_after;
        if start_after.is_none() {
            break;
        }
    }
    assert_eq!(count, 2);

    vesting.mixnet.takes(&owner, &MixnetMsg::Undelegate { node_id: mix_id }, &[]);
    vesting.mixnet.turn(&[]);
    assert_eq!(vesting.mixnet.balance(&owner), 50);
    let own = MixnetMsg::Undelegate { node_id: mix_id };
    vesting.mixnet.refuses(&owner, &own, &[], "has delegated nothing");
    assert_eq!(vesting.standing(&owner)[2], 700);
}

/// Coins that reach a node too late come back, while an older delegation stays until its owner wants it.
pub(super) fn what_comes_too_late_comes_back_alone<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (operator, mix_id) = vesting.mixnet.bond(1, 100_000_000, costs());
    let owner = vesting.create("owner", 1000);
    vesting.takes(&owner, &delegate(mix_id, 300));
    vesting.mixnet.turn(&[]);
    vesting.takes(&owner, &delegate(mix_id, 200));
    vesting.mixnet.takes(&operator, &MixnetMsg::UnbondNymNode {}, &[]);
    vesting.mixnet.begin();
    // Whoever hurries would mix up the two.
    let anyone = vesting.mixnet.engine.account("anyone", &[]);
    let give_back = MixnetMsg::ReturnDelegations { node_id: mix_id, limit: None };
    vesting.mixnet.refuses(&anyone, &give_back, &[], "the next epoch is being prepared");
    vesting.mixnet.finish(&[]);
    assert_eq!(vesting.standing(&owner)[2], 300);
    vesting.mixnet.takes(&anyone, &give_back, &[]);
    assert_eq!(vesting.standing(&owner)[2], 0);
    let contract = vesting.contract.clone();
    assert_eq!(vesting.mixnet.balance(&contract), 1000);
}

pub(super) fn caps<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (_, mix_id) = vesting.mixnet.bond(1, 100_000_000, costs());
    let (owner, admin) = (vesting.create("owner", 1000), vesting.mixnet.admin.clone());
    let cap = |cap: &str| ExecuteMsg::UpdateLockedPledgeCap {
        address: owner.to_string(),
        cap: cap.parse().expect("a share or an amount"),
    };
    vesting.takes(&admin, &cap("0.1"));
    vesting.refuses(&owner, &delegate(mix_id, 101), &[], "101 would be staked: the account's cap is 100");
    vesting.takes(&owner, &delegate(mix_id, 60));
    vesting.refuses(&owner, &delegate(mix_id, 41), &[], "101 would be staked");
    vesting.refuses(&owner, &delegate(mix_id, 0), &[], "does nothing");
    vesting.refuses(&owner, &delegate(99, 1), &[], "no node 99 is bonded");
    vesting.takes(&admin, &cap("5000"));
    vesting.refuses(&owner, &delegate(mix_id, 941), &[], "the account has 940 in the contract");
    // Each delegation is kept by its time, up to a number.
    for _ in 1..25 {
        vesting.mixnet.engine.advance_time(2);
        vesting.takes(&owner, &delegate(mix_id, 1));
    }
    vesting.mixnet.engine.advance_time(2);
    vesting.refuses(&owner, &delegate(mix_id, 1), &[], "25 times");
    assert_eq!(vesting.standing(&owner)[2], 84);
    vesting.mixnet.turn(&[]);
    vesting.takes(&owner, &undelegate(mix_id));
    vesting.mixnet.turn(&[]);
    assert_eq!(vesting.standing(&owner)[2], 0);
}

/// What is no longer locked can become the owner's own without being taken back first.
pub(super) fn becoming_the_owners_own<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (_, node_id) = vesting.mixnet.bond(1, 100_000_000, costs());
    let owner = vesting.create("owner", 1000);
    vesting.mixnet.delegate("owner", node_id, 50);
    vesting.takes(&owner, &delegate(node_id, 600));
    let migrate = MixnetMsg::MigrateVestedDelegation { mix_id: node_id };
    vesting.mixnet.refuses(&owner, &migrate, &[], "through the vesting contract");
    vesting.mixnet.turn(&[]);
    vesting.takes(&owner, &delegate(node_id, 100));
    vesting.mixnet.refuses(&owner, &migrate, &[], "changes at the end of the epoch");
    vesting.mixnet.turn(&[]);
    // One or two of four periods are over; 300 are in the contract.
    vesting.mixnet.refuses(&owner, &migrate, &[], "of the stake are still vesting");
    assert_eq!(vesting.standing(&owner)[2], 700);
    vesting.mixnet.engine.advance_time(2 * HOUR);
    let events = vesting.mixnet.takes(&owner, &migrate, &[]).events;
    let migration = events.iter().find(|event| event.ty == "wasm-v2_vested_stake_migration");
    let proxy = migration.and_then(|event| event.attributes.iter().find(|attribute| attribute.key == "proxy"));
    assert_eq!(proxy.map(|attribute| attribute.value.as_str()), Some(vesting.contract.as_str()), "{events:?}");
    assert_eq!(vesting.standing(&owner)[2..], [0, 700]);
    assert_eq!(delegation(&mut vesting, &owner, node_id), None);
    vesting.mixnet.takes(&owner, &MixnetMsg::Undelegate { node_id }, &[]);
    vesting.mixnet.turn(&[]);
    assert_eq!(vesting.mixnet.balance(&owner), 750);
}

pub(super) fn the_admin_makes_stakes_their_owners_own<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let owners = ["operator", "alice", "bob", "carol"].map(|name| vesting.create(name, 100_000_000));
    let (operator, admin) = (&owners[0], vesting.mixnet.admin.clone());
    vesting.takes(operator, &vesting.bond_message(operator, 1, 100_000_000));
    let [alice, bob, carol] = [1, 2, 3].map(|index| {
        vesting.takes(&owners[index], &delegate(1, 100_000_000));
        format!(r#"{{"mix_id":1,"owner":"{}"}}"#, owners[index])
    });
    vesting.mixnet.turn(&[]);
    let messages = [
        format!(r#"{{"admin_migrate_vested_mix_node":{{"owner":"{operator}"}}}}"#),
        format!(r#"{{"admin_migrate_vested_delegation":{alice}}}"#),
        format!(r#"{{"admin_batch_migrate_vested_delegations":{{"entries":[{bob},{carol}]}}}}"#),
    ];
    for message in &messages {
        for (sender, words) in [(operator, "Caller is not admin"), (&admin, "still vesting")] {
            let refusal = vesting.mixnet.execute_json(sender, message, &[]).expect_err(words);
            assert!(refusal.contains(words), "{refusal}");
        }
    }
    vesting.mixnet.wait(4);
    for message in &messages {
        vesting.mixnet.execute_json(&admin, message, &[]).expect("all has vested");
    }
    for owner in &owners {
        assert_eq!(vesting.standing(owner)[2..], [0, 100_000_000]);
    }
    vesting.mixnet.takes(&owners[3], &MixnetMsg::Undelegate { node_id: 1 }, &[]);
    vesting.mixnet.takes(operator, &MixnetMsg::UnbondNymNode {}, &[]);
}

/// The vesting contract cannot cancel requests, so its exits follow whatever is queued.
pub(super) fn leaving_while_no_epoch_ends<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let [operator, delegator] = ["operator", "delegator"].map(|name| vesting.create(name, 1_000_000_000));
    vesting.takes(&operator, &vesting.bond_message(&operator, 1, 100_000_000));
    vesting.takes(&operator, &ExecuteMsg::PledgeMore { amount: nym(5) });
    vesting.takes(&delegator, &delegate(1, 700));
    vesting.takes(&delegator, &undelegate(1));
    vesting.takes(&operator, &ExecuteMsg::UnbondMixnode {});
    vesting.mixnet.complete_exits_after(2 * HOUR);
    for owner in [operator, delegator] {
        assert_eq!(vesting.standing(&owner), [250_000_000, 750_000_000, 0, 0]);
    }
}
