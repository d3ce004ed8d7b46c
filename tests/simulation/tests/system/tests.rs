//! The simulations rely on libraries reaching the kernel through the functions that are replaced here. A library that moved to others
//! would silently turn power cuts into kills, so these tests use the real databases.
#![allow(clippy::print_stdout, reason = "the parent reads it")]

use std::path::Path;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use redb::{ReadableDatabase as _, TableDefinition};
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqliteSynchronous};
use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection};

use super::{Machine, Moment, child, enter};

const TABLE: TableDefinition<u8, u8> = TableDefinition::new("numbers");

/// Opens a database, durably stores a number if one is given, and returns the one that it then holds.
type Database = fn(&Path, Option<u8>) -> anyhow::Result<u8>;

fn sqlite(file: &Path, number: Option<u8>) -> anyhow::Result<u8> {
    let options = SqliteConnectOptions::new().filename(file).create_if_missing(true);
    let options = options.journal_mode(SqliteJournalMode::Wal).synchronous(SqliteSynchronous::Full);
    tokio::runtime::Builder::new_current_thread().enable_time().build()?.block_on(async {
        let mut connection = SqliteConnection::connect_with(&options).await?;
        if let Some(number) = number {
            // The log needs an earlier commit. Otherwise SQLite deletes it while the stopped program ends.
            let commits = format!("PRAGMA application_id = {number}; PRAGMA user_version = {number}");
            sqlx::query(AssertSqlSafe(commits.as_str())).execute(&mut connection).await?;
        }
        let held = sqlx::query_scalar("PRAGMA user_version").fetch_one(&mut connection).await?;
        connection.close().await?;
        Ok(held)
    })
}

fn redb(file: &Path, number: Option<u8>) -> anyhow::Result<u8> {
    let database = redb::Database::create(file)?;
    if let Some(number) = number {
        let change = database.begin_write()?;
        change.open_table(TABLE)?.insert(0, number)?;
        change.commit()?;
    }
    Ok(database.begin_read()?.open_table(TABLE)?.get(0)?.unwrap().value())
}

/// Changes a database's number from 1 to 2 on a machine. Returns whether that was reported as done.
fn change(database: Database, file: &Path, machine: &'static Machine) -> bool {
    database(file, Some(1)).unwrap();
    let (sender, result) = mpsc::channel();
    let file = file.to_owned();
    machine.spawn(move || sender.send(database(&file, Some(2)).is_ok()).unwrap());
    while machine.has_threads() {
        std::thread::sleep(Duration::from_millis(1));
        machine.set_paused(false);
    }
    result.recv().unwrap()
}

fn meet_power_cuts_and_a_full_disk(database: Database) {
    enter(1, None);
    let folder = tempfile::tempdir().unwrap();
    let mut lost = 0;
    for nth in 1.. {
        let [killed, cut] = ["killed", "cut"].map(|name| folder.path().join(format!("{name}-{nth}")));
        let machines = [Machine::new(), Machine::new()];
        for machine in machines {
            machine.stop_at(Moment::Write, nth);
        }
        change(database, &killed, machines[0]);
        let is_done = change(database, &cut, machines[1]);
        machines[1].disk.lose_unsynchronised_writes();
        let [after_kill, after_cut] = [killed, cut].map(|file| database(&file, None).unwrap());
        assert!(!is_done || after_cut == 2, "a power cut before write {nth} has lost a commit");
        lost += usize::from(after_cut < after_kill);
        if !machines[1].has_stopped() {
            assert!(is_done);
            break;
        }
    }
    assert!(lost > 0, "no power cut has lost more than a kill");

    let (file, machine) = (folder.path().join("full"), Machine::new());
    machine.disk.is_full.store(true, SeqCst);
    assert!(!change(database, &file, machine), "a full disk has taken a commit");
    assert_eq!(database(&file, None).unwrap(), 1);
}

fn order_of_threads(seed: u64) -> Vec<u8> {
    enter(seed, None);
    let order = Arc::new(Mutex::new(Vec::new()));
    let start = |number| {
        let order = order.clone();
        std::thread::spawn(move || order.lock().unwrap().push(number))
    };
    for thread in Vec::from_iter((0..10).map(start)) {
        thread.join().unwrap();
    }
    order.lock().unwrap().clone()
}

#[test]
#[ignore = "the other tests start it"]
fn one_case() {
    let case = std::env::var("NYM_CASE").unwrap();
    let simulation = std::thread::spawn(move || {
        std::panic::set_hook(Box::new(|panic| {
            println!("{panic}");
            std::process::exit(1);
        }));
        match case.as_str() {
            "sqlite" => meet_power_cuts_and_a_full_disk(sqlite),
            "redb" => meet_power_cuts_and_a_full_disk(redb),
            seed => println!("{:?}", order_of_threads(seed.parse().unwrap())),
        }
        std::process::exit(0)
    });
    simulation.join().unwrap()
}

fn run(case: &str) -> String {
    let output = child("system::tests::one_case").env("NYM_CASE", case).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{text}");
    text
}

#[test]
fn sqlite_loses_an_unsynchronised_write_at_a_power_cut_and_meets_a_full_disk() {
    run("sqlite");
}

#[test]
fn redb_loses_an_unsynchronised_write_at_a_power_cut_and_meets_a_full_disk() {
    run("redb");
}

#[test]
fn the_seed_decides_which_thread_runs_next() {
    let [first, again, other] = ["1", "1", "2"].map(run);
    assert_eq!(first, again);
    assert_ne!(first, other);
}
