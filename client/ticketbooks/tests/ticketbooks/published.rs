//! A file of the published client. `tests/interop` has one that it really wrote.

use nym_ecash::{IssuedTicketBook, Stored, TicketType};
use nym_ticketbooks::{Recovered, Store, TicketbookError};

use super::quorum::{Issuers, user};

const TYPE: TicketType = TicketType::V1MixnetEntry;

fn blob(item: &impl Stored) -> String {
    format!(
        "{} AS serialization_revision, x'{}'",
        item.pack().revision,
        String::from_iter(item.pack().data.iter().map(|byte| format!("{byte:02x}")))
    )
}

#[tokio::test]
async fn its_tickets_and_purchases_become_ours_and_are_its_no_more() {
    let (quorum, source) = (Issuers::new(3).await, Store::in_memory().await.unwrap());
    let buyer = quorum.buyer(source.clone());
    let book = buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    let pending = buyer.deposit(&user(1), TYPE, &mut |_| {}).await.unwrap();
    let IssuedTicketBook { epoch_id, expiration_date, .. } = book;
    let key = blob(&source.master_key(epoch_id).await.unwrap().unwrap());
    let coins = blob(&source.coin_indices(epoch_id).await.unwrap().unwrap().item);
    let dates = blob(&source.expiration_dates(epoch_id, expiration_date).await.unwrap().unwrap().item);

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("published.db");
    let theirs = sqlx::SqlitePool::connect(&format!("sqlite://{}?mode=rwc", file.display())).await.unwrap();
    let tables = format!(
        "CREATE TABLE master_verification_key AS SELECT {epoch_id} AS epoch_id, {key} AS serialised_key;
         CREATE TABLE coin_indices_signatures AS SELECT {epoch_id} AS epoch_id, {coins} AS serialised_signatures;
         CREATE TABLE expiration_date_signatures AS
             SELECT {epoch_id} AS epoch_id, '{expiration_date}' AS expiration_date, {dates} AS serialised_signatures;
         CREATE TABLE ecash_ticketbook AS SELECT {} AS ticketbook_data, 20 AS total_tickets, 7 AS used_tickets;
         INSERT INTO ecash_ticketbook SELECT 1, ticketbook_data, 20, 3 FROM ecash_ticketbook;
         INSERT INTO ecash_ticketbook VALUES (1, x'00', 50, 0);
         CREATE TABLE pending_issuance AS SELECT {} AS pending_ticketbook_data, '2999-01-01' AS expiration_date;
         INSERT INTO pending_issuance SELECT 1, pending_ticketbook_data, '2020-01-01' FROM pending_issuance;
         CREATE TABLE emergency_credential AS
             SELECT 1 AS id, 'kind' AS type, x'05' AS content, '2030-01-01T00:00:00Z' AS expiration;",
        blob(&book),
        blob(&pending),
    );
    sqlx::raw_sql(sqlx::AssertSqlSafe(tables)).execute(&theirs).await.unwrap();

    assert!(matches!(Store::open(&file).await, Err(TicketbookError::PublishedStore)));
    sqlx::raw_sql("SELECT * FROM ecash_ticketbook").execute(&theirs).await.unwrap();
    for next in [7, 8] {
        let store = Store::open_or_take_over(&file).await.unwrap();
        assert_eq!(store.pay(TYPE, 1, &[7; 32], quorum.now().await).await.unwrap()[0].index, next);
        assert_eq!(store.tickets_left(TYPE, quorum.day().await).await.unwrap(), 19 - next);
        store.close().await;
    }
    assert!(sqlx::raw_sql("SELECT * FROM ecash_ticketbook").execute(&theirs).await.is_err());
    let unread = sqlx::query("SELECT * FROM published_ecash_ticketbook").fetch_all(&theirs).await;
    assert_eq!(unread.unwrap().len(), 3, "the row that is no ticketbook is not lost");

    let store = Store::open(&file).await.unwrap();
    assert_eq!(store.emergency("kind", 0).await.unwrap().unwrap().expiry, Some(1_893_456_000));
    let outcomes = quorum.buyer(store).recover(&mut |_| {}).await.unwrap();
    assert!(matches!(outcomes[..], [Recovered::Issued(_)]), "{outcomes:?}");
    assert_eq!(quorum.deposits().await, 2);
}
