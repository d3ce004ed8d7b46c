//! Fits a table into the terminal. Columns are hidden and sentences wrapped, but no word is ever cut.

use std::io::IsTerminal;

use comfy_table::Table;

use super::{STYLE, draw};

/// Headers of the columns that may be hidden, the least important first.
const OPTIONAL: [&str; 25] = [
    "Transaction",
    "Other account",
    "Fee",
    "Reward paid",
    "Identity Key",
    "Host",
    "History",
    "Pledge",
    "Country",
    "Cost changes",
    "If active",
    "Stake",
    "Cost",
    "Role",
    "In role",
    "Saturation",
    "Score",
    "Since block",
    "Gas",
    "Messages",
    "Height",
    "Chain",
    "Signed",
    "address",
    "owner",
];
/// Headers of last columns that hold sentences or lists.
const WRAPPED: [&str; 7] = ["Checks", "Pending", "Description", "Node Ids", "Command", "Runs", "Request"];
/// Other columns are hidden rather than wrapping one more narrowly than this.
const WRAP_WIDTH: usize = 20;
const DEFAULT_WIDTH: usize = 80;

/// The width that tables should have. Pipes get whole tables.
pub(crate) fn width() -> Option<usize> {
    STYLE.get()?.width
}

pub(super) fn measure() -> Option<usize> {
    let given = nym_io::environment::variables().get("COLUMNS").and_then(|columns| columns.parse::<usize>().ok());
    given.filter(|columns| *columns > 0).or_else(|| {
        let measured = || Table::new().width().filter(|columns| *columns > 0).map_or(DEFAULT_WIDTH, usize::from);
        std::io::stdout().is_terminal().then(measured)
    })
}

/// The table is still wider than `width` if its essential columns are.
pub(super) fn fitted(mut heads: Vec<&str>, mut rows: Vec<Vec<String>>, width: usize) -> String {
    let mut widths: Vec<_> = draw(&heads, &rows).column_max_content_widths().into_iter().map(usize::from).collect();
    let wraps = |heads: &[&str]| heads.last().is_some_and(|head| WRAPPED.contains(head));
    if wraps(&heads)
        && let Some(last) = widths.last_mut()
    {
        *last = WRAP_WIDTH.min(*last);
    }
    // Cells have a space on each side, and one between them.
    let total = |widths: &[usize]| (widths.iter().sum::<usize>() + 3 * widths.len()).saturating_sub(1);
    let all = heads.len();
    let is_empty =
        |index: &usize| !rows.is_empty() && rows.iter().all(|row| row.get(*index).is_none_or(String::is_empty));
    let empty = Vec::from_iter((0..all).filter(is_empty).map(|index| heads[index]));
    for optional in empty.into_iter().chain(OPTIONAL) {
        // The first column names the row.
        let Some(index) = heads.iter().position(|head| *head == optional).filter(|index| *index > 0) else { continue };
        if total(&widths) <= width {
            break;
        }
        heads.remove(index);
        widths.remove(index);
        for row in rows.iter_mut().filter(|row| index < row.len()) {
            row.remove(index);
        }
    }
    if wraps(&heads)
        && let Some(last) = widths.last()
    {
        let room = width.saturating_add(*last).saturating_sub(total(&widths));
        for cell in rows.iter_mut().filter_map(|row| row.last_mut()) {
            *cell = wrap(cell, room).join("\n");
        }
    }
    let table = draw(&heads, &rows);
    match all - heads.len() {
        0 => table.to_string(),
        hidden => format!("{table}\n{hidden} of {all} columns hidden; `--output json` has all"),
    }
}

/// Lines fitted into the terminal. What continues a line is indented further than any line, so that it cannot pass for one.
pub(crate) fn text(lines: &str) -> String {
    width().map_or_else(|| lines.to_owned(), |width| indented(lines, width))
}

fn indented(lines: &str, width: usize) -> String {
    const CONTINUED: &str = "\n    ";
    let fitted = lines.lines().map(|line| {
        if line.chars().count() <= width {
            return line.to_owned();
        }
        wrap(line, width.saturating_sub(CONTINUED.len() - 1)).join(CONTINUED)
    });
    fitted.collect::<Vec<_>>().join("\n")
}

/// Breaks at spaces only, so that addresses stay whole.
pub(crate) fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines = Vec::<String>::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.chars().count() + word.chars().count() < width => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::{draw, fitted, indented};

    #[test]
    fn columns_are_hidden_and_sentences_wrapped_but_no_value_is_cut() {
        let heads = vec!["Node Id", "Amount", "Since block", "Pending"];
        let row = ["7", "1234567.123456 nym", "12", "undelegated at the end of the epoch"];
        let rows = vec![row.map(str::to_owned).to_vec()];
        assert_eq!(fitted(heads.clone(), rows.clone(), 200), draw(&heads, &rows).to_string());
        let narrow = fitted(heads.clone(), rows.clone(), 56);
        assert!(narrow.lines().all(|line| line.chars().count() <= 56), "{narrow}");
        assert!(narrow.contains("1 of 4 columns hidden") && narrow.contains("epoch"), "{narrow}");
        assert!(fitted(heads, rows, 5).contains(row[1]));
    }

    #[test]
    fn an_empty_column_is_hidden_before_one_with_values() {
        let rows = vec![["7", "1234567", "", ""].map(str::to_owned).to_vec()];
        let narrow = fitted(vec!["Node Id", "Stake", "Score", "Name"], rows, 20);
        assert!(narrow.contains("1234567") && narrow.contains("2 of 4 columns hidden"), "{narrow}");
    }

    #[test]
    fn a_long_line_goes_on_behind_an_indent() {
        assert_eq!(indented("one: open\n  says: two three four", 16), "one: open\n  says: two\n    three four");
    }
}
