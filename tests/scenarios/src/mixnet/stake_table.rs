//! The table of stakes (`docs/protocol/hops.md` §1).

use cosmwasm_std::{Uint128, from_json};
use nym_mixnet_contract::directory::{COMMITMENT_KEY, Commitment, STAKES_KEY};
use nym_mixnet_contract::msg::{ExecuteMsg, MigrateMsg};

use super::{Mixnet, usual_costs};
use crate::Engine;

const NYM: u128 = 1_000_000;

pub fn each_epoch_commits_to_stakes_and_floors<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    // `printf '\0\0\0' | sha256sum`
    let empty = (vec![0; 3], "709e80c88487a2411e1ee4dfb9f22a861492d20c4765150c0c794abd70f8147c".to_owned());
    assert_eq!(table(&mut mixnet), empty);

    let (_, small) = mixnet.bond(1, 100 * NYM + 999_999, usual_costs());
    let (leaver, leaving) = mixnet.bond(2, 100 * NYM, usual_costs());
    mixnet.bond(3, 500_000 * NYM, usual_costs());
    mixnet.delegate("alice", small, 200 * NYM);
    mixnet.delegate("bob", leaving, NYM);
    let floors =
        ExecuteMsg::UpdateStakeFloors { layer: Uint128::new(NYM + 1), entry: Uint128::MAX, exit: Uint128::zero() };
    let (admin, validator) = (mixnet.admin.clone(), mixnet.validator.clone());
    assert!(mixnet.execute(&validator, &floors, &[]).is_err_and(|refusal| refusal.contains("not admin")));
    mixnet.execute(&admin, &floors, &[]).expect("the admin may");
    mixnet.migrate(&MigrateMsg::default()).expect("it is the same code");
    assert_eq!(table(&mut mixnet), empty, "nothing changes within an epoch");

    // Floors are rounded up and stakes down. Alice's delegation counts at once, and the saturation point is 416,666 NYM.
    mixnet.turn(&[]);
    let floors = [2, 0xff, 0xff, 0xff, 0xff, 0x0f, 0];
    assert_eq!(table(&mut mixnet).0, [&floors[..], &[1, 0xac, 2, 1, 101, 1, 0x9a, 0xb7, 0x19]].concat());

    // Bob's delegation outlasts the node, and counts for nobody.
    mixnet.takes(&leaver, &ExecuteMsg::UnbondNymNode {}, &[]);
    let before = table(&mut mixnet);
    mixnet.begin();
    mixnet.reconcile();
    assert_eq!(table(&mut mixnet), before, "the old table is served until the epoch begins");
    mixnet.assign_all(&[]);
    let (bytes, hash) = table(&mut mixnet);
    assert_eq!(bytes, [&floors[..], &[1, 0xac, 2, 2, 0x9a, 0xb7, 0x19]].concat());
    assert_eq!(hash, "d73f24d67dc570a7edb6f177a906275026f1fcf3bc5cb5b70b806ed191da8669");
}

/// With the hash that the commitment names.
fn table<E: Engine>(mixnet: &mut Mixnet<E>) -> (Vec<u8>, String) {
    let contract = mixnet.contract.clone();
    let mut stored = |key: &[u8]| mixnet.engine.query_raw(&contract, key).expect("the key is always there");
    let commitment: Commitment = from_json(stored(COMMITMENT_KEY)).expect("it is readable");
    (stored(STAKES_KEY), commitment.stakes.expect("it names a table").to_hex())
}
