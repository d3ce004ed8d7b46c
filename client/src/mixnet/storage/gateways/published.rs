//! The published client's database of registrations (`docs/protocol/clients-and-exit.md` 2.3).

use std::io::{ErrorKind, Read};
use std::path::Path;

use nym_client_core::gateways::{
    GatewayDetails, GatewayRegistration, GatewayType, RawCustomGatewayDetails, RawGatewayPublishedData,
    RawRemoteGatewayDetails, gateway_named,
};
use nym_files::{FileError, failed};
use sqlx::sqlite::{SqliteConnectOptions, SqliteRow};
use sqlx::{ConnectOptions, Connection, Row};
use time::OffsetDateTime;

use crate::mixnet::NodeIdentity;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

pub(super) const USUAL_NAME: &str = "gateways_registrations.sqlite";

/// The active one first, then the latest. Where a gateway is, the client learns anew: so releases that kept less of it are read, too.
const ALL: &str = "
SELECT gateway_id_bs58, gateway_type, unixepoch(registration_timestamp) AS registered,
    derived_aes256_gcm_siv_key, gateway_listener, data, gateway_id_bs58 IS active_gateway_id_bs58 AS is_active
FROM registered_gateway
    LEFT JOIN remote_gateway_details USING (gateway_id_bs58)
    LEFT JOIN custom_gateway_details USING (gateway_id_bs58)
    LEFT JOIN active_gateway
WHERE gateway_type = 'custom' OR derived_aes256_gcm_siv_key IS NOT NULL
ORDER BY is_active DESC, registered DESC";

/// A file that cannot be read is an error: the client would else get another address.
pub(super) fn is_database(file: &Path) -> std::result::Result<bool, FileError> {
    let mut start = [0; 16];
    match std::fs::File::open(file).and_then(|mut file| file.read_exact(&mut start)) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::UnexpectedEof) => Ok(false),
        read => read.map(|()| &start == b"SQLite format 3\0").map_err(failed("read", file)),
    }
}

/// The active gateway, and all.
pub(super) async fn registrations(database: &Path) -> Result<(Option<NodeIdentity>, Vec<GatewayRegistration>)> {
    let mut connection = SqliteConnectOptions::new().filename(database).read_only(true).connect().await?;
    let rows = sqlx::query(ALL).fetch_all(&mut connection).await?;
    connection.close().await?;
    let active = match rows.first() {
        Some(row) if row.try_get("is_active")? => Some(gateway_named(row.try_get("gateway_id_bs58")?)?),
        _ => None,
    };
    Ok((active, rows.iter().map(registration).collect::<Result<_>>()?))
}

fn registration(row: &SqliteRow) -> Result<GatewayRegistration> {
    let gateway_id_bs58 = row.try_get("gateway_id_bs58")?;
    let details = match row.try_get::<&str, _>("gateway_type")?.parse()? {
        GatewayType::Custom => {
            GatewayDetails::Custom(RawCustomGatewayDetails { gateway_id_bs58, data: row.try_get("data")? }.try_into()?)
        }
        GatewayType::Remote => {
            let published_data = RawGatewayPublishedData {
                gateway_listener: row.try_get("gateway_listener")?,
                fallback_listener: None,
                expiration_timestamp: OffsetDateTime::UNIX_EPOCH,
            };
            let derived_aes256_gcm_siv_key = row.try_get("derived_aes256_gcm_siv_key")?;
            let raw = RawRemoteGatewayDetails { gateway_id_bs58, derived_aes256_gcm_siv_key, published_data };
            GatewayDetails::Remote(raw.try_into()?)
        }
    };
    let registered: Option<i64> = row.try_get("registered")?;
    Ok(GatewayRegistration {
        details,
        registration_timestamp: OffsetDateTime::from_unix_timestamp(registered.unwrap_or(0))?,
    })
}
