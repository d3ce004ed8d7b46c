//! The first start of a node whose chain or contracts do not exist yet.

use std::time::Duration;

use nym_io::net::TcpListener;
use nym_topology::TopologyError;
use nyxd_client::ClientError;

use crate::{NodeError, http};

/// Between two attempts to reach the network.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Repeats `attempt` while the network is missing. From the first failure on, the HTTP port says what the node waits for.
pub(crate) async fn for_network<T, F>(port: &TcpListener, attempt: impl Fn() -> F) -> Result<T, NodeError>
where
    F: Future<Output = Result<T, NodeError>>,
{
    let mut error = match attempt().await {
        Err(NodeError::Topology(error)) if is_temporary(&error) => error,
        outcome => return outcome,
    };
    // Otherwise `systemctl start` would block, and then end the node.
    nym_program::notify_systemd();
    let retries = async {
        let mut attempts = 1_u64;
        loop {
            if attempts.is_power_of_two() {
                tracing::warn!(%error, attempts, "waiting for the chain and its contracts");
            }
            attempts += 1;
            tokio::time::sleep(RETRY_INTERVAL).await;
            error = match attempt().await {
                Err(NodeError::Topology(error)) if is_temporary(&error) => error,
                outcome => return outcome,
            };
        }
    };
    let router = http::unavailable("the node is waiting for the chain and its contracts");
    tokio::select! {
        outcome = retries => outcome,
        () = http::listen(port, router) => unreachable!("it answers until it is dropped"),
    }
}

/// False for mistakes in the settings.
fn is_temporary(error: &TopologyError) -> bool {
    !matches!(
        error,
        TopologyError::NoSource
            | TopologyError::Chain(
                ClientError::Endpoint { .. } | ClientError::Address { .. } | ClientError::OtherChain { .. }
            )
    )
}
