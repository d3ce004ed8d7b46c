//! A table with a row of options for each account. Its header names the options, and a cell is read as on the command line.

use std::path::Path;

use clap::{Arg, Args, Command};
use nym_files::{Kind, failed};

use crate::secrets::{Account, named};
use crate::table::lines::{Line, Lines};
use crate::{CliError, Session};

/// The accounts, each of which appears once, and what `check` makes of their options.
pub(crate) fn read<Options: Args, Checked>(
    session: &Session,
    path: &Path,
    mut check: impl FnMut(Options) -> Result<Checked, CliError>,
) -> Result<Vec<(Account, Checked)>, CliError> {
    let wrong = |(line, reason): (u64, String)| CliError::Row { path: path.into(), line, reason };
    let text = Kind::Table.read_text(path).map_err(failed("read", path))?;
    let lines: Vec<Line> = Lines::new(&text).map_err(wrong)?.rows().collect::<Result<_, _>>().map_err(wrong)?;
    let Some(header) = lines.first().filter(|header| header.cells().any(|cell| option(cell) == "owner")) else {
        return Err(wrong((1, "the table needs a header, with the column `owner` and one for each option".into())));
    };
    let command = Options::augment_args(Command::new("row"));
    let columns: Vec<&str> = command.get_arguments().filter_map(Arg::get_long).chain(["owner", "note"]).collect();
    let aliases: Vec<&str> = command.get_arguments().filter_map(Arg::get_all_aliases).flatten().collect();
    let is_known = |name: &str| name.is_empty() || columns.contains(&name) || aliases.contains(&name);
    if let Some(cell) = header.cells().find(|cell| !is_known(&option(cell))) {
        return Err(wrong((header.number, format!("there is no column `{cell}`: use {}", columns.join(", ")))));
    }
    let prefix = session.prefix()?;
    let given = session.secret.is_given().then(|| session.secret.accounts(&prefix)).transpose()?.unwrap_or_default();
    // They give a name to an owner that is written as an address.
    let stored = named("*", &prefix).unwrap_or_default();
    let mut rows: Vec<(Account, Checked)> = Vec::new();
    // Tables that were joined repeat their header.
    for line in lines.iter().filter(|line| !line.cells().eq(header.cells())) {
        let wrong = |reason: String| wrong((line.number, reason));
        let (owner, options) = parse::<Options>(header, line).map_err(wrong)?;
        let owner = named(&owner, &prefix).map_err(|error| wrong(error.to_string()))?.remove(0);
        let account = match given.iter().find(|account| account.address == owner.address) {
            Some(account) => account.clone(),
            None if session.secret.from.is_some() => return Err(wrong(format!("--from does not name {}", owner.name))),
            None => stored.iter().find(|key| key.address == owner.address).cloned().unwrap_or(owner),
        };
        if rows.iter().any(|(earlier, _)| earlier.address == account.address) {
            return Err(wrong(format!("{} has an earlier row, and an account owns one node", account.name)));
        }
        rows.push((account, check(options).map_err(|error| wrong(error.to_string()))?));
    }
    if rows.is_empty() {
        return Err(wrong((header.number, "the table has no rows below its header".into())));
    }
    Ok(rows)
}

/// A row's owner and options. An empty cell leaves its option out, and `true` sets a switch.
fn parse<Options: Args>(header: &Line, line: &Line) -> Result<(String, Options), String> {
    let mut owners: Vec<&str> = Vec::new();
    let mut words: Vec<String> = Vec::new();
    for index in line.filled() {
        match (option(header.cell(index)).as_str(), line.cell(index)) {
            ("", _) => return Err(format!("cell {} has no header", index + 1)),
            ("note", _) => {}
            ("owner", cell) => owners.push(cell),
            (name, cell) if cell.eq_ignore_ascii_case("true") => words.push(format!("--{name}")),
            (name, cell) => words.push(format!("--{name}={cell}")),
        }
    }
    let owner = match owners[..] {
        [owner] if !owner.contains([',', '*']) => owner.to_owned(),
        _ => return Err("it needs one owner: a key's name or an address".into()),
    };
    let command = Options::augment_args(Command::new("row").no_binary_name(true).disable_help_flag(true));
    let options = command.try_get_matches_from(words).and_then(|matches| Options::from_arg_matches(&matches));
    let first_paragraph = |error: clap::Error| {
        let text = error.to_string();
        let words = text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: ").split_whitespace();
        words.collect::<Vec<_>>().join(" ")
    };
    Ok((owner, options.map_err(first_paragraph)?))
}

fn option(header: &str) -> String {
    header.to_lowercase().replace(['_', ' '], "-")
}
