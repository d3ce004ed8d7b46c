//! Several accounts in one option: `--from a,b`, `--from 'owner-*'` and `--account-index 1-20`.

use std::collections::BTreeSet;
use std::str::FromStr;
use std::sync::Arc;

use nyxd_client::{AccountId, AccountKey, PublicKey, parse_address};

use crate::CliError;
use crate::keys::{Keyring, StoredKey};

/// The most accounts that are derived at once. A longer range is mistyped.
const MAX_DERIVED: usize = 1000;

/// An account that the options name.
#[derive(Clone, Debug)]
pub(crate) struct Account {
    /// Its key's name, `index 3`, or else its address.
    pub(crate) name: String,
    pub(crate) address: AccountId,
    pub(crate) public_key: Option<PublicKey>,
    /// Its key, if that comes from a given mnemonic.
    pub(super) derived: Option<Arc<AccountKey>>,
}

/// The value of `--account-index`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Indexes {
    One(u32),
    Set(BTreeSet<u32>),
}

/// The accounts of key names, patterns of names and addresses, separated by commas. Each appears once.
pub(crate) fn named(text: &str, prefix: &str) -> Result<Vec<Account>, CliError> {
    let mut accounts: Vec<Account> = Vec::new();
    for word in text.split(',').map(str::trim) {
        let found: Vec<Account> = if word.parse::<AccountId>().is_ok() {
            let address = parse_address(word, prefix)?;
            vec![Account { name: address.to_string(), address, public_key: None, derived: None }]
        } else if word.contains('*') {
            matching(word)?.iter().map(|key| Account::stored(key, prefix)).collect::<Result<_, _>>()?
        } else {
            vec![Account::stored(&Keyring::open()?.get(word)?, prefix)?]
        };
        for account in found {
            if accounts.iter().all(|known| known.address != account.address) {
                accounts.push(account);
            }
        }
    }
    Ok(accounts)
}

/// The stored keys that a pattern names. A damaged one is an error, since leaving it out would look like success.
fn matching(pattern: &str) -> Result<Vec<StoredKey>, CliError> {
    let keyring = Keyring::open()?;
    let mut names = keyring.names()?;
    names.retain(|name| is_match(pattern, name));
    if names.is_empty() {
        return Err(CliError::value("the pattern", pattern, "no stored key matches it; see `nym-cli keys list`"));
    }
    names.iter().map(|name| keyring.get(name)).collect()
}

/// `*` stands for any text.
fn is_match(pattern: &str, name: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = name.strip_prefix(first).and_then(|name| name.strip_suffix(last));
    inner.and_then(|inner| middle.split('*').try_fold(inner, |left, part| Some(left.split_once(part)?.1))).is_some()
}

impl Account {
    fn stored(key: &StoredKey, prefix: &str) -> Result<Self, CliError> {
        let address = key.address(prefix)?;
        Ok(Self { name: key.name.clone(), address, public_key: Some(key.public_key()), derived: None })
    }

    pub(super) fn derived(words: &str, index: u32, prefix: &str) -> Result<Self, CliError> {
        let key = AccountKey::from_mnemonic(words, index, prefix)?;
        Ok(Self {
            name: format!("index {index}"),
            address: key.address().clone(),
            public_key: Some(key.public_key()),
            derived: Some(Arc::new(key)),
        })
    }
}

impl Indexes {
    pub(crate) fn all(&self) -> Vec<u32> {
        match self {
            Self::One(index) => vec![*index],
            Self::Set(indexes) => indexes.iter().copied().collect(),
        }
    }
}

impl Default for Indexes {
    fn default() -> Self {
        Self::One(0)
    }
}

impl FromStr for Indexes {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Ok(index) = text.parse() {
            return Ok(Self::One(index));
        }
        let mut indexes: BTreeSet<u32> = BTreeSet::new();
        for part in text.split(',') {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            match (first.trim().parse::<u32>(), last.trim().parse::<u32>()) {
                (Ok(first), Ok(last)) if first <= last => indexes.extend((first..=last).take(MAX_DERIVED + 1)),
                _ => return Err("write a number, or several like 1-20 or 1,3,7-9".to_owned()),
            }
            if indexes.len() > MAX_DERIVED {
                return Err(format!("these are more than {MAX_DERIVED} accounts"));
            }
        }
        Ok(Self::Set(indexes))
    }
}

#[cfg(test)]
mod tests {
    use super::{Indexes, is_match};

    #[test]
    fn a_star_stands_for_any_text() {
        for (pattern, name) in [("*", "a"), ("owner-*", "owner-12"), ("*-1", "eu-1"), ("a*b*c", "abbc"), ("a**", "a")] {
            assert!(is_match(pattern, name), "{pattern} {name}");
        }
        for (pattern, name) in [("owner-*", "my-owner-1"), ("*-1", "eu-12"), ("ab*bc", "abc"), ("a*x*c", "abc")] {
            assert!(!is_match(pattern, name), "{pattern} {name}");
        }
    }

    #[test]
    fn indexes_are_a_set_by_how_they_are_written() {
        assert_eq!("7".parse(), Ok(Indexes::One(7)));
        assert_eq!("7-7".parse(), Ok(Indexes::Set([7].into())));
        assert_eq!("3,1-3, 9".parse(), Ok(Indexes::Set([1, 2, 3, 9].into())));
        for text in ["", "3-1", "1-", "-1", "1,", "one", "0-1000", "0-4294967295"] {
            assert!(text.parse::<Indexes>().is_err(), "{text}");
        }
    }
}
