//! The commands of `docs/governance.md`, read from that page, on a governed localnet.

use std::collections::BTreeMap;
use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use localnet::{Account, Localnet, Setup, beside};
use nyxd_client::dkg::contract::types::EpochState;
use test_support::eventually_within;

use crate::nym_cli::typing::answers;

const PAGE: &str = include_str!("../../../../docs/governance.md");
pub const HOUR: Duration = Duration::from_secs(3600);
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// A user's shell, with `nym-cli` and a network's file.
pub struct Shell {
    pub folder: tempfile::TempDir,
}

impl Shell {
    pub fn open(network: &Localnet) -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::copy(network.env_file(), folder.path().join("network.env")).unwrap();
        Self { folder }
    }

    pub fn command(&self, line: &str) -> Command {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", line]).current_dir(&self.folder).stdin(Stdio::null()).env_clear();
        shell.env("PATH", beside("").unwrap()).env("HOME", self.folder.path());
        shell.env("NYM_KEY_PASSPHRASE", "a passphrase");
        shell
    }

    pub fn store_key(&self, name: &str, account: &Account) {
        let mut add = self.command(&format!("nym-cli keys add {name} --recover"));
        answers(add.env("MNEMONIC", account.mnemonic.to_string()), 0, account.address.as_ref());
    }
}

/// The page's commands, and whether each has run.
struct Page(BTreeMap<String, bool>);

impl Page {
    fn read() -> Self {
        let mut commands = Vec::new();
        for (index, part) in PAGE.split("```").enumerate() {
            if index % 2 == 1 {
                commands.extend(part.lines().skip(1).map(str::to_owned));
                continue;
            }
            let is_command = |code: &&str| {
                let first = code.split_once(' ').map(|(first, _)| first);
                first.is_some_and(|first| ["quorum", "network", "mixnet", "cosmwasm", "cancel"].contains(&first))
                    || first.is_some_and(|first| first.starts_with("nym-"))
            };
            commands.extend(part.split('`').skip(1).step_by(2).filter(is_command).map(|code| code.replace('\n', " ")));
        }
        Self(commands.into_iter().map(|command| (command, false)).collect())
    }

    /// The commands that contain `words`, with their placeholders filled in. The text leaves out the first words of some.
    fn take(&mut self, shell: &Shell, words: &str, values: &[(&str, &str)]) -> Vec<Command> {
        let mut found = Vec::new();
        for (printed, has_run) in self.0.iter_mut().filter(|(printed, _)| printed.contains(words)) {
            *has_run = true;
            let line = values.iter().fold(printed.clone(), |line, (name, value)| line.replace(name, value));
            let line = match line.strip_prefix("nym-cli ") {
                Some(rest) if rest.starts_with("-c ") => line,
                Some(rest) => format!("nym-cli -c network.env {rest}"),
                None if line.starts_with("cancel") => format!("nym-cli -c network.env quorum propose {line}"),
                None => format!("nym-cli -c network.env {line}"),
            };
            found.push(shell.command(&line));
        }
        assert!(!found.is_empty(), "the page has no command with {words:?}");
        found
    }

    /// Runs them with this account, unless they name a key. Each has to succeed and to print `expected`.
    #[track_caller]
    fn run(&mut self, shell: &Shell, account: &Account, words: &str, values: &[(&str, &str)], expected: &str) {
        for mut command in self.take(shell, words, values) {
            answers(command.env("MNEMONIC", account.mnemonic.to_string()), 0, expected);
        }
    }
}

/// A network of three members, of whom two decide.
struct Rehearsal {
    network: Localnet,
    shell: Shell,
    page: Page,
    /// The accounts that propose, and that cast the deciding vote.
    voters: [Account; 2],
}

impl Rehearsal {
    #[track_caller]
    fn run(&mut self, words: &str, values: &[(&str, &str)], expected: &str) {
        self.page.run(&self.shell, &self.voters[0], words, values, expected);
    }

    async fn latest(&self) -> u64 {
        self.network.quorum.multisig.last_governance_proposal().await.unwrap().unwrap()
    }

    /// Proposes with the page's command, votes, and executes after the delay, if `is_delayed` says rightly that there is one.
    async fn pass(&mut self, words: &str, values: &[(&str, &str)], is_delayed: bool) {
        self.run(words, values, "your vote is counted");
        let (id, multisig) = (self.latest().await, self.network.quorum_of(&self.voters[1]).multisig);
        multisig.vote(id, cw3::Vote::Yes).await.unwrap();
        assert_eq!(multisig.schedule(id).await.unwrap().unwrap().delay_secs > 0, is_delayed, "{words}");
        if is_delayed {
            self.skip_delay(id).await;
        }
        multisig.execute_proposal(id).await.unwrap();
    }

    async fn skip_delay(&self, id: u64) {
        self.network.skip_delay(id).await.unwrap();
        if self.network.signers.iter().any(|signer| signer.is_running()) {
            await_epochs(&self.network).await;
        }
    }
}

/// Waits until the signers have advanced every epoch that is over.
pub async fn await_epochs(network: &Localnet) {
    let is_current = async || {
        let transition = network.mixnet.epoch_transition().await.unwrap();
        transition.now < transition.epoch_end
    };
    eventually_within(TIMEOUT, "the signers to advance the epochs", is_current).await;
}

pub fn setup(signers: u16) -> Setup {
    Setup { nodes: Some(5), signers, epoch: Some(HOUR), ..Setup::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_command_of_the_governance_page_runs() {
    let mut network = Localnet::deploy(setup(4)).await.unwrap();
    let spare = network.signers.pop().unwrap();
    network.start_signers().await.unwrap();
    network.hand_over(2 * HOUR).await.unwrap();
    network.await_keys(0).await.unwrap();
    let (shell, voters) = (Shell::open(&network), [1, 2].map(|number| network.governance_key(number)));
    for (name, account) in [("alice", &voters[0]), ("bob", &voters[1]), ("carol", &network.accounts.users[0])] {
        shell.store_key(name, account);
    }
    let mut rehearsal = Rehearsal { network, shell, page: Page::read(), voters };

    proposals(&mut rehearsal).await;
    leaked_key(&mut rehearsal, spare).await;
    governance_keys(&mut rehearsal).await;
    stopped_signers(&mut rehearsal).await;
    let Rehearsal { network, page, .. } = rehearsal;
    network.discard().await.unwrap();
    let Page(commands) = handover(page).await;

    let left_out: Vec<_> = commands.iter().filter(|(_, has_run)| !**has_run).map(|(command, _)| command).collect();
    assert!(left_out.is_empty(), "no test runs {left_out:#?}");
}

async fn proposals(rehearsal: &mut Rehearsal) {
    rehearsal.run("propose --help", &[], "replace-member");
    rehearsal.run("propose price", &[], "your vote is counted");
    let id = rehearsal.latest().await;
    let number = id.to_string();
    let values = [("7", number.as_str()), ("ID", number.as_str())];
    rehearsal.run("quorum show", &values, "Cheaper tickets");
    rehearsal.run("quorum vote", &values, "passed");
    rehearsal.run("quorum proposals", &[], &format!("proposal {id}"));
    let early = rehearsal.page.take(&rehearsal.shell, "quorum execute", &values)[0].output().unwrap();
    assert!(!early.status.success(), "it was executed before the end of its delay");
    rehearsal.skip_delay(id).await;
    rehearsal.run("quorum execute", &values, "");
    assert_eq!(rehearsal.network.quorum.ecash.default_deposit().await.unwrap().amount.u128(), 60_000_000);

    rehearsal.run("network check", &[], "only the quorum can administer or migrate the contracts");
    rehearsal.pass("propose floors", &[], true).await;

    rehearsal.run("propose price", &[("60nym", "50nym")], "your vote is counted");
    let id = rehearsal.latest().await;
    rehearsal.pass("cancel ID", &[("ID", &id.to_string())], false).await;
    assert_eq!(rehearsal.network.quorum.multisig.proposal(id).await.unwrap().status, cw3::Status::Rejected);
}

async fn leaked_key(rehearsal: &mut Rehearsal, spare: localnet::LocalSigner) {
    let leaked = rehearsal.network.quorum.dkg.in_service().await.unwrap().unwrap().epoch_id;
    rehearsal.pass("pause-payouts 2days", &[], false).await;
    let [old, new] = [&rehearsal.network.signers[2], &spare].map(|signer| signer.account.address.to_string());
    let key = rehearsal.network.governance_key(3).address.to_string();
    rehearsal.pass("replace-member", &[("OLD", &old), ("NEW", &new), ("KEY", &key)], false).await;
    let status = format!("nym-cli -c network.env status {old}");
    answers(&mut rehearsal.shell.command(&status), 0, "at least (22 days after the next resharing)");
    // The new signer starts late, so that the resharing is still running.
    assert_ne!(rehearsal.network.quorum.dkg.current_epoch().await.unwrap().state, EpochState::InProgress);
    std::mem::replace(&mut rehearsal.network.signers[2], spare).stop().await;
    rehearsal.pass("ceremony new-key", &[], false).await;
    rehearsal.network.start_signers().await.unwrap();
    let (_, outcome) = rehearsal.network.await_keys(leaked + 1).await.unwrap();
    assert_eq!(outcome.broken_detail(), None);

    let dkg = rehearsal.network.quorum.dkg.clone();
    let is_accepted = async || dkg.key_generations().await.unwrap().outgoing.iter().any(|keys| keys.epoch_id == leaked);
    assert!(is_accepted().await);
    let retired = dkg.key_generations().await.unwrap().outgoing[0].retired_at.unwrap();
    let until = format!("must keep running until {}, because", nym_files::format_time(retired.plus_days(22).seconds()));
    answers(&mut rehearsal.shell.command(&status), 0, &format!("{old} has left the quorum, but {until}"));
    let second = format!("nym-cli -c network.env quorum propose remove-member {new} --from alice --dry-run");
    answers(&mut rehearsal.shell.command(&second), 0, &format!("{old} has left already, and {until}"));
    rehearsal.pass("revoke-key", &[("EPOCH", &leaked.to_string())], false).await;
    assert!(!is_accepted().await);
    rehearsal.pass("pause-payouts 0s", &[], false).await;
}

/// The member that has just joined gives up its key first, so that it is like one that never had any.
async fn governance_keys(rehearsal: &mut Rehearsal) {
    let (member, multisig) = (rehearsal.network.signers[2].account.clone(), rehearsal.network.quorum.multisig.clone());
    let [first, second] = [0, 1].map(|index| rehearsal.network.accounts.users[index].address.clone());
    let removal = serde_json::json!({"set_governance_key": {"member": member.address, "key": null}});
    let holder = rehearsal.network.client(&rehearsal.network.governance_key(3));
    holder.execute(multisig.address(), &removal, vec![], "").await.unwrap();
    rehearsal.shell.store_key("server-account", &member);
    // An address would have to be confirmed on a terminal.
    rehearsal.run("quorum governance-key", &[("$ADDRESS", "carol")], "now casts the manual votes");
    assert_eq!(multisig.governance_key(&member.address).await.unwrap(), Some(first));
    let values = [("MEMBER", member.address.as_ref()), ("ADDRESS", second.as_ref())];
    rehearsal.pass("propose governance-key", &values, false).await;
    assert_eq!(multisig.governance_key(&member.address).await.unwrap(), Some(second));
}

async fn stopped_signers(rehearsal: &mut Rehearsal) {
    for signer in &mut rehearsal.network.signers {
        signer.stop().await;
    }
    let Rehearsal { network, page, shell, .. } = rehearsal;
    let (delegator, anybody) = (&network.accounts.delegators[0], &network.accounts.users[2]);
    network.mixnet_of(delegator).undelegate(1).await.unwrap();
    let before = network.mixnet.epoch_transition().await.unwrap();
    network.warp_to((before.now + 3 * HOUR.as_secs()).cast_signed()).await.unwrap();
    page.run(shell, anybody, "complete-exits", &[], "");
    assert_eq!(network.mixnet.delegation(1, &delegator.address).await.unwrap().delegation, None);
    page.run(shell, anybody, "advance-epoch", &[], "");
    assert!(network.mixnet.epoch_transition().await.unwrap().epoch > before.epoch);
}

/// The page's last section begins with a network that is not governed.
async fn handover(page: Page) -> Page {
    let network = Localnet::deploy(setup(3)).await.unwrap();
    network.admit_signers().await.unwrap();
    let (shell, voters) = (Shell::open(&network), [0, 1].map(|index| network.accounts.signers[index].clone()));
    let described = nym_network::Network::read_env_file(&network.env_file()).unwrap();
    let contracts = nym_governance::founding::addresses_of(&described).unwrap();
    let mut rehearsal = Rehearsal { network, shell, page, voters };
    let each_admin = |Rehearsal { network, page, shell, .. }: &mut Rehearsal, words: &str, except: &str| {
        for (name, address) in contracts.iter().filter(|(name, _)| *name != except) {
            let values = [("CONTRACT", address.as_ref()), ("MULTISIG", contracts["multisig"].as_ref())];
            page.run(shell, network.accounts.admin(name), words, &values, "");
        }
    };
    each_admin(&mut rehearsal, "offer_admin", "multisig");
    rehearsal.pass("accept-admin", &[], false).await;
    each_admin(&mut rehearsal, "set-admin", "");
    rehearsal.pass("propose periods", &[], true).await;

    // No signer has run here, so other checks fail.
    let Rehearsal { network, mut page, shell, .. } = rehearsal;
    let checked = page.take(&shell, "network check", &[])[0].output().unwrap();
    let said = String::from_utf8([checked.stdout, checked.stderr].concat()).unwrap();
    assert!(said.contains("only the quorum can administer or migrate the contracts"), "{said}");
    assert_eq!(network.quorum.multisig.rules().await.unwrap().unwrap().delay_secs, 3 * 86_400);
    network.discard().await.unwrap();
    page
}
