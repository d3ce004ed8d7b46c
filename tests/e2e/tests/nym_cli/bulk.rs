//! The commands that take a table.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use serde_json::json;

use crate::nym_cli::World;
use crate::nym_cli::interrupted::kill;

/// `--force` allows equal rows, and no repeat of a table.
const PAY: &str = "account send-multiple --yes --force --input pay.csv --output-file paid.csv";
const STAKE: &str = "mixnet delegators delegate-multi --yes --input stake.csv --output-file staked.csv";

impl World {
    fn save(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    fn lines_of(&self, name: &str) -> usize {
        fs::read_to_string(self.path(name)).unwrap().lines().count()
    }
}

#[tokio::test]
async fn a_killed_payout_resumes_from_an_edited_table() {
    let world = World::start();
    let (bob, carol, before) = (world.account(1), world.account(2), world.balance(1));
    world.save("pay.csv", &(format!("{bob},1,unym\n").repeat(2001) + &format!("{carol},5,unym\n")));
    world.save("paid.csv", "a last line without its end");
    let mut run = world.pending(&mut world.typed(0, PAY));
    world.chain.chain().mine(1, None).await.unwrap();
    world.wait_for_mempool(&mut run, 1);
    kill(run);
    world.resume_blocks().await;
    assert_eq!((world.balance(1), world.lines_of("paid.csv")), (before + 2000, 1001));

    world.types(0, &format!("{PAY} --memo April"), 6, "its memo was");
    world.save("pay.csv", &format!("{carol},5,unym\n{bob},2,unym\n"));
    world.types(0, PAY, 6, "already paid the recipient of line 2");

    let resaved = format!("0,000001;{}\r\n", bob.to_uppercase()).repeat(2001);
    world.save("pay.csv", &format!("Amount (NYM);Address\r\n0,000007;{carol}\r\n{resaved}"));
    world.types(0, &format!("{PAY} --dry-run"), 0, "plan: 2 rows, 0.000008 nym");
    world.types(0, &format!("{PAY} --again"), 0, "already paid 2000 of 2002 rows");
    world.types(0, PAY, 6, "--again");
    assert_eq!((world.balance(1), world.balance(2), world.lines_of("paid.csv")), (before + 2001, before + 7, 2003));
    world.types(0, &format!("{PAY} --again"), 0, "2000 of 2002 rows done");
    assert_eq!(world.balance(1), before + 4002);
}

#[tokio::test]
async fn an_old_interrupted_run_is_resumed_only_on_request() {
    let world = World::start();
    let (bob, carol, before) = (world.account(1), world.account(2), world.balance(1));
    world.save("pay.csv", &format!("{bob},1,unym\n"));
    kill(world.pending(&mut world.typed(0, PAY)));
    world.resume_blocks().await;
    let file = fs::read_dir(world.path(".nym/nym-cli/unfinished")).unwrap().next().unwrap().unwrap().path();
    let mut record: serde_json::Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    record["time"] = json!(0);
    fs::write(&file, record.to_string()).unwrap();

    world.save("pay.csv", &format!("{bob},1,unym\n{carol},5,unym\n"));
    world.types(0, PAY, 6, "--resume");
    assert_eq!(world.balance(2), before);
    world.types(0, &format!("{PAY} --resume"), 0, "already paid 1 of 2 rows");
    assert_eq!((world.balance(1), world.balance(2)), (before + 1, before + 5));
}

#[tokio::test]
async fn a_table_that_is_started_twice_is_paid_once() {
    let world = World::start();
    let before = world.balance(1);
    world.save("pay.csv", &format!("{},1,unym", world.account(1)));
    let mut first = world.pending(&mut world.typed(0, PAY));
    let mut second = world.typed(0, PAY).stderr(Stdio::piped()).spawn().unwrap();
    let mut said = BufReader::new(second.stderr.take().unwrap()).lines();
    assert!(said.any(|line| line.unwrap().contains("waiting for it")));
    world.resume_blocks().await;
    assert_eq!([first.wait().unwrap().code(), second.wait().unwrap().code()], [Some(0), Some(6)]);
    assert_eq!(world.balance(1), before + 1);
    world.types(0, PAY, 6, "pass --again");
    world.types(0, &format!("{PAY} --again"), 0, "in block");
    assert_eq!(world.balance(1), before + 2);
}

#[test]
fn nothing_is_sent_unless_the_whole_table_can_be() {
    let world = World::start();
    let (bob, before) = (world.account(1), world.balance(0));
    fs::File::create(world.path("pay.csv")).unwrap().set_len(1 << 30).unwrap();
    world.types(0, PAY, 9, "32 MiB");
    world.save("pay.csv", &format!("{bob},1,unym\n{bob},{},unym\n", before - 1));
    world.types(0, PAY, 6, "including fees");
    world.save("pay.csv", &format!("{bob},1,nym\n{bob},1,nmy\n"));
    world.types(0, PAY, 6, "line 2");
    world.types(0, &PAY.replace("paid.csv", "./pay.csv"), 2, "names the input");
    world.save("pay.csv", &format!("{bob},1,nym\n").repeat(2));
    world.types(0, &PAY.replace(" --force", ""), 9, "line 2 repeats line 1");
    let plan = world.asks(&format!("account send-multiple --dry-run --input {}", world.file("pay.csv")));
    assert_eq!((&plan["rows"], &plan["total"][0]["amount"]), (&json!(2), &json!("2000000")));
    assert_eq!(world.balance(0), before);
}

#[test]
fn transactions_shrink_to_what_the_node_takes() {
    let mut config = nyxlet::Config::default();
    config.limits.body_bytes = 20_000;
    let world = World { chain: nyxlet::Nyxlet::start(config).unwrap(), ..World::start() };
    world.write_network(nym_network::NymContracts::default());
    let before = world.balance(1);
    world.save("pay.csv", &format!("{},1,unym\n", world.account(1)).repeat(200));
    world.types(0, PAY, 0, "4 transactions");
    assert_eq!(world.balance(1), before + 200);
}

/// util-linux's `script` provides the terminal.
#[cfg(target_os = "linux")]
#[test]
fn a_terminal_is_asked() {
    let world = World::start();
    let before = world.balance(1);
    world.save("pay.csv", &format!("{},1,unym", world.account(1)));
    let line = "\"$CLI\" -c network.env --mnemonic-file words account send-multiple --input pay.csv";
    for (answer, code, paid) in [("n\n", 2, 0), ("y\n", 0, 1)] {
        world.save("answer", answer);
        let mut script = std::process::Command::new("script");
        script.args(["-qec", line, "/dev/null"]).current_dir(&world.folder).env_clear();
        script.env("HOME", world.folder.path()).env("CLI", crate::nym_cli::nym_cli(&[]).get_program());
        crate::nym_cli::typing::answers(
            script.stdin(fs::File::open(world.path("answer")).unwrap()),
            code,
            "Send this? [y/N]",
        );
        assert_eq!(world.balance(1), before + paid);
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_table_of_delegations_is_sent_only_after_a_confirmation() {
    let world = World::start();
    let _ = (world.deploy_mixnet(), world.node_key());
    world.types(1, "mixnet operators nymnode bond --host a.example --amount 100nym --private-key node.pem", 0, "");
    world.save("stake.csv", "1,100");
    world.save("answer", "n\n");
    let unconfirmed = STAKE.replace(" --yes", "");
    world.types(0, &unconfirmed, 2, "pass --yes");
    // With job control, a shell runs commands as an interactive one does.
    for (shell, code, words) in [("set -m;", 2, "Send this? [y/N]"), ("", 2, "Send this? [y/N]")] {
        let line = format!("{shell} \"$CLI\" -c network.env --mnemonic-file words {unconfirmed}; exit $?");
        let mut script = std::process::Command::new("script");
        script.args(["-qec", &line, "/dev/null"]).current_dir(&world.folder).env_clear();
        script.env("HOME", world.folder.path()).env("CLI", crate::nym_cli::nym_cli(&[]).get_program());
        crate::nym_cli::typing::answers(script.stdin(fs::File::open(world.path("answer")).unwrap()), code, words);
    }
}

#[tokio::test]
async fn stake_follows_the_latest_table() {
    let world = World::start();
    let (contract, _) = (world.deploy_mixnet(), world.node_key());
    world.types(1, "mixnet operators nymnode bond --host a.example --amount 100nym --private-key node.pem", 0, "");
    let stake = |table: &str, code, words: &str| {
        world.save("stake.csv", table);
        world.types(2, STAKE, code, words);
        let queued = world.ok_as(2, &["mixnet", "delegators", "list"])["pending"].take();
        json!(queued.as_array().unwrap().iter().map(|request| &request["amount"]["amount"]).collect::<Vec<_>>())
    };

    // The second run starts while the first one's transaction waits, and has none of its records.
    world.save("stake.csv", "1,100");
    kill(world.pending(&mut world.typed(2, STAKE)));
    let mut second = world.typed(2, STAKE).env("NYM_CLI_FOLDER", "elsewhere").spawn().unwrap();
    world.chain.chain().set_mining(nyxlet::chain::Mining::Interval(std::time::Duration::from_secs(2)));
    assert!(second.wait().unwrap().success());
    world.resume_blocks().await;
    assert_eq!(stake("1,100", 0, "already match"), json!(["100000000"]));
    assert_eq!(world.lines_of("staked.csv"), 1);

    assert_eq!(stake("1,60", 0, "100 nym becomes 60 nym"), json!(["60000000"]));
    assert_eq!(stake("1,70\n9,1", 6, "line 2 (node 9"), json!(["60000000"]));
    stake("1,900000000", 0, "");
    world.turn_epoch(&contract, &[], &[]).await;
    // Lowering needs no spare coins, and queues neither a whole undelegation nor a delegation.
    assert_eq!(stake("1,800000000", 0, "becomes 800000000 nym"), json!([]));
    assert_eq!(stake("1,25", 0, "800000000 nym becomes 25 nym"), json!([]));
    assert_eq!(stake("node_id,amount,note\n1,1,500", 9, "\"1,500\" may be one number"), json!([]));
    world.save("stake.csv", "1,0");
    world.types(2, &format!("{STAKE} --dry-run"), 0, "25 nym becomes 0 nym");
    assert_eq!(stake("1,900000000", 0, "25 nym becomes"), json!([]));
}
