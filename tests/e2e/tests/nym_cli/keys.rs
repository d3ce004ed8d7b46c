//! Named keys, and handing contracts over.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use nym_network::NymContracts;
use serde_json::{Value, json};

use crate::nym_cli::typing::answers;
use crate::nym_cli::{World, nym_cli};

const PASSPHRASE: &str = "NYM_KEY_PASSPHRASE";

impl World {
    /// A line in the world's folder, without a network or a secret.
    pub fn bare(&self, line: &str) -> Command {
        let mut command = nym_cli(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(self.folder.path()).env("HOME", self.folder.path());
        command
    }

    /// The same with the passphrase of the tests' keys.
    pub fn unlocked(&self, line: &str) -> Command {
        let mut command = self.bare(line);
        command.env(PASSPHRASE, "caf\u{e9} au lait");
        command
    }
}

/// The JSON that a successful command prints.
#[track_caller]
pub fn printed(command: &mut Command) -> Value {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn a_key_is_stored_encrypted_and_never_overwritten() {
    let world = World::start();
    answers(&mut world.bare("keys add new"), 4, "needs a passphrase");
    answers(world.bare("keys add new").env(PASSPHRASE, "short"), 4, "at least 8 characters");
    answers(&mut world.unlocked("keys add ../new"), 2, "a key name has");
    answers(&mut world.unlocked("keys add new --mnemonic-file words"), 2, "--recover");
    answers(&mut world.bare("keys list"), 0, "No keys");

    let new = printed(&mut world.unlocked("keys add new -o json"));
    let path = world.path(".nym/nym-cli/keys/new.key");
    let (stored, words) = (fs::read_to_string(&path).unwrap(), new["mnemonic"].as_str().unwrap());
    assert!(!stored.contains(&words[..20]));
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    answers(&mut world.unlocked("keys add new"), 9, "a key has it already");
    answers(&mut world.bare("keys delete new"), 2, "the key is kept");
    answers(&mut world.bare("keys delete new --yes --dry-run"), 9, "sends no transaction");
    assert_eq!(fs::read_to_string(&path).unwrap(), stored);
    let address = new["address"].as_str().unwrap();
    assert_eq!(answers(&mut world.bare("keys show new --address"), 0, ""), format!("{address}\n"));
    let restored = printed(world.unlocked("keys add again --recover -o json").env("MNEMONIC", words));
    assert_eq!((&restored["address"], &restored["mnemonic"]), (&new["address"], &Value::Null));

    fs::write(&path, stored.replace("\"account_index\": 0", "\"account_index\": 1")).unwrap();
    answers(&mut world.unlocked("signature sign hello --from new"), 4, "the file was changed");
    let mut damaged: Value = serde_json::from_str(&stored).unwrap();
    damaged["public_key"] = printed(&mut world.bare("account pub-key --from-mnemonic --mnemonic-file words"));
    fs::write(&path, damaged.to_string()).unwrap();
    answers(&mut world.bare("keys show new --address"), 4, "it is damaged");
    fs::write(&path, stored.replace("\"version\": 1", "\"version\": 2")).unwrap();
    assert!(answers(&mut world.bare("keys list"), 0, "upgrade nym-cli").contains("again"));
    answers(&mut world.bare("keys delete new --yes"), 0, "deleted");
    answers(&mut world.bare("keys show new"), 4, "no such key");
}

#[test]
fn from_signs_with_the_stored_key() {
    let world = World::start();
    let mut add = world.unlocked("keys add two --recover --account-index 2");
    answers(add.stdin(fs::File::open(world.path("words")).unwrap()), 0, &world.account(2));
    let (send, before) = (format!("-c network.env account send {} 1nym", world.account(1)), world.balance(1));
    answers(world.bare(&format!("{send} --from two")).env(PASSPHRASE, "another one"), 4, "passphrase is wrong");
    answers(&mut world.unlocked(&format!("{send} --from {}", world.account(3))), 4, "no stored key has the address");
    answers(&mut world.unlocked(&format!("--mnemonic-file words {send} --from two")), 2, "leave out");
    answers(&mut world.bare("-c network.env account balance --from two -o json"), 0, &world.account(2));
    assert_eq!(world.balance(1), before);

    // The same passphrase in another Unicode form. The key also wins over a mnemonic in the environment.
    fs::write(world.path("passphrase"), "cafe\u{301} au lait\n").unwrap();
    let mut pay = world.bare(&format!("{send} --from two --passphrase-file passphrase -o json"));
    assert_eq!(printed(pay.env("MNEMONIC", nyxlet::mnemonic::PUBLIC_MNEMONIC))["sender"], world.account(2));
    assert_eq!(world.balance(1), before + 1_000_000);

    fs::write(world.path("passphrase"), "passphrase1\npassphrase1\n").unwrap();
    answers(&mut world.bare("keys add twice --passphrase-file passphrase"), 4, "several lines");
    let mut recover = world.unlocked("keys add three --recover");
    answers(recover.env("MNEMONIC", nyxlet::mnemonic::PUBLIC_MNEMONIC), 0, "that of $MNEMONIC");
}

#[test]
fn a_contract_is_not_locked_by_mistake() {
    let world = World::start();
    let (code, heir) = (world.upload("cw4_group.wasm"), world.account(1));
    let init = format!(r#"cosmwasm init {code} --init-message {{"members":[]}} --salt one"#);
    let contract = world.asks(&init)["contract_address"].as_str().unwrap().to_owned();
    world.types(0, &init, 6, "exists");

    let hand_to = |admin: &str| format!("cosmwasm set-admin {contract} {admin}");
    world.types(0, &hand_to(&heir), 6, "has never signed");
    world.types(0, &hand_to(&contract), 6, "not that of the network's multisig");
    world.write_network(NymContracts { multisig_contract_address: Some(contract.clone()), ..NymContracts::default() });
    world.types(0, &hand_to(&contract), 6, "is not a multisig of version");
    world.types(0, &format!("{} --force", hand_to(&heir)), 0, &format!("only {heir} can migrate"));
    world.types(1, &hand_to(&world.account(0)), 0, "can migrate");

    world.types(0, &format!("cosmwasm clear-admin {contract}"), 2, "not confirmed");
    world.types(0, &format!("cosmwasm clear-admin {contract} --yes"), 0, "has no admin");
    world.types(0, &format!("{} --force", hand_to(&heir)), 6, "unauthorized");
}

#[test]
fn two_of_three_pass_the_default_threshold() {
    let world = World::start();
    let contracts = ["group-addr", "ecash-contract-address", "coconut-dkg-contract-address"];
    let contracts = contracts.map(|flag| format!("--{flag} {}", world.account(0))).join(" ");
    let message = world.asks(&format!("cosmwasm generate-init-message multisig {contracts}"));
    assert_eq!(message["threshold"], json!({"absolute_percentage": {"percentage": "0.666666666"}}));
}
