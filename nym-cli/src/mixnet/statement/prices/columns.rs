//! Finds the header of a price table, and its columns of dates and prices.

use nym_files::quote;

use super::coin::Label;
use super::currency::{code, is_coin, named_in, serves_as};
use super::{Options, number_in, price_of};
use crate::table::dates::Stamp;
use crate::table::lines::Line;
use crate::table::{DecimalMark, Fault, words};

/// Rows that may precede the first price: titles, the header and units.
const MAX_HEAD_ROWS: usize = 30;
/// Rows from which the meaning of unnamed columns is inferred.
const SAMPLE_ROWS: usize = 400;
const TIMES: [&str; 5] = ["date", "time", "unix", "snapped", "datum"];
/// Parts of the names of columns that hold no day's price.
const OTHER_FIGURES: [&str; 13] =
    ["open", "high", "low", "vol", "cap", "supply", "change", "percent", "total", "prev", "hash", "amount", "return"];
const CLOSES: [&str; 6] = ["clos", "last", "schluss", "cierre", "clôture", "fechamento"];
const PRICES: [&str; 7] = ["price", "kurs", "preis", "prix", "precio", "preço", "prezzo"];
const VALUES: [&str; 5] = ["rate", "value", "average", "avg", "vwap"];
const SCALES: [&str; 7] = ["cent", "cents", "sats", "satoshi", "satoshis", "micro", "milli"];
/// The columns of the open, high, low and close in exchanges' files without a header: Binance, Kraken and Bybit; KuCoin
/// and Bitfinex; Coinbase; Gate.
const CANDLES: [[usize; 4]; 4] = [[1, 2, 3, 4], [1, 3, 4, 2], [3, 2, 1, 4], [5, 3, 4, 2]];
/// Binance's files have so many columns, and the closing time in the seventh.
const BINANCE_COLUMNS: usize = 12;

pub(super) struct Columns<'a> {
    pub(super) header: Option<&'a Line>,
    /// The rows above the first price.
    pub(super) head: &'a [Line],
    pub(super) date: usize,
    pub(super) moment: Moment,
    pub(super) price: usize,
    pub(super) is_close: bool,
    /// Whether a row has an opening price, and so covers a period.
    pub(super) is_candle: bool,
    pub(super) closing_time: Option<usize>,
    /// The other columns, whose rows may name a coin or a currency.
    pub(super) labels: Vec<(usize, Label)>,
    /// Whether the price is followed by a column that is known neither as a figure nor as a time.
    pub(super) has_note_after_price: bool,
}

/// What a column of times means, in the order of preference. A spreadsheet rounds a closing time into the next day.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Moment {
    Opening,
    Plain,
    Closing,
    /// Of the high, the low, or the file's last update.
    Other,
}

/// What a column of prices holds, in the order of preference.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Close,
    AdjustedClose,
    Price,
    Currency,
    Value,
}

impl<'a> Columns<'a> {
    pub(super) fn find(rows: &'a [Line], options: &Options, token: &str) -> Result<Self, Fault> {
        let start = |test: fn(&Line) -> bool| rows.iter().take(MAX_HEAD_ROWS).position(test);
        let start = start(has_date_and_number).or_else(|| start(|line| line.cells().any(starts_with_digit)));
        let (head, body) = rows.split_at(start.unwrap_or(rows.len().min(MAX_HEAD_ROWS)));
        let best_rank = |line: &Line| line.cells().filter_map(|cell| rank(cell, token)).min();
        let header = (head.iter().rev())
            .filter(|line| line.filled().any(|index| index > 0) && line.cells().all(|cell| Stamp::read(cell).is_err()))
            .min_by_key(|line| (best_rank(line).is_none(), line.filled().count() < 2, best_rank(line)));
        let first = body.first().or(header).or(rows.first()).ok_or((1, "the file has no rows".to_owned()))?;
        let line = header.unwrap_or(first).number;
        if first.cells().count() < 2 && header.is_none() {
            return Err((line, "it has one column: write dates and prices below a header like date,EUR".into()));
        }
        let name = |index: usize| header.map_or("", |header| header.cell(index));
        let width = header.unwrap_or(first).filled().last().map_or(0, |last| last + 1);

        let stamp = |index: usize| Stamp::read(first.cell(index)).ok();
        let times = (0..width).filter(|index| is_time(name(*index)) || is_written_date(first.cell(*index)));
        let preference = |index: &usize| {
            let stamp = stamp(*index);
            (moment(name(*index)), stamp.is_none(), stamp.is_none_or(|stamp| stamp.is_number))
        };
        let date = times.clone().min_by_key(preference).unwrap_or(0);
        let others = Vec::from_iter((0..width).filter(|index| *index != date));

        let candle = if header.is_none() && date == 0 { candle_close(body) } else { None };
        let price = match (&options.price_column, header) {
            (Some(wanted), _) => chosen(wanted, &others, name),
            (None, Some(header)) => named(header, &others, body, options.currency, token),
            (None, None) => candle.or(others.first().copied().filter(|_| others.len() == 1)).ok_or_else(|| {
                "without a header, it is unclear which column has the price: pass its number with --price-column. A \
                 price with a decimal comma needs quotes or semicolons"
                    .to_owned()
            }),
        };
        let price = price.map_err(|reason| (line, reason))?;
        check_unit(name(price), token).map_err(|reason| (line, reason))?;

        let is_unix_candle = candle.is_some() && stamp(date).is_some_and(|stamp| stamp.is_number);
        let next = name(price + 1);
        let is_figure = is_other_figure(next) || rank(next, token).is_some() || named_in(next, token).is_some();
        let closing_time = times.clone().find(|index| moment(name(*index)) == Moment::Closing);
        Ok(Self {
            header,
            head,
            date,
            moment: if is_unix_candle { Moment::Opening } else { moment(name(date)) },
            price,
            is_close: candle == Some(price) || rank(name(price), token).is_some_and(|rank| rank < Rank::Price),
            is_candle: candle.is_some() || others.iter().any(|index| letters(name(*index)).contains("open")),
            closing_time: closing_time.or((is_unix_candle && width == BINANCE_COLUMNS).then_some(6)),
            labels: others
                .iter()
                .filter(|index| **index != price)
                .map(|index| (*index, Label::of(name(*index))))
                .collect(),
            has_note_after_price: !next.is_empty() && !is_figure && !is_time(next),
        })
    }

    /// The price column's header, or else its number.
    pub(super) fn name(&self) -> String {
        let name = self.header.map(|header| header.cell(self.price)).filter(|name| !name.is_empty());
        name.map_or_else(|| (self.price + 1).to_string(), str::to_owned)
    }
}

/// The column that `--price-column` gives by its name or its number.
fn chosen<'a>(wanted: &str, columns: &[usize], name: impl Fn(usize) -> &'a str) -> Result<usize, String> {
    let is_wanted = |index: &usize| name(*index).eq_ignore_ascii_case(wanted) || wanted.parse() == Ok(index + 1);
    match columns.iter().copied().filter(is_wanted).collect::<Vec<_>>()[..] {
        [index] => Ok(index),
        [] => {
            Err(format!("no column beside the date has the name or number {}: correct --price-column", quote(wanted)))
        }
        _ => Err(format!("several columns are called {}: give --price-column a number", quote(wanted))),
    }
}

fn named(header: &Line, columns: &[usize], body: &[Line], wanted: Option<&str>, token: &str) -> Result<usize, String> {
    let fits =
        |index: usize| named_in(header.cell(index), token).zip(wanted).map(|(has, wanted)| serves_as(has, wanted));
    let is_empty = |index: usize| body.iter().all(|line| line.cell(index).is_empty());
    let key = |index: usize| Some((is_empty(index), fits(index) == Some(false), rank(header.cell(index), token)?));
    let mut ranked = Vec::from_iter(columns.iter().filter_map(|index| Some((key(*index)?, *index))));
    ranked.sort_unstable();
    let Some(((best, index), rest)) = ranked.split_first() else {
        // The only other column may have a name in any language.
        return match columns {
            [index] if !is_other_figure(header.cell(*index)) => Ok(*index),
            _ => Err("no column is called close or price: pass --price-column, or use a header like date,EUR".into()),
        };
    };
    // Beside `Close`, a column `EUR` may be the converted price or the exchange rate.
    let is_rival = |(key, other): &&(_, usize)| key == best || (fits(*index).is_none() && fits(*other) == Some(true));
    // Beside `NYM`, a column `BTC` may be that coin's own price.
    let is_token = |other: &&usize| header.cell(**other).eq_ignore_ascii_case(token) && !is_empty(**other);
    let rival = rest.iter().find(is_rival).map(|(_, other)| other).or_else(|| columns.iter().find(is_token));
    let Some(other) = rival else {
        // Beside `Rate USD` and `Rate EUR`, a column `Rate` is in one of those currencies.
        let currencies = ranked.iter().filter_map(|(_, other)| named_in(header.cell(*other), token));
        let currencies = Vec::from_iter(currencies.filter(|code| !is_coin(code)));
        return match wanted.filter(|_| fits(*index).is_none() && !currencies.is_empty()) {
            Some(wanted) => Err(format!(
                "the table has prices in {}, and nothing is converted: if {} is in {wanted}, choose it with --price-column",
                currencies.join(", "),
                quote(header.cell(*index))
            )),
            None => Ok(*index),
        };
    };
    let [one, other] = [index, other].map(|index| quote(header.cell(*index)));
    Err(format!("both {one} and {other} could be the price: choose one with --price-column"))
}

/// The close in the order of columns with which most rows have their open and close between their low and high.
fn candle_close(body: &[Line]) -> Option<usize> {
    let sample = &body[..body.len().min(SAMPLE_ROWS)];
    let fitting = |layout: &[usize; 4]| {
        let is_candle = |line: &&Line| {
            let prices = layout.map(|index| price_of(line.cell(index), Some(DecimalMark::Point)).ok().flatten());
            let [Some(open), Some(high), Some(low), Some(close)] = prices else { return false };
            low <= open.min(close) && open.max(close) <= high
        };
        sample.iter().filter(is_candle).count()
    };
    let (count, layout) =
        CANDLES.iter().rev().map(|layout| (fitting(layout), layout)).max_by_key(|(count, _)| *count)?;
    (count * 2 > sample.len()).then_some(layout[3])
}

/// Refuses `NYM per USD`, `Price in cents` and `USD per uNYM`.
fn check_unit(name: &str, token: &str) -> Result<(), String> {
    let words = words(name);
    let is_scale = |word: &String| {
        SCALES.contains(&word.as_str()) || word.strip_prefix('u').is_some_and(|rest| rest.eq_ignore_ascii_case(token))
    };
    let is_inverse = |pair: &[String]| pair[0] == "per" && (code(&pair[1]).is_some() || starts_with_digit(&pair[1]));
    if name.contains('¢') || words.iter().any(is_scale) || words.windows(2).any(is_inverse) {
        return Err(format!(
            "the column {} is not the price of one {token} in a whole currency: convert it",
            quote(name)
        ));
    }
    Ok(())
}

fn rank(name: &str, token: &str) -> Option<Rank> {
    let letters = letters(name);
    let has = |parts: &[&str]| parts.iter().any(|part| letters.contains(part));
    let is_pair = || words(name).iter().all(|word| word.eq_ignore_ascii_case(token) || named_in(word, token).is_some());
    if is_other_figure(name) || is_time(name) {
        None
    } else if has(&CLOSES) {
        // Yahoo's page explains its `Close` with the words "adjusted for splits".
        let is_adjusted = letters.starts_with("adj") || letters.ends_with("adj") || letters.ends_with("adjusted");
        Some(if is_adjusted { Rank::AdjustedClose } else { Rank::Close })
    } else if has(&PRICES) {
        Some(Rank::Price)
    } else if named_in(name, token).is_some() && is_pair() {
        Some(Rank::Currency)
    } else {
        has(&VALUES).then_some(Rank::Value)
    }
}

fn is_other_figure(name: &str) -> bool {
    name.contains('%') || OTHER_FIGURES.iter().any(|part| letters(name).contains(part))
}

fn is_time(name: &str) -> bool {
    let letters = letters(name);
    TIMES.iter().any(|part| letters.contains(part)) || ["day", "t", "ts"].contains(&letters.as_str())
}

fn moment(name: &str) -> Moment {
    let letters = letters(name);
    let has = |parts: &[&str]| parts.iter().any(|part| letters.contains(part));
    if has(&["high", "low", "updat", "export"]) {
        Moment::Other
    } else if has(&["open", "start", "begin"]) {
        Moment::Opening
    } else if has(&["clos", "end"]) && !has(&["calendar"]) {
        Moment::Closing
    } else {
        Moment::Plain
    }
}

/// A name in lower case without its separators, so that `timeOpen`, `TIMEOPEN` and `time_open` are the same.
fn letters(name: &str) -> String {
    words(name).concat()
}

fn has_date_and_number(line: &Line) -> bool {
    let is_number = |cell: &str| number_in(cell).is_some() && !is_written_date(cell);
    let has_number = |date: usize| line.cells().enumerate().any(|(index, cell)| index != date && is_number(cell));
    line.cells().position(|cell| Stamp::read(cell).is_ok()).is_some_and(has_number)
}

fn is_written_date(cell: &str) -> bool {
    Stamp::read(cell).is_ok_and(|stamp| !stamp.is_number)
}

fn starts_with_digit(cell: &str) -> bool {
    cell.starts_with(char::is_numeric)
}
