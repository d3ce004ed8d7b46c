//! The program as people run it: the whole walk, and a walk that a missing reward pool breaks.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod terminal;

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;
use terminal::Terminal;
use test_support::process::{KilledOnDrop, Signal, signal};
use test_support::wait_for_within;

fn contracts() -> PathBuf {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/contracts");
    assert!(
        folder.join("mixnet_contract.wasm").is_file(),
        "no contracts in {}: run scripts/contracts first",
        folder.display()
    );
    folder
}

fn at_free_ports() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_localnet"));
    command.args(["--rpc", "127.0.0.1:0", "--signer-port", "0", "--contracts"]).arg(contracts());
    command
}

fn command(files: &Path, arguments: &[&str]) -> Command {
    let mut command = at_free_ports();
    command
        .arg("--env-file")
        .arg(files.join("localnet.env"))
        .arg("--json")
        .arg(files.join("report.json"))
        .args(arguments)
        .stdin(Stdio::null());
    command
}

fn localnet(arguments: &[&str]) -> (Output, Option<Value>) {
    let files = tempfile::tempdir().unwrap();
    let output = command(files.path(), arguments).arg("--once").output().unwrap();
    (output, read(&files.path().join("report.json")))
}

fn read(file: &Path) -> Option<Value> {
    fs::read(file).ok().map(|text| serde_json::from_slice(&text).unwrap())
}

/// Every step of a walk with a quorum, in order.
const WALK: [&str; 43] = [
    "chain",
    "fund accounts",
    "mixnet contract",
    "vesting contract",
    "monitors contract",
    "names contract",
    "services contract",
    "group contract",
    "multisig contract",
    "ecash contract",
    "dkg contract",
    "nodes",
    "reward pool",
    "bond",
    "delegate",
    "vesting account",
    "signers",
    "epoch 0",
    "floors",
    "epoch 1",
    "directory",
    "ceremony",
    "issue ticketbook",
    "spend",
    "double spend",
    "blacklist",
    "rotate",
    "redeem",
    "measure",
    "send",
    "reply",
    "pay",
    "fetch",
    "tunnel",
    "vpn",
    "epoch 2",
    "packet keys",
    "withdraw rewards",
    "leave",
    "epoch 3",
    "left",
    "delisted",
    "explain",
];

fn steps(report: &Value) -> Vec<(&str, bool)> {
    let steps = report["steps"].as_array().unwrap();
    steps.iter().map(|step| (step["name"].as_str().unwrap(), step["ok"].as_bool().unwrap())).collect()
}

#[test]
fn the_walk_holds_from_the_chain_to_paid_providers() {
    let (output, report) = localnet(&[]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
    let report = report.unwrap();
    assert_eq!(steps(&report), WALK.map(|name| (name, true)));
    assert_eq!(report["ok"], true);
    for (name, address) in report["contracts"].as_object().unwrap() {
        assert!(address.as_str().unwrap().starts_with("n1"), "{name}");
    }
    assert_eq!(report["mnemonics"]["node-9"].as_str().unwrap().split(' ').count(), 24);
    assert_eq!(numbers(&report["nodes"], "node_id"), Vec::from_iter(1..=9));
    assert!(text.contains("loses 30 % of its packets"), "{text}");
    // A pipe gets lines, one a step, and no control characters of a screen.
    assert!(!text.contains('\u{1b}'));
    assert_eq!(text.lines().filter(|line| line.trim_start().starts_with("ok ")).count(), WALK.len());
    let log = String::from_utf8_lossy(&output.stderr);
    assert!(!log.contains('\u{1b}') && !log.contains("twice"), "{log}");
    assert!(!text.contains("unym"), "{text}");
    let (start, demonstration) = text.split_once("are a demonstration:\n").expect(&text);
    assert!(start.contains("ok  ceremony") && demonstration.starts_with("ok  issue ticketbook"), "{text}");
    // All are in the localnet's own process, which nobody shall kill in their place.
    assert_eq!([report["signers"][3].get("pid"), report["nodes"][8].get("pid")], [Some(&Value::Null); 2]);
}

#[test]
fn the_walk_holds_with_signers_and_nodes_in_processes_that_end_with_it() {
    // Without a folder of its own, nothing would be left of the signers' logs.
    let home = tempfile::tempdir().unwrap();
    let (output, report) = localnet(&["--processes", "--home", home.path().to_str().unwrap()]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
    let report = report.unwrap();
    assert_eq!(steps(&report), WALK.map(|name| (name, true)));
    let pids = numbers(&report["signers"], "pid");
    assert_eq!(pids.len(), 4);
    for (pid, signer) in pids.iter().zip(report["signers"].as_array().unwrap()) {
        assert!(!is_running(*pid), "signer {pid} outlives its localnet");
        let log = fs::read_to_string(signer["log"].as_str().unwrap()).unwrap();
        assert!(log.contains("nym-api serves") && log.contains("stopping"), "{log}");
    }
    assert_eq!(numbers(&report["nodes"], "pid").len(), 9);
    have_stopped(&report["nodes"]);
}

#[test]
fn a_killed_signer_stops_nobody_and_is_named() {
    let files = tempfile::tempdir().unwrap();
    let home = files.path().join("home");
    let arguments = [
        "--demo",
        "--nodes=5",
        "--processes",
        "--nodes-in-process",
        "--phase",
        "20s",
        "--home",
        home.to_str().unwrap(),
    ];
    let terminal = Terminal::open(files.path());
    terminal.run(&command(files.path(), &arguments));
    terminal.until(|_| home.join("signers.json").exists());
    let pids = numbers(&read(&home.join("signers.json")).unwrap(), "pid");
    // Before the group exists: the whole ceremony has to do without the signer that everything else is asked of first.
    kill(pids[0]);
    // Who waits sees for what, and for how long, also in a window that changes.
    let waits = |window: &str| {
        window.lines().any(|line| line.starts_with(" …  ceremony") && line.ends_with(" s  registered 3/4"))
    };
    let first = terminal.until(waits);
    terminal.until(|window| waits(window) && window != first);
    terminal.resize(40, 24);
    terminal.shows(" s  register…");
    terminal.resize(80, 24);
    terminal.shows("FAILED  step 'ceremony' failed");
    let report = read(&files.path().join("report.json")).unwrap();
    let lost: Vec<_> = steps(&report).into_iter().filter(|(_, ok)| !ok).map(|(name, _)| name).collect();
    assert_eq!(lost, ["ceremony", "rotate"], "{report}");
    let ceremony = report["steps"].as_array().unwrap().iter().find(|step| step["name"] == "ceremony").unwrap();
    assert!(ceremony["detail"].as_str().unwrap().contains("3 of 4 verification keys"), "{ceremony}");

    terminal.shows("4 signers (1 offline)");
    // After the ceremony as well.
    kill(pids[1]);
    terminal.shows("4 signers (2 offline)");
    terminal.interrupt();
    // Its status says that not every step held.
    terminal.shows("\nstatus 1\n");
    let history = terminal.history();
    let (_, log) = history.split_once("the log is in ").expect(&history);
    assert!(history.contains("stopped; run the same command to resume"), "{history}");
    assert!(fs::read_to_string(log.lines().next().unwrap().trim()).unwrap().contains("'ceremony' failed"));
    assert!(![" …  ", "WARN", "ERROR"].iter().any(|stray| history.contains(stray)), "{history}");
    assert!(!pids.iter().any(|pid| is_running(*pid)), "signers outlive their localnet");
}

#[test]
fn the_screen_fits_its_window_and_what_it_suggests_works() {
    let home = tempfile::tempdir().unwrap();
    let terminal = Terminal::open(home.path());
    terminal.run(at_free_ports().args(["--no-quorum", "--epoch", "1h"]));
    // Once, from its first line to its last, and with the rewards of the walk's last epoch.
    let board = |nodes: usize| {
        terminal.until(|window| {
            window.starts_with("epoch 2 · next epoch in ")
                && window.matches("next epoch").count() == 1
                && window.lines().filter(|line| line.matches(" nym").count() == 2).count() == nodes
                && (nodes == 9 || window.contains(&format!("… and {} more nodes", 9 - nodes)))
                && window.trim_end().ends_with("$ source ~/.nym/localnet.env.sh\n$ nym account balance")
        })
    };
    let first = board(9);
    terminal.until(|window| window.lines().next() != first.lines().next());
    // In 62 columns the head and the explorer's address take two lines each.
    for (columns, lines, nodes) in [(100, 12, 4), (62, 12, 2), (80, 24, 9)] {
        terminal.resize(columns, lines);
        board(nodes);
    }

    let other = Terminal::open(home.path());
    first.lines().filter_map(|line| line.strip_prefix("$ ")).for_each(|command| other.types(command));
    let answered = other.until(|window| window.contains("balance\n") && window.matches("\n>").count() == 2);
    assert!(answered.contains("0 nym\n"), "{answered}");
    other.types("echo words: ${MNEMONIC:-none}");
    other.shows("words: none");
    other.types("MNEMONIC='my own words' nym account balance; echo status $?");
    other.shows("status 4");

    terminal.interrupt();
    terminal.shows("stopped and removed; --home DIR keeps a network\nstatus 0\n");
    let history = terminal.history();
    assert!(history.lines().all(|line| line.chars().count() <= 80), "{history}");
    assert!(history.starts_with("ok  chain") && !history.contains("Ctrl-C") && !history.contains(" …  "), "{history}");
    fs::remove_dir(home.path().join(".nym")).expect("nothing is left in it");
    assert_eq!(fs::read_dir(&home).unwrap().count(), 0);
}

#[test]
fn signers_end_with_a_localnet_that_is_killed() {
    let files = tempfile::tempdir().unwrap();
    let home = files.path().join("home");
    let arguments = ["--nodes", "5", "--processes", "--home", home.to_str().unwrap()];
    let mut localnet = command(files.path(), &arguments).stdout(Stdio::null()).spawn().unwrap();
    let signers = wait_for(&mut localnet, || read(&home.join("signers.json")));
    localnet.kill().unwrap();
    localnet.wait().unwrap();
    have_stopped(&signers);
}

/// Waits until the processes of a report have ended, and sees that they did so in order.
fn have_stopped(services: &Value) {
    let have_ended = || !numbers(services, "pid").into_iter().any(is_running);
    wait_for_within(Duration::from_secs(60), "the processes to end with their localnet", have_ended);
    for service in services.as_array().unwrap() {
        let log = fs::read_to_string(service["log"].as_str().unwrap()).unwrap();
        assert!(log.contains("stopping"), "{log}");
    }
}

/// `localnet client` with lines from a pipe: whether all went well, and what it has printed.
fn prompt(arguments: &[&str], lines: &str) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_localnet"));
    command.arg("client").args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut client = command.spawn().unwrap();
    client.stdin.take().unwrap().write_all(lines.as_bytes()).unwrap();
    let output = client.wait_with_output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn a_person_sends_by_hand_kills_a_node_and_sees_the_drops() {
    let files = tempfile::tempdir().unwrap();
    let (home, output) = (files.path().join("home"), files.path().join("output"));
    let arguments = ["--nodes", "5", "--epoch", "3s", "--processes", "--home", home.to_str().unwrap()];
    let localnet = command(files.path(), &arguments).stdout(fs::File::create(&output).unwrap()).spawn();
    let mut localnet = KilledOnDrop(localnet.unwrap());
    let mut report = wait_for(&mut localnet.0, || read(&files.path().join("report.json")));

    let signer = ["--signer", report["endpoints"]["nym_api"].as_str().unwrap()];
    let (held, said) = prompt(&signer, "send me who is there?\nreply 1 nobody\x1b\nwait 2\n");
    let expected = "message 1 (can be answered): \"who is there?\"\nmessage 2: \"nobody\\u{1b}\"\n";
    assert!(held && said.contains(expected), "{said}");
    let (held, said) = prompt(&["--env-file", report["env_file"].as_str().unwrap()], "send nobody hello\n");
    assert!(!held && said.contains("'nobody' is not a valid address"), "{said}");
    let (held, said) = prompt(&["--signer", "http://127.0.0.1:1/"], "");
    assert!(!held && said.contains("no localnet answers"), "{said}");

    // The loops of the others go on, and some of them lead through the one that is gone.
    let victim = report["nodes"].as_array_mut().unwrap().pop().unwrap();
    kill(victim["pid"].as_u64().unwrap());
    let shows_it = |line: &str| {
        line.contains("packets/s (offline nodes: 1)") && !line.contains(" 0 packets/s") && line.contains(" unreachable")
    };
    wait_for(&mut localnet.0, || fs::read_to_string(&output).unwrap().lines().any(shows_it).then_some(()));
    drop(localnet);
    have_stopped(&report["nodes"]);
}

#[test]
fn a_signer_program_that_is_missing_is_named_and_nothing_is_left_running() {
    let (output, report) =
        localnet(&["--nodes", "5", "--processes", "--nodes-in-process", "--nym-api", "no/such/program"]);
    assert_eq!(output.status.code(), Some(9));
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("cannot run no/such/program") && error.contains("--nym-api"), "{error}");
    assert_eq!(report.unwrap()["signers"].as_array().unwrap().len(), 0);
}

fn numbers(rows: &Value, name: &str) -> Vec<u64> {
    rows.as_array().unwrap().iter().map(|row| row[name].as_u64().unwrap()).collect()
}

/// Whether there is such a process that has not ended.
fn is_running(pid: u64) -> bool {
    let state = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // After the name in brackets; Z is a process that has ended and was not waited for.
    state.rsplit(") ").next().is_some_and(|rest| !rest.is_empty() && !rest.starts_with('Z'))
}

fn kill(pid: u64) {
    signal(pid.try_into().unwrap(), Signal::SIGKILL).unwrap();
}

/// Looks until there is something to see; a localnet that ends before that is a failure.
fn wait_for<T>(localnet: &mut Child, look: impl Fn() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        if let Some(seen) = look() {
            return seen;
        }
        assert_eq!(localnet.try_wait().unwrap(), None, "the localnet has ended");
        if started.elapsed() > Duration::from_secs(300) {
            kill(localnet.id().into());
            panic!("nothing to see for five minutes");
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

#[test]
fn addresses_are_the_same_every_time_and_a_localnet_ends_with_its_reader() {
    let (_, first) = localnet(&["--nodes", "5", "--no-quorum"]);
    assert_eq!(first.as_ref().unwrap()["endpoints"]["nym_api"], "http://127.0.0.1:1/", "8000 may be another network's");
    let files = tempfile::tempdir().unwrap();
    let foreign = files.path().join("localnet.env.sh");
    fs::write(&foreign, "mine").unwrap();
    let hasty = ["--nodes", "5", "--no-quorum", "--warp", "--pace", "0s", "-o", "json"];
    let mut localnet = KilledOnDrop(command(files.path(), &hasty).stdout(Stdio::piped()).spawn().unwrap());
    let lines = BufReader::new(localnet.0.stdout.take().unwrap()).lines();
    let mut objects = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    let said: Vec<_> = objects.by_ref().take_while(|object| object["epoch"] != 3).collect();
    let second = read(&files.path().join("report.json"));
    drop(objects);
    assert_eq!(said[0]["step"]["name"], "chain");
    assert_eq!(said.last().unwrap()["last_rewards"].as_object().unwrap().len(), 5);
    wait_for_within(Duration::from_secs(120), "its end without a reader", || localnet.0.try_wait().unwrap().is_some());
    assert_eq!(fs::read_to_string(foreign).unwrap(), "mine");
    let (first, second) = (first.unwrap(), second.unwrap());
    assert_eq!(first["contracts"], second["contracts"]);
    assert_eq!(first["mnemonics"], second["mnemonics"]);
}

#[test]
fn an_interrupted_start_leaves_no_report() {
    let files = tempfile::tempdir().unwrap();
    let report = files.path().join("report.json");
    fs::write(&report, "of an earlier run").unwrap();
    let mut localnet = KilledOnDrop(command(files.path(), &[]).stdout(Stdio::piped()).spawn().unwrap());
    let mut lines = BufReader::new(localnet.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.next().unwrap().starts_with("ok  chain"));
    signal(localnet.0.id(), Signal::SIGTERM).unwrap();
    assert!(!lines.any(|line| line.starts_with("Next")));
    assert!(!localnet.0.wait().unwrap().success() && !report.exists());
}

#[test]
fn a_broken_step_is_reported_and_the_exit_status_says_so() {
    let (output, report) = localnet(&["--nodes", "5", "--pool-funding", "1", "--no-quorum"]);
    assert_eq!(output.status.code(), Some(1));
    let report = report.unwrap();
    assert_eq!(report["ok"], false);
    let broken: Vec<_> = steps(&report).into_iter().filter(|(_, ok)| !ok).map(|(name, _)| name).collect();
    assert!(broken.contains(&"reward pool"), "{broken:?}");
}

#[test]
fn what_is_wrong_is_one_sentence_that_says_what_to_do() {
    let (output, _) = localnet(&["--nodes", "4"]);
    assert_eq!(output.status.code(), Some(2));
    assert_eq!(
        String::from_utf8_lossy(&output.stderr).trim(),
        "error: 4 nodes are too few: an entry, an exit and three mix layers need at least 5 (--nodes 5)"
    );
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut second = Command::new(env!("CARGO_BIN_EXE_localnet"));
    second.args(["--rpc", "127.0.0.1:0", "--signer-port", &taken.local_addr().unwrap().port().to_string()]);
    let output = second.arg("--once").arg("--contracts").arg(contracts()).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("choose another --signer-port"), "{output:?}");
    assert!(!String::from_utf8_lossy(&output.stdout).contains("contract"), "{output:?}");
    let (output, _) = localnet(&["--mnemonic", "these are no words of a mnemonic"]);
    assert_eq!(output.status.code(), Some(4));
    assert!(String::from_utf8_lossy(&output.stderr).contains("12 or 24 English BIP-39 words"));
}

#[test]
fn a_home_goes_on_where_it_stopped() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().to_str().unwrap();
    let (first, report) = localnet(&["--nodes", "5", "--home", path]);
    assert!(first.status.success(), "{}", String::from_utf8_lossy(&first.stdout));
    let before = report.unwrap();
    // The signers keep their keys. The last node left in the first run and bonds again in the second; the epochs go on.
    let (second, report) = localnet(&["--nodes", "5", "--home", path]);
    assert!(
        second.status.success(),
        "{}{}",
        String::from_utf8_lossy(&second.stdout),
        String::from_utf8_lossy(&second.stderr)
    );
    let report = report.unwrap();
    assert_eq!(report["contracts"], before["contracts"]);
    let epochs = |report: &Value| -> Vec<u32> {
        steps(report).into_iter().filter_map(|(name, _)| name.strip_prefix("epoch ")?.parse().ok()).collect()
    };
    assert_eq!(epochs(&report).first(), epochs(&before).last().map(|last| last + 1).as_ref());
    // The signers are at other ports now: each says so on the chain, and the others notice.
    assert!(steps(&report).contains(&("filter", true)));
}
