//! The options and the command that every program has.

use std::ffi::OsString;
use std::io::Write;

use clap::error::{ContextKind, ContextValue};
use clap::{Args, Command, CommandFactory, Parser};
use nym_files::{conceal, conceal_url};

use crate::{Exit, Format, completions, man};

/// The heading, in a help text, of the options that all commands of a program take. [`parse`] puts them there.
pub const GLOBAL_OPTIONS: &str = "Global options";

/// The options of every program.
#[derive(Clone, Debug, Default, Args)]
pub struct Common {
    /// Output format of results and errors: text or json
    #[arg(short, long, global = true, value_name = "FORMAT", value_enum, default_value_t, hide_possible_values = true)]
    pub output: Format,
    /// Log level or filter, for example debug [env: RUST_LOG]
    #[arg(long, global = true, value_name = "FILTER", value_parser = crate::log::checked)]
    pub log: Option<String>,
}

/// The arguments of this process. It ends here after help or completions, and if they are wrong.
pub fn parse<Cli: Parser>() -> Cli {
    parse_from(std::env::args_os().collect())
}

/// As [`parse`], of these words, the first of which is the program.
pub fn parse_from<Cli: Parser>(words: Vec<OsString>) -> Cli {
    let matches = command::<Cli>().subcommand(man::command()).try_get_matches_from(words);
    let matches = matches.unwrap_or_else(|error| exit(&error));
    if let Some(asked) = matches.subcommand_matches(man::NAME) {
        let Err(error) = man::write(command::<Cli>(), asked) else { std::process::exit(0) };
        Format::Text.fail(&error, Exit::Input);
        std::process::exit(Exit::Input as i32);
    }
    if let Some(asked) = matches.subcommand_matches(completions::NAME) {
        let _closed = std::io::stdout().lock().write_all(completions::answer(command::<Cli>(), asked).as_bytes());
        std::process::exit(0);
    }
    Cli::from_arg_matches(&matches).unwrap_or_else(|error| exit(&error.format(&mut command::<Cli>())))
}

/// A program's whole command line: with `completions`, and its global options under their heading.
pub fn command<Cli: CommandFactory>() -> Command {
    let own = without_values(Cli::command());
    let completions = completions::command(own.get_name());
    own.mut_args(|option| if option.is_global_set() { option.help_heading(GLOBAL_OPTIONS) } else { option })
        .subcommand(completions)
}

/// A help page names each variable, but not its value, which may be a secret.
fn without_values(command: Command) -> Command {
    let hide =
        |option: clap::Arg| if option.get_action().takes_values() { option.hide_env_values(true) } else { option };
    command.mut_args(hide).mut_subcommands(without_values)
}

/// As [`clap::Error::exit`], but a refused value is repeated without its secrets.
fn exit(error: &clap::Error) -> ! {
    let whole = error.render().to_string();
    let mut text = whole.clone();
    for kind in [ContextKind::InvalidValue, ContextKind::InvalidArg, ContextKind::InvalidSubcommand] {
        if let Some(ContextValue::String(value)) = error.get(kind) {
            text = text.replace(value, &conceal_url(value));
        }
    }
    let text = conceal(&text);
    if text == whole || !error.use_stderr() {
        error.exit();
    }
    let _closed = std::io::stderr().lock().write_all(text.as_bytes());
    std::process::exit(error.exit_code())
}
