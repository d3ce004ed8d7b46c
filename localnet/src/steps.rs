//! The walk's steps: what was done, how long it took, and whether reading it back from the
//! chain showed what it should.

use std::future::Future;
use std::time::Instant;

use parking_lot::Mutex;
use serde::Serialize;

use crate::error::LocalnetError;

/// One step of the walk.
#[derive(Clone, Debug, Serialize)]
pub struct Step {
    /// Name, for instance `bond`.
    pub name: String,
    /// Wall-clock seconds.
    pub seconds: f64,
    /// Whether the chain, read back, showed what the step should have done.
    pub ok: bool,
    /// What was seen: a figure when it held, the difference when it did not.
    pub detail: String,
}

/// What a step's check found.
pub struct Outcome {
    pub(crate) ok: bool,
    detail: String,
}

impl Outcome {
    /// The step held.
    pub fn held(detail: impl Into<String>) -> Self {
        Self { ok: true, detail: detail.into() }
    }

    /// The chain shows something else than expected.
    pub fn broken(detail: impl Into<String>) -> Self {
        Self { ok: false, detail: detail.into() }
    }

    /// What is wrong, if anything is.
    pub fn broken_detail(&self) -> Option<&str> {
        (!self.ok).then_some(self.detail.as_str())
    }

    /// Holds if nothing is listed as wrong; otherwise lists the first few of it.
    pub fn of(wrong: &[String], detail: impl Into<String>) -> Self {
        match wrong {
            [] => Self::held(detail),
            [first] => Self::broken(first.clone()),
            [first, rest @ ..] => Self::broken(format!("{first} (and {} more)", rest.len())),
        }
    }
}

/// What somebody who waits is told.
pub enum News<'a> {
    /// What the next steps are for.
    Heading(&'a str),
    /// The step of this name has begun, perhaps within another one.
    Begun(&'a str),
    /// How far the latest has come.
    Progress(&'a str),
    /// A step is over.
    Done(&'a Step),
}

/// All steps so far.
pub struct Steps {
    done: Mutex<Vec<Step>>,
    announce: Box<dyn Fn(News<'_>) + Send + Sync>,
}

impl Steps {
    /// None yet; each is announced when it begins and when it is done.
    pub(crate) fn announced_by(announce: impl Fn(News<'_>) + Send + Sync + 'static) -> Self {
        Self { done: Mutex::default(), announce: Box::new(announce) }
    }

    /// Runs a step and records it. A failure is recorded and handed on, since what comes
    /// later builds on it; a check that does not hold is recorded only.
    pub async fn run<T, F>(&self, name: &str, work: F) -> Result<T, LocalnetError>
    where
        F: Future<Output = Result<(T, Outcome), LocalnetError>>,
    {
        (self.announce)(News::Begun(name));
        let started = Instant::now();
        let result = work.await;
        let seconds = started.elapsed().as_secs_f64();
        let (value, outcome) = match result {
            Ok((value, outcome)) => (Ok(value), outcome),
            Err(error) => {
                let outcome = Outcome::broken(error.to_string());
                (Err(error), outcome)
            }
        };
        tracing::info!(step = name, ok = outcome.ok, "{}", outcome.detail);
        let step = Step { name: name.to_owned(), seconds, ok: outcome.ok, detail: outcome.detail };
        (self.announce)(News::Done(&step));
        self.done.lock().push(step);
        value
    }

    /// Says what the next steps are for.
    pub(crate) fn heading(&self, words: &str) {
        (self.announce)(News::Heading(words));
    }

    /// Says how far the running step has come.
    pub fn progress(&self, words: &str) {
        (self.announce)(News::Progress(words));
    }

    /// The steps in the order they were done.
    pub fn list(&self) -> Vec<Step> {
        self.done.lock().clone()
    }

    /// Fails with the first step that did not hold.
    pub fn check(&self) -> Result<(), LocalnetError> {
        match self.done.lock().iter().find(|step| !step.ok) {
            Some(step) => Err(LocalnetError::Step { name: step.name.clone(), detail: step.detail.clone() }),
            None => Ok(()),
        }
    }
}
