//! The examples and the groups of flags in the help of `init` and `run`.

use clap::Command;
use nym_program::{FlagGroup, group_flags};

const INIT_EXAMPLE: &str = "Example, which creates a signer:
  nym-api -c network.env init --enable-zk-nym --mnemonic-file mnemonic.txt \\
    --announce-address https://signer.example/ --nyxd-validator http://127.0.0.1:26657";

const RUN_EXAMPLE: &str = "Example, with the settings that `init` has saved:\n  nym-api run";

const GROUPS: [FlagGroup; 5] = [
    FlagGroup {
        heading: "Instance",
        common: &[("folder", "Instance directory [default: ~/.nym/nym-api/<ID>]")],
        others: "id until-stdin-ends",
    },
    FlagGroup {
        heading: "Roles",
        common: &[
            ("enable-zk-nym", "Sign ticketbooks"),
            ("enable-monitor", "Measure nodes"),
            ("enable-rewarding", "Advance epochs"),
            ("enable-history", "Record the history"),
        ],
        others: "monitor-daily-limit history-database-url",
    },
    FlagGroup {
        heading: "Account and keys",
        common: &[
            ("mnemonic-file", "File with the account's mnemonic, or - for standard input"),
            ("share-backup", "Directory that gets a copy of each key share"),
        ],
        others: "mnemonic",
    },
    FlagGroup {
        heading: "Addresses",
        common: &[
            ("announce-address", "Public URL of this signer"),
            ("nyxd-validator", "RPC URL of your own chain node"),
            ("second-validator", "RPC URL of another operator's node, for cross-checks"),
        ],
        others: "bind-address metrics-address utility-routes-bearer",
    },
    FlagGroup { heading: "Test networks", common: &[], others: "chain-time" },
];

pub(super) fn arrange(command: Command) -> Command {
    match command.get_name() {
        "init" => group_flags(command, INIT_EXAMPLE, &GROUPS),
        "run" => group_flags(command, RUN_EXAMPLE, &GROUPS),
        _ => command,
    }
}
