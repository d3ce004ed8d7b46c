//! A table of daily prices, as a price service or an exchange exports it or a spreadsheet saves it.

mod coin;
mod columns;
mod currency;
#[cfg(test)]
mod tests;

use std::collections::btree_map::{BTreeMap, Entry};
use std::path::{Path, PathBuf};

use clap::Args;
use cosmwasm_std::Uint128;
use nym_files::{AmountError, Kind, failed, format_date, quote};
use nym_history::export::{DAY, Valuation, day_of};

use self::coin::{Label, check_file_name, check_heading};
use self::columns::{Columns, Moment};
use self::currency::{Evidence, code, parse_currency};
use crate::CliError;
use crate::table::dates::{DateOrder, Stamp, date_order};
use crate::table::decimal::{Marks, check_split, scaled};
use crate::table::lines::{Line, Lines};
use crate::table::{DecimalMark, Fault, MAX_ROWS, is_total};

/// Enough for the digits with which programs print a floating-point number.
const DECIMALS: u32 = 24;
/// What programs write for a missing number, beside spreadsheets' errors.
const MISSING: [&str; 11] = ["", "null", "nan", "na", "n/a", "none", "nil", "-", "--", "–", "—"];

#[derive(Debug, Default, Args)]
#[group(id = "price_options")]
pub(super) struct Options {
    /// Add values in a currency, from a table of daily prices: the CSV export of a price service or an exchange, or
    /// your own with a header like `date,EUR`
    #[arg(long, value_name = "FILE")]
    prices: Option<PathBuf>,
    /// The currency of those prices, if the file does not name it
    #[arg(long, value_name = "CODE", value_parser = parse_currency, requires = "prices")]
    currency: Option<&'static str>,
    /// The name or the number of the column of prices [default: the close, or else the price]
    #[arg(long, value_name = "COLUMN", requires = "prices")]
    price_column: Option<String>,
    /// The order of that table's dates, for dates like 01/02/2027 that can be read in two ways
    #[arg(long, value_enum, value_name = "ORDER", requires = "prices")]
    date_order: Option<DateOrder>,
    /// Its decimal mark, for prices like 1,234 that can be read in two ways
    #[arg(long, value_enum, value_name = "MARK", requires = "prices")]
    decimal_mark: Option<DecimalMark>,
}

#[derive(Debug)]
pub(super) struct Prices {
    pub(super) currency: &'static str,
    /// The header of the column that was read, or else its number.
    pub(super) column: String,
    /// The price of a whole token, by UTC day.
    by_day: BTreeMap<i64, u128>,
}

/// A row that has a price.
struct Quotation {
    line: u64,
    price: u128,
}

impl Options {
    /// `token` is the name of what has the prices.
    pub(super) fn read(&self, token: &str) -> Result<Option<Prices>, CliError> {
        let Some(path) = &self.prices else { return Ok(None) };
        let text = Kind::Table.read_text(path).map_err(failed("read", path))?;
        let prices = Prices::parse(&text, self, token);
        prices.map(Some).map_err(|(line, reason)| CliError::Row { path: path.clone(), line, reason })
    }
}

impl Prices {
    pub(super) fn parse(text: &str, options: &Options, token: &str) -> Result<Self, Fault> {
        if ["[[", "[{", "[\n", "{", "<"].iter().any(|start| text.trim_start().starts_with(start)) {
            return Err((1, "this is JSON or a web page: download the prices as CSV".into()));
        }
        let lines = Lines::new(text)?;
        let rows = lines.rows().take(MAX_ROWS + 1).collect::<Result<Vec<_>, _>>()?;
        if let Some(line) = rows.get(MAX_ROWS) {
            return Err((line.number, format!("the table has more than {MAX_ROWS} rows: download daily prices")));
        }
        let columns = Columns::find(&rows, options, token)?;
        let dated = dated_rows(&rows, &columns, lines.separator)?;
        let column = Vec::from_iter(dated.iter().map(|(line, stamp)| (line.number, line.cell(columns.date), *stamp)));
        let order = date_order(&column, options.date_order)?;
        check_period(&dated, &columns, order)?;

        let numbers = dated.iter().filter_map(|(line, _)| number_in(line.cell(columns.price)));
        let marks = Marks::of(options.decimal_mark, numbers.map(|(number, _)| number));
        let mut by_time = BTreeMap::<i64, Quotation>::new();
        for (line, stamp) in &dated {
            let cell = line.cell(columns.price);
            let wrong = |reason| (line.number, format!("the price {} cannot be used: {reason}", quote(cell)));
            if lines.separator == ',' && columns.has_note_after_price {
                check_split(cell, line.cell(columns.price + 1), options.decimal_mark).map_err(wrong)?;
            }
            let mark = marks.for_number(cell);
            let (Some(price), Some(time)) = (price_of(cell, mark).map_err(wrong)?, stamp.time(order)) else { continue };
            // A period that ends at midnight belongs to the day before.
            let time = time - i64::from(columns.moment == Moment::Closing && stamp.clock.is_some());
            let earlier = by_time.entry(time).or_insert(Quotation { line: line.number, price });
            if earlier.price != price {
                let (day, earlier) = (format_date(time), earlier.line);
                let advice = "keep the rows of one coin and one source";
                return Err((line.number, format!("{day} has a price already, in line {earlier}: {advice}")));
            }
        }
        let currency = currency(&dated, &columns, options, token)?;
        Ok(Self { currency, column: columns.name(), by_day: by_day(&by_time, &columns) })
    }

    /// What base units were worth at a time, without their sign, rounded down to as many decimals as the token has.
    pub(super) fn value(&self, amount: i128, time: i64) -> Option<i128> {
        let price = *self.by_day.get(&day_of(time))?;
        let value = Uint128::new(amount.unsigned_abs()).checked_multiply_ratio(price, 10_u128.pow(DECIMALS)).ok()?;
        value.u128().try_into().ok()
    }
}

impl Valuation for Prices {
    fn currency(&self) -> &str {
        self.currency
    }

    fn worth(&self, amount: i128, time: i64) -> Option<i128> {
        self.value(amount, time)
    }
}

/// The rows with their dates. Units below the header, totals, notes and a repeated header are skipped.
fn dated_rows<'a>(rows: &'a [Line], columns: &Columns<'_>, separator: char) -> Result<Vec<(&'a Line, Stamp)>, Fault> {
    let (header, mut dated) = (columns.header, Vec::new());
    let width =
        header.or(rows.get(columns.head.len())).and_then(|line| line.filled().last()).map_or(0, |last| last + 1);
    for (index, line) in rows.iter().enumerate() {
        let (date, price) = (line.cell(columns.date), line.cell(columns.price));
        let is_in_head = index < columns.head.len();
        let is_text = !date.starts_with(char::is_numeric) && Stamp::read(date).is_err();
        let is_title = is_in_head && header.map_or(is_text, |header| line.number <= header.number);
        let is_note = is_text && (price.is_empty() || (is_in_head && number_in(price).is_none()));
        let is_header = || header.is_some_and(|header| header.cells().eq(line.cells()));
        let is_totals = line.cells().take(if is_text { usize::MAX } else { 1 }).any(is_total);
        if is_title || is_totals || is_note || is_header() {
            continue;
        }
        let fault = |reason: String| (line.number, reason);
        let stamp =
            Stamp::read(date).map_err(|advice| fault(format!("the date {} cannot be used: {advice}", quote(date))))?;
        if separator == ','
            && let Some(extra) = line.cells().skip(width).find(|cell| cell.starts_with(char::is_numeric))
        {
            let advice = "write a decimal point, or put numbers that have a comma in quotes";
            return Err(fault(format!("the number {} has no column: {advice}", quote(extra))));
        }
        if line.cells().any(|cell| cell.lines().skip(1).any(|rest| rest.contains(separator))) {
            return Err(fault("a quote (\") opens here and swallows the next rows: close or delete it".into()));
        }
        dated.push((line, stamp));
    }
    Ok(dated)
}

/// Refuses weekly and monthly candles, which have the date of their first day and the close of their last.
fn check_period(rows: &[(&Line, Stamp)], columns: &Columns<'_>, order: DateOrder) -> Result<(), Fault> {
    let days = |one: Stamp, other: Stamp| Some((one.time(order)? - other.time(order)?).abs() / DAY);
    let closing = |line: &Line| Stamp::read(line.cell(columns.closing_time?)).ok();
    let is_long = |(line, stamp): &&(&Line, Stamp)| closing(line).and_then(|end| days(*stamp, end)) > Some(1);
    let is_spaced = |least: i64, most: i64| {
        let is_step =
            |pair: &[(&Line, Stamp)]| days(pair[0].1, pair[1].1).is_some_and(|days| (least..=most).contains(&days));
        // The first or the last candle may be that of the running day.
        let steps = rows.windows(2).filter(|pair| is_step(pair)).count();
        steps >= 3 && steps + 2 >= rows.len()
    };
    let is_regular = columns.is_candle && columns.closing_time.is_none() && (is_spaced(7, 7) || is_spaced(28, 31));
    match rows.iter().find(is_long).or(rows.first().filter(|_| is_regular)) {
        Some((line, _)) => Err((line.number, "a row covers more than one day: download daily prices".into())),
        None => Ok(()),
    }
}

/// Of several prices on a day, the last close or else the first price counts, as it would in a daily table.
fn by_day(by_time: &BTreeMap<i64, Quotation>, columns: &Columns<'_>) -> BTreeMap<i64, u128> {
    let is_daily = by_time.keys().zip(by_time.keys().skip(1)).all(|(time, next)| next - time > DAY / 2);
    // Some exchanges begin their days at 16:00 UTC. Such a candle belongs to the day that has most of it.
    let is_late_hour = |time: &i64| time % 3600 == 0 && time % DAY > DAY / 2;
    let is_opening = match columns.moment {
        Moment::Plain => columns.is_candle && by_time.keys().all(is_late_hour),
        moment => moment == Moment::Opening,
    };
    let shift = if is_daily && columns.is_close && is_opening { DAY / 2 } else { 0 };
    let mut days = BTreeMap::new();
    for (time, Quotation { price, .. }) in by_time {
        match days.entry(day_of(time + shift)) {
            Entry::Occupied(_) if !columns.is_close => {}
            day => *day.or_default() = *price,
        }
    }
    days
}

fn currency(
    rows: &[(&Line, Stamp)],
    columns: &Columns<'_>,
    options: &Options,
    token: &str,
) -> Result<&'static str, Fault> {
    let mut evidence = Evidence::new(token);
    for line in columns.head.iter().filter(|line| columns.header.is_some_and(|header| header.number <= line.number)) {
        check_heading(line.cell(columns.price), token).map_err(|reason| (line.number, reason))?;
        evidence.add(line.number, line.cell(columns.price))?;
    }
    for (line, _) in rows {
        evidence.add(line.number, number_in(line.cell(columns.price)).map_or("", |(_, sign)| sign))?;
        for (index, label) in &columns.labels {
            let cell = line.cell(*index);
            label.check(cell, token).map_err(|reason| (line.number, reason))?;
            if matches!(label, Label::Coin | Label::Market | Label::Currency) {
                evidence.add_market(line.number, cell)?;
            }
        }
    }
    let line = columns.header.or(rows.first().map(|(line, _)| *line)).map_or(1, |line| line.number);
    let path = options.prices.as_deref().unwrap_or(Path::new(""));
    check_file_name(path, &columns.name(), token).map_err(|reason| (line, reason))?;
    evidence.decide(options.currency, path, (line, &columns.name()))
}

/// `None` for a missing price and for zero, which services write before a coin is traded.
fn price_of(cell: &str, mark: Option<DecimalMark>) -> Result<Option<u128>, String> {
    if cell.starts_with('#') || MISSING.iter().any(|word| cell.eq_ignore_ascii_case(word)) {
        return Ok(None);
    }
    let not_a_number = || "write a number like 0.0412, or leave the cell empty".to_owned();
    let (number, _) = number_in(cell).ok_or_else(not_a_number)?;
    if number.matches('.').count() > 1 && !number.contains(',') {
        return Err("a spreadsheet has taken its decimal point for thousands: use the file as it was downloaded".into());
    }
    match scaled(number, DECIMALS, mark) {
        Ok(price) => Ok(Some(price).filter(|price| *price > 0)),
        Err(error @ AmountError::Ambiguous { .. }) => Err(format!("{error}, or pass --decimal-mark")),
        Err(error @ (AmountError::Negative | AmountError::TooLarge)) => Err(error.to_string()),
        Err(_) => Err(not_a_number()),
    }
}

/// Splits `$0.04`, `0,04 €` or `0.04 USD` into the number and the currency's sign or code, which may be empty.
fn number_in(cell: &str) -> Option<(&str, &str)> {
    let cell = cell.trim_start_matches('\'');
    let start = cell.find(|letter: char| letter.is_ascii_digit() || ".,-−".contains(letter))?;
    let end = cell.rfind(|letter: char| letter.is_ascii_digit())? + 1;
    let sign = match (cell[..start].trim(), cell[end..].trim()) {
        ("", sign) | (sign, "") => sign,
        _ => return None,
    };
    let is_symbol = |letter: char| letter == '$' || !(letter.is_ascii() || letter.is_alphanumeric() || letter == '¢');
    let is_sign = sign.chars().all(is_symbol) || code(sign).is_some();
    is_sign.then_some((cell.get(start..end)?, sign))
}
