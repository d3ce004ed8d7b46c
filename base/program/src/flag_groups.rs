//! The help of a command with many flags: an example, then the flags in groups. `-h` shows only the common ones.

use clap::{Arg, Command};

const TEMPLATE: &str = "{about-with-newline}\n{before-help}{usage-heading} {usage}\n\n{all-args}{after-help}";
const MORE: &str = "-h lists the common flags, and --help all flags with their environment variables.";

/// Flags under one heading, by their long names.
#[derive(Clone, Copy, Debug)]
pub struct FlagGroup {
    /// The heading.
    pub heading: &'static str,
    /// The flags that `-h` shows, each with a summary that fits its line.
    pub common: &'static [(&'static str, &'static str)],
    /// Those that only `--help` shows, separated by spaces.
    pub others: &'static str,
}

/// Begins the command's help with `example`, and orders its flags as `groups` does. Commands can share groups, because flags
/// that one lacks are skipped.
pub fn group_flags(mut command: Command, example: &'static str, groups: &[FlagGroup]) -> Command {
    let flags = groups.iter().flat_map(|group| {
        let common = group.common.iter().map(|(flag, summary)| (*flag, Some(*summary)));
        common.chain(group.others.split_whitespace().map(|flag| (flag, None))).map(|flag| (group.heading, flag))
    });
    for (order, (heading, (long, summary))) in flags.enumerate() {
        let found = command.get_arguments().find(|flag| flag.get_long() == Some(long));
        let Some(id) = found.map(|flag| flag.get_id().clone()) else { continue };
        // This also moves the flag to the end, which orders the headings.
        command = command.mut_arg(id, |flag| shortened(flag, summary).help_heading(heading).display_order(order));
    }
    let footer = command.get_after_help().map_or_else(|| MORE.to_owned(), |own| format!("{own}\n\n{MORE}"));
    command.help_template(TEMPLATE).before_help(example).after_help(footer)
}

fn shortened(flag: Arg, summary: Option<&'static str>) -> Arg {
    let Some(summary) = summary else { return flag.hide_short_help(true) };
    let whole = flag.get_long_help().or(flag.get_help()).map(ToString::to_string).unwrap_or_default();
    // Clap shows a variable in both helps or in neither.
    let variable = flag.get_env().map(|name| format!("\n\n[env: {}]", name.display())).unwrap_or_default();
    flag.help(summary).long_help(whole + &variable).hide_env(true)
}
