//! Whether tickets from before this signer's voting records are still unpaid (`docs/protocol/signer-memory.md` §6).

use nym_api_requests::memory::TicketEntry;
use nym_ecash::SerialNumber;

use super::inheritance::always_meets;
use super::peers::{Answer, Answers, Conflict, Peers, is_revoked};
use super::{Memory, VOTING};
use crate::chain::Retired;
use crate::error::ApiResult;
use crate::storage::Recorded;

/// What other signers know about votes for a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EarlierVotes {
    /// No other proposal has paid for it, and no earlier one still can.
    None,
    /// An honest signer has promised its vote to this proposal.
    For(u64),
    Unknown,
}

/// The latest proposal when this signer started, got the keys of an epoch, or noticed a loss.
#[derive(Clone, Copy, Debug)]
pub(super) struct LastProposal {
    epoch_id: u64,
    id: u64,
}

/// The latest tickets for which a generation's signers may have voted.
#[derive(Clone, Copy)]
struct Reach {
    /// Unix seconds.
    spent_by: i64,
    epoch_id: u64,
}

impl Reach {
    const ALL: Self = Self { spent_by: i64::MAX, epoch_id: u64::MAX };

    /// The signers of a revoked key know no tickets of later keys, and cannot be expected to answer. `all` includes `retired`.
    fn of(retired: &Retired, all: &[Retired]) -> Self {
        let same_key = all.iter().filter(|other| other.generation.master().key() == retired.generation.master().key());
        let last_epoch = same_key.map(|other| other.generation.epoch_id).max();
        let epoch_id = last_epoch.filter(|_| is_revoked(&retired.generation, retired.at)).unwrap_or(u64::MAX);
        Self { spent_by: retired.at.saturating_add(VOTING), epoch_id }
    }

    fn covers(self, ticket: &Recorded) -> bool {
        i64::from(ticket.spent.timestamp()) <= self.spent_by && ticket.epoch_id <= self.epoch_id
    }
}

impl Memory {
    /// Asks about at most one query's worth of tickets that this signer holds unclaimed. Votes for `proposal` are no conflict.
    pub(crate) async fn earlier_votes(
        &self,
        tickets: &[(SerialNumber, &Recorded)],
        proposal: Option<u64>,
    ) -> ApiResult<Vec<EarlierVotes>> {
        let in_service = self.context.in_service()?;
        // Checked first: an earlier proposal that is still open could collect its votes after the signers have answered.
        let last_earlier = self.last_earlier_proposal(in_service.epoch_id()).await?;
        let is_settled = !self.chain.has_open_payout(last_earlier, proposal).await?;
        let complete_from = self.complete_from().await?;
        let matters = |peers: &Peers, reach: Reach, ticket: &Recorded| {
            let is_remembered =
                peers.is_member && complete_from <= ticket.spent && always_meets(&in_service.public, &peers.generation);
            reach.covers(ticket) && !is_remembered
        };
        let mut generations = vec![(self.peers(&in_service.public), Reach::ALL)];
        let retired = self.retired().await?;
        generations.extend(retired.iter().map(|one| (self.peers(&one.generation), Reach::of(one, &retired))));
        generations.retain(|(peers, reach)| tickets.iter().any(|(_, ticket)| matters(peers, *reach, ticket)));
        let (peers, reaches): (Vec<Peers>, Vec<Reach>) = generations.into_iter().unzip();

        let judge = |answers: &Answers, index: usize| {
            let ticket = tickets[index].1;
            let claim = |answer: &Answer| answer.tickets[index].proposal.filter(|id| Some(*id) != proposal);
            let conflict = |answer: &Answer| match claim(answer) {
                Some(_) => Conflict::Found,
                None if answer.complete_from <= ticket.spent => Conflict::Denied,
                None => Conflict::Unsure,
            };
            let mut votes = EarlierVotes::None;
            for (peers, reach) in peers.iter().zip(&reaches) {
                if !matters(peers, *reach, ticket) || peers.rule_out(answers, conflict) {
                    continue;
                }
                let claims: Vec<u64> = peers.answers(answers).filter_map(claim).collect();
                if let Some(id) =
                    claims.iter().find(|id| claims.iter().filter(|other| other == id).count() >= peers.witnesses.honest)
                {
                    return EarlierVotes::For(*id);
                }
                votes = EarlierVotes::Unknown;
            }
            votes
        };
        let is_enough =
            |answers: &Answers| (0..tickets.len()).all(|index| judge(answers, index) != EarlierVotes::Unknown);
        let own = Answer { identity: None, complete_from, tickets: vec![TicketEntry::default(); tickets.len()] };
        let serials = tickets.iter().map(|(serial, _)| *serial).collect();
        let answers = self.ask_peers(&peers, serials, own, &is_enough).await;
        let votes = (0..tickets.len()).map(|index| match judge(&answers, index) {
            EarlierVotes::None if !is_settled => EarlierVotes::Unknown,
            votes => votes,
        });
        Ok(votes.collect())
    }

    /// Notes, once for each generation, that all proposals so far may have votes that this signer does not know of.
    pub(super) async fn begin_voting(&self, epoch_id: u64) {
        if let Err(error) = self.last_earlier_proposal(epoch_id).await {
            tracing::debug!(%error, "cannot read the latest proposal; it is read when needed");
        }
    }

    /// After a loss, [`Self::begin_voting`] has to be repeated for the same generation.
    pub(super) async fn forget_earlier_proposals(&self) {
        *self.state.last_earlier_proposal.lock().await = None;
    }

    /// Not stored: a later id, read after a restart, only delays votes by one voting period at most.
    async fn last_earlier_proposal(&self, epoch_id: u64) -> ApiResult<u64> {
        let mut known = self.state.last_earlier_proposal.lock().await;
        let last = match known.filter(|last| last.epoch_id >= epoch_id) {
            Some(last) => last,
            None => LastProposal { epoch_id, id: self.chain.latest_proposal().await? },
        };
        Ok(known.insert(last).id)
    }
}
