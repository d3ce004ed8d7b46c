//! Dealers.

use cosmwasm_std::Addr;
use nym_dkg_contract::msg::{
    DealerDetailsResponse, ExecuteMsg as DkgMsg, PagedDealerAddressesResponse, PagedDealerIndexResponse,
    PagedDealerResponse, QueryMsg as DkgQuery, RegisteredDealerDetails, VkShareResponse,
};
use nym_dkg_contract::types::DealerType;

use super::deployment::QuorumDeployment;
use crate::Engine;
use crate::mixnet::{NodeIdentity, attributes_of};

fn details<E: Engine>(quorum: &mut QuorumDeployment<E>, dealer: &Addr) -> DealerDetailsResponse {
    quorum.dkg_asks(&DkgQuery::GetDealerDetails { dealer_address: dealer.to_string() })
}

/// Addresses that begin well and that no reader can parse. Published clients give up the whole list of signers for one.
const NO_URLS: [&str; 7] = [
    "https://signer.example:99999/",
    "http://[",
    "http://256.1.1.1",
    "http://a:b",
    "http://signer.0x5",
    "http://xn--0.example",
    "http://signer..example",
];

pub(super) fn registration<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    let [signer, other, third] = [0, 1, 2].map(|n| quorum.signers[n].clone());
    let good = QuorumDeployment::<E>::registration(0, false);
    quorum.dkg_refuses(&signer, &good, "not possible during 'waiting for initialisation'");
    quorum.initiate();
    quorum.dkg_refuses(
        &signer,
        &QuorumDeployment::<E>::registration(0, true),
        "not possible during 'registration of dealers'",
    );
    let stranger = quorum.engine.account("stranger", &[]);
    quorum.dkg_refuses(&stranger, &good, "only voting members of the group");
    // A member without weight does not vote.
    quorum.update_members(&[(&third, 0)], &[]);
    quorum.dkg_refuses(&third, &good, "only voting members of the group");
    quorum.update_members(&[(&third, 1)], &[]);

    let with = |change: &dyn Fn(&mut String, &mut String, &mut String)| {
        let mut message = good.clone();
        if let DkgMsg::RegisterDealer { bte_key_with_proof, identity_key, announce_address, .. } = &mut message {
            change(bte_key_with_proof, identity_key, announce_address);
        }
        message
    };
    for key in [String::new(), "0".to_owned(), bs58::encode([1; 127]).into_string(), "1".repeat(100_000)] {
        let message = with(&|encryption_key, _, _| encryption_key.clone_from(&key));
        quorum.dkg_refuses(&signer, &message, "is the base58 form of 128 bytes");
    }
    let message = with(&|_, identity, _| *identity = bs58::encode([1; 31]).into_string());
    quorum.dkg_refuses(&signer, &message, "is not an identity key");
    // y = 2 has no x.
    let mut no_point = [0; 32];
    no_point[0] = 2;
    let message = with(&|_, identity, _| *identity = bs58::encode(no_point).into_string());
    quorum.dkg_refuses(&signer, &message, "no point on the curve");
    let long = format!("https://{}.example", "a".repeat(300));
    let garbled =
        ["", "signer.example", "ftp://signer.example", "https://", "https:///path", "http://a b", "http://ä", &long];
    for url in garbled.into_iter().chain(NO_URLS) {
        let message = with(&|_, _, address| *address = url.to_owned());
        quorum.dkg_refuses(&signer, &message, "cannot be announced");
    }

    assert_eq!(details(&mut quorum, &signer).dealer_type, DealerType::Unknown);
    let registered = quorum.dkg_takes(&signer, &good);
    assert_eq!(attributes_of_plain(&registered), ["1"]);
    quorum.dkg_refuses(&signer, &good, "is registered for epoch 0 already");
    let local = with(&|encryption_key, _, address| {
        *encryption_key = bs58::encode([2; 128]).into_string();
        *address = "http://127.0.0.1:8080".to_owned();
    });
    assert_eq!(attributes_of_plain(&quorum.dkg_takes(&other, &local)), ["2"]);
    let found = details(&mut quorum, &signer);
    assert_eq!(found.dealer_type, DealerType::Current { assigned_index: 1 });
    assert_eq!(found.details.map(|details| details.address), Some(signer.clone()));
    let question = |epoch_id| DkgQuery::GetRegisteredDealer { dealer_address: signer.to_string(), epoch_id };
    let current: RegisteredDealerDetails = quorum.dkg_asks(&question(None));
    assert_eq!(current, quorum.dkg_asks(&question(Some(0))));
    assert!(current.details.is_some_and(|details| details.announce_address == "https://signer1.example/api/"));
    assert!(quorum.dkg_asks::<RegisteredDealerDetails>(&question(Some(1))).details.is_none());
}

/// Of two dealers with one encryption key the others can serve only one. Whoever copies another's must not put that one out
/// of this ceremony or of the next.
pub(super) fn a_copied_encryption_key<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 4);
    let [thief, victim] = [0, 1].map(|n| quorum.signers[n].clone());
    let with = |start: u8, rest: u8, resharing| {
        let mut message = QuorumDeployment::<E>::registration(1, resharing);
        if let DkgMsg::RegisterDealer { bte_key_with_proof, .. } = &mut message {
            let bytes = [vec![start; 48], vec![rest; 80]].concat();
            *bte_key_with_proof = bs58::encode(bytes).into_string();
        }
        message
    };
    quorum.initiate();
    quorum.dkg_takes(&victim, &with(7, 7, false));
    let words = "dealer 1 has registered this encryption key before";
    quorum.dkg_refuses(&thief, &with(7, 7, false), words);
    // Another proof makes it no other key.
    quorum.dkg_refuses(&thief, &with(7, 8, false), words);
    quorum.dkg_takes(&thief, &with(9, 9, false));
    for signer in [2, 3] {
        quorum.register(signer, false);
    }
    quorum.advance();
    quorum.deal_all(4, false);
    for proposal in quorum.share_and_vote(false) {
        quorum.try_execute(proposal).expect("it has passed");
    }
    quorum.advance();
    // In the next one the thief is faster, and the key is its owner's all the same.
    quorum.trigger(true);
    quorum.dkg_refuses(&thief, &with(7, 7, true), words);
    quorum.dkg_takes(&victim, &with(7, 7, true));
    quorum.dkg_takes(&thief, &with(9, 8, true));
}

pub(super) fn changing_the_identity_key<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::with_keys(engine, 3);
    let signer = quorum.signers[0].clone();
    let change = |number| DkgMsg::UpdateIdentityKey { identity_key: NodeIdentity::number(number).to_base58() };
    let stranger = quorum.engine.account("stranger", &[]);
    quorum.dkg_refuses(&stranger, &change(9), "is not a dealer of epoch 0");
    let nonsense = DkgMsg::UpdateIdentityKey { identity_key: "1".to_owned() };
    quorum.dkg_refuses(&signer, &nonsense, "is not an identity key");
    // Also while a ceremony runs, for which it has registered the old one.
    quorum.trigger(true);
    quorum.register(0, true);
    let executed = quorum.dkg_takes(&signer, &change(9));
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    assert_eq!(
        attributes_of(&executed, "dkg-identity-key-update"),
        [
            pair("dealer", signer.as_str()),
            pair("old_identity_key", &NodeIdentity::number(1).to_base58()),
            pair("new_identity_key", &NodeIdentity::number(9).to_base58())
        ]
    );
    for epoch_id in 0..2 {
        let question = DkgQuery::GetEpochDealers { epoch_id, limit: None, start_after: None };
        for dealer in quorum.dkg_asks::<PagedDealerResponse>(&question).dealers {
            // Its own and nobody else's.
            let is_new = dealer.ed25519_identity == NodeIdentity::number(9).to_base58();
            assert_eq!(is_new, dealer.address == signer, "{dealer:?} in epoch {epoch_id}");
        }
    }
}

/// Values of `node_index` in the contract's own `wasm` event.
fn attributes_of_plain(executed: &crate::Executed) -> Vec<String> {
    let events = executed.events.iter().filter(|event| event.ty == "wasm");
    let attributes = events.flat_map(|event| &event.attributes).filter(|one| one.key == "node_index");
    attributes.map(|attribute| attribute.value.clone()).collect()
}

pub(super) fn lists<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    quorum.initiate();
    for signer in 0..3 {
        quorum.register(signer, false);
    }
    let mut sorted = quorum.signers.clone();
    sorted.sort();
    let page = |limit, start_after: Option<&Addr>| DkgQuery::GetEpochDealers {
        epoch_id: 0,
        limit,
        start_after: start_after.map(ToString::to_string),
    };
    let first: PagedDealerResponse = quorum.dkg_asks(&page(Some(2), None));
    assert_eq!(first.dealers.iter().map(|dealer| &dealer.address).collect::<Vec<_>>(), [&sorted[0], &sorted[1]]);
    assert_eq!((first.per_page, first.start_next_after.as_ref()), (2, Some(&sorted[1])));
    let second: PagedDealerResponse = quorum.dkg_asks(&page(Some(1000), first.start_next_after.as_ref()));
    assert_eq!((second.dealers.len(), second.per_page), (1, 25));
    let last: PagedDealerResponse = quorum.dkg_asks(&page(None, Some(&sorted[2])));
    assert!(last.dealers.is_empty() && last.start_next_after.is_none() && last.per_page == 10);

    let question = DkgQuery::GetEpochDealersAddresses { epoch_id: 0, limit: None, start_after: None };
    assert_eq!(quorum.dkg_asks::<PagedDealerAddressesResponse>(&question).dealers, sorted);
    let question = DkgQuery::GetEpochDealersAddresses { epoch_id: 7, limit: None, start_after: None };
    assert!(quorum.dkg_asks::<PagedDealerAddressesResponse>(&question).dealers.is_empty());
    let indices: PagedDealerIndexResponse =
        quorum.dkg_asks(&DkgQuery::GetDealerIndices { limit: None, start_after: None });
    for (address, index) in indices.indices {
        let place = quorum.signers.iter().position(|signer| *signer == address).expect("it is a signer");
        assert_eq!(u64::try_from(place + 1).ok(), Some(index));
    }
}

pub(super) fn handing_a_place_over<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::with_keys(engine, 3);
    quorum.trigger(true);
    quorum.ceremony(true);
    let [from, other] = [0, 1].map(|n| quorum.signers[n].clone());
    let to = quorum.engine.account("successor", &[]);
    let transfer = |to: &Addr| DkgMsg::TransferOwnership { transfer_to: to.to_string() };
    quorum.dkg_refuses(&from, &transfer(&to), "only voting members of the group");
    quorum.update_members(&[(&to, 1)], &[]);
    quorum.dkg_refuses(&to, &transfer(&to), "is not a dealer of epoch 1");
    // A dealer that got another place would lose its own.
    quorum.dkg_refuses(&from, &transfer(&other), "is already a dealer");
    let executed = quorum.dkg_takes(&from, &transfer(&to));
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    assert_eq!(
        attributes_of(&executed, "dkg-ownership-transfer"),
        [pair("from", from.as_str()), pair("to", to.as_str()), pair("node_index", "1")]
    );
    assert_eq!(details(&mut quorum, &from).dealer_type, DealerType::Unknown);
    assert_eq!(details(&mut quorum, &to).dealer_type, DealerType::Current { assigned_index: 1 });
    // The keys in service and those that are still accepted move along.
    for epoch_id in 0..2 {
        let share = |owner: &Addr| DkgQuery::GetVerificationKey { epoch_id, owner: owner.to_string() };
        assert!(quorum.dkg_asks::<VkShareResponse>(&share(&from)).share.is_none());
        let moved = quorum.dkg_asks::<VkShareResponse>(&share(&to)).share.expect("it was moved");
        assert_eq!((&moved.owner, moved.node_index, moved.verified), (&to, 1, true));
    }
    quorum.trigger(true);
    quorum.dkg_refuses(&other, &transfer(&from), "only during 'in progress'");
}

pub(super) fn announcing_another_address<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::with_keys(engine, 3);
    let signer = quorum.signers[0].clone();
    let update = |address: &str| DkgMsg::UpdateAnnounceAddress { new_address: address.to_owned() };
    let stranger = quorum.engine.account("stranger", &[]);
    quorum.dkg_refuses(&stranger, &update("https://new.example"), "is not a dealer of epoch 0");
    for url in ["new.example"].into_iter().chain(NO_URLS) {
        quorum.dkg_refuses(&signer, &update(url), "cannot be announced");
    }
    let executed = quorum.dkg_takes(&signer, &update("https://new.example"));
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    assert_eq!(
        attributes_of(&executed, "dkg-announce-address-update"),
        [
            pair("dealer", signer.as_str()),
            pair("old_address", "https://signer1.example/api/"),
            pair("new_address", "https://new.example")
        ]
    );
    let owner = signer.to_string();
    let share: VkShareResponse = quorum.dkg_asks(&DkgQuery::GetVerificationKey { epoch_id: 0, owner });
    assert!(share.share.is_some_and(|share| share.announce_address == "https://new.example"));
    assert!(details(&mut quorum, &signer).details.is_some_and(|one| one.announce_address == "https://new.example"));
    let leaver = quorum.signers.remove(0);
    quorum.update_members(&[], &[&leaver]);
    quorum.trigger(true);
    quorum.dkg_refuses(&signer, &update("https://newer.example"), "only during 'in progress'");
    assert_eq!(details(&mut quorum, &signer).dealer_type, DealerType::Past { assigned_index: 1 });

    // Whoever takes part no longer is still asked about tickets of its keys.
    quorum.ceremony(true);
    assert_eq!(quorum.epoch().epoch_id, 1);
    let executed = quorum.dkg_takes(&signer, &update("https://newest.example"));
    assert!(
        attributes_of(&executed, "dkg-announce-address-update").contains(&pair("old_address", "https://new.example"))
    );
    let share = DkgQuery::GetVerificationKey { epoch_id: 0, owner: signer.to_string() };
    let share = quorum.dkg_asks::<VkShareResponse>(&share).share;
    assert!(share.is_some_and(|share| share.announce_address == "https://newest.example"));
}
