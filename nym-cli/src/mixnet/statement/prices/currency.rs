//! The currency of a price table.

use std::collections::BTreeMap;
use std::path::Path;

use nym_files::quote;

use crate::table::{Fault, words};

/// ISO 4217, without its units of account, and with the codes that it has withdrawn since 2021. The last four are in use beside it.
const FIAT: &str = "AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BOB BRL BSD BTN BWP BYN BZD \
    CAD CDF CHF CLF CLP CNH CNY COP CRC CUC CUP CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GNF \
    GTQ GYD HKD HNL HRK HTG HUF IDR ILS INR IQD IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD \
    LSL LYD MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MXN MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PEN PGK PHP PKR PLN \
    PYG QAR RON RSD RUB RWF SAR SBD SCR SDG SEK SGD SHP SLE SLL SOS SRD SSP STN SVC SYP SZL THB TJS TMT TND TOP TRY TTD \
    TWD TZS UAH UGX USD UYU UZS VED VES VND VUV WST XAF XAG XAU XCD XCG XDR XOF XPD XPF XPT YER ZAR ZMW ZWG ZWL \
    NIS NTD RMB VEF";
/// The coins in which price services and exchanges quote others.
const COINS: &str =
    "ADA BCH BNB BTC BUSD DAI DOT EOS ETH EURC FDUSD LTC SOL TRX TUSD USDC USDT XBT XLM XMR XRP YFI ZEC";
/// Codes that are more likely words, as in `nym-all.csv` or `Price (all markets)`.
const ALSO_WORDS: [&str; 2] = ["ALL", "TOP"];
/// A dollar or yen sign belongs to several currencies.
const SIGNS: [(&str, &str); 5] = [("€", "EUR"), ("£", "GBP"), ("US$", "USD"), ("₹", "INR"), ("₩", "KRW")];

/// What a table has said about its currency.
pub(super) struct Evidence<'a> {
    /// The token that has the price.
    token: &'a str,
    first: Option<(u64, &'static str)>,
    dollar_line: Option<u64>,
    /// The coins that stand alone in a column of currencies. Each may also be what has the price.
    coins: BTreeMap<&'static str, u64>,
}

/// Reads the value of `--currency`.
pub(super) fn parse_currency(text: &str) -> Result<&'static str, &'static str> {
    code(text).ok_or("write a currency's code, like EUR or USD")
}

/// A code or a sign, and nothing else.
pub(super) fn code(text: &str) -> Option<&'static str> {
    let sign = SIGNS.into_iter().find(|(sign, _)| *sign == text).map(|(_, code)| code);
    sign.or_else(|| FIAT.split(' ').chain(COINS.split(' ')).find(|code| code.eq_ignore_ascii_case(text)))
}

pub(super) fn is_coin(text: &str) -> bool {
    COINS.split(' ').any(|coin| coin.eq_ignore_ascii_case(text))
}

/// The currency of a known coin's pair in one word, like `BTCUSDT`.
pub(super) fn pair_of(word: &str) -> Option<&'static str> {
    COINS.split(' ').filter_map(|coin| after(word, coin)).find_map(code)
}

/// The currencies that a text names by their codes, in its order.
pub(super) fn codes_in(text: &str, token: &str) -> Vec<&'static str> {
    let in_word = |word: &String| {
        let suffix = || [token, "price", "close"].into_iter().filter_map(|prefix| after(word, prefix)).find_map(code);
        code(word).or_else(suffix).or_else(|| pair_of(word))
    };
    let is_meant = |code: &&str| !ALSO_WORDS.contains(code) || text.contains(code) || text.len() == code.len();
    words(text).iter().filter_map(in_word).filter(is_meant).collect()
}

/// The currency in `Close (USD)`, `price_eur` or `Kurs €`, or the second one in `NYM/USDT` or `NYMUSDT`.
pub(super) fn named_in(text: &str, token: &str) -> Option<&'static str> {
    let sign = || SIGNS.into_iter().find(|(sign, _)| text.contains(sign)).map(|(_, code)| code);
    codes_in(text, token).pop().or_else(sign)
}

/// Whether prices in the first currency can be given in the second, as those in USDT can in USD.
pub(super) fn serves_as(stated: &str, wanted: &str) -> bool {
    stated == wanted || (stated.len() > 3 && stated.contains(wanted) && matches!(wanted, "USD" | "EUR"))
}

impl<'a> Evidence<'a> {
    pub(super) fn new(token: &'a str) -> Self {
        Self { token, first: None, dollar_line: None, coins: BTreeMap::new() }
    }

    /// Takes a heading of the price column, or what stands beside a price's number.
    pub(super) fn add(&mut self, line: u64, text: &str) -> Result<(), Fault> {
        let Some(code) = named_in(text, self.token) else {
            self.dollar_line = self.dollar_line.or(text.contains('$').then_some(line));
            return Ok(());
        };
        match *self.first.get_or_insert((line, code)) {
            (earlier, other) if other != code => {
                Err((line, format!("this is in {code}, but line {earlier} is in {other}: keep one currency")))
            }
            _ => Ok(()),
        }
    }

    /// Takes a cell of a column like `symbol` or `currency`.
    pub(super) fn add_market(&mut self, line: u64, cell: &str) -> Result<(), Fault> {
        let Some(coin) = code(cell).filter(|code| is_coin(code)) else { return self.add(line, cell) };
        self.coins.entry(coin).or_insert(line);
        Ok(())
    }

    /// The option must agree with the content. The file's name counts only if both are silent.
    pub(super) fn decide(
        self,
        given: Option<&'static str>,
        path: &Path,
        (line, column): (u64, &str),
    ) -> Result<&'static str, Fault> {
        let currency = match (self.first, given) {
            (Some((line, stated)), Some(given)) if !serves_as(stated, given) => {
                return Err((
                    line,
                    format!("the prices are in {stated}, but --currency is {given}: they are not converted"),
                ));
            }
            (stated, given) => given.or(stated.map(|(_, code)| code)).or_else(|| self.in_name(path)),
        };
        let advice = "pass --currency, or name it in a header like date,EUR";
        let currency =
            currency.ok_or_else(|| (line, format!("the column {} names no currency: {advice}", quote(column))))?;
        if let Some((coin, line)) = self.coins.iter().find(|(coin, _)| !serves_as(coin, currency)) {
            return Err((
                *line,
                format!("this is a price of {coin} or in {coin}, and not that of {} in {currency}", self.token),
            ));
        }
        match self.dollar_line {
            Some(line) if currency != "USD" && SIGNS.iter().any(|(_, code)| *code == currency) => {
                Err((line, format!("the prices have a dollar sign, so they are not in {currency}")))
            }
            _ => Ok(currency),
        }
    }

    /// Services put the pair into it: `nym-usd-max.csv`, `NYM-EUR.csv`, `NYMUSDT-1d-2027-01.csv`.
    fn in_name(&self, path: &Path) -> Option<&'static str> {
        let words = words(path.file_stem()?.to_str()?);
        let quoted = |(index, word): (usize, &String)| match after(word, self.token)? {
            "" => code(words.get(index + 1)?),
            rest => code(rest),
        };
        words.iter().enumerate().find_map(quoted).filter(|code| !ALSO_WORDS.contains(code))
    }
}

fn after<'a>(word: &'a str, prefix: &str) -> Option<&'a str> {
    word.split_at_checked(prefix.len()).filter(|(start, _)| start.eq_ignore_ascii_case(prefix)).map(|(_, rest)| rest)
}
