//! The examples of `nym-cli`'s help, as printed, on a governed localnet.

use std::collections::BTreeMap;

use cosmwasm_std::coins;
use localnet::{Localnet, next_epoch};
use test_support::eventually_within;

use crate::nym_cli::rehearsal::{HOUR, Shell, TIMEOUT, setup};
use crate::nym_cli::typing::answers;
use crate::nym_cli::{nym_cli, text};

/// Those that have not run yet, by their command.
struct Examples {
    left: BTreeMap<String, String>,
    shell: Shell,
    variables: Vec<(&'static str, String)>,
}

impl Examples {
    fn read(shell: Shell) -> Self {
        let (mut left, mut commands) = (BTreeMap::new(), vec![(vec![], nym_program::command::<nym_cli::Cli>())]);
        while let Some((words, command)) = commands.pop() {
            for child in command.get_subcommands() {
                commands.push(([&words[..], &[child.get_name().to_owned()]].concat(), child.clone()));
            }
            if command.get_before_help().is_some() {
                let help = text(&nym_cli(&[]).args(&words).arg("-h").output().unwrap().stdout);
                let example = help.split_once("Example:\n").unwrap().1.lines().next().unwrap();
                left.insert(words.join(" "), example.trim().to_owned());
            }
        }
        Self { left, shell, variables: Vec::new() }
    }

    /// It has to use every option that it names.
    #[track_caller]
    fn run(&mut self, command: &str, expected: &str) {
        self.run_with(command, "", expected);
    }

    #[track_caller]
    fn run_with(&mut self, command: &str, options: &str, expected: &str) {
        let line = self.left.remove(command).expect(command) + options;
        let output = self.shell.command(&line).envs(self.variables.clone()).output().unwrap();
        let said = text(&output.stderr) + &text(&output.stdout);
        let is_right = output.status.success() && said.contains(expected) && !said.contains("did not use");
        assert!(is_right, "{line} should print {expected:?}, but {}: {said}", output.status);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_example_of_the_help_runs_as_printed() {
    let network = Localnet::start(setup(3)).await.unwrap();
    network.hand_over(2 * HOUR).await.unwrap();
    let mut examples = Examples::read(Shell::open(&network));
    assert_eq!(examples.left.len(), 20);

    examples.run("keys add", "n1");
    let shown = answers(&mut examples.shell.command("nym-cli keys show alice -a"), 0, "n1");
    let alice = network.queries().address(&shown).unwrap();
    network.client(&network.accounts.users[0]).send(&alice, coins(1_000_000_000, "unym"), "").await.unwrap();
    let key = "nym-cli mixnet operators identity-key generate --private-key node.pem";
    answers(&mut examples.shell.command(key), 0, "node.pem");
    let recipient = network.accounts.users[1].address.to_string();
    examples.variables = vec![("ADDRESS", recipient), ("HOST", "127.0.0.1".into()), ("NODE_KEY", "node.pem".into())];

    examples.run("account send", "10 nym");
    examples.run("account balance", "989.9");
    examples.run("mixnet delegators delegate", "500 nym");
    next_epoch(&network).await.unwrap();
    next_epoch(&network).await.unwrap();
    examples.run("status", alice.as_ref());
    examples.run("network check", "only the quorum can administer");
    examples.run("mixnet query nodes", "Yield");
    examples.run("mixnet query node", &bs58::encode(network.nodes[0].identity()).into_string());
    examples.run("mixnet delegators list", "500");
    // The reward of one epoch may be less than the fee.
    examples.run_with("mixnet delegators rewards claim", " --force", "claimed");
    examples.run("mixnet delegators redelegate", "node 2");
    next_epoch(&network).await.unwrap();
    examples.run("mixnet delegators undelegate", "node 2");
    let is_recorded = async || {
        let statement =
            examples.shell.command("nym-cli -c network.env mixnet statement --from alice").output().unwrap();
        text(&statement.stdout).contains("500")
    };
    eventually_within(TIMEOUT, "the history to have the delegation", is_recorded).await;
    examples.run("mixnet statement", "");
    assert!(std::fs::read_to_string(examples.shell.folder.path().join("taxes.csv")).unwrap().contains("NYM"));

    examples.run("mixnet operators nymnode bond", "node 6");
    // That node does not run, and earns nothing. From here on, alice is an operator whose node does.
    let become_alice = |examples: &Examples, account| {
        answers(&mut examples.shell.command("nym-cli keys delete alice --yes"), 0, "");
        examples.shell.store_key("alice", account);
    };
    become_alice(&examples, &network.accounts.operators[0]);
    examples.run_with("mixnet operators nymnode rewards claim", " --force", "claimed");
    examples.run("mixnet operators nymnode settings update-cost-parameters", "");
    assert_eq!(network.mixnet.number_of_pending_events().await.unwrap().interval_events, 1);
    examples.run("mixnet operators nymnode unbond", "");
    assert!(network.mixnet.node(1).await.unwrap().unwrap().bond_information.is_unbonding);

    let keys = [1, 2].map(|number| network.governance_key(number));
    become_alice(&examples, &keys[0]);
    examples.shell.store_key("bob", &keys[1]);
    examples.run("quorum propose price", "your vote is counted");
    let id = network.quorum.multisig.last_governance_proposal().await.unwrap().unwrap();
    examples.variables.push(("PROPOSAL", id.to_string()));
    examples.run("quorum proposals", "Cheaper tickets");
    examples.run("quorum vote", "passed");

    assert!(examples.left.is_empty(), "no test runs {:#?}", examples.left);
    network.discard().await.unwrap();
}
