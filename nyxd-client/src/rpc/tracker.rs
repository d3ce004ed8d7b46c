//! Broadcasting the same bytes until their outcome is known or the time is up.

use std::time::Duration;

use futures::future::BoxFuture;
use sha2::{Digest, Sha256};
use tokio::time::Instant;

use super::broadcast::Broadcast;
use super::inclusion::Waiter;
use super::outcome::{End, Search, still_valid};
use crate::{ChainFailure, ClientError, QueryClient, SignedTransaction};

/// The first pause between looks; each later one is twice as long, up to the poll interval. A transaction may be in its
/// block before the subscription stands, and its inclusion may be reported before the node can look it up.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
/// Poll intervals between looks while inclusions are reported, and between looks that go beyond the index.
const SLOW_POLL: u32 = 4;
/// Poll intervals after which an accepted transaction is broadcast again: a node that restarts loses its mempool.
const REBROADCAST: u32 = 20;

/// How long to follow a transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Until {
    Accepted,
    Ended,
}

/// What all broadcasts so far show.
enum State {
    Unsent,
    RefusedOnce,
    RefusedAgain(ChainFailure),
    /// Some node may have it.
    InDoubt,
    Accepted,
}

pub(super) struct Tracker {
    search: Search,
    pub(super) waiter: Waiter,
    /// Whether inclusions were reported before the first broadcast.
    was_listening: bool,
    state: State,
    last_error: Option<String>,
}

impl Tracker {
    /// For a transaction that no node has seen.
    pub(super) fn new(queries: QueryClient, signed: SignedTransaction) -> Self {
        let waiter = queries.inclusions().wait_for(Sha256::digest(signed.bytes.as_slice()).into());
        let was_listening = waiter.is_listening();
        Self { search: Search::new(queries, signed), waiter, was_listening, state: State::Unsent, last_error: None }
    }

    /// For one that may have been broadcast before.
    pub(super) fn resumed(queries: QueryClient, signed: SignedTransaction) -> Self {
        Self { state: State::InDoubt, was_listening: false, ..Self::new(queries, signed) }
    }

    pub(super) fn signed(&self) -> &SignedTransaction {
        &self.search.signed
    }

    pub(super) fn is_accepted(&self) -> bool {
        matches!(self.state, State::Accepted)
    }

    /// Why the outcome is unknown.
    pub(super) fn reason(&self) -> String {
        self.last_error.clone().unwrap_or_else(|| still_valid(self.signed()))
    }

    /// The error for an outcome that is unknown.
    pub(super) fn unknown(&self) -> ClientError {
        let (hash, waited) = (self.signed().hash, self.search.queries.config().inclusion_timeout);
        if self.is_accepted() {
            ClientError::NotIncluded { hash, waited, last: self.last_error.clone() }
        } else {
            ClientError::Uncertain { hash, reason: self.reason() }
        }
    }

    /// `None` if the outcome is still open. Boxed so that it is compiled here, not again in each dependent crate.
    pub(super) fn follow(&mut self, until: Until) -> BoxFuture<'_, Option<End>> {
        Box::pin(async move {
            let config = self.search.queries.config();
            let (interval, timeout, start) = (config.poll_interval, config.inclusion_timeout, Instant::now());
            let (mut broadcast_at, mut searched_at) = (start, start);
            let (mut pause, mut heard) = (FIRST_PAUSE, false);
            loop {
                if !self.is_accepted() || broadcast_at.elapsed() >= interval * REBROADCAST {
                    self.broadcast().await;
                    broadcast_at = Instant::now();
                }
                if until == Until::Accepted && self.is_accepted() {
                    return None;
                }
                let left = timeout.saturating_sub(start.elapsed());
                let thorough = !self.is_accepted() || left.is_zero() || searched_at.elapsed() >= interval * SLOW_POLL;
                if thorough {
                    searched_at = Instant::now();
                }
                let end = self.look(thorough).await;
                if end.is_some() || left.is_zero() {
                    self.search.queries.forget_answers();
                    return end;
                }
                // A subscription that is older than the transaction cannot miss it.
                if self.was_listening && !heard && self.is_accepted() && self.waiter.is_listening() {
                    pause = interval * SLOW_POLL;
                }
                tokio::select! {
                    () = self.waiter.included(), if !heard => (heard, pause) = (true, FIRST_PAUSE),
                    () = tokio::time::sleep(pause.min(left)) => {
                        let is_reported = !heard && self.is_accepted() && self.waiter.is_listening();
                        pause = (pause * 2).min(interval * if is_reported { SLOW_POLL } else { 1 });
                    }
                }
            }
        })
    }

    async fn broadcast(&mut self) {
        let queries = &self.search.queries;
        // The node may drop what it has accepted, or refuse it for reasons of its own.
        if !matches!(self.state, State::Unsent) {
            queries.rpc().rotate();
        }
        let answer = queries.broadcast(&self.signed().bytes).await;
        self.last_error = match &answer {
            Broadcast::Accepted => None,
            Broadcast::Invalid(failure) => Some(failure.log.clone()),
            Broadcast::Inconclusive(reason) => Some(reason.clone()),
        };
        self.state = match (&self.state, answer) {
            (State::Accepted, _) | (_, Broadcast::Accepted) => State::Accepted,
            (State::InDoubt, _) | (_, Broadcast::Inconclusive(_)) => State::InDoubt,
            (State::Unsent, Broadcast::Invalid(_)) => State::RefusedOnce,
            (_, Broadcast::Invalid(failure)) => State::RefusedAgain(failure),
        };
    }

    async fn look(&mut self, thorough: bool) -> Option<End> {
        match (self.search.look(thorough).await, &self.state) {
            (Ok(None), State::RefusedAgain(failure)) => Some(End::Invalid(failure.clone())),
            (Ok(end), _) => end,
            (Err(error), _) => {
                self.last_error = Some(error.to_string());
                None
            }
        }
    }
}
