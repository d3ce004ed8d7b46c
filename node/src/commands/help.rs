//! The examples and the groups of flags in the help of the commands that have many.

use clap::Command;
use nym_program::{FlagGroup, group_flags};

const RUN_EXAMPLE: &str = "Example, which creates a node and prints the command that bonds it:
  nym-node -c network.env run --init-only --accept-operator-terms-and-conditions \\
    --name 'My node' --contact me@example.org --owner OWNER_ADDRESS --amount 100nym";

const EXAMPLES: [(&str, &str); 3] = [
    ("network-requester", "Example:\n  nym-node -c network.env network-requester --exit-policy policy.txt"),
    ("ip-packet-router", "Example:\n  nym-node -c network.env ip-packet-router --exit-policy policy.txt"),
    (
        "bonding-information",
        "Example:\n  nym-node -c network.env bonding-information --owner OWNER_ADDRESS --amount 100nym",
    ),
];

const SETUP: FlagGroup = FlagGroup {
    heading: "Setup",
    common: &[
        ("init-only", "Create the node, print its bonding command and exit"),
        ("accept-operator-terms-and-conditions", "Accept the terms; otherwise the score is 0"),
        ("write-changes", "Save these flags for later starts"),
        ("folder", "Node folder [default: ~/.nym/nym-nodes/ID]"),
    ],
    others: "id config-file deny-init until-stdin-ends",
};

const ANNOUNCED: FlagGroup = FlagGroup {
    heading: "What the node announces",
    common: &[
        ("name", "Public name, shown in lists of nodes"),
        ("contact", "Public contact, such as an email address"),
        ("location", "Country, such as PL or Poland"),
        ("public-ips", "Public IP addresses [default: this machine's]"),
        ("mode", "Roles"),
    ],
    others: "hostname announced-version follow-network-version",
};

const BONDING: FlagGroup = FlagGroup {
    heading: "Bonding",
    common: &[("owner", "Account that will bond the node"), ("amount", "Amount to pledge [default: 100nym]")],
    others: "profit-margin-percent interval-operating-cost http-api-port bonding-information-output",
};

const EXIT: &str = "reject-ports nr-allow-local-ips ipr-allow-local-ips nr-anonymous-only exit-tun";

const RUN: [FlagGroup; 10] = [
    SETUP,
    ANNOUNCED,
    BONDING,
    rare("Network", "nym-api-urls nyxd-urls nyxd-fallback-urls directory-submission-enabled local"),
    rare(
        "Mixnet",
        "mixnet-bind-address mixnet-announce-port loops-per-minute unsafe-disable-noise verloc-bind-address \
         verloc-announce-port",
    ),
    rare(
        "HTTP API and metrics",
        "http-bind-address http-access-token landing-page-assets-path expose-system-info expose-system-hardware \
         expose-crypto-hardware",
    ),
    rare(
        "Gateway and tickets",
        "entry-bind-address announce-ws-port announce-wss-port trusted-proxies enforce-zk-nyms payee mnemonic",
    ),
    rare("Exits", "exits exit-policy upstream-exit-policy-url open-proxy"),
    rare("Exits", EXIT),
    rare(
        "VPN",
        "wireguard-enabled wireguard-bind-address wireguard-tunnel-announced-port wireguard-free wireguard-always-exit \
         lp-control-bind-address lp-control-announce-port operator residential region bridge-enabled bridge-bind-address",
    ),
];

const OTHER_COMMANDS: [FlagGroup; 4] = [
    SETUP,
    BONDING,
    FlagGroup {
        heading: "Exit",
        common: &[
            ("exit-policy", "File with the exit policy"),
            ("open-proxy", "Allow any public address and port"),
            ("gateway", "Gateway to connect to [default: the previous one, or any]"),
        ],
        others: "upstream-exit-policy-url enabled-credentials-mode public-ips",
    },
    rare("Exit", EXIT),
];

pub(super) fn arrange(command: Command) -> Command {
    match EXAMPLES.iter().find(|(name, _)| *name == command.get_name()) {
        Some((_, example)) => group_flags(command, example, &OTHER_COMMANDS),
        None if command.get_name() == "run" => group_flags(command, RUN_EXAMPLE, &RUN),
        None => command,
    }
}

/// A group that `-h` leaves out.
const fn rare(heading: &'static str, others: &'static str) -> FlagGroup {
    FlagGroup { heading, common: &[], others }
}
