//! What this signer asks others before it takes a ticket that they may know and it does not
//! (`docs/protocol/signer-memory.md` §6).

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_api_requests::ecash::TicketRejection;
use nym_api_requests::memory::{TicketEntry, payment_digest};
use nym_api_requests::{Consumed, KeyGeneration};
use nym_ecash::{CredentialSpendingData, EcashDay, SerialNumber};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::inheritance::always_meets;
use super::peers::{Answer, Answers, Conflict, Peers};
use super::{Memory, incomplete, keys_changing};
use crate::error::{ApiError, ApiResult};
use crate::workers::Busy;

/// Tickets that others are asked about at the same time.
const ASKED: usize = 128;
/// Undecided tickets that are remembered.
const REMEMBERED: usize = 4096;
/// Nobody is asked again about an undecided ticket for so long. Whoever has one could wait at all places with it.
const REST: Duration = Duration::from_secs(30);

/// Tickets that others are asked about, or could not decide on lately. Clones share them.
#[derive(Clone, Debug)]
pub(super) struct Inquiries {
    places: Arc<Semaphore>,
    tickets: Arc<Mutex<HashMap<SerialNumber, Ticket>>>,
}

#[derive(Clone, Copy, Debug)]
enum Ticket {
    /// Others are asked whether they accept this payment, given by its digest.
    Asked([u8; 32]),
    Undecided(Instant),
}

impl Ticket {
    fn is_current(&self) -> bool {
        match self {
            Self::Asked(_) => true,
            Self::Undecided(since) => since.elapsed() < REST,
        }
    }
}

impl Default for Inquiries {
    fn default() -> Self {
        Self { places: Arc::new(Semaphore::new(ASKED)), tickets: Arc::default() }
    }
}

impl Inquiries {
    /// Takes a place for a ticket, at once or not at all.
    fn begin(&self, serial: SerialNumber, payment: [u8; 32]) -> ApiResult<Inquiry> {
        let mut tickets = self.tickets.lock();
        if tickets.len() >= REMEMBERED {
            tickets.retain(|_, ticket| ticket.is_current());
        }
        if tickets.get(&serial).is_some_and(Ticket::is_current) {
            return Err(undecided());
        }
        let place = self.places.clone().try_acquire_owned();
        let place = place.map_err(|_| ApiError::from(Busy).with_consumed(Consumed::Unknown))?;
        tickets.insert(serial, Ticket::Asked(payment));
        Ok(Inquiry { inquiries: self.clone(), serial, is_undecided: false, _place: place })
    }

    /// The payment of a ticket that others are being asked about, by its digest.
    pub(super) fn payment(&self, serial: &SerialNumber) -> Option<[u8; 32]> {
        match self.tickets.lock().get(serial) {
            Some(Ticket::Asked(payment)) => Some(*payment),
            _ => None,
        }
    }
}

/// A ticket that others are asked about. Held until it is on record or refused: whoever asks this signer meanwhile hears of
/// the payment, so that of two that are shown to different signers at one moment not both are taken.
#[derive(Debug)]
pub(crate) struct Inquiry {
    inquiries: Inquiries,
    serial: SerialNumber,
    is_undecided: bool,
    _place: OwnedSemaphorePermit,
}

impl Drop for Inquiry {
    fn drop(&mut self) {
        let mut tickets = self.inquiries.tickets.lock();
        if self.is_undecided && tickets.len() <= REMEMBERED {
            tickets.insert(self.serial, Ticket::Undecided(Instant::now()));
        } else {
            tickets.remove(&self.serial);
        }
    }
}

impl Memory {
    /// Whether enough of those who may know better accept a payment that is new here, or why not. Nobody is asked where this
    /// signer's own record is enough; else what is returned has to be held until the ticket is on record.
    pub(crate) async fn accepted_elsewhere(
        &self,
        credential: &CredentialSpendingData,
    ) -> ApiResult<Result<Option<Inquiry>, TicketRejection>> {
        let Some(serial) = credential.payment.serial_numbers().first().copied() else { return Ok(Ok(None)) };
        // An old copy would take a second payment for the first, and the check before its vote covers only the second one's day.
        self.confirm(&*self.context.in_service()?).await?;
        let complete_from = self.complete_from().await?;
        // The earliest date of another payment with this ticket.
        let earliest = credential.spend_date.first_spending_day().unwrap_or(credential.spend_date);
        let peers = self.peers_to_ask(credential.epoch_id, credential.spend_date, complete_from <= earliest).await?;
        if peers.is_empty() {
            return Ok(Ok(None));
        }
        let payment = payment_digest(&credential.pay_info);
        let mut inquiry = self.state.inquiries.begin(serial, payment)?;
        let payment = bs58::encode(payment).into_string();
        let is_other = |answer: &Answer| answer.tickets[0].payment.as_ref().is_some_and(|known| *known != payment);
        let conflict = |answer: &Answer| match &answer.tickets[0] {
            // A claimed ticket is not recorded: its payer could have given the same payment info a later date.
            ticket if is_other(answer) || ticket.proposal.is_some() => Conflict::Found,
            ticket if ticket.payment.is_some() || answer.complete_from <= earliest => Conflict::Denied,
            _ => Conflict::Unsure,
        };
        let judge = |answers: &Answers| {
            for peers in &peers {
                let found = peers.answers(answers).filter(|answer| conflict(answer) == Conflict::Found).count();
                if found + peers.witnesses.needed > peers.generation.signers.len() {
                    let is_replay = 2 * peers.answers(answers).filter(|answer| is_other(answer)).count() < found;
                    return Some(Err(if is_replay {
                        TicketRejection::ReplayedTicket
                    } else {
                        TicketRejection::DoubleSpend
                    }));
                }
            }
            peers.iter().all(|peers| peers.rule_out(answers, conflict)).then_some(Ok(()))
        };
        let own = Answer { identity: None, complete_from, tickets: vec![TicketEntry::default()] };
        let answers = self.ask_peers(&peers, vec![serial], own, &|answers| judge(answers).is_some()).await;
        let verdict = judge(&answers);
        inquiry.is_undecided = verdict.is_none();
        Ok(verdict.ok_or_else(undecided)?.map(|()| Some(inquiry)))
    }

    /// Why this signer would refuse an unspent ticket of today, if it would. It asks about a serial number that no ticket has, so that
    /// no payer can make it look impaired.
    pub(super) async fn obstacle_to_tickets(&self) -> ApiResult<Option<String>> {
        let epoch_id = self.context.require_signer()?.epoch_id();
        if !self.state.trust().is_confirmed() {
            return Ok(Some("too few other signers have confirmed that its database is up to date".into()));
        }
        let today = self.context.today().await?;
        let earliest = today.first_spending_day().unwrap_or(today);
        let complete_from = self.complete_from().await?;
        let peers = self.peers_to_ask(epoch_id, today, complete_from <= earliest).await?;
        let conflict =
            |answer: &Answer| if answer.complete_from <= earliest { Conflict::Denied } else { Conflict::Unsure };
        let undecided = |answers: &Answers| peers.iter().find(|peers| !peers.rule_out(answers, conflict));
        let own = Answer { identity: None, complete_from, tickets: vec![TicketEntry::default()] };
        let answers = self.ask_peers(&peers, vec![[0; 48]], own, &|answers| undecided(answers).is_none()).await;
        Ok(undecided(&answers).map(|peers| {
            let silent: Vec<_> = self.silent(peers, &answers).iter().map(|signer| signer.api.as_str()).collect();
            let epoch_id = peers.generation.epoch_id;
            format!(
                "too few signers of DKG epoch {epoch_id} answer from complete records; these are silent: {silent:?}"
            )
        }))
    }

    /// The epoch to verify a payment under. If its own has expired since the spend date, that is the latest accepted one with
    /// the same master key, which the payer could have named as well.
    pub(crate) async fn verifying_epoch(&self, epoch_id: u64, spent: EcashDay) -> ApiResult<u64> {
        let generations = &self.context.generations;
        if generations.in_service().is_some_and(|in_service| in_service.epoch_id() < epoch_id) {
            self.keys.learn_signers().await;
        }
        if !generations.has_ended(epoch_id) {
            return Ok(epoch_id);
        }
        let expired = self.expired_since(spent).await?;
        let Some(stated) = expired.iter().find(|generation| generation.epoch_id == epoch_id) else {
            return Ok(epoch_id);
        };
        let same_key =
            generations.all().into_iter().rfind(|other| other.public.master().key() == stated.master().key());
        Ok(same_key.map_or(epoch_id, |generation| generation.epoch_id()))
    }

    /// Generations that were accepted throughout a day and no longer are.
    async fn expired_since(&self, day: EcashDay) -> ApiResult<Vec<KeyGeneration>> {
        let end = i64::from(day.timestamp()) + 86_399;
        if end >= self.context.now().await {
            return Ok(Vec::new());
        }
        let retired = self.retired().await.map_err(|error| error.with_consumed(Consumed::No))?;
        let usable =
            retired.iter().map(|retired| &retired.generation).filter(|generation| generation.is_usable_at(end));
        Ok(usable.filter(|generation| self.context.generations.has_ended(generation.epoch_id)).cloned().collect())
    }

    /// Whom to ask about a ticket: the signers of all keys under which it verifies. Its payer says which ones it is of, and a
    /// resharing keeps the common key. Left out are generations of which this signer's own record is enough.
    async fn peers_to_ask(&self, epoch_id: u64, spent: EcashDay, has_records: bool) -> ApiResult<Vec<Peers>> {
        let stated = self.context.generations.generation(epoch_id).ok_or_else(keys_changing)?;
        let (stated, accepted) = (&stated.public, self.context.generations.all());
        // Keys outlive their ticketbooks by a day, so tickets of today and yesterday need no query to the chain.
        let is_late = self.context.now().await - i64::from(spent.timestamp()) >= 2 * 86_400;
        let expired = if is_late { self.expired_since(spent).await? } else { Vec::new() };
        let generations = accepted.iter().map(|generation| &generation.public).chain(&expired);
        let same_key = generations.filter(|generation| generation.master().key() == stated.master().key());
        let is_remembered = |peers: &Peers| {
            let meets = peers.generation.epoch_id == stated.epoch_id || always_meets(stated, &peers.generation);
            has_records && (peers.is_member && meets || !self.kind.shares_records())
        };
        Ok(same_key.map(|generation| self.peers(generation)).filter(|peers| !is_remembered(peers)).collect())
    }
}

fn undecided() -> ApiError {
    incomplete(
        "this signer's records do not cover the ticket's key or date, and too few other signers have confirmed that \
         it is unspent: use the other signers, or retry in 30 s"
            .into(),
    )
    .with_consumed(Consumed::Unknown)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn undecided_tickets_rest_and_are_not_remembered_without_end() {
        let inquiries = Inquiries::default();
        let serial = |number: u32| {
            let mut serial = [0; 48];
            serial[..4].copy_from_slice(&number.to_be_bytes());
            serial
        };
        let first = inquiries.begin(serial(0), [1; 32]).unwrap();
        assert!(inquiries.begin(serial(0), [2; 32]).is_err());
        assert_eq!(inquiries.payment(&serial(0)), Some([1; 32]));
        drop(first);
        assert_eq!(inquiries.payment(&serial(0)), None);
        for number in 0..5000 {
            let mut inquiry = inquiries.begin(serial(number), [1; 32]).unwrap();
            inquiry.is_undecided = true;
        }
        assert!(inquiries.begin(serial(7), [1; 32]).is_err());
        assert_eq!(inquiries.tickets.lock().len(), REMEMBERED);
    }
}
