//! Telling a client whether its next ticket was spent before (`docs/protocol/spent-tickets.md` §8).

use std::net::Ipv4Addr;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use nym_admission::{Peer, RateLimit};
use nym_api_requests::filter::WITNESSES;
use nym_api_requests::payouts::TicketVerdict;
use nym_ecash::SerialNumber;
use tokio::time::timeout;

use super::Payments;

/// The client waits for five seconds.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// One a second, which leaves this gateway's allowance at the signers to its payouts.
pub(super) fn lookup_limit() -> RateLimit {
    RateLimit::new(10, 1)
}

impl Payments {
    /// `None` if it cannot tell. A client that hears anything but "unspent" contacts the signers, and one signer can fill or stall the
    /// filter, so the gateway first queries them itself.
    pub(crate) async fn is_spent(&self, serial: &SerialNumber) -> Option<bool> {
        if self.ledger.lock().ticket(serial).is_some() {
            return Some(true);
        }
        let by_filter = Some(self.is_suspect(serial).await).filter(|_| self.spent.is_current());
        let everybody = Peer::at(Ipv4Addr::UNSPECIFIED.into());
        if by_filter == Some(false) || self.lookups.take(everybody, crate::unix_time()).is_err() {
            return by_filter;
        }
        timeout(LOOKUP_TIMEOUT, self.is_on_record(serial)).await.ok().flatten().or(by_filter)
    }

    /// At the signers of any accepted key generation: only earlier members may know a ticket.
    async fn is_on_record(&self, serial: &SerialNumber) -> Option<bool> {
        // A signer that has never heard of this gateway calls every ticket unknown. The second one shows that.
        let (generations, serials) = (self.keys.accepted(), [*serial, self.ledger.lock().any_confirmed()?]);
        let threshold = generations.first()?.threshold;
        let mut signers: Vec<_> = generations.iter().flat_map(|generation| &generation.signers).collect();
        signers.sort_by_key(|signer| &signer.owner);
        signers.dedup_by_key(|signer| &signer.owner);
        let mut answers: FuturesUnordered<_> =
            signers.iter().map(|signer| self.provider.verdicts(&serials, signer)).collect();
        let (witnesses, mut known, mut unknown) = (threshold.min(WITNESSES), 0, 0);
        while let Some(answer) = answers.next().await {
            match answer.ok().flatten().map(|verdicts| verdicts.tickets).unwrap_or_default()[..] {
                [] | [TicketVerdict::Unknown, TicketVerdict::Unknown] => {}
                [TicketVerdict::Unknown, ..] => unknown += 1,
                _ => known += 1,
            }
            if known >= witnesses || unknown >= threshold && known + answers.len() < witnesses {
                return Some(known >= witnesses);
            }
        }
        None
    }
}
