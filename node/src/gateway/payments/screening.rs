//! Telling a client whether its next ticket was spent before (`docs/protocol/spent-tickets.md` §8).

use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use nym_admission::{Peer, RateLimit};
use nym_api_requests::KeyGeneration;
use nym_api_requests::attestations::{
    Attestation, AttestationRequest, AttestationResponse, MAX_TICKETS, TicketQuery, TicketStatus,
};
use nym_api_requests::filter::WITNESSES;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::Payments;

/// The client waits for five seconds.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);
/// The minimum time between two requests to a signer. It leaves half of this gateway's allowance there to its payouts.
const BATCH_INTERVAL: Duration = Duration::from_millis(100);

/// A signer's identity, and its response.
type Response = ([u8; 32], AttestationResponse);
/// The channel gets one response per signer.
type Lookup = (AttestationRequest, mpsc::UnboundedSender<Response>);

/// The tickets that wait for the next request to the signers.
pub(super) struct Lookups {
    /// A client cannot make its first payment without a lookup, so a few addresses must not be able to fill the batches.
    limit: RateLimit,
    batch: Mutex<Vec<Lookup>>,
    added: Notify,
}

impl Lookups {
    pub(super) fn new() -> Self {
        Self { limit: RateLimit::new(32, 5), batch: Mutex::default(), added: Notify::new() }
    }

    /// `None` if a limit is reached.
    fn add(&self, ticket: AttestationRequest, mut peer: Peer) -> Option<mpsc::UnboundedReceiver<Response>> {
        // One customer can have a whole /48.
        if let Peer::At(IpAddr::V6(address)) = &mut peer {
            *address &= Ipv6Addr::from_bits(u128::MAX << 80);
        }
        let mut batch = Some(self.batch.lock()).filter(|batch| batch.len() < MAX_TICKETS)?;
        self.limit.take(peer, crate::unix_time()).ok()?;
        let (sender, responses) = mpsc::unbounded_channel();
        batch.push((ticket, sender));
        self.added.notify_one();
        Some(responses)
    }
}

impl Payments {
    /// A client that hears anything but "unspent" contacts the signers, and one signer can fill or stall the filter. So the gateway
    /// queries the signers in those cases too, and not only if the client wants attestations.
    pub(crate) async fn ticket_status(
        &self,
        TicketQuery { serial, challenge }: TicketQuery,
        peer: Peer,
    ) -> TicketStatus {
        if self.ledger.lock().ticket(&serial).is_some() {
            return TicketStatus::Spent;
        }
        let by_filter = Some(self.is_suspect(&serial).await).filter(|_| self.spent.is_current());
        let (mut by_signers, mut attestations) = (None, Vec::new());
        if by_filter != Some(false) || challenge.is_some() {
            let request = AttestationRequest { serial, challenge: challenge.unwrap_or_default() };
            match self.lookups.add(request, peer) {
                Some(responses) => by_signers = self.is_on_record(request, responses, &mut attestations).await,
                None if challenge.is_some() => return TicketStatus::Unanswered,
                None => {}
            }
        }
        match by_signers.or(by_filter) {
            Some(true) => TicketStatus::Spent,
            Some(false) => TicketStatus::Unspent(if challenge.is_some() { attestations } else { Vec::new() }),
            None => TicketStatus::Unknown,
        }
    }

    /// Sends the batches. It never ends.
    pub(super) async fn send_lookups(self: Arc<Self>) {
        loop {
            self.lookups.added.notified().await;
            let batch = std::mem::take(&mut *self.lookups.batch.lock());
            if !batch.is_empty() {
                tokio::spawn(timeout(LOOKUP_TIMEOUT, self.clone().query_signers(batch)));
                sleep(BATCH_INTERVAL).await;
            }
        }
    }

    async fn query_signers(self: Arc<Self>, batch: Vec<Lookup>) {
        let (generations, tickets) = (self.keys.accepted(), Vec::from_iter(batch.iter().map(|lookup| lookup.0)));
        let signers = generations.iter().take(1).flat_map(|in_service| &in_service.signers);
        let mut requests = Vec::new();
        for (identity, signer) in signers.filter_map(|signer| Some((signer.identity?, signer))) {
            let (request, batch) = (self.provider.attestations(&tickets, signer), &batch);
            requests.push(async move {
                for ((_, client), response) in batch.iter().zip(request.await.unwrap_or_default()) {
                    let _has_enough = client.send((identity, response));
                }
            });
        }
        join_all(requests).await;
    }

    /// Collects attestations for each accepted key generation, because the gateway does not know which has signed the ticket.
    async fn is_on_record(
        &self,
        ticket: AttestationRequest,
        mut responses: mpsc::UnboundedReceiver<Response>,
        valid: &mut Vec<Attestation>,
    ) -> Option<bool> {
        let (generations, deadline) = (self.keys.accepted(), Instant::now() + LOOKUP_TIMEOUT);
        let (witnesses, mut records) = (generations.first()?.threshold.min(WITNESSES), 0);
        while records < witnesses && !generations.iter().all(|generation| is_attested(generation, valid)) {
            let Ok(Some(response)) = timeout_at(deadline, responses.recv()).await else { break };
            match response {
                (_, AttestationResponse::Spent) => records += 1,
                (signer, AttestationResponse::Unspent { signature }) => {
                    let attestation = Attestation { signer, signature };
                    let is_new = valid.iter().all(|earlier| earlier.signer != signer);
                    if is_new && attestation.is_valid(&ticket.serial, &ticket.challenge) {
                        valid.push(attestation);
                    }
                }
            }
        }
        Some(records >= witnesses).filter(|is_spent| *is_spent || is_attested(&generations[0], valid))
    }
}

fn is_attested(generation: &KeyGeneration, attestations: &[Attestation]) -> bool {
    let is_member = |identity: [u8; 32]| generation.signers.iter().any(|signer| signer.identity == Some(identity));
    attestations.iter().filter(|attestation| is_member(attestation.signer)).count() >= generation.threshold
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_network_cannot_fill_a_batch() {
        let (lookups, ticket) = (Lookups::new(), AttestationRequest { serial: [1; 48], challenge: [2; 32] });
        let add = |site, subnet| lookups.add(ticket, Peer::at([0x2001, 0xdb8, site, subnet, 0, 0, 0, 1].into()));
        let taken = (0..1000).filter_map(|subnet| add(0, subnet)).count();
        assert!((32..64).contains(&taken), "{taken}");
        assert_eq!(taken + (1..1000).filter_map(|site| add(site, 0)).count(), MAX_TICKETS);
    }
}
