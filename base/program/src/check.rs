//! The result of a check, in `doctor` and in all other reports.

use std::fmt::Display;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// How a check went. A greater one is worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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

/// One line of a report. Each report has its own keys in JSON, which scripts read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    /// What was checked.
    pub name: &'static str,
    /// How it went.
    pub result: Verdict,
    /// What was found, and the remedy.
    pub detail: String,
    /// The label of a fault that a server's health model knows.
    pub cause: Option<&'static str>,
    /// The command to run next, unless the detail names it.
    pub next: Option<String>,
    /// Figures for programs, with their key in JSON.
    pub figures: Option<(&'static str, Value)>,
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

#[allow(missing_docs, reason = "they are named after the result or the field that they set")]
impl Check {
    pub fn new(name: &'static str, result: Verdict, detail: impl Display) -> Self {
        Self {
            name,
            result,
            detail: nym_files::conceal(&detail.to_string()).into_owned(),
            cause: None,
            next: None,
            figures: None,
        }
    }

    pub fn good(name: &'static str, detail: impl Display) -> Self {
        Self::new(name, Verdict::Good, detail)
    }

    pub fn unknown(name: &'static str, detail: impl Display) -> Self {
        Self::new(name, Verdict::Unknown, detail)
    }

    pub fn doubtful(name: &'static str, detail: impl Display) -> Self {
        Self::new(name, Verdict::Doubtful, detail)
    }

    pub fn bad(name: &'static str, detail: impl Display) -> Self {
        Self::new(name, Verdict::Bad, detail)
    }

    #[must_use]
    pub fn with_next(self, command: impl Into<String>) -> Self {
        Self { next: Some(command.into()), ..self }
    }
}
