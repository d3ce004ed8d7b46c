//! Registration over the mixnet (`docs/protocol/clients-and-exit.md` 5.5). Senders have no address to be limited by, so nothing is kept
//! for them between their two messages. The protocol has no refusal but silence.

use std::sync::Arc;

use futures::StreamExt;
use nym_admission::Peer as Source;
use nym_ecash::{CredentialSpendingData, TicketType};
use nym_exits::tunnels::{Kind, PublicKey, StaticSecret};
use nym_exits::{Answers, Client, Link};
use nym_sdk::mixnet::ReconstructedMessage;
use nym_vpn_requests::Registered;
use nym_vpn_requests::authenticator::{self, Answer, Question, Request, Response};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use super::desk::Desk;
use super::registry::{Applicant, Place, Proof};
use crate::keys::ServiceKeys;

/// Requests at a time; others wait in the mailbox.
const AT_ONCE: usize = 16;
/// Of an answer. A client asks again.
const RETRANSMISSIONS: u32 = 2;

pub(super) struct Authenticator {
    desk: Arc<Desk>,
    secret: StaticSecret,
    /// What nonces are made of.
    seed: Zeroizing<[u8; 32]>,
}

impl Authenticator {
    pub(super) fn new(keys: &ServiceKeys, desk: Arc<Desk>) -> Self {
        Self { desk, secret: super::wireguard_secret(keys), seed: keys.secret("vpn nonces") }
    }

    /// Answers until the link ends.
    pub(super) async fn serve(self, Link { requests, answers }: Link) {
        requests.for_each_concurrent(AT_ONCE, |message| self.take(message, &answers)).await;
    }

    async fn take(&self, message: ReconstructedMessage, answers: &Answers) {
        // The other doors are in the same task.
        let sender = message.sender_tag;
        let request = tokio::task::spawn_blocking(move || Request::from_bytes(&message.message)).await;
        let (Some(sender), Ok(Ok(Request { version, id, question }))) = (sender, request) else {
            return self.desk.peers.counters.drop("authenticator_unreadable");
        };
        let Some(answer) = self.answer(question).await else {
            return self.desk.peers.counters.drop("authenticator_refused");
        };
        answers
            .to(Client::Anonymous(sender))
            .send(Response { version, id, answer }.to_bytes(), Some(RETRANSMISSIONS))
            .await;
    }

    async fn answer(&self, question: Question) -> Option<Answer> {
        let signed = |bytes: u64| i64::try_from(bytes).unwrap_or(i64::MAX);
        Some(match question {
            Question::Begin(key) => self.begin(key).await?,
            Question::Finish { proof, ticket, kind } => {
                Answer::Registered(self.finish(&proof, ticket.as_deref(), kind).await?)
            }
            Question::Available(key) => Answer::Available(self.desk.peers.balance(key.to_bytes()).map(signed)),
            Question::TopUp(key, ticket) => {
                Answer::ToppedUp(signed(self.desk.top_up(key.to_bytes(), &ticket).await.ok()?))
            }
            Question::UpgradeMode => Answer::UpgradeMode,
        })
    }

    async fn begin(&self, key: PublicKey) -> Option<Answer> {
        let place = match self.desk.peers.get(key.as_bytes()) {
            Some(peer) if peer.psk.is_none() => {
                let applicant = Applicant { key: key.to_bytes(), kind: peer.kind, proof: Proof::None };
                return self.desk.register(applicant).await.ok()?.map(Answer::Registered);
            }
            // Its preshared key is dropped only for a proof.
            Some(peer) => peer.place,
            None => self.desk.peers.offer().ok()?,
        };
        let nonce = self.nonce(&key, place);
        let proof = authenticator::Proof::new(&self.secret, &key, place.addresses(), nonce);
        Some(Answer::Pending { nonce, proof, port: self.desk.announced.tunnel_port })
    }

    async fn finish(
        &self,
        proof: &authenticator::Proof,
        ticket: Option<&CredentialSpendingData>,
        hop: Option<TicketType>,
    ) -> Option<Registered> {
        let (key, place) = (proof.key.to_bytes(), Place::of(proof.addresses.ipv4));
        if !proof.holds(&self.secret, self.nonce(&proof.key, place)) {
            return None;
        }
        let kind = match (ticket.map(|ticket| ticket.payment.ticket_type()), self.desk.peers.get(&key)) {
            // An exit's ticket pays for either hop. Version 5 cannot name one.
            (Some(Ok(TicketType::V1WireguardExit)), _) if hop != Some(TicketType::V1WireguardEntry) => Kind::Exit,
            (None, Some(peer)) => peer.kind,
            // Only a payment says which hop is meant. An exit's peer reaches other exits as well.
            (None, None) if self.desk.announced.is_exit => Kind::Exit,
            _ => Kind::Entry,
        };
        let applicant = Applicant { key, kind, proof: Proof::PrivateKey { psk: None, offered: Some(place) } };
        match ticket {
            Some(ticket) => self.desk.pay(applicant, ticket, Source::Proxy).await.ok(),
            None => self.desk.register(applicant).await.ok()?,
        }
    }

    /// Always the same, also after a restart: a client may repeat its proof, and nobody else sees it.
    fn nonce(&self, key: &PublicKey, place: Place) -> u64 {
        let hash = Sha256::new_with_prefix(self.seed.as_slice())
            .chain_update(key)
            .chain_update(place.0.to_be_bytes())
            .finalize();
        u64::from_be_bytes(std::array::from_fn(|index| hash[index]))
    }
}
