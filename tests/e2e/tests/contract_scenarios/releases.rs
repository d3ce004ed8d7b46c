//! Contracts of each release migrate to this one. `tests/released/COMMIT/contracts.json` has what their wasm stored and answered
//! in a network at work. `NYM_RECORD_RELEASE=FOLDER` writes it anew, with the wasm in `FOLDER/COMMIT`.

use std::fs;
use std::path::Path;

use cosmwasm_std::{Addr, HexBinary};
use engines::engine::OnChain;
use engines::local::Local;
use nym_contract_scenarios::leases::{DEPOSIT, Leases};
use nym_contract_scenarios::mixnet::{Mixnet, NodeIdentity, nym, usual_costs};
use nym_contract_scenarios::quorum::{PRICE, QuorumDeployment, proposal_in};
use nym_contract_scenarios::vesting::Vesting;
use nym_contract_scenarios::{Contract, Engine, Refusal, samples};
use nyxd_client::ecash::contract::msg::ExecuteMsg as EcashMsg;
use nyxd_client::mixnet::contract::msg::ExecuteMsg;
use nyxd_client::vesting::contract::msg::ExecuteMsg as VestingMsg;
use serde_json::{Map, Value, json};

use crate::contract_scenarios::insolvency::assert_recovers;
use crate::contract_scenarios::on_nyxlet;
use crate::contract_scenarios::pending::pending;
use crate::contract_scenarios::planting::{blank, plant, stored};

/// Folders of schemas and artefacts, in the order of deployment, which decides the addresses. The first release ends
/// with the mixnet contract.
const CONTRACTS: [(&str, &str); 9] = [
    ("group", "cw4_group"),
    ("multisig", "cw3_flex_multisig"),
    ("dkg", "nym_coconut_dkg"),
    ("ecash", "nym_ecash"),
    ("mixnet", "mixnet_contract"),
    ("vesting", "vesting_contract"),
    ("network-monitors", "network_monitors"),
    ("names", "nym_name_service"),
    ("services", "nym_service_provider_directory"),
];
/// Questions whose answers name the build or the block.
const CHANGING: [&str; 3] = ["contract_version", "get_epoch_transition", "pending_proposals"];
const STAKE: u128 = 100_000_000_000;
/// Its recording also has a payout that has passed, and queued moves of stake, which earlier releases do not know.
const WITH_MOVES: &str = "2ca1e1be";

#[test]
fn contracts_released_as_ccd6d9b_migrate_and_pay_out() {
    let release = load("ccd6d9b");
    let mut engine = migrated(&release);
    assert_the_quorum_works(&mut engine, &release);

    let [user, operator] = ["signer 1", "operator 1"].map(|name| engine.account(name, &[]));
    let mut mixnet = mixnet_of(&mut engine, &release);
    assert_eq!(mixnet.checked_totals().delegations, 1);
    let earned = mixnet.delegator_reward(&user, 1).amount_earned.unwrap().amount.u128();
    let own_stake = mixnet.rewarding(1).operator.to_uint_floor().u128();
    assert!(earned > 0 && own_stake > STAKE);
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.turn(&[]);
    assert_eq!((mixnet.balance(&user), mixnet.balance(&operator)), (STAKE + earned, own_stake));
    assert_eq!(mixnet.checked_totals().nodes, 0);
}

#[test]
fn contracts_released_as_96829f30_migrate_and_pay_out() {
    assert_all_contracts_migrate_and_pay_out("96829f30");
}

#[test]
fn contracts_released_as_5f2fba63_migrate_and_pay_out() {
    assert_all_contracts_migrate_and_pay_out("5f2fba63");
}

#[test]
fn contracts_released_as_7ca8ec3a_migrate_and_pay_out() {
    assert_all_contracts_migrate_and_pay_out("7ca8ec3a");
}

#[test]
fn contracts_released_as_be36c966_migrate_and_pay_out() {
    assert_all_contracts_migrate_and_pay_out("be36c966");
}

#[test]
fn contracts_released_as_89fce2d3_migrate_and_pay_out() {
    assert_all_contracts_migrate_and_pay_out("89fce2d3");
}

#[test]
fn contracts_released_as_f17ea1db_migrate_and_pay_out() {
    assert_all_contracts_migrate_and_pay_out("f17ea1db");
}

/// `nym-cli` made this state on a `nyxlet`: an open, a cancelled and a passed proposal, a node's offer and a list of ports.
/// [`migrated`] compares the answers about them.
#[test]
fn proposals_an_offer_and_the_exit_ports_survive_the_migration() {
    migrated(&read_json(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/f17ea1db/votes.json")));
}

#[test]
fn an_old_passed_payout_and_queued_moves_survive_the_migration() {
    let mut release = load(WITH_MOVES);
    release["time"] = (release["time"].as_u64().unwrap() + 30 * 86_400).into();
    // Some of them depend on the time.
    release["contracts"].as_object_mut().unwrap().values_mut().for_each(|contract| contract["answers"] = json!({}));
    let mut engine = migrated(&release);
    let [gateway, mover, operator] = ["gateway", "mover", "operator 3"].map(|name| engine.account(name, &[]));
    let execution = json!({"execute": {"proposal_id": release["payout"]}}).to_string();
    engine.execute(&mover, &address_of(&release, "multisig"), execution.as_bytes(), &[]).unwrap();
    assert_eq!(engine.balance(&gateway, "unym"), PRICE);

    let mut mixnet = mixnet_of(&mut engine, &release);
    mixnet.turn(&[]);
    let stakes = [1, 3].map(|node_id| mixnet.delegator_reward(&mover, node_id).amount_staked.unwrap());
    assert_eq!(stakes, [nym(STAKE / 2), nym(STAKE / 4)]);
    assert_eq!([&mover, &operator].map(|owner| mixnet.balance(owner)), [STAKE / 4, STAKE / 5]);
    assert_eq!(mixnet.checked_totals().nodes, 2);
}

#[test]
fn queued_payouts_and_an_unfinished_transition_survive_the_migration() {
    let release = load_file("89fce2d3", "queues.json", record_queues);
    let mut engine = migrated(&release);
    let [first, second] = [0, 1].map(|place| release["payouts"][place].as_u64().unwrap());
    let limit = engine.query(&address_of(&release, "ecash"), br#"{"get_payout_limit":{}}"#).unwrap();
    let exhausted_until = serde_json::from_slice::<Value>(&limit).unwrap()["exhausted_until"].as_u64().unwrap();
    assert!(exhausted_until > engine.block_time());

    // The limit then covers one of the two, and the one that passed first has the higher number.
    engine.advance_to(exhausted_until + 86_400 * 75 / 10_000);
    let (anyone, multisig) = (engine.account("anyone", &[]), address_of(&release, "multisig"));
    let mut execute = |id: u64| {
        engine.execute(&anyone, &multisig, json!({"execute": {"proposal_id": id}}).to_string().as_bytes(), &[])
    };
    assert!(execute(second).unwrap_err().contains(&format!("proposal {first} is next")));
    execute(first).unwrap();
    execute(second).unwrap();
    let providers = ["first", "second"].map(|name| engine.account(name, &[]));
    assert_eq!(providers.map(|provider| engine.balance(&provider, "unym")), [PRICE; 2]);

    let mut mixnet = mixnet_of(&mut engine, &release);
    let contract = mixnet.contract.clone();
    mixnet.assign_all(&[]);
    assert_eq!(mixnet.engine.query_raw(&contract, b"directory_stakes").unwrap()[..3], [1, 2, 3]);
    mixnet.turn(&[]);
    assert_eq!(mixnet.engine.query_raw(&contract, b"directory_stakes").unwrap()[..3], [4, 5, 6]);
}

fn assert_all_contracts_migrate_and_pay_out(commit: &str) {
    let release = load(commit);
    let mut engine = migrated(&release);
    assert_the_quorum_works(&mut engine, &release);

    let [user, admin] = ["signer 1", "admin"].map(|name| engine.account(name, &[]));
    let mut vesting = Vesting { mixnet: mixnet_of(&mut engine, &release), contract: address_of(&release, "vesting") };
    assert_eq!(vesting.mixnet.checked_totals().delegations, 2);
    let earned = vesting.mixnet.delegator_reward(&user, 1).amount_earned.unwrap().amount.u128();
    vesting.takes(&user, &VestingMsg::UndelegateFromMixnode { mix_id: 1, on_behalf_of: None });
    vesting.takes(&user, &VestingMsg::UnbondMixnode {});
    vesting.mixnet.turn(&[]);
    assert_eq!((vesting.mixnet.balance(&user), vesting.standing(&user)[2]), (STAKE + earned, 0));
    assert_eq!(vesting.mixnet.checked_totals().nodes, 0);

    for (name, noun) in [("names", "name"), ("services", "service")] {
        let leases = Leases { contract: address_of(&release, name), admin: admin.clone(), noun, deposit: DEPOSIT };
        let before = engine.balance(&user, "unym");
        leases.delete(&mut engine, &user, 1).unwrap();
        // The first of four days has begun, and is not refunded.
        assert_eq!(engine.balance(&user, "unym"), before + DEPOSIT * 3 / 4, "{name}");
    }
}

#[test]
fn released_mixnet_contracts_that_were_never_funded_migrate_and_recover() {
    // Each deficit is the one reward that the release recorded, rounded up.
    for (commit, deficit) in [("ccd6d9b", 26_410_257), ("96829f30", 39_615_385)] {
        let mut release = load(commit);
        let recorded = &mut release["contracts"]["mixnet"];
        recorded["balance"] = (recorded["balance"].as_u64().unwrap() - 250_000_000_000_000).into();
        recorded["answers"] = json!({});
        assert_recovers(&mut mixnet_of(&mut migrated(&release), &release), deficit);
    }
}

#[test]
fn no_contract_migrates_back_from_a_version_released_later() {
    let release = load("96829f30");
    let mut engine = migrated(&release);
    let admin = engine.account("admin", &[]);
    for (name, artefact) in CONTRACTS {
        let address = address_of(&release, name);
        let mut info = cw2_of(&mut engine, &address);
        let (rest, patch) = info["version"].as_str().unwrap().rsplit_once('.').unwrap();
        let later = format!("{rest}.{}", patch.parse::<u32>().unwrap() + 1);
        info["version"] = later.as_str().into();
        plant(&mut engine, &admin, &address, &[(bytes("contract_info"), bytes(&info.to_string()))].into());
        let before = stored(&engine, &address);
        let refusal = migrate(&mut engine, &release, name, artefact).unwrap_err();
        assert!(refusal.contains(&format!("the stored version {later} is newer")), "{name}: {refusal}");
        assert_eq!(stored(&engine, &address), before, "{name}");
    }
}

fn load(commit: &str) -> Value {
    load_file(commit, "contracts.json", record)
}

fn load_file(commit: &str, file: &str, record: fn(&Path) -> Value) -> Value {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(commit);
    let wasm = std::env::var_os("NYM_RECORD_RELEASE").map(|releases| Path::new(&releases).join(commit));
    let Some(wasm) = wasm.filter(|wasm| wasm.exists()) else { return read_json(&folder.join(file)) };
    let release = record(&wasm);
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(file), format!("{release:#}\n")).unwrap();
    release
}

fn read_json(file: &Path) -> Value {
    serde_json::from_slice(&fs::read(file).unwrap()).unwrap()
}

fn address_of(release: &Value, name: &str) -> Addr {
    Addr::unchecked(release["contracts"][name]["address"].as_str().unwrap())
}

fn cw2_of(engine: &mut OnChain<Local>, contract: &Addr) -> Value {
    serde_json::from_slice(&engine.query_raw(contract, b"contract_info").unwrap()).unwrap()
}

fn migrate(engine: &mut OnChain<Local>, release: &Value, name: &str, artefact: &str) -> Result<(), Refusal> {
    let [contract, ecash, dkg] = [name, "ecash", "dkg"].map(|name| address_of(release, name));
    let wiring = json!({"coconut_bandwidth_address": ecash, "coconut_dkg_address": dkg}).to_string();
    let (code, message) = (engine.store_artefact(artefact), if name == "multisig" { &wiring } else { "{}" });
    let admin = engine.account("admin", &[]);
    engine.migrate(&admin, &contract, code, message.as_bytes())
}

/// A chain with the release's state under the current code. Each contract has the current version and answers as before.
fn migrated(release: &Value) -> OnChain<Local> {
    let mut engine = on_nyxlet();
    let admin = engine.account("admin", &[nym(10_000 * STAKE)]);
    let addresses: Vec<_> =
        release["contracts"].as_object().unwrap().iter().map(|_| blank(&mut engine, &admin)).collect();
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
        migrate(&mut engine, release, name, artefact).unwrap();
        // An upgrade that was interrupted may be started again.
        let once = stored(&engine, address);
        migrate(&mut engine, release, name, artefact).unwrap();
        assert_eq!(stored(&engine, address), once, "{name}");

        let schema = read_json(&Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../schema/{name}/api.json")));
        assert_eq!(cw2_of(&mut engine, address)["version"], schema["contract_version"], "{name}");
        for (question, before) in recorded["answers"].as_object().unwrap() {
            let before: Value = before.as_str().unwrap().parse().unwrap();
            let now: Value = serde_json::from_slice(&engine.query(address, question.as_bytes()).unwrap()).unwrap();
            assert!(extends(&now, &before), "{name}: {question}\nbefore: {before}\nnow:    {now}");
        }
    }
    let listed = pending(&mut engine, &address_of(release, "multisig"), true).unwrap();
    assert_eq!(&json!(listed), release.get("pending").unwrap_or(&json!([])));
    engine
}

/// Whether two answers are equal, apart from keys that were added.
fn extends(now: &Value, before: &Value) -> bool {
    match (now, before) {
        (Value::Object(now), Value::Object(before)) => {
            before.iter().all(|(key, before)| now.get(key).is_some_and(|now| extends(now, before)))
        }
        (Value::Array(now), Value::Array(before)) => {
            now.len() == before.len() && now.iter().zip(before).all(|(now, before)| extends(now, before))
        }
        _ => now == before,
    }
}

/// The open payout is paid, and the keys are reshared.
fn assert_the_quorum_works(engine: &mut OnChain<Local>, release: &Value) {
    let signers = ["signer 1", "signer 2"].map(|name| engine.account(name, &[])).to_vec();
    let [admin, gateway] = ["admin", "gateway"].map(|name| engine.account(name, &[]));
    let [dkg_code, ecash_code] = [Contract::Dkg, Contract::Ecash].map(|one| engine.store(one));
    let [group, multisig, dkg, ecash] = ["group", "multisig", "dkg", "ecash"].map(|name| address_of(release, name));
    let mut quorum = QuorumDeployment { engine, admin, signers, group, multisig, dkg, dkg_code, ecash, ecash_code };
    quorum.pass(release["payout"].as_u64().unwrap());
    assert_eq!(quorum.engine.balance(&gateway, "unym"), PRICE);
    quorum.trigger(true);
    quorum.ceremony(true);
}

fn mixnet_of<'e>(engine: &'e mut OnChain<Local>, release: &Value) -> Mixnet<'e, OnChain<Local>> {
    let [admin, validator] = ["admin", "validator"].map(|name| engine.account(name, &[]));
    let (contract, code) = (address_of(release, "mixnet"), engine.store(Contract::Mixnet));
    Mixnet { engine, contract, code, treasury: admin.clone(), admin, validator }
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
    let has_moves = wasm.ends_with(WITH_MOVES);
    if has_moves {
        quorum.vote(payout, serde_json::from_value(json!("yes")).unwrap());
    }
    let mut addresses = vec![quorum.group, quorum.multisig, quorum.dkg, quorum.ecash];

    let has_all_contracts = wasm.join("vesting_contract.wasm").exists();
    let mut mixnet = if has_all_contracts {
        let mut vesting = Vesting::deploy(&mut engine);
        vesting.create("signer 1", 3 * STAKE);
        vesting.takes(&user, &vesting.bond_message(&user, 1, STAKE));
        vesting.takes(&user, &VestingMsg::DelegateToMixnode { mix_id: 1, amount: nym(STAKE), on_behalf_of: None });
        addresses.extend([vesting.mixnet.contract.clone(), vesting.contract]);
        vesting.mixnet
    } else {
        let mut mixnet = Mixnet::deploy(&mut engine);
        mixnet.bond(1, STAKE, usual_costs());
        addresses.push(mixnet.contract.clone());
        mixnet
    };
    mixnet.delegate("signer 1", 1, STAKE);
    let (leaver, _) = mixnet.bond(2, STAKE, usual_costs());
    mixnet.takes(&leaver, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.turn(&[1]);
    mixnet.begin();
    mixnet.reward(1, "1", "0.01");
    mixnet.finish(&[1]);
    if has_moves {
        queue_moves(&mut mixnet);
    }
    mixnet.takes(&user, &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    if has_all_contracts {
        addresses.push(monitors_with_an_agent(&mut engine, &user));
        for kind in [Contract::Names, Contract::Services] {
            let leases = Leases::deploy(&mut engine, kind);
            engine.account("signer 1", &[nym(DEPOSIT)]);
            leases.enter(&mut engine, &user, "shop", 1).unwrap();
            addresses.push(leases.contract);
        }
    }

    let contracts = snapshots(&mut engine, &addresses, &user);
    json!({"time": engine.block_time(), "height": engine.block_height(), "payout": payout, "contracts": contracts})
}

/// Two payouts wait behind the daily limit. An epoch's table of stakes is written, and the floors have changed since.
fn record_queues(wasm: &Path) -> Value {
    let mut engine = OnChain::in_memory(wasm).unwrap();
    let mut quorum = QuorumDeployment::with_keys(&mut engine, 2);
    let user = quorum.engine.account("signer 1", &[nym(250 * PRICE)]);
    let deposit = EcashMsg::DepositTicketBookFunds { identity_key: NodeIdentity::number(1).to_base58() };
    for _ in 0..250 {
        quorum.ecash_takes(&user, &deposit, &[nym(PRICE)]);
    }
    let mut request = |number: u8, provider: &str, number_of_tickets: u16| {
        let (provider, commitment_bs58) =
            (quorum.engine.account(provider, &[]), NodeIdentity::number(number).to_base58());
        proposal_in(&quorum.ecash_takes(
            &provider,
            &EcashMsg::RequestPayout { commitment_bs58, number_of_tickets },
            &[],
        ))
    };
    let large = [request(1, "large 1", 10_000), request(2, "large 2", 2_000)];
    let [second, first] = [request(3, "second", 50), request(4, "first", 50)];
    for id in large {
        quorum.pass(id);
    }
    for id in [first, second] {
        quorum.vote(id, serde_json::from_value(json!("yes")).unwrap());
        quorum.engine.advance_time(10);
    }
    let mut addresses = vec![quorum.group, quorum.multisig, quorum.dkg, quorum.ecash];

    let mut mixnet = Mixnet::deploy(&mut engine);
    addresses.push(mixnet.contract.clone());
    let admin = mixnet.admin.clone();
    let floors = |tokens: [u128; 3]| {
        let [layer, entry, exit] = tokens.map(|tokens| (tokens * 1_000_000).into());
        ExecuteMsg::UpdateStakeFloors { layer, entry, exit }
    };
    mixnet.execute(&admin, &floors([1, 2, 3]), &[]).unwrap();
    mixnet.begin();
    mixnet.reconcile();
    mixnet.execute(&admin, &floors([4, 5, 6]), &[]).unwrap();

    let contracts = snapshots(&mut engine, &addresses, &user);
    json!({"time": engine.block_time(), "height": engine.block_height(), "payouts": [first, second], "contracts": contracts})
}

fn queue_moves(mixnet: &mut Mixnet<'_, OnChain<Local>>) {
    let (operator, node_id) = mixnet.bond(3, STAKE, usual_costs());
    let mover = mixnet.delegate("mover", node_id, STAKE);
    mixnet.turn(&[1]);
    let redelegation = ExecuteMsg::Redelegate { node_id, to_node_id: 1, amount: Some(nym(STAKE / 2)) };
    for message in [redelegation, ExecuteMsg::UndelegatePart { node_id, amount: nym(STAKE / 4) }] {
        mixnet.execute(&mover, &message, &[]).unwrap();
    }
    mixnet.takes(&operator, &ExecuteMsg::DecreasePledge { decrease_by: nym(STAKE / 5) }, &[]);
}

fn monitors_with_an_agent(engine: &mut OnChain<Local>, user: &Addr) -> Addr {
    let (code, message) = (engine.store_artefact("network_monitors"), json!({"orchestrator_address": user}));
    let monitors = engine.instantiate(user, code, message.to_string().as_bytes(), &[], None).unwrap();
    let agent = json!({"mixnet_address": "203.0.113.9:1789", "bs58_x25519_noise": NodeIdentity::number(9).to_base58(), "noise_version": 1});
    engine.execute(user, &monitors, json!({"authorise_network_monitor": agent}).to_string().as_bytes(), &[]).unwrap();
    monitors
}

fn snapshots(engine: &mut OnChain<Local>, addresses: &[Addr], user: &Addr) -> Value {
    let named = CONTRACTS.into_iter().zip(addresses);
    named.map(|((name, _), address)| (name, snapshot(engine, name, address, user))).collect()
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
