//! From protobuf to JSON. Transactions are written by strangers: whatever they hold, the page is JSON of bounded size.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use prost_reflect::{DynamicMessage, FieldDescriptor, MessageDescriptor, ReflectMessage as _, Value};
use serde_json::value::RawValue;
use time::OffsetDateTime;

use super::{ANY, DEEPEST, DURATION, TIMESTAMP};
use crate::faces::table::{self, Form};
use crate::faces::{Code, Status};

/// The bytes of a page: the largest block, twice in base64, fits.
const LARGEST: usize = 64 << 20;
/// By how much the content of an `Any` may grow. Two bytes of an empty message can stand for hundreds of JSON.
const GROWTH: usize = 16;

/// The JSON of an encoded message.
pub(crate) fn page(kind: &MessageDescriptor, encoded: Bytes) -> Result<Vec<u8>, Status> {
    let message = DynamicMessage::decode(kind.clone(), encoded).map_err(|error| Code::Internal.because(error))?;
    let mut writer = Writer { out: Vec::new(), limit: LARGEST };
    match writer.message(&message, 0) {
        Ok(()) => Ok(writer.out),
        Err(TooMuch) => Err(Code::ResourceExhausted.because("the answer is too large; ask for a smaller page")),
    }
}

struct TooMuch;

struct Writer {
    out: Vec<u8>,
    limit: usize,
}

impl Writer {
    fn message(&mut self, message: &DynamicMessage, depth: usize) -> Result<(), TooMuch> {
        match message.descriptor().full_name() {
            ANY => self.any(message, depth),
            DURATION => self.text(&duration(message)),
            TIMESTAMP => match timestamp(message) {
                Some(time) => self.text(&time),
                None => self.raw("null"),
            },
            _ => {
                self.raw("{")?;
                self.members(message, depth)?;
                self.raw("}")
            }
        }
    }

    fn members(&mut self, message: &DynamicMessage, depth: usize) -> Result<(), TooMuch> {
        if depth > DEEPEST {
            return Err(TooMuch);
        }
        for field in message.descriptor().fields() {
            let absent = field.supports_presence() && !message.has_field(&field);
            if absent && field.containing_oneof().is_some() {
                continue;
            }
            self.comma()?;
            self.text(field.name())?;
            self.raw(":")?;
            if absent { self.raw("null") } else { self.value(&field, &message.get_field(&field), depth) }?;
        }
        Ok(())
    }

    /// What cannot be opened stays base64, so that one message does not spoil a page of transactions.
    fn any(&mut self, any: &DynamicMessage, depth: usize) -> Result<(), TooMuch> {
        let type_url = any.get_field_by_name("type_url");
        let type_url = type_url.as_deref().and_then(Value::as_str).unwrap_or_default();
        let content = any.get_field_by_name("value").and_then(|value| value.as_bytes().cloned()).unwrap_or_default();
        self.raw(r#"{"@type":"#)?;
        self.text(type_url)?;

        let (start, limit) = (self.out.len(), self.limit);
        self.limit = limit.min(start + GROWTH * (type_url.len() + content.len()));
        let inner = table::packed(type_url).and_then(|kind| DynamicMessage::decode(kind, content.clone()).ok());
        let opened = inner.is_some_and(|inner| self.members(&inner, depth + 1).is_ok());
        self.limit = limit;
        if !opened {
            self.out.truncate(start);
            self.raw(r#","value":"#)?;
            self.text(&BASE64.encode(content))?;
        }
        self.raw("}")
    }

    fn value(&mut self, field: &FieldDescriptor, value: &Value, depth: usize) -> Result<(), TooMuch> {
        match value {
            Value::Bool(value) => self.raw(&value.to_string()),
            Value::I32(number) => self.raw(&number.to_string()),
            Value::U32(number) => self.raw(&number.to_string()),
            Value::I64(number) => self.text(&number.to_string()),
            Value::U64(number) => self.text(&number.to_string()),
            Value::String(text) if Form::of(field) == Form::Decimal => self.text(&decimal(text)),
            Value::String(text) => self.text(text),
            Value::Bytes(bytes) => self.bytes(field, bytes),
            Value::EnumNumber(number) => match field.kind().as_enum().and_then(|kind| kind.get_value(*number)) {
                Some(known) => self.text(&table::spelling(&known)),
                None => self.raw(&number.to_string()),
            },
            Value::Message(message) => self.message(message, depth + 1),
            Value::List(values) => {
                self.raw("[")?;
                for value in values {
                    self.comma()?;
                    self.value(field, value, depth)?;
                }
                self.raw("]")
            }
            // The SDK allows none of these, since their encoding is not deterministic.
            Value::F32(_) | Value::F64(_) | Value::Map(_) => self.raw("null"),
        }
    }

    fn bytes(&mut self, field: &FieldDescriptor, bytes: &[u8]) -> Result<(), TooMuch> {
        match Form::of(field) {
            Form::Hex => self.text(&hex::encode_upper(bytes)),
            Form::Decimal => self.text(&decimal(&String::from_utf8_lossy(bytes))),
            _ if bytes.is_empty() && !field.is_list() => self.raw("null"),
            // Unchecked, a contract could close its value and add members of its own to the page.
            Form::Inline if let Ok(json) = serde_json::from_slice::<&RawValue>(bytes) => self.raw(json.get()),
            Form::Inline | Form::Plain => self.text(&BASE64.encode(bytes)),
        }
    }

    fn comma(&mut self) -> Result<(), TooMuch> {
        if matches!(self.out.last(), Some(b'{' | b'[')) { Ok(()) } else { self.raw(",") }
    }

    fn text(&mut self, text: &str) -> Result<(), TooMuch> {
        serde_json::to_writer(&mut self.out, text).expect("a vector takes every text");
        self.raw("")
    }

    fn raw(&mut self, json: &str) -> Result<(), TooMuch> {
        self.out.extend_from_slice(json.as_bytes());
        if self.out.len() > self.limit { Err(TooMuch) } else { Ok(()) }
    }
}

fn decimal(wire: &str) -> String {
    let (sign, digits) = wire.strip_prefix('-').map_or(("", wire), |digits| ("-", digits));
    if !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return wire.to_owned();
    }
    let mut text = format!("{sign}{digits:0>19}");
    text.insert(text.len() - 18, '.');
    text
}

/// `None` for what is no time of the calendar.
fn timestamp(message: &DynamicMessage) -> Option<String> {
    let (seconds, nanos) = seconds_and_nanos(message);
    let time = OffsetDateTime::from_unix_timestamp(seconds).ok()?.replace_nanosecond(nanos.try_into().ok()?).ok()?;
    let (hour, minute, second) = time.to_hms();
    Some(format!("{}T{hour:02}:{minute:02}:{second:02}{}Z", time.date(), fraction(nanos)))
}

fn duration(message: &DynamicMessage) -> String {
    let (seconds, nanos) = seconds_and_nanos(message);
    let sign = if seconds < 0 || nanos < 0 { "-" } else { "" };
    format!("{sign}{}{}s", seconds.unsigned_abs(), fraction(nanos))
}

fn seconds_and_nanos(message: &DynamicMessage) -> (i64, i32) {
    let seconds = message.get_field_by_name("seconds").and_then(|value| value.as_i64());
    let nanos = message.get_field_by_name("nanos").and_then(|value| value.as_i32());
    (seconds.unwrap_or_default(), nanos.unwrap_or_default())
}

/// None, three, six or nine places.
fn fraction(nanos: i32) -> String {
    format!(".{:09}", nanos.unsigned_abs()).trim_end_matches("000").trim_end_matches('.').to_owned()
}
