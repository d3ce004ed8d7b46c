//! From bodies and parameters to protobuf. Errors are texts that name the member.

use std::collections::BTreeMap;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use prost_reflect::prost::Message as _;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, ReflectMessage as _, Value};
use serde_json::value::RawValue;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::{ANY, DEEPEST, TIMESTAMP};
use crate::faces::table::{self, Form};

/// The values of one body: each takes far more memory than the three bytes that can stand for it.
const MOST_VALUES: usize = 100_000;

type Members<'a> = BTreeMap<String, &'a RawValue>;

/// The message of a body; no body is the empty message.
pub(crate) fn body(kind: &MessageDescriptor, body: &[u8]) -> Result<DynamicMessage, String> {
    let members = if body.is_empty() { Ok(Members::new()) } else { serde_json::from_slice(body) };
    let members = members.map_err(|error| format!("the body is not a JSON object: {error}"))?;
    Reader { values_left: MOST_VALUES }.members(kind.clone(), &members, 0)
}

/// Sets the member of a dotted name, or adds to it if it is a list. An unknown name does nothing.
pub(crate) fn parameter(mut message: &mut DynamicMessage, name: &str, text: &str) -> Result<(), String> {
    let mismatch = |reason| format!("type mismatch, parameter: {name}, error: {reason}");
    for part in name.split('.').take(DEEPEST) {
        let Some(field) = member(&message.descriptor(), part) else { return Ok(()) };
        match message.get_field_mut(&field) {
            Value::Message(inner) => message = inner,
            Value::List(list) => return scalar(&field, text).map(|value| list.push(value)).map_err(mismatch),
            single => return scalar(&field, text).map(|value| *single = value).map_err(mismatch),
        }
    }
    Err(mismatch("name one of its fields".into()))
}

/// Whether a parameter may be given more than once.
pub(crate) fn is_list(kind: &MessageDescriptor, name: &str) -> bool {
    member(kind, name).is_some_and(|field| field.is_list())
}

fn member(kind: &MessageDescriptor, name: &str) -> Option<FieldDescriptor> {
    kind.get_field_by_name(name).or_else(|| kind.get_field_by_json_name(name))
}

struct Reader {
    values_left: usize,
}

impl Reader {
    fn members(
        &mut self,
        kind: MessageDescriptor,
        members: &Members<'_>,
        depth: usize,
    ) -> Result<DynamicMessage, String> {
        if depth > DEEPEST {
            return Err(format!("messages are nested more than {DEEPEST} deep"));
        }
        let mut message = DynamicMessage::new(kind.clone());
        for (name, json) in members.iter().filter(|(_, json)| json.get() != "null") {
            let Some(field) = member(&kind, name) else { continue };
            let value = if field.is_list() { self.list(&field, json, depth) } else { self.value(&field, json, depth) };
            let value = value.map_err(|reason| format!("{name}: {reason}"))?;
            message.try_set_field(&field, value).map_err(|error| error.to_string())?;
        }
        Ok(message)
    }

    fn list(&mut self, field: &FieldDescriptor, json: &RawValue, depth: usize) -> Result<Value, String> {
        let entries: Vec<&RawValue> = serde_json::from_str(json.get()).map_err(|_| "give a list")?;
        entries.into_iter().map(|entry| self.value(field, entry, depth)).collect::<Result<_, _>>().map(Value::List)
    }

    fn value(&mut self, field: &FieldDescriptor, json: &RawValue, depth: usize) -> Result<Value, String> {
        self.values_left =
            self.values_left.checked_sub(1).ok_or("too many values; send the transaction as tx_bytes")?;
        match field.kind() {
            Kind::Message(kind) => self.message(kind, json, depth + 1).map(Value::Message),
            Kind::Bytes if Form::of(field) == Form::Inline => Ok(Value::Bytes(json.get().to_owned().into())),
            Kind::Bytes | Kind::String => scalar(field, &string(json)?),
            _ => scalar(field, string(json).as_deref().unwrap_or(json.get())),
        }
    }

    fn message(&mut self, kind: MessageDescriptor, json: &RawValue, depth: usize) -> Result<DynamicMessage, String> {
        let members = || serde_json::from_str::<Members<'_>>(json.get()).map_err(|_| "give an object");
        let mut message = DynamicMessage::new(kind.clone());
        match kind.full_name() {
            TIMESTAMP => {
                let time = OffsetDateTime::parse(&string(json)?, &Rfc3339).map_err(|_| "give an RFC 3339 time")?;
                message.set_field_by_name("seconds", Value::I64(time.unix_timestamp()));
                message.set_field_by_name("nanos", Value::I32(time.nanosecond().cast_signed()));
            }
            ANY => {
                let members = members()?;
                let type_url = string(members.get("@type").ok_or("give its @type")?)?;
                let inner = table::packed(&type_url).ok_or_else(|| format!("unable to resolve type URL {type_url}"))?;
                let content = self.members(inner, &members, depth)?.encode_to_vec();
                message.set_field_by_name("type_url", Value::String(type_url));
                message.set_field_by_name("value", Value::Bytes(content.into()));
            }
            _ => return self.members(kind, &members()?, depth),
        }
        Ok(message)
    }
}

fn string(json: &RawValue) -> Result<String, &'static str> {
    serde_json::from_str(json.get()).map_err(|_| "give a string")
}

fn scalar(field: &FieldDescriptor, text: &str) -> Result<Value, String> {
    Ok(match field.kind() {
        Kind::String => Value::String(text.to_owned()),
        Kind::Bytes => Value::Bytes(base64(text)?.into()),
        Kind::Int32 => Value::I32(number(text)?),
        Kind::Int64 => Value::I64(number(text)?),
        Kind::Uint32 => Value::U32(number(text)?),
        Kind::Uint64 => Value::U64(number(text)?),
        Kind::Bool => Value::Bool(match text {
            "1" | "t" | "T" | "true" | "True" | "TRUE" => true,
            "0" | "f" | "F" | "false" | "False" | "FALSE" => false,
            _ => return Err(format!("{text:?} is neither true nor false")),
        }),
        Kind::Enum(kind) => {
            let numbered = text.parse().ok().and_then(|number| kind.get_value(number));
            let named = || kind.values().find(|value| value.name() == text || table::spelling(value) == text);
            Value::EnumNumber(
                numbered.or_else(named).ok_or_else(|| format!("{text:?} is not a valid {}", kind.name()))?.number(),
            )
        }
        _ => return Err("it cannot be given as text".into()),
    })
}

fn number<T: FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("{text:?} is not a whole number that fits {}", std::any::type_name::<T>()))
}

/// Either alphabet. A space is the `+` of a `next_key` that was put into a query as it came.
fn base64(text: &str) -> Result<Vec<u8>, String> {
    let standard = text.trim_end_matches('=').replace(['-', ' '], "+").replace('_', "/");
    STANDARD_NO_PAD.decode(standard).map_err(|error| format!("no base64: {error}"))
}
