//! Payments in the JSON that signers take. The latest are kept, so that they are not read from the database for every signer.

use std::collections::VecDeque;
use std::sync::Arc;

use bincode::Options;
use nym_ecash::{CredentialSpendingData, EcashDay, PayInfo, SerialNumber};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use tokio::sync::OnceCell;

/// About 4 kB each. A signer that lags by more gets its payments from the database.
const MAX_PAYMENTS: usize = 512;

type Slot = Arc<OnceCell<Box<RawValue>>>;

#[derive(Default)]
pub(super) struct Encoded(Mutex<VecDeque<(SerialNumber, Slot)>>);

impl Encoded {
    /// Call it for each payment that the ledger takes, and for no other. It supersedes an earlier one with this ticket.
    pub(super) fn insert(&self, serial: SerialNumber, payment: &CredentialSpendingData) {
        let cell = OnceCell::new_with(to_raw_value(payment).ok());
        push(&mut self.0.lock(), serial, cell);
    }

    /// All callers with this ticket share it. If it is empty, they fill it from the database.
    pub(super) fn slot(&self, serial: SerialNumber) -> Slot {
        let mut latest = self.0.lock();
        let known = latest.iter().find(|(known, _)| *known == serial).map(|(_, slot)| slot.clone());
        known.unwrap_or_else(|| push(&mut latest, serial, OnceCell::new()))
    }
}

/// The JSON of a stored payment. Its points were checked when it was taken, and are copied as they are. Decoding them again
/// would make each ticket about a fifth more expensive as soon as a signer falls behind.
pub(super) fn transcode(stored: &[u8]) -> Option<Box<RawValue>> {
    let (rest, epoch) = stored.split_last_chunk()?;
    let (rest, day) = rest.split_last_chunk()?;
    let (rest, pay_info) = rest.split_last_chunk()?;
    let data = RawSpendingData {
        payment: bincode::options().with_big_endian().deserialize(rest.get(size_of::<u32>()..)?).ok()?,
        pay_info: PayInfo(*pay_info),
        spend_date: EcashDay::from_julian_day(i32::from_be_bytes(*day)).ok()?,
        epoch_id: u64::from_be_bytes(*epoch),
    };
    to_raw_value(&data).ok()
}

/// [`CredentialSpendingData`] with its points and scalars as bytes (`docs/protocol/crypto.md` §6.4).
#[derive(Serialize)]
struct RawSpendingData<'a> {
    payment: RawPayment<Hex<'a>>,
    pay_info: PayInfo,
    spend_date: EcashDay,
    epoch_id: u64,
}

#[derive(Serialize, Deserialize)]
struct RawPayment<T> {
    kappa: T,
    kappa_e: T,
    sig: RawSignature<T>,
    sig_exp: RawSignature<T>,
    kappa_k: Vec<T>,
    omega: Vec<RawSignature<T>>,
    ss: Vec<T>,
    tt: Vec<T>,
    aa: Vec<T>,
    spend_value: u64,
    cc: T,
    t_type: u8,
    zk_proof: RawProof<T>,
}

#[derive(Serialize, Deserialize)]
struct RawSignature<T> {
    h: T,
    s: T,
}

#[derive(Serialize, Deserialize)]
struct RawProof<T> {
    challenge: T,
    response_r: T,
    response_r_e: T,
    responses_r_k: Vec<T>,
    responses_l: Vec<T>,
    responses_o_a: Vec<T>,
    response_o_c: T,
    responses_mu: Vec<T>,
    responses_o_mu: Vec<T>,
    responses_attributes: Vec<T>,
}

/// Is read as bytes, and written in hexadecimal.
#[derive(Deserialize)]
struct Hex<'a>(&'a [u8]);

impl Serialize for Hex<'_> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&hex::encode(self.0))
    }
}

fn push(latest: &mut VecDeque<(SerialNumber, Slot)>, serial: SerialNumber, cell: OnceCell<Box<RawValue>>) -> Slot {
    let slot = Arc::new(cell);
    latest.truncate(MAX_PAYMENTS - 1);
    latest.push_front((serial, slot.clone()));
    slot
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_ecash::TicketType;

    use super::*;

    #[test]
    fn a_stored_payment_gives_the_same_json_without_any_point_being_decoded() {
        let mut data = mixnet_rig::vpn::Mint::default().pay(TicketType::V1WireguardExit, &[9; 32]);
        data.epoch_id = 1000;
        for _with_and_without_coin_index_proof in 0..2 {
            assert_eq!(transcode(&data.to_bytes()).unwrap().get(), serde_json::to_string(&data).unwrap());
            data.payment.zk_proof.responses_r_k.clear();
        }
        let mut stored = data.to_bytes();
        assert!((0..stored.len()).all(|length| transcode(&stored[..length]).is_none()));
        stored[10] ^= 1;
        assert!(CredentialSpendingData::from_bytes(&stored).is_err() && transcode(&stored).is_some());
    }

    #[test]
    fn a_ticket_has_its_newest_slot_until_others_displace_it() {
        let encoded = Encoded::default();
        let is_current = |slot| Arc::ptr_eq(slot, &encoded.slot([1; 48]));
        let first = encoded.slot([1; 48]);
        assert!(is_current(&first));
        let second = push(&mut encoded.0.lock(), [1; 48], OnceCell::new());
        for _ in 0..MAX_PAYMENTS {
            assert!(is_current(&second));
            push(&mut encoded.0.lock(), [2; 48], OnceCell::new());
        }
        assert!(!is_current(&first) && !is_current(&second));
    }
}
