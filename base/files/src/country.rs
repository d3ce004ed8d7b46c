//! Countries (ISO 3166-1).

use celes::Country;
use unicode_normalization::UnicodeNormalization;

/// Longer than any country's name.
const LONGEST: usize = 100;

/// The text names no country.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown country: write an ISO 3166 code or an English name, like DE, DEU or Germany")]
#[non_exhaustive]
pub struct CountryError;

/// The alpha-2 code for an alpha-2, alpha-3 or numeric code or an English name. Case does not matter, nor do a name's
/// accents and punctuation.
///
/// # Errors
/// [`CountryError`].
pub fn country(text: &str) -> Result<&'static str, CountryError> {
    let text = Some(text.trim()).filter(|text| text.len() <= LONGEST).ok_or(CountryError)?;
    // The standard inverts some names: "Korea, Republic of".
    let inverted = || text.split_once([',', '(']).and_then(|(name, title)| look_up(&format!("{title} {name}")));
    look_up(text).or_else(inverted).or_else(|| look_up(&format!("the {text}"))).ok_or(CountryError)
}

fn look_up(text: &str) -> Option<&'static str> {
    let key: String = text.nfd().filter(|character| character.is_alphanumeric()).flat_map(char::to_lowercase).collect();
    match key.as_str() {
        // Codes have no punctuation: "N/A" is not Namibia.
        code if code.len() <= 3 && !code.eq_ignore_ascii_case(text) => None,
        // Forms that the library does not look up.
        "uk" => Some("GB"),
        "bonairesinteustatiusandsaba" => Some("BQ"),
        "holyseevaticancitystate" => Some("VA"),
        "kingdomofthenetherlands" => Some("NL"),
        "plurinationalstateofbolivia" => Some("BO"),
        "taiwanprovinceofchina" | "taiwanrepublicofchina" => Some("TW"),
        key => key.parse().or_else(|_| Country::from_alias(key)).ok().map(|country: Country| country.alpha2),
    }
}
