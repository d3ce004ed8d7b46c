//! Names from earlier releases.

use crate::{Result, Store};

#[doc(hidden)]
pub mod network {
    pub use nyxd_client::chain_time;

    pub use crate::HttpApis;
}

#[doc(hidden)]
pub mod quorum {
    pub use nym_api_requests::quorum::{KeyGeneration, Signer};
}

#[doc(hidden)]
pub mod services {
    pub use crate::Apis;
}

impl Store {
    /// Marks a deposit as never sent, so that it can be sent again.
    ///
    /// # Errors
    /// As [`Store::broadcasting`].
    #[deprecated(note = "use `not_found`, which keeps looking for a deposit that is included late")]
    pub async fn not_paid(&self, id: i64) -> Result<()> {
        let statement = "UPDATE purchase SET last_block = NULL, missed_at = NULL WHERE id = ? AND deposit_id IS NULL";
        self.change_one(sqlx::query(statement).bind(id), "mark a deposit").await
    }

    /// Deletes a purchase at any stage, and with it the only key to its deposit.
    ///
    /// # Errors
    /// When the database fails.
    #[deprecated(note = "use `drop_prepared`, `drop_unpaid` or `drop_pending`, which check the purchase's stage")]
    pub async fn drop_purchase(&self, id: i64) -> Result<()> {
        self.drop_where("DELETE FROM purchase WHERE id = ?", id).await
    }
}
