//! Who gets the bandwidth of a ticket, in the same write as the ticket.

use std::sync::Arc;

use nym_ecash::{SerialNumber, TicketType};
use nym_packets::Identity;

use super::clients::Clients;
use super::payments::Refusal;
use super::store::{Item, Store};
use super::tickets::{Presented, Ticket, Tickets};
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

impl Payer {
    pub(super) fn key(&self) -> [u8; 32] {
        match self {
            Self::Client(_, client) => client.to_bytes(),
            Self::Peer(_, applicant) => applicant.key,
        }
    }

    /// Bytes that it gets for a ticket.
    pub(super) fn worth(&self, ticket_type: TicketType) -> Result<i64, Unserved> {
        let bytes = match self {
            Self::Client(..) => ticket_type.bandwidth(),
            Self::Peer(peers, applicant) if applicant.ticket_type() == ticket_type => {
                peers.bytes_for(ticket_type.bandwidth())
            }
            Self::Peer(_, applicant) => return Err(Unserved::TicketType(applicant.ticket_type())),
        };
        Ok(i64::try_from(bytes).unwrap_or(i64::MAX))
    }

    /// Takes a verified ticket and gives its bandwidth, or does neither. The same payment once more gives nothing, and is no error.
    pub(super) async fn exchange(
        self,
        serial: SerialNumber,
        ticket: Ticket,
        is_repeated: bool,
        tickets: Arc<Tickets>,
        store: &Store,
    ) -> Result<(), Refusal> {
        let account = if ticket.is_of_peer { Item::Peer } else { Item::Client };
        let (items, bytes) = (vec![account(ticket.client), Item::Ticket(serial)], ticket.bandwidth);
        let (payer, taken) = (self.clone(), tickets.clone());
        let take = move || match taken.take(serial, ticket) {
            // Its record has grown too old meanwhile. Nobody has looked at its date.
            Presented::New if is_repeated => {
                taken.give_back(&serial);
                Err(Refusal::Spent)
            }
            Presented::New => payer.grant(bytes).map(Some).inspect_err(|_| taken.give_back(&serial)),
            Presented::Again => payer.grant(0).map(|_| None),
            Presented::Spent => Err(Refusal::Spent),
        };
        let (granted, is_stored) = store.change(items.clone(), take).await.ok_or(Refusal::Storage)?;
        if let (Some(is_newcomer), false) = (granted?, is_stored) {
            let undo = move || {
                tickets.give_back(&serial);
                self.take_back(bytes, is_newcomer);
            };
            store.change(items, undo).await;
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
