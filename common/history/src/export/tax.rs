//! A statement as a CSV file in Koinly's universal format (`docs/history.md`).
//!
//! The importer skips a record only if it equals an earlier one, and ignores a fee in the record's own currency. So a record
//! never changes between exports, differs from all others in its date, amount or hash, and has one amount. It merges a
//! withdrawal with a deposit in another file only if both have the same hash, and the withdrawal is not later.

use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;
use nym_files::{escape, format_date, format_time};
use serde::Deserialize;

use super::Unit;
use crate::period::day_of;
use crate::{Movement, MovementKind, Statement};

const AMOUNTS: [&str; 7] =
    ["Date", "Sent Amount", "Sent Currency", "Received Amount", "Received Currency", "Fee Amount", "Fee Currency"];
const VALUE: [&str; 2] = ["Net Worth Amount", "Net Worth Currency"];
const TEXTS: [&str; 3] = ["Label", "Description", "TxHash"];
/// At 10:00 UTC, all zones from -10:00 to +13:45 have the same date.
const EARNINGS_TIME: i64 = 36_000;
/// The most seconds by which a transfer is moved to tell it from equal ones. More could put it before its funding.
const MAX_SHIFT: i64 = 59;

/// When rewards count as income. A file with both would count them twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Basis {
    /// When they are paid out or added to the stake
    #[default]
    Paid,
    /// On the day on which they are earned
    Accrued,
}

/// A table of prices.
pub trait Valuation {
    /// Its currency's code.
    fn currency(&self) -> &str;
    /// What base units were worth at a time, without their sign and with the token's decimals.
    fn worth(&self, amount: i128, time: i64) -> Option<i128>;
}

/// A line of the file. A negative amount is sent.
struct Record {
    time: i64,
    /// The time in the file.
    dated: i64,
    amount: i128,
    label: &'static str,
    description: String,
    id: String,
}

/// Gives records their times in the file and their hashes.
#[derive(Default)]
struct Identities<'a> {
    records: BTreeMap<String, u32>,
    /// By hash, other account and direction, which both sides count alike.
    transfers: BTreeMap<(String, &'a str, bool), u32>,
    taken: BTreeSet<(i64, i128, String)>,
}

impl<'a> Identities<'a> {
    /// The other side of a transfer does not see the rest of the transaction, and an exchange reports the bare hash. So
    /// equal transfers with different accounts keep their hash, and differ by seconds.
    fn next(&mut self, name: &str, time: i64, amount: i128, other_side: Option<&'a str>) -> (i64, String) {
        let numbered = |count: &mut u32| {
            *count += 1;
            if *count == 1 { name.to_owned() } else { format!("{name}-{count}") }
        };
        let own = numbered(self.records.entry(name.to_owned()).or_default());
        let shared = other_side.and_then(|account| {
            let id = numbered(self.transfers.entry((name.to_owned(), account, amount < 0)).or_default());
            let mut times = (0..=MAX_SHIFT).map(|shift| time.saturating_add(if amount < 0 { -shift } else { shift }));
            Some((times.find(|time| !self.taken.contains(&(*time, amount, id.clone())))?, id))
        });
        let (time, id) = shared.unwrap_or((time, own));
        self.taken.insert((time, amount, id.clone()));
        (time, id)
    }
}

fn records(statement: &Statement, basis: Basis) -> Vec<Record> {
    let mut records = Vec::new();
    let mut identities = Identities::default();
    let are_opening = |one: &Movement, next: &Movement| [one.kind, next.kind] == [MovementKind::Opening; 2];
    for rows in statement.rows.chunk_by(are_opening).filter(|rows| !is_provisional(&rows[0], statement)) {
        let change = rows[1..].iter().fold(rows[0].change, |sum, row| sum + row.change);
        let row = Movement { change, ..rows[0].clone() };
        let (time, name) = if row.kind.is_earning() {
            let name = format!("earnings-{}-node-{}", format_date(row.time), row.node_id.unwrap_or(0));
            (day_of(row.time) + EARNINGS_TIME, name)
        } else {
            (row.time, row.transaction.clone().unwrap_or_else(|| format!("history-{}", row.time)))
        };
        let details = [Some(&row.description), row.counterparty.as_ref(), row.memo.as_ref()];
        let description = details.into_iter().flatten().map(String::as_str).collect::<Vec<_>>().join(" | ");
        for (amount, label) in amounts(&row, basis).into_iter().filter(|(amount, _)| *amount != 0) {
            let (dated, id) = identities.next(&name, time, amount, other_side(&rows[0]).filter(|_| label.is_empty()));
            records.push(Record { time, dated, amount, label, description: description.clone(), id });
        }
    }
    records.sort_by_key(|record| record.dated);
    records
}

/// Whether these are the earnings of a day that has not ended.
pub fn is_provisional(row: &Movement, statement: &Statement) -> bool {
    row.kind.is_earning() && day_of(row.time) >= day_of(statement.coverage.time)
}

/// The file of a whole statement, whose rows are in the order of time.
pub fn tax_file(
    statement: &Statement,
    basis: Basis,
    unit: &Unit,
    prices: Option<&dyn Valuation>,
) -> std::io::Result<Vec<u8>> {
    let mut file = csv::Writer::from_writer(Vec::new());
    file.write_record(AMOUNTS.into_iter().chain(VALUE.into_iter().filter(|_| prices.is_some())).chain(TEXTS))?;
    let cells = |amount: Option<i128>, currency: &str| {
        amount.map(|amount| [unit.number(amount), currency.to_owned()]).unwrap_or_default()
    };
    for Record { time, dated, amount, label, description, id } in records(statement, basis) {
        let mut line = vec![utc(dated)];
        for amount in [(amount < 0).then_some(-amount), (amount >= 0).then_some(amount), None] {
            line.extend(cells(amount, &unit.name));
        }
        if let Some(prices) = prices {
            line.extend(cells(prices.worth(amount, time), prices.currency()));
        }
        line.extend([label, description.as_str(), id.as_str()].map(text));
        file.write_record(line)?;
    }
    file.into_inner().map_err(|error| error.into_error())
}

/// The account whose file has the other side of this row.
fn other_side(row: &Movement) -> Option<&str> {
    use MovementKind::{HandedOver, Received, Sent, VestingGranted, VestingTransferred};
    let has_two_sides = matches!(row.kind, Sent | Received | HandedOver | VestingGranted | VestingTransferred);
    row.counterparty.as_deref().filter(|_| has_two_sides && row.transaction.is_some())
}

/// With their labels. Stake stays its owner's, so a row about it appears only with its reward and its fee.
fn amounts(row: &Movement, basis: Basis) -> [(i128, &'static str); 2] {
    let unpaid = if basis == Basis::Paid { row.change.rewards } else { 0 };
    let transferred = row.change.total() + row.fee - unpaid;
    let (amount, label) = match row.kind {
        MovementKind::TicketIncome => (transferred, "income"),
        MovementKind::ValidatorIncome => (transferred, "reward"),
        kind if kind.is_transfer() => (transferred, ""),
        kind if kind.is_earning() => (transferred, "reward"),
        _ => (if basis == Basis::Paid { row.reward } else { 0 }, "reward"),
    };
    [(amount, label), (-row.fee, "cost")]
}

fn utc(time: i64) -> String {
    format_time(time).replace('T', " ").replace('Z', "")
}

/// Keeps a spreadsheet from running a cell as a formula, also one that splits lines at semicolons.
fn text(cell: &str) -> String {
    const SIGNS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
    let is_skipped = |sign: char| sign.is_whitespace() || matches!(sign, '"' | '\u{200c}' | '\u{200d}');
    let is_formula = |part: &str| part.trim_start_matches(is_skipped).starts_with(SIGNS);
    let quote = |part: &str| if is_formula(part) { format!("'{part}") } else { part.to_owned() };
    escape(cell).split_inclusive([';', ',']).map(quote).collect()
}
