//! What a diagnosis finds: printed line by line, or at the end as JSON.

use std::fmt;

use nym_program::Format;
use serde_json::{Value, json};

use crate::error::{Error, Result};

/// What was seen of one endpoint or node, good or bad.
pub type Outcome = Result<String, String>;

#[derive(Clone, Copy)]
pub enum Stage {
    Chain,
    NymApi,
    Nodes,
    Stakes,
    Gateway,
    Layer(u8),
    Route,
    Exit,
}

pub struct Report {
    output: Format,
    findings: Vec<Value>,
    first_failure: Option<Stage>,
}

impl Report {
    pub fn new(output: Format) -> Self {
        Self { output, findings: Vec::new(), first_failure: None }
    }

    /// A stage fails if nothing of it works; clients get around the rest.
    pub fn tried(&mut self, stage: Stage, outcomes: Vec<Outcome>) {
        let fails = outcomes.iter().all(Result::is_err);
        self.record(stage, outcomes, fails);
    }

    /// Bad outcomes are warnings, unless the stage `fails`.
    pub(super) fn record(&mut self, stage: Stage, outcomes: Vec<Outcome>, fails: bool) {
        if fails {
            self.first_failure.get_or_insert(stage);
        }
        for outcome in outcomes {
            match outcome {
                Ok(detail) => self.note(stage, "ok", &detail),
                Err(detail) => self.note(stage, if fails { "failed" } else { "warning" }, &detail),
            }
        }
    }

    pub(crate) fn unless_failed<T>(&mut self, stage: Stage, result: Result<T, String>) -> Option<T> {
        result.map_err(|reason| self.tried(stage, vec![Err(reason)])).ok()
    }

    pub fn skipped(&mut self, stage: Stage, reason: &str) {
        self.note(stage, "skipped", reason);
    }

    pub fn finish(self) -> Result<()> {
        if self.output == Format::Json {
            let fails_at = self.first_failure.map(|stage| stage.to_string());
            self.output.print("", &json!({"fails_at": fails_at, "findings": self.findings}));
        }
        self.first_failure
            .map_or(Ok(()), |stage| Err(Error::Failed(format!("it fails at {stage}: {}", stage.remedy()))))
    }

    fn note(&mut self, stage: Stage, verdict: &str, detail: &str) {
        // Parts of it are the words of strangers.
        let (stage, detail) = (stage.to_string(), nym_files::escape(detail).into_owned());
        if self.output == Format::Text {
            self.output.print(format!("{verdict:8} {stage:8} {detail}"), &Value::Null);
        }
        self.findings.push(json!({"stage": stage, "verdict": verdict, "detail": detail}));
    }
}

impl Stage {
    fn remedy(self) -> &'static str {
        match self {
            Self::Chain => {
                "check this machine's connection and any trust anchor, or set other endpoints with --nyxd-urls"
            }
            Self::NymApi => "check this machine's connection, or set other URLs with --nym-apis",
            Self::Nodes => {
                "renew an expired trust anchor; otherwise try again in the next epoch, or with other endpoints"
            }
            Self::Stakes => "wait for more stake, or accept the risk with --require-stake-floors false",
            Self::Gateway => "choose another with --gateway, or pass --credentials-store if it requires tickets",
            Self::Layer(_) => "if every layer fails, choose another gateway; otherwise wait for the next epoch's nodes",
            Self::Route => "the nodes are up but cannot reach each other; wait for the next epoch's nodes",
            Self::Exit => "the mixnet works; choose another exit with --provider",
        }
    }
}

impl fmt::Display for Stage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Chain => "chain",
            Self::NymApi => "nym-api",
            Self::Nodes => "nodes",
            Self::Stakes => "stakes",
            Self::Gateway => "gateway",
            Self::Layer(layer) => return write!(formatter, "layer {layer}"),
            Self::Route => "route",
            Self::Exit => "exit",
        })
    }
}
