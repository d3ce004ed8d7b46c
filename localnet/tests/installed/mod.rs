//! The program outside the checkout, laid out as in the release archive.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use nym_network::{Network, NetworkChoice, parse_variables};

use crate::released::{change_code, copy_contracts};

#[test]
fn it_finds_and_verifies_its_contracts_and_takes_released_flags() {
    let root = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let (program, contracts) = (root.path().join("bin/localnet"), root.path().join("share/nym/contracts"));
    copy_contracts(&contracts);
    fs::create_dir(root.path().join("bin")).unwrap();
    fs::hard_link(env!("CARGO_BIN_EXE_localnet"), &program).unwrap();
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    std::os::unix::fs::symlink(&program, home.join("link")).unwrap();

    let mut command = Command::new(home.join("link"));
    command.current_dir(home).env_clear().env("HOME", home).env("TMPDIR", home);
    command.args([
        "--rpc=127.0.0.1:0",
        "--nodes=5",
        "--no-quorum",
        "--epoch=2s",
        "--json=report.json",
        "--output=json",
    ]);
    let mut running = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(running.stdout.take().unwrap()).lines().map(Result::unwrap);
    let advice = lines.find(|line| line.contains("\"next\""));
    let described = Network::read_env_file(&home.join(".nym/localnet.env"));
    let shell = Command::new("bash")
        .args(["-c", ". .nym/localnet.env.sh && /usr/bin/env"])
        .current_dir(home)
        .env_clear()
        .output();
    // It stops when nobody reads its output.
    drop(lines);
    let output = running.wait_with_output().unwrap();
    assert!(output.status.success(), "{output:?}");

    assert!(!advice.unwrap().contains("nym account"), "nym-cli is not installed");
    let exported = parse_variables(&String::from_utf8(shell.unwrap().stdout).unwrap(), "the shell").unwrap();
    assert_eq!(NetworkChoice::default().resolve(&exported).unwrap().to_env_text(), described.unwrap().to_env_text());

    change_code(&contracts.join("cw4_group.wasm"));
    let output = command.arg("--once").output().unwrap();
    assert_eq!(output.status.code(), Some(9));
    assert!(String::from_utf8_lossy(&output.stderr).contains("cw4_group.wasm does not match"), "{output:?}");
}
