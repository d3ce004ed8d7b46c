//! The arguments of the program. This module only reads them and calls the commands.

mod account;
mod admin;
mod chain;
mod changes;
mod cosmwasm;
mod delegators;
mod ecash;
mod init_messages;
mod instantiate_messages;
mod keys;
mod leases;
mod network;
mod operators;
mod query;
pub(crate) mod quorum;
mod signature;
mod vested_nodes;
mod vesting;

use std::ffi::OsString;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::OnceLock;

use clap::{Args, Parser, Subcommand};
use futures::FutureExt as _;
use futures::future::LocalBoxFuture;
use nym_network::{NetworkChoice, Overrides};
use nym_program::Common;
use zeroize::Zeroizing;

use crate::gate::Allowed;
use crate::mixnet::NodeName;
use crate::output::{self, Output};
use crate::secrets::Indexes;
use crate::unused::{GlobalOption, Unused};
use crate::{CliError, Format, Mode, SecretSource, Session};

const AFTER_HELP: &str = "\
Exit codes: 0 success, 1 other error, 2 invalid arguments, 3 network unknown or incomplete, 4 bad mnemonic or key,
5 endpoint unreachable, 6 rejected (no fee paid), 7 transaction failed (fee paid), 8 outcome unknown, 9 invalid input,
10 not found, 11 verification found a difference, 12 node is leaving, 13 part of a set failed, 14 nothing to claim.";

/// Manage accounts, nodes, delegations and contracts of a Nym network.
#[derive(Debug, Parser)]
#[command(name = "nym-cli", version = nym_program::VERSION, after_help = AFTER_HELP, arg_required_else_help = true)]
#[command(mut_subcommands = crate::help::complete)]
pub struct Cli {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: Command,
}

#[derive(Args)]
struct Global {
    /// Stored key, or a set like 'owner-*'; any address for --dry-run and --generate-only
    #[arg(long = "from", global = true, value_name = "NAME")]
    from_key: Option<String>,
    /// File with the stored key's passphrase [default: $NYM_KEY_PASSPHRASE, or a prompt]
    #[arg(long, global = true, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
    /// Simulate the transaction and show its messages and fee, but send nothing
    #[arg(long, global = true)]
    dry_run: bool,
    /// Print the unsigned transaction for `tx sign` or `nyxd tx sign`, and send nothing
    #[arg(long, global = true)]
    generate_only: bool,
    /// Price of one unit of gas, like 0.05unym [default: 0.025unym, or the node's minimum up to $NYXD_MAX_GAS_PRICE]
    #[arg(long, global = true, value_name = "PRICE")]
    gas_prices: Option<String>,
    /// Mnemonic, visible to other users; prefer $MNEMONIC
    #[arg(long, global = true, value_name = "MNEMONIC", conflicts_with = "mnemonic_file")]
    mnemonic: Option<String>,
    /// File with the mnemonic (mode 0600), or `-` for stdin
    #[arg(long, global = true, value_name = "FILE")]
    mnemonic_file: Option<PathBuf>,
    /// Account index in the derivation path, or a set like 1-20
    #[arg(long, global = true, value_name = "N", default_value = "0")]
    account_index: Indexes,
    /// Network env file; environment variables override it
    #[arg(short = 'c', long, global = true, value_name = "FILE", conflicts_with = "network")]
    config_env_file: Option<PathBuf>,
    /// Built-in network: mainnet or sandbox
    #[arg(long, global = true, value_name = "NAME")]
    network: Option<String>,
    /// Override the chain's RPC endpoint
    #[arg(long, global = true, value_name = "URL")]
    nyxd_url: Option<String>,
    /// Override the nym-api endpoint
    #[arg(long, global = true, value_name = "URL")]
    nym_api_url: Option<String>,
    /// Override the mixnet contract address
    #[arg(long, global = true, value_name = "ADDRESS")]
    mixnet_contract_address: Option<String>,
    /// Override the vesting contract address
    #[arg(long, global = true, value_name = "ADDRESS")]
    vesting_contract_address: Option<String>,
    #[command(flatten)]
    allowed: Allowed,
    #[command(flatten)]
    common: Common,
}

/// The arguments may hold the words of an account, so they are never shown.
impl std::fmt::Debug for Global {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Global").field("common", &self.common).finish_non_exhaustive()
    }
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show whether all is well with an account's node, delegations or signer, and what to do next
    ///
    /// Pending proposals and a verdict come first. What cannot be read in time is shown as unknown. Scripts read `verdict` from
    /// the JSON, which is good, unknown, doubtful or bad. For one account, the exit code is 0 whatever the verdict.
    ///
    /// A list or a pattern gives a table with a row for each account. The exit code is then 1 if any verdict is bad.
    Status(crate::status::Arguments),
    /// Create accounts, query balances and send tokens
    #[command(subcommand)]
    Account(account::Command),
    /// Store keys under a name and a passphrase, for --from
    #[command(subcommand)]
    Keys(keys::Command),
    /// Sign messages and verify signatures
    #[command(subcommand)]
    Signature(signature::Command),
    /// Buy, import and spend ticketbooks (bandwidth credentials)
    #[command(subcommand)]
    Ecash(ecash::Command),
    /// Create, vote on and execute proposals of the signers' multisig
    #[command(subcommand)]
    Quorum(quorum::Command),
    /// Found a network with other operators, and check that one is safe
    #[command(subcommand)]
    Network(network::Command),
    /// Query blocks
    #[command(subcommand)]
    Block(chain::BlockCommand),
    /// Sign, broadcast and query transactions, and list those of interrupted commands
    #[command(subcommand)]
    Tx(chain::TxCommand),
    /// Upload, instantiate, execute and query contracts
    #[command(subcommand)]
    Cosmwasm(cosmwasm::Command),
    /// Create and manage vesting accounts
    #[command(subcommand)]
    VestingSchedule(vesting::Command),
    /// Register and resolve names for Nym addresses
    #[command(subcommand)]
    Name(leases::NameCommand),
    /// Announce and list service providers
    #[command(subcommand)]
    Service(leases::ServiceCommand),
    /// Bond nodes, delegate stake and query the mixnet
    #[command(subcommand)]
    Mixnet(Mixnet),
    /// Print completions for Fig
    GenerateFig,
}

#[derive(Debug, Subcommand)]
enum Mixnet {
    /// Query nodes, epochs, rewards and delegations
    #[command(subcommand)]
    Query(query::Command),
    /// Manage delegations
    #[command(subcommand)]
    Delegators(delegators::Command),
    /// Bond and manage nodes
    #[command(subcommand)]
    Operators(operators::Command),
    /// Show what an account has moved and earned, from a nym-api that keeps the history
    Statement(crate::mixnet::statement::Arguments),
    /// Administer the mixnet contract (contract admin only)
    #[command(subcommand)]
    Admin(admin::Command),
    /// End an epoch that the signers have left overdue, so that undelegations and unbondings take effect
    ///
    /// Any account may run this on a network with epoch approvals. With a sole rewarder it is refused: use `complete-exits`
    /// there.
    AdvanceEpoch,
    /// Execute undelegations, pledge reductions and unbondings that have waited for two epochs, or for a day. Any account may
    CompleteExits {
        /// The staker whose requests to execute [default: your account]
        address: Option<String>,
        /// Execute the requests of all stakers
        #[arg(long, conflicts_with = "address")]
        all: bool,
    },
}

impl Command {
    /// Whether it manages stake on the chain.
    fn is_a_stakers(&self) -> bool {
        use operators::{Command as Operators, NymNode};
        match self {
            Self::Mixnet(Mixnet::Operators(Operators::IdentityKey(_) | Operators::Nymnode(NymNode::Keys(_)))) => false,
            Self::Mixnet(Mixnet::Operators(_) | Mixnet::Delegators(_) | Mixnet::CompleteExits { .. }) => true,
            other => matches!(other, Self::VestingSchedule(_)),
        }
    }
}

/// Three published commands name a file with `--output`. After them it is `--output-file`, unless its value looks like a
/// format, be it one that is then refused.
fn with_output_files(mut words: Vec<OsString>) -> Vec<OsString> {
    const FORMATS: [&str; 11] = ["text", "json", "csv", "jsonl", "plain", "table", "toml", "txt", "xml", "yaml", "yml"];
    let is_file = |value: &str| !FORMATS.iter().any(|format| value.eq_ignore_ascii_case(format));
    let mut flags: &[&str] = &[];
    let mut rest = words.iter_mut().peekable();
    while let Some(word) = rest.next() {
        let Some(text) = word.to_str() else { continue };
        let file_follows = rest.peek().is_some_and(|value| is_file(&value.to_string_lossy()));
        match (text, text.split_once('=')) {
            ("send-multiple" | "delegate-multi", _) => flags = &["--output"],
            ("raw-contract-state", _) => flags = &["--output", "-o"],
            (flag, None) if flags.contains(&flag) && file_follows => *word = "--output-file".into(),
            (_, Some((flag, value))) if flags.contains(&flag) && is_file(value) => {
                *word = format!("--output-file={value}").into();
            }
            _ => {}
        }
    }
    words
}

/// Runs the command that the arguments of this process name, and prints its result. A process calls it once.
pub fn run() -> LocalBoxFuture<'static, ExitCode> {
    let words = with_output_files(std::env::args_os().collect());
    crate::help::exit_with_short_help(nym_program::command::<Cli>, &words);
    let cli: Cli = nym_program::parse_from(words);
    cli.global.common.start_log("warn");
    let format = cli.global.common.output;
    output::set_up(format);
    // Boxed: so it is compiled here, and not once more in the program.
    async move {
        let error = match execute(cli, format).await {
            Ok(exit) => return exit,
            Err(error) => error,
        };
        if let (CliError::Difference { json, .. }, Format::Json) = (&error, format) {
            print(json);
        }
        tracing::debug!("{error}");
        let _closed = writeln!(std::io::stderr().lock(), "{}", error.report(format));
        error.exit_code().into()
    }
    .boxed_local()
}

/// A reader that has gone away, as in `nym-cli … | head -1`, is not a failure of the command.
fn print(text: &str) {
    let _closed = writeln!(std::io::stdout().lock(), "{text}");
}

async fn execute(cli: Cli, format: Format) -> Result<ExitCode, CliError> {
    let mut session = cli.global.session()?;
    session.log_single_variables();
    if cli.command.is_a_stakers() {
        crate::status::notice::warn_staker(&session).await;
    }
    let output = match cli.command {
        Command::Status(arguments) => arguments.run(&session).await,
        Command::Account(command) => command.run(&mut session).await,
        Command::Keys(command) => command.run(&session),
        Command::Signature(command) => command.run(&session).await,
        Command::Ecash(command) => command.run(&mut session).await,
        Command::Quorum(command) => command.run(&session).await,
        Command::Network(command) => command.run(&session).await,
        Command::Block(command) => command.run(&session).await,
        Command::Tx(command) => command.run(&mut session).await,
        Command::Cosmwasm(command) => command.run(&session).await,
        Command::VestingSchedule(command) => command.run(&session).await,
        Command::Name(command) => command.run(&mut session).await,
        Command::Service(command) => command.run(&mut session).await,
        Command::Mixnet(Mixnet::Query(command)) => command.run(&session).await,
        Command::Mixnet(Mixnet::Statement(arguments)) => arguments.run(&session).await,
        Command::Mixnet(Mixnet::AdvanceEpoch) => admin::advance_epoch(&session).await,
        Command::Mixnet(Mixnet::CompleteExits { address, all }) => admin::complete_exits(&session, address, all).await,
        Command::Mixnet(Mixnet::Admin(command)) => command.run(&session).await,
        Command::Mixnet(Mixnet::Delegators(command)) => command.run(&session).await,
        Command::Mixnet(Mixnet::Operators(command)) => command.run(&session).await,
        Command::GenerateFig => Ok(fig_completions()),
    };
    let output = crate::tx::offline::previewed(&session, session.consent.explain(output))?;
    session.unused.warn();
    let exit = output.exit.map_or(ExitCode::SUCCESS, ExitCode::from);
    print(&output.print(format));
    // Payments count as unfinished until here, so a process that is killed while it prints does not make them again.
    session.reported();
    Ok(exit)
}

fn fig_completions() -> Output {
    let mut script = Vec::new();
    clap_complete::generate(clap_complete_fig::Fig, &mut nym_program::command::<Cli>(), "nym-cli", &mut script);
    Output::value(String::from_utf8_lossy(&script))
}

impl Global {
    /// Conflicts are checked here, because clap misses those between options before and after a subcommand.
    fn session(self) -> Result<Session, CliError> {
        let mode = match (self.dry_run, self.generate_only) {
            (false, false) => Mode::Send,
            (true, false) => Mode::DryRun,
            (false, true) => Mode::GenerateOnly,
            (true, true) => return Err(CliError::Usage("give either --dry-run or --generate-only")),
        };
        if self.from_key.is_some()
            && (self.mnemonic.is_some() || self.mnemonic_file.is_some() || self.account_index != Indexes::One(0))
        {
            return Err(CliError::Usage(
                "--from names the account: leave out --mnemonic, --mnemonic-file and --account-index",
            ));
        }
        let unused = Unused::new(self.given());
        let network = NetworkChoice {
            env_file: self.config_env_file,
            network: self.network,
            overrides: Overrides {
                nyxd_url: self.nyxd_url,
                nym_api_url: self.nym_api_url,
                mixnet_contract_address: self.mixnet_contract_address,
                vesting_contract_address: self.vesting_contract_address,
            },
        };
        let secret = SecretSource {
            from: self.from_key.map(|name| name.trim().to_owned()),
            passphrase_file: self.passphrase_file,
            words: self.mnemonic.map(Zeroizing::new),
            file: self.mnemonic_file,
            indexes: self.account_index,
            unlocked: OnceLock::new(),
            unused: unused.clone(),
        };
        Ok(Session::new(network, secret, mode, self.gas_prices, self.allowed, unused))
    }

    /// The pattern names every field, so that a new option cannot be left out.
    fn given(&self) -> Vec<GlobalOption> {
        let Self {
            from_key,
            passphrase_file,
            dry_run,
            generate_only: _,
            gas_prices,
            mnemonic,
            mnemonic_file,
            account_index,
            config_env_file: _,
            network: _,
            nyxd_url,
            nym_api_url,
            mixnet_contract_address,
            vesting_contract_address,
            allowed: _,
            common: _,
        } = self;
        let options = [
            (GlobalOption::From, from_key.is_some()),
            (GlobalOption::PassphraseFile, passphrase_file.is_some()),
            (GlobalOption::DryRun, *dry_run),
            (GlobalOption::GasPrices, gas_prices.is_some()),
            (GlobalOption::Mnemonic, mnemonic.is_some()),
            (GlobalOption::MnemonicFile, mnemonic_file.is_some()),
            (GlobalOption::AccountIndex, *account_index != Indexes::One(0)),
            (GlobalOption::NyxdUrl, nyxd_url.is_some()),
            (GlobalOption::NymApiUrl, nym_api_url.is_some()),
            (GlobalOption::MixnetContract, mixnet_contract_address.is_some()),
            (GlobalOption::VestingContract, vesting_contract_address.is_some()),
        ];
        options.into_iter().filter_map(|(option, is_given)| is_given.then_some(option)).collect()
    }
}

/// A node, by number, by identity key, or by both.
#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
struct NodeArgs {
    /// Node ID
    #[arg(long, alias = "node-id", value_name = "ID")]
    mix_id: Option<u32>,
    /// The node's identity key
    #[arg(long, value_name = "BASE58")]
    identity_key: Option<String>,
}

impl NodeArgs {
    fn name(self) -> Result<NodeName, CliError> {
        match (self.mix_id, self.identity_key) {
            (Some(node_id), Some(identity)) => Ok(NodeName::Both(node_id, identity)),
            (Some(node_id), None) => Ok(NodeName::Id(node_id)),
            (None, Some(identity)) => Ok(NodeName::Identity(identity)),
            (None, None) => Err(CliError::Usage("name the node with --mix-id or --identity-key")),
        }
    }
}

type Ran = Result<Output, CliError>;

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::Cli;

    #[test]
    fn the_arguments_do_not_contradict_each_other() {
        Cli::command().debug_assert();
    }
}
