//! What the contract owes, and payments that fail.

use cosmwasm_std::Addr;
use nym_mixnet_contract::msg::{ExecuteMsg, PagedUnpaidResponse, QueryMsg, SolvencyResponse, UnpaidResponse};

use super::deployment::{Mixnet, attributes_of, costs, dec, nym, usual_costs};
use crate::Engine;

const POOL: u128 = 250_000_000_000_000;

fn pair(name: &str, value: impl ToString) -> (String, String) {
    (name.to_owned(), value.to_string())
}

fn solvency<E: Engine>(mixnet: &mut Mixnet<E>) -> (u128, u128, u128) {
    let SolvencyResponse { balance, reward_pool, owed } = mixnet.solvency();
    assert!([&balance, &reward_pool, &owed].iter().all(|coin| coin.denom == "unym"));
    (balance.amount.u128(), reward_pool.amount.u128(), owed.amount.u128())
}

fn unpaid<E: Engine>(mixnet: &mut Mixnet<E>, owner: &Addr) -> UnpaidResponse {
    let answer: UnpaidResponse = mixnet.ask(&QueryMsg::GetUnpaid { address: owner.to_string() });
    assert_eq!(&answer.owner, owner);
    answer
}

/// A contract that has its whole pool can pay everybody at any time, and says so.
pub(super) fn a_funded_contract_is_solvent<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy_with(engine, |message| message.epochs_in_interval = 2);
    assert_eq!(solvency(&mut mixnet), (POOL, POOL, 0));
    let (operator, node_id) = mixnet.bond(1, 100_000_000, costs("0.1", 0));
    let alice = mixnet.delegate("alice", node_id, 50_000_000);
    mixnet.account("operator 1", 7);
    mixnet.takes(&operator, &ExecuteMsg::PledgeMore {}, &[nym(7)]);
    // Queued coins are owed like stakes.
    assert_eq!(solvency(&mut mixnet), (POOL + 150_000_007, POOL, 150_000_007));
    mixnet.turn(&[node_id]);
    mixnet.begin();
    mixnet.reward(node_id, "1", "0.5");
    let given = mixnet.removed_from_pool();
    assert!(given > dec("1000"));
    let expected = (POOL + 150_000_007, POOL - given.to_uint_floor().u128(), 150_000_007 + given.to_uint_ceil().u128());
    assert_eq!(solvency(&mut mixnet), expected);
    assert_eq!(mixnet.solvency().shortfall(), 0, "rounding is no shortfall");
    // The end of the interval moves nothing between the two.
    mixnet.finish(&[]);
    assert!(mixnet.removed_from_pool().is_zero());
    assert_eq!(solvency(&mut mixnet), expected);

    // When everybody has left, the pool is left, and less than a base unit for each payment.
    mixnet.takes(&operator, &ExecuteMsg::WithdrawOperatorReward {}, &[]);
    mixnet.takes(&alice, &ExecuteMsg::Undelegate { node_id }, &[]);
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.turn(&[]);
    let (balance, pool, owed) = solvency(&mut mixnet);
    assert!(pool == expected.1 && owed <= 3 && balance + 1 >= pool + owed, "{balance} for {pool} and {owed}");
}

/// Nobody waits for somebody whom the contract cannot pay, and nobody loses what they are owed.
/// `lose` takes coins out of the contract, which each engine does in its own way.
///
/// # Panics
/// When the contract fails the scenario.
pub fn a_payment_that_fails_is_kept<E: Engine>(engine: &mut E, lose: impl FnOnce(&mut Mixnet<E>, u128)) {
    let mut mixnet = Mixnet::deploy(engine);
    let (operator, node_id) = mixnet.bond(1, 10_000_000_000, usual_costs());
    let [alice, bob, carol] = [("alice", 18_000_000_000), ("bob", 1_000_000_000), ("carol", 1000)]
        .map(|(name, amount)| mixnet.delegate(name, node_id, amount));
    mixnet.turn(&[node_id]);
    mixnet.begin();
    mixnet.reward(node_id, "1", "0.5");
    mixnet.finish(&[]);
    // The state that earlier code left when nobody had funded its rewards.
    lose(&mut mixnet, POOL);
    let mut worth = |delegator, stake| {
        let earned = mixnet.delegator_reward(delegator, node_id).amount_earned;
        stake + earned.expect("there is a delegation").amount.u128()
    };
    let (owed, of_carol) = (worth(&bob, 1_000_000_000), worth(&carol, 1000));
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    for delegator in [&alice, &bob, &carol] {
        mixnet.takes(delegator, &ExecuteMsg::Undelegate { node_id }, &[]);
    }
    mixnet.begin();
    let reconciled = mixnet.reconcile();
    mixnet.assign_all(&[]);

    let attributes = attributes_of(&reconciled, "v2_failed_payment");
    let payment = [pair("owner", &bob), pair("amount", nym(owed))];
    assert_eq!(attributes[..2], payment);
    assert_eq!(attributes[2].0, "error_message");
    assert!(mixnet.balance(&operator) > 10_000_000_000 && mixnet.balance(&alice) > 18_000_000_000);
    assert_eq!((mixnet.balance(&bob), mixnet.balance(&carol)), (0, of_carol));
    assert_eq!(unpaid(&mut mixnet, &bob).amounts, [nym(owed)]);
    assert_eq!(unpaid(&mut mixnet, &carol).amounts, []);
    let page: PagedUnpaidResponse = mixnet.ask(&QueryMsg::GetUnpaidPaged { limit: None, start_after: None });
    assert_eq!((page.payments.len(), page.start_next_after), (1, Some(bob.to_string())));
    let after = QueryMsg::GetUnpaidPaged { limit: None, start_after: Some(bob.to_string()) };
    assert!(mixnet.ask::<PagedUnpaidResponse>(&after).payments.is_empty());
    let (balance, _, debts) = solvency(&mut mixnet);
    assert!(balance < owed && debts >= owed);

    // He cannot be paid yet; what he is owed stays. Then somebody pays in.
    let withdraw = ExecuteMsg::WithdrawUnpaid { owner: None };
    mixnet.refuses(&bob, &withdraw, &[], "");
    mixnet.refuses(&carol, &withdraw, &[], "no unpaid funds for");
    mixnet.fund(owed);
    // An owner that is a contract may know no such message: anybody sends it, and the owner is paid.
    let for_bob = |owner: &str| ExecuteMsg::WithdrawUnpaid { owner: Some(owner.to_owned()) };
    mixnet.refuses(&carol, &for_bob("bob"), &[], "");
    mixnet.refuses(&bob, &for_bob(carol.as_str()), &[], "no unpaid funds for");
    let executed = mixnet.takes(&carol, &for_bob(bob.as_str()), &[]);
    assert_eq!(attributes_of(&executed, "v2_withdraw_unpaid"), payment);
    assert_eq!((mixnet.balance(&bob), mixnet.balance(&carol)), (owed, of_carol));
    mixnet.refuses(&bob, &withdraw, &[], "no unpaid funds for");
}
