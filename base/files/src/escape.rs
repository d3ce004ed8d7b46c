//! Untrusted text on its way to a terminal, a log or a shell.

use std::borrow::Cow;

use crate::conceal::{conceal, without_mnemonics};

/// Characters of a value that an error repeats: enough for a contract address or a hash.
const LONGEST_QUOTATION: usize = 80;

/// The text on one line, with control, bidirectional and invisible characters written as `\n` or `\u{202e}`.
/// Backslashes are left alone, so escaping twice changes nothing.
pub fn escape(text: &str) -> Cow<'_, str> {
    replace(text, &[], |character| character.escape_default().collect())
}

/// As [`escape`], but keeps line feeds and tabs.
pub fn escape_lines(text: &str) -> Cow<'_, str> {
    replace(text, &['\n', '\t'], |character| character.escape_default().collect())
}

/// As [`escape`] for serialised JSON, whose value stays the same.
pub fn escape_json(json: &str) -> Cow<'_, str> {
    replace(json, &['\n', '\r', '\t'], |character| {
        character.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")).collect()
    })
}

/// Replaces the middle of a longer text by `…`. The end is kept because messages end with their advice.
/// Secrets are concealed first, since their ends alone would not be recognised.
pub fn shorten(text: &str, most_chars: usize) -> Cow<'_, str> {
    let text = if text.chars().nth(most_chars).is_some() { conceal(text) } else { without_mnemonics(text) };
    let offsets = || text.char_indices().map(|(offset, _)| offset);
    if offsets().nth(most_chars).is_none() {
        return text;
    }
    let head = offsets().nth(most_chars / 2).unwrap_or(0);
    let tail = offsets().rev().take(most_chars.saturating_sub(1) / 2).last().unwrap_or(text.len());
    format!("{}…{}", &text[..head], &text[tail..]).into()
}

/// A value as an error repeats it: shortened, escaped and in double quotes. Not for secrets.
pub fn quote(text: &str) -> String {
    format!("{:?}", shorten(text, LONGEST_QUOTATION))
}

/// The text as one argument of a POSIX shell command.
pub fn shell_word(text: &str) -> Cow<'_, str> {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "/._-:".contains(character);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.into();
    }
    format!("'{}'", text.replace('\'', r"'\''")).into()
}

fn replace<'a>(text: &'a str, kept: &[char], spell: fn(char) -> String) -> Cow<'a, str> {
    let needs_escape = |character: char| is_unprintable(character) && !kept.contains(&character);
    if !text.contains(needs_escape) {
        return text.into();
    }
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if needs_escape(character) { escaped.push_str(&spell(character)) } else { escaped.push(character) }
    }
    escaped.into()
}

/// The joiners U+200C and U+200D are not included: Persian, Indic scripts and emoji need them.
fn is_unprintable(character: char) -> bool {
    match character {
        ' '..='~' => false,
        // Line separators and direction controls.
        '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{206f}' => true,
        // Characters without width, annotations and tags.
        '\u{ad}' | '\u{180e}' | '\u{200b}' | '\u{2060}'..='\u{2064}' | '\u{feff}' => true,
        '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}' => true,
        _ => character.is_control(),
    }
}
