//! A signer whose database is an old copy, or new on an old signer's place.

use std::path::Path;

use nym_api_requests::ecash::{BlindSignRequestBody, TicketRejection};
use nym_api_requests::{Consumed, ErrorCode};
use nym_ecash::{EcashDay, SecretKeyUser, TicketType, WithdrawalRequest};
use rand::rngs::OsRng;

use crate::quorum::network::{DealtQuorum, GATEWAY, NOON, Purchase, config, eventually, ticket};
use crate::quorum::payment::{asked, payout, present, serials, spent};

const TYPE: TicketType = TicketType::V1MixnetEntry;

/// Stops a signer, has its database changed, and starts it again where the others find it.
pub async fn with_database(network: &mut DealtQuorum, index: usize, change: impl FnOnce(&Path)) {
    network.stop_signer(index).await;
    change(&network.database(index));
    network.start_signer(index).await;
    network.announce().await;
}

pub fn replace(from: &Path, to: &Path) {
    std::fs::copy(from, to).unwrap();
}

/// Another request for a deposit, made on a later day.
pub fn another(purchase: &Purchase, today: EcashDay) -> BlindSignRequestBody {
    let user = SecretKeyUser::random(&mut OsRng);
    let expiration = today.default_expiration().unwrap();
    let (request, _) = WithdrawalRequest::create(&user, expiration, TYPE, &mut OsRng);
    let deposit = purchase.body.deposit_id;
    BlindSignRequestBody::new(request, deposit, &purchase.key, user.public_key(), expiration, TYPE)
}

pub async fn refusal(
    network: &DealtQuorum,
    index: usize,
    body: &BlindSignRequestBody,
) -> (Option<ErrorCode>, Option<Consumed>) {
    let error = network.api(index).blind_sign(body).await.unwrap_err();
    let server = error.server().unwrap_or_else(|| panic!("{error}"));
    (server.code, server.consumed)
}

/// What a signer has forgotten it notices by itself, and it learns it anew.
async fn forgets(lose: impl FnOnce(&Path, &Path)) {
    let mut network = DealtQuorum::start(4).await;
    let user = SecretKeyUser::random(&mut OsRng);
    network.buy(&user, TYPE).await;
    let copy = network.folders[1].path().join("copy.sqlite");
    with_database(&mut network, 1, |database| replace(database, &copy)).await;

    let unused = network.request(&user, TYPE).await;
    let purchase = network.request(&user, TYPE).await;
    let mut book = network.complete(&user, &purchase).await;
    let [first, second] = book.spend_twice(network.today());
    for index in 1..=4 {
        network.api(index).verify_ecash_ticket(&ticket(&first)).await.unwrap().verified.unwrap();
    }
    for index in 2..=4 {
        network.signer(index).memory().gather().await.unwrap();
        // One member has had many identities, whose marks come before all others.
        let storage = network.signer(index).storage();
        let marks = (0..256).map(|number| storage.hear(format!("10{number:03}"), 1, "{}".into()));
        assert!(futures::future::join_all(marks).await.into_iter().all(|heard| heard.is_ok()));
    }
    with_database(&mut network, 1, |database| lose(&copy, database)).await;

    let unknown = (Some(ErrorCode::MemoryIncomplete), Some(Consumed::No));
    assert_eq!(refusal(&network, 1, &another(&purchase, network.today())).await, unknown);
    assert_eq!(refusal(&network, 1, &unused.body).await, unknown, "it may have signed another request for it");
    let verify = async |spent| network.api(1).verify_ecash_ticket(&ticket(spent)).await.unwrap().verified;
    assert_eq!(verify(&second).await, Err(TicketRejection::DoubleSpend));
    assert_eq!(verify(&first).await, Ok(()));
    // Nothing else suffers.
    network.buy(&user, TYPE).await;

    // Only when nothing that it may have signed can be used any more, the others tell it what is used.
    let later = NOON + 8 * 86_400;
    let today = EcashDay::containing(later).unwrap();
    network.clock.set(later - 60);
    network.chain.pass(later - 60 - NOON).await;
    assert_eq!(refusal(&network, 1, &another(&unused, today)).await, unknown);
    network.clock.set(later + 60);
    network.chain.pass(120).await;
    let taken = (Some(ErrorCode::DepositTaken), Some(Consumed::Yes));
    assert_eq!(refusal(&network, 1, &another(&purchase, today)).await, taken);
    network.api(1).blind_sign(&another(&unused, today)).await.unwrap();
    // The loss is not found again at every start.
    with_database(&mut network, 1, |_| {}).await;
    let last = network.request(&user, TYPE).await;
    network.api(1).blind_sign(&another(&last, today)).await.unwrap();
    assert_eq!(refusal(&network, 1, &another(&purchase, today)).await, taken);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_with_an_old_database_asks_the_others() {
    forgets(replace).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_that_lost_its_database_asks_the_others() {
    forgets(|_, database| std::fs::remove_file(database).unwrap()).await;
}

/// What was promised counts like what was recorded.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_with_an_old_database_does_not_vote_for_the_same_tickets_again() {
    let mut network = DealtQuorum::start(3).await;
    let spent = spent(&network, 2).await;
    present(&network, &spent).await;
    let copy = network.folders[0].path().join("copy.sqlite");
    with_database(&mut network, 1, |database| replace(database, &copy)).await;
    let mut serials = serials(&spent);
    let first = payout(&network, &serials, GATEWAY).await;
    for index in [1, 2] {
        assert_eq!(asked(&network, index, &first).await, Ok(true));
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 2).await;
    for index in [2, 3] {
        network.signer(index).memory().gather().await.unwrap();
    }
    with_database(&mut network, 1, |database| replace(&copy, database)).await;
    serials.reverse();
    let second = payout(&network, &serials, GATEWAY).await;
    assert_eq!(asked(&network, 3, &second).await, Ok(true));
    assert_eq!(asked(&network, 1, &second).await, Err(ErrorCode::Redemption));
}

/// Others remember how much a signer has recorded by its identity key.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_with_a_new_identity_does_not_rely_on_its_database() {
    let mut network = DealtQuorum::start(3).await;
    let purchase = network.request(&SecretKeyUser::random(&mut OsRng), TYPE).await;
    let paths = config(&network.folders[0], 1).base.storage_paths;
    with_database(&mut network, 1, |_| drop(nym_api::identity::create(&paths).unwrap())).await;
    let refused = refusal(&network, 1, &purchase.body).await;
    assert_eq!(refused, (Some(ErrorCode::MemoryIncomplete), Some(Consumed::No)));
    // Once is enough, and the others go on.
    let later = network.request(&SecretKeyUser::random(&mut OsRng), TYPE).await;
    with_database(&mut network, 1, |_| {}).await;
    network.api(1).blind_sign(&later.body).await.unwrap();
    network.api(2).blind_sign(&purchase.body).await.unwrap();
}

/// Nobody can tell, so nobody guesses; whoever answers decides at once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_that_started_alone_waits_for_others_before_it_signs_or_accepts_tickets() {
    let mut network = DealtQuorum::start(3).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let purchase = network.request(&user, TYPE).await;
    let spent = ticket(&spent(&network, 1).await[0]);
    for index in 1..=3 {
        network.stop_signer(index).await;
    }
    network.start_signer(1).await;
    network.announce().await;
    let refused = refusal(&network, 1, &purchase.body).await;
    assert_eq!(refused, (Some(ErrorCode::MemoryIncomplete), Some(Consumed::No)));
    let refused = network.api(1).verify_ecash_ticket(&spent).await.unwrap_err();
    assert_eq!(refused.server().unwrap().code, Some(ErrorCode::MemoryIncomplete));
    network.start_signer(2).await;
    network.announce().await;
    assert_eq!(network.api(1).verify_ecash_ticket(&spent).await.unwrap().verified, Ok(()));
    network.api(1).blind_sign(&purchase.body).await.unwrap();
}
