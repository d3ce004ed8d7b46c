//! The network as tests of other crates have it, in their own process.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use localnet::{Localnet, Setup};
use nym_ecash::TicketType;

const TYPE: TicketType = TicketType::V1MixnetEntry;

#[tokio::test(flavor = "multi_thread")]
async fn a_network_sells_and_takes_tickets_while_a_signer_is_away() {
    let mut network = Localnet::start(Setup { signers: 3, nodes: Some(5), ..Setup::default() }).await.unwrap();
    assert!(network.mixnet.owned_node(&network.accounts.operators[4].address).await.unwrap().is_some());
    assert!(network.signer(1).stop().await);
    let user = network.user(&network.accounts.users[0], "somebody").await.unwrap();
    let mut provider = network.provider(&network.accounts.providers[0]).unwrap();
    user.buy(TYPE).await.unwrap();
    let ticket = user.pay(TYPE, &provider.key()).await.unwrap();
    provider.take(ticket.clone()).await.unwrap().unwrap();
    assert!(provider.take(ticket).await.unwrap().is_err());
    network.signer(1).start().await.unwrap();
    let (_, outcome) = network.await_keys(0).await.unwrap();
    assert_eq!(outcome.broken_detail(), None);
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn what_does_not_hold_is_an_error() {
    let setup = Setup { no_quorum: true, nodes: Some(5), pool_funding: Some(1), ..Setup::default() };
    let error = Localnet::start(setup).await.err().unwrap();
    assert!(error.to_string().contains("'reward pool' failed"), "{error}");
}
