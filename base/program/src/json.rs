//! JSON of strangers.

use serde_json::Value;

/// Reads JSON of any shape; `None` if it is none, or uses a name of `serde_json`'s own.
///
/// `Value` takes an object with such a name for the JSON in its text, and counts the depth anew there: one message would pass for
/// another, and a deep one would overflow the stack.
pub fn plain_value(json: &[u8]) -> Option<Value> {
    let mut rest = json;
    while let Some(start) = rest.iter().position(|byte| *byte == b'"') {
        let mut texts = serde_json::Deserializer::from_slice(&rest[start..]).into_iter::<String>();
        if texts.next()?.ok()?.starts_with("$serde_json::private::") {
            return None;
        }
        rest = &rest[start + texts.byte_offset()..];
    }
    serde_json::from_slice(json).ok()
}
