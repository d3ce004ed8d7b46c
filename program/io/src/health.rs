//! The results of the programs' `doctor` and `check` commands.

use serde::Serialize;

/// The result of one check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// All is well.
    Good,
    /// It works, but needs attention.
    Doubtful,
    /// It does not work.
    Bad,
}

impl Verdict {
    /// A check as a line of text, in which the name takes `width` columns.
    pub fn line(self, name: &str, width: usize, detail: &str) -> String {
        let mark = match self {
            Self::Good => "ok",
            Self::Doubtful => "warning",
            Self::Bad => "FAILED",
        };
        format!("{mark:<8} {name:<width$} {detail}")
    }
}
