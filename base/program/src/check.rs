//! The result of a check, in `doctor` and in all other reports.

use serde::{Deserialize, Serialize};

/// The result of one check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It was seen to work.
    Good,
    /// It was not seen. This is no failure.
    Unknown,
    /// It works, but needs attention.
    Doubtful,
    /// It does not work.
    Bad,
}

/// One line of `doctor`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Check {
    /// What was checked.
    pub name: &'static str,
    /// How it went.
    pub result: Verdict,
    /// What was found, and the remedy.
    pub detail: String,
    /// The label of a fault that a server's health model knows.
    pub cause: Option<&'static str>,
}

impl Verdict {
    /// A check as a line of text, in which the name takes `width` columns.
    pub fn line(self, name: &str, width: usize, detail: &str) -> String {
        let mark = match self {
            Self::Good => "ok",
            Self::Unknown => "unknown",
            Self::Doubtful => "warning",
            Self::Bad => "FAILED",
        };
        format!("{mark:<8} {name:<width$} {detail}")
    }
}

impl Check {
    /// A check that only one program makes.
    pub fn new(name: &'static str, result: Verdict, detail: impl std::fmt::Display) -> Self {
        Self { name, result, detail: detail.to_string(), cause: None }
    }
}
