//! What the contract never stores, whoever sends it: a description that keeps others from reading it, a setting that
//! stops epochs or changes what operators chose, coins that nobody could get back.

use cosmwasm_std::{Uint128, coin, to_json_vec};
use nym_mixnet_contract::msg::{ExecuteMsg, InstantiateMsg, QueryMsg};
use nym_mixnet_contract::types::{
    ActiveSetUpdate, ConfigScoreParamsUpdate, ContractStateParams, ContractStateParamsUpdate, DelegationsParams,
    IntervalRewardingParamsUpdate, NodeConfigUpdate, NodeCostParams, OperatorsParamsUpdate, Range, RewardedSetParams,
    VersionScoreFormulaParams,
};

use super::deployment::{Mixnet, costs, dec, instantiation, nym, percent, usual_costs};
use crate::{Contract, Engine};

/// The list of nodes is read by everybody, and a chain limits what a question may cost.
pub(super) fn of_what_a_node_says_about_itself<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let (owner, node_id) = mixnet.bond(1, 100_000_000, usual_costs());
    let host = |host: String| ExecuteMsg::UpdateNodeConfig {
        update: NodeConfigUpdate { host: Some(host), ..NodeConfigUpdate::default() },
    };
    mixnet.refuses(&owner, &host("h".repeat(256)), &[], "the host has 256 bytes");
    // In an answer each of these takes six characters.
    mixnet.refuses(&owner, &host("\u{1}".repeat(255)), &[], "control characters");
    mixnet.takes(&owner, &host("h".repeat(255)), &[]);

    let foreign = || NodeCostParams { interval_operating_cost: coin(40_000_000, "u".repeat(1000)), ..usual_costs() };
    let words = "expected coins of 'unym'";
    mixnet.refuses(&owner, &ExecuteMsg::UpdateCostParams { new_costs: foreign() }, &[], words);
    let other = mixnet.account("operator 2", 100_000_000);
    let (message, pledge) = mixnet.bond_message(&other, 2, 100_000_000, foreign());
    mixnet.refuses(&other, &message, &[pledge], words);
    assert_eq!(mixnet.rewarding(node_id).cost_params, costs("0.2", 40_000_000));
}

pub(super) fn of_settings<E: Engine>(engine: &mut E) {
    let [admin, validator] = ["admin", "validator"].map(|name| engine.account(name, &[nym(10)]));
    let code = engine.store(Contract::Mixnet);
    let mut refuses = |change: fn(&mut InstantiateMsg), words: &str| {
        let mut message = instantiation(&validator, &admin);
        change(&mut message);
        let bytes = to_json_vec(&message).expect("messages have a JSON form");
        let refusal = engine.instantiate(&admin, code, &bytes, &[], None).expect_err(words);
        assert!(refusal.contains(words), "'{refusal}', not '{words}'");
    };
    refuses(|message| message.profit_margin = Range { minimum: percent("0.5"), maximum: percent("0.1") }, "50% - 10%");
    refuses(|message| message.interval_operating_cost.minimum = Uint128::MAX, "its minimum is above its maximum");
    refuses(|message| message.version_score_params.penalty = dec("1.1"), "a penalty of 1.1");
    refuses(|message| message.initial_rewarding_params.rewarded_set_params.mixnodes = 31, "31 mixnodes cannot be");
    refuses(|message| message.initial_rewarding_params.initial_staking_supply = dec("0"), "too small to divide");
    refuses(
        |message| message.initial_rewarding_params.initial_reward_pool = dec("1000000000000001"),
        "units that exist",
    );
    refuses(
        |message| message.initial_rewarding_params.active_set_work_factor = dec("0.9"),
        "a reward calculation overflows",
    );

    let mut mixnet = Mixnet::deploy(engine);
    let admin = mixnet.admin.clone();
    let before: ContractStateParams = mixnet.ask(&QueryMsg::GetStateParams {});
    let settings = |update| ExecuteMsg::UpdateContractStateParams { update };
    let operators = |update| {
        settings(ContractStateParamsUpdate { operators_params: Some(update), ..ContractStateParamsUpdate::default() })
    };
    let pledge = |minimum| OperatorsParamsUpdate { minimum_pledge: Some(minimum), ..OperatorsParamsUpdate::default() };
    let swapped = Some(Range { minimum: percent("0.5"), maximum: percent("0.1") });
    let delegations_params = Some(DelegationsParams { minimum_delegation: Some(coin(1, "unyx")) });
    let config_score_params = Some(ConfigScoreParamsUpdate {
        version_score_formula_params: Some(VersionScoreFormulaParams { penalty: dec("2"), penalty_scaling: dec("1") }),
        ..ConfigScoreParamsUpdate::default()
    });
    for (message, words) in [
        (operators(pledge(coin(100_000_000, "unyx"))), "expected coins of 'unym', not of 'unyx'"),
        (operators(pledge(nym(u128::MAX))), "base units that exist"),
        (operators(OperatorsParamsUpdate { profit_margin: swapped, ..Default::default() }), "no value is in the range"),
        (settings(ContractStateParamsUpdate { delegations_params, ..Default::default() }), "not of 'unyx'"),
        (settings(ContractStateParamsUpdate { config_score_params, ..Default::default() }), "a penalty of 2"),
    ] {
        mixnet.refuses(&admin, &message, &[], words);
    }
    assert_eq!(mixnet.ask::<ContractStateParams>(&QueryMsg::GetStateParams {}), before);

    type Update = IntervalRewardingParamsUpdate;
    for (updated_params, words) in [
        (Update { reward_pool: Some(dec("1000000000000001")), ..Update::default() }, "base units that exist"),
        (Update { staking_supply: Some(dec("0")), ..Update::default() }, "too small to divide"),
        (Update { active_set_work_factor: Some(dec("0.5")), ..Update::default() }, "a reward calculation overflows"),
        (
            Update { active_set_work_factor: Some(dec("100000000000")), ..Update::default() },
            "a reward calculation overflows",
        ),
    ] {
        for force_immediately in [false, true] {
            let message = ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately };
            mixnet.refuses(&admin, &message, &[], words);
        }
    }
    nothing_that_a_transition_computes_with(&mut mixnet);
}

/// A transition ends with what it began with, also where the admin is in a hurry.
fn nothing_that_a_transition_computes_with<E: Engine>(mixnet: &mut Mixnet<E>) {
    let admin = mixnet.admin.clone();
    let rewarded_set_params = Some(RewardedSetParams { entry_gateways: 1, exit_gateways: 1, mixnodes: 3, standby: 0 });
    mixnet.begin();
    for force_immediately in [false, true] {
        let updated_params = IntervalRewardingParamsUpdate { rewarded_set_params, ..Default::default() };
        let update = ActiveSetUpdate { entry_gateways: 1, exit_gateways: 1, mixnodes: 3 };
        for message in [
            ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately },
            ExecuteMsg::UpdateActiveSetDistribution { update, force_immediately },
            ExecuteMsg::UpdateIntervalConfig { epochs_in_interval: 1, epoch_duration_secs: 1, force_immediately },
        ] {
            mixnet.refuses(&admin, &message, &[], "the next epoch is being prepared");
        }
    }
    mixnet.finish(&[]);
}

/// They stay with the sender: no message could give them back.
pub(super) fn of_coins_with_messages_that_need_none<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let (operator, node_id) = mixnet.bond(1, 100_000_000, usual_costs());
    let delegator = mixnet.delegate("delegator", node_id, 1_000_000);
    mixnet.turn(&[]);
    mixnet.account("delegator", 500);
    mixnet.account("operator 1", 700);
    let words = |amount: u128| format!("this message needs no coins, and {amount}unym came with it");
    for message in [ExecuteMsg::Undelegate { node_id }, ExecuteMsg::WithdrawDelegatorReward { node_id }] {
        mixnet.refuses(&delegator, &message, &[nym(500)], &words(500));
    }
    let update = NodeConfigUpdate::default();
    for message in [
        ExecuteMsg::UnbondNymNode {},
        ExecuteMsg::UpdateNodeConfig { update },
        ExecuteMsg::DecreasePledge { decrease_by: nym(1) },
        ExecuteMsg::WithdrawOperatorReward {},
        ExecuteMsg::WithdrawUnpaid { owner: None },
        ExecuteMsg::AcceptAdmin {},
    ] {
        mixnet.refuses(&operator, &message, &[nym(700)], &words(700));
    }
    assert_eq!((mixnet.balance(&delegator), mixnet.balance(&operator)), (500, 700));
}
