#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use cosmwasm_std::{Binary, coin};
use nyxd_client::{AccountId, Any, SigningTerms, Unsigned, bank_send, execute_contract, multi_send};
use serde_json::{Value, json};

use super::{Doubt, Facts, Review, doubts};

const WORDS: &str = "legal winner thank year wave sausage worth useful legal winner thank yellow";

fn account() -> AccountId {
    AccountId::new("n", &[1; 20]).unwrap()
}

fn contract(number: u8) -> AccountId {
    AccountId::new("n", &[number; 32]).unwrap()
}

fn facts() -> Facts {
    Facts { mixnet: Some(contract(1).to_string()), multisig: Some(contract(2).to_string()), ..Facts::default() }
}

fn send(to: &AccountId) -> Any {
    bank_send(&account(), to, &[coin(1, "unym")])
}

fn execute(message: Value) -> Any {
    execute_contract(&account(), &contract(1), &message, &[]).unwrap()
}

fn proposal(message: Value) -> Any {
    let msg = Binary::from(message.to_string().into_bytes());
    execute(json!({"propose_governance": {"msgs": [{"wasm": {"execute": {"msg": msg}}}]}}))
}

fn review(messages: Vec<Any>, memo: &str, fee: u128) -> Review {
    let signing = Some(SigningTerms { fee: vec![coin(fee, "unym")], gas_limit: 200_000, sequence: 0, is_held: false });
    Review::of(&Unsigned { sender: account(), messages, memo: memo.to_owned(), signing })
}

fn judged(message: Any, facts: &Facts) -> Vec<Doubt> {
    doubts(&review(vec![message], "", 5000), facts)
}

#[test]
fn a_mnemonic_is_found_in_every_form_and_place() {
    let words: Vec<_> = WORDS.split(' ').collect();
    let mut numbered: Vec<_> = words.iter().zip(1..).map(|(word, number)| format!("{number}.{word}")).collect();
    numbered.reverse();
    for text in [
        WORDS.to_owned(),
        WORDS.to_uppercase(),
        words.join(",\n"),
        words.join(" # xyz\n"),
        numbered.join(" "),
        format!("my wallet is: {WORDS}. Thanks"),
        json!({"mnemonic": WORDS}).to_string(),
        WORDS.replace("yellow", "zoo"),
    ] {
        assert_eq!(doubts(&review(vec![send(&contract(3))], &text, 1), &facts()), [Doubt::Mnemonic], "{text}");
        for message in [execute(json!({"a": {"b": [text]}})), proposal(json!({"a": text}))] {
            assert_eq!(judged(message, &facts()), [Doubt::Mnemonic], "{text}");
        }
    }
    assert_eq!(judged(execute(json!({"words": words})), &facts()), [Doubt::Mnemonic]);
    assert_eq!(judged(execute(json!({WORDS: {}})), &facts()), [Doubt::Mnemonic]);
    let balances = vec![json!({"address": account(), "amount": "1"}); 12];
    assert_eq!(judged(execute(json!({"balances": balances, "roles": vec!["layer1"; 12]})), &facts()), []);
    let sentence = "Payment for the work that you did in March, and a bonus for all the help with our new node";
    assert_eq!(doubts(&review(vec![send(&account())], sentence, 1), &facts()), []);
}

#[test]
fn only_the_multisig_among_contracts_gets_coins_or_a_grant() {
    let gifts = |to: AccountId| {
        let grant = json!({"create_account": {"owner_address": to}});
        [
            send(&to),
            multi_send(&account(), &[(to.clone(), vec![coin(1, "unym")])]).unwrap(),
            execute(grant.clone()),
            proposal(grant),
            execute(json!({"transfer_ownership": {"to_address": to}})),
            execute(json!({"propose_governance": {"msgs": [{"bank": {"send": {"to_address": to}}}]}})),
        ]
    };
    for (to, expected) in [
        (account(), None),
        (contract(1), Some(Doubt::RewardPool(contract(1).to_string()))),
        (contract(2), None),
        (contract(3), Some(Doubt::Contract(contract(3).to_string()))),
    ] {
        for gift in gifts(to) {
            assert_eq!(judged(gift, &facts()), expected.as_slice());
        }
    }
}

#[test]
fn a_node_needs_a_reachable_host_and_a_cost_that_it_can_earn() {
    let host = |host: &str, is_public| {
        judged(execute(json!({"update_node_config": {"update": {"host": host}}})), &Facts { is_public, ..facts() })
            .len()
    };
    assert_eq!([host("0.0.0.0", false), host("10.0.0.1", true)], [1, 1]);
    assert_eq!([host("10.0.0.1", false), host("node.example.org", true)], [0, 0]);
    let cost = |units: u128, max_reward| {
        let message = json!({"bond_nym_node": {"cost_params": {"interval_operating_cost": coin(units, "unym")}}});
        judged(execute(message), &Facts { max_reward, ..facts() }).len()
    };
    assert_eq!([cost(50_000_001, Some(50_000_000)), cost(50_000_000, Some(50_000_000))], [1, 0]);
    assert_eq!([cost(50_000_001, None), cost(40_000_000, Some(0))], [0, 0]);
}

#[test]
fn a_fee_is_compared_with_its_claim_and_its_gas() {
    let claim = execute(json!({"withdraw_delegator_reward": {"node_id": 1}}));
    assert!(review(vec![claim.clone(); 2], "", 1).is_claim());
    assert!(review(vec![claim.clone(), send(&account())], "", 1).is_claim());
    assert!(!review(vec![send(&account())], "", 1).is_claim());
    assert!(!review(vec![claim.clone(), execute(json!({"pledge_more": {}}))], "", 1).is_claim());
    let paying = |units| judged(claim.clone(), &Facts { claimed: Some(coin(units, "unym")), ..facts() });
    assert_eq!(paying(4999), [Doubt::SmallClaim { pays: coin(4999, "unym"), fee: coin(5000, "unym") }]);
    assert_eq!(paying(5000), []);
    let costing = |fee, is_fee_chosen| {
        doubts(&review(vec![send(&account())], "", fee), &Facts { is_fee_chosen, ..facts() }).len()
    };
    assert_eq!([costing(1_000_001, true), costing(1_000_000, true), costing(1_000_001, false)], [1, 0, 0]);
}
