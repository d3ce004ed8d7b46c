//! Reads tables of a key and an amount, as spreadsheets, editors and scripts save them. A row is never dropped or
//! guessed at: what could be read in two ways is refused with its line.

mod columns;
pub(crate) mod dates;
pub(crate) mod decimal;
pub(crate) mod lines;
#[cfg(test)]
mod tests;

use std::path::Path;

use clap::ValueEnum;
use cosmwasm_std::{Coin, coin};
use nym_files::{AmountError, Kind, Notation, base_units, failed, quote, split_amount};
use nym_network::ChainDetails;

use self::columns::Columns;
pub(crate) use self::columns::words;
use self::decimal::Marks;
use self::lines::{Line, Lines};
use crate::CliError;

pub(crate) const MAX_ROWS: usize = 200_000;

/// What a kind of table holds.
pub(crate) struct Layout<'a> {
    /// Header of the key's column, which comes first in a table without a header.
    pub(crate) key: &'static str,
    /// Other words that name this column.
    pub(crate) synonyms: &'a [&'static str],
    /// Unit of an amount for which the table gives none.
    pub(crate) default_unit: Option<&'a str>,
    pub(crate) chain: &'a ChainDetails,
}

/// How to read `25.000` and `25,000`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum DecimalMark {
    /// 1,234.5
    Point,
    /// 1.234,5
    Comma,
}

impl DecimalMark {
    fn notation(self) -> Notation {
        match self {
            Self::Point => Notation::DecimalPoint,
            Self::Comma => Notation::DecimalComma,
        }
    }
}

pub(crate) struct Row<Key> {
    pub(crate) line: u64,
    pub(crate) key: Key,
    pub(crate) amount: Coin,
}

impl<Key> Row<Key> {
    pub(crate) fn error(&self, path: &Path, reason: String) -> CliError {
        CliError::Row { path: path.into(), line: self.line, reason }
    }
}

/// A line, and what is wrong with it.
pub(crate) type Fault = (u64, String);

/// Reads all rows; there is at least one.
pub(crate) fn read<Key>(
    path: &Path,
    layout: &Layout<'_>,
    mark: Option<DecimalMark>,
    key: &dyn Fn(&str) -> Result<Key, String>,
) -> Result<Vec<Row<Key>>, CliError> {
    let text = Kind::Table.read_text(path).map_err(failed("read", path))?;
    parse(&text, layout, mark, key).map_err(|(line, reason)| CliError::Row { path: path.into(), line, reason })
}

/// Whether a cell labels a row of totals.
pub(crate) fn is_total(cell: &str) -> bool {
    ["total", "sum"].iter().any(|word| cell.to_lowercase().starts_with(word))
}

fn parse<Key>(
    text: &str,
    layout: &Layout<'_>,
    mark: Option<DecimalMark>,
    key: &dyn Fn(&str) -> Result<Key, String>,
) -> Result<Vec<Row<Key>>, Fault> {
    let lines = Lines::new(text)?;
    let columns = Columns::find(&lines, layout)?;
    let rows = || lines.rows().skip(usize::from(columns.has_header));
    let is_key = |cell: &str| key(cell).is_ok();
    let holds_key = |text: &str| lines.cells(text).nth(columns.key).is_some_and(is_key);
    if let Some((line, _)) = lines.comments().find(|(_, text)| columns.key > 0 && holds_key(text)) {
        return Err((line, "it starts with #, so it may be a comment or a row: delete the line or the #".into()));
    }
    let number = |line: Line| Some(split_amount(line.cell(columns.amount)).ok()?.0.to_owned());
    let first = rows().next().and_then(Result::ok);
    let amounts = Amounts {
        layout,
        columns: &columns,
        marks: Marks::of(mark, rows().flatten().filter_map(number)),
        is_mark_given: mark.is_some(),
        base_unit_comment: lines.comments().find(|(_, text)| layout.mentions_base_unit(text)).map(|(line, _)| line),
    };
    let read_row = |line: &Line| {
        // Two stray quotes turn the rows between them into one cell.
        if line.cells().flat_map(|cell| cell.lines().skip(1)).any(holds_key) {
            return Err("a quote (\") opens here and swallows the next rows: close or delete it".to_owned());
        }
        let key = match line.cell(columns.key) {
            "" => return Err(format!("the {} is missing: fill it in or delete the row", layout.key)),
            cell if is_total(cell) => {
                return Err("this is a row of totals: delete it or start it with \"# \"".to_owned());
            }
            cell => key(cell)?,
        };
        columns.check_instructions(line, first.as_ref().unwrap_or(line))?;
        columns.check_surplus(line, is_key)?;
        if lines.separator == ',' {
            columns.check_split(line, mark, is_key)?;
        }
        Ok(Row { line: line.number, key, amount: amounts.read(line)? })
    };
    let mut read = Vec::new();
    for line in rows() {
        let line = line?;
        if read.len() == MAX_ROWS {
            return Err((line.number, format!("the table has more than {MAX_ROWS} rows: split it")));
        }
        read.push(read_row(&line).map_err(|reason| (line.number, reason))?);
    }
    if read.is_empty() {
        return Err((1, "the table has no rows below its header".into()));
    }
    Ok(read)
}

/// All that a table says about its amounts.
struct Amounts<'a> {
    layout: &'a Layout<'a>,
    columns: &'a Columns<'a>,
    marks: Marks,
    is_mark_given: bool,
    /// Line of a comment that names the base unit, such as a header behind a `#`.
    base_unit_comment: Option<u64>,
}

impl Amounts<'_> {
    fn read(&self, line: &Line) -> Result<Coin, String> {
        let cell = line.cell(self.columns.amount);
        if cell.is_empty() {
            return Err("the amount is missing".into());
        }
        let wrong = |error: AmountError| {
            let option = if matches!(error, AmountError::Ambiguous { .. }) { ", or pass --decimal-mark" } else { "" };
            format!("the amount {} cannot be used: {error}{option}", quote(cell))
        };
        let (number, own_unit) = split_amount(cell).map_err(wrong)?;
        let (denom, exponent) = self.layout.chain.unit(self.unit(line, own_unit)?);
        // An indivisible unit has no decimals, whatever the other rows have.
        let mark = self.marks.for_number(number).filter(|_| self.is_mark_given || exponent > 0);
        let units = match (base_units(number, exponent, Notation::Spreadsheet), mark) {
            (Err(AmountError::Ambiguous { .. }), Some(mark)) => base_units(number, exponent, mark.notation()),
            (Err(AmountError::TooPrecise { .. }), _) if !self.layout.is_unit(denom) => {
                let known = self.layout.units();
                return Err(format!("the unit {} is not {known}, so it takes only whole numbers", quote(denom)));
            }
            (units, _) => units,
        };
        Ok(coin(units.map_err(wrong)?, denom))
    }

    /// The unit may be in the amount's cell, in its own column and in the header. All of them must agree.
    fn unit<'a>(&'a self, line: &'a Line, own: Option<&'a str>) -> Result<&'a str, String> {
        let (columns, chain) = (self.columns, self.layout.chain);
        let beside = || Some(line.cell(columns.amount + 1)).filter(|cell| self.layout.resembles_unit(cell));
        let column = columns.unit.map(|index| line.cell(index)).or_else(beside).filter(|cell| !cell.is_empty());
        if let Some(cell) = column.filter(|cell| !is_denom(cell)) {
            return Err(format!("{} is not a unit: write {}", quote(cell), self.layout.units()));
        }
        let mut stated = [own, column, columns.header_unit.as_deref()].into_iter().flatten();
        match (stated.next(), self.layout.default_unit, self.base_unit_comment) {
            (Some(unit), ..) => match stated.find(|other| chain.unit(other) != chain.unit(unit)) {
                Some(other) => Err(format!("the amount has two units, {} and {}", quote(unit), quote(other))),
                None => Ok(unit),
            },
            (None, Some(unit), None) if columns.unit.is_none() => Ok(unit),
            (None, Some(unit), Some(comment)) => Err(format!(
                "an amount without a unit is in {unit}, but the comment in line {comment} names {}: add the unit",
                chain.mix_denom.base
            )),
            _ => Err(format!("the denom is missing: write {}", self.layout.units())),
        }
    }
}

/// The Cosmos SDK's form of a denom.
fn is_denom(text: &str) -> bool {
    (3..=128).contains(&text.len())
        && text.starts_with(|letter: char| letter.is_ascii_alphabetic())
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "/:._-".contains(letter))
}
