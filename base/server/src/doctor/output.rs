//! The lines and the JSON of `doctor`.

use nym_files::escape;
use nym_program::{COMMIT, Check, Format, Verdict};
use serde_json::{Value, json};

/// How a server's checks are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// The usual one, with names that take so many columns.
    Width(usize),
    /// The credential proxy's. Scripts look for `BAD`, and for an `ok` in each check's JSON.
    Proxy,
}

impl Layout {
    /// Prints a check for people. Programs get all checks with the verdict.
    pub fn print_line(self, output: Format, check: &Check) {
        if output == Format::Text {
            output.print(self.line(check), &Value::Null);
        }
    }

    /// Returns whether no check has failed.
    pub(super) fn print_verdict(self, output: Format, checks: &[Check]) -> bool {
        let ok = checks.iter().all(|check| check.result != Verdict::Bad);
        let verdict = verdict(checks);
        let json = json!({
            "ok": ok,
            "verdict": verdict,
            "checks": Vec::from_iter(checks.iter().map(|check| self.json(check))),
            "version": env!("CARGO_PKG_VERSION"),
            "commit": COMMIT,
        });
        output.print(format_args!("verdict: {}", escape(&verdict)), &json);
        ok
    }

    pub(super) fn json(self, check: &Check) -> Value {
        let mut json =
            json!({"name": check.name, "result": check.result, "detail": check.detail, "cause": check.cause});
        if self == Self::Proxy {
            json["ok"] = json!(check.result != Verdict::Bad);
        }
        json
    }

    pub(super) fn line(self, check: &Check) -> String {
        let line = match self {
            Self::Width(width) => check.result.line(check.name, width, &check.detail),
            Self::Proxy => {
                let mark = match check.result {
                    Verdict::Good => "ok",
                    Verdict::Unknown => "?",
                    Verdict::Doubtful => "warn",
                    Verdict::Bad => "BAD",
                };
                format!("{mark:5} {:8} {}", check.name, check.detail)
            }
        };
        escape(&line).into_owned()
    }
}

/// It names only results that occur, since scripts search the output for them.
pub(super) fn verdict(checks: &[Check]) -> String {
    let with = |result| checks.iter().filter(move |check| check.result == result);
    let words = [
        (Verdict::Bad, "failed"),
        (Verdict::Doubtful, "with a warning"),
        (Verdict::Unknown, "unknown"),
        (Verdict::Good, "ok"),
    ];
    let counts = words.into_iter().map(|(result, word)| (with(result).count(), word)).filter(|(count, _)| *count > 0);
    let counts = counts.map(|(count, word)| format!("{count} {word}")).collect::<Vec<_>>().join(", ");
    let mut failed: Vec<_> = with(Verdict::Bad).map(|check| format!("`{}`", check.name)).collect();
    failed.dedup();
    if !failed.is_empty() {
        format!("not healthy, because of {} ({counts})", failed.join(", "))
    } else if with(Verdict::Good).count() < checks.len() {
        format!("no check has failed ({counts})")
    } else {
        format!("healthy ({counts})")
    }
}
