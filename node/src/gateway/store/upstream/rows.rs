//! Reads what is still of use in upstream's `clients.sqlite` (6.1), from a copy.

use std::net::IpAddr;
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bincode::Options as _;
use futures::TryStreamExt as _;
use nym_api_requests::payouts::PAYABLE_DAYS;
use nym_api_requests::quorum::key_of_base58;
use nym_ecash::SerialNumber;
use sqlx::sqlite::{SqliteConnectOptions, SqliteRow};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, Row, SqliteConnection};

use crate::gateway::clients::{ABSENCE, MOST_BYTES_IN_ALL, MOST_CLIENTS, RETENTION, SECONDS_PER_DAY};
use crate::vpn::registry::{MOST_PEERS, Place};

/// Bytes, and the last day since the start of 1970 on which they count.
pub(super) type Balance = (i64, u64);

/// `b` is `available_bandwidth`, and `$1` the time.
const BALANCE: &str = "COALESCE(b.available, 0) AS available, COALESCE(unixepoch(b.expiration), 0) / 86400 AS last_day";
const HAS_BALANCE: &str = "COALESCE(b.available > 0 AND unixepoch(b.expiration) / 86400 >= $1 / 86400, 0)";

#[derive(Default)]
pub(super) struct Rows {
    pub(super) clients: Vec<Client>,
    pub(super) messages: Vec<Message>,
    pub(super) peers: Vec<Peer>,
    pub(super) tickets: Vec<Ticket>,
    /// Rows that cannot be understood.
    pub(super) unreadable: usize,
}

pub(super) struct Client {
    pub(super) identity: [u8; 32],
    pub(super) key: [u8; 32],
    pub(super) authenticated: Option<u64>,
    pub(super) balance: Balance,
}

pub(super) struct Message {
    pub(super) client: [u8; 32],
    pub(super) expires: u64,
    pub(super) content: Vec<u8>,
}

pub(super) struct Peer {
    pub(super) key: [u8; 32],
    pub(super) psk: Option<[u8; 32]>,
    pub(super) is_exit: bool,
    pub(super) place: Option<Place>,
    pub(super) balance: Balance,
}

pub(super) struct Ticket {
    pub(super) serial: SerialNumber,
    pub(super) received_at: i64,
    /// The payer's key, and whether that is a VPN peer.
    pub(super) payer: Option<([u8; 32], bool)>,
    /// Upstream drops it once the signers have verified it.
    pub(super) payment: Option<Vec<u8>>,
    pub(super) is_redeemed: bool,
}

impl Rows {
    /// `now` is in Unix seconds. Where there are more than the gateway holds, those with a balance and the newest come first.
    pub(super) async fn read(copy: &Path, now: u64) -> sqlx::Result<Self> {
        // The sorts are limited to what a gateway holds, and the system may have no folder for temporary files.
        let mut database = SqliteConnectOptions::new().filename(copy).pragma("temp_store", "MEMORY").connect().await?;
        let (mut rows, mut room) = (Self::default(), MOST_BYTES_IN_ALL);
        let clients = format!(
            "SELECT k.client_address_bs58, k.derived_aes256_gcm_siv_key, unixepoch(k.last_used_authentication), {BALANCE}
             FROM shared_keys k LEFT JOIN available_bandwidth b USING (client_id)
             WHERE k.derived_aes256_gcm_siv_key IS NOT NULL
                AND ({HAS_BALANCE} OR COALESCE(unixepoch(k.last_used_authentication), $1) + {ABSENCE} >= $1)
             ORDER BY {HAS_BALANCE} DESC, k.client_id DESC LIMIT {}",
            // New clients need room, too.
            MOST_CLIENTS / 4 * 3
        );
        rows.clients = select(&mut database, &clients, now, &mut rows.unreadable, |row| {
            let (identity, key) =
                (key_of_base58(row.try_get(0).ok()?)?, row.try_get::<&[u8], _>(1).ok()?.try_into().ok()?);
            Some(Client { identity, key, authenticated: row.try_get(2).ok()?, balance: balance(row)? })
        })
        .await?;
        let messages = format!(
            "SELECT client_address_bs58, unixepoch(timestamp) + {0} AS expires, content FROM message_store
             WHERE expires > $1 AND client_address_bs58 IN (SELECT client_address_bs58 FROM shared_keys) ORDER BY id",
            RETENTION.as_secs()
        );
        rows.messages = select(&mut database, &messages, now, &mut rows.unreadable, |row| {
            let content: Vec<u8> = row.try_get(2).ok()?;
            room = room.checked_sub(content.len())?;
            Some(Message { client: key_of_base58(row.try_get(0).ok()?)?, expires: row.try_get(1).ok()?, content })
        })
        .await?;
        let peers = format!(
            "SELECT p.*, c.client_type, {BALANCE}
             FROM wireguard_peer p JOIN clients c ON c.id = p.client_id JOIN available_bandwidth b USING (client_id)
             ORDER BY {HAS_BALANCE} DESC, p.client_id DESC LIMIT {MOST_PEERS}"
        );
        rows.peers = select(&mut database, &peers, now, &mut rows.unreadable, |row| {
            Some(Peer {
                key: wireguard_key(row.try_get("public_key").ok()?)?,
                psk: row.try_get("psk").ok().flatten().and_then(wireguard_key),
                is_exit: row.try_get::<&str, _>("client_type").ok()? == "exit_wireguard",
                place: row.try_get("allowed_ips").ok().and_then(place),
                balance: balance(row)?,
            })
        })
        .await?;
        let tickets = format!(
            "SELECT d.serial_number, unixepoch(r.received_at) AS received, d.data, k.client_address_bs58, p.public_key,
                COALESCE(v.proposal_id IS NOT NULL AND NOT COALESCE(q.rejected, 0), 0)
             FROM received_ticket r JOIN ticket_data d ON d.ticket_id = r.id
             LEFT JOIN verified_tickets v ON v.ticket_id = r.id LEFT JOIN redemption_proposals q ON q.proposal_id = v.proposal_id
             LEFT JOIN shared_keys k ON k.client_id = r.client_id LEFT JOIN wireguard_peer p ON p.client_id = r.client_id
             WHERE NOT COALESCE(r.rejected, 0) AND received / 86400 + {PAYABLE_DAYS} >= $1 / 86400 ORDER BY r.id"
        );
        rows.tickets = select(&mut database, &tickets, now, &mut rows.unreadable, |row| {
            let client = row.try_get(3).ok().flatten().and_then(key_of_base58).map(|key| (key, false));
            let peer = row.try_get(4).ok().flatten().and_then(wireguard_key).map(|key| (key, true));
            Some(Ticket {
                serial: row.try_get::<&[u8], _>(0).ok()?.try_into().ok()?,
                received_at: row.try_get(1).ok()?,
                payer: client.or(peer),
                payment: row.try_get(2).ok()?,
                is_redeemed: row.try_get(5).ok()?,
            })
        })
        .await?;
        database.close().await?;
        Ok(rows)
    }
}

/// The bytes of a balance that count at `now`.
pub(super) fn valid((bytes, last_day): Balance, now: u64) -> i64 {
    if last_day >= now / SECONDS_PER_DAY { bytes } else { 0 }
}

async fn select<T>(
    database: &mut SqliteConnection,
    query: &str,
    now: u64,
    unreadable: &mut usize,
    mut parse: impl FnMut(&SqliteRow) -> Option<T>,
) -> sqlx::Result<Vec<T>> {
    let (mut rows, mut parsed) =
        (sqlx::query(AssertSqlSafe(query)).bind(now.cast_signed()).fetch(database), Vec::new());
    while let Some(row) = rows.try_next().await? {
        match parse(&row) {
            Some(value) => parsed.push(value),
            None => *unreadable += 1,
        }
    }
    Ok(parsed)
}

fn balance(row: &SqliteRow) -> Option<Balance> {
    Some((row.try_get("available").ok()?, row.try_get("last_day").ok()?))
}

/// In base64 or hex.
fn wireguard_key(text: &str) -> Option<[u8; 32]> {
    hex::decode(text).ok().or_else(|| BASE64_STANDARD.decode(text).ok())?.try_into().ok()
}

/// From a list of addresses with their prefix lengths, in bincode.
fn place(allowed_ips: &[u8]) -> Option<Place> {
    let addresses: Vec<(IpAddr, u8)> = bincode::options().with_limit(1024).deserialize(allowed_ips).ok()?;
    addresses.into_iter().find_map(|(address, _)| match address {
        IpAddr::V4(address) => Some(Place::of(address)),
        IpAddr::V6(_) => None,
    })
}
