//! Accusations: of whom, on what evidence, and that bad ones stand in nobody's way.

use std::time::Duration;

use cw3::Status;
use ed25519_dalek::Signer;
use futures::TryStreamExt;
use nym_api::chain::QuorumChain;
use nym_api_requests::ErrorCode;
use nym_api_requests::ecash::{BlindSignRequestBody, TicketRejection};
use nym_ecash::{CredentialSpendingData, SecretKeyUser, TicketType, Wallet, WithdrawalRequest};
use nyxd_client::ecash::contract::types::ForfeitEvidence;
use rand::rngs::OsRng;
use rand_chacha::ChaCha20Rng;
use rand_chacha::rand_core::SeedableRng;

use crate::quorum::network::{Book, DealtQuorum, GATEWAY, NOON, Purchase, eventually, ticket};
use crate::quorum::payment::{asked, payout, present, serials, spent};

const TYPE: TicketType = TicketType::V1MixnetEntry;

/// Buys a ticketbook whose wallet secret is that of the seed.
async fn buy_with(network: &DealtQuorum, user: &SecretKeyUser, seed: u8) -> Book {
    let (deposit, key) = network.deposit().await;
    let expiration = network.today().default_expiration().unwrap();
    let (request, info) = WithdrawalRequest::create(user, expiration, TYPE, &mut ChaCha20Rng::from_seed([seed; 32]));
    let body = BlindSignRequestBody::new(request, deposit, &key, user.public_key(), expiration, TYPE);
    network.complete(user, &Purchase { body, info, key }).await
}

async fn verified(network: &DealtQuorum, index: usize, spent: &CredentialSpendingData) -> Result<(), TicketRejection> {
    network.api(index).verify_ecash_ticket(&ticket(spent)).await.unwrap().verified
}

/// Two ticketbooks under two keys with one wallet secret have the same tickets, and what two of their payments give is a
/// key that belongs to nobody, another one for every payment.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ticketbooks_that_share_their_secret_convict_who_bought_them_and_no_inventions() {
    let network = DealtQuorum::start(3).await;
    let (one, other) = (SecretKeyUser::random(&mut OsRng), SecretKeyUser::random(&mut OsRng));
    let mut first = buy_with(&network, &one, 9).await;
    let mut second = buy_with(&network, &other, 9).await;
    let spent = first.spend(network.today());
    for index in network.running() {
        assert_eq!(verified(&network, index, &spent).await, Ok(()));
    }
    let untouched = second.wallet.signatures().clone();
    for _ in 0..20 {
        second.wallet = Wallet::new(untouched.clone(), 0);
        let again = second.spend(network.today());
        assert_eq!(again.payment.serial_numbers(), spent.payment.serial_numbers());
        assert_eq!(verified(&network, 1, &again).await, Err(TicketRejection::DoubleSpend));
    }
    let records = network.signer(1).storage().all_double_spends("").await.unwrap();
    let key = other.public_key().to_base58();
    assert_eq!(records.iter().map(|record| &record.public_key).collect::<Vec<_>>(), [&key]);
    network.clock.set(NOON + 70);
    eventually("the conviction", async || network.chain.is_blacklisted(&key).await).await;
    let accused: Vec<_> = network.chain.ecash().blacklist().try_collect().await.unwrap();
    assert_eq!(accused.len(), 1);
    let refused = network.api(1).blind_sign(&network.request(&other, TYPE).await.body).await.unwrap_err();
    assert_eq!(refused.server().unwrap().code, Some(ErrorCode::Blacklisted));
}

/// A member proposes by itself the very message that the ecash contract would, and many more around a real accusation.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_own_proposals_are_left_alone_and_hide_nothing() {
    let network = DealtQuorum::start(3).await;
    let [first, second] = [0, 1].map(|member| network.chain.of(&network.dealers[member].account));
    network.hold_votes().await;
    let accusation =
        network.chain.accuse(0, &SecretKeyUser::random(&mut OsRng).public_key().to_base58(), [vec![1], vec![2]]).await;
    let messages = first.multisig.proposal(accusation).await.unwrap().msgs;
    let mut own = Vec::new();
    for _ in 0..40 {
        own.push(first.multisig.propose_governance("blacklist".into(), messages.clone()).await.unwrap().0);
    }
    second.multisig.vote_many(&[(own[0], cw3::Vote::Yes)]).await.unwrap();
    network.resume_votes();
    eventually("the vote on the accusation", async || network.chain.status(accusation).await == Status::Rejected).await;
    for index in network.running() {
        network.round(index).await;
    }
    assert_eq!(network.chain.status(own[0]).await, Status::Passed);
    for id in own.iter().copied() {
        assert_eq!(network.chain.votes(id).await.len(), if id == own[0] { 2 } else { 1 });
        let seen = QuorumChain::new(first.clone(), Duration::ZERO).proposal(id).await.unwrap();
        assert_eq!(seen, None, "a gateway could pass it off as its payout");
    }
}

/// One member accuses its friend with worthless evidence, again and again; then the friend spends twice.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn worthless_accusations_protect_no_double_spender() {
    let network = DealtQuorum::start(3).await;
    let friend = SecretKeyUser::random(&mut OsRng);
    let public_key = friend.public_key().to_base58();
    let mut book = network.buy(&friend, TYPE).await;
    let voted_down = network.chain.accuse(0, &public_key, [vec![1], vec![2]]).await;
    let ecash = network.chain.ecash();
    let entry = async || ecash.blacklisted_account(&public_key).await.unwrap();
    eventually("the acquittal", async || entry().await.is_none()).await;
    // This one is still open when signers accuse the friend themselves.
    network.hold_votes().await;
    let pending = network.chain.accuse(0, &public_key, [vec![3], vec![4]]).await;
    let [first, second] = book.spend_twice(network.today());
    for index in network.running() {
        assert_eq!(verified(&network, index, &first).await, Ok(()));
        assert_eq!(verified(&network, index, &second).await, Err(TicketRejection::DoubleSpend));
    }
    network.clock.set(NOON + 70);
    network.resume_votes();
    eventually("the conviction", async || network.chain.is_blacklisted(&public_key).await).await;
    for proposal in [voted_down, pending] {
        assert_ne!(network.chain.status(proposal).await, Status::Executed);
        assert!(network.chain.votes(proposal).await.values().all(|yes| !*yes));
    }
}

/// The chain has no answer about some deposits; proposals about them stand before all others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_proposal_that_nobody_can_judge_holds_up_no_other() {
    let network = DealtQuorum::start(3).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TYPE).await;
    let [first, second] = book.spend_twice(network.today());
    network.hold_votes().await;
    let convicted = bs58::encode([7; 48]).into_string();
    network.chain.convict(&convicted).await;
    let member = network.chain.of(&network.dealers[0].account).ecash;
    let mut unreadable = Vec::new();
    for _ in 0..10 {
        let (deposit_id, key) = network.deposit().await;
        let question = format!(r#"{{"get_issuance_standing":{{"deposit_id":{deposit_id},"#);
        network.chain.told.lock().silent.push(question);
        let signature = key.sign(&[&[1][..], &deposit_id.to_be_bytes()].concat()).to_vec().into();
        let evidence = ForfeitEvidence { withdrawal_request: vec![1].into(), signature };
        unreadable.push(member.propose_forfeit(deposit_id, &convicted, evidence).await.unwrap().0);
    }
    let public_key = user.public_key().to_base58();
    network.chain.accuse(0, &public_key, [first.to_bytes(), second.to_bytes()]).await;
    network.resume_votes();
    eventually("the conviction", async || network.chain.is_blacklisted(&public_key).await).await;
    for proposal in unreadable {
        assert!(network.chain.votes(proposal).await.is_empty());
    }
}

/// Accusations can be many, and a payment's proposal lives for an hour.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn providers_are_paid_before_a_flood_of_accusations_is_judged() {
    let network = DealtQuorum::start(2).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let spent = network.buy(&user, TYPE).await.spend(network.today());
    for index in network.running() {
        assert_eq!(verified(&network, index, &spent).await, Ok(()));
    }
    network.hold_votes().await;
    let mut last = 0;
    for number in 0..255 {
        last = network.chain.accuse(0, &bs58::encode([number; 48]).into_string(), [vec![1], vec![2]]).await;
    }
    let body = payout(&network, &serials(&[spent]), GATEWAY).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &body).await, Ok(true));
    }
    network.resume_votes();
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 1).await;
    assert!(network.chain.votes(last).await.is_empty(), "all accusations were judged first");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unreadable_proposals_hold_up_no_promised_vote() {
    let network = DealtQuorum::start(1).await;
    let tickets = spent(&network, 1).await;
    present(&network, &tickets).await;
    network.hold_votes().await;
    let mut questions = Vec::new();
    for number in 0..4 {
        let id = network.chain.convict(&bs58::encode([number; 48]).into_string()).await;
        let promise =
            sqlx::query("INSERT INTO redemption (proposal_id, account, claimed_at, state) VALUES (?, 'n1', ?, 0)");
        promise.bind(id.cast_signed()).bind(NOON).execute(&mut network.open_database(1).await).await.unwrap();
        questions.push(format!(r#"{{"proposal":{{"proposal_id":{id}}}}}"#));
    }
    assert_eq!(asked(&network, 1, &payout(&network, &serials(&tickets), GATEWAY).await).await, Ok(true));

    network.chain.told.lock().silent.extend(questions.clone());
    network.resume_votes();
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 1).await;
    let unanswered = network.chain.told.lock().unanswered.clone();
    assert!(questions.iter().all(|question| unanswered.contains(question)));
}
