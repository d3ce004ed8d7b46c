//! Asking the signers of present and former key generations for their records of tickets, and counting the answers
//! (`docs/protocol/signer-memory.md` §6).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use ed25519_dalek::VerifyingKey;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_api_requests::memory::{TicketEntry, TicketQuestion, TicketsQuestion};
use nym_api_requests::payouts::RETENTION_DAYS;
use nym_api_requests::quorum::Signer;
use nym_api_requests::{KeyGeneration, SignedMessage};
use nym_ecash::{EcashDay, SerialNumber};
use url::Url;

use super::inheritance::{Tally, Witnesses};
use super::{Memory, keys_changing};
use crate::chain::Retired;
use crate::error::ApiResult;

/// Days for which earlier releases kept tickets, whatever their settings.
pub(super) const FORMER_RETENTION_DAYS: u32 = 7;

/// The signers of one generation.
pub(super) struct Peers {
    pub(super) generation: KeyGeneration,
    /// Whether this signer is one of them.
    pub(super) is_member: bool,
    pub(super) witnesses: Witnesses,
}

/// One signer's records of the tickets in question.
pub(super) struct Answer {
    /// `None` for this signer.
    pub(super) identity: Option<[u8; 32]>,
    pub(super) complete_from: EcashDay,
    pub(super) tickets: Vec<TicketEntry>,
}

/// What an answer says about a conflicting payment or vote.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Conflict {
    Found,
    Denied,
    /// The signer knows of none, but lacks records of that time.
    Unsure,
}

/// Recently retired generations as last read.
#[derive(Debug)]
pub(super) struct History {
    /// The version of this signer's generations then.
    version: u64,
    read_at: Instant,
    retired: Arc<Vec<Retired>>,
}

impl Peers {
    /// The answers that come from this generation.
    pub(super) fn answers<'a>(&'a self, all: &'a [Answer]) -> impl Iterator<Item = &'a Answer> {
        all.iter().filter(|answer| match answer.identity {
            None => self.is_member,
            identity => self.generation.signers.iter().any(|signer| signer.identity == identity),
        })
    }

    /// Whether the answers rule out that a threshold recorded a conflict.
    pub(super) fn rule_out(&self, all: &[Answer], is_final: bool, read: impl Fn(&Answer) -> Conflict) -> bool {
        let count = |kind| self.answers(all).filter(|answer| read(answer) == kind).count();
        let tally =
            Tally { found: count(Conflict::Found), denied: count(Conflict::Denied), unsure: count(Conflict::Unsure) };
        self.witnesses.rule_out(tally, is_final)
    }
}

impl Memory {
    pub(super) fn peers(&self, generation: &KeyGeneration) -> Peers {
        let witnesses = self.witnesses(generation);
        let is_member = match self.context.generations.generation(generation.epoch_id) {
            Some(accepted) => accepted.own.is_some(),
            // The share is erased by now. Anyone can register this signer's identity, but not its account.
            None => {
                let account = self.chain.ledger().sender().map(ToString::to_string);
                let is_this = |signer: &Signer| self.context.is_this(signer) && account.as_ref() == Some(&signer.owner);
                generation.signers.iter().any(is_this)
            }
        };
        Peers { generation: generation.clone(), is_member, witnesses }
    }

    /// The generations that were replaced recently enough to matter for a payable ticket.
    pub(super) async fn retired(&self) -> ApiResult<Arc<Vec<Retired>>> {
        let mut history = self.state.history.lock().await;
        let version = self.context.generations.version();
        if let Some(known) = &*history
            && known.version == version
            && known.read_at.elapsed() < self.settings.quorum_polling_rate
        {
            return Ok(known.retired.clone());
        }
        let since = self.context.now().await.saturating_sub(i64::from(RETENTION_DAYS + 1) * 86_400);
        let in_service = self.context.in_service()?;
        let retired = Arc::new(self.chain.retired_since(since, &in_service.public).await?.ok_or_else(keys_changing)?);
        *history = Some(History { version, read_at: Instant::now(), retired: retired.clone() });
        Ok(retired)
    }

    /// Collects answers until `is_enough` holds, or every signer has answered or failed.
    pub(super) async fn ask_peers(
        &self,
        peers: &[Peers],
        serials: Vec<SerialNumber>,
        own: Answer,
        is_enough: &(dyn Fn(&[Answer]) -> bool + Sync),
    ) -> Vec<Answer> {
        let question = TicketsQuestion::new(self.context.identity_text(), serials, self.context.now().await);
        let question = SignedMessage::sign(question, &self.context.identity);
        // Identities are not proven on the chain: a signer that registers another's is asked as well, not instead.
        let mut addresses = BTreeSet::new();
        for signer in peers.iter().flat_map(|peers| &peers.generation.signers) {
            if let Some(identity) = signer.identity.filter(|_| !self.context.is_this(signer)) {
                addresses.insert((identity, signer.api.clone()));
            }
        }
        let (mut asked, mut answers) = (FuturesUnordered::new(), vec![own]);
        for (identity, address) in &addresses {
            asked.push(self.ask_peer(*identity, address, &question));
        }
        while !is_enough(&answers) {
            match asked.next().await {
                Some(Ok(answer)) if answers.iter().all(|known| known.identity != answer.identity) => {
                    answers.push(answer)
                }
                Some(Ok(_)) => {}
                Some(Err(reason)) => tracing::debug!(reason, "cannot fetch a signer's records of tickets"),
                None => break,
            }
        }
        answers
    }

    async fn ask_peer(
        &self,
        identity: [u8; 32],
        address: &Url,
        question: &SignedMessage<TicketsQuestion>,
    ) -> Result<Answer, String> {
        let key = VerifyingKey::from_bytes(&identity).map_err(|_| "it registered no ed25519 identity")?;
        let (peer, asked) = (self.context.peer(address), &question.body);
        let (is_authentic, complete_from, tickets) =
            match (peer.tickets_memory(question).await, &asked.serial_numbers[..]) {
                (Ok(answer), _) => {
                    let is_authentic = answer.body.question == question.signature && answer.is_signed_by(&key);
                    (is_authentic, answer.body.complete_from, answer.body.tickets)
                }
                // Earlier releases answer for one ticket, and do not name the proposal. No proposal has the id 0.
                (Err(error), [serial]) if error.is_unknown_route() => {
                    let serial_number = bs58::encode(serial).into_string();
                    let single = TicketQuestion { identity: asked.identity.clone(), serial_number, time: asked.time };
                    let single = SignedMessage::sign(single, &self.context.identity);
                    let answer = peer.ticket_memory(&single).await.map_err(|error| error.to_string())?;
                    let is_authentic = answer.body.question == single.signature && answer.is_signed_by(&key);
                    let kept_from =
                        EcashDay::containing(asked.time).and_then(|today| today.minus_days(FORMER_RETENTION_DAYS));
                    let entry = TicketEntry::new(answer.body.payment, answer.body.is_claimed.then_some(0));
                    (is_authentic, kept_from.map_err(|error| error.to_string())?, vec![entry])
                }
                (Err(error), _) => return Err(error.to_string()),
            };
        if !is_authentic || tickets.len() != asked.serial_numbers.len() {
            return Err(format!("the response of {address} does not match the request or its identity key"));
        }
        Ok(Answer { identity: Some(identity), complete_from, tickets })
    }
}
