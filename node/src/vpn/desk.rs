//! What is behind all three doors: registration and payment. What is answered is on disk.

use std::sync::Arc;

use nym_admission::{Peer as Source, Places};
use nym_ecash::CredentialSpendingData;
use nym_exits::Policy;
use nym_exits::tunnels::Kind;
use nym_vpn_requests::Registered;

use super::listed::Listed;
use super::peers::Peers;
use super::registry::{Applicant, Key, Proof, Unserved};
use crate::gateway::payer::Payer;
use crate::gateway::payments::{Payments, Refusal};
use crate::gateway::store::{Item, Store};

/// Payments at a time, of which each source has its share: half of those that may wait for verification.
pub(super) const MOST_PAYING: usize = 128;

/// Admits peers.
pub(super) struct Desk {
    pub(super) peers: Arc<Peers>,
    pub(super) listed: Listed,
    pub(super) store: Store,
    /// `None` at a gateway that serves for nothing.
    pub(super) payments: Option<Arc<Payments>>,
    pub(super) paying: Places,
    pub(super) policy: Option<Policy>,
    /// Ports and keys.
    pub(super) announced: nym_node_requests::Vpn,
}

impl Desk {
    /// Admits an applicant that needs no ticket; `None` if it does.
    pub(super) async fn register(&self, applicant: Applicant) -> Result<Option<Registered>, Refusal> {
        let registering = async {
            if !self.is_known(&applicant).await?
                && let Some(payments) = &self.payments
            {
                return payments.check_ready().map(|()| None);
            }
            let peers = self.peers.clone();
            let admitting = self.store.change(vec![Item::Peer(applicant.key)], move || peers.admit(&applicant, 0));
            let Some((admitted, true)) = admitting.await else { return Err(Refusal::Storage) };
            admitted?;
            self.registered(&applicant).map(Some)
        };
        registering.await.inspect_err(|refusal| self.count(refusal))
    }

    /// Admits an applicant for a ticket, or adds to its balance. A gateway that serves for nothing leaves the ticket alone.
    pub(super) async fn pay(
        &self,
        applicant: Applicant,
        ticket: &CredentialSpendingData,
        source: Source,
    ) -> Result<Registered, Refusal> {
        let Some(payments) = self.payments.clone() else {
            return Ok(self.register(applicant).await?.ok_or(Unserved::Unknown)?);
        };
        let paying = async {
            let share = self.paying.take(source, 1).ok_or(Refusal::Busy)?;
            self.is_known(&applicant).await?;
            let (payer, payment) = (Payer::Peer(self.peers.clone(), applicant), ticket.to_bytes());
            // No deadline and no client that leaves shall end it halfway.
            let taking = tokio::spawn(async move { (payments.take(payer, payment).await, share) });
            taking.await.map_err(|_| Refusal::Busy)?.0?;
            self.peers.counters.add("payments", 1);
            self.registered(&applicant)
        };
        paying.await.inspect_err(|refusal| self.count(refusal))
    }

    /// Adds to the balance of a peer, and returns it.
    pub(super) async fn top_up(&self, key: Key, ticket: &CredentialSpendingData) -> Result<u64, Refusal> {
        let peer = self.peers.get(&key).ok_or(Unserved::Unknown)?;
        let applicant = Applicant { key, kind: peer.kind, proof: Proof::None };
        self.pay(applicant, ticket, Source::at(peer.place.addresses().ipv4.into())).await?;
        Ok(self.peers.balance(key).ok_or(Unserved::Unknown)?)
    }

    /// Finds out, before a ticket is asked for and again before it is looked at, whether anything could be given for it.
    async fn is_known(&self, applicant: &Applicant) -> Result<bool, Unserved> {
        // A policy that could not be fetched yet has no rules.
        let is_open = |policy: &Policy| policy.rules().0.rules.iter().any(|rule| rule.accepts());
        if applicant.kind == Kind::Exit && !self.policy.as_ref().is_some_and(is_open) {
            return Err(Unserved::NoExit);
        }
        if applicant.kind == Kind::Entry && self.payments.is_some() && !self.listed.has_exits().await {
            return Err(Unserved::NoRelay);
        }
        match self.peers.recognise(applicant)? {
            Some(_) => Ok(true),
            None => self.peers.offer().map(|_| false),
        }
    }

    fn registered(&self, applicant: &Applicant) -> Result<Registered, Refusal> {
        let addresses = self.peers.get(&applicant.key).ok_or(Unserved::Full)?.place.addresses();
        Ok(Registered { gateway: self.announced.wireguard_key.into(), port: self.announced.tunnel_port, addresses })
    }

    fn count(&self, refusal: &Refusal) {
        self.peers.counters.drop(match refusal {
            Refusal::Rejected(_) | Refusal::Spent | Refusal::Unserved(Unserved::TicketType(_)) => "bad_ticket",
            Refusal::Unserved(Unserved::KeyTaken | Unserved::OtherKind | Unserved::Unknown) => "bad_key",
            Refusal::Unserved(Unserved::NoExit | Unserved::NoRelay) => "no_way_on",
            Refusal::Unserved(Unserved::Full) => "no_room",
            Refusal::Unsettled | Refusal::NoKeys | Refusal::Busy => "payment_postponed",
            Refusal::Storage => "not_stored",
        });
    }
}

/// A client has to know whether its ticket is still good.
impl From<Refusal> for nym_vpn_requests::Refusal {
    fn from(refusal: Refusal) -> Self {
        let reason = refusal.to_string();
        match refusal {
            Refusal::Spent => Self::Spent,
            Refusal::Unserved(Unserved::KeyTaken | Unserved::OtherKind) => Self::KeyTaken,
            _ if refusal.is_temporary() => Self::Later(reason),
            Refusal::Rejected(_) | Refusal::Unserved(Unserved::TicketType(_)) => Self::Ticket(reason),
            _ => Self::Other(reason),
        }
    }
}
