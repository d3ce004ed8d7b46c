//! Arguments of the published node for what this one does not have: scripts that give them go on working, and are told.

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, Error, FromArgMatches};

/// Flags with their variables. Whoever builds one of these things takes its arguments out.
const NAMES: [(&str, &str); 13] = [
    ("enable-console-logging", "NYMNODE_ENABLE_CONSOLE_LOGGING"),
    ("unsafe-disable-replay-protection", "UNSAFE_DISABLE_REPLAY_PROTECTION"),
    ("wireguard-private-network-prefix", "NYMNODE_WG_PRIVATE_NETWORK_PREFIX"),
    ("wireguard-userspace", "NYMNODE_WG_USERSPACE"),
    ("nyxd-websocket-url", "NYMNODE_NYXD_WEBSOCKET"),
    ("upgrade-mode-attestation-url", "NYMNODE_UPGRADE_MODE_ATTESTATION_URL"),
    ("upgrade-mode-attester-public-key", "NYMNODE_UPGRADE_MODE_ATTESTER_PUBKEY"),
    ("lp-data-bind-address", "NYMNODE_LP_DATA_BIND_ADDRESS"),
    ("lp-data-announce-port", "NYMNODE_LP_DATA_ANNOUNCE_PORT"),
    ("directory-submission-reconcile-sweep-interval", "NYMNODE_DIRECTORY_RECONCILE_SWEEP_INTERVAL"),
    ("directory-submission-dormant-backoff-interval", "NYMNODE_DIRECTORY_DORMANT_BACKOFF_INTERVAL"),
    ("directory-submission-write-retry-count", "NYMNODE_WRITE_RETRY_COUNT"),
    ("directory-submission-event-write-max-jitter", "NYMNODE_DIRECTORY_EVENT_WRITE_MAX_JITTER"),
];

/// The flags and variables that were given.
#[derive(Debug)]
pub(super) struct Ignored(pub(super) Vec<String>);

impl Args for Ignored {
    fn augment_args(command: Command) -> Command {
        // Some take a value, some do not.
        command.args(NAMES.map(|(name, variable)| Arg::new(name).long(name).env(variable).hide(true).num_args(0..=1)))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for Ignored {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let given = NAMES.into_iter().filter_map(|(name, variable)| match matches.value_source(name)? {
            ValueSource::EnvVariable => Some(variable.to_owned()),
            _ => Some(format!("--{name}")),
        });
        Ok(Self(given.collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}
