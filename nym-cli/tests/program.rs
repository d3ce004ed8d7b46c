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

/// Every command's words.
fn commands() -> Vec<Vec<String>> {
    let (mut found, mut left) = (Vec::new(), vec![(Vec::new(), nym_program::command::<nym_cli::Cli>())]);
    while let Some((words, command)) = left.pop() {
        let below = |child: &clap::Command| ([&words[..], &[child.get_name().to_owned()]].concat(), child.clone());
        left.extend(command.get_subcommands().map(below));
        found.push(words);
    }
    found
}

fn short_help(words: &[String]) -> String {
    says(0, &words.iter().map(String::as_str).chain(["-h"]).collect::<Vec<_>>())
}

/// The long flags that a part of a help page lists.
fn flags(section: &str) -> Vec<&str> {
    let entries = section.lines().filter(|line| line.starts_with("  -") || line.starts_with("      --"));
    entries.filter_map(|line| line.split_whitespace().find(|word| word.starts_with("--"))).collect()
}

#[test]
fn the_short_help_of_every_command_fits_a_screen_and_groups_its_flags() {
    const COLUMNS: usize = 120;
    const ROWS: usize = 40;
    let (commands, mut wrong, mut examples) = (commands(), Vec::new(), 0);
    assert!(commands.len() > 200);
    for words in commands {
        let help = short_help(&words);
        let rows: usize = help.lines().map(|line| line.chars().count().div_ceil(COLUMNS).max(1)).sum();
        let longest = help.split("\n\n").map(|section| flags(section).len()).max().unwrap();
        // Seven flags, and `--help`.
        if rows > ROWS || longest > 8 || !(help.contains("\nCommands:") || help.contains("--help has the details")) {
            wrong.push(format!("{}: {rows} rows, {longest} flags under one heading", words.join(" ")));
        }
        examples += usize::from(help.split_once("\nUsage:").unwrap().0.contains("\nExample:\n  nym-cli "));
    }
    assert_eq!(wrong, [""; 0]);
    assert_eq!(examples, 20);
}

#[test]
fn the_short_help_leaves_out_unused_global_options_which_are_still_accepted() {
    let globals = |line: &str| {
        let help = short_help(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        flags(help.split_once("Global options:").unwrap().1).join(" ")
    };
    assert_eq!(globals("account create"), "--output");
    assert_eq!(globals("mixnet query nodes"), "--config-env-file --output");
    assert_eq!(globals("account balance"), "--from --mnemonic-file --config-env-file --output");
    assert_eq!(globals("--mnemonic x quorum vote"), "--from --dry-run --mnemonic-file --config-env-file --output");
    assert!(!says(2, &["mixnet", "query"]).contains("--mnemonic"));
    for page in [&["--help"][..], &["mixnet", "query", "nodes", "--help"], &["help", "account", "create"]] {
        assert_eq!(flags(says(0, page).split_once("Global options:").unwrap().1).len(), 19, "{page:?}");
    }
    assert!(says(0, &["account", "create", "--gas-prices", "1unym"]).contains("did not use --gas-prices"));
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
fn a_statement_refuses_a_date_in_the_option_for_a_key() {
    let address = "n1qqqsyqcyq5rqwzqfpg9scrgwpugpzysn3jxcwu";
    for date in ["2027-06-01", "01/06/2027"] {
        assert!(says(2, &["mixnet", "statement", address, "--from", date]).contains("--since"), "{date}");
    }
    // An account is no mistake, so the command goes on to look for its network.
    for account in [address, "alice"] {
        says(3, &["mixnet", "statement", address, "--from", account]);
    }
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

#[test]
fn the_version_names_the_commit() {
    let expected = format!("nym-cli {} ({})\n", env!("CARGO_PKG_VERSION"), nym_program::COMMIT);
    assert_eq!(says(0, &["--version"]), expected);
}

#[test]
fn the_manual_checks_tickets_with_a_network_and_a_client() {
    let mut quoted = include_str!("../../docs/clients.md").split('`');
    let line = quoted.find(|text| text.starts_with("nym-cli ") && text.contains("check-tickets")).unwrap();
    nym_program::command::<nym_cli::Cli>().try_get_matches_from(line.split_whitespace()).unwrap();
    assert!(line.contains(" -c ") && line.contains(" --client-config "), "{line}");
}
