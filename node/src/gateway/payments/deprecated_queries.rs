//! Deprecated: telling a client of release 0.2.0 whether its next ticket was spent before. Later clients do not ask.

use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use nym_admission::{Peer, RateLimit};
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
    /// Also returns how many attestations the client needs.
    pub(crate) async fn ticket_status(&self, ticket: TicketQuery, peer: Peer) -> (TicketStatus, usize) {
        let (TicketQuery { serial, epoch_id, challenge }, generations) = (ticket, self.keys.accepted());
        let generation = generations.iter().find(|generation| generation.epoch_id == epoch_id);
        let needed = challenge.and(generation).map_or(0, |generation| generation.threshold);
        if self.ledger.lock().ticket(&serial).is_some() {
            return (TicketStatus::Spent, needed);
        }
        let by_filter = match (self.is_suspect(&serial).await, self.spent.is_current()) {
            (_, false) => TicketStatus::Unknown,
            (true, _) => TicketStatus::Spent,
            (false, _) => TicketStatus::Unspent(Vec::new()),
        };
        let needs_signers = challenge.is_some() || !matches!(by_filter, TicketStatus::Unspent(_));
        let Some(generation) = generation.filter(|_| needs_signers) else { return (by_filter, needed) };
        let request = AttestationRequest { serial, challenge: challenge.unwrap_or_default() };
        let by_signers = match self.lookups.add(request, peer) {
            Some(responses) => {
                let members: Vec<_> = generation.signers.iter().filter_map(|signer| signer.identity).collect();
                collect((&members, generation.threshold), request, responses).await
            }
            None => challenge.map(|_| TicketStatus::Unanswered),
        };
        (by_signers.unwrap_or(by_filter), needed)
    }

    /// Sends the batches. It never ends.
    pub(crate) async fn send_lookups(self: Arc<Self>) {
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
        let (generation, tickets) = (self.keys.in_service(), Vec::from_iter(batch.iter().map(|lookup| lookup.0)));
        let signers = generation.iter().flat_map(|generation| &generation.signers);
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
}

/// Only signers of the ticket's own key generation can clear it: it may have been spent before the others joined.
async fn collect(
    (members, threshold): (&[[u8; 32]], usize),
    ticket: AttestationRequest,
    mut responses: mpsc::UnboundedReceiver<Response>,
) -> Option<TicketStatus> {
    let (deadline, mut records, mut valid) = (Instant::now() + LOOKUP_TIMEOUT, 0, Vec::<Attestation>::new());
    while valid.len() < threshold {
        match timeout_at(deadline, responses.recv()).await.ok()?? {
            (_, AttestationResponse::Spent) => records += 1,
            (signer, AttestationResponse::Unspent { signature }) => {
                let attestation = Attestation { signer, signature };
                let is_new = valid.iter().all(|earlier| earlier.signer != signer);
                if members.contains(&signer) && is_new && attestation.is_valid(&ticket.serial, &ticket.challenge) {
                    valid.push(attestation);
                }
            }
        }
        if records >= threshold.min(WITNESSES) {
            return Some(TicketStatus::Spent);
        }
    }
    Some(TicketStatus::Unspent(valid))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn signers_that_have_joined_later_cannot_clear_a_ticket() {
        let ticket = AttestationRequest { serial: [1; 48], challenge: [2; 32] };
        let attest = |number| Attestation::new(&[number; 32].into(), &ticket.serial, &ticket.challenge);
        let members = [1, 2, 3].map(|number| attest(number).signer);
        for (signers, is_cleared) in [([4, 5, 1], false), ([1, 1, 4], false), ([4, 1, 2], true)] {
            let (sender, responses) = mpsc::unbounded_channel();
            for Attestation { signer, signature } in signers.map(attest) {
                assert!(sender.send((signer, AttestationResponse::Unspent { signature })).is_ok());
            }
            drop(sender);
            let expected = is_cleared.then(|| TicketStatus::Unspent(vec![attest(1), attest(2)]));
            assert_eq!(collect((&members, 2), ticket, responses).await, expected);
        }
    }

    #[test]
    fn one_network_cannot_fill_a_batch() {
        let (lookups, ticket) = (Lookups::new(), AttestationRequest { serial: [1; 48], challenge: [2; 32] });
        let add = |site, subnet| lookups.add(ticket, Peer::at([0x2001, 0xdb8, site, subnet, 0, 0, 0, 1].into()));
        let taken = (0..1000).filter_map(|subnet| add(0, subnet)).count();
        assert!((32..64).contains(&taken), "{taken}");
        assert_eq!(taken + (1..1000).filter_map(|site| add(site, 0)).count(), MAX_TICKETS);
    }
}
