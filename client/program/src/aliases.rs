//! The command lines of the published programs, each of which is a command here.

use std::ffi::OsString;
use std::path::Path;

use clap::{CommandFactory, Subcommand};

use crate::{Cli, management, websocket};

/// Names that a link to this program may have, with their commands.
const PROGRAMS: [(&str, &str); 5] = [
    ("nym-socks5-client", "socks5"),
    ("nym-native-client", "websocket"),
    ("nym-proxy-client", "proxy-client"),
    ("nym-proxy-server", "proxy-server"),
    ("nym-nr-query", "query"),
];

/// Puts in the command that the program's name stands for.
pub fn translate(mut words: Vec<OsString>) -> Vec<OsString> {
    let Some((program, arguments)) = words.split_first_mut() else { return words };
    if arguments.first().is_some_and(|first| ["completions", "--version", "-V"].iter().any(|own| first == own)) {
        return words;
    }
    let name = Path::new(program).file_stem().unwrap_or_default();
    let command = match PROGRAMS.iter().find(|(alias, _)| name == *alias) {
        Some((_, command)) => *command,
        // The published websocket client is installed under our own name.
        None if first_command(arguments).is_some_and(management::Command::<websocket::Options>::has_subcommand) => {
            "websocket"
        }
        None => return words,
    };
    if command == "proxy-server" {
        arguments.iter_mut().filter(|word| *word == "-c").for_each(|word| *word = "--config-dir".into());
    }
    words.splice(..1, ["nym-client".into(), command.into()]);
    words
}

/// The first word that is neither a global option nor the value of one.
fn first_command(arguments: &[OsString]) -> Option<&str> {
    let words = std::iter::once(OsString::new()).chain(arguments.iter().cloned());
    let matches = Cli::command().allow_external_subcommands(true).try_get_matches_from(words).ok()?;
    arguments.iter().filter_map(|word| word.to_str()).find(|word| Some(*word) == matches.subcommand_name())
}
