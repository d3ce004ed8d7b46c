//! Contracts of another chain, the files that the program writes while it runs, and its faucet.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use nym_network::LOCAL_CHAIN_ID;
use nyxlet::chain::Mining;
use nyxlet::{Config, Nyxlet};
use serde_json::{Value, json};
use tempfile::tempdir;

use crate::control::{number, wait_for};
use crate::support::process::{Process, typed};
use crate::support::{account, balance, broadcast, call, post, puppet, succeed, transfer};

#[test]
fn a_contract_of_another_chain_goes_on_here() {
    let folder = tempdir().unwrap();
    let dump = |chain| call(chain, "nyxlet_dumpState", json!([]));
    let first = Nyxlet::start(Config::default()).unwrap();
    puppet::deploy(first.address());
    // Three pages of storage.
    let mut state = dump(first.address());
    state["app_state"]["wasm"]["contracts"][0]["contract_state"] =
        (0..250).map(|key| json!({ "key": format!("{key:04X}"), "value": "AQ==" })).collect();
    state["app_state"]["wasm"]["codes"][0]["pinned"] = true.into();
    // No contract has this code, as with a proposed migration.
    let mut proposed = state["app_state"]["wasm"]["codes"][0].clone();
    proposed["code_id"] = "2".into();
    state["app_state"]["wasm"]["codes"].as_array_mut().unwrap().push(proposed);
    fs::write(folder.path().join("state"), state.to_string()).unwrap();
    let live = Process::start(folder.path(), "-p 0 --load-state state --chain-id live");
    let height = number(&call(live.address, "nyxlet_setBalance", json!([puppet::ADDRESS, 5]))["height"]);
    call(live.address, "nyxlet_setBalance", json!([puppet::ADDRESS, 6]));

    let of = |contract: &str| format!("-p 0 --home h --fork-url http://{} --fork-contract {contract}", live.address);
    for (words, advice) in [
        (of("n1"), "is not a valid address"),
        (of(&account(0).address), "no such contract"),
        (of(puppet::ADDRESS) + " --fork-height 99", "give a height"),
        ("-p 0 --fork-url http://127.0.0.1:1 --fork-contract n1".into(), "check --fork-url"),
    ] {
        let output = typed(folder.path(), &words).output().unwrap();
        assert!(
            output.status.code() == Some(5) && String::from_utf8_lossy(&output.stderr).contains(advice),
            "{output:?}"
        );
    }
    let same_id = typed(folder.path(), &(of(puppet::ADDRESS) + " --chain-id live")).output().unwrap();
    assert!(same_id.status.code() == Some(2) && String::from_utf8_lossy(&same_id.stderr).contains("replayed"));
    let of_first = format!("-p 0 --fork-url {} --fork-contract {}", first.rpc_url(), puppet::ADDRESS);
    assert_eq!(dump(Process::start(folder.path(), &of_first).address)["chain_id"], format!("{LOCAL_CHAIN_ID}-fork"));

    let words = format!("{} --fork-height {height} --fork-code 2", of(puppet::ADDRESS));
    let fork = Process::start(folder.path(), &words);
    for part in ["codes", "contracts"] {
        assert_eq!(dump(fork.address)["app_state"]["wasm"][part], state["app_state"]["wasm"][part]);
    }
    assert_eq!(balance(fork.address, puppet::ADDRESS, 0), 5);
    // A new contract of the same code does not get the same address.
    puppet::deploy(fork.address);
    drop((live, fork));

    let again = Process::start(folder.path(), &words);
    assert_eq!(number(&succeed(again.address, &puppet::execute("5", 3))["height"]), height + 5);
}

#[test]
fn settings_are_written_at_the_start_and_the_state_at_intervals() {
    let folder = tempdir().unwrap();
    let read = |name| Some(serde_json::from_slice::<Value>(&fs::read(folder.path().join(name)).ok()?).unwrap());
    for (words, advice) in [
        ("-p 0 --load-state state --config-out ./state", "another --config-out"),
        ("-p 0 --fork-url localhost:1 --fork-contract n1", "http:// or https://"),
    ] {
        let output = typed(folder.path(), words).output().unwrap();
        assert!(String::from_utf8_lossy(&output.stderr).contains(advice), "{output:?}");
    }
    let process = Process::start(folder.path(), "-q -p 0 --config-out config --dump-state state --state-interval 0.01");
    let config = read("config").unwrap();
    assert_eq!(config["rpc"], format!("http://{}", process.address));
    assert_eq!(config["accounts"][3]["private_key"], hex::encode(account(3).secret.as_slice()));
    assert_eq!(folder.path().join("config").metadata().unwrap().permissions().mode() & 0o077, 0);

    for amount in [5, 6] {
        let height = number(&call(process.address, "nyxlet_setBalance", json!([puppet::ADDRESS, amount]))["height"]);
        wait_for(|| read("state").is_some_and(|state| state["initial_height"] == height + 1));
    }
    drop(process);
    assert_eq!(balance(Process::start(folder.path(), "-p 0 --load-state state").address, puppet::ADDRESS, 0), 6);
}

#[test]
fn the_faucet_pays_many_in_one_block_and_says_what_is_wrong() {
    let ask = |chain, address: &str, denom: &str| {
        post(chain, "/credit", &json!({ "address": address, "denom": denom }).to_string())
    };
    let start = |faucet, mining| Nyxlet::start(Config { faucet, mining, ..Config::default() }).unwrap();
    let running = start(Some(7), Mining::Manual);
    let chain = running.address();
    assert_eq!(broadcast(chain, &transfer(LOCAL_CHAIN_ID, 9, 0, 1, 0))["code"], 0);
    let asking = [(); 3].map(|()| std::thread::spawn(move || ask(chain, puppet::ADDRESS, "unym")));
    wait_for(|| running.chain().waiting().0 == 4);
    call(chain, "nyxlet_mine", json!([]));
    assert_eq!(asking.map(|one| one.join().unwrap().0), [200; 3]);
    assert_eq!(balance(chain, puppet::ADDRESS, 0), 21);

    assert_eq!(ask(chain, "n1", "unym").0, 400);
    assert_eq!(ask(chain, puppet::ADDRESS, "nym"), (422, "ask for unym or unyx".into()));
    for (faucet, status, words) in [(None, 404, "--faucet"), (Some(1 << 99), 500, "insufficient funds")] {
        let answer = ask(start(faucet, Mining::OnDemand).address(), puppet::ADDRESS, "unym");
        assert!(answer.0 == status && answer.1.contains(words), "{answer:?}");
    }
}
