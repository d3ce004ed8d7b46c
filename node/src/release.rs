//! The release of upstream's node that this node announces. Scores fall if it is behind the mixnet contract's, or far ahead of it.

use std::path::PathBuf;
use std::time::Duration;

use nym_io::disk::blocking;
use nym_io::supervisor;
use nym_topology::{ChainSource, version_history};
use semver::Version;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::COMPATIBLE_RELEASE;

/// The newest release that is known to need no protocol that this node lacks. Its patch releases change none.
const NEWEST_CHECKED: Version = Version::new(1, 47, 0);
const POLL_INTERVAL: Duration = Duration::from_secs(600);
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// How long a request waits for the first read of the contract. Directories keep an answer for over an hour.
const FIRST_READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The release that a node announces on a network with this version history, oldest first: the last one if the node is compatible
/// with it, and otherwise the nearest compatible one. With `is_unlimited` every later release counts as compatible.
pub fn release_to_announce<'a>(history: impl IntoIterator<Item = &'a str>, is_unlimited: bool) -> String {
    let history: Vec<Version> = history.into_iter().filter_map(|release| release.parse().ok()).collect();
    let is_checked = |version: &Version| (version.major, version.minor) <= (NEWEST_CHECKED.major, NEWEST_CHECKED.minor);
    match history.last() {
        Some(last) if !is_unlimited && !is_checked(last) => {
            history.into_iter().filter(is_checked).fold(NEWEST_CHECKED, Ord::max).to_string()
        }
        Some(last) if COMPATIBLE_RELEASE.parse().is_ok_and(|oldest: Version| *last > oldest) => last.to_string(),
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
        timeout(FIRST_READ_TIMEOUT, self.known()).await.unwrap_or_else(|_| COMPATIBLE_RELEASE.to_owned())
    }

    /// Waits for the first query, however long that takes.
    pub(crate) async fn known(&self) -> String {
        let mut release = self.0.subscribe();
        let known = release.wait_for(Option::is_some).await.ok().and_then(|known| known.clone());
        known.unwrap_or_else(|| COMPATIBLE_RELEASE.to_owned())
    }

    /// Never returns. While the chain cannot be read, the last release stays; `file` keeps it across a restart.
    pub(crate) async fn follow(self, chain: ChainSource, file: Option<PathBuf>, is_unlimited: bool) {
        let path = file.clone();
        let stored = blocking(move || std::fs::read_to_string(path?).ok()).await;
        self.0.send_replace(stored.map(|stored| release_to_announce([stored.trim()], is_unlimited)));
        loop {
            let last = self.0.borrow().clone().unwrap_or_else(|| COMPATIBLE_RELEASE.to_owned());
            let (release, pause) = match version_history(chain.clone()).await {
                Ok(history) => (release_to_announce(history.iter().map(String::as_str), is_unlimited), POLL_INTERVAL),
                Err(error) => {
                    tracing::debug!(%error, "cannot read the node version that the network expects");
                    (last.clone(), RETRY_INTERVAL)
                }
            };
            let text = release.clone();
            if let Some(file) = file.clone().filter(|_| release != last)
                && let Err(error) = blocking(move || nym_files::write_public(&file, text.as_bytes())).await
            {
                tracing::warn!(%error, "cannot store the announced version");
            }
            self.0.send_replace(Some(release));
            supervisor::sleep(pause).await;
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn only_checked_releases_are_announced() {
        for (expected, announced) in [
            ("1.1.10", "1.31.0"),
            ("1.31.0", "1.31.0"),
            ("1.34.2", "1.34.2"),
            ("1.39.0 1.46.0", "1.46.0"),
            ("1.47.1", "1.47.1"),
            ("1.48.0", "1.47.0"),
            ("1.35.0 2.0.0", "1.47.0"),
            ("1.47.3 1.48.0", "1.47.3"),
            ("1.36.0 1.35.0", "1.35.0"),
            ("new", "1.31.0"),
        ] {
            assert_eq!(release_to_announce(expected.split(' '), false), announced, "{expected}");
        }
    }

    #[test]
    fn an_operator_can_follow_the_network_beyond_them() {
        for (expected, announced) in [("1.47.0 1.55.1", "1.55.1"), ("2.0.0", "2.0.0"), ("1.1.10", "1.31.0")] {
            assert_eq!(release_to_announce(expected.split(' '), true), announced, "{expected}");
        }
    }

    #[tokio::test]
    async fn the_stored_release_is_announced_while_the_chain_is_unreachable() {
        let (file, release) = (tempfile::NamedTempFile::new().unwrap(), AnnouncedRelease::new(None));
        std::fs::write(&file, "1.36.1").unwrap();
        let endpoints = vec!["http://127.0.0.1:1".parse().unwrap()];
        let chain = ChainSource::new(endpoints, "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6", None).unwrap();
        tokio::spawn(release.clone().follow(chain, Some(file.path().to_owned()), false));
        assert_eq!(release.get().await, "1.36.1");
    }
}
