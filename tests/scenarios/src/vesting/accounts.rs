//! Accounts: made, asked about, withdrawn from, given away.

use cosmwasm_std::{Addr, coin};
use nym_vesting_contract::msg::{ExecuteMsg, QueryMsg};
use nym_vesting_contract::types::{Account, PledgeCap, VestingSpecification};

use super::deployment::Vesting;
use crate::mixnet::{attributes_of, nym};
use crate::{Engine, HOUR};

fn pair(name: &str, value: impl ToString) -> (String, String) {
    (name.to_owned(), value.to_string())
}

/// Every question has the answer that published clients read.
pub(super) fn answers<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let [owner, staker] = ["owner", "staker"].map(|name| vesting.mixnet.engine.account(name, &[]));
    let admin = vesting.mixnet.admin.clone();
    let create = format!(
        r#"{{"create_account":{{"owner_address":"{owner}","staking_address":"{staker}","vesting_spec":{{"start_time":1000,"period_seconds":100,"num_periods":2}},"cap":{{"Percent":"0.25"}}}}}}"#
    );
    let contract = vesting.contract.clone();
    vesting.mixnet.engine.account("admin", &[nym(1001)]);
    let made = vesting.mixnet.engine.execute(&admin, &contract, create.as_bytes(), &[nym(1001)]).expect("it is right");
    assert_eq!(
        attributes_of(&made, "new_periodic_vesting_account"),
        [pair("owner", &owner), pair("amount", "1001unym"), pair("staking_address", &staker), pair("start_time", 1000)]
    );
    let (coin, none) = (r#"{"denom":"unym","amount":"1001"}"#, r#"{"denom":"unym","amount":"0"}"#);
    let about = |question: &str| format!(r#"{{"{question}":{{"vesting_account_address":"{owner}"}}}}"#);
    let early = |question: &str| {
        format!(r#"{{"{question}":{{"vesting_account_address":"{owner}","block_time":"1150000000000"}}}}"#)
    };
    let of = |question: &str| format!(r#"{{"{question}":{{"address":"{owner}"}}}}"#);
    let account = format!(
        r#"{{"owner_address":"{owner}","staking_address":"{staker}","start_time":"1000000000000","periods":[{{"start_time":1000,"period_seconds":100}},{{"start_time":1100,"period_seconds":100}}],"coin":{coin},"storage_key":1,"pledge_cap":{{"percent":"0.25"}}}}"#
    );
    let (half, rest) = (r#"{"denom":"unym","amount":"500"}"#, r#"{"denom":"unym","amount":"501"}"#);
    for (question, answer) in [
        (r#"{"admin":{}}"#.to_owned(), format!(r#"{{"admin":"{admin}"}}"#)),
        (r#"{"get_offered_admin":{}}"#.to_owned(), r#"{"admin":null}"#.to_owned()),
        (
            r#"{"get_cw2_contract_version":{}}"#.to_owned(),
            r#"{"contract":"crate:nym-vesting-contract","version":"1.4.6"}"#.to_owned(),
        ),
        (
            r#"{"get_accounts_paged":{"limit":1}}"#.to_owned(),
            format!(r#"{{"accounts":[{{"account_id":1,"owner":"{owner}"}}],"start_next_after":"{owner}"}}"#),
        ),
        (
            format!(r#"{{"get_accounts_paged":{{"start_next_after":"{owner}"}}}}"#),
            r#"{"accounts":[],"start_next_after":null}"#.to_owned(),
        ),
        (
            r#"{"get_accounts_vesting_coins_paged":{}}"#.to_owned(),
            format!(
                r#"{{"accounts":[{{"account_id":1,"owner":"{owner}","still_vesting":{none}}}],"start_next_after":null}}"#
            ),
        ),
        (early("locked_coins"), rest.to_owned()),
        (early("spendable_coins"), half.to_owned()),
        (early("get_vested_coins"), half.to_owned()),
        (early("get_vesting_coins"), rest.to_owned()),
        (about("spendable_coins"), coin.to_owned()),
        (about("get_start_time"), r#""1000000000000""#.to_owned()),
        (about("get_end_time"), r#""1200000000000""#.to_owned()),
        (about("get_original_vesting"), format!(r#"{{"amount":{coin},"number_of_periods":2,"period_duration":100}}"#)),
        (about("get_historical_vesting_staking_reward"), none.to_owned()),
        (about("get_spendable_vested_coins"), coin.to_owned()),
        (about("get_spendable_reward_coins"), none.to_owned()),
        (about("get_delegated_coins"), none.to_owned()),
        (about("get_pledged_coins"), none.to_owned()),
        (about("get_staked_coins"), none.to_owned()),
        (about("get_withdrawn_coins"), none.to_owned()),
        (of("get_account"), account),
        (of("get_mixnode"), "null".to_owned()),
        (of("get_gateway"), "null".to_owned()),
        (of("get_current_vesting_period"), r#""after""#.to_owned()),
        (
            format!(r#"{{"get_delegation_times":{{"address":"{owner}","mix_id":7}}}}"#),
            format!(r#"{{"owner":"{owner}","account_id":1,"mix_id":7,"delegation_timestamps":[]}}"#),
        ),
        (format!(r#"{{"get_total_delegation_amount":{{"address":"{owner}","mix_id":7}}}}"#), none.to_owned()),
        (r#"{"get_all_delegations":{}}"#.to_owned(), r#"{"delegations":[],"start_next_after":null}"#.to_owned()),
    ] {
        assert_eq!(vesting.ask_json(&question), answer, "{question}");
    }
    assert!(vesting.ask_json(r#"{"get_contract_version":{}}"#).contains(r#""contract_name":"nym-vesting-contract""#));
    // How wallets learn that there is no account. Its staking address has none.
    for question in [about("get_start_time"), of("get_account"), of("get_mixnode")] {
        let question = question.replace(owner.as_str(), staker.as_str());
        let refusal = vesting.mixnet.engine.query(&contract, question.as_bytes()).expect_err("there is no account");
        assert!(refusal.contains(&format!("Account does not exist - {staker}")), "{refusal}");
    }
}

pub(super) fn refusals_of_the_admin<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (admin, owner) = (vesting.mixnet.admin.clone(), vesting.create("owner", 1000));
    let other = vesting.mixnet.account("other", 1000);
    vesting.mixnet.engine.account("admin", &[nym(1000), coin(1000, "unyx")]);
    let create = |owner: &Addr, staker: Option<&Addr>, start: Option<u64>, seconds: u64, periods: u64| {
        let specification =
            VestingSpecification { start_time: start, period_seconds: Some(seconds), num_periods: Some(periods) };
        ExecuteMsg::CreateAccount {
            owner_address: owner.to_string(),
            staking_address: staker.map(Addr::to_string),
            vesting_spec: Some(specification),
            cap: None,
        }
    };
    let usual = create(&other, None, None, 100, 10);
    vesting.refuses(&other, &usual, &[nym(1000)], "Caller is not admin");
    for (message, funds, words) in [
        (create(&owner, None, None, 100, 10), vec![nym(1000)], "has a vesting account already"),
        (create(&other, Some(&owner), None, 100, 10), vec![nym(1000)], "another address has to stake"),
        (create(&other, None, None, 100, 0), vec![nym(1000)], "0 periods"),
        (create(&other, None, None, 100, 121), vec![nym(1000)], "1 to 120"),
        (create(&other, None, None, 0, 10), vec![nym(1000)], "a period of 0 seconds"),
        (create(&other, None, None, u64::MAX, 10), vec![nym(1000)], "by the year 2554"),
        (create(&other, None, Some(u64::MAX), 1, 1), vec![nym(1000)], "by the year 2554"),
        (create(&other, None, Some(u64::MAX / 1_000_000_000), 1, 1), vec![nym(1000)], "by the year 2554"),
        (usual.clone(), vec![nym(9)], "cannot be divided into 10 periods"),
        (usual.clone(), vec![], "No funds sent"),
        (usual.clone(), vec![coin(1000, "unyx")], "Must send reserve token 'unym'"),
        (usual, vec![nym(500), coin(500, "unyx")], "Sent more than one denomination"),
    ] {
        vesting.refuses(&admin, &message, &funds, words);
    }
    let cap = |address: &Addr| ExecuteMsg::UpdateLockedPledgeCap {
        address: address.to_string(),
        cap: PledgeCap::Absolute(7u128.into()),
    };
    let mixnet = ExecuteMsg::UpdateMixnetAddress { address: other.to_string() };
    let offer = ExecuteMsg::OfferAdmin { admin: Some(other.to_string()) };
    for message in [&cap(&owner), &mixnet, &offer] {
        vesting.refuses(&other, message, &[], "Caller is not admin");
    }
    vesting.refuses(&admin, &cap(&other), &[], "Account does not exist");
    vesting.refuses(&admin, &cap(&owner), &[nym(5)], "This message does no accept funds");
    vesting.takes(&admin, &cap(&owner));
    let account: Account = vesting.ask(&QueryMsg::GetAccount { address: owner.to_string() });
    assert_eq!(account.cap().u128(), 7);
    vesting.refuses(&other, &ExecuteMsg::AcceptAdmin {}, &[], "was not offered");
    vesting.takes(&admin, &offer);
    vesting.takes(&other, &ExecuteMsg::AcceptAdmin {});
    vesting.refuses(&admin, &cap(&owner), &[], "Caller is not admin");
}

/// The example of the specification, with hours for its hundreds of seconds.
pub(super) fn withdrawing_what_is_vested<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (_, mix_id) = vesting.mixnet.bond(1, 100_000_000, super::nodes::costs());
    let owner = vesting.create("owner", 1000);
    let withdraw = |amount| ExecuteMsg::WithdrawVestedCoins { amount };
    vesting.refuses(&owner, &withdraw(nym(1)), &[], "0 of the account can be spent now");
    vesting.takes(&owner, &ExecuteMsg::DelegateToMixnode { mix_id, amount: nym(300), on_behalf_of: None });
    // Two and a half periods.
    vesting.mixnet.engine.advance_time(3 * HOUR);
    assert_eq!(vesting.standing(&owner), [500, 200, 300, 0]);
    vesting.refuses(&owner, &withdraw(nym(501)), &[], "500 of the account can be spent now");
    vesting.refuses(&owner, &withdraw(nym(0)), &[], "does nothing");
    vesting.refuses(&owner, &withdraw(coin(1, "unyx")), &[], "expected coins of 'unym'");
    let executed = vesting.takes(&owner, &withdraw(nym(500)));
    assert_eq!(
        attributes_of(&executed, "vested_coins_withdraw"),
        [pair("owner", &owner), pair("amount", "500unym"), pair("remaining_spendable", "200unym")]
    );
    assert_eq!((vesting.mixnet.balance(&owner), vesting.standing(&owner)), (500, [0, 200, 300, 500]));
    vesting.mixnet.engine.advance_time(2 * HOUR);
    assert_eq!(vesting.standing(&owner), [200, 0, 300, 500]);
    let nobody = vesting.mixnet.engine.account("nobody", &[]);
    vesting.refuses(&nobody, &withdraw(nym(1)), &[], "Account does not exist");
}

pub(super) fn other_owners_and_stakers<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (_, mix_id) = vesting.mixnet.bond(1, 100_000_000, super::nodes::costs());
    let [owner, rich] = [("owner", 1000), ("rich", 2000)].map(|(name, amount)| vesting.create(name, amount));
    let [heir, staker] = ["heir", "staker"].map(|name| vesting.mixnet.engine.account(name, &[]));
    let stakes_for = |to: Option<&Addr>| ExecuteMsg::UpdateStakingAddress { to_address: to.map(Addr::to_string) };
    let give = |to: &Addr| ExecuteMsg::TransferOwnership { to_address: to.to_string() };
    let delegate = |owner: Option<&Addr>| ExecuteMsg::DelegateToMixnode {
        mix_id,
        amount: nym(100),
        on_behalf_of: owner.map(Addr::to_string),
    };
    let undelegate =
        |owner: Option<&Addr>| ExecuteMsg::UndelegateFromMixnode { mix_id, on_behalf_of: owner.map(Addr::to_string) };

    vesting.refuses(&owner, &stakes_for(Some(&rich)), &[], "another address has to stake");
    vesting.refuses(&staker, &delegate(Some(&owner)), &[], "does not stake for");
    let executed = vesting.takes(&owner, &stakes_for(Some(&staker)));
    assert_eq!(attributes_of(&executed, "ownership_transfer"), [pair("from", "none"), pair("to", &staker)]);
    vesting.takes(&staker, &delegate(Some(&owner)));
    vesting.refuses(&staker, &delegate(None), &[], "Account does not exist");
    vesting.refuses(&staker, &ExecuteMsg::WithdrawVestedCoins { amount: nym(1) }, &[], "Account does not exist");
    vesting.mixnet.turn(&[]);

    // What the mixnet contract owes the old owner would find nobody.
    vesting.refuses(&owner, &give(&heir), &[], "100unym is staked");
    vesting.takes(&staker, &undelegate(Some(&owner)));
    vesting.refuses(&owner, &give(&heir), &[], "100unym is staked");
    vesting.mixnet.turn(&[]);
    vesting.refuses(&owner, &give(&rich), &[], "has a vesting account already");
    vesting.refuses(&owner, &give(&owner), &[], "has a vesting account already");
    let executed = vesting.takes(&owner, &give(&heir));
    assert_eq!(attributes_of(&executed, "ownership_transfer"), [pair("from", &owner), pair("to", &heir)]);
    vesting.refuses(&owner, &delegate(None), &[], "Account does not exist");
    let account: Account = vesting.ask(&QueryMsg::GetAccount { address: heir.to_string() });
    assert_eq!((account.storage_key, account.staking_address.as_ref()), (1, None));
    vesting.refuses(&staker, &delegate(Some(&heir)), &[], "does not stake for");
    vesting.takes(&heir, &stakes_for(Some(&staker)));
    let executed = vesting.takes(&heir, &stakes_for(None));
    assert_eq!(attributes_of(&executed, "ownership_transfer"), [pair("from", &staker), pair("to", "none")]);
    vesting.refuses(&staker, &delegate(Some(&heir)), &[], "does not stake for");
    vesting.takes(&heir, &delegate(None));
}
