//! What a developer types, and reads.

use nym_network::LOCAL_CHAIN_ID;
use nyxlet::store::{Order, StoreKey};
use nyxlet::wasm::keys::TX_COUNTER;
use nyxlet::{Config, Handle, Nyxlet};
use serde_json::{Value, json};
use tempfile::tempdir;
use test_support::process::Signal;

use crate::support::process::{Process, typed};
use crate::support::{account, broadcast, call, commit, get, post, puppet, send, signed, succeed, transfer};

#[track_caller]
fn assert_line(text: &str, parts: &[&str]) {
    assert!(text.lines().any(|line| parts.iter().all(|part| line.contains(part))), "no line with {parts:?} in\n{text}");
}

#[test]
fn the_banner_shows_the_money_that_is_there() {
    let folder = tempdir().unwrap();
    let start = |words| Process::start(folder.path(), words).banner.clone();
    assert_line(&start("-p 0 --home h --accounts 2 --balance 50"), &["Accounts, 50 unym and 50 unyx each"]);

    let more = start("-p 0 --home h --balance 7 --accounts 20");
    assert_line(&more, &[&account(1).address, "50 unym and 50 unyx"]);
    assert_line(&more, &[&account(2).address, "nothing"]);

    let words = format!("{}art", "abandon ".repeat(23));
    let other = Process::of(typed(folder.path(), "-p 0 --home h --mnemonic").arg(words));
    assert_line(&other.banner, &["Accounts, nothing each"]);
    assert_line(&other.banner, &["Give the --mnemonic that this one was made"]);
    assert!(!other.banner.contains("abandon"));
}

#[test]
fn the_banner_has_what_a_client_asks_for() {
    let folder = tempdir().unwrap();
    let process = Process::start(folder.path(), "--port 0");
    for line in ["Prefix    n", "Gas price 0.025unym", "Control   nyxlet_warp"] {
        assert_line(&process.banner, &[line]);
    }
    // 5000unym pay for 200000 gas and no more.
    let message = send(&account(0).address, &account(1).address, 1);
    for (gas, code) in [(200_001, 13), (200_000, 0)] {
        assert_eq!(broadcast(process.address, &signed(LOCAL_CHAIN_ID, 0, 0, message.clone(), gas))["code"], code);
    }
    let process = Process::start(folder.path(), "--port 0 -o json --balance 7");
    let banner: Value = serde_json::from_str(&process.banner).unwrap();
    assert_eq!(banner["accounts"][9]["balances"][0], json!({ "amount": "7", "denom": "unym" }));
}

#[test]
fn help_and_manual_name_every_control_method() {
    let folder = tempdir().unwrap();
    let help = String::from_utf8(typed(folder.path(), "--help").output().unwrap().stdout).unwrap();
    let chain = Nyxlet::start(Config::default()).unwrap();
    let (_, links) = get(chain.address(), "/");
    let methods: Vec<_> = links.split(['/', '?', '"', '<']).filter(|word| word.starts_with("nyxlet_")).collect();
    assert!(methods.contains(&"nyxlet_revert"));
    for method in methods {
        assert_line(&help, &[method]);
        assert_line(include_str!("../../../docs/chain.md"), &["| ", method]);
    }
    let curl = help.lines().find(|line| line.contains("curl")).unwrap();
    post(chain.address(), "/", curl.split('\'').nth(1).unwrap());
    assert!(chain.chain().clock_offset() > 604_000 * 1_000_000_000);

    assert_line(&help, &["One port", "REST"]);
    assert_line(&get(chain.address(), "/cosmos/bank/v1beta1/supply").1, &["unym"]);
}

#[test]
fn a_port_is_given_in_many_ways_and_a_picked_one_is_told() {
    let folder = tempdir().unwrap();
    for words in ["--rpc 127.0.0.1:0", "--rpc 0", "--rpc :0", "--rpc localhost:0", "--host localhost --port 0"] {
        let process = Process::start(folder.path(), &format!("-q {words}"));
        call(process.address, "nyxlet_mine", json!([]));
        assert_eq!(process.banner, format!("http://127.0.0.1:{}\n", process.address.port()));
        assert_eq!(process.said(), "");
    }
}

#[test]
fn errors_have_their_exit_code_and_say_what_to_do() {
    let folder = tempdir().unwrap();
    let running = Process::start(folder.path(), "--port 0");
    let port = running.address.port();
    for (words, code, advice) in [
        (format!("--port {port}").as_str(), 1, "is in use"),
        (format!("--rpc {port}").as_str(), 1, "is in use"),
        ("--host 192.0.2.1", 1, "cannot listen on 192.0.2.1:26657"),
        ("--rpc here", 2, "give a port"),
        ("--rpc 1 --port 2", 2, "cannot be used with"),
        ("--allow-control-origin *", 2, "like https://"),
        ("--mnemonic word", 4, "give 12"),
        ("--load-state missing", 9, "check the path"),
        ("--home . --load-state said --dump-state ./said", 9, "would overwrite ./said"),
        ("--dump-state .", 9, "like state.json"),
        ("--dump-state said/state.json", 9, "choose another --dump-state"),
    ] {
        let output = typed(folder.path(), words).output().unwrap();
        assert_line(&String::from_utf8_lossy(&output.stderr), &["error: ", advice]);
        assert_eq!(output.status.code(), Some(code), "{words}");
    }
    let output = typed(folder.path(), "--accounts 0 -o json").output().unwrap();
    assert_eq!(serde_json::from_slice::<Value>(&output.stderr).unwrap()["exit_code"], 2);
}

#[test]
fn every_transaction_has_its_line() {
    let folder = tempdir().unwrap();
    let process = Process::start(folder.path(), "--port 0");
    let chain = process.address;
    puppet::deploy(chain);
    let failing = puppet::execute(r#"{"error":"Cannot\nSub"}"#, 3);
    call(chain, "abci_query", json!({ "path": "/app/simulate", "data": hex::encode(&failing) }));
    let failed = commit(chain, &failing);
    let sent = succeed(chain, &transfer(LOCAL_CHAIN_ID, 1, 0, 1, 0));
    let refused = broadcast(chain, &transfer(LOCAL_CHAIN_ID, 1, 0, 1, 9));

    let said = process.said();
    assert_line(&said, &["MsgStoreCode ok", "code_id=1"]);
    assert_line(&said, &["MsgInstantiateContract ok", puppet::ADDRESS]);
    assert_line(&said, &[r"MsgExecuteContract(error) would fail: Cannot\nSub code=5"]);
    for (answer, words) in [(sent, "MsgSend ok"), (failed, r"MsgExecuteContract(error) failed: Cannot\nSub")] {
        let gas = answer["tx_result"]["gas_used"].as_str().unwrap();
        assert_line(&said, &[&format!("{words} gas={gas}"), answer["hash"].as_str().unwrap()]);
    }
    assert_line(&said, &["MsgSend refused: account sequence mismatch", refused["hash"].as_str().unwrap()]);
}

#[test]
#[cfg(target_os = "linux")]
fn a_closed_terminal_costs_no_state_and_nohup_holds() {
    let folder = tempdir().unwrap();
    let start = |hangups: &str| {
        let words = [hangups, env!("CARGO_BIN_EXE_nyxlet"), "--port", "0", "--dump-state", "state.json"];
        Process::of(std::process::Command::new("env").args(words).current_dir(&folder))
    };
    start("--default-signal=HUP").stop_by(Signal::SIGHUP);
    assert!(folder.path().join("state.json").exists());

    let detached = start("--ignore-signal=HUP");
    let status = std::fs::read_to_string(format!("/proc/{}/status", detached.child.id())).unwrap();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap();
    assert_eq!(u64::from_str_radix(ignored.trim(), 16).unwrap() & 1, 1, "SIGHUP is the first");
}

#[test]
fn a_dumped_state_loads_to_the_same_bytes() {
    let folder = tempdir().unwrap();
    let process = Process::start(folder.path(), "--port 0 --home h --dump-state state.json");
    puppet::deploy(process.address);
    call(process.address, "nyxlet_setBalance", json!([puppet::ADDRESS, 5, "uatom"]));
    call(process.address, "nyxlet_warp", json!([604_800]));
    let asked = call(process.address, "nyxlet_dumpState", json!([]));
    process.interrupt();
    let file = folder.path().join("state.json");
    assert_eq!(serde_json::from_slice::<Value>(&std::fs::read(&file).unwrap()).unwrap(), asked);

    let original = Nyxlet::start(Config { home: Some(folder.path().join("h")), ..Config::default() }).unwrap();
    let loaded = Nyxlet::start(Config { load_state: Some(file), accounts: 0, ..Config::default() }).unwrap();
    for store in StoreKey::ALL {
        let entries = |chain: &Handle| -> Vec<_> {
            let all = chain.chain().tip().snapshot.range(store.table(), None, None, Order::Ascending).unwrap();
            // It counts within one block.
            all.map(Result::unwrap).filter(|(key, _)| key != TX_COUNTER).collect()
        };
        assert_eq!(entries(&loaded), entries(&original), "{store:?}");
    }
    let (last, next) = (original.chain().tip(), loaded.chain().tip());
    assert_eq!(next.height(), last.height() + 1);
    assert!(next.block.time() > last.block.time());
    assert!(loaded.chain().clock_offset() > 0, "its clock runs on");
    succeed(loaded.address(), &puppet::execute("5", 3));
}
