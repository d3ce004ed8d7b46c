//! What earlier releases stored.
//!
//! Each folder of `tests/released` was written by that commit's `nyxlet --home H --accounts 2 --faucet 7000 --dump-state state.json`,
//! after one payment of the faucet to account 0 and a warp of a million seconds. `answers.json` has its answers to GET requests.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use nym_network::LOCAL_CHAIN_ID;
use nyxlet::store::{Db, StoreError};
use nyxlet::{Config, Nyxlet, NyxletError};
use serde_json::Value;
use tempfile::TempDir;

use crate::restart::config;
use crate::support::process::{Process, typed};
use crate::support::{account, balance, get, succeed, transfer};

/// The unym of account 0.
const BALANCE: u128 = 1_000_000_000_007_000;

/// The first one wrote no version file.
const RELEASES: [&str; 5] = ["96829f30", "5f2fba63", "7ca8ec3a", "be36c966", "89fce2d3"];

fn fixture(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(release).join(name)
}

fn released_home() -> TempDir {
    home_of(RELEASES[0])
}

fn home_of(release: &str) -> TempDir {
    let home = tempfile::tempdir().unwrap();
    let mut database = GzDecoder::new(File::open(fixture(release, "state.redb.gz")).unwrap());
    std::io::copy(&mut database, &mut File::create(home.path().join("state.redb")).unwrap()).unwrap();
    fs::copy(fixture(release, "validator_key.json"), home.path().join("validator_key.json")).unwrap();
    home
}

fn assert_resumes(release: &str, home: &Path) {
    let chain = Nyxlet::start(config(home)).unwrap();
    let answers: BTreeMap<String, Value> =
        serde_json::from_slice(&fs::read(fixture(release, "answers.json")).unwrap()).unwrap();
    for (path, before) in answers {
        assert_eq!(get(chain.address(), &path).1.parse::<Value>().unwrap(), before, "{path}");
    }
    assert!(chain.chain().clock_offset() > 999_000 * 1_000_000_000);
    // The faucet has used sequence 0 of account 1.
    succeed(chain.address(), &transfer(LOCAL_CHAIN_ID, 1, 0, 5, 1));
    assert_eq!(balance(chain.address(), &account(0).address, 0), BALANCE + 5);
    assert_eq!(fs::read_to_string(home.join("nyxlet.version")).unwrap(), "1\n");
}

#[test]
fn a_home_keeps_its_blocks_balances_validator_and_clock() {
    for release in RELEASES {
        assert_resumes(release, home_of(release).path());
    }
}

/// The copy is what a kill leaves: a database that was not closed, and no version file yet.
#[test]
fn an_interrupted_first_start_loses_nothing() {
    let (home, copy) = (released_home(), released_home());
    let _open = Db::open(home.path()).unwrap();
    fs::copy(home.path().join("state.redb"), copy.path().join("state.redb")).unwrap();
    assert_resumes(RELEASES[0], copy.path());
}

#[test]
fn a_newer_or_damaged_version_is_refused_and_nothing_is_written() {
    let home = released_home();
    let files = || -> BTreeMap<_, _> {
        let entries = fs::read_dir(home.path()).unwrap().map(Result::unwrap);
        entries
            .map(|file| (file.path(), (file.metadata().unwrap().modified().unwrap(), fs::read(file.path()).ok())))
            .collect()
    };
    for (version, advice) in [("2\n", "install a newer release"), ("", "restore it from a backup")] {
        fs::write(home.path().join("nyxlet.version"), version).unwrap();
        let before = files();
        let error = Nyxlet::start(config(home.path())).err().unwrap();
        assert!(matches!(error, NyxletError::Store(StoreError::Folder { .. })), "{error}");
        assert!(error.to_string().contains(advice), "{error}");
        assert!(files() == before, "the home was changed");
    }
}

#[test]
fn a_dumped_state_loads() {
    for release in RELEASES {
        let config = Config { load_state: Some(fixture(release, "state.json")), accounts: 0, ..Config::default() };
        let chain = Nyxlet::start(config).unwrap();
        assert_eq!(chain.chain().tip().height(), 4);
        assert_eq!(balance(chain.address(), &account(0).address, 0), BALANCE);
    }
}

#[test]
fn nyxlet_log_overrides_rust_log_but_not_the_flag() {
    let folder = tempfile::tempdir().unwrap();
    for (variable, flag, is_logged) in [("warn", "", true), ("", "", false), ("warn", "--log off", false)] {
        let mut command = typed(folder.path(), &format!("--port 0 --accounts 1 --chain-id nyx {flag}"));
        let process = Process::of(command.env("RUST_LOG", "off").env("NYXLET_LOG", variable));
        assert_eq!(process.said().contains("WARN"), is_logged, "{variable:?} {flag:?}");
    }
}
