//! Signers whose subscriptions fail.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::time::Duration;

use localnet::{Localnet, Setup};
use nyxd_client::ecash::contract::types::DoubleSpendEvidence;
use test_support::{RpcRelay, Subscriptions, eventually, in_time};

/// Each step needs both signers. The safety poll alone could not finish one in time.
#[tokio::test(flavor = "multi_thread")]
async fn signers_without_a_working_subscription_miss_no_phase_vote_or_epoch() {
    let mut network =
        Localnet::deploy(Setup { signers: 2, nodes: Some(5), warp: true, ..Setup::default() }).await.unwrap();
    let rpc = network.queries().config().rpc_url.to_string();
    let without = RpcRelay::start(&rpc, Subscriptions::Cut).await.unwrap();
    let unsteady = RpcRelay::start(&rpc, Subscriptions::Pass).await.unwrap();
    for (signer, relay) in network.signers.iter().zip([&without, &unsteady]) {
        signer.configure(|config| config.base.local_validator = Some(relay.url().parse().unwrap())).unwrap();
    }
    tokio::spawn(async move {
        use Subscriptions::{Cut, Pass, Stall};
        for subscriptions in [Pass, Cut, Pass, Stall].into_iter().cycle() {
            unsteady.set(subscriptions);
            tokio::time::sleep(Duration::from_millis(1500)).await;
        }
    });
    network.start_signers().await.unwrap();

    assert_eq!(in_time(network.make_keys()).await.unwrap().verified_keys, 2);

    localnet::appoint_rewarders(&network, true).await.unwrap();
    for _ in 0..2 {
        localnet::next_epoch(&network).await.unwrap();
        let approvals = network.mixnet.epoch_approvals().await.unwrap().unwrap();
        assert_eq!((approvals.required, approvals.threshold, approvals.unpaid_epochs), (true, 2, 0));
    }
    assert_eq!(network.mixnet.rewarded_set().await.unwrap().roles().len(), 5);

    // Only the chain tells the signers of this accusation.
    let accuser = network.quorum_of(&network.accounts.signers[0]);
    let key = network.user(&network.accounts.users[0], "accused").await.unwrap().key.public_key().to_base58();
    let evidence = DoubleSpendEvidence { first: vec![1; 100].into(), second: vec![2; 100].into() };
    let (proposal, _) = accuser.ecash.propose_blacklisting(&key, evidence).await.unwrap();
    let is_rejected = async || accuser.multisig.proposal(proposal).await.unwrap().status == cw3::Status::Rejected;
    eventually("the votes against a false accusation", is_rejected).await;
    assert!(network.steps().iter().all(|step| step.ok), "{:?}", network.steps());
    network.discard().await.unwrap();
}
