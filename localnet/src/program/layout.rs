//! Text cut to a window.

use std::time::Duration;

use crate::steps::Step;

/// Columns before a step's detail.
const INDENT: usize = 31;
/// With less room than this for it, the terminal's own wrapping reads better.
const NARROWEST_DETAIL: usize = 24;

/// The room in a terminal's window.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Size {
    pub columns: usize,
    pub lines: usize,
}

/// A step that is over, in one line with nothing left out.
pub fn whole(step: &Step) -> String {
    head(if step.ok { "ok" } else { "FAILED" }, &step.name, &format!("{:.1}", step.seconds)) + &step.detail
}

/// The same with its detail in a column. What went wrong stays whole, to be copied.
pub fn finished(step: &Step, size: Size) -> String {
    let room = size.columns.saturating_sub(INDENT);
    if !step.ok || room < NARROWEST_DETAIL {
        return whole(step);
    }
    let fit = |word: &str| if word.len() > room { shortened(word) } else { word.to_owned() };
    let words: Vec<_> = step.detail.split(' ').map(fit).collect();
    whole(&Step { detail: wrapped(&words.join(" "), room).join(&format!("\n{:INDENT$}", "")), ..step.clone() })
}

/// A step that runs.
pub fn running(name: &str, elapsed: Duration, progress: &str, size: Size) -> String {
    cut((head("…", name, &elapsed.as_secs().to_string()) + progress).trim_end(), size.columns)
}

fn head(mark: &str, name: &str, seconds: &str) -> String {
    format!("{mark:>2}  {name:<17} {seconds:>5} s  ")
}

/// Header and footer, wrapped, around as much of a table as there is room for. The table's first line is its heading.
pub fn board(header: &str, table: &[String], footer: &[String], size: Size) -> Vec<String> {
    let header = wrapped(header, size.columns);
    let footer: Vec<_> = footer.iter().flat_map(|text| wrapped(text, size.columns)).collect();
    let (mut table, room) = (table.to_vec(), size.lines.saturating_sub(header.len() + footer.len()));
    if room < 3 {
        table.clear();
    } else if table.len() > room {
        let hidden = table.split_off(room - 1).len();
        table.push(format!("… and {hidden} more nodes"));
    }
    [header, table, footer].iter().flatten().take(size.lines).map(|line| cut(line.trim_end(), size.columns)).collect()
}

fn cut(line: &str, columns: usize) -> String {
    if line.chars().count() <= columns {
        return line.to_owned();
    }
    line.chars().take(columns.saturating_sub(1)).chain(['…']).collect()
}

fn wrapped(text: &str, columns: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split([' ', '\n']) {
        match lines.last_mut() {
            Some(line) if line.chars().count() + word.chars().count() < columns => line.extend([" ", word]),
            _ => lines.extend(Vec::from_iter(word.chars()).chunks(columns).map(String::from_iter)),
        }
    }
    if lines.is_empty() { vec![String::new()] } else { lines }
}

/// The two ends of an address tell it apart.
pub fn shortened(address: &str) -> String {
    match (address.get(..6), address.get(address.len().saturating_sub(5)..)) {
        (Some(begin), Some(end)) => format!("{begin}…{end}"),
        _ => address.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hundreds_of_nodes_and_every_drop_reason_fit_any_window() {
        let reasons = [nym_node::DropReason::ALL.map(|reason| format!("1000000 {}", reason.name())).join(", ")];
        let table = vec!["a node".to_owned(); 241];
        for (columns, lines) in [(1, 1), (5, 300), (40, 5), (100, 12), (80, 24)] {
            let board = board("epoch 1", &table, &reasons, Size { columns, lines });
            assert!(board.len() <= lines && board.iter().all(|line| line.chars().count() <= columns), "{board:?}");
        }
        let text = board("epoch 1", &table, &reasons, Size { columns: 80, lines: 24 }).join(" ");
        assert!(text.ends_with(&reasons[0]), "{text}");
        assert!(text.contains(&format!("and {} more", 241 - text.matches("a node").count())), "{text}");
    }
}
