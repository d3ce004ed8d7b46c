//! Buying and paying with a program's own store. A new purse is a new run of the program.

use std::time::Duration;

use nym_credential_storage::Purse;
use nym_credential_storage::error::StorageError;
use nym_credential_storage::storage::Storage;
use nym_ecash::{CoinIndexProof, CredentialSpendingData, PreparedKey, TicketType, verify};
use rand::rngs::OsRng;

use super::own_store::OwnStore;
use super::quorum::{Issuers, Signing, user};

const TYPE: TicketType = TicketType::V1MixnetEntry;
const PROVIDER: [u8; 32] = [9; 32];

#[tokio::test]
async fn a_programs_own_store_loses_no_deposit_and_spends_no_ticket_twice() {
    let all = async {
        let (quorum, store) = (Issuers::new(3).await, OwnStore::default());
        // Stores go by the machine's date.
        quorum.pass_days((nyxd_client::machine_time() - quorum.now().await).max(0).cast_unsigned() / 86_400).await;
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
    let (now, book) = (quorum.now().await, async || store.get_ticketbooks_info().await.unwrap().remove(0));
    let broken = Purse::new(OwnStore { failing: "get_coin_index_signatures", ..store.clone() });
    broken.payment(TYPE, &PROVIDER, now).await.unwrap_err();
    assert_eq!(book().await.used_tickets, 0, "a ticket without a payment is given back");

    let purse = Purse::new(store.clone());
    let master = PreparedKey::new(quorum.state.lock().generations[0].keys.master.verification_key()).unwrap();
    for used in [1, 2] {
        let bytes = purse.payment(TYPE, &PROVIDER, now).await.unwrap();
        assert_eq!(purse.payment(TYPE, &PROVIDER, now).await.unwrap(), bytes);
        let payment = CredentialSpendingData::from_bytes(&bytes).unwrap();
        verify(&payment.claim(&master), CoinIndexProof::Required, &mut OsRng).unwrap();
        assert_eq!(book().await.used_tickets, used);
        purse.answered(TYPE, &PROVIDER).await.unwrap();
    }

    assert!(!store.attempt_revert_ticketbook_withdrawal(book().await.id, 1, 1).await.unwrap());
    assert!(store.attempt_revert_ticketbook_withdrawal(book().await.id, 1, 2).await.unwrap());
    let refused = purse.payment(TYPE, &PROVIDER, now).await.unwrap_err();
    assert!(refused.to_string().contains("for the second time"), "{refused}");
}
