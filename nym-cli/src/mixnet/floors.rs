//! The mixnet contract's table of stakes.

use std::collections::BTreeMap;

use nym_mixnet_contract::directory::STAKES_KEY;
use nym_mixnet_contract::types::NodeId;
use nym_topology::internals::{Floors, StakeTable};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{ClientError, Ledger as _};

/// Base units in the table's unit.
pub(crate) const TOKEN: u128 = 1_000_000;

/// This epoch's floors and stakes, as one endpoint says. `None` before contract 1.8.0.
pub(crate) async fn read_table(mixnet: &Mixnet) -> Result<Option<(Floors, BTreeMap<NodeId, u64>)>, ClientError> {
    let stored = mixnet.ledger().stored(mixnet.address(), STAKES_KEY).await?;
    Ok(StakeTable::new(stored).and_then(|table| table.decode()))
}
