//! A provider's rules around a payment, without IO (`docs/protocol/crypto.md` §4.7, `docs/protocol/data-plane.md`
//! §6.2–6.3).
//!
//! Gateways and signers use the same verifier with different [`Rules`], each over a database of its own: what that knows of
//! a ticket is handed in. A payment takes three steps: [`PaymentVerifier::admit`] makes the cheap checks,
//! [`verify_admitted`] is pure and takes many payments at once, and [`conclude`] says who spent twice. Between the last two
//! the payment is stored. Of payments that are made with one ticket at the same moment the database takes one, since it
//! stores a payment only if it has no other with one of its tickets, in one transaction.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use rand_core::{CryptoRng, RngCore};
use thiserror::Error;

use crate::payment::{CoinIndexProof, Identification, SerialNumber, identify, verify_batch};
use crate::spending::CredentialSpendingData;
use crate::{EcashDay, EcashError, PreparedKey, PublicKeyUser, TicketType};

/// Seconds by which a payment's time may differ from the provider's clock under [`Rules::gateway`].
pub const PAY_INFO_WINDOW: i64 = 30;
/// [`Rules::yesterday_at_night`] ends this many seconds after midnight.
const YESTERDAY_UNTIL: i64 = 3600;

/// What a provider demands beyond a valid proof.
#[derive(Clone, Debug)]
pub struct Rules {
    /// The provider's Ed25519 identity key, which payments must name. Signers do not check it.
    pub provider: Option<[u8; 32]>,
    /// Seconds around now in which the payment info's time must lie; `None` accepts any time.
    pub window: Option<i64>,
    /// Whether yesterday's date is accepted in the first hour of a day, for tickets on their way at midnight.
    pub yesterday_at_night: bool,
    /// Most tickets in one payment; today's clients and services know one.
    pub max_tickets: u64,
    /// Whether the coin-index proof is required.
    pub coin_index_proof: CoinIndexProof,
}

impl Rules {
    /// A gateway with the given identity key that takes no late payment. `nym-node` relaxes the time and the date,
    /// because clients send a payment again if its answer was lost.
    pub fn gateway(provider: [u8; 32]) -> Self {
        Self {
            provider: Some(provider),
            window: Some(PAY_INFO_WINDOW),
            yesterday_at_night: false,
            max_tickets: 1,
            coin_index_proof: CoinIndexProof::Required,
        }
    }

    /// A signer that verifies tickets for gateways.
    pub fn signer() -> Self {
        Self { provider: None, window: None, yesterday_at_night: true, ..Self::gateway([0; 32]) }
    }
}

/// Why a payment is refused.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum Rejection {
    /// More tickets than the provider takes at once.
    #[error("the payment holds {0} tickets, one at a time is accepted")]
    MultipleTickets(u64),
    /// Another day than the provider's.
    #[error("the spend date {received} is not acceptable today, {today}")]
    InvalidSpentDate {
        /// The provider's day.
        today: EcashDay,
        /// The day before.
        yesterday: EcashDay,
        /// What the payment states.
        received: EcashDay,
    },
    /// Paid to somebody else.
    #[error("the payment is for another provider")]
    WrongProvider,
    /// The payer's clock, or an old payment.
    #[error("the payment's time differs by {0} s from now, more than allowed: check the clock")]
    OutsideWindow(i64),
    /// The same payment is on record.
    #[error("the ticket was presented before (replay)")]
    ReplayedTicket,
    /// No master key for the stated epoch.
    #[error("epoch {0} has no key here")]
    UnknownEpoch(u64),
    /// The ticket was spent before.
    #[error("the ticket was spent before{}", public_key.as_ref().map(|pk| format!(" by {}", pk.to_base58())).unwrap_or_default())]
    DoubleSpend {
        /// The double spender, where the two payments identify one.
        public_key: Option<PublicKeyUser>,
        /// The earlier payment: evidence together with the refused one.
        earlier: Box<CredentialSpendingData>,
    },
    /// The payment does not verify.
    #[error("the ticket is invalid: {0}")]
    InvalidTicket(#[source] EcashError),
}

/// The keys of the epochs a provider accepts: the current one and recent ones.
pub trait EpochKeys {
    /// The master key of an epoch.
    fn key(&self, epoch_id: u64) -> Option<&PreparedKey>;
}

impl EpochKeys for BTreeMap<u64, PreparedKey> {
    fn key(&self, epoch_id: u64) -> Option<&PreparedKey> {
        self.get(&epoch_id)
    }
}

impl EpochKeys for BTreeMap<u64, Arc<PreparedKey>> {
    fn key(&self, epoch_id: u64) -> Option<&PreparedKey> {
        self.get(&epoch_id).map(AsRef::as_ref)
    }
}

/// A payment that passed the cheap checks.
#[derive(Debug)]
#[must_use = "it is neither verified nor taken yet"]
pub struct Admitted {
    data: CredentialSpendingData,
    ticket_type: TicketType,
}

impl Admitted {
    /// What was presented.
    pub fn data(&self) -> &CredentialSpendingData {
        &self.data
    }
}

/// A ticket that was taken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Accepted {
    /// What was presented; keep it for the signers.
    pub data: CredentialSpendingData,
    /// What it pays for.
    pub ticket_type: TicketType,
    /// Bytes of bandwidth it is worth.
    pub bandwidth: u64,
}

/// A provider's rules, applied.
#[derive(Clone, Debug)]
pub struct PaymentVerifier {
    rules: Rules,
    late_days: u32,
}

impl PaymentVerifier {
    /// With the rules of a provider.
    pub fn new(rules: Rules) -> Self {
        Self { rules, late_days: 0 }
    }

    /// Also admits payments dated up to `days` before today. Spent tickets must then be kept that much longer.
    #[must_use]
    pub fn accepting_late(self, days: u32) -> Self {
        Self { late_days: days, ..self }
    }

    /// The rules in force.
    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// Cheap checks, in order of cost: number of tickets, shape, date, provider, time, replay. `earlier` is a payment on
    /// record with one of the tickets. If it is another one, this one is admitted all the same, because only verified
    /// payments identify anybody.
    ///
    /// # Errors
    /// The [`Rejection`].
    pub fn admit(
        &self,
        data: CredentialSpendingData,
        unix_seconds: i64,
        earlier: Option<&CredentialSpendingData>,
    ) -> Result<Admitted, Rejection> {
        if data.payment.spend_value > self.rules.max_tickets {
            return Err(Rejection::MultipleTickets(data.payment.spend_value));
        }
        data.payment.check_shape().map_err(Rejection::InvalidTicket)?;
        let ticket_type = data.payment.ticket_type().map_err(Rejection::InvalidTicket)?;
        self.check_date(data.spend_date, unix_seconds)?;
        if self.rules.provider.is_some_and(|provider| provider != *data.pay_info.provider()) {
            return Err(Rejection::WrongProvider);
        }
        let distance = data.pay_info.timestamp().saturating_sub(unix_seconds);
        if self.rules.window.is_some_and(|window| distance.saturating_abs() > window) {
            return Err(Rejection::OutsideWindow(distance));
        }
        if earlier.is_some_and(|earlier| earlier.pay_info == data.pay_info) {
            return Err(Rejection::ReplayedTicket);
        }
        Ok(Admitted { data, ticket_type })
    }

    /// All steps for one payment, over a store in memory.
    ///
    /// # Errors
    /// The [`Rejection`].
    pub fn accept<K: EpochKeys, R: RngCore + CryptoRng + ?Sized>(
        &self,
        data: CredentialSpendingData,
        unix_seconds: i64,
        keys: &K,
        store: &mut SpentTicketsInMemory,
        rng: &mut R,
    ) -> Result<Accepted, Rejection> {
        let earlier = store.earlier(&data);
        let admitted = [self.admit(data, unix_seconds, earlier)?];
        let verified = verify_admitted(&admitted, keys, self.rules.coin_index_proof, rng).into_iter().next();
        let [admitted] = admitted;
        let verified = verified.unwrap_or(Ok(()));
        let earlier = if verified.is_ok() { store.insert(admitted.data()) } else { None };
        conclude(admitted, verified, earlier)
    }

    fn check_date(&self, spend_date: EcashDay, unix_seconds: i64) -> Result<(), Rejection> {
        let today = EcashDay::containing(unix_seconds).map_err(Rejection::InvalidTicket)?;
        let yesterday = today.minus_days(1).map_err(Rejection::InvalidTicket)?;
        let night = self.rules.yesterday_at_night
            && unix_seconds.saturating_sub(i64::from(today.timestamp())) < YESTERDAY_UNTIL;
        let earliest = today.minus_days(self.late_days).unwrap_or(today);
        if (earliest..=today).contains(&spend_date) || (night && spend_date == yesterday) {
            Ok(())
        } else {
            Err(Rejection::InvalidSpentDate { today, yesterday, received: spend_date })
        }
    }
}

/// Verifies admitted payments together: pure, and fastest with many. Answers are in the order of the payments.
pub fn verify_admitted<K: EpochKeys, R: RngCore + CryptoRng + ?Sized>(
    admitted: &[Admitted],
    keys: &K,
    policy: CoinIndexProof,
    rng: &mut R,
) -> Vec<Result<(), Rejection>> {
    let mut answers: Vec<Result<(), Rejection>> = Vec::with_capacity(admitted.len());
    let mut claims = Vec::with_capacity(admitted.len());
    for (position, Admitted { data, .. }) in admitted.iter().enumerate() {
        answers.push(match keys.key(data.epoch_id) {
            Some(key) => {
                claims.push((position, data.claim(key)));
                Ok(())
            }
            None => Err(Rejection::UnknownEpoch(data.epoch_id)),
        });
    }
    let verified = verify_batch(&claims.iter().map(|(_, claim)| *claim).collect::<Vec<_>>(), policy, rng);
    for ((position, _), answer) in claims.iter().zip(verified) {
        answers[*position] = answer.map_err(Rejection::InvalidTicket);
    }
    answers
}

/// Whether a payment is taken. `earlier` is the one on record with one of its tickets, if there was any when this one was to
/// be stored, which is done once it is verified.
///
/// # Errors
/// The [`Rejection`].
pub fn conclude(
    admitted: Admitted,
    verified: Result<(), Rejection>,
    earlier: Option<CredentialSpendingData>,
) -> Result<Accepted, Rejection> {
    let Admitted { data, ticket_type } = admitted;
    verified?;
    match earlier {
        Some(earlier) => Err(spent_before(&data, earlier)),
        None => {
            let bandwidth = ticket_type.bandwidth().saturating_mul(data.payment.spend_value);
            Ok(Accepted { data, ticket_type, bandwidth })
        }
    }
}

fn spent_before(data: &CredentialSpendingData, earlier: CredentialSpendingData) -> Rejection {
    match identify(&earlier.payment, &earlier.pay_info, &data.payment, &data.pay_info) {
        Ok(Identification::DuplicatePayInfo(_)) => Rejection::ReplayedTicket,
        Ok(Identification::DoubleSpender(public_key)) => {
            Rejection::DoubleSpend { public_key: Some(public_key), earlier: Box::new(earlier) }
        }
        Err(_) => Rejection::DoubleSpend { public_key: None, earlier: Box::new(earlier) },
    }
}

/// Spent tickets in memory: for tests, simulations and short-lived providers.
#[derive(Debug, Default)]
pub struct SpentTicketsInMemory {
    by_serial: HashMap<SerialNumber, Arc<CredentialSpendingData>>,
}

impl SpentTicketsInMemory {
    /// A stored payment with one of the tickets of this one.
    pub fn earlier(&self, data: &CredentialSpendingData) -> Option<&CredentialSpendingData> {
        data.payment.serial_numbers().iter().find_map(|serial| self.by_serial.get(serial)).map(AsRef::as_ref)
    }

    /// Stores a verified payment, unless there is one with one of its tickets: that is returned then.
    pub fn insert(&mut self, data: &CredentialSpendingData) -> Option<CredentialSpendingData> {
        if let Some(earlier) = self.earlier(data) {
            return Some(earlier.clone());
        }
        let stored = Arc::new(data.clone());
        self.by_serial.extend(data.payment.serial_numbers().into_iter().map(|serial| (serial, stored.clone())));
        None
    }

    /// Forgets tickets spent before a day.
    pub fn forget_before(&mut self, day: EcashDay) {
        self.by_serial.retain(|_, data| data.spend_date >= day);
    }

    /// Number of stored serial numbers.
    pub fn len(&self) -> usize {
        self.by_serial.len()
    }

    /// Whether nothing is stored.
    pub fn is_empty(&self) -> bool {
        self.by_serial.is_empty()
    }
}
