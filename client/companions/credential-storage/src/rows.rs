//! The models as rows of sqlx 0.8. Its derive macro would put that release's old SQLite into our lock file.

use sqlx_core_08::column::ColumnIndex;
use sqlx_core_08::decode::Decode;
use sqlx_core_08::error::Result;
use sqlx_core_08::from_row::FromRow;
use sqlx_core_08::row::Row;
use sqlx_core_08::types::Type;
use time::{Date, OffsetDateTime};

use crate::models::{
    BasicTicketbookInformation, EmergencyCredential, EmergencyCredentialContent, StoredIssuedTicketbook,
};

/// Implements `FromRow` for every database that can decode these types.
macro_rules! from_row {
    ($model:ty, [$($column:ty),+], |$row:ident| $value:expr) => {
        impl<'r, R: Row> FromRow<'r, R> for $model
        where
            &'r str: ColumnIndex<R>,
            $($column: Decode<'r, R::Database> + Type<R::Database>,)+
        {
            fn from_row($row: &'r R) -> Result<Self> {
                Ok($value)
            }
        }
    };
}

from_row!(BasicTicketbookInformation, [i64, u32, String, Date], |row| Self {
    id: row.try_get("id")?,
    expiration_date: row.try_get("expiration_date")?,
    ticketbook_type: row.try_get("ticketbook_type")?,
    epoch_id: row.try_get("epoch_id")?,
    total_tickets: row.try_get("total_tickets")?,
    used_tickets: row.try_get("used_tickets")?,
});

from_row!(StoredIssuedTicketbook, [i64, u8, u32, String, Vec<u8>, Date], |row| Self {
    id: row.try_get("id")?,
    serialization_revision: row.try_get("serialization_revision")?,
    ticketbook_type: row.try_get("ticketbook_type")?,
    ticketbook_data: row.try_get("ticketbook_data")?,
    expiration_date: row.try_get("expiration_date")?,
    epoch_id: row.try_get("epoch_id")?,
    total_tickets: row.try_get("total_tickets")?,
    used_tickets: row.try_get("used_tickets")?,
});

from_row!(EmergencyCredential, [i64, String, Vec<u8>, Option<OffsetDateTime>], |row| Self {
    id: row.try_get("id")?,
    data: EmergencyCredentialContent::from_row(row)?,
});

from_row!(EmergencyCredentialContent, [String, Vec<u8>, Option<OffsetDateTime>], |row| Self {
    typ: row.try_get("type")?,
    content: row.try_get("content")?,
    expiration: row.try_get("expiration")?,
});
