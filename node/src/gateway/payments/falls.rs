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
/// Seconds after a batch's oldest spend date for which signers that do not answer are waited for. Later batches wait too.
const PATIENCE: i64 = 3 * 86_400;

impl Payments {
    /// The falls that some of these tickets may precede, oldest first.
    pub(super) async fn falls_since(&self, serials: &[SerialNumber]) -> Result<Vec<PastPrice>, ClientError> {
        let mut falls = self.provider.quorum().ecash.price_falls().await?;
        let oldest = self.oldest(serials);
        falls.retain(|fall| oldest.is_some_and(|oldest| fall.until.seconds() + EARLY >= u64::from(oldest)));
        Ok(falls)
    }

    fn oldest(&self, serials: &[SerialNumber]) -> Option<u32> {
        let ledger = self.ledger.lock();
        serials.iter().filter_map(|serial| Some(ledger.ticket(serial)?.spent.timestamp())).min()
    }

    /// The first of the falls before which a threshold of signers had the whole batch, if the pool covers that worth.
    ///
    /// It is not stored with the batch, because the price may fall after that was formed.
    pub(super) async fn date(
        &self,
        serials: &[SerialNumber],
        falls: &[PastPrice],
        generation: &KeyGeneration,
        now: i64,
    ) -> Result<Option<Timestamp>, Obstacle> {
        if falls.is_empty() {
            return Ok(None);
        }
        let answers = join_all(generation.signers.iter().map(|signer| self.claimant().verdicts(serials, signer))).await;
        let silent = answers.iter().filter(|answer| answer.is_err()).count();
        if answers.len() - silent < generation.threshold {
            return Err(Obstacle::NoVoters(Vec::new()));
        }
        let offers: Vec<_> = answers.into_iter().flatten().map(offer).collect();
        let left = self.provider.quorum().ecash.pool().await?.left.amount;
        let may_wait = self.oldest(serials).is_some_and(|oldest| now < i64::from(oldest) + PATIENCE);
        for fall in falls {
            let amount = fall.amount.checked_multiply_ratio(serials.len() as u64, TICKETBOOK_SIZE);
            if !amount.is_ok_and(|amount| amount <= left) {
                continue;
            }
            let time = Some(fall.until.seconds());
            let voters =
                offers.iter().filter(|offer| (0..serials.len()).all(|index| offer.includes(index, time))).count();
            if voters >= generation.threshold {
                return Ok(Some(fall.until));
            }
            if may_wait && voters + silent >= generation.threshold {
                return Err(Obstacle::NoVoters(Vec::new()));
            }
        }
        Ok(None)
    }
}

pub(super) fn offer(verdicts: Verdicts) -> Offer {
    let payable = verdicts.tickets.iter().map(|verdict| *verdict == TicketVerdict::Payable).collect();
    Offer { payable, takes_small_batch: verdicts.takes_small_batch, served_by: verdicts.served_by }
}
