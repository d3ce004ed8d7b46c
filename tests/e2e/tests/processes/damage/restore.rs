//! A restore is all or nothing, for each of the three servers. The backup is another server's, so that a mixture would show.
//!
//! `strace` fails or kills the unchanged programs at their system calls. A folder is compared byte by byte with the one from before the
//! restore and the one after an undisturbed restore, and the server is started with each of those two.

mod machine;

use std::collections::BTreeMap;
use std::fs;
use std::process::Output;

use machine::{Kind, Machine, Snapshot, said};

const NODE: Kind = Kind {
    program: "nym-node",
    setup: &["run --init-only --local --public-ips 127.0.0.1 --mode entry-gateway --http-bind-address 127.0.0.1:0 \
         --mixnet-bind-address 127.0.0.1:0 --entry-bind-address 127.0.0.1:0"],
    run: "run --deny-init",
    ready: "serves its HTTP API",
    change: None,
    fixtures: &[("node/tests/released/96829f30/node/data/cosmos_mnemonic", "data/cosmos_mnemonic")],
    parts: &["data", "config"],
    data: "data",
    backup_options: "--without-clients",
    essential: &["config/config.toml", "data/ed25519_identity", "data/x25519_noise", "data/cosmos_mnemonic", CLIENTS],
};
const SIGNER: Kind = Kind {
    program: "nym-api",
    setup: &["-c NETWORK init --enable-history --bind-address 127.0.0.1:0 --metrics-address 127.0.0.1:0"],
    run: "run",
    ready: "\"started\"",
    change: None,
    fixtures: &[
        (FIRST_SHARE, "data/coconut.pem"),
        ("nym-api/tests/released/96829f30/validator_rewards.json", "data/validator_rewards.json"),
    ],
    parts: &["data", "config"],
    data: "data",
    backup_options: "",
    essential: &[
        "config/config.toml",
        "data/private_identity.pem",
        "data/options.toml",
        "data/db.sqlite",
        "data/coconut.pem",
    ],
};
const PROXY: Kind = Kind {
    program: "nym-credential-proxy",
    setup: &[],
    run: "-c NETWORK run --bind-address 127.0.0.1:0 --mnemonic MNEMONIC",
    ready: "serving http",
    change: Some("voucher --books 1"),
    fixtures: &[],
    parts: &[],
    data: "",
    backup_options: "",
    essential: &[""],
};
const KINDS: [&Kind; 3] = [&NODE, &SIGNER, &PROXY];

const CLIENTS: &str = "data/clients.redb";
const FIRST_SHARE: &str = "nym-api/tests/released/96829f30/signer/data/epoch-0-coconut.pem.archived";
const SECOND_SHARE: &str = "nym-api/tests/released/96829f30/signer/data/coconut.pem";
const RESTORE: &str = "restore --replace media/backup";
const DRY_RUN: &str = "restore --dry-run media/backup";
/// The system calls that change a folder or make it durable.
const STEPS: &str = "trace=/^(rename|link|symlink|unlink|mkdir|rmdir|fsync|copy_file_range)";
/// The line after the last page of a proxy's backup.
const HASH_LINE_BYTES: usize = 90;

/// A server, and the two states in which a restore may leave its folder.
struct Trial {
    machine: Machine,
    old: Snapshot,
    new: Snapshot,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Old,
    New,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Damage {
    Delete,
    Empty,
    Halve,
    FlipBit,
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_failed_or_killed_restore_leaves_a_node_all_old_or_all_new() {
    run_trials(&NODE, false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_failed_or_killed_restore_leaves_a_signer_all_old_or_all_new() {
    run_trials(&SIGNER, false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_failed_or_killed_restore_leaves_a_proxy_all_old_or_all_new() {
    run_trials(&PROXY, false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "it interrupts every system call in both layouts: scripts/test --all"]
async fn a_restore_can_be_interrupted_at_every_system_call() {
    for kind in KINDS {
        run_trials(kind, true).await;
    }
}

async fn run_trials(kind: &'static Kind, is_whole: bool) {
    let plain = Trial::new(kind, false).await.unwrap();
    plain.damage_each_file();
    plain.kill_and_undo().await;
    let volumes = Trial::new(kind, true).await;
    if is_whole || volumes.is_none() {
        plain.interrupt_each_step(is_whole);
    }
    if let Some(volumes) = volumes {
        volumes.interrupt_each_step(is_whole);
        volumes.kill_and_undo().await;
    }
}

impl Trial {
    async fn new(kind: &'static Kind, has_volumes: bool) -> Option<Self> {
        let mut machine = Machine::new(kind);
        machine.create().await;
        machine.succeeds("backup media/backup");
        let backup = machine.snapshot("media");
        machine.create().await;
        let mut old = machine.snapshot("server");
        if has_volumes {
            if !machine.mount_volumes() {
                return None;
            }
            old.extend(machine.snapshot("server"));
            // New disks count as an empty folder.
            machine.succeeds("restore media/backup");
            machine.reset("server", &old);
        }
        machine.succeeds(DRY_RUN);
        assert!(machine.snapshot("server") == old, "a dry run has changed the folder");

        machine.succeeds(RESTORE);
        let restored = machine.snapshot("server");
        let new = in_use(&restored);
        assert_is_restored(&backup, &new);
        for (name, content) in &old {
            let is_there = |(place, found): (&String, &Option<Vec<u8>>)| {
                found == content && place.replace("replaced-1/", "") == *name
            };
            assert!(restored.iter().any(is_there), "{}: {name} is gone", kind.program);
        }
        assert!(machine.snapshot("media") == backup && new != old);
        assert!(machine.start().await.stop().await);
        Some(Self { machine, old, new })
    }

    fn damage_each_file(&self) {
        let (machine, whole) = (&self.machine, self.machine.snapshot("media"));
        let mut unlisted = whole.clone();
        // As an earlier release would have written it.
        if unlisted.remove("backup/SHA256SUMS").is_none() {
            let file = unlisted.get_mut("backup").unwrap().as_mut().unwrap();
            file.truncate(file.len() - HASH_LINE_BYTES);
        }
        machine.reset("media", &unlisted);
        machine.reset("server", &self.old);
        machine.succeeds(RESTORE);
        let mut found = in_use(&machine.snapshot("server"));
        // redb writes to a database whose pages it checks.
        if let Some(clients) = found.get_mut(CLIENTS) {
            assert!(*clients != self.old[CLIENTS]);
            clients.clone_from(&self.new[CLIENTS]);
        }
        assert!(found == self.new, "a backup without hashes gives another folder");

        let files = whole.iter().filter(|(_, content)| content.as_ref().is_some_and(|content| !content.is_empty()));
        for (name, _) in files {
            for damage in [Damage::Delete, Damage::Empty, Damage::Halve, Damage::FlipBit] {
                // That is the backup of an earlier release.
                if name != "backup/SHA256SUMS" || damage != Damage::Delete {
                    self.assert_refused(&whole, name, damage);
                }
            }
        }
        for name in machine.kind.essential {
            let file = format!("backup/{name}");
            let file = file.trim_end_matches('/');
            self.assert_refused(&unlisted, file, Damage::Empty);
            // Half of a settings file may be valid.
            if !name.ends_with(".toml") {
                self.assert_refused(&unlisted, file, Damage::Halve);
            }
            // A backup may lack these two by right.
            if ![CLIENTS, "data/coconut.pem"].contains(name) {
                self.assert_refused(&unlisted, file, Damage::Delete);
            }
        }
        machine.reset("media", &whole);
    }

    fn assert_refused(&self, backup: &Snapshot, name: &str, damage: Damage) {
        let mut backup = backup.clone();
        let mut content = backup.remove(name).unwrap().unwrap();
        let middle = content.len() / 2;
        match damage {
            Damage::Delete | Damage::Empty => content.clear(),
            Damage::Halve => content.truncate(middle),
            Damage::FlipBit => content[middle] ^= 1,
        }
        backup.extend((damage != Damage::Delete).then(|| (name.to_owned(), Some(content))));
        self.machine.reset("media", &backup);
        let case = format!("{}: {damage:?} {name}", self.machine.kind.program);
        assert_eq!(self.restore(&case), State::Old, "{case}");
        if damage == Damage::Halve {
            assert!(!self.machine.run(DRY_RUN).status.success(), "{case}");
        }
    }

    fn restore(&self, case: &str) -> State {
        self.machine.reset("server", &self.old);
        self.state_after(&self.machine.run(RESTORE), case)
    }

    /// Unless the table is whole, it has every rename and every third of the other calls.
    fn interrupt_each_step(&self, is_whole: bool) {
        let mut states = Vec::new();
        self.machine.reset("server", &self.old);
        for (call, count) in self.steps(RESTORE) {
            for number in (1..=count).step_by(if is_whole || call.starts_with("rename") { 1 } else { 3 }) {
                for fault in ["error=EIO", "signal=KILL"] {
                    self.machine.reset("server", &self.old);
                    let output = self.inject(RESTORE, &call, number, fault);
                    states.push(self.state_after(&output, &format!("{fault} at {call} {number}")));
                }
            }
        }
        assert!(states.contains(&State::Old) && states.contains(&State::New), "{states:?}");
    }

    /// Kills a restore amid its renames, and then the start that undoes it at each of its own.
    async fn kill_and_undo(&self) {
        let (machine, start) = (&self.machine, self.machine.start_without_network());
        machine.reset("server", &self.old);
        let (call, count) = self.steps(RESTORE).into_iter().find(|(call, _)| call.starts_with("rename")).unwrap();
        machine.reset("server", &self.old);
        self.inject(RESTORE, &call, count * 2 / 3, "signal=KILL");
        let mixed = machine.snapshot("server");
        assert!(self.old.iter().any(|(name, content)| mixed.get(name) != Some(content)), "nothing has moved yet");
        for number in 1..=self.steps(&start)[&call] {
            machine.reset("server", &mixed);
            let output = self.inject(&start, &call, number, "signal=KILL");
            assert_eq!(self.state_after(&output, &format!("the start is killed at {call} {number}")), State::Old);
        }
        machine.reset("server", &mixed);
        assert_eq!(self.state_after(&machine.run(RESTORE), "a second restore"), State::New);
        machine.reset("server", &mixed);
        assert!(machine.start().await.stop().await);
    }

    /// How often an undisturbed command makes each system call.
    fn steps(&self, line: &str) -> BTreeMap<String, usize> {
        let (_, trace) = self.machine.trace(&["-e".to_owned(), STEPS.to_owned()], line);
        let mut counts = BTreeMap::new();
        for (call, _) in trace.lines().filter_map(|line| line.split_once('(')) {
            *counts.entry(call.to_owned()).or_default() += 1;
        }
        counts
    }

    fn inject(&self, line: &str, call: &str, number: usize, fault: &str) -> Output {
        let options = [format!("--trace={call}"), format!("--inject={call}:{fault}:when={number}")];
        let (output, trace) = self.machine.trace(&options, line);
        assert!(trace.contains("(INJECTED)") || trace.contains("killed by SIGKILL"), "{call} {number}: {trace}");
        output
    }

    /// Fails unless the folder is in one of the two states, and in the one that the exit code reports.
    fn state_after(&self, output: &Output, case: &str) -> State {
        let case = format!("{}, {case}: {}", self.machine.kind.program, said(output));
        let mut found = self.machine.snapshot("server");
        let has_failed = output.status.code().is_some_and(|code| code != 0);
        if !has_failed && found != self.old && in_use(&found) != self.new {
            let start = self.machine.run(&self.machine.start_without_network());
            assert!(said(&start).contains("missing.env"), "{case}\nthe start fails: {}", said(&start));
            found = self.machine.snapshot("server");
        }
        let state = if found == self.old { State::Old } else { State::New };
        if state == State::New {
            let wanted = if has_failed { &self.old } else { &self.new };
            let found = if has_failed { found } else { in_use(&found) };
            let differing: Vec<_> =
                found.keys().chain(wanted.keys()).filter(|name| found.get(*name) != wanted.get(*name)).collect();
            assert!(differing.is_empty(), "{case}\nthese differ: {differing:?}");
        }
        assert!(state == State::New || !output.status.success(), "{case}\nnothing is restored");
        state
    }
}

/// Without the earlier files, and without the copy of the inventory that a start writes if a restore could not.
fn in_use(folder: &Snapshot) -> Snapshot {
    folder
        .iter()
        .filter(|(name, _)| !name.contains("replaced-") && *name != "config/config.inventory")
        .map(|(name, content)| (name.clone(), content.clone()))
        .collect()
}

fn assert_is_restored(backup: &Snapshot, folder: &Snapshot) {
    if let Some(Some(file)) = backup.get("backup") {
        return assert!(folder["proxy.db"].as_deref() == Some(&file[..file.len() - HASH_LINE_BYTES]));
    }
    let files: Vec<_> =
        backup.iter().filter_map(|(name, content)| Some((name.strip_prefix("backup/")?, content))).collect();
    assert!(files.len() > 5, "{:?}", backup.keys());
    for (name, content) in
        files.into_iter().filter(|(name, _)| !["SHA256SUMS", "config/config.inventory"].contains(name))
    {
        // A signer's configuration names its folder.
        let content =
            content.as_ref().map(|bytes| String::from_utf8_lossy(bytes).replace("/media/backup/", "/server/"));
        assert!(folder[name].as_deref().map(String::from_utf8_lossy).as_deref() == content.as_deref(), "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_server_writes_only_files_of_its_table_and_allows_a_dry_run() {
    for kind in KINDS {
        let machine = Machine::new(kind);
        machine.create().await;
        let process = machine.start().await;
        fs::write(machine.path("server").join(kind.data).join("stray"), "").unwrap();
        assert_only_stray_is_unknown(
            &machine.succeeds(&format!("backup media/backup --log info {}", kind.backup_options)),
        );
        machine.succeeds(DRY_RUN);
        let refused = machine.run(RESTORE);
        assert!(said(&refused).contains("another"), "{}", said(&refused));
        assert!(process.stop().await);
    }
}

/// A backup logs the files that the server's table lacks. The caller has added one that is called `stray`.
#[track_caller]
pub fn assert_only_stray_is_unknown(log: &str) {
    let unknown: Vec<_> = log.lines().filter(|line| line.contains("is not one of the server's own files")).collect();
    assert!(unknown.len() == 1 && unknown[0].contains("/stray "), "add a row for each of these files: {unknown:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signer_keeps_the_key_of_a_running_ceremony_and_its_newer_share() {
    let machine = Machine::new(&SIGNER);
    machine.create().await;
    machine.succeeds("backup media/backup");
    machine.plant(SECOND_SHARE, "data/coconut.pem");
    let mut keys = vec!["data/coconut.pem".to_owned()];
    for name in ["decryption.pem", "encryption.pem", "dealings", "verdict-1"] {
        let place = format!("data/dkg_persistent_state/epoch-2/{name}");
        machine.plant(&format!("nym-api/tests/released/96829f30/ceremony/epoch-0/{name}"), &place);
        keys.push(place);
    }
    let before = machine.snapshot("server");
    machine.succeeds(RESTORE);
    let after = machine.snapshot("server");
    for name in &keys {
        assert!(after.get(name) == before.get(name), "{name}");
    }
    assert!(after["data/epoch-0-coconut.pem.archived"] == machine.snapshot("media")["backup/data/coconut.pem"]);

    // Another signer has no use for them.
    machine.succeeds("backup media/other");
    machine.create().await;
    machine.succeeds("backup media/third");
    machine.succeeds("restore --replace media/other");
    machine.succeeds("restore --replace media/third");
    let other = machine.snapshot("server");
    assert!(keys.iter().all(|name| other.get(name) != before.get(name)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proxys_backup_may_be_edited_with_sqlite() {
    use sqlx::{ConnectOptions, Connection};

    let machine = Machine::new(&PROXY);
    machine.create().await;
    machine.succeeds("backup media/backup");
    let has_hashes = || machine.succeeds(&format!("{DRY_RUN} --output json")).contains("\"has_hashes\":true");
    assert!(has_hashes());
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(machine.path("media/backup"));
    let mut connection = options.connect().await.unwrap();
    sqlx::query("DELETE FROM voucher").execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
    assert!(!has_hashes());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_after_a_restore_that_was_killed_after_its_commit_collects_and_names_the_earlier_files() {
    let machine = Machine::new(&SIGNER);
    machine.create().await;
    machine.succeeds("backup media/backup");
    let old = machine.snapshot("server");
    let trial = Trial { machine, old, new: Snapshot::new() };
    let (call, count) = trial.steps(RESTORE).into_iter().find(|(call, _)| call.starts_with("rename")).unwrap();
    let undisturbed = trial.machine.snapshot("server");
    trial.machine.reset("server", &trial.old);
    // The last two renames collect the earlier files of the two parts.
    trial.inject(RESTORE, &call, count - 1, "signal=KILL");
    assert!(trial.machine.path("server/data/replaced-1").exists());

    let notice = format!("the earlier files are in {}", trial.machine.path("server/replaced-1").display());
    let [first, second] = [(); 2].map(|()| trial.machine.succeeds("identity show"));
    assert!(first.contains(&notice) && !second.contains(&notice), "{first}{second}");
    let earlier = |folder: Snapshot| Vec::from_iter(folder.into_keys().filter(|name| name.contains("replaced-")));
    assert_eq!(earlier(trial.machine.snapshot("server")), earlier(undisturbed));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signers_backup_onto_a_full_disk_says_so_and_leaves_no_files() {
    let machine = Machine::new(&SIGNER);
    machine.create().await;
    let copy = machine.path("media/backup/data/db.sqlite").display().to_string();
    let options = ["-f", "-P", &copy, "--inject=pwrite64,write:error=ENOSPC"].map(String::from);
    let (output, _) = machine.trace(&options, "backup media/backup");
    let cause = format!("cannot copy the database to {copy}: database or disk is full");
    assert!(!output.status.success() && said(&output).contains(&cause), "{}", said(&output));
    assert!(machine.snapshot("media").values().all(Option::is_none));
}
