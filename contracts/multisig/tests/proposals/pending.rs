//! What the multisig says is pending, and how proposals end.

use nym_multisig_contract::details::{PendingProposalsResponse, ProposalDetails, ProposalState as State, VoteCount};

use super::*;

impl VotingGroup {
    fn details(&self, proposal_id: u64) -> ProposalDetails {
        self.query(&QueryMsg::ProposalDetails { proposal_id, with_votes: Some(true) })
    }

    /// The list, which must have exactly the proposals that are pending by their own answers.
    fn pending(&self) -> Vec<u64> {
        let mut listed = Vec::new();
        let mut start_after = None;
        loop {
            let page: PendingProposalsResponse =
                self.query(&QueryMsg::PendingProposals { start_after, limit: Some(3), with_votes: Some(true) });
            listed.extend(page.proposals);
            start_after = page.start_next_after;
            if start_after.is_none() {
                break;
            }
        }
        let ids = Vec::from_iter(listed.iter().map(|details| details.proposal.id));
        listed.sort_by_key(|details| details.proposal.id);
        let all = (1..=self.raw("proposal_count")).map(|id| self.details(id));
        assert_eq!(listed, Vec::from_iter(all.filter(|one| one.schedule.is_some() && one.state.is_pending())));
        ids
    }

    fn cast(&mut self, signer: usize, proposal_id: u64, vote: Vote) {
        self.send(&self.signers[signer].clone(), &AnyExecuteMsg::Vote { proposal_id, vote }).unwrap();
    }

    fn open(&mut self, signer: usize) -> u64 {
        self.submit(signer, vec![self.migration()]).unwrap()
    }

    fn cancel(&mut self, proposal_id: u64) -> u64 {
        let cancellation = self.pass(call(&self.multisig, &AnyExecuteMsg::Cancel { proposal_id }));
        self.run(cancellation).unwrap();
        cancellation
    }
}

#[test]
fn cancelled_expired_and_rejected_are_three_states_under_one_status_of_cw3() {
    let mut quorum = VotingGroup::governing();
    let [ignored, refused, withdrawn] = [(); 3].map(|()| quorum.open(0));
    let [stopped, forgotten] = [(); 2].map(|()| quorum.pass(quorum.migration()));
    let passed_at = quorum.wait(0);
    quorum.cancel(withdrawn);
    let executed = quorum.cancel(stopped);
    for signer in [1, 2] {
        quorum.cast(signer, refused, Vote::No);
        quorum.cast(signer, withdrawn, Vote::No);
    }
    assert_eq!(quorum.pending(), [forgotten, ignored, refused]);
    let ProposalDetails { voting_ends, earliest, latest, .. } = quorum.details(forgotten);
    assert_eq!([voting_ends, earliest, latest], [7, 3, 10].map(|days| Some(passed_at + days * DAY)));

    quorum.wait(10 * DAY);
    assert_eq!(quorum.pending(), [forgotten]);
    quorum.wait(1);
    assert_eq!((quorum.pending(), quorum.details(forgotten).proposal.status), (vec![], Status::Passed));
    let ids = [ignored, refused, withdrawn, stopped, forgotten, executed];
    let states = [State::Expired, State::Rejected, State::Cancelled, State::Cancelled, State::Expired, State::Executed];
    assert_eq!(ids.map(|id| quorum.details(id).state), states);
    for proposal_id in [ignored, refused, forgotten] {
        quorum.send(&quorum.admin.clone(), &AnyExecuteMsg::Close { proposal_id }).unwrap();
    }
    assert_eq!(ids.map(|id| quorum.details(id).state), states);
    for &proposal_id in &ids[..5] {
        assert_eq!(quorum.query::<ProposalResponse>(&QueryMsg::Proposal { proposal_id }).status, Status::Rejected);
    }
}

#[test]
fn the_count_is_todays_and_names_who_can_complete_it() {
    let mut quorum = VotingGroup::governing();
    let migration = quorum.pass(quorum.migration());
    let newcomer = Member { addr: quorum.app.api().addr_make("newcomer").into_string(), weight: 1 };
    let joining =
        quorum.pass(call(&quorum.group, &GroupExecuteMsg::UpdateMembers { remove: vec![], add: vec![newcomer] }));
    quorum.run(joining).unwrap();
    quorum.wait(3 * DAY);

    let mut yes = vec![quorum.signers[0].to_string(), quorum.signers[1].to_string()];
    yes.sort();
    let can_vote = vec![quorum.signers[2].to_string()];
    let blocked = VoteCount { yes, can_vote, yes_weight: 2, needed: 3, total_weight: 4, ..VoteCount::default() };
    assert_eq!((quorum.pending(), quorum.details(migration).votes), (vec![migration], Some(blocked)));
    assert_eq!(quorum.run(migration), Err(GovernanceError::VotesOutdated));
    quorum.second(2, migration);
    assert!(quorum.details(migration).votes.is_some_and(|count| count.passes && count.can_vote.is_empty()));
    quorum.run(migration).unwrap();

    // Two of today's three are not the three of four that it was opened with.
    let open = quorum.pass(quorum.migration());
    let leaving = quorum.pass(quorum.removal(&[2]));
    quorum.second(2, leaving);
    quorum.run(leaving).unwrap();
    let count = quorum.details(open).votes.unwrap();
    assert_eq!((count.yes_weight, count.needed, count.total_weight, count.passes), (2, 3, 3, false));
    quorum.wait(7 * DAY);
    assert!(quorum.details(open).votes.unwrap().can_vote.is_empty());
}

#[test]
fn the_list_is_refused_until_earlier_proposals_are_indexed() {
    let mut quorum = VotingGroup::governing();
    let open = quorum.open(0);
    quorum.app.contract_storage_mut(&quorum.multisig).remove(b"governance_indexed_from");
    let question = QueryMsg::PendingProposals { start_after: None, limit: None, with_votes: None };
    let refusal = quorum.app.wrap().query_wasm_smart::<PendingProposalsResponse>(&quorum.multisig, &question);
    assert!(refusal.unwrap_err().to_string().contains("anybody can send 'index_proposals'"));
    let anybody = quorum.admin.clone();
    quorum.send(&anybody, &AnyExecuteMsg::IndexProposals {}).unwrap();
    assert_eq!(quorum.pending(), [open]);
}

#[test]
fn a_members_flood_comes_after_all_other_proposals() {
    let mut quorum = VotingGroup::governing();
    let flood = Vec::from_iter((0..30).map(|_| quorum.open(2)));
    quorum.wait(DAY);
    let removal = quorum.submit(0, vec![quorum.removal(&[2])]).unwrap();
    let urgent = quorum.pass(quorum.removal(&[]));
    quorum.second(1, flood[29]);
    assert_eq!(quorum.pending(), [&[flood[29], urgent], &flood[..10], &[removal], &flood[10..29]].concat());

    // Expired proposals take neither a place on a page nor one of their proposer's ten.
    quorum.wait(6 * DAY + 1);
    let (own, other) = (quorum.open(2), quorum.open(1));
    let page: PendingProposalsResponse =
        quorum.query(&QueryMsg::PendingProposals { start_after: None, limit: Some(5), with_votes: None });
    assert!(page.start_next_after.is_none() && page.proposals.iter().all(|details| details.votes.is_none()));
    assert_eq!(quorum.pending(), [flood[29], urgent, removal, own, other]);
}

#[test]
fn a_proposal_that_passes_by_the_end_of_its_vote_stays_listed() {
    let mut quorum = VotingGroup::governing();
    let [threshold, share] = ["0.6", "0.3"].map(|share| share.parse().unwrap());
    let threshold = Some(Threshold::ThresholdQuorum { threshold, quorum: share });
    let change = AnyExecuteMsg::UpdateRules { voting_period_secs: None, delay_secs: None, threshold };
    let change = quorum.pass(call(&quorum.multisig, &change));
    quorum.wait(3 * DAY);
    quorum.run(change).unwrap();

    let [unopposed, opposed] = [(); 2].map(|()| quorum.open(0));
    quorum.cast(1, opposed, Vote::No);
    assert_eq!(quorum.pending(), [unopposed, opposed]);
    let end = quorum.wait(7 * DAY);
    assert_eq!((quorum.pending(), quorum.details(unopposed).earliest), (vec![unopposed], Some(end + 3 * DAY)));
    quorum.wait(10 * DAY);
    assert_eq!(quorum.pending(), [unopposed]);
    quorum.run(unopposed).unwrap();
    assert_eq!(quorum.pending(), [0; 0]);
}
