//! Buying and paying with a program's own store. A new purse is a new run of the program.

use std::time::Duration;

use nym_credential_storage::error::StorageError;
use nym_credential_storage::storage::Storage;
use nym_credential_storage::{Item, Purse, ReadyStorage};
use nym_credentials::IssuedTicketBook;
use nym_ecash::{CoinIndexProof, PreparedKey, TicketType, verify};
use nym_ticketbooks::{Answer, Clock, Payer, Store};
use rand::rngs::OsRng;

use super::own_store::OwnStore;
use super::quorum::{Issuers, Signing, offline_wallet, user};

const TYPE: TicketType = TicketType::V1MixnetEntry;
const PROVIDER: [u8; 32] = [9; 32];

pub fn payer() -> Payer {
    Payer::new(TYPE, PROVIDER, [0; 32])
}

/// Stores go by the machine's date.
pub async fn issuers_of_today() -> Issuers {
    let quorum = Issuers::new(3).await;
    quorum.pass_days((nyxd_client::machine_time() - quorum.now().await).max(0).cast_unsigned() / 86_400).await;
    quorum
}

#[tokio::test]
async fn a_programs_own_store_loses_no_deposit_and_spends_no_ticket_twice() {
    let all = async {
        let (quorum, store) = (issuers_of_today().await, OwnStore::default());
        purchases_go_on_in_the_next_run(&quorum, &store).await;
        payments_take_each_ticket_once(&quorum, &store).await;
    };
    tokio::time::timeout(Duration::from_secs(240), all).await.unwrap();
}

async fn purchases_go_on_in_the_next_run(quorum: &Issuers, store: &OwnStore) {
    let run = async |failing| {
        let purse = Purse::new(OwnStore { failing, ..store.clone() });
        purse.issue(&quorum.buyer(purse.store().await?.clone()), &user(1), TYPE, &mut |_| {}).await
    };
    let counts = async || {
        let (pending, books) = (store.get_pending_ticketbooks().await, store.get_ticketbooks_info().await);
        (quorum.deposits().await, pending.unwrap().len(), books.unwrap().len())
    };
    // The first signer is needed in every run, and signs no second request.
    quorum.set(2, Signing::Offline);
    quorum.set(3, Signing::Offline);
    assert!(matches!(run("").await, Err(StorageError::Ticketbooks(_))));
    assert_eq!(counts().await, (1, 1, 0));
    let pending = store.get_pending_ticketbooks().await.unwrap().remove(0).pending_ticketbook;
    quorum.set(2, Signing::Honest);
    assert!(matches!(run("insert_issued_ticketbook").await, Err(StorageError::Store(_))));
    assert_eq!(counts().await, (1, 1, 0));
    run("").await.unwrap();
    assert_eq!(counts().await, (1, 0, 1));

    store.insert_pending_ticketbook(&pending).await.unwrap();
    run("").await.unwrap();
    assert_eq!(counts().await, (1, 0, 1), "a purchase from a backup gives no second copy");
}

async fn payments_take_each_ticket_once(quorum: &Issuers, store: &OwnStore) {
    let book = async || store.get_ticketbooks_info().await.unwrap().remove(0);
    let purse = Purse::new(store.clone());
    let mut wallet = quorum.wallet(purse.store().await.unwrap()).await;
    let broken = Purse::new(OwnStore { failing: "get_coin_index_signatures", ..store.clone() });
    broken.payment(&wallet, &mut payer()).await.unwrap_err();
    assert_eq!(book().await.used_tickets, 0, "a ticket without a payment is given back");

    let master = PreparedKey::new(quorum.state.lock().generations[0].keys.master.verification_key()).unwrap();
    for used in [1, 2] {
        let payment = purse.payment(&wallet, &mut payer()).await.unwrap();
        let mut payer = payer();
        assert_eq!(purse.payment(&wallet, &mut payer).await.unwrap(), payment);
        wallet.clock = Clock::Fixed(wallet.clock.now().await + 86_400);
        let later = purse.payment(&wallet, &mut payer).await.unwrap();
        assert_eq!((later.pay_info, later.spend_date), (payment.pay_info, wallet.today().await.unwrap()));
        for payment in [payment, later] {
            verify(&payment.claim(&master), CoinIndexProof::Required, &mut OsRng).unwrap();
        }
        assert_eq!(book().await.used_tickets, used);
        purse.settle(&wallet, &mut payer, Answer::Accepted).await.unwrap();
    }

    assert!(!store.attempt_revert_ticketbook_withdrawal(book().await.id, 1, 1).await.unwrap());
    assert!(store.attempt_revert_ticketbook_withdrawal(book().await.id, 1, 2).await.unwrap());
    let refused = purse.payment(&wallet, &mut payer()).await.unwrap_err();
    assert!(refused.to_string().contains("for the second time"), "{refused}");
}

#[tokio::test]
async fn a_store_may_lack_what_the_published_client_does_not_need() {
    let quorum = issuers_of_today().await;
    for failing in ["contains_issued_ticketbook", "get_pending_ticketbooks", "insert_pending_ticketbook"] {
        let store = OwnStore { failing, ..OwnStore::default() };
        let purse = Purse::new(store.clone());
        purse.issue(&quorum.buyer(purse.store().await.unwrap().clone()), &user(1), TYPE, &mut |_| {}).await.unwrap();
        assert_eq!(store.get_ticketbooks_info().await.unwrap().len(), 1, "{failing}");
    }
}

#[tokio::test]
async fn a_bare_ticketbook_gets_its_public_data_when_it_is_spent_also_after_new_keys() {
    let quorum = issuers_of_today().await;
    let book = quorum.buyer(Store::in_memory().await.unwrap()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    quorum.make_keys(book.epoch_id + 1, 3).await;
    let (book, now) = (IssuedTicketBook(book), quorum.now().await);
    let forgetful = OwnStore { failing: "insert_coin_index_signatures", ..OwnStore::default() };
    for purse in [Purse::new(ReadyStorage::default()), Purse::new(OwnStore::default()), Purse::new(forgetful)] {
        purse.insert(Item::Ticketbook(&book)).await.unwrap();
        let store = purse.store().await.unwrap();
        let offline = purse.payment(&offline_wallet(store, now), &mut payer()).await.unwrap_err();
        assert!(offline.to_string().contains("lacks"), "{offline}");
        purse.payment(&quorum.wallet(store).await, &mut payer()).await.unwrap();
    }
}

#[tokio::test]
async fn a_programs_export_is_imported_and_its_wrong_signatures_are_fetched_anew() {
    let (quorum, store) = (issuers_of_today().await, Store::in_memory().await.unwrap());
    let book = quorum.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    let (epoch_id, expiration) = (book.epoch_id, book.expiration_date);
    let mut wrong = store.coin_indices(epoch_id).await.unwrap().unwrap().item;
    wrong.signatures[0].signature = wrong.signatures[1].signature;
    let export = IssuedTicketBook(book).begin_export().with_coin_index_signatures(&wrong);
    let export = export.with_maybe_master_verification_key(&store.master_key(epoch_id).await.unwrap());
    let export = export.with_maybe_expiration_date_signatures(&None).finalize_export();

    let parts = export.try_unpack().unwrap().try_unpack_full().unwrap();
    assert!(parts.expiration_date_signatures.is_none() && parts.ticketbook.0.expiration_date == expiration);
    let purse = Purse::new(ReadyStorage::default());
    purse.insert(Item::Ticketbook(&parts.ticketbook)).await.unwrap();
    purse.insert(Item::Key(&parts.master_verification_key.unwrap())).await.unwrap();
    purse.insert(Item::CoinIndices(&parts.coin_index_signatures.unwrap())).await.unwrap();
    let wallet = quorum.wallet(purse.store().await.unwrap()).await;
    purse.payment(&wallet, &mut payer()).await.unwrap();
    assert_ne!(wallet.store.coin_indices(epoch_id).await.unwrap().unwrap().item.signatures, wrong.signatures);
}

#[tokio::test]
async fn further_tickets_of_a_ticketbook_are_taken_and_none_twice() {
    let quorum = issuers_of_today().await;
    let book = quorum.buyer(Store::in_memory().await.unwrap()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    let (book, store) = (IssuedTicketBook(book), ReadyStorage::default());
    let take = async |first, last| store.insert_partial_issued_ticketbook(&book, first, last).await.is_ok();
    let range = async || {
        store
            .get_ticketbooks_info()
            .await
            .unwrap()
            .iter()
            .map(|held| (held.used_tickets, held.total_tickets))
            .collect::<Vec<_>>()
    };
    assert!(!take(20, 10).await && !take(0, 51).await);
    assert!(take(0, 9).await && take(10, 19).await);
    assert!(!take(19, 29).await && !take(30, 39).await, "an overlap, and a gap");
    assert_eq!(range().await, [(0, 20)]);
    store.get_next_unspent_usable_ticketbook(TYPE.to_string(), 20).await.unwrap().unwrap();
    assert!(!take(0, 49).await && !take(19, 29).await && take(30, 39).await);
    assert_eq!(range().await, [(30, 40)]);
}
