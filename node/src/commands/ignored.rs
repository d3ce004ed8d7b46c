//! Arguments of the published node for what this one does not have: scripts that give them go on working, and are told.

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, Error, FromArgMatches};

/// Whoever builds one of these things takes its arguments out.
const NAMES: [&str; 11] = [
    "landing-page-assets-path",
    "enable-console-logging",
    "unsafe-disable-replay-protection",
    "wireguard-private-network-prefix",
    "wireguard-userspace",
    "verloc-bind-address",
    "verloc-announce-port",
    "upgrade-mode-attestation-url",
    "upgrade-mode-attester-public-key",
    "lp-data-bind-address",
    "lp-data-announce-port",
];

/// Those that were given.
#[derive(Debug)]
pub(super) struct Ignored(pub(super) Vec<&'static str>);

impl Args for Ignored {
    fn augment_args(command: Command) -> Command {
        // Some take a value, some do not.
        command.args(NAMES.map(|name| Arg::new(name).long(name).hide(true).num_args(0..=1)))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for Ignored {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let is_given = |name: &&str| matches.value_source(name) == Some(ValueSource::CommandLine);
        Ok(Self(NAMES.into_iter().filter(is_given).collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}
