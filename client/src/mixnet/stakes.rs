//! The stake behind a client's hops: what it reports, and when it warns or stops (`docs/protocol/hops.md` §3).

use nym_client_core::topology::HopStake;
use tokio::sync::watch;

use crate::{Error, Result};

/// The latest figure of each hop that the client has chosen by itself.
#[derive(Debug)]
pub(super) struct StakeReports {
    latest: watch::Sender<Vec<HopStake>>,
    requires_floors: bool,
}

impl StakeReports {
    pub(super) fn new(requires_floors: bool) -> Self {
        Self { latest: watch::Sender::default(), requires_floors }
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<Vec<HopStake>> {
        self.latest.subscribe()
    }

    /// Call it before a hop is used. It logs each warning once, until its figures change.
    ///
    /// # Errors
    /// A hop has a warning, and the user requires the floors.
    pub(super) fn admit(&self, hops: impl IntoIterator<Item = HopStake>) -> Result<()> {
        let mut refusal: Option<String> = None;
        for new in hops {
            self.latest.send_if_modified(|latest| {
                if latest.contains(&new) {
                    return false;
                }
                if let Some(warning) = new.warning().filter(|_| latest.iter().all(|old| old.warning() != new.warning()))
                {
                    tracing::warn!("{warning}");
                } else if new.narrowed.is_some() {
                    tracing::info!("choosing among {new}");
                }
                latest.retain(|old| old.hop != new.hop);
                latest.push(new);
                latest.sort_by_key(|report| report.hop);
                true
            });
            refusal = refusal.or(new.warning().filter(|_| self.requires_floors));
        }
        refusal.map_or(Ok(()), |warning| {
            Err(Error::new_unsupported(format!("{warning}: wait, or stop requiring the stake floors")))
        })
    }
}
