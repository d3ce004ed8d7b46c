//! Balances on command, and sending for others.

use cosmos_sdk_proto::cosmos::bank::v1beta1::{QuerySupplyOfRequest, QuerySupplyOfResponse};
use nym_network::LOCAL_CHAIN_ID;
use nyxlet::chain::Mining;
use nyxlet::{Config, Nyxlet, address};
use serde_json::json;

use crate::support::{account, balance, broadcast, call, puppet, query, refusal, send, signed, succeed, transfer};

#[test]
fn a_balance_is_set_and_the_supply_follows() {
    let config = Config { accounts: 1, balance: 10_000, mining: Mining::Manual, ..Config::default() };
    let running = Nyxlet::start(config).unwrap();
    let (chain, stranger) = (running.address(), account(5).address);
    let supply = |denom: &str| -> u128 {
        let request = QuerySupplyOfRequest { denom: denom.into() };
        let answer: QuerySupplyOfResponse = query(chain, "/cosmos.bank.v1beta1.Query/SupplyOf", &request, 0);
        answer.amount.unwrap().amount.parse().unwrap()
    };
    broadcast(chain, &transfer(LOCAL_CHAIN_ID, 0, 1, 1, 0));
    for amount in [700, 1 << 100, 3, 0_u128] {
        call(chain, "nyxlet_setBalance", json!([stranger, amount.to_string()]));
        assert_eq!((balance(chain, &stranger, 0), supply("unym")), (amount, 10_000 + amount));
    }
    for (params, advice) in [
        (json!([stranger, u128::MAX.to_string()]), "give less"),
        (json!([stranger, -1]), "a whole number"),
        (json!([stranger]), "give amount"),
        (json!([stranger, 1, "NYM"]), "give the amount in unym"),
        (json!([stranger, 1, "?"]), "not a valid denom"),
        (json!(["0xf39f", 1]), "give the address"),
        (json!([address::encode(&address::module("wasm")), 1]), "belongs to a module"),
    ] {
        let said = refusal(chain, "nyxlet_setBalance", params);
        assert!(said.contains(advice), "{said}");
    }
    call(chain, "nyxlet_setBalance", json!({ "address": stranger, "amount": 9, "denom": "uatom" }));
    assert_eq!(supply("uatom"), 9);
    // What waits goes on waiting, for as long as it can pay.
    assert_eq!(running.chain().waiting().0, 1);
    call(chain, "nyxlet_setBalance", json!([account(0).address, 0]));
    assert_eq!(running.chain().waiting().0, 0);
}

#[test]
fn any_key_signs_for_an_impersonated_account_and_gains_nothing_lasting() {
    let running = Nyxlet::start(Config::default()).unwrap();
    let (chain, receiver) = (running.address(), account(11).address);
    puppet::deploy(chain);
    let forged = |from: &str, sequence| signed(LOCAL_CHAIN_ID, 9, sequence, send(from, &receiver, 7), 200_000);
    // One whose key is known, one that never signed, one without an account, a contract.
    let owners = [account(0).address, account(1).address, account(12).address, puppet::ADDRESS.into()];
    for (owner, sequence) in owners.iter().zip([3, 0, 0, 0]) {
        call(chain, "nyxlet_setBalance", json!([owner, 100_000]));
        assert_eq!(broadcast(chain, &forged(owner, sequence))["code"], 8);

        call(chain, "nyxlet_impersonateAccount", json!([owner]));
        assert_eq!(call(chain, "nyxlet_status", json!([]))["impersonated"], json!([owner]));
        assert_eq!(broadcast(chain, &forged(owner, sequence + 1))["code"], 32);
        assert_eq!(broadcast(chain, &forged(&account(2).address, 0))["code"], 8);
        succeed(chain, &forged(owner, sequence));
        assert_eq!(balance(chain, owner, 0), 100_000 - 7 - 5_000);

        call(chain, "nyxlet_stopImpersonatingAccount", json!([owner]));
        assert_eq!(broadcast(chain, &forged(owner, sequence + 1))["code"], 8);
    }
    succeed(chain, &transfer(LOCAL_CHAIN_ID, 1, 0, 1, 1));
}
