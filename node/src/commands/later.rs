//! Flags, variables and keys that a later release of upstream's node may bring. Most only tune it, and do not stop a switch.

use std::ffi::OsString;

use clap::{Arg, Command};
use nym_files::settings::is_misspelling;

/// Words in the names of settings that can restrict exits or access, or concern keys or money.
const GUARDED_WORDS: &str = "accept access allow allowed auth block blocked deny enforce exit exits fee fees ipr key keys \
     mnemonic modes nr passphrase password payee policy providers proxy reject require secret terms token";

/// What an operator is told of such a setting.
pub(super) const GUARDED: &str = "is unknown to this release, and may concern exits, access, keys or money";

/// Whether the node must not run without knowing what this setting means. Upstream keeps its tuning in `debug` sections.
pub(super) fn is_guarded(name: &str) -> bool {
    let name = name.to_lowercase();
    let has = |wanted: &str| name.split(['.', '_', '-']).any(|word| word == wanted);
    !has("debug") && GUARDED_WORDS.split(' ').any(has)
}

/// Takes the flags that `run` lacks out of a command line, with their values, and returns their names. A flag stays if it is
/// guarded, or looks like a misspelling. `program` has been built.
pub(super) fn take_flags(program: &Command, words: &mut Vec<OsString>) -> Vec<String> {
    let options = program.find_subcommand("run").into_iter().flat_map(Command::get_arguments);
    let known: Vec<&str> =
        options.flat_map(|option| option.get_all_aliases().into_iter().flatten().chain(option.get_long())).collect();
    let is_harmless = |name: &&str| {
        !name.is_empty() && !is_guarded(name) && !known.iter().any(|known| known == name || is_misspelling(name, known))
    };
    let mut taken = Vec::new();
    let mut is_taking = false;
    let mut follows_run = false;
    words.retain(|word| {
        let word = word.to_string_lossy();
        if follows_run && word.starts_with('-') {
            let name = word.strip_prefix("--").and_then(|flag| flag.split('=').next()).filter(is_harmless);
            taken.extend(name.map(|name| format!("--{name}")));
            is_taking = name.is_some();
        }
        follows_run |= word == "run";
        !is_taking
    });
    taken
}

/// Those of the `variables` that are meant for a node, and that no command reads.
pub(super) fn unknown_variables(program: &Command, variables: impl Iterator<Item = OsString>) -> Vec<String> {
    let options = program.get_subcommands().chain([program]).flat_map(Command::get_arguments);
    let known: Vec<_> = options.filter_map(Arg::get_env).collect();
    let unknown = variables.filter(|name| !known.contains(&name.as_os_str()));
    unknown.filter_map(|name| name.into_string().ok()).filter(|name| name.starts_with("NYMNODE_")).collect()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::commands::Cli;

    #[test]
    fn only_harmless_flags_of_run_are_taken_out() {
        let mut program = Cli::command();
        program.build();
        for (line, left, taken) in [
            ("run --lp-workers 2 3 --local", Some("run --local"), "--lp-workers"),
            ("run --lp-workers=2 --trace-hops -w --id a", Some("run -w --id a"), "--lp-workers --trace-hops"),
            ("run --http-bearer-token a --no-banner --help", None, ""),
            ("run --exit-profile strict --wiregaurd-enabled true -x --", None, ""),
            ("sign --lp-workers 2", None, ""),
        ] {
            let mut words: Vec<OsString> = line.split(' ').map(OsString::from).collect();
            assert_eq!(take_flags(&program, &mut words).join(" "), taken);
            assert_eq!(words, Vec::from_iter(left.unwrap_or(line).split(' ').map(OsString::from)));
        }
    }
}
