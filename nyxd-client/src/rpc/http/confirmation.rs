//! With a trust anchor, what cannot be proved counts only if two endpoints say it (`docs/protocol/topology.md` §1.1).

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tendermint_rpc::Method;
use tokio::time::{Instant, timeout};

use super::HttpClient;
use crate::redacted;
use crate::rpc::claim::{Claim, Reply};
use crate::rpc::endpoint::Silence;

/// After this one more endpoint gets the request.
const HEDGE_DELAY: Duration = Duration::from_secs(1);
/// How long endpoints may differ: one may know a block that the other does not know yet.
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The answers of a round in which no two endpoints have agreed.
#[derive(Default)]
struct Round {
    claims: Vec<(usize, Claim)>,
    refusals: Vec<(usize, Vec<u8>)>,
    silences: Vec<(usize, Silence)>,
}

impl HttpClient {
    /// The answer that two endpoints give. In a pool of two, one is enough while the other is down.
    pub(super) async fn confirmed(&self, method: Method, request: &str) -> Result<Vec<u8>, Silence> {
        let end = Instant::now() + AGREEMENT_TIMEOUT.min(self.pool.patience);
        loop {
            let mut round = match self.round(method, request).await {
                Ok(claim) => return Ok(claim.into_bytes()),
                Err(round) => round,
            };
            let may_settle = round.claims.len() > 1
                || round
                    .silences
                    .iter()
                    .any(|(_, silence)| matches!(silence, Silence::Behind { .. } | Silence::Limited(_)));
            if may_settle && Instant::now() < end {
                tokio::time::sleep(RETRY_PAUSE).await;
                continue;
            }
            let name = |index: usize| redacted(&self.pool.endpoints[index].url);
            return match round.claims.len() {
                0 | 1 if round.refusals.len() > round.claims.len().max(self.needs_two().into()) => {
                    Ok(round.refusals.swap_remove(0).1)
                }
                0 => Err(round.silences.swap_remove(0).1),
                1 if !self.needs_two() => {
                    let (index, claim) = round.claims.swap_remove(0);
                    if !self.pool.has_warned.swap(true, Ordering::Relaxed) {
                        tracing::warn!(node = name(index), "only one of the two RPC nodes answers, and it is trusted");
                    }
                    self.pool.current.store(index, Ordering::Relaxed);
                    Ok(claim.into_bytes())
                }
                1 => {
                    let silent = round.silences.iter().map(|(index, silence)| format!("{}: {silence}", name(*index)));
                    let refusing =
                        round.refusals.iter().map(|(index, _)| format!("{} refuses the request", name(*index)));
                    Err(Silence::Failed(format!(
                        "no second endpoint confirms the answer of {} ({}); to trust one endpoint, name only that",
                        name(round.claims[0].0),
                        silent.chain(refusing).collect::<Vec<_>>().join("; ")
                    )))
                }
                _ => Err(Silence::Failed(format!(
                    "{} give different answers, so one of them is faulty or dishonest",
                    round.claims.iter().map(|(index, _)| name(*index)).collect::<Vec<_>>().join(" and ")
                ))),
            };
        }
    }

    /// Whether every answer that can be compared is that of two endpoints.
    pub(crate) fn needs_two(&self) -> bool {
        self.confirms() && self.pool.endpoints.len() > 2
    }

    /// Sends the request to two endpoints, and to one more for each that fails, is slow or differs.
    async fn round(&self, method: Method, request: &str) -> Result<Claim, Round> {
        let (pool, mut round) = (&*self.pool, Round::default());
        let send = |index: usize| async move {
            let endpoint = &pool.endpoints[index];
            let answer = async {
                self.ensure_fit(endpoint, method).await?;
                self.ask_endpoint(endpoint, method, request).await
            };
            (index, answer.await)
        };
        let mut order = pool.order();
        if !self.needs_two() && !pool.endpoints[order[0]].is_resting() && pool.endpoints[order[1]].is_resting() {
            order.truncate(1);
        }
        let (mut waiting, mut unanswered) =
            (order.iter().copied().skip(2), Vec::from_iter(order.iter().copied().take(2)));
        let mut sent: FuturesUnordered<_> = unanswered.iter().copied().map(send).collect();
        while !sent.is_empty() {
            if let Ok(Some((index, answer))) = timeout(HEDGE_DELAY, sent.next()).await {
                unanswered.retain(|other| *other != index);
                match answer.and_then(|answer| Reply::of(method, &answer.bytes).ok_or(Silence::NotRpc)) {
                    Ok(Reply::Claim(claim)) => {
                        pool.endpoints[index].note_success();
                        if let Some(at) = round.claims.iter().position(|(_, other)| other.confirms(&claim)) {
                            let first = round.claims.swap_remove(at);
                            return Ok(self.settle(method, request, [first, (index, claim)], &round, &unanswered));
                        }
                        round.claims.push((index, claim));
                    }
                    Ok(Reply::Refusal(refusal)) => round.refusals.push((index, refusal)),
                    Err(silence) => {
                        pool.pass_over(index, &silence);
                        round.silences.push((index, silence));
                    }
                }
                if !sent.is_empty() {
                    continue;
                }
            }
            if let Some(index) = waiting.next() {
                unanswered.push(index);
                sent.push(send(index));
            }
        }
        Err(round)
    }

    /// Takes the earlier of two matching answers. Requests that cannot be compared, such as broadcasts, then go to one of the two.
    fn settle(
        &self,
        method: Method,
        request: &str,
        mut pair: [(usize, Claim); 2],
        round: &Round,
        slow: &[usize],
    ) -> Claim {
        let pool = &*self.pool;
        pair.sort_by_key(|(_, claim)| claim.height);
        let [(one, claim), (other, _)] = pair;
        for (index, _) in round.claims.iter().filter(|(_, outvoted)| outvoted.contradicts(&claim, method)) {
            let endpoint = &pool.endpoints[*index];
            if endpoint.note_contradiction() {
                let node = redacted(&endpoint.url);
                tracing::warn!(node, "two other RPC nodes contradict this one: it is faulty or dishonest");
            }
        }
        for index in slow {
            pool.endpoints[*index].note_silence(&Silence::Failed("it is slower than two others".into()));
        }
        if ![one, other].contains(&pool.current.load(Ordering::Relaxed)) {
            pool.current.store(one, Ordering::Relaxed);
        }
        if let Some(height) =
            claim.height.filter(|_| method == Method::AbciQuery && !super::names_height(method, request))
        {
            pool.note_height(height);
        }
        claim
    }
}
