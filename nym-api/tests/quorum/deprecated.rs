//! Names from commit `ccd6d9b` still work.

#![allow(deprecated, reason = "they are what is tested")]

use std::any::TypeId;

use nym_api::dkg::{PublicKeys, facts, machine, record, work};
use nym_api::keys::{PublicGeneration, SignerShare};
use rand::rngs::OsRng;

use crate::quorum::network::DealtQuorum;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn released_names_reach_the_keys_of_a_running_signer() {
    let network = DealtQuorum::start(2).await;
    let generation = network.signer(1).generations().in_service().unwrap();
    let public: &PublicGeneration = &generation.public;
    let share: &SignerShare = generation.signer(2).unwrap();
    assert_eq!((generation.threshold(), share), (2, &public.signers[1]));
    assert_eq!(public.master_key().key(), network.master().key());

    let components = [vec![share.key.alpha], share.key.beta_g2.clone()].concat();
    let keys: record::PublicKeys = PublicKeys { master: Vec::new(), partials: [(2, components)].into() };
    assert_eq!(work::examine(&keys, 2, &share.key.to_base58(), &mut OsRng), Ok(()));
    assert!(work::examine(&keys, 2, &public.signers[0].key.to_base58(), &mut OsRng).is_err());
}

#[test]
fn released_paths_name_the_current_types() {
    fn same<Old: 'static, New: 'static>() -> bool {
        TypeId::of::<Old>() == TypeId::of::<New>()
    }
    assert!(same::<nym_api::clock::Clock, nym_api::Clock>());
    assert!(same::<nym_api::ecash::FollowError, nym_api::keys::FollowError>());
    assert!(same::<facts::Block, nyxd_client::Block>());
    assert!(same::<machine::Signer<'static>, machine::Planner<'static>>());
    assert!(same::<work::Base, nym_dkg::Base>());
    assert!(same::<work::Contribution, nym_dkg::Contribution>());
    assert!(same::<work::Verdict, nym_api::dkg::Verdict>());
    let _: fn(&_, &_) -> Result<nyxd_client::QueryClient, nym_api::ServiceError> = nym_api::service::connect;
}
