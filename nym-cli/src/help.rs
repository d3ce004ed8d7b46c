//! What the help adds to the arguments' own descriptions: examples, groups of flags, and a `-h` that fits a screen.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{Arg, Command};

const TEMPLATE: &str = "{about-with-newline}\n{before-help}{usage-heading} {usage}\n\n{all-args}{after-help}";
const MORE: &str = "--help has the details, and all options.";

/// The commonest commands, and the arguments of their examples. The tests run each as it is printed.
const EXAMPLES: [(&str, &str); 20] = [
    ("keys add", "alice"),
    ("account send", "$ADDRESS 10nym --from alice"),
    ("account balance", "--from alice"),
    ("status", "--from alice"),
    ("network check", ""),
    ("mixnet query nodes", "--sort yield"),
    ("mixnet query node", "1"),
    ("mixnet delegators delegate", "--mix-id 1 --amount 500nym --from alice"),
    ("mixnet delegators list", "--from alice"),
    ("mixnet delegators rewards claim", "--all --from alice"),
    ("mixnet delegators redelegate", "--mix-id 1 --to-mix-id 2 --from alice"),
    ("mixnet delegators undelegate", "--mix-id 2 --from alice"),
    ("mixnet statement", "--csv taxes.csv --from alice"),
    ("mixnet operators nymnode bond", "--host $HOST --amount 100nym --private-key $NODE_KEY --from alice"),
    ("mixnet operators nymnode rewards claim", "--from alice"),
    ("mixnet operators nymnode settings update-cost-parameters", "--profit-margin-percent 10 --from alice"),
    ("mixnet operators nymnode unbond", "--from alice"),
    ("quorum propose price", "60nym --description \"Cheaper tickets\" --from alice"),
    ("quorum proposals", ""),
    ("quorum vote", "$PROPOSAL yes --from bob"),
];

/// The common global options that a command uses, besides `--output`.
type Uses = &'static [&'static str];

const OFFLINE: Uses = &[];
const READS: Uses = &["config-env-file"];
const KEY: Uses = &["from", "mnemonic-file"];
const ACCOUNT: Uses = &["config-env-file", "from", "mnemonic-file"];
const SENDS: Uses = &["config-env-file", "from", "mnemonic-file", "dry-run"];

/// The commands that send no transaction, or none that can be previewed. The longest path that begins a command's own applies.
const USES: [(Uses, &[&str]); 6] = [
    (
        OFFLINE,
        &[
            "account create",
            "completions",
            "ecash import-coin-index-signatures",
            "ecash import-expiration-date-signatures",
            "ecash import-master-verification-key",
            "generate-fig",
            "keys",
            "mixnet operators identity-key",
            "mixnet operators nymnode keys",
            "network env",
            "network genesis",
            "network registry",
            "tx forget",
            "tx unfinished",
        ],
    ),
    (&["mnemonic-file"], &["keys add"]),
    (
        READS,
        &[
            "block",
            "cosmwasm generate-init-message",
            "cosmwasm query",
            "cosmwasm raw-contract-state",
            "ecash",
            "mixnet query",
            "name list",
            "name resolve",
            "name terms",
            "network check",
            "network code",
            "quorum exit-policy",
            "quorum proposals",
            "quorum show",
            "quorum sweep",
            "service list",
            "service terms",
            "signature verify",
            "tx",
        ],
    ),
    (KEY, &["network join", "network plan", "signature sign"]),
    (
        ACCOUNT,
        &[
            "account balance",
            "account pub-key",
            "ecash issue-ticket-book",
            "ecash state-payee",
            "mixnet delegators list",
            "mixnet operators gateway create-gateway-bonding-sign-payload",
            "mixnet operators mixnode create-mixnode-bonding-sign-payload",
            "mixnet operators nymnode create-node-bonding-sign-payload",
            "mixnet query delegations",
            "mixnet query estimated-reward",
            "mixnet query node",
            "mixnet query score",
            "mixnet statement",
            "status",
            "tx sign",
            "vesting-schedule query",
            "vesting-schedule vested-balance",
        ],
    ),
    (SENDS, &["ecash top-up-deposit"]),
];

/// A command with more flags than this has them in groups.
const MAX_UNGROUPED: usize = 7;
/// Headings in their order, each with the flags that it has in any command.
const GROUPS: [(&str, &str); 19] = [
    ("Node", "host http-api-port mix-port verloc-port clients-port location version"),
    ("Stake and costs", "amount profit-margin-percent interval-operating-cost owner"),
    ("Node's keys", "private-key identity-key sphinx-key signature"),
    ("Epochs", "epoch-duration epochs-in-interval rewarding-validator-address"),
    ("Places", "entry-gateways exit-gateways mixnodes standby"),
    (
        "Rewards",
        "rewarding-denom initial-reward-pool initial-staking-supply staking-supply-scale-factor sybil-resistance \
         active-set-work-factor interval-pool-emission",
    ),
    (
        "Limits for nodes",
        "current-nym-node-version minimum-profit-margin-percent maximum-profit-margin-percent \
         minimum-interval-operating-cost maximum-interval-operating-cost",
    ),
    ("Contracts", "group-addr multisig-addr"),
    (
        "Phases",
        "public-key-submission-time-secs dealing-exchange-time-secs verification-key-submission-time-secs \
         verification-key-validation-time-secs verification-key-finalization-time-secs in-progress-time-secs",
    ),
    ("Schedule", "start-time periods-seconds number-of-periods"),
    ("Staking", "staking-address pledge-cap"),
    ("Tickets", "ticketbook-type ticket-index full next"),
    ("Store", "client-config credential-storage"),
    ("Into a file", "output-file client-key bs58-encoded-client-secret bs58-output"),
    ("Roles", "validator signer node rpc"),
    ("Keys", "home consensus-key node-id governance-key"),
    ("Period", "since until time-zone"),
    ("Tax file", "csv rewards prices"),
    ("Format of the prices", "currency price-column date-order decimal-mark"),
];
/// The groups that only `--help` shows.
const RARE_GROUPS: [&str; 3] = ["Rewards", "Limits for nodes", "Format of the prices"];

/// Gives a command of the first level, and those below it, their examples and groups.
pub(crate) fn complete(command: Command) -> Command {
    complete_below("", command)
}

/// Prints the short help and exits, if the words ask for it with `-h` or lack a command.
pub(crate) fn exit_with_short_help(program: impl Fn() -> Command, words: &[OsString]) {
    let is_help = |error: &clap::Error| match error.kind() {
        ErrorKind::DisplayHelp => words.iter().any(|word| word == "-h"),
        kind => kind == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand,
    };
    if program().try_get_matches_from(words).is_err_and(|error| is_help(&error))
        && let Err(help) = shortened(program()).try_get_matches_from(words)
    {
        help.exit();
    }
}

fn complete_below(parent: &str, mut command: Command) -> Command {
    let path = path(parent, &command);
    if let Some((_, arguments)) = EXAMPLES.iter().find(|(known, _)| *known == path) {
        let network = if uses(&path).contains(&"config-env-file") { "-c network.env " } else { "" };
        let example = format!("Example:\n  nym-cli {network}{path} {arguments}");
        command = command.help_template(TEMPLATE).before_help(example.trim_end().to_owned());
    }
    grouped(command).mut_subcommands(|child| complete_below(&path, child))
}

fn grouped(mut command: Command) -> Command {
    if command.get_arguments().filter(|flag| !flag.is_positional() && !flag.is_hide_set()).count() <= MAX_UNGROUPED {
        return command;
    }
    for (heading, flags) in GROUPS {
        let is_member = |flag: &&Arg| flags.split(' ').any(|long| flag.get_long() == Some(long));
        let members: Vec<_> = command.get_arguments().filter(is_member).map(|flag| flag.get_id().clone()).collect();
        // One flag alone means something else in this command.
        for id in members.iter().filter(|_| members.len() > 1) {
            // This also moves the flag to the end, which orders the headings.
            command = command.mut_arg(id, |flag| flag.help_heading(heading));
        }
    }
    command
}

/// The same commands, each showing only the common global options that it uses. Clap passes a global option down only to
/// commands that lack it, so each command gets its own copies.
fn shortened(program: Command) -> Command {
    let globals: Vec<_> = program.get_arguments().filter(|option| option.is_global_set()).cloned().collect();
    let footer = program.get_after_help().map_or_else(|| MORE.to_owned(), |own| format!("{own}\n\n{MORE}"));
    program
        .mut_args(|option| if option.is_global_set() { shown_if(option, SENDS) } else { option })
        .mut_subcommands(|child| shortened_below("", child, &globals))
        .after_help(footer)
}

fn shortened_below(parent: &str, command: Command, globals: &[Arg]) -> Command {
    let path = path(parent, &command);
    let is_leaf = !command.has_subcommands();
    let is_missing = |option: &&Arg| command.get_arguments().all(|own| own.get_id() != option.get_id());
    let copy = |option: &Arg| if is_leaf { shown_if(option.clone(), uses(&path)) } else { option.clone().hide(true) };
    let copies: Vec<_> = globals.iter().filter(is_missing).map(copy).collect();
    let is_rare = |flag: &Arg| flag.get_help_heading().is_some_and(|heading| RARE_GROUPS.contains(&heading));
    let command = command.mut_args(|flag| if is_rare(&flag) { flag.hide(true) } else { flag }).args(copies);
    if is_leaf {
        return command.after_help(MORE);
    }
    command.disable_help_subcommand(true).mut_subcommands(|child| shortened_below(&path, child, globals))
}

fn shown_if(option: Arg, uses: Uses) -> Arg {
    let is_used = option.get_long().is_some_and(|long| long == "output" || uses.contains(&long));
    option.hide(!is_used)
}

fn uses(path: &str) -> Uses {
    let begins = |known: &str| path.strip_prefix(known).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
    let known = USES.iter().flat_map(|(uses, paths)| paths.iter().map(move |known| (*known, *uses)));
    known.filter(|(known, _)| begins(known)).max_by_key(|(known, _)| known.len()).map_or(SENDS, |(_, uses)| uses)
}

fn path(parent: &str, command: &Command) -> String {
    format!("{parent} {}", command.get_name()).trim_start().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tables_name_only_commands_and_flags_that_exist() {
        let (mut commands, mut paths, mut flags) = (Vec::new(), Vec::new(), Vec::new());
        let program = nym_program::command::<crate::Cli>();
        commands.extend(program.get_subcommands().map(|command| (String::new(), command)));
        while let Some((parent, command)) = commands.pop() {
            let path = path(&parent, command);
            commands.extend(command.get_subcommands().map(|child| (path.clone(), child)));
            flags.extend(command.get_arguments().filter_map(Arg::get_long));
            paths.push(path);
        }
        let named = USES.iter().flat_map(|(_, paths)| paths.iter()).chain(EXAMPLES.iter().map(|(path, _)| path));
        let mut unknown: Vec<_> = named.copied().filter(|named| !paths.iter().any(|path| path == named)).collect();
        unknown.extend(GROUPS.iter().flat_map(|(_, longs)| longs.split(' ')).filter(|long| !flags.contains(long)));
        assert_eq!(unknown, [""; 0]);
    }
}
