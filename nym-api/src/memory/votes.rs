//! Whether tickets from before this signer's voting records are still unpaid (`docs/protocol/signer-memory.md` §6).

use nym_api_requests::memory::TicketEntry;
use nym_ecash::{EcashDay, SerialNumber};

use super::inheritance::always_meets;
use super::peers::{Answer, Conflict, Peers};
use super::{Memory, VOTING};
use crate::error::ApiResult;

/// What other signers know about votes for a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EarlierVotes {
    /// No other proposal has paid for it, and no earlier one still can.
    None,
    /// An honest signer has promised its vote to this proposal.
    For(u64),
    Unknown,
}

impl Memory {
    /// Asks about at most one query's worth of tickets that this signer holds unclaimed. Votes for `proposal` are no conflict.
    pub(crate) async fn earlier_votes(
        &self,
        tickets: &[(SerialNumber, EcashDay)],
        proposal: Option<u64>,
    ) -> ApiResult<Vec<EarlierVotes>> {
        // Checked first: an earlier proposal that is still open could collect its votes after the signers have answered.
        let is_settled = !self.chain.has_open_payout(self.last_earlier_proposal().await?, proposal).await?;
        let (in_service, complete_from) = (self.context.in_service()?, self.complete_from().await?);
        let matters = |peers: &Peers, voted_until: i64, spent: EcashDay| {
            let is_remembered =
                peers.is_member && complete_from <= spent && always_meets(&in_service.public, &peers.generation);
            i64::from(spent.timestamp()) <= voted_until && !is_remembered
        };
        let mut generations = vec![(self.peers(&in_service.public), i64::MAX)];
        for retired in self.retired().await?.iter() {
            generations.push((self.peers(&retired.generation), retired.at.saturating_add(VOTING)));
        }
        generations.retain(|(peers, until)| tickets.iter().any(|(_, spent)| matters(peers, *until, *spent)));
        let (peers, ends): (Vec<Peers>, Vec<i64>) = generations.into_iter().unzip();

        let judge = |answers: &[Answer], index: usize, is_final: bool| {
            let spent = tickets[index].1;
            let claim = |answer: &Answer| answer.tickets[index].proposal.filter(|id| Some(*id) != proposal);
            let conflict = |answer: &Answer| match claim(answer) {
                Some(_) => Conflict::Found,
                None if answer.complete_from <= spent => Conflict::Denied,
                None => Conflict::Unsure,
            };
            let mut votes = EarlierVotes::None;
            for (peers, until) in peers.iter().zip(&ends) {
                if !matters(peers, *until, spent) || peers.rule_out(answers, is_final, conflict) {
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
            |answers: &[Answer]| (0..tickets.len()).all(|index| judge(answers, index, false) != EarlierVotes::Unknown);
        let own = Answer { identity: None, complete_from, tickets: vec![TicketEntry::default(); tickets.len()] };
        let serials = tickets.iter().map(|(serial, _)| *serial).collect();
        let answers = self.ask_peers(&peers, serials, own, &is_enough).await;
        let votes = (0..tickets.len()).map(|index| match judge(&answers, index, true) {
            EarlierVotes::None if !is_settled => EarlierVotes::Unknown,
            votes => votes,
        });
        Ok(votes.collect())
    }

    /// Notes that all proposals so far may have votes that this signer does not know of.
    pub(super) async fn begin_voting(&self) {
        *self.state.last_earlier_proposal.lock().await = None;
        if let Err(error) = self.last_earlier_proposal().await {
            tracing::debug!(%error, "cannot read the latest proposal; it is read when needed");
        }
    }

    /// Not stored: a later id, read after a restart, only delays votes by one voting period at most.
    async fn last_earlier_proposal(&self) -> ApiResult<u64> {
        let mut known = self.state.last_earlier_proposal.lock().await;
        let id = match *known {
            Some(id) => id,
            None => self.chain.latest_proposal().await?,
        };
        Ok(*known.insert(id))
    }
}
