//! Amounts, converted exactly: nothing is rounded or guessed.

use crate::is_digits;

const THOUSANDS_SEPARATORS: [char; 8] = ['.', ',', ' ', '\u{a0}', '\u{2009}', '\u{202f}', '\'', '’'];

/// How a number is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Notation {
    /// Digits and at most one decimal point, as on a command line.
    Plain,
    /// A decimal point and optional thousands separators: `1,234.5`.
    DecimalPoint,
    /// A decimal comma and optional thousands separators: `1.234,5`.
    DecimalComma,
    /// Either decimal mark. A number whose value depends on the choice, like `25.000`, is refused.
    Spreadsheet,
}

/// Why a text is not an amount.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AmountError {
    /// It is not a number in the notation.
    #[error("write a number like 1500 or 1.5, without thousands separators")]
    NotANumber,
    /// It has a minus sign.
    #[error("it must not be negative")]
    Negative,
    /// It has an exponent, as spreadsheets write large numbers after rounding them.
    #[error("scientific notation may have lost digits: write the number in full")]
    Scientific,
    /// Its separator may mark thousands or decimals.
    #[error("it is ambiguous, the separator may mark thousands or decimals: write {grouped} or {decimal}")]
    Ambiguous {
        /// An unambiguous spelling of the larger value.
        grouped: String,
        /// An unambiguous spelling of the smaller value.
        decimal: String,
    },
    /// It includes a fraction of a base unit.
    #[error("write {}", if *decimals == 0 { "a whole number".into() } else { format!("at most {decimals} decimals") })]
    TooPrecise {
        /// The decimals that the unit has.
        decimals: u32,
    },
    /// It does not fit into 128 bits.
    #[error("it is too large")]
    TooLarge,
    /// What follows the number cannot be a denom.
    #[error("write a number and its unit, for instance 1.5nym or 1500000unym")]
    Unit,
}

/// Reads a whole percentage: `20` or `20%`.
///
/// # Errors
/// What to write instead.
pub fn percentage(text: &str) -> Result<u64, &'static str> {
    let percent = text.trim_end_matches([' ', '%']).parse().ok().filter(|percent| *percent <= 100);
    percent.ok_or("write a whole number from 0 to 100, for example 30 for 30%")
}

/// Separates a number from the unit after it, if there is one. [`base_units`] checks the number.
///
/// # Errors
/// The text does not start with a digit, has an exponent, or ends with something other than a denom.
pub fn split_amount(text: &str) -> Result<(&str, Option<&str>), AmountError> {
    let text = text.trim();
    if text.starts_with(['-', '−']) {
        return Err(AmountError::Negative);
    }
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let is_denom = unit.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/:._-".contains(&byte));
    match unit.as_bytes() {
        _ if !number.starts_with(|first: char| first.is_ascii_digit()) => Err(AmountError::NotANumber),
        [] => Ok((number, None)),
        [b'e' | b'E', b'0'..=b'9' | b'+' | b'-', ..] => Err(AmountError::Scientific),
        _ if is_denom && (2..=128).contains(&unit.len()) => Ok((number.trim_end(), Some(unit))),
        _ => Err(AmountError::Unit),
    }
}

/// The number times 10^`exponent`.
///
/// # Errors
/// [`AmountError`].
pub fn base_units(number: &str, exponent: u32, notation: Notation) -> Result<u128, AmountError> {
    let (number, None) = split_amount(number)? else { return Err(AmountError::NotANumber) };
    let decimal = match notation {
        Notation::Plain if !number.split('.').all(is_digits) || number.matches('.').count() > 1 => None,
        // Whoever writes 25.000 of an indivisible unit hardly means 25.
        Notation::Plain if exponent == 0 => Decimal::with_either_mark(number)?,
        Notation::Plain | Notation::DecimalPoint => Decimal::with_mark(number, '.'),
        Notation::DecimalComma => Decimal::with_mark(number, ','),
        Notation::Spreadsheet => Decimal::with_either_mark(number)?,
    };
    let Decimal { whole, fraction } = decimal.ok_or(AmountError::NotANumber)?;
    let zeros = u32::try_from(fraction.len()).ok().and_then(|decimals| exponent.checked_sub(decimals));
    let zeros = zeros.ok_or(AmountError::TooPrecise { decimals: exponent })?;
    let digits = (whole + fraction).parse::<u128>().ok();
    digits.and_then(|digits| digits.checked_mul(10u128.checked_pow(zeros)?)).ok_or(AmountError::TooLarge)
}

/// The digits before and after the decimal mark, without trailing zeros in the fraction.
#[derive(PartialEq)]
struct Decimal<'a> {
    whole: String,
    fraction: &'a str,
}

impl<'a> Decimal<'a> {
    fn with_mark(number: &'a str, mark: char) -> Option<Self> {
        let (whole, fraction) = number.split_once(mark).unwrap_or((number, "0"));
        let whole = match whole.matches(THOUSANDS_SEPARATORS).next() {
            None => whole.to_owned(),
            Some(separator) => {
                let mut groups = whole.split(separator);
                groups.next().filter(|first| first.len() <= 3 && !first.starts_with('0'))?;
                groups.all(|group| group.len() == 3).then(|| whole.replace(separator, ""))?
            }
        };
        (is_digits(&whole) && is_digits(fraction)).then(|| Self { whole, fraction: fraction.trim_end_matches('0') })
    }

    fn with_either_mark(number: &'a str) -> Result<Option<Self>, AmountError> {
        match (Self::with_mark(number, '.'), Self::with_mark(number, ',')) {
            (Some(point), Some(comma)) if point != comma => {
                let (Self { whole, fraction }, grouped) =
                    if number.contains('.') { (point, comma.whole) } else { (comma, point.whole) };
                let decimal = match fraction.len() {
                    0 => whole,
                    3 => format!("{whole}.{fraction}0"),
                    _ => format!("{whole}.{fraction}"),
                };
                Err(AmountError::Ambiguous { grouped, decimal })
            }
            (point, comma) => Ok(point.or(comma)),
        }
    }
}
