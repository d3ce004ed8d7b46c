//! Likely mistakes are refused before anything is signed, whichever way the transaction takes.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use nym_network::NymContracts;
use nyxlet::chain::{Mining, Moment};
use nyxlet::mnemonic::PUBLIC_MNEMONIC;

use crate::nym_cli::World;
use crate::nym_cli::interrupted::kill;
use crate::nym_cli::typing::answers;

#[tokio::test]
async fn a_payment_is_repeated_within_12_hours_only_on_request() {
    let world = World::start();
    let (bob, carol, before) = (world.account(1), world.account(2), world.balance(1));
    fs::write(world.path("pay.csv"), format!("{bob},100,unym\n{carol},5,unym\n")).unwrap();
    let (send, table) = (format!("account send {bob} 1unym"), "account send-multiple --yes --input pay.csv -o json");
    for line in [send.as_str(), table] {
        world.types(0, line, 0, "");
    }
    fs::write(world.path("pay.csv"), format!("{carol},5,unym\n{bob},100,unym\n")).unwrap();
    world.chain.chain().warp(Moment::By(Duration::from_secs(11 * 3600))).await.unwrap();
    world.chain.chain().mine(5, None).await.unwrap();
    for line in [send.as_str(), table] {
        for folder in [".nym/nym-cli", "empty"] {
            let run = |option: &str, code, words| {
                let mut command = world.typed(0, &format!("{line}{option}"));
                answers(command.env("NYM_CLI_FOLDER", folder), code, words);
            };
            for option in ["", " --force", " --generate-only"] {
                run(option, 6, "pass --again");
            }
            run(" --dry-run", 0, "a real run needs --again");
        }
    }
    assert_eq!(world.balance(1), before + 101);

    world.types(0, &format!("{send} --memo May"), 0, "sent");
    world.types(3, &send, 0, "sent");
    world.chain.chain().warp(Moment::By(Duration::from_secs(2 * 3600))).await.unwrap();
    world.chain.chain().mine(1, None).await.unwrap();
    world.types(0, table, 0, "");
    world.types(0, &send, 0, "sent");
    world.types(0, &format!("{send} --again"), 0, "sent");
    assert_eq!(world.balance(1), before + 205);
}

#[tokio::test]
async fn a_killed_payment_is_not_repeated_by_a_run_without_its_records() {
    let world = World::start();
    let (send, before) = (format!("account send {} 1unym", world.account(1)), world.balance(1));
    kill(world.pending(&mut world.typed(0, &send)));
    let mut second = world.typed(0, &send).env("NYM_CLI_FOLDER", "empty").stderr(Stdio::null()).spawn().unwrap();
    world.chain.chain().set_mining(Mining::Interval(Duration::from_secs(2)));
    assert_eq!(second.wait().unwrap().code(), Some(6));
    world.resume_blocks().await;
    assert_eq!(world.balance(1), before + 1);
}

#[test]
fn a_paid_table_with_a_further_row_is_refused_also_without_records() {
    let world = World::start();
    let rows = |last| (1..=last).rev().map(|to| format!("{},5,unym\n", world.account(to))).collect::<String>();
    for (last, code, words) in [(2, 0, "in block"), (3, 6, "part of this was already paid")] {
        fs::write(world.path("pay.csv"), rows(last)).unwrap();
        let mut pay = world.typed(0, "account send-multiple --yes --input pay.csv");
        answers(pay.env("NYM_CLI_FOLDER", last.to_string()), code, words);
    }
}

#[test]
fn a_mnemonic_never_goes_on_the_chain() {
    let world = World::start();
    let (bob, before) = (world.account(1), world.balance(0));
    fs::write(world.path("pay.csv"), format!("{bob},1,nym\n")).unwrap();
    let refuses = |line: &str, text: &str| {
        let said = answers(world.typed(0, line).arg(text), 9, "holds a mnemonic");
        assert!(!said.contains("junk"), "{said}");
    };
    for option in ["--force", "--dry-run", "--generate-only"] {
        refuses(&format!("account send {bob} 1nym {option} --memo"), PUBLIC_MNEMONIC);
    }
    refuses("account send-multiple --yes --input pay.csv --memo", &format!("Seed: {PUBLIC_MNEMONIC}."));
    refuses(&format!("cosmwasm execute {bob}"), &format!(r#"{{"note":"{PUBLIC_MNEMONIC}"}}"#));
    for option in ["--label", "--memo"] {
        refuses(&format!("cosmwasm init 1 --init-message {{}} {option}"), PUBLIC_MNEMONIC);
    }
    let generate = format!("account send {bob} 1nym --memo WORDS --generate-only");
    let unsigned = String::from_utf8(world.typed(0, &generate).output().unwrap().stdout).unwrap();
    fs::write(world.path("unsigned"), unsigned.replace("WORDS", PUBLIC_MNEMONIC)).unwrap();
    refuses("tx sign --offline --chain-id nyx-local-1 --account-number 0 --sequence 0", "unsigned");
    assert_eq!(world.balance(0), before);
}

#[test]
fn a_contract_gets_coins_or_a_grant_only_on_request() {
    let world = World::start();
    let mixnet = world.deploy_mixnet();
    let vesting = world.deploy("vesting_contract.wasm", "vesting");
    world.write_network(NymContracts {
        mixnet_contract_address: Some(mixnet.clone()),
        vesting_contract_address: Some(vesting.clone()),
        ..NymContracts::default()
    });
    let before = world.balance(0);
    world.types(0, &format!("account send {vesting} 100nym"), 9, "is a contract");
    world.types(0, &format!("account send {mixnet} 100nym"), 9, "a transfer is no stake");
    world.types(0, &format!("vesting-schedule create --address {mixnet} --amount 100nym"), 9, "pass --force");
    // The contract is in the table's second transaction.
    let rows: String = (1..=1000).map(|units| format!("{},{units},unym\n", world.account(1))).collect();
    fs::write(world.path("pay.csv"), format!("{rows}{vesting},1,nym\n")).unwrap();
    world.types(0, "account send-multiple --yes --input pay.csv", 9, "is a contract");
    assert_eq!(world.balance(0), before);
    world.types(0, &format!("account send {mixnet} 100nym --force"), 0, "sent 100 nym");
}

/// util-linux's `script` provides the terminal. With job control, a shell runs commands as an interactive one does.
#[cfg(target_os = "linux")]
#[test]
fn a_person_is_asked_where_a_script_is_refused() {
    let world = World::start();
    let (bob, before) = (world.account(1), world.balance(1));
    for (shell, answer, code, words, paid) in
        [("", "y\n", 9, "pass --force", 0), ("set -m;", "n\n", 2, "[y/N]", 0), ("set -m;", "y\n", 0, "[y/N]", 50)]
    {
        fs::write(world.path("answer"), answer).unwrap();
        let line = format!("{shell} \"$CLI\" -c network.env --mnemonic-file words account send {bob} 50; exit $?");
        let mut script = std::process::Command::new("script");
        script.args(["-qec", &line, "/dev/null"]).current_dir(&world.folder).env_clear();
        script.env("HOME", world.folder.path()).env("CLI", crate::nym_cli::nym_cli(&[]).get_program());
        answers(script.stdin(fs::File::open(world.path("answer")).unwrap()), code, words);
        assert_eq!(world.balance(1), before + paid);
    }
}
