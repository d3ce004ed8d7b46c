//! Refuses a price table that names another coin than the token as what has the prices.

use std::path::Path;

use nym_files::quote;

use super::currency::{code, codes_in, is_coin, named_in, pair_of, serves_as};
use crate::table::words;

const COINS: [&str; 10] =
    ["symbol", "pair", "ticker", "instrument", "product", "coin", "asset", "token", "base", "slug"];
const CURRENCIES: [&str; 3] = ["currency", "quote", "unit"];
/// Words that may stand before a currency as a coin's symbol does, as in `CLOSE/USD`.
const FIGURES: [&str; 7] = ["PRICE", "CLOSE", "LAST", "RATE", "VALUE", "KURS", "AVG"];

/// What the texts in a column beside the price mean.
#[derive(Clone, Copy)]
pub(super) enum Label {
    /// What has the price, or a pair.
    Coin,
    /// A pair, or the name of an exchange.
    Market,
    /// The currency. Some services put the coin there.
    Currency,
    Other,
}

impl Label {
    pub(super) fn of(header: &str) -> Self {
        let words = words(header);
        match words.iter().map(String::as_str).rfind(|word| !["name", "id"].contains(word)) {
            _ if words.iter().any(|word| word.starts_with("vol")) => Self::Other,
            Some(_) if words[0] == "quote" => Self::Currency,
            None if words == ["name"] => Self::Coin,
            Some(word) if COINS.contains(&word) => Self::Coin,
            Some("market") => Self::Market,
            Some(word) if CURRENCIES.contains(&word) => Self::Currency,
            _ => Self::Other,
        }
    }

    pub(super) fn check(self, cell: &str, token: &str) -> Result<(), String> {
        let is_other = match self {
            _ if !cell.contains(char::is_alphabetic) => false,
            _ if mentions(cell, token) => is_inverse(cell, token),
            Self::Coin => code(cell).is_none_or(is_coin),
            Self::Market => code(cell).is_none() && named_in(cell, token).is_some(),
            Self::Currency => code(cell).is_none() && (is_symbol(cell) || is_pair(cell)),
            Self::Other => is_pair(cell),
        };
        if is_other { Err(refusal(cell, token)) } else { Ok(()) }
    }
}

/// Refuses a price column's heading like `BTC/USDT`, `ETH price (USD)`, `USD/EUR` or `USD/NYM`.
pub(super) fn check_heading(heading: &str, token: &str) -> Result<(), String> {
    let codes = codes_in(heading, token);
    let has_two = codes.windows(2).any(|two| !serves_as(two[0], two[1]) && !serves_as(two[1], two[0]));
    let has_pair = heading.split([' ', '(', ')', ':']).any(is_pair);
    let is_other = if mentions(heading, token) { is_inverse(heading, token) } else { has_two || has_pair };
    if is_other { Err(refusal(heading, token)) } else { Ok(()) }
}

/// Refuses a name like `btc-usd-max.csv` or `ETHUSDT-1d.csv`: such files name their coin nowhere else.
pub(super) fn check_file_name(path: &Path, column: &str, token: &str) -> Result<(), String> {
    let name = path.file_stem().unwrap_or_default().to_string_lossy();
    let words = words(&name);
    let has_pair = words.iter().any(|word| pair_of(word).is_some())
        || words.windows(2).any(|two| {
            is_coin(&two[0]) && code(&two[1]).is_some_and(|second| !serves_as(&two[0].to_uppercase(), second))
        });
    if has_pair && !mentions(&name, token) && !mentions(column, token) { Err(refusal(&name, token)) } else { Ok(()) }
}

fn refusal(text: &str, token: &str) -> String {
    format!(
        "{} names the price of something else than {token}: use only {token}'s prices, since nothing is converted",
        quote(text)
    )
}

fn mentions(text: &str, token: &str) -> bool {
    text.to_uppercase().contains(&token.to_uppercase())
}

/// Like `USD/NYM`. With a hyphen, some exchanges do write the currency first.
fn is_inverse(text: &str, token: &str) -> bool {
    text.split_once('/')
        .is_some_and(|(first, second)| is_symbol(first.trim()) && second.trim().eq_ignore_ascii_case(token))
}

/// Like `DOGE/USD` or `BTCUSDT`.
fn is_pair(text: &str) -> bool {
    match text.split_once(['/', '-', '_']) {
        Some((coin, currency)) => is_symbol(coin) && code(currency).is_some(),
        None => pair_of(text).is_some(),
    }
}

fn is_symbol(text: &str) -> bool {
    (3..=5).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_uppercase()) && !FIGURES.contains(&text)
}
