//! A signer whose database is that of upstream's nym-api. Its tables are written from `docs/protocol/nym-api.md` §8.

use std::path::Path;

use nym_api::QuorumKind;
use nym_api_requests::ErrorCode;
use nym_api_requests::ecash::TicketRejection;
use nym_contract_scenarios::MultiTest;
use nym_ecash::{SecretKeyUser, TicketType};
use rand::rngs::OsRng;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection};

use crate::quorum::network::{DealtQuorum, GATEWAY, config, ticket};
use crate::quorum::payment::{asked, payout, redemption, serials};
use crate::quorum::restored::{another, refusal};

const TYPE: TicketType = TicketType::V1MixnetEntry;

/// Puts the records of our database into upstream's tables, in its place. The ticketbook of deposit 1 has been removed for its age.
async fn as_upstream(database: &Path) {
    let ours = database.with_file_name("ours.sqlite");
    std::fs::rename(database, &ours).unwrap();
    let mut connection =
        SqliteConnectOptions::new().filename(database).create_if_missing(true).connect().await.unwrap();
    let statements = format!(
        "ATTACH '{}' AS ours;
         CREATE TABLE _sqlx_migrations AS SELECT 20250805120000 AS version;
         CREATE TABLE issued_ticketbook AS SELECT * FROM ours.issued_ticketbook WHERE deposit_id = 0;
         CREATE TABLE issued_ticketbooks_count AS SELECT * FROM ours.issued_ticketbooks_count;
         CREATE TABLE ticket_providers (id INTEGER PRIMARY KEY, gateway_address TEXT UNIQUE, last_batch_verification);
         INSERT INTO ticket_providers VALUES (1, '{GATEWAY}', NULL);
         CREATE TABLE verified_tickets AS SELECT id, ticket_data, serial_number, spending_date,
            strftime('%Y-%m-%dT%H:%M:%fZ', verified_at, 'unixepoch') AS verified_at, 1 AS gateway_id FROM ours.verified_tickets;
         CREATE UNIQUE INDEX deposits ON issued_ticketbook (deposit_id);
         CREATE UNIQUE INDEX days ON issued_ticketbooks_count (issuance_date, expiration_date);
         CREATE UNIQUE INDEX serials ON verified_tickets (serial_number);",
        ours.display()
    );
    sqlx::raw_sql(&statements).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
}

#[tokio::test]
async fn nothing_is_issued_or_spent_twice_after_the_switch() {
    let (mut network, user) = (DealtQuorum::start(1).await, SecretKeyUser::random(&mut OsRng));
    let (purchase, forgotten) = (network.request(&user, TYPE).await, network.request(&user, TYPE).await);
    network.complete(&user, &forgotten).await;
    let mut book = network.complete(&user, &purchase).await;
    let answer = network.api(1).blind_sign(&purchase.body).await.unwrap();
    let [first, second] = book.spend_twice(network.today());
    network.api(1).verify_ecash_ticket(&ticket(&first)).await.unwrap().verified.unwrap();
    network.stop_signer(1).await;
    let database = network.database(1);
    as_upstream(&database).await;
    let (before, leftover) = (std::fs::read(&database).unwrap(), database.with_file_name(".import"));
    std::fs::create_dir_all(leftover.join("copy.sqlite")).unwrap();

    // The second start finds it imported, and the third imports it again.
    let mut unfinished = None;
    for start in 1..=3 {
        network.start_signer(1).await;
        network.announce().await;
        for used in [&forgotten, &purchase] {
            assert_eq!(refusal(&network, 1, &another(used, network.today())).await.0, Some(ErrorCode::DepositTaken));
        }
        assert_eq!(network.api(1).blind_sign(&purchase.body).await.unwrap(), answer);
        let replayed = network.api(1).verify_ecash_ticket(&ticket(&first)).await.unwrap().verified;
        assert_eq!(replayed, Err(TicketRejection::ReplayedTicket));
        if start == 3 {
            break;
        }
        unfinished = Some(network.request(&user, TYPE).await);
        network.stop_signer(1).await;
        if start == 2 {
            std::fs::File::open(&database).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        }
    }
    network.complete(&user, &unfinished.unwrap()).await;
    let batch = payout(&network, &serials(std::slice::from_ref(&first)), GATEWAY).await;
    assert_eq!(asked(&network, 1, &batch).await, Ok(true), "upstream has paid for none of its tickets");
    let again = network.api(1).verify_ecash_ticket(&ticket(&second)).await.unwrap().verified;
    assert_eq!(again, Err(TicketRejection::DoubleSpend));
    assert!(std::fs::read(&database).unwrap() == before && !leftover.exists());

    // Upstream's program has run again, and has deleted the ticketbook that it issued.
    let deleted = network.request(&user, TYPE).await;
    network.stop_signer(1).await;
    let mut upstream = SqliteConnectOptions::new().filename(&database).connect().await.unwrap();
    let count = "INSERT INTO issued_ticketbooks_count VALUES ('2020-01-01', '2020-01-07', 1)";
    sqlx::query(count).execute(&mut upstream).await.unwrap();
    upstream.close().await.unwrap();
    network.start_signer(1).await;
    assert_eq!(refusal(&network, 1, &deleted.body).await.0, Some(ErrorCode::DepositTaken));

    let backup = tempfile::tempdir().unwrap();
    let copy = nym_api::instance::copy(&config(&network.folders[0], 1), backup.path()).await.unwrap();
    let copy = nym_api::storage::Storage::open(&copy.node_status_api.storage_paths.database_path).await.unwrap();
    assert!(copy.spending(&first.payment.serial_numbers()[0]).await.unwrap().is_some());
}

#[tokio::test]
async fn among_upstreams_signers_it_goes_by_its_own_records_and_exports_them() {
    let (mut network, user) = (DealtQuorum::start(4).await, SecretKeyUser::random(&mut OsRng));
    let mut book = network.buy(&user, TYPE).await;
    let spent = [(); 2].map(|()| book.spend(network.today()));
    network.api(1).verify_ecash_ticket(&ticket(&spent[0])).await.unwrap().verified.unwrap();
    for index in 1..=4 {
        network.stop_signer(index).await;
    }
    let (database, config) = (network.database(1), config(&network.folders[0], 1));
    assert!(QuorumKind::export(&config).await.unwrap_err().to_string().contains("not upstream's"));
    as_upstream(&database).await;
    QuorumKind::Upstream.store(&config).unwrap();
    network.start_signer(1).await;

    // No other signer confirms its records.
    let purchase = network.request(&user, TYPE).await;
    for (epoch_id, status) in [(network.epoch + 1, 503), (network.epoch, 200)] {
        let url = format!("{}v1/ecash/blind-sign?epoch_id={epoch_id}", network.api(1).base());
        assert_eq!(reqwest::Client::new().post(url).json(&purchase.body).send().await.unwrap().status(), status);
    }
    network.api(1).verify_ecash_ticket(&ticket(&spent[1])).await.unwrap().verified.unwrap();
    let of_another = redemption(&network, &serials(&spent), MultiTest::address("other").as_str()).await;
    assert_eq!(asked(&network, 1, &of_another).await, Err(ErrorCode::Redemption));
    let batch = redemption(&network, &serials(&spent), GATEWAY).await;
    assert_eq!(asked(&network, 1, &batch).await, Ok(true));
    assert_eq!(network.chain.votes(batch.proposal_id).await.len(), 1);

    assert!(QuorumKind::export(&config).await.unwrap_err().to_string().contains("still running"));
    network.stop_signer(1).await;
    for new in [(1, 1), (0, 0)] {
        assert_eq!(QuorumKind::export(&config).await.unwrap(), new);
    }
    let mut upstream = SqliteConnectOptions::new().filename(&database).connect().await.unwrap();
    let counted = "SELECT COUNT(*) FROM verified_tickets JOIN ticket_providers p ON p.id = gateway_id
        WHERE unixepoch(verified_at) <= unixepoch(last_batch_verification)";
    assert_eq!(sqlx::query_scalar::<_, i64>(counted).fetch_one(&mut upstream).await.unwrap(), 2);
}
