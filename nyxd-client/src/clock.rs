//! What time it is, in Unix seconds.

use crate::{ClientError, Ledger};

/// This machine's time.
pub fn machine_time() -> i64 {
    i64::try_from(nym_io::clock::unix_seconds()).unwrap_or(i64::MAX)
}

/// A chain's time: the later of its last block's and the machine's. A chain without transactions makes no blocks, and one
/// whose clock was moved ahead is ahead of the machine.
///
/// # Errors
/// When the node does not answer.
pub async fn chain_time(chain: &impl Ledger) -> Result<i64, ClientError> {
    Ok(chain.latest_block().await?.time.cast_signed().max(machine_time()))
}
