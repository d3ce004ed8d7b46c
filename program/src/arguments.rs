//! The options and the command that every program has.

use std::{ffi::OsString, io::Write};

use clap::{Arg, Args, Command, CommandFactory, Parser, value_parser};
use clap_complete::Shell;

use crate::Format;

/// The heading, in a help text, of the options that all commands of a program take. [`parse`] puts them there.
pub const GLOBAL_OPTIONS: &str = "Global options";

const COMPLETIONS: &str = "completions";

/// The options of every program.
#[derive(Clone, Debug, Default, Args)]
pub struct Common {
    /// Results and errors as text or json
    #[arg(short, long, global = true, value_name = "FORMAT", value_enum, default_value_t, hide_possible_values = true)]
    pub output: Format,
    /// What to log, like debug or warn,nyxd_client=debug [env: RUST_LOG]
    #[arg(long, global = true, value_name = "FILTER", value_parser = crate::log::checked)]
    pub log: Option<String>,
}

/// The arguments of this process. It ends here after help or completions, and if they are wrong.
pub fn parse<Cli: Parser>() -> Cli {
    parse_from(std::env::args_os().collect())
}

/// As [`parse`], of these words, the first of which is the program.
pub fn parse_from<Cli: Parser>(words: Vec<OsString>) -> Cli {
    let matches = command::<Cli>().get_matches_from(words);
    if let Some(shell) = matches.subcommand_matches(COMPLETIONS).and_then(|matches| matches.get_one::<Shell>("shell")) {
        print_completions(*shell, command::<Cli>());
        std::process::exit(0);
    }
    Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.format(&mut command::<Cli>()).exit())
}

/// A program's whole command line: with `completions`, and its global options under their heading.
pub fn command<Cli: CommandFactory>() -> Command {
    let own = Cli::command();
    let name = own.get_name();
    let completions = Command::new(COMPLETIONS)
        .about("Print what makes a shell complete commands and options")
        .arg(Arg::new("shell").value_name("SHELL").help("For which").required(true).value_parser(value_parser!(Shell)))
        .after_help(format!(
            "Examples:\n  source <({name} completions bash)\n  source <({name} completions zsh)\n  {name} completions fish | source"
        ));
    own.mut_args(|option| if option.is_global_set() { option.help_heading(GLOBAL_OPTIONS) } else { option })
        .subcommand(completions)
}

fn print_completions(shell: Shell, mut command: Command) {
    // Into memory first: the generator panics when its reader goes away.
    let (name, mut script) = (command.get_name().to_owned(), Vec::new());
    clap_complete::generate(shell, &mut command, name, &mut script);
    let _closed = std::io::stdout().lock().write_all(&script);
}
