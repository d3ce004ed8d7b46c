//! What one exit signs about its ports. Its description cannot hold that: earlier releases would fail to verify it.

use std::fmt;
use std::ops::RangeInclusive;

use ed25519_dalek::{SigningKey, VerifyingKey};
use nym_node_requests::Signed;
use serde::{Deserialize, Serialize};

/// Ranges in one statement.
const MAX_RANGES: usize = 128;
/// SSH, the web, and sending and reading mail.
const USUAL_PORTS: [u16; 5] = [22, 80, 443, 587, 993];
const DAY: u64 = 24 * 3600;
/// Seconds for which a statement is valid, and so for which a server can replay it.
const MAX_AGE: u64 = 2 * DAY;
/// Seconds by which an exit's clock may be ahead of the reader's.
const CLOCK_TOLERANCE: u64 = 3600;

/// Ascending ranges of ports. As text they are like `22,80-81,443`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Ports(Vec<RangeInclusive<u16>>);

/// The ports that an exit's policy opens on the internet. Members keep their order: the signature is over the text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortStatement {
    /// Its identity key in base58.
    exit: String,
    open_ports: Ports,
    /// In Unix seconds.
    signed_at: u64,
}

impl Ports {
    /// Of ascending ranges. Those beyond the limit are left out, so a long policy is understated.
    pub fn new(ranges: impl IntoIterator<Item = RangeInclusive<u16>>) -> Self {
        Self(ranges.into_iter().take(MAX_RANGES).collect())
    }

    /// Whether this port is among them.
    pub fn contains(&self, port: u16) -> bool {
        self.0.iter().any(|range| range.contains(&port))
    }

    /// The usual ports that are not among them. An exit is *restricted* if there are any.
    pub fn missing_usual(&self) -> Vec<u16> {
        USUAL_PORTS.into_iter().filter(|port| !self.contains(*port)).collect()
    }

    /// The same in words, for a restricted exit.
    pub fn restriction(&self) -> Option<String> {
        let missing = Vec::from_iter(self.missing_usual().iter().map(u16::to_string));
        (!missing.is_empty()).then(|| format!("restricted (no port {})", missing.join(", ")))
    }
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

impl fmt::Display for Ports {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = |range: &RangeInclusive<u16>| match (range.start(), range.end()) {
            (start, end) if start == end => start.to_string(),
            (start, end) => format!("{start}-{end}"),
        };
        formatter.write_str(&Vec::from_iter(self.0.iter().map(text)).join(","))
    }
}

impl From<Ports> for String {
    fn from(ports: Ports) -> Self {
        ports.to_string()
    }
}

impl TryFrom<String> for Ports {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let invalid = || format!("ports must be at most {MAX_RANGES} ascending ranges within 1-65535");
        let mut ranges: Vec<RangeInclusive<u16>> = Vec::new();
        for range in text.split_terminator(',') {
            let (start, end) = range.split_once('-').unwrap_or((range, range));
            let (start, end): (u16, u16) = start.parse().ok().zip(end.parse().ok()).ok_or_else(invalid)?;
            if ranges.len() == MAX_RANGES || start <= ranges.last().map_or(0, |last| *last.end()) || end < start {
                return Err(invalid());
            }
            ranges.push(start..=end);
        }
        Ok(Self(ranges))
    }
}
