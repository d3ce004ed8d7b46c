//! JSON messages for contracts. They are checked, and then sent exactly as they were written.

use std::path::Path;

use nym_files::{Kind, failed, shorten};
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
    nym_governance::check_unique_keys(text.as_bytes()).and_then(|()| serde_json::from_str(text)).map_err(|error| {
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
