//! Removes data whose time is over.

use std::sync::Arc;

use nym_api_requests::filter;
use nym_api_requests::payouts::{PAYABLE_DAYS, RETENTION_DAYS};
use nym_ecash::{EcashDay, VALIDITY_DAYS};
use nyxd_client::TimeBounds;

use crate::config::EcashDebug;
use crate::context::Context;
use crate::error::ApiResult;
use crate::issuance::Issuance;
use crate::memory::{Memory, day_of};
use crate::shutdown::Shutdown;
use crate::spending::SpentTickets;
use crate::storage::Storage;

/// Days after which nobody can verify the request that a deposit is to be withheld for: it names a date within a week of
/// the day on which it is judged, and a ticketbook was bought for at most a week.
const DAYS_OF_A_REQUEST: i64 = 15;

/// Removes what nobody needs any more.
#[derive(Debug)]
pub(crate) struct Cleaner {
    pub(crate) context: Arc<Context>,
    pub(crate) memory: Arc<Memory>,
    pub(crate) issuance: Arc<Issuance>,
    pub(crate) spent_tickets: Arc<SpentTickets>,
    pub(crate) storage: Storage,
    pub(crate) settings: EcashDebug,
}

impl Cleaner {
    /// Cleans until the end.
    pub(crate) async fn run(self, shutdown: Shutdown) {
        loop {
            let mut pause = self.settings.stale_data_cleaner_interval;
            match self.memory.time_bounds().await {
                Ok(now) => {
                    if let Err(error) = self.clean(now).await {
                        tracing::warn!(%error, "old data was not removed");
                    }
                }
                Err(error) => {
                    tracing::debug!(%error, "old data is kept until the chain confirms the time");
                    pause = pause.min(self.settings.quorum_polling_rate);
                }
            }
            if !shutdown.sleep(pause).await {
                return;
            }
        }
    }

    /// Removes issued ticketbooks, spent tickets, shards and evidence that are past their retention.
    async fn clean(&self, bounds: TimeBounds) -> ApiResult<()> {
        self.memory.correct_dates(bounds).await?;
        let (now, today, debug) = (bounds.earliest(), day_of(bounds.earliest())?, &self.settings);
        if let Ok(first) = today.minus_days(debug.issued_ticketbooks_retention_period_days) {
            self.storage.remove_answers_before(first).await?;
            self.issuance.commitments.forget_before(first);
        }
        if let Some(first) = first_kept_day(bounds, debug.verified_tickets_retention_period_days) {
            self.memory.note_erasure(first);
            let removed = self.spent_tickets.remove_before(first).await?;
            if removed > 0 {
                tracing::info!(removed, "removed tickets that can no longer be spent");
            }
        }
        self.storage.remove_payments(now).await?;
        // A buyer can be accused for as long as its tickets can be presented.
        if let Ok(first) = today.minus_days(PAYABLE_DAYS) {
            self.storage.forget_buyers_before(first).await?;
        }
        let days_ago = |days: i64| now.saturating_sub(days.saturating_mul(86_400));
        let kept = i64::from(debug.evidence_retention_period_days.max(u32::from(VALIDITY_DAYS) + 1));
        let removed = self.storage.remove_evidence(days_ago(kept), days_ago(DAYS_OF_A_REQUEST)).await?;
        if removed > 0 {
            tracing::info!(removed, "removed evidence past its retention period");
        }
        if let Ok(first) = today.minus_days(u32::from(VALIDITY_DAYS) - 1) {
            debug_assert!(filter::is_kept(first, today));
            self.spent_tickets.forget_before(first);
        }
        if bounds.agree() && self.context.in_service().is_ok() {
            self.storage.forget_marks_except(&self.context.known_signers()).await?;
        }
        let pages = self.storage.give_back_space().await?;
        if pages > 0 {
            tracing::info!(pages, "reclaimed free space in the database");
        }
        Ok(())
    }
}

/// The earliest spend date whose tickets are kept. With fewer days than [`RETENTION_DAYS`], a late second payment could pass for the
/// first (`docs/protocol/signer-memory.md` §6).
pub(crate) fn first_kept_day(now: TimeBounds, configured_days: u32) -> Option<EcashDay> {
    EcashDay::containing(now.earliest()).and_then(|today| today.minus_days(configured_days.max(RETENTION_DAYS))).ok()
}
