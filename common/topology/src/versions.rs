//! The node versions that the mixnet contract lists.

use futures::TryStreamExt as _;
use nym_net::Route;
use nyxd_client::Policy;
use nyxd_client::mixnet::Mixnet;

use crate::chain::Chain;
use crate::{ChainSource, Settings, TopologyError};

/// The node versions in the mixnet contract, oldest first, as two endpoints report them.
///
/// # Errors
/// No endpoint answers, or they disagree.
pub async fn version_history(source: ChainSource) -> Result<Vec<String>, TopologyError> {
    let read = async |mixnet: Mixnet| {
        mixnet.node_version_history().map_ok(|entry| entry.version_information.semver).try_collect().await
    };
    let chain = Chain::new(source, Settings::default().request_timeout, None, &Route::direct())?;
    Ok(chain.agreed(Policy::TOPOLOGY, &|mixnet| Box::pin(read(mixnet))).await?.value)
}
