//! A program that comes from the published SDK with its files and its own stores. `tests/interop` has files that it really wrote.

use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use futures::StreamExt;
use mixnet_rig::{TestMixnet, quiet};
use nym_sdk::mixnet::reply_storage::{ReceivedReplySurbs, ReceivedReplySurbsMap, SentReplyKeys};
use nym_sdk::mixnet::{
    AnonymousSenderTag, CombinedReplyStorage, EphemeralCredentialStorage, GatewayRegistration, GatewaysDetails,
    GatewaysDetailsStore, InMemEphemeralKeys, MixnetClientStorage, MixnetMessageSender, ReplyStorageBackend,
    StoragePaths,
};
use nym_sphinx::anonymous_replies::{ReplySurb, ReplySurbWithKeyRotation, SurbEncryptionKey};
use nym_sphinx::params::SphinxKeyRotation;
use parking_lot::Mutex;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection};
use time::OffsetDateTime;

use crate::in_time;

/// The columns that are read, with a second gateway that was registered later and is not active.
async fn write_published(file: &Path, active: &GatewayRegistration, other: &str) {
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(file).create_if_missing(true);
    let mut database = options.journal_mode(sqlx::sqlite::SqliteJournalMode::Wal).connect().await.unwrap();
    let id = active.gateway_id();
    let key =
        String::from_iter(active.details.shared_key().unwrap().as_bytes().iter().map(|byte| format!("{byte:02x}")));
    let rows = format!(
        "CREATE TABLE active_gateway AS SELECT 0 AS id, '{id}' AS active_gateway_id_bs58;
         CREATE TABLE registered_gateway (gateway_id_bs58, registration_timestamp, gateway_type);
         INSERT INTO registered_gateway VALUES
             ('{id}', '2026-01-01T00:00:00.5Z', 'remote'), ('{other}', '2026-02-01T00:00:00Z', 'custom');
         CREATE TABLE remote_gateway_details AS
             SELECT '{id}' AS gateway_id_bs58, x'{key}' AS derived_aes256_gcm_siv_key, 'ws://old.example' AS gateway_listener;
         CREATE TABLE custom_gateway_details AS SELECT '{other}' AS gateway_id_bs58, x'07' AS data;"
    );
    sqlx::raw_sql(AssertSqlSafe(rows)).execute(&mut database).await.unwrap();
    database.close().await.unwrap();
}

#[tokio::test]
async fn registrations_are_read_from_the_published_database_which_stays_as_it_is() {
    let (network, folder) = (in_time(TestMixnet::start(2)).await, tempfile::tempdir().unwrap());
    let usual = StoragePaths::new_from_dir(folder.path()).unwrap();
    let run = async |paths: &StoragePaths| {
        let storage = paths.initialise_default_persistent_storage().await.unwrap();
        let client = in_time(network.connect(quiet().set_storage(storage))).await.unwrap();
        let address = *client.nym_address();
        client.disconnect().await;
        address
    };
    let stored = async |paths: &StoragePaths| {
        let store = paths.on_disk_gateway_details_storage().await.unwrap();
        (store.active_gateway().await.unwrap().registration.unwrap(), store.all_gateways().await.unwrap().len())
    };
    let address = run(&usual).await;
    let (registration, _) = stored(&usual).await;
    let database = folder.path().join("gateways_registrations.sqlite");
    write_published(&database, &registration, &address.identity().to_string()).await;
    let before = std::fs::read(&database).unwrap();

    let named = StoragePaths { gateway_registrations: database.clone(), ..usual.clone() };
    for paths in [&usual, &named] {
        let _ = std::fs::remove_file(&usual.gateway_registrations);
        // Before the run: within the second of its last visit a client registers anew.
        let (kept, all) = stored(paths).await;
        assert_eq!((run(paths).await, all, kept.registration_timestamp.unix_timestamp()), (address, 2, 1_767_225_600));
        assert_eq!(
            kept.details.shared_key().unwrap().as_bytes(),
            registration.details.shared_key().unwrap().as_bytes()
        );
    }
    assert!(std::fs::read(&database).unwrap() == before);

    // A new address in silence would be worse than an error.
    for broken in [&before[..200], &before[1..], &[]] {
        std::fs::write(&database, broken).unwrap();
        let refusal = usual.initialise_default_persistent_storage().await.unwrap_err().to_string();
        assert!(refusal.contains("gateways_registrations.sqlite cannot be read"), "{refusal}");
    }
    std::fs::remove_file(&database).unwrap();
    assert_eq!(stored(&named).await.1, 2, "it may go once it is read");
}

/// Reply blocks and keys as rows of bytes.
#[derive(Clone, Default)]
struct Rows(Arc<Mutex<(Vec<Key>, Vec<Sender>)>>);

type Key = Vec<u8>;
type Sender = (AnonymousSenderTag, OffsetDateTime, Vec<(SphinxKeyRotation, Vec<u8>)>);

#[async_trait]
impl ReplyStorageBackend for Rows {
    type StorageError = std::io::Error;

    async fn flush_surb_storage(&mut self, all: &CombinedReplyStorage) -> std::io::Result<()> {
        let keys = all.key_storage_ref().as_raw_iter().map(|key| key.to_bytes()).collect();
        let senders = all.surbs_storage_ref().as_raw_iter_mut().map(|mut sender| {
            let (tag, time) = (*sender.key(), sender.surbs_last_received_at());
            let blocks = std::iter::from_fn(|| sender.get_reply_surb().0).map(ReplySurbWithKeyRotation::from);
            (tag, time, blocks.map(|block| (block.key_rotation(), block.inner_reply_surb().to_bytes())).collect())
        });
        *self.0.lock() = (keys, senders.collect());
        Ok(())
    }

    async fn init_fresh(&mut self, _: &CombinedReplyStorage) -> std::io::Result<()> {
        panic!("the published client never calls this")
    }

    async fn load_surb_storage(&self, _: OffsetDateTime) -> std::io::Result<CombinedReplyStorage> {
        let ((rows, senders), keys) = (self.0.lock().clone(), SentReplyKeys::new());
        keys.insert_multiple(rows.iter().map(|row| SurbEncryptionKey::try_from_bytes(row).unwrap()).collect());
        let senders = senders.into_iter().map(|(tag, time, rows)| {
            let blocks =
                rows.iter().map(|(rotation, row)| ReplySurb::from_bytes(row).unwrap().with_key_rotation(*rotation));
            (tag, ReceivedReplySurbs::new_retrieved(blocks.collect(), time))
        });
        Ok(CombinedReplyStorage::load(keys, ReceivedReplySurbsMap::from_raw(10, 200, senders.collect())))
    }
}

#[derive(Clone, Default)]
struct Stores(InMemEphemeralKeys, Rows, EphemeralCredentialStorage, GatewaysDetails);

impl MixnetClientStorage for Stores {
    type KeyStore = InMemEphemeralKeys;
    type ReplyStore = Rows;
    type CredentialStore = EphemeralCredentialStorage;
    type GatewaysDetailsStore = GatewaysDetails;

    fn into_runtime_stores(self) -> (Rows, EphemeralCredentialStorage, GatewaysDetails) {
        (self.1, self.2, self.3)
    }

    fn key_store(&self) -> &InMemEphemeralKeys {
        &self.0
    }

    fn reply_store(&self) -> &Rows {
        &self.1
    }

    fn credential_store(&self) -> &EphemeralCredentialStorage {
        &self.2
    }

    fn gateway_details_store(&self) -> &GatewaysDetails {
        &self.3
    }
}

#[tokio::test]
async fn a_store_that_takes_reply_blocks_apart_lets_a_question_be_answered_after_restarts() {
    let (network, stores) = (in_time(TestMixnet::start(1)).await, [Stores::default(), Stores::default()]);
    let start = async |who: usize| in_time(network.connect(quiet().set_storage(stores[who].clone()))).await.unwrap();
    let (alice, mut bob) = (start(0).await, start(1).await);
    alice.send_plain_message(*bob.nym_address(), "take your time").await.unwrap();
    let tag = in_time(bob.next()).await.unwrap().sender_tag.unwrap();
    tokio::join!(alice.disconnect(), bob.disconnect());
    assert_eq!((stores[0].1.0.lock().0.len(), stores[1].1.0.lock().1[0].2.len()), (10, 10));

    let (mut alice, bob) = (start(0).await, start(1).await);
    assert!(stores[1].1.0.lock().1.is_empty(), "after a crash the same reply blocks would be used again");
    bob.send_reply(tag, "at last").await.unwrap();
    assert_eq!(in_time(alice.next()).await.unwrap().message, b"at last");
}
