//! Keeping the worth of tickets that were served before a fall of the price (`docs/protocol/payouts.md` §3.1).

use cosmwasm_std::Timestamp;
use futures::future::join_all;
use nym_api_requests::KeyGeneration;
use nym_api_requests::payouts::{TicketVerdict, Verdicts};
use nym_ecash::{SerialNumber, TICKETBOOK_SIZE};
use nyxd_client::ClientError;
use nyxd_client::ecash::contract::types::PastPrice;

use super::Payments;
use super::payouts::Obstacle;
use crate::gateway::ledger::Offer;

/// Seconds by which a signer may have recorded a ticket before its spend date began.
const EARLY: u64 = 86_400;

impl Payments {
    /// The falls that some of these tickets may precede, oldest first.
    pub(super) async fn falls_since(&self, serials: &[SerialNumber]) -> Result<Vec<PastPrice>, ClientError> {
        let mut falls = self.provider.quorum().ecash.price_falls().await?;
        let ledger = self.ledger.lock();
        let oldest = serials.iter().filter_map(|serial| Some(ledger.ticket(serial)?.spent.timestamp())).min();
        falls.retain(|fall| oldest.is_some_and(|oldest| fall.until.seconds() + EARLY >= u64::from(oldest)));
        Ok(falls)
    }

    /// The first of the falls before which a threshold of signers had the whole batch, if the pool covers that worth.
    ///
    /// It is not stored with the batch, because the price may fall after that was formed.
    pub(super) async fn date(
        &self,
        serials: &[SerialNumber],
        falls: &[PastPrice],
        generation: &KeyGeneration,
    ) -> Result<Option<Timestamp>, Obstacle> {
        if falls.is_empty() {
            return Ok(None);
        }
        let answers = join_all(generation.signers.iter().map(|signer| self.provider.verdicts(serials, signer))).await;
        if answers.iter().flatten().count() < generation.threshold {
            return Err(Obstacle::NoVoters(Vec::new()));
        }
        let offers: Vec<_> = answers.into_iter().flatten().flatten().map(offer).collect();
        let left = self.provider.quorum().ecash.pool().await?.left.amount;
        let is_possible = |fall: &&PastPrice| {
            let time = Some(fall.until.seconds());
            let voters = offers.iter().filter(|offer| (0..serials.len()).all(|index| offer.includes(index, time)));
            let amount = fall.amount.checked_multiply_ratio(serials.len() as u64, TICKETBOOK_SIZE);
            voters.count() >= generation.threshold && amount.is_ok_and(|amount| amount <= left)
        };
        Ok(falls.iter().find(is_possible).map(|fall| fall.until))
    }
}

pub(super) fn offer(verdicts: Verdicts) -> Offer {
    let payable = verdicts.tickets.iter().map(|verdict| *verdict == TicketVerdict::Payable).collect();
    Offer { payable, takes_small_batch: verdicts.takes_small_batch, served_by: verdicts.served_by }
}
