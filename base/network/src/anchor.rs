//! The block from which a light client verifies the chain (`docs/protocol/topology.md` §4).
//!
//! [`NymNetworkDetails`] cannot gain a member, and it is all that an SDK client is given. So the anchor travels in the fragment of
//! each endpoint's URL, which HTTP never sends.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use url::Url;

use crate::{NymNetworkDetails, fragment, is_loopback};

const FIELD: &str = "trust";
const GENESIS: &str = "genesis";
const DAY: u64 = 86_400;
/// Two thirds of the usual unbonding period.
const USUAL_DAYS: u64 = 14;

/// A block that the user trusts, written as `HEIGHT:HASH` or `HEIGHT:HASH:PERIOD`, such as `1200:9F…3A:14d`.
///
/// A founded network begins with `genesis:HASH`, whose hash is that of its chain id and first validators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TrustAnchor {
    /// The block's height; 0 for the genesis.
    pub height: u64,
    /// The block's hash.
    pub hash: [u8; 32],
    /// How long a verified block can vouch for later ones. It must be shorter than the chain's unbonding period.
    pub period: Duration,
}

/// Text that is no [`TrustAnchor`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected HEIGHT:HASH with a height from 1 and 64 hex digits, optionally followed by a trusting period from :1s to \
     :366d; with the value left empty, `nym-cli block trust-anchor` prints one"
)]
#[non_exhaustive]
pub struct InvalidTrustAnchor;

impl TrustAnchor {
    /// An anchor with a trusting period of 14 days.
    pub fn new(height: u64, hash: [u8; 32]) -> Self {
        Self { height, hash, period: Duration::from_secs(USUAL_DAYS * DAY) }
    }

    /// Whether it names the first validators instead of a block.
    pub fn is_genesis(&self) -> bool {
        self.height == 0
    }

    /// The anchor that an endpoint's URL carries.
    ///
    /// # Errors
    /// If it carries a malformed one.
    pub fn of(endpoint: &Url) -> Result<Option<Self>, InvalidTrustAnchor> {
        fragment::get(endpoint, FIELD).map(str::parse).transpose()
    }

    /// Makes an endpoint's URL carry this anchor. That of a genesis is left off an endpoint on this machine, which is the user's own
    /// node, or `nyxlet` in a rehearsal.
    pub fn attach(&self, endpoint: &mut Url) {
        if !self.is_genesis() || !is_loopback(endpoint) {
            fragment::set(endpoint, FIELD, Some(&self.to_string()));
        }
    }
}

impl FromStr for TrustAnchor {
    type Err = InvalidTrustAnchor;

    fn from_str(text: &str) -> Result<Self, InvalidTrustAnchor> {
        let read = || {
            let mut parts = text.split(':').map(str::trim);
            let height = match parts.next()? {
                GENESIS => 0,
                height => height.parse().ok().filter(|height| *height > 0)?,
            };
            let mut hash = [0; 32];
            hex::decode_to_slice(parts.next()?, &mut hash).ok()?;
            let usual = Self::new(height, hash);
            let period = parts.next().map_or(Ok(usual.period), humantime::parse_duration).ok()?;
            let is_sensible = (1..=366 * DAY).contains(&period.as_secs()) && parts.next().is_none();
            is_sensible.then_some(Self { period: Duration::from_secs(period.as_secs()), ..usual })
        };
        read().ok_or(InvalidTrustAnchor)
    }
}

impl fmt::Display for TrustAnchor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let height = if self.is_genesis() { GENESIS.to_owned() } else { self.height.to_string() };
        write!(f, "{height}:{}", hex::encode_upper(self.hash))?;
        match self.period.as_secs() {
            seconds if seconds == USUAL_DAYS * DAY => Ok(()),
            seconds if seconds % DAY == 0 => write!(f, ":{}d", seconds / DAY),
            seconds => write!(f, ":{seconds}s"),
        }
    }
}

impl NymNetworkDetails {
    /// Makes programs verify what they read from the present endpoints against this block.
    #[must_use]
    pub fn with_trust_anchor(mut self, anchor: TrustAnchor) -> Self {
        self.endpoints.iter_mut().for_each(|endpoint| anchor.attach(&mut endpoint.nyxd_url));
        self
    }

    /// The network's trust anchor, if it has one.
    pub fn trust_anchor(&self) -> Option<TrustAnchor> {
        self.endpoints.iter().find_map(|endpoint| TrustAnchor::of(&endpoint.nyxd_url).ok()?)
    }

    /// The same network with plain URLs, as upstream's programs expect them. They carry no list of gateways either.
    #[must_use]
    pub fn without_trust_anchor(mut self) -> Self {
        for endpoint in &mut self.endpoints {
            if matches!(TrustAnchor::of(&endpoint.nyxd_url), Ok(Some(_))) {
                fragment::set(&mut endpoint.nyxd_url, FIELD, None);
            }
        }
        self.with_gateways(&[])
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;
    use crate::Network;

    #[test]
    fn the_anchor_of_a_genesis_applies_to_other_machines() {
        let read = |endpoint: &str| {
            let plain = Network::local(endpoint, "https://api.example/").unwrap().to_env_text();
            let network = Network::from_env_text(&format!("NYXD_TRUST_ANCHOR=genesis:{}\n{plain}", "AB".repeat(32)));
            Network::from_env_text(&network.unwrap().to_env_text()).unwrap().details.trust_anchor()
        };
        assert_eq!(read("https://rpc.example/"), Some(TrustAnchor::new(0, [0xab; 32])));
        assert_eq!(read("http://localhost:26657/"), None);
    }

    #[test]
    fn an_anchor_passes_from_the_env_file_to_every_endpoint_and_back() {
        let plain = Network::local("http://127.0.0.1:26657", "http://127.0.0.1:8000/").unwrap().to_env_text();
        let (plain, hash) = (plain.replace("NYXDS=", r#"NYXDS=["http://127.0.0.1:9/"]"#), "AB".repeat(32));
        let network = Network::from_env_text(&format!("NYXD_TRUST_ANCHOR=12:{hash}:7d\n{plain}")).unwrap();
        let anchor = TrustAnchor { period: Duration::from_secs(7 * DAY), ..TrustAnchor::new(12, [0xab; 32]) };
        let carried = network.details.endpoints.iter().map(|endpoint| TrustAnchor::of(&endpoint.nyxd_url).unwrap());
        assert!(carried.eq([Some(anchor); 2]));
        assert_eq!(network.nyxd_websocket_url().unwrap().as_str(), "ws://127.0.0.1:26657/websocket");
        let text = network.to_env_text();
        assert!(text.contains("NYXD=http://127.0.0.1:26657/\n") && !text.contains("trust="), "{text}");
        assert_eq!(Network::from_env_text(&text).unwrap(), network);

        for wrong in ["12".to_owned(), "12:AB".into(), format!("0:{hash}"), format!("12:{hash}:soon")] {
            let error = Network::from_env_text(&format!("NYXD_TRUST_ANCHOR={wrong}\n{plain}")).unwrap_err();
            assert!(error.to_string().starts_with("NYXD_TRUST_ANCHOR="), "{error}");
        }
    }
}
