//! Asking the signers of present and former key generations for their records of tickets, and counting the answers
//! (`docs/protocol/signer-memory.md` §6).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use ed25519_dalek::VerifyingKey;
use futures::stream::FuturesUnordered;
use futures::{StreamExt, TryStreamExt};
use nym_api_requests::memory::{TicketEntry, TicketsQuestion};
use nym_api_requests::payouts::RETENTION_DAYS;
use nym_api_requests::quorum::Signer;
use nym_api_requests::{KeyGeneration, SignedMessage};
use nym_ecash::{EcashDay, SerialNumber};
use nyxd_client::dkg::contract::constants::OUTGOING_KEYS_SECS;
use url::Url;

use super::inheritance::{Tally, Witnesses};
use super::{Memory, keys_changing};
use crate::chain::Retired;
use crate::error::ApiResult;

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

/// The answers so far.
pub(super) struct Answers {
    given: Vec<Answer>,
    /// Whether every signer has answered or failed.
    is_final: bool,
    /// The accounts of those that failed, and are no longer members.
    gone: BTreeSet<String>,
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
    pub(super) fn answers<'a>(&'a self, all: &'a Answers) -> impl Iterator<Item = &'a Answer> {
        all.given.iter().filter(|answer| match answer.identity {
            None => self.is_member,
            identity => self.generation.signers.iter().any(|signer| signer.identity == identity),
        })
    }

    /// Whether the answers rule out that a threshold recorded a conflict.
    pub(super) fn rule_out(&self, all: &Answers, read: impl Fn(&Answer) -> Conflict) -> bool {
        let count = |kind| self.answers(all).filter(|answer| read(answer) == kind).count();
        let gone = self.generation.signers.iter().filter(|signer| all.gone.contains(&signer.owner)).count();
        let unsure = count(Conflict::Unsure) + self.witnesses.unsure_among(gone);
        let tally = Tally { found: count(Conflict::Found), denied: count(Conflict::Denied), unsure };
        self.witnesses.rule_out(tally, all.is_final)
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
        is_enough: &(dyn Fn(&Answers) -> bool + Sync),
    ) -> Answers {
        let question = TicketsQuestion::new(self.context.identity_text(), serials, self.context.now().await);
        let question = SignedMessage::sign(question, &self.context.identity);
        // Identities are not proven on the chain: a signer that registers another's is asked as well, not instead.
        let mut addresses = BTreeSet::new();
        for signer in peers.iter().flat_map(|peers| &peers.generation.signers) {
            if let Some(identity) = signer.identity.filter(|_| !self.context.is_this(signer)) {
                addresses.insert((identity, signer.api.clone()));
            }
        }
        let mut answers = Answers { given: vec![own], is_final: false, gone: BTreeSet::new() };
        let mut asked = FuturesUnordered::new();
        for (identity, address) in &addresses {
            asked.push(self.ask_peer(*identity, address, &question));
        }
        while !answers.is_final && !is_enough(&answers) {
            match asked.next().await {
                Some(Ok(answer)) if answers.given.iter().all(|known| known.identity != answer.identity) => {
                    answers.given.push(answer);
                }
                Some(Ok(_)) => {}
                Some(Err(reason)) => tracing::debug!(reason, "cannot fetch a signer's records of tickets"),
                None => answers.is_final = true,
            }
        }
        for peers in peers.iter().filter(|_| answers.is_final) {
            let silent = self.silent(peers, &answers);
            answers.gone.extend(self.gone(&silent, peers.witnesses).await);
        }
        answers
    }

    /// The other signers of a generation that have not answered.
    pub(super) fn silent<'a>(&self, peers: &'a Peers, answers: &Answers) -> Vec<&'a Signer> {
        let has_answered = |signer: &Signer| {
            signer.identity.is_some() && answers.given.iter().any(|answer| answer.identity == signer.identity)
        };
        peers
            .generation
            .signers
            .iter()
            .filter(|signer| !self.context.is_this(signer) && !has_answered(signer))
            .collect()
    }

    /// The accounts of those `silent` signers that the group has removed. The chain is asked only if they could be enough to matter.
    pub(super) async fn gone(&self, silent: &[&Signer], witnesses: Witnesses) -> BTreeSet<String> {
        if witnesses.unsure_among(silent.len()) == 0 {
            return BTreeSet::new();
        }
        let mut gone: BTreeSet<String> = silent.iter().map(|signer| signer.owner.clone()).collect();
        match self.chain.contracts.group.members().try_collect::<Vec<_>>().await {
            Ok(members) => {
                gone.retain(|owner| !members.iter().any(|member| member.addr == *owner && member.weight > 0))
            }
            Err(error) => {
                tracing::debug!(%error, "cannot tell whether silent signers are still members");
                gone.clear();
            }
        }
        gone
    }

    async fn ask_peer(
        &self,
        identity: [u8; 32],
        address: &Url,
        question: &SignedMessage<TicketsQuestion>,
    ) -> Result<Answer, String> {
        let key = VerifyingKey::from_bytes(&identity).map_err(|_| "it registered no ed25519 identity")?;
        let answer = self.context.peer(address).tickets_memory(question).await.map_err(|error| error.to_string())?;
        let is_authentic = answer.body.question == question.signature && answer.is_signed_by(&key);
        if !is_authentic || answer.body.tickets.len() != question.body.serial_numbers.len() {
            return Err(format!("the response of {address} does not match the request or its identity key"));
        }
        Ok(Answer { identity: Some(identity), complete_from: answer.body.complete_from, tickets: answer.body.tickets })
    }
}

/// Whether the quorum has ended a generation before its time. `retired_at` is in Unix seconds.
pub(super) fn is_revoked(generation: &KeyGeneration, retired_at: i64) -> bool {
    generation.usable_until.is_some_and(|end| end < retired_at.saturating_add_unsigned(OUTGOING_KEYS_SECS))
}
