//! The driver of `crate::payer`: it collects the facts from the store, does the check, and keeps the reservation.

use nym_ecash::{CredentialSpendingData, EcashDay, TICKETBOOK_SIZE, TicketType};
use nyxd_client::Ledger;

use crate::owner::Owner;
use crate::payer::{
    Answer, Counts, End, Facts, Fate, MAX_REFUSALS, Offer, Reserved, Step, Stop, after_answer, before_payment,
};
use crate::spending::is_redated;
use crate::store::{HeldTicketbook, book_key};
use crate::{Apis, Result, Store, TicketbookError, Wallet, types_for};

/// Why no payment is made.
#[derive(Debug, thiserror::Error)]
pub enum PaymentError {
    /// A rule forbids it.
    #[error("{0}{advice}", advice = advice(*.0))]
    Stopped(Stop),
    /// The store has failed.
    #[error(transparent)]
    Store(#[from] TicketbookError),
}

/// One client's payments to one gateway. No other client gets its reserved payment until it is dropped or its process ends.
///
/// Each payment takes [`Self::prepare`], [`Self::payment`] and, if the gateway answers, [`Self::settle`], all with the same wallet.
#[derive(Debug)]
pub struct Payer {
    /// The own type of the hop that it pays for. Reservations and refusals are kept by it.
    pub ticket_type: TicketType,
    /// Whether the gateway takes [`crate::COMMON_TYPE`] for this hop. Every mixnet gateway does.
    pub takes_common_type: bool,
    /// The gateway's identity.
    pub gateway: [u8; 32],
    /// A monitor has to pay every gateway, so it ignores what the others have refused.
    pub is_monitor: bool,
    /// The key by which the gateway knows the client. After a restart it finds its own payment by it.
    client: [u8; 32],
    reservation: Option<Reservation>,
    end: End,
    tickets: u64,
    /// What they are worth together.
    bytes: u64,
}

#[derive(Debug)]
struct Reservation {
    payment: CredentialSpendingData,
    /// `None` if the caller keeps the payment.
    owner: Option<Owner>,
    is_inherited: bool,
    rejections: u8,
}

/// They fail when the store does.
#[allow(clippy::missing_errors_doc, reason = "it is the same for all")]
impl Payer {
    /// One without a reservation.
    pub fn new(ticket_type: TicketType, gateway: [u8; 32], client: [u8; 32]) -> Self {
        Self {
            ticket_type,
            takes_common_type: ticket_type == TicketType::V1MixnetEntry,
            gateway,
            is_monitor: false,
            client,
            reservation: None,
            end: End::First,
            tickets: 0,
            bytes: 0,
        }
    }

    /// The types that it pays with, in the order in which it spends them.
    pub fn types(&self) -> Vec<TicketType> {
        types_for(self.ticket_type, self.takes_common_type)
    }

    /// The new tickets that it has taken.
    pub fn tickets(&self) -> u64 {
        self.tickets
    }

    /// Their average worth in bytes.
    pub fn worth(&self) -> u64 {
        self.bytes.checked_div(self.tickets).unwrap_or(self.ticket_type.bandwidth())
    }

    /// Whether its next payment needs no new ticket.
    pub fn is_reserved(&self) -> bool {
        self.reservation.is_some()
    }

    /// Tells it of a reserved payment that is kept outside the store: in a VPN session, or by an application's own storage.
    pub fn hold(&mut self, payment: CredentialSpendingData) {
        match &mut self.reservation {
            Some(reservation) => reservation.payment = payment,
            None => self.reserve(payment, None),
        }
    }

    /// Decides on the next payment, after a check with the signers if one is due. `has_budget` says that the client is below its
    /// [`crate::ticket_limit`]. Returns false if the store is a copy that may hold spent tickets.
    pub async fn prepare(
        &mut self,
        wallet: &Wallet<impl Ledger, impl Apis>,
        has_budget: bool,
    ) -> Result<bool, PaymentError> {
        let store = &wallet.store;
        let buyer = wallet.buyer();
        let today = wallet.today().await?;
        let _turn = store.checks.preparing.lock().await;
        loop {
            self.renew(store, today).await?;
            let counts = if buyer.is_some() { counts(store, today).await? } else { Counts::Current };
            let abandoned =
                Owner::find_ended(store, store.owners(self.ticket_type, &self.gateway).await?, &self.client)?;
            let reserved = match &self.reservation {
                Some(own) => Reserved::Own { rejections: own.rejections },
                None => abandoned.as_ref().map_or(Reserved::None, |_| Reserved::Abandoned),
            };
            let mut by_gateway = store.refusals(self.ticket_type, today).await?;
            let refusals = by_gateway.remove(self.gateway.as_slice()).unwrap_or(0);
            let refusals_elsewhere = &Vec::from_iter(by_gateway.into_values().filter(|_| !self.is_monitor));
            match before_payment(Facts { counts, reserved, refusals, refusals_elsewhere, has_budget }) {
                Step::Check => {
                    tracing::info!("this store was restored, copied or imported into: looking for its spent tickets");
                    if let Some(buyer) = buyer {
                        buyer.skip_spent_tickets(today).await?;
                    }
                }
                Step::TakeOver => {
                    let owner = Owner::new(store, &self.client)?;
                    let former = abandoned.unwrap_or_default();
                    let payment = store.take_over(self.ticket_type, &self.gateway, &former, &owner.name).await?;
                    self.reservation = payment.map(|payment| Reservation {
                        payment,
                        owner: Some(owner),
                        is_inherited: true,
                        rejections: 0,
                    });
                }
                Step::Repeat => return Ok(counts == Counts::Current),
                Step::Pay(end) => {
                    self.end = end;
                    return Ok(counts == Counts::Current);
                }
                Step::Stop(stop) => {
                    self.reservation.iter_mut().for_each(|own| own.rejections = 0);
                    return Err(PaymentError::Stopped(stop));
                }
            }
        }
    }

    /// The payment that was prepared, with today's date. It is on disk. Public data that the store lacks is fetched.
    pub async fn payment(&mut self, wallet: &Wallet<impl Ledger, impl Apis>) -> Result<CredentialSpendingData> {
        let store = &wallet.store;
        if let Some(own) = &mut self.reservation {
            if let Some(current) = store.dated(&own.payment, wallet.today().await?).await? {
                own.payment = current;
            }
            return Ok(own.payment.clone());
        }
        let mut buyer = wallet.buyer();
        loop {
            // Upstream's gateways refuse a payment whose time is from before a long check or download.
            let now = wallet.clock.now().await;
            let held = store.next_book(&self.types(), self.end, EcashDay::containing(now)?).await?;
            let owner = Owner::new(store, &self.client)?;
            match store.try_reserve(&held, self.end, self.ticket_type, &self.gateway, &owner.name, now).await {
                Ok(Some(payment)) => {
                    self.reserve(payment.clone(), Some(owner));
                    return Ok(payment);
                }
                Ok(None) => {}
                Err(error @ (TicketbookError::Missing { .. } | TicketbookError::Ecash(_))) => {
                    buyer.take().ok_or(error)?.fetch_public_data_of(held.epoch_id, held.expiration).await?;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Takes the gateway's answer to the reserved payment. Without one, nothing happens.
    pub async fn settle(&mut self, wallet: &Wallet<impl Ledger, impl Apis>, answer: Answer) -> Result<Fate> {
        let Some(own) = &mut self.reservation else { return Ok(Fate::Released) };
        let store = &wallet.store;
        let today = wallet.today().await?;
        let is_old = is_redated(&own.payment) || own.payment.spend_date != today;
        let is_suspect = answer != Answer::Accepted && is_suspect(store, &own.payment, today).await?;
        let offer = Offer { is_old, is_inherited: own.is_inherited, is_suspect };
        // The count is stored before the ticket is released, so that a kill hides no refusal.
        let decide = |refusals| after_answer(answer, offer, refusals);
        let fate = store.count_refusals(self.ticket_type, &self.gateway, today, decide).await?;
        if answer == Answer::Spent && !own.is_inherited {
            tracing::warn!(
                "the gateway reports a ticket as already spent. Never use two copies of a ticketbook at once"
            );
        }
        if fate == Fate::Reserved {
            own.rejections = own.rejections.saturating_add(1);
        } else {
            self.release(store).await?;
        }
        Ok(fate)
    }

    /// Removes the reserved payment from the store, because it is settled or the caller has saved it elsewhere.
    pub async fn release(&mut self, store: &Store) -> Result<()> {
        if let Some(own) = &self.reservation {
            store.forget(&own.payment).await?;
        }
        self.reservation = None;
        Ok(())
    }

    fn reserve(&mut self, payment: CredentialSpendingData, owner: Option<Owner>) {
        self.bytes += payment.payment.ticket_type().unwrap_or(self.ticket_type).bandwidth();
        self.reservation = Some(Reservation { payment, owner, is_inherited: false, rejections: 0 });
        self.tickets += 1;
    }

    /// Gives the store's reserved payment today's date, or releases it if its ticketbook has expired.
    async fn renew(&mut self, store: &Store, today: EcashDay) -> Result<()> {
        let Some(Reservation { payment, owner: Some(owner), .. }) = &mut self.reservation else { return Ok(()) };
        match store.renew(self.ticket_type, &owner.name, payment, today).await? {
            Some(renewed) => *payment = renewed,
            None => self.release(store).await?,
        }
        Ok(())
    }
}

#[allow(clippy::missing_errors_doc, reason = "they fail when the store does")]
impl<L: Ledger, A: Apis> Wallet<L, A> {
    /// Whether [`Payer::prepare`] would check the store. A caller that may be offline must not use up that attempt.
    pub async fn is_check_due(&self) -> Result<bool> {
        Ok(counts(&self.store, self.today().await?).await? == Counts::CheckDue)
    }

    /// The identities of the gateways that get no more tickets for this hop today.
    pub async fn barred_gateways(&self, ticket_type: TicketType) -> Result<Vec<Vec<u8>>> {
        let all = self.store.refusals(ticket_type, self.today().await?).await?.into_iter();
        Ok(all.filter(|(_, count)| *count >= MAX_REFUSALS).map(|(gateway, _)| gateway).collect())
    }
}

async fn counts(store: &Store, today: EcashDay) -> Result<Counts> {
    let books = store.spendable(today).await?;
    let mut counts = Counts::Current;
    for held in store.unstamped(&books).await? {
        // Paying from the end of a ticketbook changes its key, and must not cause another check.
        match (held.total..=TICKETBOOK_SIZE).find_map(|end| store.checks.result(&book_key(&held.book, end))) {
            None => return Ok(Counts::CheckDue),
            Some(checked) if !checked.is_complete() => counts = Counts::Unchecked,
            Some(_) => {}
        }
    }
    Ok(counts)
}

/// See [`Offer::is_suspect`].
async fn is_suspect(store: &Store, payment: &CredentialSpendingData, today: EcashDay) -> Result<bool> {
    let is_in_turn = |held: &HeldTicketbook| held.index_in(payment).is_some_and(|index| index < held.total);
    if counts(store, today).await? != Counts::Unchecked {
        return Ok(false);
    }
    Ok(store.unstamped(&store.ticketbooks().await?).await?.into_iter().any(is_in_turn))
}

fn advice(stop: Stop) -> &'static str {
    match stop {
        Stop::Store | Stop::Barred => {
            ": run `nym-cli ecash check-tickets` on the store to skip the spent ones, and choose another gateway if that finds none"
        }
        Stop::Budget | Stop::Pause => "",
    }
}
