//! Who gets the bandwidth of a ticket, in the same write as the ticket.

use std::sync::Arc;

use nym_ecash::verifier::Rejection;
use nym_ecash::{CredentialSpendingData, PayInfo, SerialNumber};
use nym_packets::Identity;

use super::clients::Clients;
use super::ledger::{Receipt, Sale, SharedLedger};
use super::payments::Refusal;
use super::store::{Item, Store};
use crate::vpn::peers::Peers;
use crate::vpn::registry::{Applicant, Unserved};

/// Who pays, and where its balance is.
#[derive(Clone)]
pub(crate) enum Payer {
    /// Of the mixnet.
    Client(Arc<Clients>, Identity),
    /// Of the VPN.
    Peer(Arc<Peers>, Applicant),
}

/// A payment that is valid, or that repeats one on record.
pub(super) struct Payment {
    pub(super) data: CredentialSpendingData,
    pub(super) bytes: Vec<u8>,
    pub(super) serial: SerialNumber,
    pub(super) receipt: Receipt,
    /// If so, it was not verified again.
    pub(super) is_repeated: bool,
}

impl Payer {
    fn key(&self) -> [u8; 32] {
        match self {
            Self::Client(_, client) => client.to_bytes(),
            Self::Peer(_, applicant) => applicant.key,
        }
    }

    fn is_peer(&self) -> bool {
        matches!(self, Self::Peer(..))
    }

    pub(super) fn receipt(&self, pay_info: &PayInfo) -> Receipt {
        Receipt::new(&self.key(), self.is_peer(), pay_info)
    }

    /// What it gets for a payment.
    pub(super) fn sale(&self, data: &CredentialSpendingData) -> Result<Sale, Refusal> {
        let ticket_type = data.payment.ticket_type().map_err(Rejection::InvalidTicket)?;
        let bytes = match self {
            Self::Client(..) => ticket_type.bandwidth(),
            Self::Peer(peers, applicant) if applicant.may_pay_with(ticket_type) => {
                peers.bytes_for(ticket_type.bandwidth())
            }
            Self::Peer(_, applicant) => return Err(Unserved::TicketType(applicant.ticket_type()).into()),
        };
        let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
        Ok(Sale { client: self.key(), is_peer: self.is_peer(), bytes, epoch: data.epoch_id })
    }

    /// Takes a verified ticket and gives its bandwidth, or does neither. The same payment once more gives nothing, and is no error.
    /// `on_taken` is called before the ticket is queued for the signers.
    pub(super) async fn exchange(
        self,
        payment: Payment,
        sale: Sale,
        ledger: SharedLedger,
        store: &Store,
        on_taken: impl FnOnce(CredentialSpendingData),
    ) -> Result<(), Refusal> {
        let Payment { data, bytes, serial, receipt, is_repeated } = payment;
        let spend_date = data.spend_date;
        let items = vec![if sale.is_peer { Item::Peer(sale.client) } else { Item::Client(sale.client) }];
        let (payer, shared) = (self.clone(), ledger.clone());
        let take = move || {
            let mut ledger = shared.lock();
            match ledger.ticket(&serial).and_then(|ticket| ticket.receipt) {
                Some(known) if known == receipt => payer.grant(0).map(|_| None),
                Some(_) => Err(Refusal::Spent),
                // Its record was removed meanwhile. The next attempt is verified.
                None if is_repeated => Err(Refusal::Busy),
                None => {
                    let is_newcomer = payer.grant(sale.bytes)?;
                    Ok(Some((is_newcomer, ledger.take(serial, spend_date, receipt, sale, bytes))))
                }
            }
        };
        let (granted, is_stored) = store.change(items.clone(), take).await.ok_or(Refusal::Storage)?;
        match granted? {
            Some((_, is_new_ticket)) if is_stored => {
                if is_new_ticket {
                    on_taken(data);
                }
                ledger.lock().enqueue(&serial);
            }
            Some((is_newcomer, is_new_ticket)) => {
                let undo = move || {
                    ledger.lock().give_back(serial, is_new_ticket);
                    self.take_back(sale.bytes, is_newcomer);
                };
                store.take_back(items, undo).await;
            }
            None => {}
        }
        if is_stored { Ok(()) } else { Err(Refusal::Storage) }
    }

    /// Returns whether that has made it a peer.
    fn grant(&self, bytes: i64) -> Result<bool, Refusal> {
        match self {
            Self::Peer(peers, applicant) => return Ok(peers.admit(applicant, bytes.unsigned_abs())?),
            Self::Client(clients, client) if bytes > 0 => clients.grant(*client, bytes, crate::unix_time()),
            // Nothing must not make its week longer.
            Self::Client(..) => {}
        }
        Ok(false)
    }

    fn take_back(&self, bytes: i64, is_newcomer: bool) {
        match self {
            Self::Client(clients, _) => clients.take_back(self.key(), bytes),
            Self::Peer(peers, _) => {
                peers.take_back(self.key(), bytes.unsigned_abs());
                if is_newcomer {
                    peers.dismiss(self.key());
                }
            }
        }
    }
}
