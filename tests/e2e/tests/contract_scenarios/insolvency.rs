//! A mixnet contract that earlier code left with less than it owes (`docs/protocol/mixnet-contract.md` §9.10).

use cosmwasm_std::Decimal;
use engines::engine::OnChain;
use engines::local::Local;
use nym_contract_scenarios::mixnet::{self, Mixnet};
use nym_contract_scenarios::{Contract, Engine, vesting};

use crate::contract_scenarios::{on_nyxlet, planting};

#[test]
fn an_insolvent_mixnet_contract_keeps_failed_payments() {
    mixnet::a_payment_that_fails_is_kept(&mut on_nyxlet(), planting::lose);
}

#[test]
fn a_vesting_contract_that_refuses_payments_stops_no_epoch() {
    vesting::a_refused_message_stops_no_epoch(&mut on_nyxlet(), |vesting, link| {
        let Mixnet { engine, admin, .. } = &mut vesting.mixnet;
        planting::plant(engine, admin, &vesting.contract, &[(b"mix".to_vec(), format!("\"{link}\"").into())].into());
        let code = engine.store(Contract::Vesting);
        engine.migrate(admin, &vesting.contract, code, b"{}").unwrap();
    });
}

/// Epochs advance without rewards until the deficit is paid in. Node 1 must be bonded.
pub(crate) fn assert_recovers(mixnet: &mut Mixnet<'_, OnChain<Local>>, deficit: u128) {
    assert_eq!(mixnet.solvency().deficit(), deficit);
    mixnet.turn(&[1]);
    for (funding, deficit, earns) in [(deficit - 1, 1, false), (1_000_000_000, 0, true)] {
        mixnet.fund(funding);
        let before = mixnet.rewarding(1).operator;
        mixnet.begin();
        mixnet.reward(1, "1", "0.5");
        mixnet.finish(&[1]);
        let earned = mixnet.rewarding(1).operator - before;
        assert_eq!((mixnet.solvency().deficit(), earned > Decimal::zero()), (deficit, earns));
    }
}
