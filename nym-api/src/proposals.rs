//! The quorum's decisions: which payments, blacklistings and forfeits this signer votes for, and which it proposes.
//!
//! Everything here can be repeated: what is to be done stands in the database or on the chain, every round looks at both
//! anew, and whatever fails is tried again in a later one.

mod blacklisting;
mod counting;
mod evidence;
mod redemption;
mod requests;
mod turns;
mod verdicts;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use cw3::Vote;
use nym_ecash::CoinIndexProof;
use nyxd_client::QuorumContracts;

use crate::chain::{Proposal, QuorumChain};
use crate::context::Context;
use crate::directory::{Directory, Registry};
use crate::memory::Memory;
use crate::metrics::Metrics;
use crate::shutdown::Shutdown;
use crate::spending::Payees;
use crate::storage::{Promise, Storage};
use crate::workers::Workers;

/// Votes that are cast in one transaction.
const VOTES_AT_ONCE: usize = 20;
/// What the chain refused, or was proposed, is not sent again for so long: it would cost fees for nothing.
const REST: Duration = Duration::from_secs(600);
/// How long a payout is remembered as passed. One that still waits then has a first turn again.
const PASSED_KEPT: Duration = Duration::from_secs(86_400);

/// This signer's part in the quorum's decisions.
#[derive(Debug)]
pub(crate) struct Proposals {
    pub(crate) context: Arc<Context>,
    pub(crate) memory: Arc<Memory>,
    pub(crate) payees: Arc<Payees>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) chain: QuorumChain,
    pub(crate) storage: Storage,
    pub(crate) workers: Workers,
    pub(crate) metrics: Metrics,
    /// Whether payments convict without the coin-index proof.
    pub(crate) coin_index_proof: CoinIndexProof,
}

impl Proposals {
    /// Votes, executes and proposes until the end. Votes that providers wait for come first: their proposals live for an hour,
    /// and those against double spenders can be many.
    pub(crate) async fn run(self: Arc<Self>, every: Duration, shutdown: Shutdown) {
        let (mut agenda, mut is_member) = (Agenda::default(), false);
        let QuorumContracts { group, multisig, .. } = &self.chain.contracts;
        // The ecash contract proposes in the multisig, and its deposits need no decision.
        let mut changes = self.chain.watcher.changes([group.address(), multisig.address()]);
        while shutdown.sleep(every).await {
            if !self.context.fence.is_active() {
                continue;
            }
            if let Err(error) = self.note_bonds(&mut agenda).await {
                tracing::warn!(%error, "cannot record which nodes are bonded; retrying");
            }
            if changes.take() || self.has_business().await {
                match self.chain.is_member().await {
                    Ok(answer) => is_member = answer,
                    Err(error) => {
                        tracing::debug!(%error, "cannot check this account's group membership");
                        changes.retry();
                        continue;
                    }
                }
                if !self.round(is_member, &mut agenda).await {
                    changes.retry();
                }
            }
            if !is_member && let Err(error) = self.memory.note_absence().await {
                tracing::warn!(%error, "cannot record that this signer is not a voting member");
            }
        }
    }

    /// Whether the database holds promises or accusations that are not settled. The chain does not announce those.
    async fn has_business(&self) -> bool {
        let (backlog, kept) = (self.storage.backlog().await, self.storage.promises(Promise::Kept, 0).await);
        !(backlog.is_ok_and(|backlog| backlog.votes + backlog.accusations == 0)
            && kept.is_ok_and(|kept| kept.is_empty()))
    }

    /// Returns true if the chain has nothing left for this signer to decide.
    async fn round(&self, is_member: bool, agenda: &mut Agenda) -> bool {
        if !is_member {
            if let Err(error) = self.record_outcomes(agenda).await {
                tracing::warn!(%error, "cannot follow earlier payouts; retrying");
            }
            return true;
        }
        if let Err(error) = self.keep_promises(agenda).await {
            tracing::warn!(%error, "cannot cast promised votes; retrying");
        }
        if !self.memory.kind.blacklists() {
            return true;
        }
        let is_any_passed = self.close_lapsed_payouts(agenda).await;
        let open = match self.chain.undecided_proposals().await {
            Ok(open) => open,
            Err(error) => {
                tracing::warn!(%error, "cannot read the open proposals");
                return false;
            }
        };
        agenda.tidy(&open);
        self.vote(&open, agenda).await;
        self.drop_rejected(&open, agenda).await;
        for (what, outcome) in [
            ("proposing to blacklist double spenders", self.propose_blacklistings(&open, agenda).await),
            ("proposing to withhold deposits", self.propose_forfeits(&open, agenda).await),
        ] {
            if let Err(error) = outcome {
                tracing::warn!(%error, "{what} failed; retrying");
            }
        }
        open.is_empty() && agenda.voted_down.is_empty() && !is_any_passed
    }

    /// Casts votes, and returns those that the chain took. One that it refuses spoils no other, and rests.
    async fn cast(&self, votes: &[(u64, bool)], agenda: &mut Agenda) -> Vec<(u64, bool)> {
        let votes: Vec<_> = votes.iter().filter(|(id, _)| !agenda.refused.contains_key(id)).copied().collect();
        let mut taken = Vec::new();
        // Halves of what was refused come next, until what is refused stands alone.
        let mut waiting: Vec<&[(u64, bool)]> = votes.chunks(VOTES_AT_ONCE).rev().collect();
        while let Some(some) = waiting.pop() {
            let cast: Vec<_> = some.iter().map(|(id, yes)| (*id, if *yes { Vote::Yes } else { Vote::No })).collect();
            match (self.chain.contracts.multisig.vote_many(&cast).await, some) {
                (Ok(_), some) => taken.extend_from_slice(some),
                (Err(error), [(id, _)]) if error.is_refusal() => {
                    tracing::warn!(proposal = id, %error, "a vote was refused");
                    agenda.refused.insert(*id, Instant::now());
                }
                (Err(error), some) if error.is_refusal() => {
                    let (first, second) = some.split_at(some.len() / 2);
                    waiting.extend([second, first]);
                }
                (Err(error), _) => {
                    tracing::warn!(%error, "cannot cast votes; retrying");
                    break;
                }
            }
        }
        taken
    }
}

/// How far the quorum's business has come. Every step takes a bounded part of what waits and goes on behind it in the
/// next round, so that nothing waits behind something that stays undecided, or that always fails.
#[derive(Default)]
struct Agenda {
    /// The last proposals whose promised votes were looked at: those to be cast, and those that were.
    promised: u64,
    kept: u64,
    /// The payouts that this signer follows and knows as passed, and since when.
    passed: HashMap<u64, Instant>,
    /// The directory's list of nodes when the bonds were last stored, and its identities.
    registry: Option<Arc<Registry>>,
    bonded: Vec<[u8; 32]>,
    /// The last proposal that was voted on or left.
    voted: u64,
    /// The last key that was proposed for the blacklist, or found to be.
    blacklisting: String,
    /// The last deposit that was proposed to be forfeited, or found to be.
    forfeit: Option<u32>,
    /// Whether the evidence of open proposals holds.
    verified: BTreeMap<u64, bool>,
    /// Keys that this signer voted to keep off the blacklist, by proposal, until the chain has forgotten those.
    voted_down: BTreeMap<u64, String>,
    /// Votes that the chain refused, and since when.
    refused: HashMap<u64, Instant>,
    /// Keys and deposits that were proposed about lately.
    proposed: HashMap<String, Instant>,
}

impl Agenda {
    /// Forgets what is decided and what has rested.
    fn tidy(&mut self, open: &[Proposal]) {
        self.verified.retain(|id, _| open.binary_search_by_key(id, |proposal| proposal.id).is_ok());
        self.refused.retain(|_, since| since.elapsed() < REST);
        self.proposed.retain(|_, since| since.elapsed() < REST);
        self.passed.retain(|_, since| nym_io::clock::elapsed(*since) < PASSED_KEPT);
    }

    /// Whether a proposal about this was made lately.
    fn is_proposed(&self, subject: &str) -> bool {
        self.proposed.contains_key(subject)
    }

    fn note_proposed(&mut self, subject: String) {
        self.proposed.insert(subject, Instant::now());
    }
}
