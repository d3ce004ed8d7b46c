//! A signer whose database is that of upstream's nym-api.

use std::path::Path;

use nym_api::QuorumKind;
use nym_api::config::Options;
use nym_api_requests::ErrorCode;
use nym_api_requests::ecash::{BlindSignRequestBody, TicketRejection};
use nym_contract_scenarios::MultiTest;
use nym_ecash::{SecretKeyUser, TicketType};
use rand::rngs::OsRng;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, SqliteConnection};

use crate::quorum::network::{DealtQuorum, GATEWAY, NOON, config, ticket};
use crate::quorum::payment::{asked, payout, redemption, serials};
use crate::quorum::restored::{another, refusal};

const TYPE: TicketType = TicketType::V1MixnetEntry;

async fn open(database: &Path) -> SqliteConnection {
    SqliteConnectOptions::new().filename(database).create_if_missing(true).connect().await.unwrap()
}

async fn execute(database: &Path, statements: &str) {
    let mut connection = open(database).await;
    sqlx::raw_sql(AssertSqlSafe(statements)).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
}

async fn numbers(database: &Path, query: &str) -> Vec<i64> {
    let mut connection = open(database).await;
    let numbers = sqlx::query_scalar(AssertSqlSafe(query)).fetch_all(&mut connection).await.unwrap();
    connection.close().await.unwrap();
    numbers
}

/// Puts the records of our database into upstream's tables, in its place. All ticketbooks but that of deposit 0 have been removed
/// for their age, and so has one of 2020.
async fn as_upstream(database: &Path) {
    // Under another name, because a connection of the stopped signer that closes late removes the log of this one.
    let theirs = database.with_file_name("theirs.sqlite");
    let statements = format!(
        "PRAGMA journal_mode = WAL;
         {}
         ATTACH '{}' AS ours;
         CREATE TABLE _sqlx_migrations AS SELECT 20260903120000 AS version;
         INSERT INTO main.issued_ticketbook SELECT deposit_id, dkg_epoch_id, blinded_partial_credential,
            joined_private_commitments, expiration_date, ticketbook_type_repr, merkle_leaf, merkle_index
            FROM ours.issued_ticketbook WHERE deposit_id = 0;
         INSERT INTO main.used_deposit SELECT deposit_id FROM main.issued_ticketbook;
         INSERT INTO main.issued_ticketbooks_count SELECT * FROM ours.issued_ticketbooks_count;
         INSERT INTO main.issued_ticketbooks_count VALUES ('2020-01-01', '2020-01-07', 1);
         INSERT INTO main.ticket_providers VALUES (1, '{GATEWAY}', NULL);
         INSERT INTO main.verified_tickets SELECT id, ticket_data, serial_number, spending_date,
            strftime('%Y-%m-%dT%H:%M:%fZ', verified_at, 'unixepoch'), 1 FROM ours.ticket;",
        include_str!("upstream.sql"),
        database.display()
    );
    execute(&theirs, &statements).await;
    std::fs::rename(theirs, database).unwrap();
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
        assert!(start > 1 || std::fs::read(&database).unwrap() == before);
        unfinished = Some(network.request(&user, TYPE).await);
        assert_eq!(
            network.signer(1).storage().issued_counts(0, 10, None).await.unwrap().len(),
            2,
            "old counts are kept"
        );
        network.stop_signer(1).await;
        if start == 2 {
            // As our earlier releases did.
            let forget = "DELETE FROM issued_ticketbooks_count WHERE issuance_date = '2020-01-01'";
            execute(&database.with_file_name("signer.sqlite"), forget).await;
            std::fs::File::open(&database).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        }
    }
    network.complete(&user, &unfinished.unwrap()).await;
    let batch = payout(&network, &serials(std::slice::from_ref(&first)), GATEWAY).await;
    assert_eq!(asked(&network, 1, &batch).await, Ok(true), "upstream has paid for none of its tickets");
    let again = network.api(1).verify_ecash_ticket(&ticket(&second)).await.unwrap().verified;
    assert_eq!(again, Err(TicketRejection::DoubleSpend));
    assert!(!leftover.exists());

    // Upstream's program has run again, and has deleted the ticketbook that it issued.
    let deleted = network.request(&user, TYPE).await;
    network.stop_signer(1).await;
    execute(&database, "INSERT INTO issued_ticketbooks_count VALUES ('2026-11-25', '2026-11-25', 1)").await;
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
    let counted = "SELECT COUNT(*) FROM verified_tickets JOIN ticket_providers p ON p.id = gateway_id
        WHERE unixepoch(verified_at) <= unixepoch(last_batch_verification)";
    assert_eq!(numbers(&database, counted).await, [2], "the stop has exported");
    assert_eq!(numbers(&database, INDICES).await, [0, 1]);
    // A backup is refused while an import is due.
    nym_api::instance::copy(&config, tempfile::tempdir().unwrap().path()).await.unwrap();
    assert_eq!(QuorumKind::export(&config).await.unwrap(), (0, 0));

    let whole =
        format!("SELECT COUNT(*) FROM verified_tickets WHERE ticket_data = x'{}'", hex::encode(spent[1].to_bytes()));
    assert_eq!(numbers(&database, &whole).await, [1]);
    // Upstream's program could not read a ticket without its payment.
    execute(&database, "DELETE FROM verified_tickets").await;
    execute(&database.with_file_name("signer.sqlite"), "DELETE FROM payment WHERE id = 1").await;
    assert_eq!(QuorumKind::export(&config).await.unwrap(), (0, 1));
}

#[tokio::test]
async fn among_upstreams_signers_replaced_keys_sign_for_ten_minutes() {
    let (mut network, user) = (DealtQuorum::start(1).await, SecretKeyUser::random(&mut OsRng));
    let (old, today) = (network.epoch, network.today());
    let (early, late) = (network.request(&user, TYPE).await, network.request(&user, TYPE).await);
    let share = network.api(1).blind_sign_with(old, &early.body).await.unwrap();
    network.make_keys(1).await;
    let conclude = |network: &DealtQuorum, seconds_ago: i64| {
        let at = NOON - seconds_ago;
        network.chain.told.lock().of_epoch =
            format!(r#""outgoing_keys":{old},"ceremony_concluded_at":"{at}000000000","#);
    };
    let refused = async |network: &DealtQuorum, body: &BlindSignRequestBody| {
        network.api(1).blind_sign_with(old, body).await.err().and_then(|error| error.server()?.code)
    };
    conclude(&network, 0);
    assert_eq!(network.api(1).blind_sign_with(old, &early.body).await.unwrap(), share, "it repeats an answer");
    assert_eq!(refused(&network, &late.body).await, Some(ErrorCode::KeysChanging), "in a quorum of ours");

    network.stop_signer(1).await;
    QuorumKind::Upstream.store(&config(&network.folders[0], 1)).unwrap();
    network.start_signer(1).await;
    let fresh = network.request(&user, TYPE).await;
    conclude(&network, 600);
    assert_eq!(refused(&network, &fresh.body).await, Some(ErrorCode::KeysChanging));
    conclude(&network, 599);
    let with_old = network.api(1).blind_sign_with(old, &fresh.body).await.unwrap();
    assert_ne!(network.api(1).blind_sign_with(network.epoch, &fresh.body).await.unwrap(), with_old);
    assert_eq!(refused(&network, &another(&fresh, today)).await, Some(ErrorCode::DepositTaken));
}

const INDICES: &str = "SELECT merkle_index FROM issued_ticketbook ORDER BY merkle_index";

async fn sign(network: &DealtQuorum, books: usize) {
    let user = SecretKeyUser::random(&mut OsRng);
    for _ in 0..books {
        network.api(1).blind_sign(&network.request(&user, TYPE).await.body).await.unwrap();
    }
}

#[tokio::test]
async fn ticketbooks_that_both_programs_gave_the_same_index_are_all_kept() {
    let mut network = DealtQuorum::start(1).await;
    let (database, config) = (network.database(1), config(&network.folders[0], 1));
    sign(&network, 1).await;
    network.stop_signer(1).await;
    as_upstream(&database).await;
    QuorumKind::Upstream.store(&config).unwrap();
    let before = std::fs::read(&database).unwrap();
    network.start_signer(1).await;
    sign(&network, 3).await;
    network.stop_signer(1).await;

    // As after a crash, upstream's program lacks these three, and issues two others.
    std::fs::write(&database, before).unwrap();
    let issue = "INSERT INTO issued_ticketbook
        SELECT 100 + value, dkg_epoch_id, blinded_partial_credential, joined_private_commitments, expiration_date,
            ticketbook_type_repr, randomblob(32), value FROM issued_ticketbook, json_each('[1, 2]');
        UPDATE issued_ticketbooks_count SET count = count + 2 WHERE issuance_date > '2020-01-01'";
    execute(&database, issue).await;
    let mut running = open(&database).await;
    sqlx::query(INDICES).fetch_all(&mut running).await.unwrap();
    assert!(QuorumKind::export(&config).await.unwrap_err().to_string().contains("another program has it open"));
    running.close().await.unwrap();

    assert_eq!(QuorumKind::export(&config).await.unwrap(), (3, 0));
    let counts = "SELECT count FROM issued_ticketbooks_count ORDER BY issuance_date";
    assert_eq!(numbers(&database, INDICES).await, [0, 1, 2, 3, 4, 5]);
    assert_eq!(numbers(&database, counts).await, [1, 6]);

    network.start_signer(1).await;
    sign(&network, 1).await;
    let expiration = network.today().default_expiration().unwrap();
    assert_eq!(network.committed(1, expiration).await.deposits.len(), 7);
    let count = network.get_with_token(1, &format!("v1/ecash/issued-ticketbooks-for-count/{expiration}")).await;
    assert_eq!(count.json::<serde_json::Value>().await.unwrap()["total"], 7);
    network.stop_signer(1).await;
    assert_eq!(numbers(&database, INDICES).await, [0, 1, 2, 3, 4, 5, 6]);
    assert_eq!(numbers(&database, counts).await, [1, 7]);
}

#[tokio::test]
async fn only_a_named_proxy_can_use_its_reserve_of_old_deposits_and_only_once() {
    const PROXY: &str = "198.51.100.7";
    let (mut network, user) = (DealtQuorum::start(1).await, SecretKeyUser::random(&mut OsRng));
    sign(&network, 1).await;
    let used = network.request(&user, TYPE).await;
    let (reserve, _untouched) = (network.request(&user, TYPE).await, network.deposit().await);
    network.stop_signer(1).await;
    let (database, config) = (network.database(1), config(&network.folders[0], 1));
    as_upstream(&database).await;
    execute(&database, "INSERT INTO used_deposit VALUES (1)").await;
    QuorumKind::Upstream.store(&config).unwrap();
    std::fs::write(Options::file(&config), format!("[priority]\naddresses = ['{PROXY}']\n")).unwrap();
    network.start_signer(1).await;

    let url = format!("{}v1/ecash/blind-sign", network.api(1).base());
    let ask = async |body: &BlindSignRequestBody, from: &str| {
        let request = reqwest::Client::new().post(&url).header("x-forwarded-for", from).json(body);
        request.send().await.unwrap().text().await.unwrap()
    };
    assert!(ask(&reserve.body, "203.0.113.1").await.contains("older than the records"));
    assert!(ask(&reserve.body, PROXY).await.contains("blinded_signature"));
    assert!(ask(&used.body, PROXY).await.contains("make a new deposit"));
    assert!(ask(&another(&reserve, network.today()), PROXY).await.contains("belongs to another request"));
    network.stop_signer(1).await;
    assert_eq!(numbers(&database, "SELECT deposit_id FROM used_deposit ORDER BY 1").await, [0, 1, 2]);
}
