//! The bonds of providers, and the payout requests that this signer has paid for (`docs/protocol/nym-api.md` §7.5).

use nym_api_requests::payouts::{LARGE_BATCH, SMALL_BATCHES_PER_DAY};
use sqlx::{AssertSqlSafe, SqliteConnection};

use super::deposits::signed;
use super::{Result, Storage};

const DAY: i64 = 86_400;
/// Requests in a day for all providers that this signer has never seen bonded. Their identities cost nothing.
const MAX_WITHOUT_BOND: i64 = 100;
/// Seconds for which a request with an unknown outcome is sent again without counting again.
const RETRY_WITHIN: i64 = 3600;
/// Seconds between two such attempts.
const RETRY_AFTER: i64 = 30;

/// What this signer has seen of an identity's bond.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bond {
    Unknown,
    Current,
    /// In Unix seconds.
    Ended(i64),
}

impl Storage {
    /// Notes that exactly these identities are bonded at a time.
    pub(crate) async fn note_bonds(&self, identities: Vec<[u8; 32]>, now: i64) -> Result<()> {
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    let end = sqlx::query("UPDATE bond SET ended_at = ? WHERE ended_at IS NULL");
                    end.bind(now).execute(&mut *connection).await?;
                    for identity in identities {
                        let keep = sqlx::query("INSERT OR REPLACE INTO bond VALUES (?, NULL)");
                        keep.bind(identity.to_vec()).execute(&mut *connection).await?;
                    }
                    Ok(())
                })
            })
            .await
    }

    pub(crate) async fn bond(&self, identity: &[u8; 32]) -> Result<Bond> {
        let find = sqlx::query_scalar("SELECT ended_at FROM bond WHERE identity = ?").bind(&identity[..]);
        let ended_at: Option<Option<i64>> = find.fetch_optional(&self.pool).await?;
        Ok(ended_at.map_or(Bond::Unknown, |ended_at| ended_at.map_or(Bond::Current, Bond::Ended)))
    }

    /// Counts a request before it is sent, and returns its row. `None` if the provider may have no further one yet.
    pub(crate) async fn begin_request(&self, identity: [u8; 32], commitment: String, now: i64) -> Result<Option<i64>> {
        let bond = self.bond(&identity).await?;
        self.writer.write(move |connection| Box::pin(begin(connection, identity, bond, commitment, now))).await
    }

    /// Notes the proposal that a request has made. One without has cost no fee, and does not count.
    pub(crate) async fn end_request(&self, row: i64, proposal_id: Option<u64>) -> Result<()> {
        let note = match proposal_id {
            Some(id) => sqlx::query("UPDATE payout_request SET proposal_id = ? WHERE id = ?").bind(signed(id)),
            None => sqlx::query("DELETE FROM payout_request WHERE id = ?"),
        };
        self.writer.execute(note.bind(row)).await.map(drop)
    }
}

async fn begin(
    connection: &mut SqliteConnection,
    identity: [u8; 32],
    bond: Bond,
    commitment: String,
    now: i64,
) -> Result<Option<i64>> {
    let unfinished: Option<(i64, i64)> = sqlx::query_as(
        "SELECT id, last_sent_at FROM payout_request
         WHERE identity = ? AND first_sent_at > ? AND commitment = ? AND proposal_id IS NULL",
    )
    .bind(&identity[..])
    .bind(now - RETRY_WITHIN)
    .bind(&commitment)
    .fetch_optional(&mut *connection)
    .await?;
    if let Some((row, last_sent_at)) = unfinished {
        if now < last_sent_at + RETRY_AFTER {
            return Ok(None);
        }
        sqlx::query("UPDATE payout_request SET last_sent_at = ? WHERE id = ?")
            .bind(now)
            .bind(row)
            .execute(connection)
            .await?;
        return Ok(Some(row));
    }
    // One pledge can bond many identities in turn, so the proposals for an ended bond count beyond their day.
    let since = match bond {
        Bond::Ended(at) => at.min(now - DAY),
        Bond::Current | Bond::Unknown => now - DAY,
    };
    // A proposal that claims a large batch does not count.
    let counted = format!(
        "SELECT COUNT(*) FROM payout_request q WHERE (SELECT COUNT(*) FROM
            (SELECT 1 FROM verified_tickets t WHERE t.redemption = q.proposal_id LIMIT {LARGE_BATCH})) < {LARGE_BATCH}"
    );
    let has_room: bool = sqlx::query_scalar(AssertSqlSafe(format!(
        "SELECT ({counted} AND identity = ?1 AND first_sent_at > IIF(proposal_id IS NULL, ?4, ?2)) < {SMALL_BATCHES_PER_DAY}
            AND (?3 OR ({counted} AND has_bond = 0 AND first_sent_at > ?2) < {MAX_WITHOUT_BOND})"
    )))
    .bind(&identity[..])
    .bind(since)
    .bind(bond != Bond::Unknown)
    .bind(now - DAY)
    .fetch_one(&mut *connection)
    .await?;
    if !has_room {
        return Ok(None);
    }
    let inserted = sqlx::query("INSERT INTO payout_request VALUES (NULL, ?1, ?2, ?3, ?4, ?4, NULL)")
        .bind(&identity[..])
        .bind(bond != Bond::Unknown)
        .bind(commitment)
        .bind(now)
        .execute(connection)
        .await?;
    Ok(Some(inserted.last_insert_rowid()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use sqlx::Connection as _;
    use sqlx::sqlite::SqliteConnectOptions;

    use super::*;
    use crate::storage::migration::{SCHEMA, migrator};

    /// How many of so many different requests are taken at a time.
    async fn taken(storage: &Storage, identity: u8, requests: usize, now: i64) -> usize {
        let mut taken = 0;
        for number in 0..requests {
            taken +=
                storage.begin_request([identity; 32], format!("{now} {number}"), now).await.unwrap().iter().count();
        }
        taken
    }

    #[tokio::test]
    async fn requests_are_bounded_and_free_identities_take_none_from_a_bonded_one() {
        let folder = tempfile::tempdir().unwrap();
        let storage = Storage::open(&folder.path().join("db.sqlite")).await.unwrap();
        storage.note_bonds(vec![[200; 32], [201; 32]], DAY).await.unwrap();
        let mut without_bond = 0;
        for identity in 0..30 {
            without_bond += taken(&storage, identity, 5, DAY).await;
        }
        assert_eq!(without_bond, 100);
        assert_eq!(taken(&storage, 200, 5, DAY).await, 4);

        // The same request is sent again after a pause, and counts once.
        let again = async |now| storage.begin_request([200; 32], format!("{DAY} 0"), now).await.unwrap();
        assert_eq!(again(DAY + RETRY_AFTER - 1).await, None);
        storage.end_request(again(DAY + RETRY_AFTER).await.unwrap(), Some(7)).await.unwrap();
        assert_eq!(again(DAY + 2 * RETRY_AFTER).await, None);

        storage.note_bonds(vec![[200; 32]], 2 * DAY).await.unwrap();
        assert_eq!(storage.bond(&[201; 32]).await.unwrap(), Bond::Ended(2 * DAY));
        // Free refusals never count, unknown outcomes for a day, and proposals after the bond for good.
        let begin = async |day: i64| storage.begin_request([201; 32], "again".into(), day * DAY).await.unwrap();
        for _ in 0..5 {
            storage.end_request(begin(3).await.unwrap(), None).await.unwrap();
        }
        assert_eq!(taken(&storage, 201, 5, 3 * DAY).await, 4);
        for proposal in 10..14 {
            storage.end_request(begin(5).await.unwrap(), Some(proposal)).await.unwrap();
        }
        assert_eq!(begin(7).await, None);
        assert_eq!(taken(&storage, 200, 5, 7 * DAY).await, 4);
        storage.close().await;
    }

    #[tokio::test]
    async fn the_small_batches_of_schema_11_count_for_their_provider() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("db.sqlite");
        let options = SqliteConnectOptions::new().filename(&path).create_if_missing(true);
        let mut old = SqliteConnection::connect_with(&options).await.unwrap();
        migrator(&SCHEMA[..11]).run(&mut old).await.unwrap();
        let rows = "INSERT INTO provider (id, identity, last_spent) VALUES (9, zeroblob(32), '2026-11-24');
            INSERT INTO redemption VALUES (1, 'a', 5, 2), (2, 'b', 5, 2), (3, 'c', 5, 2), (4, 'd', 5, 1);
            INSERT INTO verified_tickets
                (serial_number, provider_id, spending_date, ticket_data, verified_at, coin_index_proof, redemption)
            SELECT CAST(account AS BLOB), 9, '2026-11-24', zeroblob(84), 0, 1, proposal_id FROM redemption";
        sqlx::query(rows).execute(&mut old).await.unwrap();
        old.close().await.unwrap();

        let storage = Storage::open(&path).await.unwrap();
        assert!(!storage.takes_small_batch([0; 32], 0).await.unwrap());
        assert!(storage.takes_small_batch([1; 32], 0).await.unwrap());
        assert_eq!(storage.promises(crate::storage::Promise::Kept, 0).await.unwrap(), [4]);
        storage.close().await;
    }

    #[tokio::test]
    async fn a_released_database_keeps_a_bond_and_counts_its_request() {
        const REQUESTED_AT: i64 = 1_799_525_418;
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("db.sqlite");
        let packed = std::fs::File::open("tests/released/f17ea1db/db.sqlite.gz").unwrap();
        std::io::copy(&mut flate2::read::GzDecoder::new(packed), &mut std::fs::File::create(&path).unwrap()).unwrap();
        let storage = Storage::open(&path).await.unwrap();
        let gateway = hex::decode("7cfeca5a141060a71b4db1cbeb743158297f3e0fcb6913d2c8b4b18ede714cae").unwrap();
        let gateway: [u8; 32] = gateway.try_into().unwrap();
        assert_eq!(storage.bond(&gateway).await.unwrap(), Bond::Current);
        for number in 1..=SMALL_BATCHES_PER_DAY {
            let row = storage.begin_request(gateway, number.to_string(), REQUESTED_AT).await.unwrap();
            assert_eq!(row.is_some(), number < SMALL_BATCHES_PER_DAY, "{number}");
        }
        storage.close().await;
    }
}
