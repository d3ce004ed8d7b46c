//! What a server knows of the pending proposals after a series of reads, some of which may have failed.

use nym_governance::{Pending, PendingProposal};

/// Bounds the feed and the metric. Those that can reach stakes are kept first.
const MAX_ENTRIES: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Listing {
    /// When it was read, in Unix seconds.
    pub(super) time: u64,
    pub(super) entries: Vec<Entry>,
    /// Why it may be incomplete or out of date.
    pub(super) gaps: Vec<String>,
}

#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) proposal: PendingProposal,
    /// When it passed, or else when this server first saw it in this state.
    pub(super) since: u64,
}

impl Listing {
    /// The listing after a read. Only a complete read ends a proposal, so that a failure never looks like good news.
    pub(super) fn next(&self, mut pending: Pending, now: u64) -> Self {
        if !pending.gaps.is_empty() {
            let known = self.entries.iter().map(|entry| &entry.proposal);
            let missing = known.filter(|known| pending.proposals.iter().all(|read| read.name != known.name));
            let missing = Vec::from_iter(missing.cloned());
            pending.proposals.extend(missing);
            pending.sort();
        }
        let Pending { proposals, mut gaps, .. } = pending;
        let entry = |proposal: PendingProposal| {
            let since = proposal.passed_at.or(self.find(&proposal).map(|known| known.since)).unwrap_or(now);
            Entry { proposal, since }
        };
        let mut entries = Vec::from_iter(proposals.into_iter().map(entry));
        if entries.len() > MAX_ENTRIES {
            gaps.push(format!("{} more proposals are pending", entries.len() - MAX_ENTRIES));
            entries.truncate(MAX_ENTRIES);
        }
        Self { time: now, entries, gaps }
    }

    /// The entry of this proposal in this state.
    pub(super) fn find(&self, proposal: &PendingProposal) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.proposal.name == proposal.name && entry.proposal.state == proposal.state)
    }

    /// The next time at which a vote ends or a passed proposal lapses. Neither takes a transaction.
    pub(super) fn deadline(&self) -> Option<u64> {
        let ends = self.entries.iter().flat_map(|entry| [entry.proposal.voting_ends, entry.proposal.latest]);
        ends.flatten().filter(|end| *end > self.time).min()
    }
}

#[cfg(test)]
mod tests {
    use nym_governance::State;

    use super::*;

    const NOW: u64 = 1_800_000_000;

    fn proposal(id: u64, state: State, reaches_stakes: bool) -> PendingProposal {
        PendingProposal { id: Some(id), name: format!("proposal {id}"), state, reaches_stakes, ..Default::default() }
    }

    fn read(time: u64, proposals: &[PendingProposal], gaps: &[&str]) -> Pending {
        Pending { time, proposals: proposals.to_vec(), gaps: gaps.iter().map(ToString::to_string).collect() }
    }

    fn ids(listing: &Listing) -> Vec<u64> {
        listing.entries.iter().filter_map(|entry| entry.proposal.id).collect()
    }

    #[test]
    fn only_a_complete_and_current_read_ends_a_proposal() {
        let (migration, price) = (proposal(1, State::Passed, true), proposal(2, State::Open, false));
        let first = Listing::default().next(read(NOW, &[migration], &[]), NOW);
        assert_eq!((ids(&first), first.gaps.len()), (vec![1], 0));

        let partial = first.next(read(0, &[price], &["the node does not answer"]), NOW + 60);
        assert_eq!((ids(&partial), partial.gaps.len(), partial.entries[0].since), (vec![1, 2], 1, NOW));

        let stale = partial.next(read(NOW, &[], &["the latest block is 2 hours old"]), NOW + 7200);
        assert_eq!(ids(&stale), [1, 2]);

        let current = stale.next(read(NOW + 7200, &[], &[]), NOW + 7205);
        assert!(current.entries.is_empty() && current.gaps.is_empty());
    }

    #[test]
    fn an_entry_keeps_its_time_until_the_proposal_passes() {
        let open = PendingProposal { voting_ends: Some(NOW + 100), ..proposal(1, State::Open, true) };
        let passed = PendingProposal { state: State::Passed, latest: Some(NOW + 900), ..open.clone() };
        let mut listing = Listing::default();
        for (proposal, after, since, deadline) in [(&open, 0, 0, 100), (&open, 30, 0, 100), (&passed, 200, 200, 900)] {
            listing = listing.next(read(NOW + after, std::slice::from_ref(proposal), &[]), NOW + after);
            assert_eq!((listing.entries[0].since, listing.deadline()), (NOW + since, Some(NOW + deadline)));
        }
    }

    #[test]
    fn a_flood_displaces_neither_a_proposal_that_was_seen_to_pass_nor_another_members() {
        let first = Listing::default().next(read(NOW, &[proposal(1, State::Passed, true)], &[]), NOW);
        let mut flood = Vec::from_iter((2..151).map(|id| proposal(id, State::Open, true)));
        flood.push(PendingProposal { proposer: "another".to_owned(), ..proposal(151, State::Open, false) });
        let flooded = first.next(read(NOW, &flood, &["older proposals were not read"]), NOW);
        assert_eq!((ids(&flooded)[0], ids(&flooded)[11], flooded.entries.len()), (1, 151, 100));
        assert_eq!(flooded.gaps[1], "51 more proposals are pending");
    }
}
