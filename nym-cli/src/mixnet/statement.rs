//! Accounts' statements (`docs/history.md`).

mod plan;
mod prices;
mod servers;
#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;
use jiff::tz::TimeZone;
use nym_files::{failed, format_date, format_time, write_private};
use nym_history::export::{
    Basis, DAY, Days, Span, Unit, Valuation, day_of, is_provisional, lack, parse_zone, tax_file,
};
use nym_history::{Holdings, Movement, Statement, parse_date};
use serde::Serialize;

pub(super) use self::plan::unknown_in_last_days;
use self::prices::Prices;
use self::servers::Servers;
use self::values::{SUMS, Values};
use crate::CliError;
use crate::output::{Output, say, table};
use crate::session::Session;
use crate::unused::GlobalOption;

/// Gaps, and complete parts, that an error lists.
const MAX_LISTED: usize = 4;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The accounts [default: your own]
    address: Vec<String>,
    /// The first day [default: where the history begins]
    #[arg(long, value_name = "DATE", value_parser = parse_date)]
    since: Option<i64>,
    /// The last day, which is included [default: today]
    #[arg(long, value_name = "DATE", value_parser = parse_date)]
    until: Option<i64>,
    /// The time zone of these days and of the table: a name like Europe/Berlin, or an offset like +01:00, which ignores
    /// daylight saving time [default: UTC]
    #[arg(long, value_name = "ZONE", value_parser = parse_zone, allow_hyphen_values = true)]
    time_zone: Option<TimeZone>,
    /// Has no effect: a statement always fails if the history lacks a part of these days
    #[arg(long = "require-complete", hide = true)]
    _require_complete: bool,
    /// Write the rows to this new file for a tax tool (Koinly's universal format), and print only the totals. Several
    /// accounts get a file each, with the address in its name
    #[arg(long, value_name = "FILE")]
    csv: Option<PathBuf>,
    /// When rewards count as income in that file
    #[arg(long, value_enum, default_value_t, requires = "csv")]
    rewards: Basis,
    #[command(flatten)]
    price_options: prices::Options,
}

/// An account's statement, and what it lacks. Only a complete one is printed.
#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    statement: Statement,
    complete: bool,
    missing: Vec<Span>,
    servers: BTreeSet<String>,
    /// What the totals mean, if they are not those of one moment.
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    values: Option<Values>,
}

impl Arguments {
    pub(crate) async fn run(self, session: &Session) -> Result<Output, CliError> {
        self.check(session)?;
        let network = session.network_using(&[GlobalOption::NymApiUrl])?.details;
        let unit = Unit::of(&network.chain_details);
        let prices = self.price_options.read(&unit.name)?;
        let days = Days { since: self.since, until: self.until, zone: self.time_zone.clone().unwrap_or(TimeZone::UTC) };
        let accounts = self.accounts(session)?;
        if let Some(file) = accounts.iter().filter_map(|account| self.file(account)).find(|file| file.exists()) {
            return Err(CliError::value("the CSV file", file.display(), "it exists already; name a new one"));
        }

        let apis = Vec::from_iter(network.nym_apis().cloned());
        let mut reports = Servers::find(apis).await.reports(&accounts, &days).await?;
        for report in &mut reports {
            report.check(&days, prices.as_ref())?;
            report.values = prices.as_ref().map(|prices| Values::of(report.statement.rows.iter(), prices, &unit));
        }
        for Statement { account, corrected_at, .. } in reports.iter().map(|report| &report.statement) {
            if let Some(time) = corrected_at.map(format_time) {
                say(&format!(
                    "warning: {account} differed from the chain and was corrected at {time}: earlier rows may be wrong"
                ));
            }
        }

        let mut sections = Vec::new();
        for (account, report) in accounts.iter().zip(&reports) {
            let body = match self.file(account) {
                Some(file) => self.export(report, &file, &unit, prices.as_ref())?,
                None => rows(&report.statement.rows, &days, &unit),
            };
            sections.push([report.head(&unit), body, report.foot(&unit)].join("\n"));
        }
        if let [report] = &reports[..] {
            return Output::large(report, sections.concat());
        }
        let all_rows = reports.iter().flat_map(|report| &report.statement.rows);
        let values = prices.map(|prices| Values::of(all_rows, &prices, &unit));
        sections.push(format!("All {} accounts\n{}", reports.len(), totals(&reports, values.as_ref(), &unit)));
        Output::large(&reports, sections.join("\n\n"))
    }

    fn check(&self, session: &Session) -> Result<(), CliError> {
        // It would be a date, and a warning would come after a file with the wrong days was written.
        if self.since.is_none() && session.secret.is_from_a_date() {
            return Err(CliError::Usage("--from names a key, not a date: give the first day with --since"));
        }
        if self.until.is_some() && self.since > self.until {
            return Err(CliError::Usage("--since is later than --until"));
        }
        if self.csv.as_ref().is_some_and(|file| file.as_os_str() == "-") {
            return Err(CliError::Usage("--csv needs the name of a file"));
        }
        Ok(())
    }

    /// In the given order, each once.
    fn accounts(&self, session: &Session) -> Result<Vec<String>, CliError> {
        let given = self.address.iter().map(|address| Some(address.as_str()));
        let mut accounts = Vec::new();
        for address in given.chain(self.address.is_empty().then_some(None)) {
            let account = session.address_or_own(address)?.to_string();
            if !accounts.contains(&account) {
                accounts.push(account);
            }
        }
        Ok(accounts)
    }

    /// A tax tool imports a file into one wallet, and finds the transfers between wallets by their hashes.
    fn file(&self, account: &str) -> Option<PathBuf> {
        let file = self.csv.as_ref()?;
        if self.address.len() < 2 {
            return Some(file.clone());
        }
        let mut name = file.file_stem().unwrap_or_default().to_owned();
        name.push(format!("-{account}.csv"));
        Some(file.with_file_name(name))
    }

    fn export(&self, report: &Report, file: &Path, unit: &Unit, prices: Option<&Prices>) -> Result<String, CliError> {
        let statement = &report.statement;
        let prices = prices.map(|prices| prices as &dyn Valuation);
        let csv = tax_file(statement, self.rewards, unit, prices).map_err(failed("write", file))?;
        write_private(file, &csv)?;
        let mut text = format!("wrote {}", file.display());
        if self.rewards == Basis::Accrued && statement.rows.iter().any(|row| is_provisional(row, statement)) {
            let today = format_date(statement.coverage.time);
            text += &format!("\nIt leaves out the earnings of {today}, because that day has not ended in UTC.");
        }
        Ok(text)
    }
}

impl Report {
    fn head(&self, unit: &Unit) -> String {
        let Statement { account, since, until, coverage, .. } = &self.statement;
        let (height, time) = (coverage.height, format_time(coverage.time));
        format!("{account}, {since} to {until}, in {}\nThe history reaches block {height}, at {time}.", unit.name)
    }

    fn foot(&self, unit: &Unit) -> String {
        let totals = totals(std::slice::from_ref(self), self.values.as_ref(), unit);
        totals + &self.note.map(|note| format!("\nNote: {note}.")).unwrap_or_default()
    }

    /// Refuses a statement that lacks a time or a price, and names the days that can be had.
    fn check(&self, days: &Days, prices: Option<&Prices>) -> Result<(), CliError> {
        let Statement { rows, coverage, .. } = &self.statement;
        let is_unpriced = |row: &&Movement| {
            let has_amount = row.change.total() != 0 || SUMS.iter().any(|(_, part)| part(row) != 0);
            has_amount && prices.is_some_and(|prices| prices.value(row.amount, row.time).is_none())
        };
        let unpriced = BTreeSet::from_iter(rows.iter().filter(is_unpriced).map(|row| day_of(row.time)));
        let (holes, problem) = if !self.missing.is_empty() {
            let lacks = Vec::from_iter(self.missing.iter().take(MAX_LISTED).copied().map(lack)).join("; ");
            (self.missing.clone(), format!("{lacks}: ask another nym-api with --nym-api-url"))
        } else if !unpriced.is_empty() {
            let dates = Vec::from_iter(unpriced.iter().take(MAX_LISTED).copied().map(format_date)).join(", ");
            let holes = unpriced.iter().map(|day| Span { from: *day, to: day + DAY - 1 }).collect();
            (holes, format!("days without a price: {}, first {dates}: add them to the table", unpriced.len()))
        } else {
            return Ok(());
        };
        let mut parts = days.complete_parts(&holes, Span { from: coverage.first_time, to: coverage.time }, "--");
        parts.truncate(MAX_LISTED);
        let advice = if parts.is_empty() { "" } else { ", or get a complete part with " };
        Err(CliError::Incomplete(format!("{problem}{advice}{}", parts.join(", or with "))))
    }
}

fn rows(rows: &[Movement], days: &Days, unit: &Unit) -> String {
    let number = |amount: i128| if amount == 0 { String::new() } else { unit.number(amount) };
    let cells = |row: &Movement| {
        let sign = if row.amount > 0 { "+" } else { "" };
        [
            days.time_of(row),
            row.description.clone(),
            sign.to_owned() + &number(row.amount),
            number(row.reward),
            number(row.fee),
            row.counterparty.clone().unwrap_or_default(),
            row.transaction.clone().unwrap_or_default(),
        ]
    };
    table(&["Time", "What", "Amount", "Reward paid", "Fee", "Other account", "Transaction"], rows.iter().map(cells))
}

fn totals(reports: &[Report], values: Option<&Values>, unit: &Unit) -> String {
    let statements = || reports.iter().map(|report| &report.statement);
    let (opening, closing) = statements()
        .fold((Holdings::default(), Holdings::default()), |(opening, closing), one| {
            (opening + one.opening, closing + one.closing)
        });
    let lines = [("Opening", opening), ("Closing", closing)].map(|(name, held)| {
        [name.to_owned()]
            .into_iter()
            .chain(held.parts().into_iter().chain([held.total()]).map(|part| unit.number(part)))
    });
    let held = table(&["", "Balance", "Vesting", "Staked", "Unpaid rewards", "Total"], lines);
    let sums = SUMS
        .map(|(name, part)| format!("{name}: {}", unit.number(statements().flat_map(|one| &one.rows).map(part).sum())));
    Vec::from_iter([held].into_iter().chain(sums).chain(values.map(Values::text))).join("\n")
}
