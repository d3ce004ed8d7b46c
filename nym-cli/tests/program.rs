//! What the program says before it needs a network.

#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::process::Command;

fn says(code: i32, arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_nym-cli")).args(arguments).env_clear().output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{arguments:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[test]
fn a_commands_own_options_come_first() {
    let help = says(0, &["account", "balance", "--help"]);
    let (own, global) = help.split_once("Global options:").unwrap();
    assert!(own.contains("--hide-denom") && !own.contains("--mnemonic"), "{help}");
    assert!(global.contains("--mnemonic-file"), "{help}");
}

#[test]
fn values_that_cannot_be_meant_are_refused_with_advice() {
    let delegate = ["mixnet", "delegators", "delegate", "--mix-id", "1", "--amount"];
    assert!(says(2, &[&delegate[..], &["much"]].concat()).contains("for instance 1.5nym or 1500000unym"));
    let margin = ["mixnet", "operators", "nymnode", "settings", "update-cost-parameters", "--profit-margin-percent"];
    for percent in ["130", "0.3"] {
        assert!(says(2, &[&margin[..], &[percent]].concat()).contains("a whole number from 0 to 100"));
    }
    let ticketbook = ["ecash", "issue-ticket-book", "--output-file", "/nowhere/book"];
    assert!(says(2, &ticketbook).contains("identity-key generate --private-key client.pem"));
}

#[test]
fn every_command_and_option_says_what_it_is() {
    let mut commands = vec![nym_program::command::<nym_cli::Cli>()];
    while let Some(command) = commands.pop() {
        let silent = command.get_arguments().find(|option| option.get_help().is_none()).map(clap::Arg::get_id);
        assert!(command.get_about().is_some() && silent.is_none(), "{}: {silent:?}", command.get_name());
        commands.extend(command.get_subcommands().cloned());
    }
}

#[test]
fn fig_gets_the_whole_tree() {
    let script = says(0, &["generate-fig"]);
    assert!(script.starts_with("const completion: Fig.Spec") && script.contains("--profit-margin-percent"));
}

#[test]
fn completions_reach_every_level() {
    let offered = |line: &str| {
        let typed = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&typed, line.replace(' ', "\0") + "\0").unwrap();
        let mut tab = Command::new(env!("CARGO_BIN_EXE_nym-cli"));
        let output = tab.args(["completions", "fish", "--typed"]).stdin(typed.reopen().unwrap()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let said = String::from_utf8(output.stdout).unwrap();
        said.lines().map(|line| line.split_once('\t').unwrap().0).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(offered("-c account mixnet op"), "operators");
    assert_eq!(offered("mixnet operators nymnode settings update-config --ho"), "--host");
    assert_eq!(offered("mixnet operators nymnode cancel p"), "pledge");
    assert_eq!(offered("account balance --raw -o "), "text json");
    assert_eq!(offered("--mnemonic-file a"), "", "files are the shell's to offer");
}
