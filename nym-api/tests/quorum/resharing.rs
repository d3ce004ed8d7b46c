//! Keys that are shared anew: the common key stays, and with it everything that was signed, whoever signs by then.

use std::ops::RangeInclusive;

use nym_api_requests::ErrorCode;
use nym_api_requests::ecash::TicketRejection;
use nym_ecash::{CredentialSpendingData, SecretKeyUser, TicketType};
use rand::rngs::OsRng;

use crate::quorum::network::{DealtQuorum, GATEWAY, eventually, ticket};
use crate::quorum::payment::{asked, payout, present, redemption, serials, spent};

/// Puts the same key in service with some of the signers.
pub async fn reshare(network: &mut DealtQuorum, signers: RangeInclusive<usize>) {
    network.gather().await;
    let dealers = network.dealers[signers.start() - 1..*signers.end()].to_vec();
    network.lead_ceremony(dealers, false).await;
    network.refresh().await;
}

/// Nothing in a payment says which of these keys it is of: its payer does.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ticket_is_spent_once_whichever_keys_its_payer_names() {
    let mut network = DealtQuorum::start(6).await;
    let mut book = network.buy(&SecretKeyUser::random(&mut OsRng), TicketType::V1MixnetEntry).await;
    let (before, after) = (book.spend_twice(network.today()), book.spend_twice(network.today()));
    let as_of =
        |epoch_id, spent: &CredentialSpendingData| ticket(&CredentialSpendingData { epoch_id, ..spent.clone() });
    let verify = async |network: &DealtQuorum, index, epoch_id, spent| {
        network.api(index).verify_ecash_ticket(&as_of(epoch_id, spent)).await.unwrap().verified
    };
    reshare(&mut network, 1..=4).await;
    for index in 1..=3 {
        assert_eq!(verify(&network, index, 2, &before[0]).await, Ok(()), "signer {index}");
    }
    reshare(&mut network, 3..=6).await;
    for index in [5, 6] {
        let again = verify(&network, index, 3, &before[1]).await;
        assert_eq!(again, Err(TicketRejection::DoubleSpend), "signer {index} was none of those who know");
    }
    // The other way round, at signers that have left.
    for index in 4..=6 {
        assert_eq!(verify(&network, index, 3, &after[0]).await, Ok(()), "signer {index}");
    }
    for index in [1, 2] {
        let again = verify(&network, index, 2, &after[1]).await;
        assert_eq!(again, Err(TicketRejection::DoubleSpend), "signer {index} has left");
    }
}

/// Meanwhile somebody else voted in its place, perhaps for the very tickets that it has on record, too.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_that_comes_back_does_not_vote_for_tickets_paid_without_it() {
    let mut network = DealtQuorum::start(3).await;
    let spent = spent(&network, 2).await;
    present(&network, &spent).await;
    // Whether it runs meanwhile or not.
    network.stop_signer(3).await;
    reshare(&mut network, 1..=2).await;
    let first = payout(&network, &serials(&spent[..1]), GATEWAY).await;
    for index in [1, 2] {
        assert_eq!(asked(&network, index, &first).await, Ok(true));
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 1).await;
    network.start_signer(3).await;
    reshare(&mut network, 1..=3).await;
    // It must notice its new keys first: it would wait for the end of any proposal from before that.
    network.gather().await;
    let body = payout(&network, &serials(&spent), GATEWAY).await;
    assert_eq!(asked(&network, 3, &body).await, Err(ErrorCode::Redemption));
    let unpaid = redemption(&network, &serials(&spent[1..]), GATEWAY).await;
    assert_eq!(asked(&network, 3, &unpaid).await, Ok(true));
}

/// The chain takes any key for an identity. A hostile signer that takes another's must not be asked instead of it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whoever_registers_the_identity_of_another_silences_nobody() {
    let mut network = DealtQuorum::start(6).await;
    let [spent] = &spent(&network, 1).await[..] else { panic!("it is one ticket") };
    reshare(&mut network, 1..=4).await;
    reshare(&mut network, 3..=6).await;
    network.dealers[3].identity = network.dealers[0].identity.clone();
    network.announce().await;
    network.stop_signer(4).await;
    let spent = ticket(&CredentialSpendingData { epoch_id: 2, ..spent.clone() });
    let verified = network.api(5).verify_ecash_ticket(&spent).await.unwrap().verified;
    assert_eq!(verified, Ok(()), "three of the four who know are enough");
}
