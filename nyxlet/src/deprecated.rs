//! Functions of earlier releases, on top of their replacements.

use tendermint_proto::v0_38::abci::{Event, TxResult};

use crate::chain::record::{BlockRecord, Recorder};
use crate::index::BlockIndex;
use crate::store::{Snapshot, StoreError, WriteBatch};

/// Adds a block and its transactions to a batch. Their events are indexed too; indexing them again changes nothing.
///
/// # Errors
/// The database cannot be read.
#[deprecated(since = "0.1.1", note = "use `chain::record::Recorder`")]
pub fn write_block(
    batch: &mut WriteBatch,
    snapshot: &Snapshot,
    record: &BlockRecord,
    txs: &[TxResult],
    hashes: &[[u8; 32]],
) -> Result<(), StoreError> {
    let mut recorder = Recorder::new(snapshot);
    txs.iter().zip(hashes).try_for_each(|(tx, hash)| recorder.add(tx, hash))?;
    batch.append(recorder.finish(record));
    Ok(())
}

/// Adds the events of a block and of its transactions to a batch.
#[deprecated(since = "0.1.1", note = "use `index::BlockIndex`")]
pub fn write_events(batch: &mut WriteBatch, height: u64, txs: &[TxResult], block_events: &[Event]) {
    let mut index = BlockIndex::default();
    txs.iter().for_each(|tx| index.add(tx));
    index.write(batch, height, block_events);
}
