//! Splits the text of a table into comments and rows of cells, with the line numbers that an editor shows.

use csv::{ReaderBuilder, StringRecord};
use nym_files::quote;

use super::Fault;

const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];
const MAX_LINE_BYTES: usize = 65_536;

/// A table whose lines end in `\n`.
pub(crate) struct Lines<'a> {
    text: &'a str,
    /// The text with comments emptied, so that a quote in one opens no cell.
    data: String,
    pub(crate) separator: char,
}

/// A row with at least one filled cell.
pub(crate) struct Line {
    pub(crate) number: u64,
    record: StringRecord,
}

impl Line {
    /// Empty if the row is shorter.
    pub(crate) fn cell(&self, index: usize) -> &str {
        self.record.get(index).map_or("", trimmed)
    }

    pub(crate) fn cells(&self) -> impl Iterator<Item = &str> {
        self.record.iter().map(trimmed)
    }

    /// Indexes of the cells that are not empty.
    pub(crate) fn filled(&self) -> impl Iterator<Item = usize> {
        (0..self.record.len()).filter(|index| !self.cell(*index).is_empty())
    }
}

impl<'a> Lines<'a> {
    pub(crate) fn new(text: &'a str) -> Result<Self, Fault> {
        let (mut data, mut separator) = (String::with_capacity(text.len() + 1), None);
        for (number, line) in (1..).zip(text.lines()) {
            if line.len() > MAX_LINE_BYTES {
                return Err((number, format!("the line is longer than {MAX_LINE_BYTES} bytes")));
            }
            if let Some(error) = spreadsheet_error(line) {
                let advice = "correct the cell, or start a comment with \"# \"";
                return Err((number, format!("{} is a spreadsheet error: {advice}", quote(error))));
            }
            if !is_comment(line) && !line.starts_with("```") && !line.trim().is_empty() {
                separator = separator.or_else(|| separator_of(line));
                // Excel reads the separator from such a line.
                if !(number == 1 && line.starts_with("sep=")) {
                    data.push_str(line);
                }
            }
            data.push('\n');
        }
        Ok(Self { text, data, separator: separator.unwrap_or(',') })
    }

    pub(super) fn comments(&self) -> impl Iterator<Item = (u64, &'a str)> {
        (1..).zip(self.text.lines()).filter(|(_, line)| is_comment(line))
    }

    /// The cells that a piece of text would have as a row.
    pub(super) fn cells<'b>(&self, text: &'b str) -> impl Iterator<Item = &'b str> {
        text.split(self.separator).map(trimmed)
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = Result<Line, Fault>> {
        let data = self.data.as_bytes();
        let delimiter = u8::try_from(self.separator).expect("the separators are ASCII");
        let reader = ReaderBuilder::new().has_headers(false).flexible(true).delimiter(delimiter).from_reader(data);
        // A record's position is before the empty lines that precede it.
        let line_of = move |position: &csv::Position| {
            let rest = usize::try_from(position.byte()).ok().and_then(|start| data.get(start..)).unwrap_or_default();
            position.line() + rest.iter().take_while(|byte| **byte == b'\n').count() as u64
        };
        reader.into_records().filter_map(move |record| match record {
            Ok(record) if record.iter().all(|cell| trimmed(cell).is_empty()) => None,
            Ok(record) => Some(Ok(Line { number: record.position().map_or(1, line_of), record })),
            Err(error) => Some(Err((error.position().map_or(1, line_of), error.to_string()))),
        })
    }
}

/// Quotes remain on a cell that has a space before them.
fn trimmed(cell: &str) -> &str {
    cell.trim_matches(|letter: char| letter != '\n' && letter.is_whitespace() || "\"\u{200b}\u{feff}".contains(letter))
        .trim_end()
}

fn is_comment(line: &str) -> bool {
    line.trim_start_matches([' ', '"']).starts_with('#')
}

/// The first separator outside quotes, not counting indentation.
fn separator_of(line: &str) -> Option<char> {
    line.trim_start().split('"').step_by(2).flat_map(str::chars).find(|letter| SEPARATORS.contains(letter))
}

/// `#N/A`, `#REF!`, `#WERT!` or `####` in the first cell of a row.
fn spreadsheet_error(line: &str) -> Option<&str> {
    let (first, rest) = line.split_once(SEPARATORS)?;
    let name = trimmed(first).strip_prefix('#')?;
    let is_error = (1..=24).contains(&name.len())
        && !name.starts_with(|letter: char| letter.is_ascii_digit())
        && (name.eq_ignore_ascii_case("n/a") || !name.contains(|letter: char| letter.is_lowercase() || letter == ' '));
    (is_error && rest.contains(char::is_alphanumeric)).then(|| trimmed(first))
}
