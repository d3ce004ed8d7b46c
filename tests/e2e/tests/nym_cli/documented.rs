//! Commands in the forms that the published documentation has.

use std::fs;

use nym_network::{NetworkChoice, NymContracts};
use serde_json::json;

use crate::nym_cli::World;
use crate::nym_cli::typing::answers;

#[test]
fn output_is_a_file_unless_it_is_a_format() {
    let world = World::start();
    fs::write(world.path("A"), format!("{},1,nym\n", world.account(1))).unwrap();
    let (send, before) = ("account send-multiple --yes --again --input A", world.balance(1));
    world.types(0, &format!("{send} --output nowhere/B"), 9, "cannot write nowhere/B");
    for format in ["yaml", "JSON"] {
        world.types(0, &format!("{send} --output {format}"), 2, "invalid value");
    }
    assert_eq!(world.balance(1), before, "whoever tries again does not pay twice");
    world.types(0, &format!("{send} --output B"), 0, "sent 1 nym");
    world.types(0, &format!("{send} --output=B --output json"), 0, r#""transfers":"#);
    assert_eq!(fs::read_to_string(world.path("B")).unwrap().lines().count(), 2);
    if cfg!(target_os = "linux") {
        let said = world.types(0, &format!("{send} --output /dev/full"), 0, "but it was not written to the CSV file");
        assert!(said.contains(" in block "), "{said}");
    }
    world.types(0, "account balance --output B", 2, "invalid value 'B'");
}

#[test]
fn single_variables_win_over_the_file() {
    const DEAD: &str = "http://127.0.0.1:1/";
    let world = World::start();
    let (height, live) = (|| world.typed(0, "block current-height"), world.chain.rpc_url());
    for name in ["NYXD", "NYXD_VALIDATOR", "NYMD_VALIDATOR"] {
        let said = answers(height().env(name, DEAD), 5, &format!("the environment wins over network.env: {name}\n"));
        assert!(said.contains(DEAD), "{said}");
    }
    answers(height().env("NYXD_VALIDATOR", DEAD).env("NYXD", &live), 0, "");
    answers(height().env("NYXD", DEAD).args(["--nyxd-url", &live]), 0, "");
    answers(height().env("NYXD", DEAD).env("CONFIGURED", "true"), 0, "network.env wins over NYXD");
    assert!(!answers(height().env("NYXD", "").env("MIX_DENOM", "unym"), 0, "").contains("wins"));
    assert!(!answers(height().env("NYXD_CHAIN_ID", "nyx").env("NETWORK_NAME", "mainnet"), 0, "").contains("wins"));
    let mut vesting = world.typed(0, "cosmwasm generate-init-message vesting");
    answers(vesting.env("MIXNET_CONTRACT_ADDRESS", world.account(3)), 0, &world.account(3));

    // The file's list of nym-apis goes with the one that is replaced.
    let choice = NetworkChoice { env_file: Some(world.path("network.env")), ..NetworkChoice::default() };
    let (network, _) = choice.resolve_with_single_variables(&[("NYM_API".into(), DEAD.into())].into()).unwrap();
    assert_eq!(json!(network.details.nym_api_urls), json!([{"url": DEAD, "front_hosts": null}]));
}

#[test]
fn contracts_take_their_generated_messages() {
    let world = World::start();
    let admin = world.account(0);
    world.types(0, "cosmwasm generate-init-message coconut-dkg", 2, "give --group-addr");
    let group = world.deploy("cw4_group.wasm", &format!("group --member {admin}:3"));
    let others = format!("--ecash-contract-address {admin} --coconut-dkg-contract-address {admin}");
    let multisig = world.deploy("cw3_flex_multisig.wasm", &format!("multisig --group-addr {group} {others}"));
    world.write_network(NymContracts {
        group_contract_address: Some(group.clone()),
        multisig_contract_address: Some(multisig.clone()),
        ..NymContracts::default()
    });
    let ask =
        |contract: &str, question: &str| world.asks(&format!(r#"cosmwasm query {contract} {{"{question}":{{}}}}"#));
    let dkg = world.deploy("nym_coconut_dkg.wasm", "coconut-dkg --dealing-exchange-time-secs 77");
    assert_eq!(ask(&dkg, "get_current_epoch_state")["time_configuration"]["dealing_exchange_time_secs"], 77);
    assert_eq!(ask(&dkg, "get_state")["multisig_addr"], multisig);
    let ecash = world.deploy("nym_ecash.wasm", &format!("ecash-bandwidth --holding-account {admin}"));
    assert_eq!(ask(&ecash, "get_required_deposit_amount")["amount"], "75000000");
    world.deploy("network_monitors.wasm", &format!("network-monitors --orchestrator-address {admin}"));

    world.types(0, &format!("cosmwasm raw-contract-state --contract {group} -o state"), 0, "entries in state");
    assert!(fs::read_to_string(world.path("state")).unwrap().starts_with(r#"[{"key":"#));
}
