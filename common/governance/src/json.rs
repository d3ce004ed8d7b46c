//! A message's JSON as text. No field is left out, and no text can pass for a field.

use std::collections::BTreeSet;
use std::fmt;

use cosmwasm_std::{Coin, Uint128};
use nym_files::{format_duration, quote};
use nym_network::ChainDetails;
use nyxd_client::display_amount;
use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

/// These fields hold base units without a denom.
const AMOUNTS: [&str; 5] = ["reward_pool", "staking_supply", "layer", "entry", "exit"];

/// `None` also if a key is repeated: a voter might be shown another value than the contract takes.
pub(crate) fn parsed(message: &[u8]) -> Option<Value> {
    check_unique_keys(message).ok()?;
    nym_program::plain_value(message)
}

pub(crate) fn unreadable(message: &[u8]) -> String {
    format!(" {:?}", String::from_utf8_lossy(message))
}

pub(crate) fn has_only_fields_of(sent: &Value, understood: &Value) -> bool {
    match sent {
        Value::Object(fields) => fields.iter().all(|(key, value)| {
            value.is_null() || understood.get(key).is_some_and(|understood| has_only_fields_of(value, understood))
        }),
        Value::Array(items) => {
            items.iter().enumerate().all(|(index, item)| has_only_fields_of(item, &understood[index]))
        }
        _ => true,
    }
}

/// An update without what it leaves alone. A member with one vote is its address.
pub(crate) fn changes_of(update: &Value) -> Value {
    match update {
        Value::Array(items) => items.iter().map(changes_of).collect(),
        Value::Object(member) if member.len() == 2 && update["weight"] == 1 && update["addr"].is_string() => {
            update["addr"].clone()
        }
        Value::Object(fields) => {
            let given =
                fields.iter().filter(|(_, value)| !value.is_null() && !value.as_array().is_some_and(Vec::is_empty));
            let given = Map::from_iter(given.map(|(key, value)| (key.clone(), changes_of(value))));
            if given.is_empty() { update.clone() } else { given.into() }
        }
        other => other.clone(),
    }
}

/// All arguments in brackets, or nothing if there are none.
pub(crate) fn fields(arguments: &Value, units: &ChainDetails) -> String {
    Some(shown(arguments, units)).filter(|text| !text.is_empty()).map(|text| format!(" ({text})")).unwrap_or_default()
}

fn shown(value: &Value, units: &ChainDetails) -> String {
    let nested = |value: &Value| match value {
        Value::Object(_) if coin(value).is_none() => format!("({})", shown(value, units)),
        _ => shown(value, units),
    };
    match value {
        Value::Object(entries) => coin(value).map_or_else(
            || {
                let entries = entries.iter().map(|(key, value)| match (key.strip_suffix("_secs"), value.as_u64()) {
                    (Some(key), Some(seconds)) => format!("{}: {}", words(key), format_duration(seconds)),
                    _ if AMOUNTS.contains(&key.as_str()) && value.is_string() => {
                        format!("{}: {}", words(key), amount(value, units))
                    }
                    _ => format!("{}: {}", words(key), nested(value)),
                });
                entries.collect::<Vec<_>>().join(", ")
            },
            |coin| display_amount(coin.amount, &coin.denom, units),
        ),
        Value::Array(items) => format!("[{}]", items.iter().map(nested).collect::<Vec<_>>().join(", ")),
        Value::Null => "not given".to_owned(),
        Value::String(text) if is_word(text) => text.clone(),
        other => other.to_string(),
    }
}

fn amount(value: &Value, units: &ChainDetails) -> String {
    let denom = &units.mix_denom.base;
    match value.as_str().and_then(|digits| digits.parse::<Uint128>().ok()) {
        Some(amount) => display_amount(amount, denom, units),
        None => format!("{} {denom}", shown(value, units)),
    }
}

fn coin(value: &Value) -> Option<Coin> {
    let is_coin = value.as_object()?.len() == 2 && value["denom"].as_str().is_some_and(is_word);
    is_coin.then(|| serde_json::from_value(value.clone()).ok())?
}

/// Anything else is quoted, so that no text can pass for further fields.
fn is_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-/".contains(letter))
}

pub(crate) fn words(name: &str) -> String {
    if is_word(name) { name.replace('_', " ") } else { format!("{name:?}") }
}

/// Fails unless this is JSON in which no object repeats a key. Parsers differ in which of two values they keep.
pub fn check_unique_keys(json: &[u8]) -> serde_json::Result<()> {
    serde_json::from_slice(json).map(|UniqueKeys| ())
}

struct UniqueKeys;

impl<'de> Deserialize<'de> for UniqueKeys {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self)
    }
}

macro_rules! accept {
    ($($method:ident($($value:ty)?)),*) => {
        $(fn $method<E: Error>(self $(, _: $value)?) -> Result<Self, E> {
            Ok(self)
        })*
    };
}

impl<'de> Visitor<'de> for UniqueKeys {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    accept!(visit_unit(), visit_bool(bool), visit_i64(i64), visit_u64(u64), visit_f64(f64), visit_str(&str));

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self, A::Error> {
        while items.next_element::<Self>()?.is_some() {}
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self, A::Error> {
        let mut keys = BTreeSet::new();
        while let Some(key) = entries.next_key::<String>()? {
            if let Some(key) = keys.replace(key) {
                return Err(Error::custom(format!("the key {} appears twice", quote(&key))));
            }
            entries.next_value::<Self>()?;
        }
        Ok(self)
    }
}
