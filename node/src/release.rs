//! The release of upstream's node that this node announces. Scores fall if it is behind the mixnet contract's, or far ahead of it.

use std::time::Duration;

use nym_topology::ChainSource;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{ClientError, Config, QueryClient};
use semver::Version;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::COMPATIBLE_RELEASE;

/// The newest release whose clients work with this node. Its patch releases change no protocol.
const NEWEST_CHECKED: Version = Version::new(1, 37, 0);
const POLL_INTERVAL: Duration = Duration::from_secs(600);
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// How long a request waits for the first read of the contract. Directories keep an answer for over an hour.
const FIRST_READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The release that a node announces on a network that expects `expected`: that release if the node is compatible with it, and
/// otherwise the nearest compatible one.
pub fn release_for_network(expected: &str) -> String {
    match (Version::parse(expected), Version::parse(COMPATIBLE_RELEASE)) {
        (Ok(version), _) if (version.major, version.minor) > (NEWEST_CHECKED.major, NEWEST_CHECKED.minor) => {
            NEWEST_CHECKED.to_string()
        }
        (Ok(version), Ok(oldest)) if version > oldest => version.to_string(),
        _ => COMPATIBLE_RELEASE.to_owned(),
    }
}

/// The announced release, which is `None` until the contract has been queried once.
#[derive(Clone)]
pub(crate) struct AnnouncedRelease(watch::Sender<Option<String>>);

impl AnnouncedRelease {
    pub(crate) fn new(release: Option<String>) -> Self {
        Self(watch::Sender::new(release))
    }

    pub(crate) async fn get(&self) -> String {
        let mut release = self.0.subscribe();
        let known = timeout(FIRST_READ_TIMEOUT, release.wait_for(Option::is_some)).await;
        known.ok().and_then(|known| known.ok()?.clone()).unwrap_or_else(|| COMPATIBLE_RELEASE.to_owned())
    }

    /// Never returns. While the chain cannot be read, the last release stays.
    pub(crate) async fn follow(self, chain: ChainSource) {
        loop {
            let (release, pause) = match expected_release(&chain).await {
                Ok(expected) => (release_for_network(&expected), POLL_INTERVAL),
                Err(error) => {
                    tracing::debug!(%error, "cannot read the node version that the network expects");
                    (self.0.borrow().clone().unwrap_or_else(|| COMPATIBLE_RELEASE.to_owned()), RETRY_INTERVAL)
                }
            };
            self.0.send_replace(Some(release));
            sleep(pause).await;
        }
    }
}

async fn expected_release(chain: &ChainSource) -> Result<String, ClientError> {
    let Some(first) = chain.endpoints.first() else { return Ok(String::new()) };
    let client = QueryClient::connect_with_fallbacks(Config::new(first.clone()), chain.endpoints.clone())?;
    let current = Mixnet::new(client, chain.contract.clone()).current_node_version().await?;
    Ok(current.map(|entry| entry.version_information.semver).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_checked_releases_are_announced() {
        for (expected, announced) in [
            ("1.1.10", "1.31.0"),
            ("1.31.0", "1.31.0"),
            ("1.34.2", "1.34.2"),
            ("1.37.1", "1.37.1"),
            ("1.38.0", "1.37.0"),
            ("2.0.0", "1.37.0"),
            ("new", "1.31.0"),
        ] {
            assert_eq!(release_for_network(expected), announced, "{expected}");
        }
    }
}
