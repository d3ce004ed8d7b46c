#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::path::PathBuf;

use nym_api_requests::quorum::key_of_base58;
use nym_ecash::TicketType;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection};

use super::super::{Memory, open};
use super::*;

/// 2026-12-28 01:00 UTC, soon after the rows were recorded.
const NOW: u64 = 1_798_419_600;
const FIRST: &str = "Cub7PT9HXNypzHifEMvxduJMMZzhbAanVyb6iwbrVrSD";
const FIRST_BYTES: i64 = 199_975_870;

struct Gateway {
    source: PathBuf,
    file: PathBuf,
    _folder: tempfile::TempDir,
}

impl Gateway {
    async fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (source, file) = (folder.path().join("clients.sqlite"), folder.path().join("clients.redb"));
        let gateway = Self { source, file, _folder: folder };
        gateway.upstream_does(include_str!("../../../../tests/upstream/1.31.0/clients.sql")).await;
        gateway
    }

    async fn upstream_does(&self, statements: &str) {
        let mut database =
            SqliteConnectOptions::new().filename(&self.source).create_if_missing(true).connect().await.unwrap();
        sqlx::raw_sql(AssertSqlSafe(statements)).execute(&mut database).await.unwrap();
        database.close().await.unwrap();
        // Two changes may fall into one tick of the file system's clock.
        let modified = std::time::UNIX_EPOCH + std::time::Duration::from_secs(rand::random::<u32>().into());
        std::fs::File::open(&self.source).unwrap().set_modified(modified).unwrap();
    }

    async fn import(&self, now: u64) -> Memory {
        let before = std::fs::read(&self.source).unwrap();
        Import::run(&self.source, &self.file, now).await.unwrap();
        assert!(std::fs::read(&self.source).unwrap() == before);
        Memory::read(&open(&self.file).unwrap(), None, now).unwrap()
    }

    fn messages(&self) -> usize {
        let database = open(&self.file).unwrap();
        database.begin_read().unwrap().open_table(MESSAGES).unwrap().iter().unwrap().count()
    }
}

fn bytes(memory: &Memory, client: &str) -> Option<i64> {
    memory.clients.record(key_of_base58(client).unwrap()).map(|record| <(i64, u64)>::from(record.bandwidth).0)
}

#[tokio::test]
async fn clients_keep_their_keys_bandwidth_and_messages_and_tickets_wait() {
    let gateway = Gateway::new().await;
    let memory = gateway.import(NOW).await;
    let first = memory.clients.record(key_of_base58(FIRST).unwrap()).unwrap();
    assert_eq!(hex::encode(first.key), "bf21f1710cce01b6678ac5cdedc6f53c93a5ec9766e6501683588cd065bb1370");
    assert_eq!(<(i64, u64)>::from(first.bandwidth), (FIRST_BYTES, NOW / SECONDS_PER_DAY + 6));
    assert_eq!(bytes(&memory, "BcaayRnwMoV876Jyujbku95gXGMmWivDHf8aoE6vUFCY"), Some(199_990_348));
    let earnings = memory.ledger.lock().earnings();
    assert_eq!((gateway.messages(), earnings.waiting, earnings.unconfirmed), (3, 3, 0));
}

#[tokio::test]
async fn what_is_too_old_stays_behind() {
    let gateway = Gateway::new().await;
    let memory = gateway.import(NOW + 31 * SECONDS_PER_DAY).await;
    assert_eq!((bytes(&memory, FIRST), gateway.messages(), memory.ledger.lock().earnings().taken), (None, 0, 0));
}

#[tokio::test]
async fn after_a_return_only_upstreams_changes_are_applied() {
    let gateway = Gateway::new().await;
    gateway.import(NOW).await;
    let database = open(&gateway.file).unwrap();
    let transaction = database.begin_write().unwrap();
    let spent = (FIRST_BYTES - 1000, NOW / SECONDS_PER_DAY + 6);
    transaction.open_table(BANDWIDTH).unwrap().insert(&key_of_base58(FIRST).unwrap(), spent).unwrap();
    transaction.open_table(MESSAGES).unwrap().retain(|_, _| false).unwrap();
    transaction.commit().unwrap();
    drop(database);

    gateway.upstream_does("UPDATE available_bandwidth SET available = available + 70 WHERE client_id = 1").await;
    let memory = gateway.import(NOW).await;
    assert_eq!((bytes(&memory, FIRST), gateway.messages()), (Some(FIRST_BYTES - 930), 0));
    assert_eq!(memory.ledger.lock().earnings().taken, 3);
}

#[tokio::test]
async fn peers_keep_their_addresses_and_an_unverified_ticket_its_payment() {
    let (gateway, payment) =
        (Gateway::new().await, mixnet_rig::vpn::Mint::default().pay(TicketType::V1WireguardExit, &[9; 32]));
    let serial = payment.payment.serial_numbers()[0];
    let (key, psk) = ("AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=", hex::encode([2; 32]));
    let statements = format!(
        "INSERT INTO clients VALUES (4, 'exit_wireguard');
         INSERT INTO wireguard_peer VALUES ('{key}', x'01000a01030720', 4, '{psk}');
         INSERT INTO available_bandwidth VALUES (4, 500, '2027-01-03T00:00:00Z');
         INSERT INTO received_ticket VALUES (4, 4, '2026-12-28T00:20:00Z', NULL), (5, 4, '2026-12-28T00:20:00Z', 1);
         INSERT INTO ticket_data VALUES (4, x'{}', x'{}'), (5, zeroblob(48), NULL);",
        hex::encode(serial),
        hex::encode(payment.to_bytes()),
    );
    gateway.upstream_does(&statements).await;
    let memory = gateway.import(NOW).await;
    let ledger = memory.ledger.lock();
    let sale = ledger.ticket(&serial).unwrap().waiting().unwrap().sale.unwrap();
    assert_eq!(
        (sale.client, sale.is_peer, ledger.earnings().unconfirmed, ledger.ticket(&[0; 48])),
        ([1; 32], true, 1, None)
    );
    let database = open(&gateway.file).unwrap();
    let read = database.begin_read().unwrap();
    let peer = read.open_table(PEERS).unwrap().get(&[1; 32]).unwrap().unwrap().value();
    assert_eq!(peer, (Some([2; 32]), false, true, 0x0307, 500, 0));
    assert_eq!(read.open_table(tickets::PAYMENTS).unwrap().get(&serial).unwrap().unwrap().value(), payment.to_bytes());
}

#[tokio::test]
async fn a_damaged_source_stops_the_start() {
    let gateway = Gateway::new().await;
    std::fs::write(&gateway.source, [7; 5000]).unwrap();
    let error = Import::run(&gateway.source, &gateway.file, NOW).await.unwrap_err().to_string();
    assert!(error.contains("clients.sqlite") && error.contains("move the file away"), "{error}");
}
