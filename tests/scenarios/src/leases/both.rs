//! What holds for names and services alike.

use cosmwasm_std::coin;
use serde_json::{Value, json};

use super::deployment::{DAY, DEPOSIT, Leases, accounts, refused, signed};
use crate::mixnet::{NodeIdentity, nym};
use crate::{Contract, Engine, HOUR};

const BOTH: [Contract; 2] = [Contract::Names, Contract::Services];

pub(super) fn published_answers<E: Engine>(engine: &mut E) {
    for (kind, package) in BOTH.into_iter().zip(["nym-name-service", "nym-service-provider-directory"]) {
        let (leases, [alice, mallory]) = (Leases::deploy(engine, kind), accounts(engine));
        let height = leases.enter(engine, &alice, "shop", 1).expect("it is free").height;
        leases.enter(engine, &mallory, "other", 2).expect("it is free");
        let code = engine.store(kind);
        engine.migrate(&leases.admin, &leases.contract, code, b"{}").expect("the same contract");

        let subject: Value = leases.subject("shop", 1).parse().expect("subjects are JSON");
        let [id, owner, list] = leases.either(["id", "owner", "names"], ["service_id", "announcer", "services"]);
        let entry = json!({id: 1, leases.noun: subject, owner: alice, "block_height": height, "deposit": nym(DEPOSIT)});
        for (question, answer) in [
            (leases.by_id(1), entry.clone()),
            (leases.by_owner(&alice), json!({list: [entry]})),
            (leases.by_address(1), json!({list: [entry]})),
            (json!({"all": {"limit": 1}}), json!({list: [entry], "per_page": 1, "start_next_after": 1})),
            (json!({"all": {"start_after": 2}}), json!({list: [], "per_page": 100, "start_next_after": null})),
            (json!({"signing_nonce": {"address": alice}}), json!(1)),
            (json!({"config": {}}), json!({"deposit_required": nym(DEPOSIT)})),
        ] {
            assert_eq!(leases.ask(engine, question), answer);
        }
        assert_eq!(leases.ask(engine, json!({"get_contract_version": {}}))["contract_name"], package);
        assert_eq!(leases.ask(engine, json!({"get_cw2_contract_version": {}}))["contract"], format!("crate:{package}"));
        refused(leases.query(engine, leases.by_id(3)), "not found");
    }
}

pub(super) fn a_signature_serves_one_sender_once<E: Engine>(engine: &mut E) {
    for kind in BOTH {
        let (leases, [alice, mallory]) = (Leases::deploy(engine, kind), accounts(engine));
        let subject = leases.subject("shop", 1);
        let document = leases.document(engine, &alice, &subject);
        for wrong in [signed(2, &document), signed(1, &document.replace("\"1000\"", "\"1\"")), vec![7; 65], vec![]] {
            refused(leases.pay(engine, &alice, leases.message(&subject, wrong)), "sign again");
        }
        let message = leases.message(&subject, bs58::encode(signed(1, &document)).into_string());
        refused(leases.pay(engine, &mallory, message.clone()), "with nonce 0");
        leases.pay(engine, &alice, message.clone()).expect("base58 is read as well as bytes");
        leases.delete(engine, &alice, 1).expect("it is hers");
        refused(leases.pay(engine, &alice, message), "with nonce 1");

        let key = |number| NodeIdentity::number(number).to_base58();
        let signer = |number| format!(r#""identity_key":"{}""#, key(number));
        for (subject, client, words) in [
            (subject.replace(&signer(1), &signer(2)), 2, "only the client itself"),
            (subject.replace(&key(201), "gateway"), 1, "three public keys"),
        ] {
            let signature = signed(client, &leases.document(engine, &mallory, &subject));
            refused(leases.pay(engine, &mallory, leases.message(&subject, signature)), words);
        }
        let older = leases.document(engine, &alice, &subject).replace(r#""funds""#, r#""proxy":null,"funds""#);
        leases.pay(engine, &alice, leases.message(&subject, signed(1, &older))).expect("as older tools write it");
    }
}

pub(super) fn deposits_and_their_admin<E: Engine>(engine: &mut E) {
    for kind in BOTH {
        let (leases, [alice, mallory]) = (Leases::deploy(engine, kind), accounts(engine));
        engine.account("alice", &[coin(DEPOSIT, "unyx")]);
        let before = engine.balance(&alice, "unym");
        leases.enter(engine, &alice, "shop", 1).expect("it is free");
        for funds in [vec![], vec![nym(1001)], vec![coin(DEPOSIT, "unyx")], vec![nym(DEPOSIT), coin(1, "unyx")]] {
            refused(leases.send(engine, &alice, json!({"renew": {"id": 1}}), &funds), "the deposit is 1000unym");
        }
        refused(leases.pay(engine, &alice, json!({"sweep": {"ids": []}})), "takes no coins");

        let price = |amount| json!({"update_deposit_required": {"deposit_required": nym(amount)}});
        leases.send(engine, &leases.admin, json!({"offer_admin": {"admin": mallory}}), &[]).expect("the admin may");
        refused(leases.send(engine, &mallory, price(5000), &[]), "not admin");
        leases.send(engine, &mallory, json!({"accept_admin": {}}), &[]).expect("it was offered");
        assert_eq!(leases.ask(engine, json!({"admin": {}})), json!({"admin": mallory}));
        refused(leases.send(engine, &mallory, price(0), &[]), "above zero");
        leases.send(engine, &mallory, price(5000), &[]).expect("the admin may");
        refused(leases.enter(engine, &alice, "other", 1), "the deposit is 5000unym");

        refused(leases.delete(engine, &mallory, 1), "only its owner");
        leases.delete(engine, &alice, 1).expect("it is hers");
        assert_eq!(
            engine.balance(&alice, "unym"),
            before - 250,
            "a day that has begun costs its share of what was paid"
        );
        refused(leases.delete(engine, &alice, 1), "not found");
    }
}

pub(super) fn expiry_and_renewal<E: Engine>(engine: &mut E) {
    for kind in BOTH {
        let (leases, [alice, mallory]) = (Leases::deploy(engine, kind), accounts(engine));
        let before = engine.balance(&alice, "unym");
        for name in ["early", "late", "never"] {
            leases.enter(engine, &alice, name, 1).expect("it is free");
        }
        engine.advance_time(3 * DAY + HOUR);
        refused(leases.renew(engine, &mallory, 1), "only its owner");
        leases.renew(engine, &alice, 1).expect("it is hers");
        assert_eq!(before - engine.balance(&alice, "unym"), 4 * DEPOSIT - 250, "one day of four comes back");

        engine.advance_time(DAY);
        for question in [json!({"all": {}}), leases.by_owner(&alice), leases.by_address(1)] {
            assert_eq!(leases.ids(engine, question), [1]);
        }
        refused(leases.query(engine, leases.by_id(2)), "not found");
        let sweep = json!({"sweep": {"ids": [1, 2, 3, 3, 4]}});
        leases.send(engine, &mallory, sweep.clone(), &[]).expect("anybody may");
        leases.renew(engine, &alice, 2).expect("it is kept for her");

        engine.advance_time(DAY);
        refused(leases.renew(engine, &alice, 3), "has expired");
        assert_eq!(leases.ask(engine, json!({"leases": {"start_after": 2}}))["leases"][0]["expired"], true);
        leases.send(engine, &mallory, sweep, &[]).expect("anybody may");
        assert_eq!(leases.ids(engine, json!({"all": {}})), [1, 2]);
        assert_eq!(engine.balance(&leases.contract, "unym"), 2 * DEPOSIT);
        assert_eq!(before - engine.balance(&alice, "unym"), 5 * DEPOSIT - 250);
    }
}
