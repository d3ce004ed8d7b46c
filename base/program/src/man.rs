//! The hidden command with which `scripts/package` writes man pages.

use std::io;
use std::path::PathBuf;

use clap::{Arg, ArgMatches, Command, value_parser};

pub(crate) const NAME: &str = "generate-man-pages";

pub(crate) fn command() -> Command {
    let folder = Arg::new("into").value_name("DIR").required(true).value_parser(value_parser!(PathBuf));
    Command::new(NAME).about("Write a man page for each command into an existing folder").arg(folder).hide(true)
}

pub(crate) fn write(program: Command, asked: &ArgMatches) -> io::Result<()> {
    clap_mangen::generate_to(program, asked.get_one::<PathBuf>("into").expect("the argument is required"))
}
