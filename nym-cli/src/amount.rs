//! Amounts as people write them.

use std::str::FromStr;

use cosmwasm_std::{Coin, coin};
use nym_files::{Notation, base_units, split_amount};
use nym_network::ChainDetails;

use crate::CliError;

/// A number and its unit: `500nym`, `1.5nym`, `500000000unym`. Without a unit it counts base units of the mix denom.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Amount {
    number: String,
    unit: Option<String>,
}

impl Amount {
    /// The unit may stand apart, as in tables.
    pub fn new(number: &str, unit: &str) -> Self {
        let unit = unit.trim();
        Self { number: number.trim().to_owned(), unit: (!unit.is_empty()).then(|| unit.to_owned()) }
    }

    /// The same in a unit that is named elsewhere, unless it has one.
    #[must_use]
    pub(crate) fn or_unit(self, unit: Option<String>) -> Self {
        Self { unit: self.unit.or(unit), ..self }
    }

    /// Whether it says in which unit it is.
    pub fn has_unit(&self) -> bool {
        self.unit.is_some()
    }

    /// What the chain counts.
    ///
    /// # Errors
    /// [`CliError::Value`] for what is no number, and for more digits than there are base units for.
    pub fn coin(&self, chain: &ChainDetails) -> Result<Coin, CliError> {
        let unit = self.unit.as_deref().unwrap_or(&chain.mix_denom.base);
        let shown = || format!("{}{}", self.number, self.unit.as_deref().unwrap_or_default());
        let (denom, exponent) = chain.unit(unit);
        let units = base_units(&self.number, exponent, Notation::Plain).map_err(|reason| {
            let hint = if self.has_unit() { String::new() } else { format!(" (without a unit it is in {unit})") };
            CliError::value("the amount", shown(), format!("{reason}{hint}"))
        })?;
        Ok(coin(units, denom))
    }
}

impl FromStr for Amount {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match split_amount(text) {
            Ok((number, unit)) if number.chars().all(|letter| letter.is_ascii_digit() || letter == '.') => {
                Ok(Self::new(number, unit.unwrap_or_default()))
            }
            _ => Err("write a number and its unit, for instance 1.5nym or 1500000unym".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use cosmwasm_std::coin;
    use nym_network::ChainDetails;

    use super::Amount;

    #[test]
    fn amounts_are_read_in_every_unit() {
        let read = |text: &str| text.parse::<Amount>().unwrap().coin(&ChainDetails::nyx());
        for (text, units) in [("500nym", 500_000_000), ("1.5 NYM", 1_500_000), ("500000000unym", 500_000_000), ("7", 7)]
        {
            assert_eq!(read(text).unwrap(), coin(units, "unym"), "{text}");
        }
        assert_eq!(read("2nyx").unwrap(), coin(2_000_000, "unyx"));
        assert_eq!(read("3ibc/27A0").unwrap(), coin(3, "ibc/27A0"));
        for bad in ["1.5", "1.5unym", "1.0000001nym", "1.2.3nym", "1.5ibc/27A0"] {
            assert!(read(bad).is_err(), "{bad}");
        }
        for bad in ["", "nym", "-1nym", "1,5nym", ".nym5"] {
            assert!(bad.parse::<Amount>().is_err() || read(bad).is_err(), "{bad}");
        }
    }
}
