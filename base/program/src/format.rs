//! Results on standard output and errors on standard error, for people or for programs.

use std::error::Error;
use std::fmt::Display;
use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use clap::ValueEnum;
use nym_files::{conceal, escape, escape_json, escape_lines, shell_word, shorten};
use serde_json::{Value, json};
use tracing::Level;

use crate::{Exit, journal};

/// Characters of an error or a log entry, which may quote a peer.
pub(crate) const LONGEST_MESSAGE: usize = 4000;

/// How results and errors are printed. Characters that could control a terminal are escaped in both.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// For people.
    #[default]
    Text,
    /// For programs.
    Json,
}

impl Format {
    /// Prints a result in one of its two forms. A reader that has gone away, as in `… | head -1`, is no failure.
    pub fn print(self, text: impl Display, json: &Value) {
        let _closed = match self {
            Self::Text => writeln!(std::io::stdout().lock(), "{}", escape_lines(&text.to_string())),
            Self::Json => writeln!(std::io::stdout().lock(), "{}", escape_json(&json.to_string())),
        };
    }

    /// Prints an error with its causes, and returns what `main` ends with.
    pub fn fail(self, error: &dyn Error, exit: Exit) -> ExitCode {
        let (priority, report) = (journal::prefix(Level::ERROR), self.report(&sentence(error), exit, None));
        let _closed = writeln!(std::io::stderr().lock(), "{priority}{report}");
        exit.into()
    }

    /// An error as it is printed, without secrets. `chain` is a chain's own account of a refusal, which only programs get.
    pub fn report(self, sentence: &str, exit: Exit, chain: Option<Value>) -> String {
        // A difference comes with a table. Every other error is one line.
        let is_table = exit == Exit::Difference;
        let concealed = conceal(sentence);
        let sentence = concealed.as_ref();
        let sentence = if is_table { sentence.into() } else { shorten(sentence.trim_end(), LONGEST_MESSAGE) };
        match self {
            Self::Text => format!("error: {}", if is_table { escape_lines(&sentence) } else { escape(&sentence) }),
            Self::Json => {
                let json = json!({"error": sentence, "exit_code": exit.number(), "chain": chain});
                escape_json(&json.to_string()).into_owned()
            }
        }
    }
}

/// An error with those of its causes that it does not repeat itself.
pub fn sentence(error: &dyn Error) -> String {
    std::iter::successors(error.source(), |&cause| cause.source()).fold(error.to_string(), |words, cause| {
        let cause = cause.to_string();
        if words.contains(&cause) { words } else { format!("{words}: {cause}") }
    })
}

/// A path as a shell takes it, for commands that are printed.
pub fn quoted(path: &Path) -> String {
    shell_word(&path.to_string_lossy()).into_owned()
}
