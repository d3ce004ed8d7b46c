//! The latest payments in decoded form. Decoding checks 13 points, and would otherwise be repeated for each signer.

use std::collections::VecDeque;
use std::sync::Arc;

use nym_ecash::CredentialSpendingData;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

/// About 4 kB each. A signer that lags by more has its payments decoded again.
const MAX_PAYMENTS: usize = 512;

type Slot = Arc<OnceCell<CredentialSpendingData>>;

#[derive(Default)]
pub(super) struct Decoded(Mutex<VecDeque<(Vec<u8>, Slot)>>);

impl Decoded {
    /// All callers with these bytes share it.
    pub(super) fn slot(&self, bytes: &[u8]) -> Slot {
        let mut latest = self.0.lock();
        if let Some((_, slot)) = latest.iter().find(|(known, _)| known == bytes) {
            return slot.clone();
        }
        let slot = Slot::default();
        latest.truncate(MAX_PAYMENTS - 1);
        latest.push_front((bytes.to_vec(), slot.clone()));
        slot
    }
}
