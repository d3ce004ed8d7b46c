//! Comparing what signers have signed for a deposit (`docs/protocol/signer-memory.md` §3.1). With 2t − n dishonest signers, two requests
//! that different honest ones have signed give two ticketbooks.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use nym_api_requests::memory::{DEPOSITS_PER_PAGE, DepositMemory};
use parking_lot::Mutex;

use super::Memory;
use crate::error::ApiResult;
use crate::shutdown::Shutdown;

/// Deposits that wait for a comparison.
const MAX_WAITING: usize = 100_000;
/// Rounds in which a deposit is compared, while some signer does not answer.
const MAX_ROUNDS: u32 = 12;
/// Polls of the other signers between two rounds. A page has up to 516 kB.
const POLLS_PER_ROUND: u32 = 10;

/// By deposit, the request that this signer has signed lately, and the rounds in which it was compared.
#[derive(Debug, Default)]
pub(super) struct Signed(Mutex<BTreeMap<u32, ([u8; 32], u32)>>);

impl Memory {
    /// Remembers a signature for the next comparison.
    pub(crate) fn note_signed(&self, deposit_id: u32, request: [u8; 32]) {
        let mut signed = self.state.signed.0.lock();
        if signed.len() < MAX_WAITING {
            signed.insert(deposit_id, (request, 0));
        }
    }

    /// Compares until the end.
    pub(crate) async fn keep_comparing(self: Arc<Self>, poll: Duration, shutdown: Shutdown) {
        while shutdown.sleep(poll * POLLS_PER_ROUND).await {
            tokio::select! {
                () = shutdown.triggered() => return,
                compared = self.compare_requests() => if let Err(error) = compared {
                    tracing::debug!(%error, "cannot compare requests with the other signers");
                },
            }
        }
    }

    /// Whichever of two honest signers signs later finds the other's request.
    async fn compare_requests(&self) -> ApiResult<()> {
        let generation = self.context.in_service()?;
        let waiting = std::mem::take(&mut *self.state.signed.0.lock()).into_iter().collect::<Vec<_>>();
        let others: Vec<_> = generation.public.signers.iter().filter(|signer| !self.context.is_this(signer)).collect();
        for deposits in waiting.chunk_by(|(one, _), (other, _)| one / DEPOSITS_PER_PAGE == other / DEPOSITS_PER_PAGE) {
            let page = deposits[0].0 / DEPOSITS_PER_PAGE;
            let lists = join_all(others.iter().map(|signer| self.current_list(signer, &generation.public, page))).await;
            for &(deposit_id, (request, rounds)) in deposits {
                let holds_another = |list: &Option<Vec<DepositMemory>>| match list
                    .as_ref()
                    .and_then(|list| list.get((deposit_id % DEPOSITS_PER_PAGE) as usize))
                {
                    Some(DepositMemory::Request(other)) => *other != request,
                    other => other == Some(&DepositMemory::Used),
                };
                let holders = others.iter().zip(&lists).filter(|(_, list)| holds_another(list));
                let signers: Vec<_> = holders.map(|(signer, _)| signer.api.as_str()).collect();
                if !signers.is_empty() {
                    self.metrics.conflicting_deposits.inc();
                    tracing::warn!(deposit_id, ?signers, "other signers have signed another request for this deposit");
                } else if lists.contains(&None) && rounds + 1 < MAX_ROUNDS {
                    self.state.signed.0.lock().insert(deposit_id, (request, rounds + 1));
                }
            }
        }
        Ok(())
    }
}
