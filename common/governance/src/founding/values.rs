//! How durations, shares and addresses are read and judged, in plans, join files and proposals alike.

use std::ops::RangeInclusive;
use std::time::Duration;

use cosmwasm_std::Decimal;
pub(crate) use nym_files::Reach;
use url::Url;

use crate::founding::parameters::{shares_needed, votes_needed};

/// Seconds of an epoch. It needs twenty blocks, and a block takes a second at least.
pub const EPOCH_SECS: RangeInclusive<u64> = 20..=86_400;
/// Places of one kind: entry gateways, exit gateways, mixnodes or standby nodes.
pub const MAX_PLACES: u32 = 1000;
/// Decimals of a share that is written as a fraction. Votes are rounded up, so two thirds must be rounded down.
const FRACTION_SCALE: u64 = 1_000_000_000;

pub(crate) const NEEDS_TLS: &str =
    "no gateway relays clients' requests to a public http:// server: write an https:// URL";

/// Whether this is a public server that clients cannot use.
pub(crate) fn lacks_tls(url: &Url) -> bool {
    url.scheme() == "http" && Reach::of_url(url) == Reach::Everybody
}

/// Reads a duration such as `90s`, `1H` or `3 Days`. `M` means months.
///
/// # Errors
/// The text has no unit, or an unknown one.
pub fn duration(text: &str) -> Result<Duration, &'static str> {
    let parsed = humantime::parse_duration(text).or_else(|_| humantime::parse_duration(&text.to_lowercase()));
    parsed.map_err(|_| "write a number with a unit, such as 90s, 10m, 1h or 3days")
}

/// Reads a share such as `0.67`, `0,67`, `.67`, `67%` or `2/3`.
///
/// # Errors
/// The text is none of these, or the share is more than 1.
pub fn share(text: &str) -> Result<Decimal, &'static str> {
    let decimal = |text: &str| format!("0{}", text.trim().replace(',', ".")).parse::<Decimal>().ok();
    let fraction = |(top, bottom): (&str, &str)| {
        let (top, bottom) = (top.trim().parse::<u32>().ok()?, bottom.trim().parse::<u32>().ok()?);
        Some(Decimal::from_ratio((u64::from(top) * FRACTION_SCALE).checked_div(bottom.into())?, FRACTION_SCALE))
    };
    let share = match (text.trim().strip_suffix('%'), text.split_once('/')) {
        _ if !text.contains(|letter: char| letter.is_ascii_digit()) => None,
        (Some(percent), _) => decimal(percent).map(|percent| percent * Decimal::percent(1)),
        (None, Some(parts)) => fraction(parts),
        (None, None) => decimal(text),
    };
    share.filter(|share| *share <= Decimal::one()).ok_or("write a share from 0 to 1, such as 0.02, 2% or 2/3")
}

/// Why this threshold is unsafe for a quorum of this size, if it is.
pub fn weakness_of_threshold(threshold: Decimal, members: u64) -> Option<String> {
    weakness_of_votes(votes_needed(members, threshold), members)
}

pub(crate) fn weakness_of_votes(votes: u64, members: u64) -> Option<String> {
    (votes < shares_needed(members)).then(|| {
        format!(
            "{votes} of {members} members can take all funds, which is less than two thirds; set the threshold to 2/3"
        )
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn shares_and_durations_are_read_as_people_write_them() {
        for (text, meant) in [("67%", "0.67"), (" 0,67 ", "0.67"), (".6", "0.6"), ("2/3", "0.666666666"), ("1", "1")] {
            assert_eq!(share(text).unwrap().to_string(), meant, "{text}");
        }
        for text in ["", "%", ".", "67", "101%", "1/0", "-0.5", "3/2", "1e-2"] {
            assert!(share(text).is_err(), "{text}");
        }
        for (text, seconds) in [("1H", 3600), ("3 Days", 259_200), ("10m", 600), ("1M", 2_630_016)] {
            assert_eq!(duration(text).unwrap().as_secs(), seconds, "{text}");
        }
        assert!(duration("10").is_err());
    }

    #[test]
    fn addresses_that_reach_nobody_are_told_from_local_ones() {
        for host in ["203.0.113.256", "26656", "0.0.0.0", "[::]", "$host"] {
            assert_eq!(Reach::of_host(host), Reach::Nobody, "{host}");
        }
        for host in ["localhost", "192.168.1.20", "[::1]", "[fd00::7]", "127.0.0.1"] {
            assert_eq!(Reach::of_host(host), Reach::Local, "{host}");
        }
        let of = |url: &str| Reach::of_url(&url.parse::<Url>().unwrap());
        assert_eq!([of("https://a.example/rpc/"), of("http://203.0.113.5:8000")], [Reach::Everybody; 2]);
        assert_eq!([of("https://$HOST/"), of("https://a.example/,https://b.example/")], [Reach::Nobody; 2]);
    }

    #[test]
    fn fewer_than_two_thirds_are_a_weakness() {
        assert!(weakness_of_threshold(Decimal::percent(51), 7).unwrap().starts_with("4 of 7"));
        assert!((1..=50).all(|members| weakness_of_threshold(share("2/3").unwrap(), members).is_none()));
    }
}
