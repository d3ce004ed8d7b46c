//! The key that a ticketbook is bought under, with and without the shared key.

use nym_ecash::{IssuedTicketBook, SecretKeyUser, TicketType};
use nym_ticketbooks::{Store, TicketbookError, is_bought_by};
use nyxd_client::ecash::contract::constants::SHARED_PUBLIC_KEY;

use super::quorum::{Issuers, user};

const TYPE: TicketType = TicketType::V1MixnetEntry;

fn key_of(book: IssuedTicketBook) -> String {
    book.ecash_secret_key.public_key().to_base58()
}

#[tokio::test]
async fn a_default_purchase_takes_the_shared_key_only_once_it_is_adopted_and_names_no_key_to_the_chain() {
    let quorum = Issuers::new(3).await;
    let buyer = quorum.buyer(Store::in_memory().await.unwrap());
    let buy = async |seed| buyer.issue_with_new_key(&user(seed), TYPE, &mut |_| {}).await.map(key_of);
    let (first, second) = (buy(1).await.unwrap(), buy(1).await.unwrap());
    let own = user(1).public_key().to_base58();
    assert!(![second.as_str(), own.as_str(), SHARED_PUBLIC_KEY].contains(&first.as_str()));

    quorum.ecash_of("admin").adopt_shared_key().await.unwrap();
    quorum.state.lock().is_storage_unreachable = true;
    assert!(matches!(buy(1).await, Err(TicketbookError::Chain(_))));
    assert_eq!(quorum.deposits().await, 2, "a failed read does not mean a new key");
    quorum.state.lock().is_storage_unreachable = false;
    assert_eq!([buy(1).await.unwrap(), buy(2).await.unwrap()], [SHARED_PUBLIC_KEY; 2]);
    quorum.state.lock().is_storage_unreachable = true;
    assert_eq!(buy(1).await.unwrap(), SHARED_PUBLIC_KEY, "no later answer of the chain is asked for");
    quorum.state.lock().is_storage_unreachable = false;

    let was_sent = |key: &str| quorum.state.lock().queries.iter().any(|query| query.contains(key));
    assert!(![first.as_str(), second.as_str(), own.as_str(), SHARED_PUBLIC_KEY].into_iter().any(was_sent));
    assert_eq!(key_of(buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap()), own);
    assert!(was_sent(&own));
}

#[tokio::test]
async fn users_of_one_store_resume_only_their_own_purchases_under_the_shared_key() {
    let quorum = Issuers::new(3).await;
    quorum.ecash_of("admin").adopt_shared_key().await.unwrap();
    let buyer = quorum.buyer(Store::in_memory().await.unwrap());
    let deposit = async |seed| buyer.deposit_with_new_key(&user(seed), TYPE, &mut |_| {}).await.unwrap();
    let pending = [deposit(1).await, deposit(2).await, deposit(1).await];
    assert_eq!(pending.each_ref().map(|one| one.deposit_id), [0, 1, 0]);
    assert_eq!(pending.each_ref().map(|one| is_bought_by(one, &user(1))), [true, false, true]);

    // The wallet secret of a pending ticketbook is derived, and must not follow from the key.
    let mut serials = Vec::new();
    for one in &pending[..2] {
        let book = buyer.issue_pending(one, &mut |_| {}).await.unwrap();
        serials.push(book.wallet().serial_number(0).unwrap());
        assert_eq!(key_of(book), SHARED_PUBLIC_KEY);
    }
    assert_ne!(serials[0], serials[1]);
}

#[tokio::test]
async fn a_purchase_without_a_tag_in_its_deposit_key_is_recognised() {
    let quorum = Issuers::new(3).await;
    let buyer = quorum.buyer(Store::in_memory().await.unwrap());
    let mut pending = buyer.deposit(&user(1), TYPE, &mut |_| {}).await.unwrap();
    pending.signing_key = [7; 32];
    let seed = [b"key of one ticketbook 1".as_slice(), &user(1).to_bytes(), &pending.signing_key].concat();
    for key in [user(1), SecretKeyUser::from_seed(&seed)] {
        pending.ecash_keypair = key.into();
        assert!(is_bought_by(&pending, &user(1)) && !is_bought_by(&pending, &user(2)));
    }
}
