//! Completions. A shell gets a few lines with which it asks the program itself what may follow the words so far.
//!
//! The scripts of `clap_complete` do not serve: that for fish ends at the second level of commands, that for bash at the first if
//! the program's name has a hyphen.

use std::io::{Read, stdin};

use clap::builder::StyledStr;
use clap::{Arg, ArgAction, ArgMatches, Command};

pub(crate) const NAME: &str = "completions";
/// Bytes of a typed line that are read.
const LONGEST_LINE: u64 = 1 << 20;

/// Each falls back on files where the program offers nothing. The line may hold a mnemonic, and every user sees the arguments of a
/// process: so it goes through `printf`, which is part of the shell.
const SCRIPTS: [(&str, &str); 3] = [
    (
        "bash",
        r#"_PROGRAM() {
    COMPREPLY=($(printf '%s\0' "${COMP_WORDS[@]:1:COMP_CWORD}" | PROGRAM completions bash --typed | cut -f1))
}
complete -o default -F _PROGRAM PROGRAM
"#,
    ),
    (
        "zsh",
        r#"_PROGRAM() {
    local -a offers=(${(f)"$(printf '%s\0' "${(@)words[2,CURRENT]}" | PROGRAM completions zsh --typed | tr '\t' :)"})
    _describe PROGRAM offers || _files
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
compdef _PROGRAM PROGRAM
"#,
    ),
    (
        "fish",
        r#"function _PROGRAM
    set -l word (commandline -ct)
    printf '%s\0' (commandline -opc)[2..] "$word" | PROGRAM completions fish --typed | string match -e ''
    or __fish_complete_path "$word"
end
complete -c PROGRAM -f -a '(_PROGRAM)'
"#,
    ),
];

pub(crate) fn command(program: &str) -> Command {
    let shell = Arg::new("shell").value_name("SHELL").help("The shell to complete for").required(true);
    let typed = Arg::new("typed")
        .long("typed")
        .help("Read the words up to the cursor, each ended by a zero byte")
        .action(ArgAction::SetTrue)
        .hide(true);
    Command::new(NAME)
        .about("Print a shell completion script")
        .args([shell.value_parser(SCRIPTS.map(|(shell, _)| shell)), typed])
        .after_help(format!(
            "Examples:\n  source <({program} {NAME} bash)\n  source <({program} {NAME} zsh)\n  {program} {NAME} fish | source"
        ))
}

/// A shell's script, or the answer to its question: lines of a word, a tab, and what it means.
pub(crate) fn answer(mut program: Command, asked: &ArgMatches) -> String {
    if !asked.get_flag("typed") {
        let shell = asked.get_one::<String>("shell").map(String::as_str);
        let (_, script) = SCRIPTS.into_iter().find(|(name, _)| Some(*name) == shell).expect("no other is parsed");
        return script.replace("PROGRAM", program.get_name());
    }
    let mut typed = String::new();
    let _offers_nothing = stdin().take(LONGEST_LINE).read_to_string(&mut typed);
    let typed: Vec<&str> = typed.split_terminator('\0').collect();
    let Some((begun, before)) = typed.split_last() else { return String::new() };
    // Hands the global options down.
    program.build();
    offers(&program, before, begun).into_iter().filter(|line| line.starts_with(begun)).collect()
}

fn offers(mut command: &Command, before: &[&str], begun: &str) -> Vec<String> {
    let mut lacks_value: Option<&Arg> = None;
    // To bash the sign in `--output=json` is a word.
    for word in before.iter().copied().filter(|word| *word != "=") {
        if word.starts_with('-') {
            let option = command.get_arguments().find(|option| is_called(option, word));
            lacks_value = option.filter(|option| option.get_action().takes_values());
        } else if lacks_value.take().is_none() {
            command = command.find_subcommand(word).unwrap_or(command);
        }
    }
    let values = |of: &Arg| of.get_possible_values().into_iter().map(|value| line(value.get_name(), value.get_help()));
    if begun.starts_with('-') {
        let options = command.get_arguments().filter(|option| !option.is_hide_set());
        options.filter_map(|option| Some(line(&format!("--{}", option.get_long()?), option.get_help()))).collect()
    } else if let Some(option) = lacks_value {
        values(option).collect()
    } else {
        let commands = command.get_subcommands().filter(|command| !command.is_hide_set());
        let commands = commands.map(|command| line(command.get_name(), command.get_about()));
        commands.chain(command.get_positionals().flat_map(values)).collect()
    }
}

fn is_called(option: &Arg, word: &str) -> bool {
    match word.strip_prefix("--") {
        Some(long) => option.get_long() == Some(long),
        None => option.get_short().is_some_and(|short| word == format!("-{short}")),
    }
}

fn line(word: &str, meaning: Option<&StyledStr>) -> String {
    format!("{word}\t{}\n", meaning.map(ToString::to_string).unwrap_or_default().replace('\n', " "))
}
