//! What following the topology costs a client and the servers that it asks.

mod cached;
pub mod day;

use anyhow::Result;

use crate::Options;
use crate::row::Row;

/// All rows about the topology.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let mut rows = cached::measure(options).await?;
    rows.extend(day::measure(options).await?);
    Ok(rows)
}
