//! A statement as a CSV file in Koinly's universal format (`docs/history.md`).

use clap::ValueEnum;
use nym_history::{Movement, MovementKind};
use nym_input::escape;

use super::Unit;
use crate::output::moment;

const HEADER: [&str; 10] = [
    "Date",
    "Sent Amount",
    "Sent Currency",
    "Received Amount",
    "Received Currency",
    "Fee Amount",
    "Fee Currency",
    "Label",
    "Description",
    "TxHash",
];

/// When rewards count as income. A file with both would count them twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Basis {
    /// When they are paid out or added to the stake
    #[default]
    Paid,
    /// On the day on which they are earned
    Accrued,
}

pub(super) fn to_csv(rows: &[Movement], basis: Basis, unit: &Unit) -> csv::Result<Vec<u8>> {
    let mut file = csv::Writer::from_writer(Vec::new());
    file.write_record(HEADER)?;
    for record in rows.iter().filter_map(|row| record(row, basis, unit)) {
        file.write_record(record)?;
    }
    file.into_inner().map_err(|error| error.into_error().into())
}

/// Stake stays its owner's, so a row about it appears only with its reward or its fee.
fn record(row: &Movement, basis: Basis, unit: &Unit) -> Option<Vec<String>> {
    let unpaid = if basis == Basis::Paid { row.change.rewards } else { 0 };
    let transferred = row.change.total() + row.fee - unpaid;
    let (amount, label) = match row.kind {
        MovementKind::TicketIncome => (transferred, "income"),
        MovementKind::ValidatorIncome => (transferred, "reward"),
        kind if kind.is_transfer() => (transferred, ""),
        kind if kind.is_earning() => (transferred, "reward"),
        _ => (if basis == Basis::Paid { row.reward } else { 0 }, "reward"),
    };
    let (amount, fee, label) = if amount == 0 { (-row.fee, 0, "cost") } else { (amount, row.fee, label) };
    let cells = |amount: i128| if amount > 0 { [unit.number(amount), unit.name.clone()] } else { Default::default() };
    let details = [Some(&row.description), row.counterparty.as_ref(), row.memo.as_ref()];
    let description = details.into_iter().flatten().map(String::as_str).collect::<Vec<_>>().join(" | ");
    let date = moment(row.time).replace('T', " ").replace('Z', "");
    let texts = [label, &description, row.transaction.as_deref().unwrap_or_default()].map(text);
    (amount != 0)
        .then(|| [date].into_iter().chain([-amount, amount, fee].into_iter().flat_map(cells)).chain(texts).collect())
}

/// Keeps a spreadsheet from running a cell as a formula, also one that splits lines at semicolons.
/// `explorer/web/read/csv.js` has the same rule.
fn text(cell: &str) -> String {
    const SIGNS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
    let is_skipped = |sign: char| sign.is_whitespace() || matches!(sign, '"' | '\u{200c}' | '\u{200d}');
    let is_formula = |part: &str| part.trim_start_matches(is_skipped).starts_with(SIGNS);
    let quote = |part: &str| if is_formula(part) { format!("'{part}") } else { part.to_owned() };
    escape(cell).split_inclusive([';', ',']).map(quote).collect()
}
