//! Payments that the vesting contract does not take.

use cosmwasm_std::Addr;
use nym_mixnet_contract::msg::{ExecuteMsg as MixnetMsg, QueryMsg as MixnetQuery, UnpaidResponse};
use nym_vesting_contract::msg::ExecuteMsg;

use super::deployment::Vesting;
use super::nodes::costs;
use crate::Engine;
use crate::mixnet::{attributes_of, nym};

/// The epoch goes on, the coins stay where they are, and the account gets them once both contracts understand each other.
/// `link` stores another address of the mixnet contract, as other code could.
pub fn a_refused_message_stops_no_epoch<E: Engine>(engine: &mut E, link: impl Fn(&mut Vesting<'_, E>, &Addr)) {
    let mut vesting = Vesting::deploy(engine);
    let (_, mix_id) = vesting.mixnet.bond(1, 100_000_000, costs());
    let (owner, admin) = (vesting.create("owner", 1000), vesting.mixnet.admin.clone());
    let delegate = |amount| ExecuteMsg::DelegateToMixnode { mix_id, amount: nym(amount), on_behalf_of: None };
    vesting.takes(&owner, &delegate(400));
    vesting.mixnet.turn(&[]);
    vesting.takes(&owner, &ExecuteMsg::UndelegateFromMixnode { mix_id, on_behalf_of: None });
    // By mistake the vesting contract listens to somebody else.
    link(&mut vesting, &admin);
    vesting.mixnet.begin();
    let reconciled = vesting.mixnet.reconcile();
    vesting.mixnet.assign_all(&[]);
    let failed = attributes_of(&reconciled, "v2_failed_payment");
    assert_eq!(failed[..2], [("owner".to_owned(), owner.to_string()), ("amount".to_owned(), nym(400).to_string())]);

    let contract = vesting.contract.clone();
    assert_eq!(vesting.mixnet.balance(&contract), 600);
    assert_eq!(vesting.standing(&owner)[2], 400);
    let unpaid = MixnetQuery::GetUnpaidVested { address: owner.to_string() };
    assert_eq!(vesting.mixnet.ask::<UnpaidResponse>(&unpaid).amounts, [nym(400)]);
    // Asking for it changes nothing yet, and above all does not pay the owner.
    let anyone = vesting.mixnet.engine.account("anyone", &[]);
    let pay = MixnetMsg::WithdrawUnpaid { owner: Some(owner.to_string()) };
    vesting.mixnet.refuses(&anyone, &pay, &[], "");
    assert_eq!((vesting.mixnet.ask::<UnpaidResponse>(&unpaid).amounts.len(), vesting.mixnet.balance(&owner)), (1, 0));

    let mixnet = vesting.mixnet.contract.clone();
    link(&mut vesting, &mixnet);
    vesting.refuses(&owner, &delegate(100), &[], "something could not be paid back");
    vesting.mixnet.takes(&anyone, &pay, &[]);
    vesting.mixnet.refuses(&anyone, &pay, &[], "no unpaid funds for");
    assert_eq!((vesting.mixnet.balance(&contract), vesting.standing(&owner)[2]), (1000, 0));
    vesting.takes(&owner, &delegate(100));
}

pub(super) fn the_link_is_fixed_and_returns_bring_their_coins<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (admin, mixnet) = (vesting.mixnet.admin.clone(), vesting.mixnet.contract.clone());
    let link = |address: &Addr| ExecuteMsg::UpdateMixnetAddress { address: address.to_string() };
    vesting.takes(&admin, &link(&admin));
    let owner = vesting.create("owner", 1000);
    let reward = ExecuteMsg::TrackReward { amount: nym(2), address: owner.to_string() };
    for funds in [vec![], vec![nym(1)]] {
        vesting.refuses(&admin, &reward, &funds, "2unym must come with this message");
    }
    for _ in 0..2 {
        vesting.takes(&admin, &link(&mixnet));
    }
    vesting.refuses(&admin, &link(&admin), &[], "only new code");
}

/// Its stakes come back to it, and it makes no new ones.
pub(super) fn a_replaced_contract_takes_its_stakes_back<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let (_, mix_id) = vesting.mixnet.bond(1, 100_000_000, costs());
    let owner = vesting.create("owner", 1000);
    let delegate = ExecuteMsg::DelegateToMixnode { mix_id, amount: nym(400), on_behalf_of: None };
    vesting.takes(&owner, &delegate);
    vesting.mixnet.turn(&[]);
    let contract = Vesting::another(&mut vesting.mixnet);
    let old = std::mem::replace(&mut vesting.contract, contract);
    vesting.name_in_mixnet();
    vesting.contract = old;
    vesting.refuses(&owner, &delegate, &[], "only the vesting contract");
    vesting.takes(&owner, &ExecuteMsg::UndelegateFromMixnode { mix_id, on_behalf_of: None });
    vesting.mixnet.turn(&[]);
    let old = vesting.contract.clone();
    assert_eq!((vesting.mixnet.balance(&old), vesting.standing(&owner)[2]), (1000, 0));
}
