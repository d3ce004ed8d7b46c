//! What this signer asks others before it takes a ticket that they may know and it does not
//! (`docs/protocol/signer-memory.md` §6).

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use ed25519_dalek::VerifyingKey;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_api_requests::ecash::TicketRejection;
use nym_api_requests::memory::{TicketMemory, TicketQuestion, payment_digest};
use nym_api_requests::{Consumed, SignedMessage};
use nym_ecash::{CredentialSpendingData, SerialNumber};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use url::Url;

use super::inheritance::{Witnesses, always_meets};
use super::{Memory, incomplete};
use crate::error::{ApiError, ApiResult};
use crate::keys::Generation;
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

/// What the signers of a generation have said of a payment so far.
struct Hearing {
    generation: Arc<Generation>,
    witnesses: Witnesses,
    accepting: usize,
    spent_otherwise: usize,
    claimed: usize,
}

impl Hearing {
    fn hear(&mut self, identity: &[u8; 32], memory: &TicketMemory, own: &str) {
        if !self.generation.public.signers.iter().any(|signer| signer.identity.as_ref() == Some(identity)) {
            return;
        }
        match memory {
            TicketMemory { payment: Some(payment), .. } if payment != own => self.spent_otherwise += 1,
            // Who votes for its payment here as well would have the provider paid twice.
            TicketMemory { is_claimed: true, .. } => self.claimed += 1,
            _ => self.accepting += 1,
        }
    }

    fn is_accepted(&self) -> bool {
        self.accepting >= self.witnesses.needed
    }

    /// Why it cannot be accepted any more, whatever the others say.
    fn rejection(&self) -> Option<TicketRejection> {
        if self.spent_otherwise + self.claimed + self.witnesses.needed <= self.witnesses.signers {
            return None;
        }
        let is_replay = self.claimed > self.spent_otherwise;
        Some(if is_replay { TicketRejection::ReplayedTicket } else { TicketRejection::DoubleSpend })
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
        // Whether the database is an old copy is known once others were heard, some seconds after a start. Until then it counts:
        // a quorum that starts together goes on serving. Votes wait.
        let now = self.context.now().await;
        let mut hearings = self.hearings(credential.epoch_id, self.state.is_lost(now));
        if hearings.is_empty() {
            return Ok(Ok(None));
        }
        let payment = payment_digest(&credential.pay_info);
        let mut inquiry = self.state.inquiries.begin(serial, payment)?;
        let question = TicketQuestion {
            identity: self.context.identity_text(),
            serial_number: bs58::encode(serial).into_string(),
            time: now,
        };
        let question = &SignedMessage::sign(question, &self.context.identity);
        let own = bs58::encode(payment).into_string();
        // Who has signed with several keys is asked once. Identities are not proven on the chain: whoever registers another's is
        // asked as well, and does not take its place.
        let mut places = BTreeSet::new();
        for signer in hearings.iter().flat_map(|hearing| &hearing.generation.public.signers) {
            if let Some(identity) = signer.identity.filter(|_| !self.context.is_this(signer)) {
                places.insert((identity, signer.api.clone()));
            }
        }
        let (mut asked, mut heard) = (FuturesUnordered::new(), BTreeSet::new());
        for (identity, address) in &places {
            asked.push(async move { (identity, self.payment_at(identity, address, question).await) });
        }
        loop {
            if let Some(rejection) = hearings.iter().find_map(Hearing::rejection) {
                return Ok(Err(rejection));
            }
            if hearings.iter().all(Hearing::is_accepted) {
                return Ok(Ok(Some(inquiry)));
            }
            match asked.next().await {
                Some((identity, Ok(memory))) => {
                    if heard.insert(identity) {
                        hearings.iter_mut().for_each(|hearing| hearing.hear(identity, &memory, &own));
                    }
                }
                Some((_, Err(reason))) => {
                    tracing::debug!(reason, "cannot check with a signer whether a ticket was spent");
                }
                None => break,
            }
        }
        inquiry.is_undecided = true;
        Err(undecided())
    }

    /// Whom to ask about a ticket: the signers of all keys under which it verifies. Its payer says which ones it is of, and a
    /// resharing keeps the common key. Left out are generations of which this signer's own record is enough.
    fn hearings(&self, epoch_id: u64, has_forgotten: bool) -> Vec<Hearing> {
        let Some(stated) = self.context.generations.generation(epoch_id) else { return Vec::new() };
        let is_remembered = |generation: &Generation| {
            let is_stated = generation.epoch_id() == epoch_id;
            generation.own.is_some() && (is_stated || always_meets(&stated.public, &generation.public))
        };
        let mut all = self.context.generations.all();
        all.retain(|generation| {
            generation.public.master().key() == stated.public.master().key()
                && (has_forgotten || !is_remembered(generation))
        });
        all.into_iter()
            .map(|generation| Hearing {
                witnesses: self.witnesses(&generation.public),
                // This signer has the ticket not on record, either.
                accepting: usize::from(generation.own.is_some() && !has_forgotten),
                generation,
                spent_otherwise: 0,
                claimed: 0,
            })
            .collect()
    }

    async fn payment_at(
        &self,
        identity: &[u8; 32],
        address: &Url,
        question: &SignedMessage<TicketQuestion>,
    ) -> Result<TicketMemory, String> {
        let identity = VerifyingKey::from_bytes(identity).map_err(|_| "it registered no ed25519 identity")?;
        let answer = self.context.peer(address).ticket_memory(question).await.map_err(|error| error.to_string())?;
        if answer.body.question != question.signature || !answer.is_signed_by(&identity) {
            return Err(format!("the response of {address} does not match the request or its identity key"));
        }
        Ok(answer.body)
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
