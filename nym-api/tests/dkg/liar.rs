//! A node of the chain that makes up a key generation, so that a signer shares its key with whoever runs the node.

use std::sync::Arc;
use std::time::Duration;

use nym_api::dkg::facts::Phase;
use nym_api::dkg::{CeremonyError, Reader};
use nym_contract_scenarios::{Answer, Faulty};
use nyxd_client::{ClientError, Confirmed};

use crate::dkg::network::Participants;
use crate::dkg::world::id;

/// The truth, except that a resharing has come to the exchange of dealings.
fn lie(_: &str, truth: Answer) -> Answer {
    let (there, here) = ("\"state\":\"in_progress\"", "\"state\":{\"dealing_exchange\":{\"resharing\":true}}");
    truth.map(|answer| String::from_utf8_lossy(&answer).replace(there, here).into())
}

#[tokio::test]
async fn a_resharing_that_only_one_of_two_nodes_knows_is_none() {
    let mut network = Participants::new(3, 701).await;
    network.first_key().await;
    let honest = network.signers[0].ledger();
    let liar = Arc::new(Faulty::new(honest.clone(), Arc::default()).telling(Arc::new(lie)));
    let dkg = id(&network.world.dkg);
    let believed = Reader::new(liar.clone(), dkg.clone(), false).facts().await.unwrap();
    assert_eq!((believed.phase, believed.resharing), (Phase::DealingExchange, true), "it is a good lie");
    let both = Confirmed::new(liar, honest, |_| {}).within(Duration::from_millis(50));
    let doubted = Reader::new(Arc::new(both), dkg, false).facts().await;
    assert!(matches!(doubted, Err(CeremonyError::Chain(ClientError::Disagreement { .. }))), "{doubted:?}");
}
