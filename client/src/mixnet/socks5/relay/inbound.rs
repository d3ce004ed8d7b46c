//! What has come for a connection, put in order.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use nym_client_core::streams::Ordered;
use nym_service_providers_common::socks5::{Failure, Segment};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// Signs of life that may stay away.
const SILENCES: u32 = 5;

/// Messages of the other end that the socket has not got yet. Clones share them. Whoever puts them in bounds [`Self::bytes`].
#[derive(Clone)]
pub struct Inbound(watch::Sender<State>);

struct State {
    pieces: Ordered,
    /// Bytes of the one that the socket is getting.
    writing: usize,
    /// The sequence number that ends them in good order.
    last: Option<u64>,
    reset: Option<(u64, Failure)>,
    failure: Option<Failure>,
    /// What the other end has passed on.
    passed: u64,
    keep_alive: Duration,
    deadline: Instant,
    bytes: usize,
    in_all: Arc<AtomicUsize>,
}

impl Inbound {
    /// An empty one, whose bytes are counted in `in_all`, too. Each end says something after `keep_alive`, and twice as long is a
    /// message awaited that later ones have overtaken: a client whose line was down has to reconnect first.
    pub fn new(in_all: Arc<AtomicUsize>, keep_alive: Duration) -> Self {
        Self(watch::Sender::new(State {
            pieces: Ordered::default(),
            writing: 0,
            last: None,
            reset: None,
            failure: None,
            passed: 0,
            keep_alive,
            deadline: Instant::now() + SILENCES * keep_alive,
            bytes: 0,
            in_all,
        }))
    }

    /// Takes a message, in any order and any number of times.
    pub fn take(&self, segment: Segment) {
        self.0.send_modify(|state| {
            let gap = state.pieces.gap();
            match segment {
                _ if state.failure.is_some() => {}
                Segment::Data { sequence, is_last, data } => {
                    state.pieces.insert(sequence, data);
                    if is_last {
                        state.pieces.end_at(state.last.get_or_insert(sequence).saturating_add(1));
                    }
                }
                Segment::Window(passed) => state.passed = state.passed.max(passed),
                Segment::Reset { sequence, failure } => {
                    state.pieces.end_at(state.reset.get_or_insert((sequence, failure)).0)
                }
            }
            state.count();
            match state.pieces.gap() {
                None => state.deadline = Instant::now() + SILENCES * state.keep_alive,
                new if new != gap => state.deadline = Instant::now() + 2 * state.keep_alive,
                Some(_) => {}
            }
        });
    }

    /// The memory that it takes.
    pub fn bytes(&self) -> usize {
        self.0.borrow().bytes
    }

    /// Ends the connection now, and drops what waits.
    pub fn fail(&self, failure: Failure) {
        self.0.send_modify(|state| {
            state.failure.get_or_insert(failure);
            (state.pieces, state.writing) = Default::default();
            state.count();
        });
    }

    /// Returns after [`Self::fail`], or when the other end or one of its messages stays away.
    pub async fn failed(&self) -> Failure {
        loop {
            let deadline = self.0.borrow().deadline;
            let news = self.until(|state| (state.failure.is_some() || state.deadline < deadline).then_some(()));
            let _ = timeout_at(deadline, news).await;
            let state = self.0.borrow();
            let missing = if state.pieces.gap().is_some() { Failure::Lost } else { Failure::Silent };
            if let Some(failure) = state.failure.or((state.deadline <= Instant::now()).then_some(missing)) {
                return failure;
            }
        }
    }

    /// Returns if the connection ends before the other end has sent anything.
    pub async fn refused(&self) -> Failure {
        self.until(|state| state.failure.or(state.reset.and_then(|(at, failure)| (at == 0).then_some(failure)))).await
    }

    /// The next bytes, which count until this is called again; `None` after the last.
    pub(super) async fn next(&self) -> Result<Option<Vec<u8>>, Failure> {
        let (mut changes, mut next) = (self.0.subscribe(), None);
        loop {
            self.0.send_if_modified(|state| {
                next = state.next();
                false
            });
            match next.take() {
                Some(next) => return next,
                None => changes.changed().await.expect("the sender is borrowed"),
            }
        }
    }

    /// Returns when the other end has passed on so much.
    pub(super) async fn passed(&self, cost: u64) {
        self.until(|state| (state.passed >= cost).then_some(())).await;
    }

    pub(super) fn keep_alive(&self) -> Duration {
        self.0.borrow().keep_alive
    }

    pub(super) async fn reset(&self) -> Failure {
        self.until(|state| state.reset).await.1
    }

    /// Whether the other end has given the connection up.
    pub fn is_reset(&self) -> bool {
        self.0.borrow().reset.is_some()
    }

    async fn until<T>(&self, look: impl Fn(&State) -> Option<T>) -> T {
        let mut changes = self.0.subscribe();
        loop {
            if let Some(found) = look(&changes.borrow_and_update()) {
                return found;
            }
            changes.changed().await.expect("the sender is borrowed");
        }
    }
}

impl State {
    /// `None` while it is still to come.
    fn next(&mut self) -> Option<Result<Option<Vec<u8>>, Failure>> {
        let piece = self.pieces.pop();
        self.writing = piece.as_ref().map_or(0, Vec::len);
        self.count();
        match (piece, self.reset) {
            (Some(piece), _) => Some(Ok(Some(piece))),
            _ if !self.pieces.is_complete() => None,
            (_, Some((at, failure))) if self.last.is_none_or(|last| last >= at) => Some(Err(failure)),
            _ => Some(Ok(None)),
        }
    }

    fn count(&mut self) {
        let bytes = usize::try_from(self.pieces.weight()).expect("it is in memory") + self.writing;
        self.in_all.fetch_add(bytes.wrapping_sub(std::mem::replace(&mut self.bytes, bytes)), Ordering::Relaxed);
    }
}

impl Drop for State {
    fn drop(&mut self) {
        self.in_all.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
