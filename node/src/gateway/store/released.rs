//! The client database of a localnet gateway of 96829f30. `clients.txt` lists its rows.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::fs;
use std::os::unix::fs::FileExt;

use ed25519_dalek::SigningKey;
use flate2::read::GzDecoder;
use nym_ecash::CredentialSpendingData;
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;

use super::format::{FORMAT, VERSION, migrate};
use super::overlay::{Edit, Overlay};
use super::tickets::{StageV1, TICKETS_V1, TicketV1};
use super::*;
use crate::gateway::ledger::{Opinion, Receipt, Sale, SignerId, Stage};
use crate::mixing::next_hops::NextHops;
use crate::{Config, Mode, Vpn, vpn};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/96829f30");
/// A Unix time at which none of its messages had expired.
const RECORDED_AT: u64 = 1_798_414_600;

fn fixture() -> NamedTempFile {
    unpack(FIXTURES)
}

fn unpack(folder: &str) -> NamedTempFile {
    let mut file = NamedTempFile::new().unwrap();
    let compressed = fs::File::open(format!("{folder}/clients.redb.gz")).unwrap();
    std::io::copy(&mut GzDecoder::new(compressed), &mut file).unwrap();
    file
}

/// Loads the database as a gateway does, and compares what is then in memory.
async fn assert_whole(path: &Path) {
    let config = Config { vpn: Some(Vpn { is_free: true, ..Vpn::local() }), ..Config::local(Mode::EntryGateway) };
    let identity = crate::keys::ServiceKeys::derived(SigningKey::from_bytes(&[1; 32]));
    let ports = vpn::Ports::open(&config, &identity, Arc::new(NextHops::new(true))).await.unwrap().unwrap();
    let earned = earnings(path).unwrap();
    assert_eq!((earned.taken, earned.waiting, earned.unconfirmed, earned.paid), (4, 3, 0, 1));
    let database = open(path).unwrap();
    migrate(&database).unwrap();
    let memory = Memory::read(&database, Some(ports.peers.clone()), RECORDED_AT).unwrap();

    let (mut lines, mut messages) = (Vec::new(), Vec::new());
    for item in items(&database) {
        match item {
            Item::Client(client) => {
                let Record { key, authenticated, bandwidth } = memory.clients.record(client).unwrap();
                let (client, key, (bytes, day)) =
                    (hex::encode(client), hex::encode(key), <(i64, u64)>::from(bandwidth));
                lines.push(format!(
                    "client {client} key {key} authenticated {authenticated} bytes {bytes} until day {day}"
                ));
            }
            Item::Keys => {}
            Item::Peer(key) => {
                let (psk, proven, exit, address, bytes, absence) = ports.peers.record(&key).unwrap();
                lines.push(format!("peer {} psk {}", hex::encode(key), hex::encode(psk.unwrap())));
                lines.push(format!("  proven {proven} exit {exit} address {address} bytes {bytes} absence {absence}"));
            }
            Item::Message(id) => {
                let (_, content) = memory.clients.message_to_store(id, Instant::now()).unwrap();
                messages.push([id.client.as_slice(), &content].concat());
            }
        }
    }
    lines.push(format!("messages {} sha256 {}", messages.len(), hex::encode(Sha256::digest(messages.concat()))));
    let recorded = fs::read_to_string(format!("{FIXTURES}/clients.txt")).unwrap();
    let (tickets, others): (Vec<_>, Vec<_>) = recorded
        .lines()
        .partition(|line| ["ticket", "  bytes", "  accepted"].iter().any(|start| line.starts_with(start)));
    assert_eq!(lines, others);
    assert_eq!(memory.ledger.lock().earnings(), earned);
    tickets.chunks(3).for_each(|recorded| assert_ticket(&memory, &database, recorded));
}

/// Compares a ticket with its three lines in `clients.txt`.
fn assert_ticket(memory: &Memory, database: &Database, recorded: &[&str]) {
    let serial: SerialNumber = hex::decode(recorded[0].split(' ').nth(1).unwrap()).unwrap().try_into().unwrap();
    let ticket = memory.ledger.lock().ticket(&serial).unwrap().clone();
    let Some(waiting) = ticket.waiting() else {
        return assert!(ticket.stage == Stage::Paid && recorded[1].contains(&format!("spent {} Paid", ticket.spent)));
    };
    let Sale { client, is_peer, bytes, epoch } = waiting.sale.unwrap();
    let payments = database.begin_read().unwrap().open_table(PAYMENTS).unwrap();
    let payment = payments.get(&serial).unwrap().unwrap().value().to_vec();
    assert!(recorded[0].ends_with(&format!(
        "of {} payment {}",
        hex::encode(client),
        hex::encode(Sha256::digest(&payment))
    )));
    assert_eq!(recorded[1], format!("  bytes {bytes} epoch {epoch} spent {} Confirmed vpn {is_peer}", ticket.spent));
    let accepted = recorded[2].split('"').skip(1).step_by(2).map(|signer| (SignerId::of(signer), Opinion::Accepted));
    assert_eq!(waiting.opinions, accepted.collect::<Vec<_>>());
    let pay_info = CredentialSpendingData::from_bytes(&payment).unwrap().pay_info;
    assert_eq!(ticket.receipt, Some(Receipt::new(&client, is_peer, &pay_info)));
}

fn items(database: &Database) -> Vec<Item> {
    let (read, mut items) = (database.begin_read().unwrap(), Vec::new());
    items.extend(read.open_table(CLIENTS).unwrap().iter().unwrap().map(|row| Item::Client(*row.unwrap().0.value())));
    items.extend(read.open_table(PEERS).unwrap().iter().unwrap().map(|row| Item::Peer(*row.unwrap().0.value())));
    for row in read.open_table(MESSAGES).unwrap().iter().unwrap() {
        let (number, message) = row.unwrap();
        items.push(Item::Message(MessageId { client: *message.value().0, number: number.value() }));
    }
    items
}

#[tokio::test]
async fn tickets_bandwidth_peers_and_messages_are_read() {
    let file = fixture();
    assert_whole(file.path()).await;
    let database = open(file.path()).unwrap();
    let read = database.begin_read().unwrap();
    assert_eq!(read.open_table(FORMAT).unwrap().get(()).unwrap().unwrap().value(), VERSION);
    assert!(read.open_table(TICKETS_V1).is_err());
}

/// These fields have defaults, so the database would still load if they were no longer read.
#[test]
fn a_database_of_f17ea1db_keeps_the_owner_and_the_key_that_its_tickets_name() {
    let file = unpack("tests/released/f17ea1db");
    let database = open(file.path()).unwrap();
    migrate(&database).unwrap();
    let memory = Memory::read(&database, None, RECORDED_AT).unwrap();
    let mut ledger = memory.ledger.lock();
    assert_eq!(ledger.owner().unwrap(), "n1c7fu9tsrwr385d7nna3n9p5fd9ka66y5s8l0rv");
    let former = SigningKey::from_bytes(&ledger.note_key([1; 32]).unwrap()).verifying_key();
    assert_eq!(bs58::encode(former).into_string(), "122zxQYP3QAdmo48Vn2RPLcbk3YTNWREqGMbHUsEemCX");
}

#[test]
fn a_requested_payout_keeps_its_commitment_and_unconfirmed_tickets_wait_again() {
    let file = fixture();
    let database = open(file.path()).unwrap();
    let before = database.begin_read().unwrap().open_table(TICKETS_V1).unwrap();
    let rows: Vec<_> = before.iter().unwrap().map(Result::unwrap).collect();
    // The second time, a rollback has brought the old table back.
    for _ in 0..2 {
        let transaction = database.begin_write().unwrap();
        for ((serial, row), stage) in
            rows.iter().zip([StageV1::Asked(9), StageV1::Void, StageV1::Taken, StageV1::Asked(9)])
        {
            let mut ticket: TicketV1 = bincode::deserialize(row.value()).unwrap();
            ticket.stage = stage;
            let row = bincode::serialize(&ticket).unwrap();
            transaction.open_table(TICKETS_V1).unwrap().insert(serial.value(), row.as_slice()).unwrap();
        }
        transaction.commit().unwrap();
        migrate(&database).unwrap();
        let ledger = tickets::read(&database.begin_read().unwrap()).unwrap();
        let (batch, earned) = (ledger.batch().unwrap(), ledger.earnings());
        assert_eq!((batch.formed_at, batch.serials.to_vec()), (9, vec![*rows[0].0.value(), *rows[3].0.value()]));
        assert_eq!((earned.taken, earned.waiting, earned.unconfirmed), (4, 4, 2));
    }
}

#[tokio::test]
async fn a_migration_that_is_killed_after_any_write_loses_nothing() {
    let file = fixture();
    let overlay = Overlay::open(file.path()).unwrap();
    let edits = overlay.edits.clone();
    migrate(&Database::builder().create_with_backend(overlay).unwrap()).unwrap();
    let edits = std::mem::take(&mut *edits.lock());
    assert!(edits.len() > 2);
    for edit in edits {
        match edit {
            Edit::Write { at, data } => file.as_file().write_all_at(&data, at).unwrap(),
            Edit::SetLen(len) => file.as_file().set_len(len).unwrap(),
        }
        let killed = NamedTempFile::new().unwrap();
        fs::copy(&file, &killed).unwrap();
        assert_whole(killed.path()).await;
    }
}

#[test]
fn a_newer_database_is_refused_unchanged_even_after_a_crash() {
    let (closed, crashed) = (fixture(), NamedTempFile::new().unwrap());
    let database = open(closed.path()).unwrap();
    let transaction = database.begin_write().unwrap();
    transaction.open_table(FORMAT).unwrap().insert((), VERSION + 1).unwrap();
    transaction.commit().unwrap();
    fs::copy(&closed, &crashed).unwrap();
    drop(database);
    assert!(matches!(redb::ReadOnlyDatabase::open(&crashed), Err(DatabaseError::RepairAborted)));
    for file in [closed, crashed] {
        let before = fs::read(&file).unwrap();
        let error = Store::open(file.path(), None).unwrap_err().to_string();
        assert!(error.contains(&format!("it has format version {}", VERSION + 1)), "{error}");
        assert!(fs::read(&file).unwrap() == before);
    }
}

#[test]
fn an_empty_file_is_initialised_and_a_foreign_or_open_one_refused() {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, [7; 5000]).unwrap();
    assert!(Store::open(file.path(), None).is_err());
    assert_eq!(fs::read(&file).unwrap(), [7; 5000]);
    fs::write(&file, []).unwrap();
    let _open = Store::open(file.path(), None).unwrap();
    assert!(Store::open(file.path(), None).unwrap_err().to_string().contains("another node uses it"));
}

#[test]
fn on_a_full_disk_a_database_is_read_unless_it_needs_migrating() {
    let file = fixture();
    let load = || Memory::load(file.path(), Err(redb::Error::Io(std::io::ErrorKind::StorageFull.into())), None);
    assert!(load().is_err());
    let expected = Memory::load(file.path(), open_current(file.path()), None).unwrap().1.ledger.lock().earnings();
    let (database, memory) = load().unwrap();
    assert!(database.is_none() && memory.ledger.lock().earnings() == expected);
}
