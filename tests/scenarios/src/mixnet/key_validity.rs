//! Packet keys whose validity changes (`docs/protocol/mixnet-contract.md` §8.7).

use nym_mixnet_contract::msg::{ExecuteMsg, QueryMsg};
use nym_mixnet_contract::types::{KeyRotationState, KeyValidity};

use super::deployment::Mixnet;
use crate::Engine;

/// By the published arithmetic no number is left out or comes twice, and each rotation has one first and one last epoch.
pub(super) fn rotations_go_on_counting<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy_with(engine, |message| message.key_validity_in_epochs = Some(3));
    let (admin, update) = (mixnet.admin.clone(), |epochs| ExecuteMsg::UpdateKeyValidity { epochs });
    mixnet.refuses(&mixnet.validator.clone(), &update(6), &[], "Caller is not admin");
    mixnet.refuses(&admin, &update(2), &[], "at least 3 epochs");
    mixnet.refuses(&admin, &update(721), &[], "at most 720 epochs");
    let mut seen = String::new();
    for epoch in 0..20 {
        if let Some((_, epochs, next_rotation_start)) = [(2, 6, 3), (11, 4, 15)].into_iter().find(|at| at.0 == epoch) {
            mixnet.takes(&admin, &update(epochs), &[]);
            assert_eq!(KeyValidity { epochs, next_rotation_start }, mixnet.ask(&QueryMsg::GetKeyValidity {}));
        }
        let state: KeyRotationState = mixnet.ask(&QueryMsg::GetKeyRotationState {});
        seen.extend((state.current_rotation_start(epoch) == epoch).then_some('['));
        seen += &state.rotation_id(epoch).to_string();
        seen.extend((state.next_rotation_start(epoch) == epoch + 1).then_some(']'));
        mixnet.turn(&[]);
    }
    assert_eq!(seen, "[000][111111][222222][3333][4");
    let settled = KeyRotationState { validity_epochs: 4, initial_epoch_id: 3 };
    assert_eq!(settled, mixnet.ask(&QueryMsg::GetKeyRotationState {}));
}
