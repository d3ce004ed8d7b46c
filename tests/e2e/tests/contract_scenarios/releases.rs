//! Contracts of the previous release migrate to this one. `contracts/previous-release.json` has what their wasm stored and
//! answered in a network at work. `NYM_RECORD_RELEASE=FOLDER` writes it anew, with the wasm in that folder.

use std::fs;
use std::path::Path;

use cosmwasm_std::{Addr, HexBinary};
use engines::engine::OnChain;
use engines::local::Local;
use nym_contract_scenarios::mixnet::{Mixnet, NodeIdentity, nym, usual_costs};
use nym_contract_scenarios::quorum::{PRICE, QuorumDeployment, proposal_in};
use nym_contract_scenarios::vesting::Vesting;
use nym_contract_scenarios::{Contract, Engine, samples};
use nyxd_client::ecash::contract::msg::ExecuteMsg as EcashMsg;
use nyxd_client::mixnet::contract::msg::ExecuteMsg;
use nyxd_client::vesting::contract::msg::ExecuteMsg as VestingMsg;
use serde_json::{Map, Value, json};

use crate::on_nyxlet;
use crate::planting::{blank, plant, stored};

/// Folders of schemas and artefacts, in the order of deployment, which decides the addresses.
const CONTRACTS: [(&str, &str); 7] = [
    ("group", "cw4_group"),
    ("multisig", "cw3_flex_multisig"),
    ("dkg", "nym_coconut_dkg"),
    ("ecash", "nym_ecash"),
    ("mixnet", "mixnet_contract"),
    ("vesting", "vesting_contract"),
    ("network-monitors", "network_monitors"),
];
/// Questions whose answers name the build or the block.
const CHANGING: [&str; 2] = ["contract_version", "get_epoch_transition"];
const STAKE: u128 = 100_000_000_000;

#[test]
fn the_previous_release_migrates_answers_the_same_and_goes_on() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../contracts/previous-release.json");
    if let Some(folder) = std::env::var_os("NYM_RECORD_RELEASE") {
        fs::write(&file, format!("{:#}\n", record(Path::new(&folder)))).unwrap();
    }
    let release: Value = serde_json::from_slice(&fs::read(file).unwrap()).unwrap();
    let mut engine = on_nyxlet();
    let admin = engine.account("admin", &[nym(10_000 * STAKE)]);
    let addresses = CONTRACTS.map(|_| blank(&mut engine, &admin));
    let [group, multisig, dkg, ecash, mixnet, vesting, _] = addresses.clone();
    engine.advance_to(release["time"].as_u64().unwrap());
    // The group remembers by height who was a member.
    while engine.block_height() < release["height"].as_u64().unwrap() {
        engine.send(&admin, &admin, &[nym(1)]);
    }
    for ((name, artefact), address) in CONTRACTS.into_iter().zip(&addresses) {
        let recorded = &release["contracts"][name];
        assert_eq!(recorded["address"], address.as_str());
        let entries = recorded["storage"].as_object().unwrap().iter();
        plant(
            &mut engine,
            &admin,
            address,
            &entries.map(|(key, value)| (bytes(key), bytes(value.as_str().unwrap()))).collect(),
        );
        if let Some(balance @ 1..) = recorded["balance"].as_u64() {
            engine.send(&admin, address, &[nym(balance.into())]);
        }
        let wiring = json!({"coconut_bandwidth_address": ecash, "coconut_dkg_address": dkg}).to_string();
        let (code, message) = (engine.store_artefact(artefact), if name == "multisig" { &wiring } else { "{}" });
        engine.migrate(&admin, address, code, message.as_bytes()).unwrap();
        for (question, before) in recorded["answers"].as_object().unwrap() {
            assert_eq!(*before, text(&engine.query(address, question.as_bytes()).unwrap()), "{name}: {question}");
        }
    }

    let signers = ["signer 1", "signer 2"].map(|name| engine.account(name, &[])).to_vec();
    let [gateway, validator] = ["gateway", "validator"].map(|name| engine.account(name, &[]));
    let [dkg_code, ecash_code, code] = [Contract::Dkg, Contract::Ecash, Contract::Mixnet].map(|one| engine.store(one));
    let user = signers[0].clone();
    let mut quorum = QuorumDeployment {
        engine: &mut engine,
        admin: admin.clone(),
        signers,
        group,
        multisig,
        dkg,
        dkg_code,
        ecash,
        ecash_code,
    };
    quorum.pass(release["payout"].as_u64().unwrap());
    assert_eq!(quorum.engine.balance(&gateway, "unym"), PRICE);
    quorum.trigger(true);
    quorum.ceremony(true);

    let mixnet = Mixnet { engine: &mut engine, contract: mixnet, code, treasury: admin.clone(), admin, validator };
    let mut vesting = Vesting { mixnet, contract: vesting };
    assert_eq!(vesting.mixnet.checked_totals().delegations, 2);
    let earned = vesting.mixnet.delegator_reward(&user, 1).amount_earned.unwrap().amount.u128();
    vesting.takes(&user, &VestingMsg::UndelegateFromMixnode { mix_id: 1, on_behalf_of: None });
    vesting.takes(&user, &VestingMsg::UnbondMixnode {});
    vesting.mixnet.turn(&[]);
    assert_eq!((vesting.mixnet.balance(&user), vesting.standing(&user)[2]), (STAKE + earned, 0));
    assert_eq!(vesting.mixnet.checked_totals().nodes, 0);
}

/// A network with keys, deposits, an open vote, stakes, rewards and a queue. One account has a part in all of it.
fn record(wasm: &Path) -> Value {
    let mut engine = OnChain::in_memory(wasm).unwrap();
    let mut quorum = QuorumDeployment::with_keys(&mut engine, 2);
    quorum.trigger(true);
    quorum.ceremony(true);
    let (user, key) = (quorum.engine.account("signer 1", &[nym(2 * PRICE)]), NodeIdentity::number(1).to_base58());
    for _ in 0..2 {
        quorum.ecash_takes(&user, &EcashMsg::DepositTicketBookFunds { identity_key: key.clone() }, &[nym(PRICE)]);
    }
    let (gateway, request) = (
        quorum.engine.account("gateway", &[]),
        EcashMsg::RequestPayout { commitment_bs58: key, number_of_tickets: 50 },
    );
    let payout = proposal_in(&quorum.ecash_takes(&gateway, &request, &[]));
    let mut addresses = vec![quorum.group, quorum.multisig, quorum.dkg, quorum.ecash];

    let mut vesting = Vesting::deploy(&mut engine);
    vesting.create("signer 1", 3 * STAKE);
    vesting.takes(&user, &vesting.bond_message(&user, 1, STAKE));
    vesting.takes(&user, &VestingMsg::DelegateToMixnode { mix_id: 1, amount: nym(STAKE), on_behalf_of: None });
    let Vesting { mut mixnet, contract } = vesting;
    mixnet.delegate("signer 1", 1, STAKE);
    let (leaver, _) = mixnet.bond(2, STAKE, usual_costs());
    mixnet.takes(&leaver, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.turn(&[1]);
    mixnet.begin();
    mixnet.reward(1, "1", "0.01");
    mixnet.finish(&[1]);
    mixnet.takes(&user, &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    addresses.extend([mixnet.contract, contract]);

    let (code, message) = (engine.store_artefact("network_monitors"), json!({"orchestrator_address": user}));
    let monitors = engine.instantiate(&user, code, message.to_string().as_bytes(), &[], None).unwrap();
    let agent = json!({"mixnet_address": "203.0.113.9:1789", "bs58_x25519_noise": NodeIdentity::number(9).to_base58(), "noise_version": 1});
    engine.execute(&user, &monitors, json!({"authorise_network_monitor": agent}).to_string().as_bytes(), &[]).unwrap();
    addresses.push(monitors);

    let contracts: Value = CONTRACTS
        .into_iter()
        .zip(&addresses)
        .map(|((name, _), address)| (name, snapshot(&mut engine, name, address, &user)))
        .collect();
    json!({"time": engine.block_time(), "height": engine.block_height(), "payout": payout, "contracts": contracts})
}

fn snapshot(engine: &mut OnChain<Local>, name: &str, address: &Addr, user: &Addr) -> Value {
    let storage: Value = stored(engine, address).iter().map(|(key, value)| (text(key), text(value))).collect();
    let mut answers = Map::new();
    for question in samples(name, "query", user) {
        if let Ok(answer) = engine.query(address, question.as_bytes())
            && !CHANGING.iter().any(|words| question.contains(words))
        {
            answers.insert(question, text(&answer).into());
        }
    }
    json!({"address": address, "balance": engine.balance(address, "unym"), "storage": storage, "answers": answers})
}

/// Bytes as they are where people can read them, else in hex.
fn text(bytes: &[u8]) -> String {
    let readable = str::from_utf8(bytes).ok().filter(|text| !text.contains(char::is_control));
    readable.map_or_else(|| format!("0x{}", HexBinary::from(bytes)), str::to_owned)
}

fn bytes(text: &str) -> Vec<u8> {
    text.strip_prefix("0x").map_or_else(|| text.into(), |hex| HexBinary::from_hex(hex).unwrap().to_vec())
}
