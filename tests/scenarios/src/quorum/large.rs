//! A group as large as the contracts are meant for.

use cw3::Vote;
use nym_dkg_contract::types::EpochState;

use super::deployment::QuorumDeployment;
use crate::Engine;

/// A whole ceremony of so many members. In every state signers ask whether it may go on, which a chain answers within the
/// gas of one question, however many there are. The first member decides all votes, to save the others' transactions.
pub fn a_ceremony_of<E: Engine>(engine: &mut E, members: usize) {
    let decisive = 3 * u64::try_from(members).expect("there are few");
    let mut quorum = QuorumDeployment::deploy_with(engine, members, decisive);
    quorum.initiate();
    quorum.register_all(false);
    quorum.deal_all(members, false);
    let proposals: Vec<u64> = (0..members).map(|signer| quorum.share(signer, false)).collect();
    assert_eq!(quorum.advance(), EpochState::VerificationKeyValidation { resharing: false });
    quorum.signers.truncate(1);
    for &proposal in &proposals {
        quorum.vote(proposal, Vote::Yes);
    }
    assert_eq!(quorum.advance(), EpochState::VerificationKeyFinalization { resharing: false });
    // One is left out, so that the others' proposals have to be looked at until time is up.
    for &proposal in &proposals[1..] {
        quorum.try_execute(proposal).unwrap_or_else(|refusal| panic!("proposal {proposal} fails: {refusal}"));
    }
    assert_eq!(quorum.advance_late(), EpochState::InProgress);
    let in_service = quorum.generations().in_service.expect("all but one are enough");
    assert_eq!(usize::try_from(in_service.verified_keys).ok(), Some(members - 1));
}
