//! Resharings that a member begins.

use nym_dkg_contract::msg::ExecuteMsg as DkgMsg;
use nym_dkg_contract::types::{CeremonyFailure, EpochState};

use super::deployment::QuorumDeployment;
use crate::{Engine, HOUR};

const RESHARE: DkgMsg = DkgMsg::TriggerResharing {};

pub(super) fn members_reshare_at_a_limited_rate<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::with_keys(engine, 3);
    let (member, stranger) = (quorum.signers[0].clone(), quorum.engine.account("stranger", &[]));
    quorum.dkg_refuses(&stranger, &RESHARE, "Caller is not admin");
    for epoch_id in 1..=3 {
        quorum.dkg_takes(&member, &RESHARE);
        quorum.dkg_refuses(&member, &RESHARE, "a ceremony is running");
        quorum.ceremony(true);
        assert_eq!(quorum.generations().in_service.map(|keys| keys.epoch_id), Some(epoch_id));
    }
    quorum.dkg_refuses(&member, &RESHARE, "members may begin the next resharing in");
    quorum.engine.advance_time(24 * HOUR);
    quorum.dkg_takes(&member, &RESHARE);

    // The admin does not have to wait for it, and its own ceremony is not replaced.
    quorum.trigger(false);
    let admin = quorum.admin.clone();
    quorum.dkg_refuses(&admin, &RESHARE, "a ceremony is running");
    quorum.ceremony(false);
    quorum.dkg_refuses(&member, &RESHARE, "members may begin the next resharing in");
}

pub(super) fn only_the_admin_reshares_without_a_member<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::with_keys(engine, 4);
    let member = quorum.signers[0].clone();
    let register_three = |quorum: &mut QuorumDeployment<E>| {
        (0..3).for_each(|signer| quorum.register(signer, true));
        quorum.advance_late()
    };
    quorum.dkg_takes(&member, &RESHARE);
    for _attempt in 0..2 {
        assert_eq!(register_three(&mut quorum), EpochState::InProgress);
        let retry = quorum.generations().retry.expect("it is tried again");
        assert_eq!(retry.reason, CeremonyFailure::TooFewDealers { registered: 3, needed: 4 });
        quorum.dkg_refuses(&member, &RESHARE, "a failed ceremony will be tried again");
        assert_eq!(quorum.advance_late(), EpochState::PublicKeySubmission { resharing: true });
    }
    quorum.trigger(true);
    assert_eq!(register_three(&mut quorum), EpochState::DealingExchange { resharing: true });
}
