//! JSON messages for contracts. They are checked, and then sent exactly as they were written.

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;

use nym_input::{Kind, quote, shorten};
use nym_keyfiles::failed;
use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::value::{RawValue, Value};

use crate::CliError;
use crate::output::progress;

/// Reads an argument that is JSON, or `@FILE`.
pub(crate) fn read(argument: &str) -> Result<Box<RawValue>, CliError> {
    let parsed = match argument.strip_prefix('@').map(Path::new) {
        Some(path) => parse(&Kind::Message.read_text_or_stdin(path).map_err(failed("read", path))?),
        None => parse(argument),
    };
    let message = parsed.map_err(|reason| CliError::value("the message", shorten(argument, 40), reason))?;
    if let Some(number) = nym_program::plain_value(message.get().as_bytes()).as_ref().and_then(float) {
        progress(&format!("note: most contracts refuse the number {number}: write an integer, or put it in quotes"));
    }
    Ok(message)
}

/// Checks that a text is JSON with only one meaning.
pub(crate) fn parse(text: &str) -> Result<Box<RawValue>, String> {
    let text = text.trim_start_matches('\u{feff}');
    serde_json::from_str::<UniqueKeys>(text).and_then(|UniqueKeys| serde_json::from_str(text)).map_err(|error| {
        if error.is_data() {
            return error.to_string();
        }
        let line = text.lines().nth(error.line().saturating_sub(1)).unwrap_or_default();
        let advice = match line.get(error.column().saturating_sub(1)..).and_then(|rest| rest.chars().next()) {
            Some('\'' | '“' | '”' | '„' | '‘' | '’') => "; use straight double quotes",
            Some('/' | '#') => "; JSON has no comments",
            Some('`') => "; delete the code fence",
            Some('\u{a0}') => "; replace the no-break spaces",
            _ if !text.contains('"') => "; put it in single quotes for the shell, or name a file with @FILE",
            _ => "",
        };
        format!("it is not JSON: {error}{advice}")
    })
}

fn float(value: &Value) -> Option<&Value> {
    match value {
        Value::Array(items) => items.iter().find_map(float),
        Value::Object(entries) => entries.values().find_map(float),
        _ => value.is_f64().then_some(value),
    }
}

/// Any JSON value in which no object repeats a key. Parsers differ in which of two values they keep.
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
