//! The ecash contracts that are known to be ours, and to have adopted the shared key.

use nyxd_client::AccountId;

use super::Store;
use crate::{Result, TicketbookError};

impl Store {
    pub(crate) async fn is_own_contract(&self, contract: &AccountId) -> Result<bool> {
        let query = sqlx::query("SELECT 1 FROM own_contract WHERE contract = ?").bind(contract.to_string());
        let row = query.fetch_optional(&self.pool).await.map_err(TicketbookError::database("read its contracts"))?;
        Ok(row.is_some() || self.has_shared_key(contract).await?)
    }

    pub(crate) async fn note_own_contract(&self, contract: &AccountId) -> Result<()> {
        let query = sqlx::query("INSERT OR IGNORE INTO own_contract VALUES (?)").bind(contract.to_string());
        query.execute(&self.pool).await.map(drop).map_err(TicketbookError::database("save its contract"))
    }

    pub(crate) async fn has_shared_key(&self, contract: &AccountId) -> Result<bool> {
        let query = sqlx::query("SELECT 1 FROM shared_key WHERE contract = ?").bind(contract.to_string());
        let row = query.fetch_optional(&self.pool).await.map_err(TicketbookError::database("read its kind of key"))?;
        Ok(row.is_some())
    }

    pub(crate) async fn note_shared_key(&self, contract: &AccountId) -> Result<()> {
        let query = sqlx::query("INSERT OR IGNORE INTO shared_key (contract) VALUES (?)").bind(contract.to_string());
        query.execute(&self.pool).await.map(drop).map_err(TicketbookError::database("save its kind of key"))
    }
}
