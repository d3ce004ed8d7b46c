//! With a trust anchor, what cannot be proved counts only if two endpoints say it (`docs/protocol/topology.md` §1.1).

use std::sync::atomic::Ordering;
use std::time::Duration;

use tendermint_rpc::Method;
use tokio::time::Instant;

use super::{HttpClient, names_height, repeat_pauses};
use crate::agreement::{Answer, Doubt, Evidence, Policy, Round};
use crate::rpc::claim::{Claim, Reply};
use crate::rpc::endpoint::Silence;
use crate::{Block, redacted};

/// How long endpoints may differ: one may know a block that the other does not know yet.
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// What an endpoint gives instead of a claim: the text of its refusal, or silence.
type Failure = Result<Vec<u8>, Silence>;

impl HttpClient {
    /// The answer that two endpoints give. In a pool of two, one is enough while the other is down.
    pub(super) async fn confirmed(&self, method: Method, request: &str) -> Result<Vec<u8>, Silence> {
        let (pool, end) = (&*self.pool, Instant::now() + AGREEMENT_TIMEOUT.min(self.pool.patience));
        let mut pauses = repeat_pauses();
        loop {
            let mut order = pool.order();
            if !self.needs_two() && !pool.endpoints[order[0]].is_resting() && pool.endpoints[order[1]].is_resting() {
                order.truncate(1);
            }
            let requests: Vec<_> = order.into_iter().map(|index| (index, self.claim(index, method, request))).collect();
            let Round { verdict, others, failures, slow } = Policy::POOL.gather(requests).await;
            let may_settle = matches!(verdict, Err(Doubt::Disagreement(..)))
                || failures
                    .iter()
                    .any(|(_, failure)| matches!(failure, Err(Silence::Behind { .. } | Silence::Limited(_))));
            match verdict {
                Ok((answer, Evidence::TwoEndpoints)) => {
                    self.settle(method, request, &answer, &others, &slow);
                    return Ok(answer.value.into_bytes());
                }
                _ if may_settle && Instant::now() < end => tokio::time::sleep(RETRY_PAUSE).await,
                Ok((answer, _)) => {
                    if !pool.has_warned.swap(true, Ordering::Relaxed) {
                        let node = redacted(&pool.endpoints[answer.endpoint].url);
                        tracing::warn!(node, "only one of the two RPC nodes answers, and it is trusted");
                    }
                    pool.current.store(answer.endpoint, Ordering::Relaxed);
                    return Ok(answer.value.into_bytes());
                }
                Err(doubt) => {
                    let lacks_block = names_height(request) && failures.iter().any(|(_, failure)| failure.is_ok());
                    match pauses.next().filter(|pause| lacks_block && Instant::now() + *pause < end) {
                        Some(pause) => tokio::time::sleep(pause).await,
                        None => return self.explain(doubt, &others, failures),
                    }
                }
            }
        }
    }

    /// Whether every answer that can be compared is that of two endpoints.
    pub(crate) fn needs_two(&self) -> bool {
        self.confirms() && self.pool.endpoints.len() > 2
    }

    async fn claim(&self, index: usize, method: Method, request: &str) -> Result<(Block, Claim), Failure> {
        let endpoint = &self.pool.endpoints[index];
        let answer = async {
            self.ensure_fit(endpoint, method).await?;
            self.ask_endpoint(endpoint, method, request).await
        };
        match answer.await.and_then(|answer| Reply::of(method, &answer.bytes).ok_or(Silence::NotRpc)) {
            Ok(Reply::Claim(claim)) => {
                endpoint.note_success();
                Ok((claim.block(), claim))
            }
            Ok(Reply::Refusal(refusal)) => {
                if names_height(request) {
                    endpoint.note_missing_block();
                }
                Err(Ok(refusal))
            }
            Err(silence) => {
                self.pool.pass_over(index, &silence);
                Err(Err(silence))
            }
        }
    }

    /// Requests that cannot be compared, such as broadcasts, go to one of the endpoints that have agreed.
    fn settle(&self, method: Method, request: &str, agreed: &Answer<Claim>, others: &[Answer<Claim>], slow: &[usize]) {
        let (pool, claim) = (&*self.pool, &agreed.value);
        let (agreeing, outvoted): (Vec<&Answer<Claim>>, _) =
            others.iter().partition(|other| Policy::POOL.agree(other, agreed));
        for other in outvoted {
            let endpoint = &pool.endpoints[other.endpoint];
            if other.value.is_of_same_state(claim, method) && endpoint.note_contradiction() {
                let node = redacted(&endpoint.url);
                tracing::warn!(node, "two other RPC nodes contradict this one: it is faulty or dishonest");
            }
        }
        for index in slow {
            pool.endpoints[*index].note_silence(&Silence::Failed("it is slower than two others".into()));
        }
        if agreeing.iter().all(|other| other.endpoint != pool.current.load(Ordering::Relaxed)) {
            pool.current.store(agreed.endpoint, Ordering::Relaxed);
        }
        if let Some(height) = claim.height.filter(|_| method == Method::AbciQuery && !names_height(request)) {
            pool.note_height(height);
        }
    }

    /// A refusal counts if as many endpoints give one as an answer needs.
    fn explain(&self, doubt: Doubt, claims: &[Answer<Claim>], mut failures: Vec<(usize, Failure)>) -> Failure {
        let name = |index: usize| redacted(&self.pool.endpoints[index].url);
        let names = claims.iter().map(|claim| name(claim.endpoint)).collect::<Vec<_>>().join(" and ");
        failures.sort_by_key(|(_, failure)| failure.is_ok());
        let silences = failures.partition_point(|(_, failure)| failure.is_err());
        let describe = |(index, failure): &(usize, Failure)| match failure {
            Ok(_) => format!("{} refuses the request", name(*index)),
            Err(silence) => format!("{}: {silence}", name(*index)),
        };
        match doubt {
            Doubt::Disagreement(..) => {
                Err(Silence::Failed(format!("{names} give different answers, so one of them is faulty or dishonest")))
            }
            _ if failures.len() - silences > usize::from(self.needs_two()) => failures.swap_remove(silences).1,
            Doubt::Silent => failures.swap_remove(0).1,
            _ => Err(Silence::Failed(format!(
                "no second endpoint confirms the answer of {names} ({}); to trust one endpoint, name only that",
                failures.iter().map(describe).collect::<Vec<_>>().join("; ")
            ))),
        }
    }
}
