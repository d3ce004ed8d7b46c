//! Sending through endpoints that fail in one particular way.

use std::time::Duration;

use nyxd_client::{ClientError, Config, Gas, Outcome, Payment, QueryClient, SigningClient, Stage, bank_send};
use nyxlet::Nyxlet;
use nyxlet::chain::Mining;

use super::proxy::{BROADCAST, Fault, NO_INDEX, PRUNED, Proxy, recipient};
use super::{chain, client, unym};

const PATIENT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_repeated_or_misreported_broadcast_pays_once_with_or_without_an_index() {
    let chain = chain(Mining::OnDemand);
    let proxy = Proxy::start(&chain.rpc_url()).await;
    let faults = [Fault::Pass, Fault::Repeat, Fault::DropAnswer, Fault::Refuse(32), Fault::Refuse(5)];
    for (number, (fault, index)) in
        (0..).zip(faults.into_iter().flat_map(|fault| [(fault, Fault::Pass), (fault, NO_INDEX)]))
    {
        proxy.always([(BROADCAST, fault), ("tx", index)]);
        let (alice, records) = proxy.client(PATIENT);
        let sent = alice.send(&recipient(number), unym(1000), "").await.unwrap();
        assert_eq!((proxy.received(&recipient(number)).await, records.read().len()), (1000, 1), "{fault:?}");
        for client in [&alice, &proxy.direct] {
            assert_eq!(client.queries().find_transaction(sent.hash).await.unwrap().as_ref(), Some(&sent));
        }
    }
}

#[tokio::test]
async fn an_earlier_payment_is_found_in_the_index_or_in_the_latest_blocks() {
    let chain = chain(Mining::OnDemand);
    let proxy = Proxy::start(&chain.rpc_url()).await;
    let (alice, _) = proxy.client(PATIENT);
    let paid = async |recipients: &[u32], memo: &str, since: i64| {
        let transfers = recipients.iter().map(|to| [recipient(*to).to_string(), "7".into(), "unym".into()]).collect();
        let earlier = alice.earlier_payment(&Payment { transfers, memo: memo.into() }, since, u64::MAX).await.unwrap();
        (earlier.paid.is_some(), earlier.unindexed.is_some())
    };
    for to in [1, 2] {
        alice.send(&recipient(to), unym(7), "rent").await.unwrap();
    }
    chain.chain().mine(5, None).await.unwrap();
    for (index, is_off) in [(Fault::Pass, false), (NO_INDEX, true)] {
        proxy.always([("tx_search", index)]);
        assert_eq!(paid(&[2, 1], "rent", 0).await, (true, is_off));
        assert_eq!(paid(&[1, 3], "rent", 0).await, (true, is_off));
        assert_eq!(paid(&[3, 4], "rent", 0).await, (false, is_off));
        assert_eq!(paid(&[1], "food", 0).await, (false, is_off));
        assert_eq!(paid(&[1], "rent", i64::MAX).await, (false, is_off));
    }
    chain.chain().mine(200, None).await.unwrap();
    assert_eq!(paid(&[1], "rent", 0).await, (false, true));
    for fault in [Fault::DropAnswer, Fault::Error("too many requests")] {
        proxy.always([("tx_search", fault)]);
        let transfers = vec![[recipient(1).to_string(), "7".into(), "unym".into()]];
        alice.earlier_payment(&Payment { transfers, memo: "rent".into() }, 0, u64::MAX).await.unwrap_err();
    }
    proxy.always([]);
    assert_eq!(paid(&[1], "rent", 0).await, (true, false));
}

#[tokio::test]
async fn a_gate_stops_a_transaction_before_its_dry_run_or_its_signature() {
    let chain = chain(Mining::OnDemand);
    let proxy = Proxy::start(&chain.rpc_url()).await;
    let (alice, records) = proxy.client(PATIENT);
    let alice = alice.with_gate(|unsigned| {
        let passes = unsigned.memo == "fine" || (unsigned.memo == "late" && unsigned.signing.is_none());
        Box::pin(std::future::ready(passes.then_some(()).ok_or(ClientError::ReadOnly { what: unsigned.memo })))
    });
    let message = || vec![bank_send(alice.address(), &recipient(1), &unym(1))];
    alice.simulate(message(), "early").await.unwrap_err();
    alice.simulate(message(), "late").await.unwrap();
    alice.execute_messages(message(), "late").await.unwrap_err();
    alice.submit(message(), "late", Gas::Limit(200_000)).await.err().unwrap();
    assert!(records.read().is_empty());
    alice.execute_messages(message(), "fine").await.unwrap();
    assert_eq!(proxy.received(&recipient(1)).await, 1);
}

#[tokio::test]
async fn one_nodes_refusal_of_the_fee_leaves_the_outcome_unknown() {
    let chain = chain(Mining::Manual);
    let proxy = Proxy::start(&chain.rpc_url()).await;
    proxy.always([(BROADCAST, Fault::Refuse(13))]);
    let (alice, _) = proxy.client(Duration::from_secs(1));
    let error = alice.send(&recipient(1), unym(1), "").await.unwrap_err();
    assert!(error.unknown_transaction().is_some(), "{error}");
    chain.chain().mine(1, None).await.unwrap();
    assert_eq!(proxy.received(&recipient(1)).await, 1);
}

#[tokio::test]
async fn messages_are_signed_again_only_after_a_block_shows_another_use_of_the_sequence() {
    let chain = chain(Mining::OnDemand);
    let proxy = Proxy::start(&chain.rpc_url()).await;
    let mut once = Some(Fault::Overtake);
    proxy.set(move |method| once.take_if(|_| method == BROADCAST).unwrap_or(Fault::Pass));
    let (alice, records) = proxy.client(PATIENT);
    alice.send(&recipient(1), unym(1), "").await.unwrap();
    assert_eq!((proxy.received(&recipient(1)).await, records.read().len()), (1, 2));

    proxy.always([(BROADCAST, Fault::Refuse(32)), ("tx", NO_INDEX), ("block", Fault::EmptyBlock)]);
    alice.send(&recipient(2), unym(1), "").await.unwrap_err();
    assert_eq!((proxy.received(&recipient(2)).await, records.read().len()), (1, 3));
}

#[tokio::test]
async fn a_block_with_evidence_is_readable() {
    let chain = chain(Mining::Manual);
    let proxy = Proxy::start(&chain.rpc_url()).await;
    proxy.always([("block", Fault::Evidence)]);
    let read = proxy.client(PATIENT).0.queries().block(None).await.unwrap();
    assert_eq!(read.block, proxy.direct.queries().block(None).await.unwrap().block);
}

#[tokio::test]
async fn identical_payments_with_the_same_sequence_and_height_differ_in_hash() {
    let chain = chain(Mining::Manual);
    let proxy = Proxy::start(&chain.rpc_url()).await;
    proxy.always([(BROADCAST, Fault::DropRequest)]);
    let (alice, _) = proxy.client(Duration::ZERO);
    let hash = async || alice.send(&recipient(1), unym(1), "").await.unwrap_err().unknown_transaction().unwrap();
    assert_ne!(hash().await, hash().await);
}

#[tokio::test]
async fn a_lost_transaction_is_dead_after_its_timeout_height_but_missing_blocks_prove_nothing() {
    let chain = chain(Mining::OnDemand);
    let proxy = Proxy::start(&chain.rpc_url()).await;
    let (alice, records) = proxy.client(Duration::ZERO);
    let (queries, direct) = (alice.queries(), proxy.direct.queries());
    proxy.always([(BROADCAST, Fault::DropRequest), ("tx", NO_INDEX), ("block", PRUNED)]);
    alice.send(&recipient(1), unym(1), "").await.unwrap_err();
    let paid = records.read().remove(0);
    assert!(matches!(direct.resolve(&paid).await, Outcome::Included(_)));
    alice.send(&recipient(2), unym(1), "").await.unwrap_err();
    let lost = records.read().remove(1);

    chain.chain().mine(99, None).await.unwrap();
    assert!(matches!(queries.outcome(&lost).await, Outcome::Unknown { .. }));
    chain.chain().mine(2, None).await.unwrap();
    assert_eq!(queries.outcome(&lost).await, Outcome::Dead);
    assert_eq!(direct.resolve(&lost).await, Outcome::Dead);
    assert!(matches!(queries.outcome(&paid).await, Outcome::Unknown { .. }));
    assert_eq!(proxy.received(&recipient(2)).await, 0);
}

#[tokio::test]
async fn a_transaction_that_the_node_forgets_is_broadcast_again() {
    let chain = chain(Mining::Manual);
    let proxy = Proxy::start(&chain.rpc_url()).await;
    let (alice, snapshot) = (&proxy.direct, chain.chain().snapshot().await.unwrap());
    let message = bank_send(alice.address(), &recipient(1), &unym(1));
    let pending = alice.submit(vec![message], "", Gas::Simulated).await.unwrap();
    chain.chain().revert(snapshot).await.unwrap();
    chain.chain().set_mining(Mining::OnDemand);
    pending.included().await.unwrap();
    assert_eq!(proxy.received(&recipient(1)).await, 1);
}

#[tokio::test]
async fn messages_for_one_sequence_do_not_queue_behind_another_transaction() {
    let chain = chain(Mining::Manual);
    let (first, second, to) = (client(&chain, 0), client(&chain, 0), recipient(1));
    let sequence = second.settled_sequence().await.unwrap();
    let _waiting = first.submit(vec![bank_send(first.address(), &to, &unym(1))], "", Gas::Simulated).await.unwrap();
    let error = second.at_sequence(sequence).send(&to, unym(1), "").await.unwrap_err();
    assert!(matches!(error, ClientError::SequenceContended { .. }), "{error}");
    let hasty = super::client_with(&chain, 0, |config| config.inclusion_timeout = Duration::ZERO);
    assert!(matches!(hasty.settled_sequence().await, Err(ClientError::SequenceContended { .. })));
    chain.chain().set_mining(Mining::OnDemand);
    assert_eq!(second.settled_sequence().await.unwrap(), sequence + 1);
    second.at_sequence(sequence + 1).send(&to, unym(1), "").await.unwrap();
}

#[tokio::test]
async fn nothing_leaves_that_is_too_large_unaffordable_or_unrecorded() {
    let chain = chain(Mining::OnDemand);
    let alice = client(&chain, 0);
    let transfers = |count| (0..count).map(|to| bank_send(alice.address(), &recipient(to), &unym(1))).collect();
    let outputs: Vec<_> = (0..9000).map(|to| (recipient(to), unym(1))).collect();
    for (result, code) in
        [(alice.multi_send(&outputs, "").await, 41), (alice.execute_messages(transfers(9999), "").await, 21)]
    {
        let error = result.map(|sent| sent.gas_used).unwrap_err();
        assert!(error.is_too_large(), "{error}");
        assert_eq!(error.chain_failure().map(|failure| (failure.stage, failure.code)), Some((Stage::Simulation, code)));
    }
    let full_disk = alice.with_recorder(|_| Err(std::io::ErrorKind::StorageFull.into()));
    assert!(matches!(full_disk.send(&recipient(1), unym(1), "").await, Err(ClientError::Message { .. })));
    assert_eq!(alice.settled_sequence().await.unwrap(), 0);

    let estimate = alice.estimate(transfers(3), "").await.unwrap();
    let sent = alice.execute_messages(transfers(3), "").await.unwrap();
    assert_eq!(sent.attribute("tx", "fee").unwrap(), estimate.fee.to_string());
    assert!(sent.tx.len() <= estimate.bytes);

    let poor = client(&chain, 500).with_recorder(|_| panic!("it was signed"));
    alice.send(poor.address(), unym(10), "").await.unwrap();
    assert_eq!(poor.send(alice.address(), unym(1), "").await.unwrap_err().chain_failure().unwrap().code, 5);
}

#[tokio::test]
async fn a_client_fails_over_to_the_next_node_of_its_chain() {
    let chain = chain(Mining::OnDemand);
    let other = Nyxlet::start(nyxlet::Config { chain_id: Some("other".into()), ..nyxlet::Config::default() }).unwrap();
    let proxy = Proxy::start(&chain.rpc_url()).await;
    let mut network = nym_network::Network::local(proxy.url.as_str(), proxy.url.as_str()).unwrap();
    network.chain_id = Some(nym_network::LOCAL_CHAIN_ID.into());
    for node in [&other, &chain] {
        network.details.endpoints.push(nym_network::ValidatorDetails::parse(&node.rpc_url(), None, None).unwrap());
    }
    // The first node goes down while it handles the broadcast.
    let mut is_down = false;
    proxy.set(move |method| {
        is_down |= method == BROADCAST;
        if is_down { Fault::DropAnswer } else { Fault::Pass }
    });
    for payments in 1..=2 {
        let key = nyxd_client::AccountKey::from_mnemonic(super::PUBLIC_MNEMONIC, 0, "n").unwrap();
        let alice = SigningClient::new(QueryClient::from_network(&network).unwrap(), key);
        alice.send(&recipient(1), unym(1), "").await.unwrap();
        assert_eq!(proxy.received(&recipient(1)).await, payments);
    }
    let single = QueryClient::connect(Config::from_network(&network).unwrap()).unwrap();
    assert!(matches!(single.height().await, Err(ClientError::Rpc { .. })));
}
