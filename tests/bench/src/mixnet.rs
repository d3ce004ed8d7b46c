//! What the mixnet promises: packets against the published crate, and a node that forwards them.

mod forwarding;
mod memory;
mod packets;
mod unwrap;

use std::path::Path;

use anyhow::Result;
use forwarding::Forwarding;

use crate::row::{Goal, Row};

/// All rows about packets and nodes. `programs` is the folder of the built ones.
pub async fn measure(programs: &Path) -> Result<Vec<Row>> {
    // First, while all memory that this process gets is new.
    let remembering = memory::measure()?;
    let (mut rows, unwrap_rate) = packets::measure()?;
    let forwarding = Forwarding::measure(programs, unwrap_rate).await?;
    rows.push(
        Row::figure("packets forwarded by a node; peer: what is unwrapped", forwarding.per_core, "/s/core")
            .against_rate(Some(forwarding.unwrapped))
            .at_least_times(0.87),
    );
    for (which, delay) in [("median", forwarding.median), ("p99", forwarding.p99)] {
        let work = format!("delay beyond the sender's at half load, {which}");
        rows.push(Row::figure(work, delay, "ms"));
    }
    rows.push(Row::new("memory of an idle node", forwarding.idle_megabytes, "MB", Goal::Below(50.0)));
    rows.extend(remembering);
    Ok(rows)
}
