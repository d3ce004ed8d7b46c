//! What one exit signs about its ports. Its description cannot hold that: earlier releases would fail to verify it.

use ed25519_dalek::{SigningKey, VerifyingKey};
use nym_node_requests::Signed;
use nyxd_client::network_monitors::contract::Ports;
use serde::{Deserialize, Serialize};

const DAY: u64 = 24 * 3600;
/// Seconds for which a statement is valid, and so for which a server can replay it.
const MAX_AGE: u64 = 2 * DAY;
/// Seconds by which an exit's clock may be ahead of the reader's.
const CLOCK_TOLERANCE: u64 = 3600;

/// The ports that an exit's policy opens on the internet. Members keep their order: the signature is over the text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortStatement {
    /// Its identity key in base58.
    exit: String,
    open_ports: Ports,
    /// In Unix seconds.
    signed_at: u64,
}

impl PortStatement {
    /// What an exit serves at the Unix time `now`. It keeps its `last` statement until its ports or the UTC day change.
    pub fn renewed(last: Option<Signed<Self>>, open_ports: Ports, identity: &SigningKey, now: u64) -> Signed<Self> {
        let exit = bs58::encode(identity.verifying_key()).into_string();
        last.filter(|last| last.data.open_ports == open_ports && last.data.signed_at / DAY == now / DAY)
            .unwrap_or_else(|| Signed::new(Self { exit, open_ports, signed_at: now }, identity))
    }

    /// Whether the exit with this identity has signed it about itself, shortly before the Unix time `now`.
    pub fn is_valid(signed: &Signed<Self>, identity: &[u8; 32], now: u64) -> bool {
        signed.data.exit() == Some(*identity)
            && signed.data.is_current(now)
            && VerifyingKey::from_bytes(identity).is_ok_and(|key| signed.is_signed_by(&key))
    }

    /// What it states.
    pub fn ports(&self) -> &Ports {
        &self.open_ports
    }

    pub(super) fn exit(&self) -> Option<[u8; 32]> {
        crate::asking::identity(&self.exit)
    }

    pub(super) fn signed_at(&self) -> u64 {
        self.signed_at
    }

    pub(super) fn is_current(&self, now: u64) -> bool {
        (now.saturating_sub(MAX_AGE)..=now.saturating_add(CLOCK_TOLERANCE)).contains(&self.signed_at)
    }
}
