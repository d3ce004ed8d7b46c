//! Shares a node's answers among the tasks of a service, so that a question is asked once at each height.
//!
//! This lies below proofs and comparisons, which therefore see every answer. Reads stay monotonic: once an answer has come from
//! a later state, none from an earlier state is used again.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::{Instant, timeout};

use crate::ClientError;

/// The age limit of an answer. It bounds the staleness that a stalled subscription can cause.
const MAX_AGE: Duration = Duration::from_secs(1);
/// Distinct questions that are kept at one height.
const MAX_ENTRIES: usize = 256;

/// An answer, and the height of the state that it is from.
type Answer = (Vec<u8>, u64);
/// It is locked while the question is being asked.
type Entry = Arc<tokio::sync::Mutex<Option<(Answer, Instant)>>>;

#[derive(Default)]
pub(crate) struct Answers(Mutex<State>);

#[derive(Default)]
struct State {
    /// Answers are shared only while a subscription reports new blocks.
    is_enabled: bool,
    highest: u64,
    entries: HashMap<(&'static str, Vec<u8>), Entry>,
}

impl Answers {
    /// The answer that another task has received for this request, or else that of `ask`.
    pub(super) async fn get(
        &self,
        path: &'static str,
        request: &[u8],
        ask: BoxFuture<'_, Result<Answer, ClientError>>,
    ) -> Result<Answer, ClientError> {
        let (entry, highest) = self.entry(path, request);
        // A request that hangs must not make a queue of those behind it.
        let mut held = match &entry {
            Some(entry) => timeout(MAX_AGE, entry.lock()).await.ok(),
            None => None,
        };
        if let Some(Some((answer, asked_at))) = held.as_deref()
            && answer.1 >= highest
            && asked_at.elapsed() < MAX_AGE
        {
            return Ok(answer.clone());
        }
        let asked_at = Instant::now();
        let answer = ask.await?;
        let mut state = self.state();
        state.highest = state.highest.max(answer.1);
        if let Some(held) = &mut held {
            **held = Some((answer.clone(), asked_at));
        }
        Ok(answer)
    }

    /// Forgets all answers, also those of requests that are still open.
    pub(super) fn clear(&self) {
        let mut state = self.state();
        *state = State { is_enabled: state.is_enabled, ..State::default() };
    }

    /// The same, and says whether blocks are reported from now on.
    pub(crate) fn reset(&self, is_enabled: bool) {
        *self.state() = State { is_enabled, ..State::default() };
    }

    fn entry(&self, path: &'static str, request: &[u8]) -> (Option<Entry>, u64) {
        let mut state = self.state();
        let is_kept = state.is_enabled && state.entries.len() < MAX_ENTRIES;
        (is_kept.then(|| state.entries.entry((path, request.to_vec())).or_default().clone()), state.highest)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no holder of this lock panics")
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use std::sync::atomic::AtomicU64;
    use std::sync::atomic::Ordering::SeqCst;

    use super::*;

    /// A node at some height, which takes 10 ms for an answer.
    #[derive(Default)]
    struct Node {
        answers: Answers,
        height: AtomicU64,
        requests: AtomicU64,
    }

    impl Node {
        fn subscribed() -> Self {
            let node = Self::default();
            node.answers.reset(true);
            node
        }

        /// The height of the answer, and the number of requests so far.
        async fn ask(&self, question: &str) -> (u64, u64) {
            let ask = Box::pin(async {
                self.requests.fetch_add(1, SeqCst);
                let height = self.height.load(SeqCst);
                tokio::time::sleep(Duration::from_millis(10)).await;
                Ok((Vec::new(), height))
            });
            (self.answers.get("query", question.as_bytes(), ask).await.unwrap().1, self.requests.load(SeqCst))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_question_is_asked_once_at_a_height() {
        let node = Node::subscribed();
        assert_eq!(tokio::join!(node.ask("a"), node.ask("a")), ((0, 1), (0, 1)));
        assert_eq!((node.ask("a").await, node.ask("b").await), ((0, 1), (0, 2)));
        node.height.store(1, SeqCst);
        node.answers.reset(true);
        assert_eq!(node.ask("a").await, (1, 3));
    }

    #[tokio::test(start_paused = true)]
    async fn no_answer_is_older_than_an_earlier_one_while_the_subscription_is_late() {
        let node = Node::subscribed();
        node.ask("a").await;
        node.height.store(1, SeqCst);
        assert_eq!((node.ask("b").await.0, node.ask("a").await.0), (1, 1));
        node.height.store(2, SeqCst);
        tokio::time::sleep(MAX_AGE).await;
        assert_eq!(node.ask("a").await.0, 2);
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_that_was_open_at_a_new_block_is_not_kept() {
        let node = Node::subscribed();
        let block = async {
            tokio::time::sleep(Duration::from_millis(5)).await;
            node.height.store(1, SeqCst);
            node.answers.clear();
        };
        assert_eq!(tokio::join!(node.ask("a"), block).0, (0, 1));
        assert_eq!(node.ask("a").await, (1, 2));
    }

    #[tokio::test(start_paused = true)]
    async fn nothing_is_shared_without_a_subscription() {
        let node = Node::default();
        assert_eq!((node.ask("a").await, node.ask("a").await), ((0, 1), (0, 2)));
    }
}
