//! Nodes that are bonded with tokens that may be locked.

use nym_contracts_common::MessageSignature;
use nym_mixnet_contract::msg::{
    DelegatorOnBehalf, ExecuteMsg as MixnetMsg, LegacyGatewayConfig, LegacyMixNodeConfig, OnBehalf,
};
use nym_mixnet_contract::signing::SigningPayload;
use nym_mixnet_contract::types::{Gateway, MixNode, NodeCostParams};
use nym_vesting_contract::msg::{ExecuteMsg, QueryMsg};
use nym_vesting_contract::types::PledgeData;

use super::deployment::Vesting;
use crate::Engine;
use crate::mixnet::{NodeIdentity, nym, percent};

/// What an operator keeps.
pub(super) fn costs() -> NodeCostParams {
    NodeCostParams { profit_margin_percent: percent("0.2"), interval_operating_cost: nym(40_000_000) }
}

/// From the bond to the pledge that comes back, with everything in between.
pub(super) fn a_bonded_node<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let owner = vesting.create("owner", 1_000_000_000);
    let (more, less) = (
        |amount| ExecuteMsg::PledgeMore { amount: nym(amount) },
        |amount| ExecuteMsg::DecreasePledge { amount: nym(amount) },
    );
    for message in [more(1), less(1), ExecuteMsg::UnbondMixnode {}] {
        vesting.refuses(&owner, &message, &[], "has bonded no node");
    }
    vesting.refuses(&owner, &vesting.bond_message(&owner, 7, 99_999_999), &[], "a node is bonded with at least");
    vesting.takes(&owner, &vesting.bond_message(&owner, 7, 500_000_000));
    vesting.refuses(&owner, &vesting.bond_message(&owner, 7, 100_000_000), &[], "has bonded a node already");
    let pledge = QueryMsg::GetMixnode { address: owner.to_string() };
    assert_eq!(vesting.ask::<Option<PledgeData>>(&pledge).expect("it is bonded").amount, nym(500_000_000));
    assert_eq!(vesting.mixnet.details(1).expect("it is bonded").bond_information.owner, owner);
    let new_key = vesting.mixnet.identity_message(1, 8).expect("it is bonded").1;
    vesting.mixnet.takes(&owner, &new_key, &[]);
    let node = vesting.mixnet.details(1).expect("it is bonded").bond_information.node;
    assert_eq!(node.identity_key, NodeIdentity::number(8).to_base58());

    vesting.takes(&owner, &more(100_000_000));
    vesting.refuses(&owner, &less(1), &[], "a change of the pledge is queued already");
    vesting.mixnet.turn(&[1]);
    vesting.refuses(&owner, &less(600_000_000), &[], "cannot shrink by");
    vesting.takes(&owner, &less(200_000_000));
    let new_costs = NodeCostParams { profit_margin_percent: percent("0.3"), ..costs() };
    vesting.takes(&owner, &ExecuteMsg::UpdateMixnodeCostParams { new_costs });
    let new_config = LegacyMixNodeConfig {
        host: "new.example".to_owned(),
        mix_port: 1,
        verloc_port: 2,
        http_api_port: 3,
        version: String::new(),
    };
    vesting.takes(&owner, &ExecuteMsg::UpdateMixnodeConfig { new_config });
    let node = vesting.mixnet.details(1).expect("it is bonded").bond_information.node;
    assert_eq!((node.host.as_str(), node.custom_http_port), ("new.example", Some(3)));
    vesting.mixnet.begin();
    vesting.mixnet.reward(1, "1", "0.3");
    vesting.mixnet.finish(&[]);
    assert_eq!(vesting.standing(&owner)[2], 400_000_000);

    let contract = vesting.contract.clone();
    assert_eq!(vesting.mixnet.balance(&contract), 600_000_000);
    vesting.takes(&owner, &ExecuteMsg::ClaimOperatorReward {});
    let claimed = vesting.mixnet.balance(&contract);
    assert!(claimed > 600_000_000);
    vesting.takes(&owner, &ExecuteMsg::UnbondMixnode {});
    vesting.mixnet.turn(&[]);
    assert_eq!((vesting.mixnet.balance(&contract), vesting.mixnet.balance(&owner)), (claimed + 400_000_000, 0));
    assert_eq!((vesting.ask::<Option<PledgeData>>(&pledge), vesting.standing(&owner)[2]), (None, 0));
}

/// The forms that published clients send, with signatures of published command lines as well.
pub(super) fn old_forms_of_bonding<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let [miner, gate] = ["miner", "gate"].map(|name| vesting.create(name, 1_000_000_000));
    let pledge = nym(100_000_000);
    let identity = NodeIdentity::number(1);
    let mix_node = MixNode {
        host: "mix.example".to_owned(),
        mix_port: 1789,
        verloc_port: 1790,
        http_api_port: 8000,
        sphinx_key: "sphinx".to_owned(),
        identity_key: identity.to_base58(),
        version: "1.1.0".to_owned(),
    };
    let payload = SigningPayload::mixnode_bonding(0, miner.clone(), pledge.clone(), mix_node.clone(), costs());
    let text =
        String::from_utf8(payload.clone().of_older_tools().to_plaintext().expect("it has a form")).expect("text");
    assert!(text.contains(&format!(r#"{{"sender":"{miner}","proxy":null,"funds":["#)), "{text}");
    let owner_signature = identity.sign(&payload.of_older_tools());
    let message = ExecuteMsg::BondMixnode { mix_node, cost_params: costs(), owner_signature, amount: pledge.clone() };
    vesting.takes(&miner, &message);
    assert_eq!(vesting.standing(&miner)[2], 100_000_000);

    let identity = NodeIdentity::number(2);
    let gateway = Gateway {
        host: "gateway.example".to_owned(),
        mix_port: 1789,
        clients_port: 9000,
        location: "somewhere".to_owned(),
        sphinx_key: "sphinx".to_owned(),
        identity_key: identity.to_base58(),
        version: "1.1.0".to_owned(),
    };
    let payload = SigningPayload::gateway_bonding(0, gate.clone(), pledge.clone(), gateway.clone());
    let bad = MessageSignature::from(vec![7; 64]);
    let bond =
        |owner_signature| ExecuteMsg::BondGateway { gateway: gateway.clone(), owner_signature, amount: pledge.clone() };
    vesting.refuses(&gate, &bond(bad), &[], "the node's signature does not match");
    vesting.takes(&gate, &bond(identity.sign(&payload)));
    let question = QueryMsg::GetGateway { address: gate.to_string() };
    assert_eq!(vesting.ask::<Option<PledgeData>>(&question).expect("it is bonded").amount, pledge);
    let new_config = LegacyGatewayConfig {
        host: "other.example".to_owned(),
        mix_port: 1,
        clients_port: 2,
        location: String::new(),
        version: String::new(),
    };
    vesting.takes(&gate, &ExecuteMsg::UpdateGatewayConfig { new_config });
    assert_eq!(vesting.mixnet.details(2).expect("it is bonded").bond_information.node.host, "other.example");
    vesting.takes(&gate, &ExecuteMsg::UnbondGateway {});
    vesting.mixnet.turn(&[]);
    assert_eq!((vesting.ask::<Option<PledgeData>>(&question), vesting.standing(&gate)[2]), (None, 0));
}

/// Nobody takes a pledge out another way than it came, and nobody but the vesting contract acts for others.
pub(super) fn who_may_act<E: Engine>(engine: &mut E) {
    let mut vesting = Vesting::deploy(engine);
    let owner = vesting.create("owner", 1_000_000_000);
    vesting.takes(&owner, &vesting.bond_message(&owner, 7, 500_000_000));
    vesting.mixnet.account("owner", 10);
    for (message, funds) in [
        (MixnetMsg::UnbondNymNode {}, vec![]),
        (MixnetMsg::PledgeMore {}, vec![nym(10)]),
        (MixnetMsg::DecreasePledge { decrease_by: nym(1) }, vec![]),
        (MixnetMsg::WithdrawOperatorReward {}, vec![]),
        (MixnetMsg::UpdateCostParams { new_costs: costs() }, vec![]),
    ] {
        vesting.mixnet.refuses(&owner, &message, &funds, "was bonded through the vesting contract");
    }
    let (operator, _) = vesting.mixnet.bond(1, 100_000_000, costs());
    let theirs = vesting.create("operator 1", 1_000_000_000);
    assert_eq!(theirs, operator);
    vesting.refuses(&operator, &ExecuteMsg::ClaimOperatorReward {}, &[], "was bonded by its owner");
    vesting.refuses(&operator, &vesting.bond_message(&operator, 7, 100_000_000), &[], "has bonded node 2 already");

    let name = owner.to_string();
    let on_behalf = MixnetMsg::UnbondMixnodeOnBehalf(OnBehalf { owner: name.clone() });
    vesting.mixnet.refuses(&owner, &on_behalf, &[], "only the vesting contract");
    // An account that only stands for the contract, on networks without one.
    let contract = std::mem::replace(&mut vesting.contract, operator.clone());
    vesting.name_in_mixnet();
    let on_behalf = MixnetMsg::DelegateToMixnodeOnBehalf(DelegatorOnBehalf { mix_id: 1, delegate: name.clone() });
    vesting.mixnet.account("operator 1", 10);
    vesting.mixnet.refuses(&operator, &on_behalf, &[nym(10)], "only the vesting contract");
    vesting.contract = contract;
    vesting.name_in_mixnet();
    let track = ExecuteMsg::TrackReward { amount: nym(1), address: name.clone() };
    vesting.refuses(&owner, &track, &[nym(1)], "only the mixnet contract may send this");
    let track = ExecuteMsg::TrackMigratedMixnode { owner: name };
    vesting.refuses(&owner, &track, &[], "only the mixnet contract may send this");

    // The admin lets a node leave: the pledge goes back where it came from.
    let admin = vesting.mixnet.admin.clone();
    let migrate = MixnetMsg::MigrateVestedMixNode {};
    vesting.mixnet.refuses(&owner, &migrate, &[], "of the stake are still vesting");
    vesting.mixnet.refuses(&operator, &migrate, &[], "has bonded no mixnode");
    vesting.mixnet.takes(&admin, &MixnetMsg::RemoveNymNode { node_id: 1 }, &[]);
    vesting.mixnet.turn(&[]);
    assert_eq!((vesting.mixnet.balance(&owner), vesting.standing(&owner)[2]), (10, 0));
    let contract = vesting.contract.clone();
    assert_eq!(vesting.mixnet.balance(&contract), 2_000_000_000);

    // Once all is vested, a pledge can become the owner's own.
    let identity = NodeIdentity::number(7);
    let (node, amount) = (identity.node(), nym(500_000_000));
    let owner_signature = identity.sign_bond(1, &owner, &amount, &node, &costs());
    vesting.takes(&owner, &ExecuteMsg::BondNymNode { node, cost_params: costs(), owner_signature, amount });
    vesting.mixnet.wait(5);
    vesting.mixnet.takes(&owner, &migrate, &[]);
    assert_eq!(vesting.standing(&owner), [500_000_000, 0, 0, 500_000_000]);
    vesting.mixnet.takes(&owner, &MixnetMsg::UnbondNymNode {}, &[]);
    vesting.mixnet.turn(&[]);
    assert_eq!(vesting.mixnet.balance(&owner), 500_000_010);
}
