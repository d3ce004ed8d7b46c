//! Ad blocking: names that do not resolve, nor does anything below them.

use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;

use nym_files::{Kind, read_text, write_private};

use crate::{Error, Home, Result};

/// In the folder: the user's names, one to a line.
const FILE: &str = "blocklist.txt";
const BUILT_IN: &str = include_str!("blocklist.txt");

/// Hashes take a tenth of the memory that names would.
#[derive(Debug)]
pub(crate) struct Blocklist {
    hasher: RandomState,
    sorted: Vec<u64>,
}

impl Blocklist {
    /// The built-in names and those of the folder.
    pub(crate) fn load(home: &Home) -> Result<Self> {
        let own = read_text(&home.path(FILE), Kind::Table)?.unwrap_or_default();
        let hasher = RandomState::new();
        let hash = |name: &str| hasher.hash_one(name.to_ascii_lowercase());
        let mut sorted: Vec<_> = names(BUILT_IN).chain(names(&own)).map(hash).collect();
        sorted.sort_unstable();
        sorted.dedup();
        sorted.shrink_to_fit();
        Ok(Self { hasher, sorted })
    }

    /// Replaces the folder's names by those of a list. Returns the numbers of the lines that are neither comments nor block a domain.
    pub(crate) fn store(home: &Home, list: &str) -> Result<Vec<usize>> {
        let text: String = names(list).flat_map(|name| [name, "\n"]).collect();
        if text.is_empty() && !list.trim().is_empty() {
            return Err(Error::value("the list", "it has no names; give a hosts file, or lines like ||ads.example^"));
        }
        write_private(&home.path(FILE), text.as_bytes())?;
        let is_skipped = |line: &str| !line.is_empty() && !line.starts_with(['#', '!']) && names(line).next().is_none();
        let lines = (1..).zip(list.trim_start_matches('\u{feff}').lines());
        Ok(lines.filter(|(_, line)| is_skipped(line.trim())).map(|(number, _)| number).collect())
    }

    pub(crate) fn count(&self) -> usize {
        self.sorted.len()
    }

    pub(crate) fn blocks(&self, labels: &[String]) -> bool {
        let mut zones = (0..labels.len()).map(|first| labels[first..].join(".").to_ascii_lowercase());
        zones.any(|zone| self.sorted.binary_search(&self.hasher.hash_one(zone)).is_ok())
    }
}

/// Those of a hosts file, of a plain list, and of Adblock Plus rules that block a whole domain. Other rules are passed over.
fn names(list: &str) -> impl Iterator<Item = &str> {
    let lines = list.trim_start_matches('\u{feff}').lines().flat_map(|line| {
        let words: Vec<_> = line.split_whitespace().take_while(|word| !word.starts_with(['#', '!'])).collect();
        match words[..] {
            [rule] => vec![rule.strip_prefix("||").and_then(|rest| rest.strip_suffix('^')).unwrap_or(rule)],
            [address, ..] if address.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified() || ip.is_loopback()) => {
                words[1..].to_vec()
            }
            _ => Vec::new(),
        }
    });
    lines.map(|name| name.strip_suffix('.').unwrap_or(name).trim_start_matches("*.")).filter(|name| is_name(name))
}

fn is_name(name: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    name.contains('.') && name.len() < 254 && name.split('.').all(is_label) && name.parse::<IpAddr>().is_err()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    #[test]
    fn only_rules_for_whole_domains_count() {
        let list = "\u{feff}0.0.0.0 a.example b.example # c.example\r\n127.0.0.1 localhost\n0.0.0.0 0.0.0.0\n! d.example\n\
                    ||e.example^\n||f.example^$image\n@@||g.example^\nh.example##.banner\nI.example.\nsee j.example\n";
        assert_eq!(Vec::from_iter(names(list)), ["a.example", "b.example", "e.example", "I.example"]);
    }

    #[test]
    fn a_name_blocks_all_below_it_and_nothing_beside_it() {
        let folder = tempfile::tempdir().unwrap();
        let home = Home::open(folder.path()).unwrap();
        assert_eq!(Blocklist::store(&home, "# Mine\n*.Ads.example\n\n10.0.0.5 loads.example").unwrap(), [4]);
        assert!(Blocklist::store(&home, "<html>").is_err());
        let list = Blocklist::load(&home).unwrap();
        let blocks = |name: &str| list.blocks(&Vec::from_iter(name.split('.').map(str::to_owned)));
        assert!(blocks("ads.example") && blocks("x.y.ADS.example") && blocks("ad.doubleclick.net"));
        assert!(!blocks("example") && !blocks("loads.example") && !blocks("ads.example.org"));
    }
}
