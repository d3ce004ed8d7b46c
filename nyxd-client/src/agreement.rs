//! The one rule for believing the chain's endpoints, with a policy for each use (`docs/protocol/topology.md` §1.1).

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use nym_io::clock::unix_seconds;
use tokio::time::{Instant, timeout};

use crate::Block;
use crate::proofs::light::TOLERANCE;

/// Seconds for which a block is recent.
const MAX_LAG: u64 = 60;

/// Why an answer is believed, the weakest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Evidence {
    /// One endpoint gives it, and the policy needs no second.
    OneEndpoint,
    /// Two endpoints give it.
    TwoEndpoints,
    /// A light client has verified it.
    Proof,
}

/// Why no answer is believed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// No endpoint has answered.
    Silent,
    /// One has, and the policy needs two.
    Unconfirmed,
    /// Only one of several has a proof, and its block is this many seconds old.
    Stale(u64),
    /// Two agree, but are this many seconds behind a third. Either they lag, or it lies about the time.
    Behind(u64),
    /// No two agree. Their lowest and highest blocks have these heights.
    Disagreement(u64, u64),
}

/// One endpoint's answer.
#[derive(Debug)]
pub struct Answer<T> {
    /// The caller's number for the endpoint.
    pub endpoint: usize,
    /// The block that it is about. A height or time that the endpoint does not report is 0.
    pub block: Block,
    /// What must be equal.
    pub value: T,
}

/// The outcome of one request to several endpoints.
#[derive(Debug)]
pub struct Round<T, E> {
    /// The answer that is believed.
    pub verdict: Result<(Answer<T>, Evidence), Doubt>,
    /// All other answers.
    pub others: Vec<Answer<T>>,
    /// The endpoints that have failed, in that order.
    pub failures: Vec<(usize, E)>,
    /// The endpoints that were asked, and were not waited for.
    pub slow: Vec<usize>,
}

/// How many endpoints are asked, and which answer counts.
#[derive(Clone, Copy, Debug)]
pub struct Policy {
    first_requests: usize,
    /// After this one more endpoint is asked.
    hedge_delay: Duration,
    /// Once one endpoint has answered, the others get only the hedge delay, or twice its time if that is longer.
    abandons_slow: bool,
    /// The distance at which equal answers still confirm each other.
    max_distance: Block,
    prefers_later: bool,
    /// One answer is enough if there are at most this many endpoints.
    trusts_one_of: usize,
    /// Endpoints are asked until the answer is of a recent block, and those that lag do not count.
    needs_recent: bool,
    /// Each request verifies a proof of its answer.
    is_proved: bool,
}

impl Policy {
    /// A signer's node and its `second_validator`.
    pub const SECOND_NODE: Self = Self {
        first_requests: usize::MAX,
        hedge_delay: Duration::from_secs(3),
        abandons_slow: false,
        max_distance: Block { height: u64::MAX, time: 15 },
        prefers_later: false,
        trusts_one_of: 1,
        needs_recent: false,
        is_proved: false,
    };
    /// Transfers to a credential proxy, and the height from which they count.
    pub const TRANSFERS: Self =
        Self { max_distance: Block { height: 10, time: u64::MAX }, prefers_later: true, ..Self::SECOND_NODE };
    /// A pool with a trust anchor.
    pub const POOL: Self = Self {
        first_requests: 2,
        hedge_delay: Duration::from_secs(1),
        max_distance: Block { height: 20, time: MAX_LAG },
        trusts_one_of: 2,
        ..Self::SECOND_NODE
    };
    /// The name service, without a proof.
    pub const NAMES: Self = Self {
        first_requests: 2,
        abandons_slow: true,
        max_distance: Block { height: u64::MAX, time: u64::MAX },
        prefers_later: true,
        needs_recent: true,
        ..Self::SECOND_NODE
    };
    /// The node list, without a proof. The follower limits what one endpoint can change.
    pub const TOPOLOGY: Self = Self { trusts_one_of: usize::MAX, ..Self::NAMES };
    /// A proof of the latest state.
    pub const LATEST_PROOF: Self = Self { first_requests: 1, is_proved: true, ..Self::NAMES };
    /// A proof of the state at a named height.
    pub const PAST_PROOF: Self = Self { needs_recent: false, ..Self::LATEST_PROOF };

    /// Sends the first requests, and one more for each that fails, is slow or leaves the verdict open.
    pub async fn gather<T: PartialEq, E, F>(self, requests: Vec<(usize, F)>) -> Round<T, E>
    where
        F: Future<Output = Result<(Block, T), E>>,
    {
        let (start, endpoints, mut waiting) = (Instant::now(), requests.len(), requests.into_iter());
        let (mut answers, mut failures, mut slow) = (Vec::new(), Vec::new(), Vec::new());
        let (mut sent, mut more, mut delay) = (FuturesUnordered::new(), self.first_requests, self.hedge_delay);
        let mut verdict = Err(Doubt::Silent);
        loop {
            for (endpoint, request) in waiting.by_ref().take(std::mem::replace(&mut more, 1)) {
                slow.push(endpoint);
                sent.push(async move { (endpoint, request.await) });
            }
            let (endpoint, result) = match timeout(delay, sent.next()).await {
                Ok(Some(response)) => response,
                Err(_) if !self.abandons_slow || answers.is_empty() || waiting.len() > 0 => continue,
                _ => break,
            };
            slow.retain(|other| *other != endpoint);
            match result {
                Ok((block, value)) => answers.push(Answer { endpoint, block, value }),
                Err(error) => {
                    failures.push((endpoint, error));
                    continue;
                }
            }
            let now = unix_seconds();
            verdict = self.judge(&answers, endpoints, now);
            let confirmed = verdict.ok().filter(|(_, evidence)| *evidence > Evidence::OneEndpoint);
            if confirmed.is_some_and(|(index, _)| self.is_recent(answers[index].block, now)) {
                break;
            } else if self.abandons_slow && answers.len() == 1 {
                delay = delay.max(2 * start.elapsed());
            }
            more = usize::from(sent.is_empty());
        }
        let verdict = verdict.map(|(index, evidence)| (answers.remove(index), evidence));
        Round { verdict, others: answers, failures, slow }
    }

    /// The same for answers that name no block. The endpoints are numbered from 0.
    pub async fn gather_values<T: PartialEq, E, F>(self, requests: Vec<F>) -> Round<T, E>
    where
        F: Future<Output = Result<T, E>>,
    {
        let without_block = |request: F| async move { request.await.map(|value| (Block::default(), value)) };
        let requests: Vec<_> = requests.into_iter().map(without_block).enumerate().collect();
        self.gather(requests).await
    }

    /// The index of the answer that is believed at the Unix time `now`, if that many `endpoints` could have answered.
    pub(crate) fn judge<T: PartialEq>(
        self,
        answers: &[Answer<T>],
        endpoints: usize,
        now: u64,
    ) -> Result<(usize, Evidence), Doubt> {
        let block = |index: usize| answers[index].block;
        // A block from the future counts as one of now, so that no endpoint can make the others look old.
        let newest = answers.iter().map(|answer| answer.block.time).max().ok_or(Doubt::Silent)?.min(now);
        let is_confirmed =
            |index: &usize| answers.iter().filter(|other| self.agree(other, &answers[*index])).count() > 1;
        let candidates = (0..answers.len()).filter(|index| self.is_proved || is_confirmed(index));
        let chosen = match self.prefers_later {
            true => candidates.max_by_key(|index| (block(*index).time, block(*index).height)),
            false => candidates.min_by_key(|index| (block(*index).height, block(*index).time)),
        };
        let Some(index) = chosen else {
            let current: Vec<_> = (0..answers.len()).filter(|index| self.is_recent(block(*index), newest)).collect();
            let heights = current.iter().map(|index| block(*index).height);
            return match current[..] {
                [index] if endpoints <= self.trusts_one_of => Ok((index, Evidence::OneEndpoint)),
                [_] => Err(Doubt::Unconfirmed),
                _ => Err(Doubt::Disagreement(heights.clone().min().unwrap_or(0), heights.max().unwrap_or(0))),
            };
        };
        // The mixnet goes on while the chain is halted. But one endpoint of several could replay an old block.
        let (age, may_be_replay) = (now.saturating_sub(block(index).time), answers.len() < endpoints.min(2));
        match self.is_proved {
            true if self.needs_recent && may_be_replay && age > u64::from(TOLERANCE) => Err(Doubt::Stale(age)),
            true => Ok((index, Evidence::Proof)),
            false if self.is_recent(block(index), newest) => Ok((index, Evidence::TwoEndpoints)),
            false => Err(Doubt::Behind(newest - block(index).time)),
        }
    }

    pub(crate) fn agree<T: PartialEq>(self, one: &Answer<T>, other: &Answer<T>) -> bool {
        one.block.height.abs_diff(other.block.height) <= self.max_distance.height
            && one.block.time.abs_diff(other.block.time) <= self.max_distance.time
            && one.value == other.value
    }

    fn is_recent(self, block: Block, time: u64) -> bool {
        !self.needs_recent || block.time.saturating_add(MAX_LAG) >= time
    }
}

#[cfg(test)]
mod tests {
    use super::Doubt::{Behind, Disagreement, Silent, Stale, Unconfirmed};
    use super::Evidence::{OneEndpoint, Proof, TwoEndpoints};
    use super::*;

    #[test]
    fn each_policy_gives_its_verdict() {
        const NOW: u64 = 100_000;
        // An answer is its value, its block's height, and that block's age in seconds.
        let cases = [
            (Policy::SECOND_NODE, 2, vec![], Err(Silent)),
            (Policy::SECOND_NODE, 1, vec![('a', 9, 0)], Ok((0, OneEndpoint))),
            (Policy::SECOND_NODE, 2, vec![('a', 9, 0)], Err(Unconfirmed)),
            (Policy::SECOND_NODE, 2, vec![('a', 90, 0), ('a', 9, 15)], Ok((1, TwoEndpoints))),
            (Policy::SECOND_NODE, 2, vec![('a', 9, 0), ('a', 8, 16)], Err(Disagreement(8, 9))),
            (Policy::SECOND_NODE, 2, vec![('a', 9, 0), ('b', 9, 0)], Err(Disagreement(9, 9))),
            (Policy::TRANSFERS, 1, vec![('a', 9, 0)], Ok((0, OneEndpoint))),
            (Policy::TRANSFERS, 2, vec![('a', 9, 0)], Err(Unconfirmed)),
            (Policy::TRANSFERS, 3, vec![('a', 9, 0), ('a', 900, 0), ('a', 19, 0)], Ok((2, TwoEndpoints))),
            (Policy::TRANSFERS, 2, vec![('a', 9, 0), ('a', 20, 0)], Err(Disagreement(9, 20))),
            (Policy::POOL, 2, vec![('a', 9, 0)], Ok((0, OneEndpoint))),
            (Policy::POOL, 3, vec![('a', 9, 0)], Err(Unconfirmed)),
            (Policy::POOL, 3, vec![('b', 1, 0), ('a', 29, 0), ('a', 9, 60)], Ok((2, TwoEndpoints))),
            (Policy::POOL, 2, vec![('a', 30, 0), ('a', 9, 0)], Err(Disagreement(9, 30))),
            (Policy::POOL, 2, vec![('a', 9, 0), ('a', 9, 61)], Err(Disagreement(9, 9))),
            (Policy::TOPOLOGY, 8, vec![('a', 9, 0)], Ok((0, OneEndpoint))),
            (Policy::TOPOLOGY, 2, vec![('a', 900, 0), ('a', 9, 5000)], Ok((0, TwoEndpoints))),
            (Policy::TOPOLOGY, 2, vec![('a', 9, 5000), ('a', 8, 5001)], Ok((0, TwoEndpoints))),
            (Policy::TOPOLOGY, 2, vec![('b', 1, 61), ('a', 9, 0)], Ok((1, OneEndpoint))),
            (Policy::TOPOLOGY, 3, vec![('c', 1, 61), ('b', 8, 60), ('a', 9, 0)], Err(Disagreement(8, 9))),
            (Policy::TOPOLOGY, 3, vec![('b', 1, 61), ('b', 1, 61), ('a', 9, 0)], Err(Behind(61))),
            (Policy::TOPOLOGY, 3, vec![('b', 900, -5000), ('a', 9, 1), ('a', 9, 0)], Ok((2, TwoEndpoints))),
            (Policy::NAMES, 1, vec![('a', 9, 0)], Ok((0, OneEndpoint))),
            (Policy::NAMES, 2, vec![('b', 1, 61), ('a', 9, 0)], Err(Unconfirmed)),
            (Policy::LATEST_PROOF, 3, vec![('a', 9, 3600)], Ok((0, Proof))),
            (Policy::LATEST_PROOF, 3, vec![('a', 9, 3601)], Err(Stale(3601))),
            (Policy::LATEST_PROOF, 1, vec![('a', 9, 3601)], Ok((0, Proof))),
            (Policy::LATEST_PROOF, 3, vec![('a', 9, 3601), ('b', 8, 3602)], Ok((0, Proof))),
            (Policy::PAST_PROOF, 3, vec![('a', 9, 3601)], Ok((0, Proof))),
        ];
        for (policy, endpoints, given, verdict) in cases {
            let answer = |(endpoint, &(value, height, age)): (usize, &(char, u64, i64))| Answer {
                endpoint,
                block: Block { height, time: NOW.saturating_add_signed(-age) },
                value,
            };
            let answers: Vec<_> = given.iter().enumerate().map(answer).collect();
            assert_eq!(policy.judge(&answers, endpoints, NOW), verdict, "{given:?} of {endpoints} under {policy:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn one_more_endpoint_is_asked_for_each_that_fails_is_slow_or_differs() {
        // An endpoint answers with a letter, fails (`!`), or hangs (`-`).
        async fn respond(response: char) -> Result<char, ()> {
            match response {
                '!' => Err(()),
                '-' => std::future::pending().await,
                letter => Ok(letter),
            }
        }
        for (policy, responses, verdict, failed, slow) in [
            (Policy::POOL, "aa!", Ok(('a', TwoEndpoints)), 0, vec![]),
            (Policy::POOL, "!aa!", Ok(('a', TwoEndpoints)), 1, vec![]),
            (Policy::POOL, "-baa", Ok(('a', TwoEndpoints)), 0, vec![0]),
            (Policy::POOL, "!!a", Err(Unconfirmed), 2, vec![]),
            (Policy::TOPOLOGY, "-a-", Ok(('a', OneEndpoint)), 0, vec![0, 2]),
            (Policy::PAST_PROOF, "!a!", Ok(('a', Proof)), 1, vec![]),
            (Policy::SECOND_NODE, "", Err(Silent), 0, vec![]),
        ] {
            let requests: Vec<_> = responses.chars().map(respond).collect();
            let round = policy.gather_values(requests).await;
            let found = round.verdict.map(|(answer, evidence)| (answer.value, evidence));
            assert_eq!((found, round.failures.len(), round.slow), (verdict, failed, slow), "{responses}");
        }
    }
}
