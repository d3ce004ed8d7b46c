//! The numbers of all tables: what settles one that can be read in two ways, and how measured ones are read.

use nym_files::{AmountError, Notation, base_units, quote};

use super::DecimalMark;

const MARKS: [char; 2] = ['.', ','];
/// Later digits are dropped.
const MAX_DECIMALS: usize = 24;

/// What decides whether the sign in `25.000` or `25,000` marks decimals or thousands.
pub(crate) struct Marks {
    given: Option<DecimalMark>,
    /// The mark on which a column's clear numbers agree.
    shown: Option<DecimalMark>,
    /// Whether those numbers have a point, and a comma.
    has_sign: [bool; 2],
}

impl Marks {
    pub(crate) fn of(given: Option<DecimalMark>, column: impl Iterator<Item = impl AsRef<str>>) -> Self {
        let mut marks = Self { given, shown: None, has_sign: [false; 2] };
        for number in column {
            let Some(mark) = evident_mark(number.as_ref()) else { continue };
            if *marks.shown.get_or_insert(mark) != mark {
                return Self { shown: None, ..marks };
            }
            for (has_sign, sign) in marks.has_sign.iter_mut().zip(MARKS) {
                *has_sign |= number.as_ref().contains(sign);
            }
        }
        marks
    }

    /// The option decides, or else a number like `0.25` or `1.250,5` that shows what the same sign means in the column.
    pub(crate) fn for_number(&self, number: &str) -> Option<DecimalMark> {
        let is_shown = self.has_sign.into_iter().zip(MARKS).any(|(has_sign, sign)| has_sign && number.contains(sign));
        self.given.or(self.shown.filter(|_| is_shown))
    }
}

/// Refuses two cells of a comma-separated row that are also one number, as in `1,500` before an empty last cell.
pub(crate) fn check_split(cell: &str, next: &str, given: Option<DecimalMark>) -> Result<(), String> {
    let marks = ['-', '/', ':', '.'];
    let start = next.split(|sign: char| !sign.is_ascii_digit() && !marks.contains(&sign)).next().unwrap_or(next);
    // A date or a time still has its marks after this, and so is no number.
    let joined = format!("{cell},{}", start.trim_end_matches(marks));
    let notation = given.map_or(Notation::Spreadsheet, DecimalMark::notation);
    match base_units(&joined, 0, notation) {
        Ok(_) | Err(AmountError::Ambiguous { .. } | AmountError::TooPrecise { .. }) => Err(format!(
            "{} may be one number or two cells: put one number in quotes, or write its unit after {cell}",
            quote(&joined)
        )),
        Err(_) => Ok(()),
    }
}

/// A number that is measured and not paid, such as a price, times 10^`decimals` and rounded down. It may have an exponent and
/// surplus digits. `mark` decides only a number that can be read in two ways.
pub(crate) fn scaled(text: &str, decimals: u32, mark: Option<DecimalMark>) -> Result<u128, AmountError> {
    let (mut number, exponent, mark) = match text.split_once(['e', 'E']) {
        Some((number, exponent)) => {
            let exponent = exponent.parse::<i8>().map_err(|_| AmountError::NotANumber)?;
            (number.replace(',', "."), exponent, Some(DecimalMark::Point))
        }
        None => (text.to_owned(), 0, mark),
    };
    if number.starts_with(MARKS) {
        number.insert(0, '0');
    }
    let fraction = number.rsplit_once(MARKS).map_or(0, |(_, rest)| rest.bytes().take_while(u8::is_ascii_digit).count());
    if fraction > MAX_DECIMALS && number.is_ascii() {
        number.truncate(number.len() - (fraction - MAX_DECIMALS));
    }
    let places = u32::try_from(fraction.min(MAX_DECIMALS)).expect("it is at most 24");
    let digits = match (base_units(&number, places, Notation::Spreadsheet), mark) {
        (Err(AmountError::Ambiguous { .. }), Some(mark)) => base_units(&number, places, mark.notation()),
        (digits, _) => digits,
    }?;
    let shift = i64::from(decimals) + i64::from(exponent) - i64::from(places);
    let factor = u32::try_from(shift.unsigned_abs()).ok().and_then(|shift| 10_u128.checked_pow(shift));
    if shift < 0 {
        return Ok(factor.map_or(0, |factor| digits / factor));
    }
    factor.and_then(|factor| digits.checked_mul(factor)).ok_or(AmountError::TooLarge)
}

/// The only decimal mark with which this is a number.
fn evident_mark(number: &str) -> Option<DecimalMark> {
    let fits = |mark: &DecimalMark| base_units(number, 0, mark.notation()) != Err(AmountError::NotANumber);
    match [DecimalMark::Point, DecimalMark::Comma].map(|mark| Some(mark).filter(fits)) {
        [Some(mark), None] | [None, Some(mark)] => Some(mark),
        _ => None,
    }
}
