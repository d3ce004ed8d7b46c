//! Numbers that are measured and not paid, such as prices. Unlike amounts, they may have an exponent and surplus digits.

use nym_files::{AmountError, Notation, base_units};

use super::DecimalMark;

const MARKS: [char; 2] = ['.', ','];
/// Later digits are dropped.
const MAX_DECIMALS: usize = 24;

/// The number times 10^`decimals`, rounded down. `mark` decides only a number that can be read in two ways.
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
pub(crate) fn evident_mark(number: &str) -> Option<DecimalMark> {
    let fits = |mark: &DecimalMark| base_units(number, 0, mark.notation()) != Err(AmountError::NotANumber);
    match [DecimalMark::Point, DecimalMark::Comma].map(|mark| Some(mark).filter(fits)) {
        [Some(mark), None] | [None, Some(mark)] => Some(mark),
        _ => None,
    }
}
