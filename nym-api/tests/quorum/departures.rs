//! More members are gone for good than a key's threshold spares (`docs/protocol/signer-memory.md` §2).

use std::time::Duration;

use nym_api::storage::TicketRecord;
use nym_api_requests::ErrorCode;
use nym_api_requests::ecash::TicketRejection;
use nym_api_requests::payouts::Delay;
use nym_api_requests::payouts::TicketVerdict::{NotYet, Paid, Payable};
use nym_ecash::{DealtKeys, SecretKeyUser, TicketType};
use nyxd_client::dkg::contract::msg::ExecuteMsg as DkgMsg;
use rand::rngs::OsRng;

use crate::quorum::network::{DealtQuorum, NOON, eventually, ticket};
use crate::quorum::payment::{present, serials, spent};
use crate::quorum::resharing::reshare;
use crate::quorum::restored::{another, refusal};
use crate::quorum::turnover::{Former, change};
use crate::quorum::verdicts::{pay, verdicts};

const TYPE: TicketType = TicketType::V1MixnetEntry;

/// A newcomer takes a dead member's place in a resharing.
async fn replace_dead(network: &mut DealtQuorum, index: usize) {
    network.stop_signer(index).await;
    network.dealers[index - 1] = network.newcomer();
    network.folders[index - 1] = tempfile::tempdir().unwrap();
    network.start_signer(index).await;
    reshare(network, 1..=4).await;
    network.gather().await;
}

/// Four signers of a key that has shares for two successors.
async fn four_of_six() -> DealtQuorum {
    let mut network = DealtQuorum::without_keys(4).await;
    network.keys = DealtKeys::deal(6, 3, &mut OsRng);
    reshare(&mut network, 1..=4).await;
    network.gather().await;
    network
}

async fn revoke(network: &DealtQuorum, epoch_id: u64) {
    network.chain.as_dkg_admin(DkgMsg::EndKeyGeneration { epoch_id }).await;
    network.refresh().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tickets_are_paid_once_after_two_of_four_members_have_died() {
    let mut network = four_of_six().await;
    let mut book = network.buy(&SecretKeyUser::random(&mut OsRng), TYPE).await;
    let [first, second] = book.spend_twice(network.today());
    for index in 2..=4 {
        network.api(index).verify_ecash_ticket(&ticket(&first)).await.unwrap().verified.unwrap();
    }
    for index in [4, 3] {
        replace_dead(&mut network, index).await;
    }

    let fresh = spent(&network, 1).await;
    present(&network, &fresh).await;
    pay(&network, &serials(&fresh), 2..=4).await;
    // Only the second signer is left of those who know the first payment.
    let again = async |network: &DealtQuorum, index| network.api(index).verify_ecash_ticket(&ticket(&second)).await;
    assert_eq!(again(&network, 2).await.unwrap().verified, Err(TicketRejection::DoubleSpend));
    assert_eq!(again(&network, 3).await.unwrap_err().server().unwrap().code, Some(ErrorCode::MemoryIncomplete));
    network.stop_signer(2).await;
    assert_eq!(again(&network, 4).await.unwrap_err().server().unwrap().code, Some(ErrorCode::MemoryIncomplete));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_that_waits_for_a_silent_member_refuses_tickets_and_says_so() {
    let mut network = four_of_six().await;
    replace_dead(&mut network, 4).await;
    network.stop_signer(4).await;
    let often = |config: &mut nym_api::Config| {
        config.ecash_signer.debug.spent_tickets_polling_rate = Duration::from_millis(200)
    };
    network.start_signer_with(4, often).await;
    network.announce().await;
    let reports = async |network: &DealtQuorum, is_impaired: bool| {
        let gauge = format!("\nnym_api_impaired{{cause=\"records_missing\"}} {}\n", u8::from(is_impaired));
        network.signer(4).metrics().render().contains(&gauge)
            && network.api(4).signer_status().await.unwrap().body.signer_disabled == is_impaired
    };

    // One is removed, and another is away but still a member.
    network.stop_signer(3).await;
    eventually("the report", async || reports(&network, true).await).await;
    network.start_signer(3).await;
    network.announce().await;
    eventually("its end", async || reports(&network, false).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revocation_ends_the_wait_for_three_of_four_members() {
    let mut network = DealtQuorum::start(4).await;
    let unused = network.request(&SecretKeyUser::random(&mut OsRng), TYPE).await;
    change(&mut network, 4, [2, 3, 4], Former::Go).await;
    let new = spent(&network, 1).await;
    present(&network, &new).await;
    assert_eq!(verdicts(&network, 2, &new).await, [NotYet(Delay::Unconfirmed)]);
    assert_eq!(refusal(&network, 2, &unused.body).await.0, Some(ErrorCode::MemoryIncomplete));

    revoke(&network, 1).await;
    eventually("a verdict", async || verdicts(&network, 2, &new).await == [Payable]).await;
    pay(&network, &serials(&new), 2..=4).await;
    // Later generations inherit the loss, and do not wait either.
    for newcomers in [None, Some(1)] {
        if newcomers.is_some() {
            change(&mut network, 4, newcomers, Former::Go).await;
        }
        for index in 1..=4 {
            let refused = async || refusal(&network, index, &another(&unused, network.today())).await.0;
            eventually("a final refusal", async || refused().await == Some(ErrorCode::DepositTaken)).await;
        }
        assert_eq!(network.gather().await, 0);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_round_without_answers_gives_up_no_deposit_of_a_revoked_key() {
    let mut network = DealtQuorum::start(4).await;
    let unused = network.request(&SecretKeyUser::random(&mut OsRng), TYPE).await;
    change(&mut network, 4, [2, 3, 4], Former::Go).await;
    network.stop_signer(2).await;
    revoke(&network, 1).await;
    let seldom = std::time::Duration::from_secs(30);
    network.start_signer_with(2, |config| config.ecash_signer.debug.quorum_polling_rate = seldom).await;
    network.announce().await;
    assert_eq!(network.signer(2).memory().gather().await.unwrap(), 1);
    assert_eq!(refusal(&network, 2, &unused.body).await.0, Some(ErrorCode::MemoryIncomplete));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revoked_generation_is_still_asked_about_its_own_tickets() {
    let mut network = DealtQuorum::start(4).await;
    let old = spent(&network, 1).await;
    present(&network, &old).await;
    let paid = pay(&network, &serials(&old), 1..=3).await;
    change(&mut network, 4, [4], Former::Go).await;
    // It recorded the ticket before the revocation, without hearing of the votes.
    let record = TicketRecord { serial: old[0].payment.serial_numbers()[0], data: old[0].clone(), now: NOON - 60 };
    network.signer(4).storage().store_spending(record).await.unwrap();
    revoke(&network, 1).await;
    network.round(4).await;
    assert_eq!(verdicts(&network, 4, &old).await, [Paid(paid)]);
}
