//! Where a client gets its nodes from if a program chooses them (`docs/protocol/clients-and-exit.md` 2.5).

use std::path::Path;

pub use async_trait::async_trait;
use nym_api_requests::directory::ListMetadata;

use crate::{NymTopology, NymTopologyMetadata};

/// A program's own source of nodes. Nothing that it says is verified.
#[async_trait]
pub trait TopologyProvider: Send {
    /// The network as it is now. After `None` the client goes on with what it has.
    async fn get_new_topology(&mut self) -> Option<NymTopology>;
}

/// Always the same nodes.
#[derive(Clone, Debug)]
pub struct HardcodedTopologyProvider(NymTopology);

/// What says for which epoch and keys a list of nodes holds.
pub trait ToTopologyMetadata {
    /// The same for a [`NymTopology`].
    fn to_topology_metadata(&self) -> NymTopologyMetadata;
}

impl HardcodedTopologyProvider {
    /// These nodes.
    pub fn new(topology: NymTopology) -> Self {
        Self(topology)
    }

    /// The nodes of a JSON file.
    ///
    /// # Errors
    /// As [`NymTopology::new_from_file`].
    pub fn new_from_file(path: impl AsRef<Path>) -> std::io::Result<Self> {
        NymTopology::new_from_file(path).map(Self)
    }
}

#[async_trait]
impl TopologyProvider for HardcodedTopologyProvider {
    async fn get_new_topology(&mut self) -> Option<NymTopology> {
        Some(self.0.clone())
    }
}

impl ToTopologyMetadata for ListMetadata {
    fn to_topology_metadata(&self) -> NymTopologyMetadata {
        NymTopologyMetadata::new(self.rotation_id, self.absolute_epoch_id, self.refreshed_at)
    }
}
