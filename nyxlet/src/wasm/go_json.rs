//! JSON as Go's encoder writes it.
//!
//! A contract pays for every byte that it parses, so the text handed to it must be the one a Go node writes: members in
//! declaration order, no spaces, and `<`, `>`, `&` and the two Unicode line separators escaped.

use std::collections::HashSet;
use std::io;

use serde::Serialize;
use serde_json::ser::{Formatter, Serializer};

/// Nesting that Go's JSON scanner accepts.
const MAX_DEPTH: usize = 10_000;

/// Serialises `value` the way Go's `json.Marshal` does.
pub fn to_vec<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    try_to_vec(value).expect("the types given here have string keys only and write to memory")
}

/// The same for types that may refuse.
///
/// # Errors
/// What the type's serialiser reports.
pub(crate) fn try_to_vec<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, serde_json::Error> {
    let mut out = Vec::with_capacity(256);
    value.serialize(&mut Serializer::with_formatter(&mut out, GoFormatter))?;
    Ok(out)
}

/// True when Go's `json.Valid` accepts the bytes.
pub fn is_valid(bytes: &[u8]) -> bool {
    depth(bytes) <= MAX_DEPTH && serde_json::from_slice::<serde::de::IgnoredAny>(bytes).is_ok()
}

/// True for valid JSON that Go reads as it reads another text: it has a repeated key, an unpaired surrogate or invalid UTF-8.
/// `deploy/nyxd/contract_messages.go` has the same rule.
pub(crate) fn is_ambiguous(bytes: &[u8]) -> bool {
    is_valid(bytes) && has_ambiguous_string(bytes)
}

fn has_ambiguous_string(bytes: &[u8]) -> bool {
    // An object is known by the position of its brace.
    let mut objects = Vec::new();
    let mut keys = HashSet::new();
    let mut at = 0;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'{' => objects.push(at),
            b'}' => _ = objects.pop(),
            b'"' => {
                let mut texts = serde_json::Deserializer::from_slice(&bytes[at..]).into_iter::<String>();
                let Some(Ok(text)) = texts.next() else { return true };
                at += texts.byte_offset();
                if bytes[at..].trim_ascii_start().starts_with(b":") && !keys.insert((objects.last().copied(), text)) {
                    return true;
                }
                continue;
            }
            _ => {}
        }
        at += 1;
    }
    false
}

/// Greatest nesting of objects and arrays outside of strings; needs no valid document.
fn depth(bytes: &[u8]) -> usize {
    let (mut open, mut deepest, mut in_string, mut escaped) = (0usize, 0usize, false, false);
    for byte in bytes {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if in_string => escaped = true,
            b'"' => in_string = !in_string,
            b'{' | b'[' if !in_string => {
                open += 1;
                deepest = deepest.max(open);
            }
            b'}' | b']' if !in_string => open = open.saturating_sub(1),
            _ => {}
        }
    }
    deepest
}

struct GoFormatter;

impl Formatter for GoFormatter {
    fn write_string_fragment<W: io::Write + ?Sized>(&mut self, writer: &mut W, fragment: &str) -> io::Result<()> {
        // Hardly any text needs it, and without an early end many bytes are looked at at once. Both separators begin with E2.
        if !fragment
            .bytes()
            .fold(false, |found, byte| found | (byte == b'<') | (byte == b'>') | (byte == b'&') | (byte == 0xe2))
        {
            return writer.write_all(fragment.as_bytes());
        }
        let mut rest = fragment;
        while let Some(at) = rest.find(['<', '>', '&', '\u{2028}', '\u{2029}']) {
            let (plain, tail) = rest.split_at(at);
            writer.write_all(plain.as_bytes())?;
            let special = tail.chars().next().expect("find returned its position");
            write!(writer, "\\u{:04x}", u32::from(special))?;
            rest = &tail[special.len_utf8()..];
        }
        writer.write_all(rest.as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_what_go_escapes() {
        assert_eq!(
            to_vec("a<b>&c\u{2028}\n\u{8}\u{1f}é\""),
            br#""a\u003cb\u003e\u0026c\u2028\n\b\u001f"#
                .iter()
                .chain("é\\\"\"".as_bytes())
                .copied()
                .collect::<Vec<u8>>()
        );
    }

    #[test]
    fn validity_is_syntax_only() {
        assert!(is_valid(b"{}"));
        assert!(is_valid(b" [1,2.5e3,\"\\ud800\"] "));
        assert!(!is_valid(b""));
        assert!(!is_valid(b"{"));
        assert!(!is_valid(b"{} x"));
        assert!(!is_valid(b"NaN"));
    }

    #[test]
    fn nesting_is_bounded_without_recursion() {
        let nested = |depth: usize| [vec![b'['; depth], vec![b']'; depth]].concat();
        assert!(is_valid(&nested(MAX_DEPTH)));
        assert!(!is_valid(&nested(MAX_DEPTH + 1)));
        assert!(!is_valid(&vec![b'['; 1_000_000]));
    }
}
