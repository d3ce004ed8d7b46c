//! What one monitor has seen of one node in one epoch.

use std::fmt;

use nym_contracts_common::Percent;
use nym_mixnet_contract::performance::version_score;
use nym_mixnet_contract::types::{ConfigScoreParams, HistoricalNymNodeVersion};
use serde::{Deserialize, Serialize};

use super::Traffic;

/// A stress test weighs one part in so many.
const STRESS_ONE_IN: u64 = 5;

/// A line of a report. What is missing or usual is not written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Measurement {
    /// The node's id.
    pub node: u32,
    /// The test packets that were handed to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub direct: Option<Count>,
    /// Why there were none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault: Option<Fault>,
    /// The gateway to which it had to forward them; none where it had to deliver them itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub via: Option<u32>,
    /// The loops that passed it among other packets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub traffic: Option<Traffic>,
    /// The share of its exit and WireGuard tests that passed, or what monitors from outside have found under load if that is less.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stress: Option<Hundredths>,
    /// How it is set up, if it said so.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub configuration: Option<Configuration>,
    /// Seconds by which its clock is ahead of the monitor's, if they differ much. It costs nothing: either may be wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock: Option<i32>,
}

/// Packets: those that came back, and all that were sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Count(pub u16, pub u16);

/// Why no test packets were counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Fault {
    #[error("its HTTP API does not answer at the bonded host and port")]
    HttpPort,
    #[error("its description cannot be read, or contradicts itself")]
    Description,
    #[error("its description is not signed by the bonded identity")]
    Identity,
    #[error("its host, or an address that it announces, belongs to another node or is not public")]
    Address,
    #[error("it announces no packet key for this key rotation")]
    PacketKey,
    #[error("its mix port does not accept connections")]
    MixPort,
    #[error("the Noise handshake with the key that it announces fails")]
    Handshake,
    #[error("no client can register at its websocket port")]
    ClientPort,
    #[error("not measured: it had announced maintenance")]
    Maintenance,
    #[error("not measured: the monitor was overloaded, or had no working gateway to receive test packets")]
    Inconclusive,
}

/// How a node is set up (`docs/protocol/nym-api.md` §4.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Configuration {
    /// What follows from the rest by the contract's formula. That takes floating point, so monitors state the result.
    pub score: Hundredths,
    /// Weighted releases since its own; null for a version that cannot be read.
    pub behind: Option<u32>,
    /// Its operator has not accepted the terms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_terms: bool,
    /// It does not run `nym-node`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub other_binary: bool,
}

/// A share from 0 to 1, written as a whole number from 0 to 100.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(try_from = "u8")]
pub struct Hundredths(u8);

/// Below this score a node has about half the chance of a role, or less.
pub const GOOD_SCORE: Hundredths = Hundredths(97);

impl Measurement {
    /// The lower of what test packets and loops show; `None` if it was not measured. A stress test only ever lowers it:
    /// a node that is down gains nothing by one that it has passed earlier.
    pub fn value(&self) -> Option<Hundredths> {
        let direct = match self.fault {
            Some(Fault::Maintenance | Fault::Inconclusive) => None,
            Some(_) => Some(Hundredths::ZERO),
            None => self.direct.map(|Count(back, sent)| Hundredths::ratio(back.into(), sent.into())),
        };
        let own = direct.into_iter().chain(self.traffic.and_then(|traffic| traffic.shortfall())).min()?;
        let stress = self.stress.unwrap_or(own).min(own);
        Some(Hundredths::ratio((STRESS_ONE_IN - 1) * u64::from(own.0) + u64::from(stress.0), 100 * STRESS_ONE_IN))
    }

    /// In words, all that is amiss.
    pub fn reasons(&self) -> Vec<String> {
        let direct = self.direct.filter(|Count(back, sent)| back < sent).map(|direct| match self.via {
            Some(via) => format!("it forwarded {direct} test packets to node {via}"),
            None => format!("it delivered {direct} test packets"),
        });
        let traffic = self.traffic.filter(|traffic| traffic.shortfall().is_some());
        let traffic = traffic
            .map(|Traffic { own, peers, .. }| format!("{own} loops came back through it, {peers} through its peers"));
        let stress = self.stress.filter(|stress| *stress < Hundredths::ONE);
        let stress = stress.map(|stress| format!("its exit, WireGuard or stress tests gave {stress} (weight 20%)"));
        let clock = self.clock.map(|seconds| format!("its clock differs by {seconds:+} s (no penalty)"));
        [self.fault.map(|fault| fault.to_string()), direct, traffic, stress, clock].into_iter().flatten().collect()
    }

    /// Whether a port was closed, or no test packet came back.
    pub(super) fn is_unreachable(&self) -> bool {
        matches!(self.fault, Some(Fault::HttpPort | Fault::MixPort | Fault::Handshake | Fault::ClientPort))
            || self.direct.is_some_and(|Count(back, sent)| back == 0 && sent > 0)
    }

    /// Whether no more came back than was sent.
    pub(super) fn is_possible(&self) -> bool {
        let loops = self.traffic.into_iter().flat_map(|traffic| [traffic.own, traffic.peers]);
        loops.chain(self.direct).all(|Count(back, sent)| back <= sent)
    }
}

impl Configuration {
    /// Judges what a node says by the contract's parameters and its releases, the oldest first.
    pub fn new(
        binary: &str,
        version: &str,
        accepted_terms: bool,
        params: &ConfigScoreParams,
        releases: &[HistoricalNymNodeVersion],
    ) -> Self {
        let behind =
            version.parse().ok().and_then(|version| params.version_weights.versions_behind(releases, &version));
        let (no_terms, other_binary) = (!accepted_terms, binary != "nym-node");
        let judged = behind.filter(|_| !no_terms && !other_binary);
        let exact = judged.map_or(0.0, |behind| version_score(&params.version_score_formula_params, behind));
        Self { score: Hundredths::floor(exact), behind, no_terms, other_binary }
    }
}

impl Hundredths {
    /// Nothing.
    pub const ZERO: Self = Self(0);
    /// Everything.
    pub const ONE: Self = Self(100);

    /// `part` of `whole`, rounded down and 1 at most; 0 of nothing.
    pub fn ratio(part: u64, whole: u64) -> Self {
        let hundredths = part.saturating_mul(100).checked_div(whole).unwrap_or(0);
        u8::try_from(hundredths).map_or(Self::ONE, Self).min(Self::ONE)
    }

    /// A share, rounded down and brought between 0 and 1.
    pub fn floor(share: f64) -> Self {
        (0..=100).map(Self).rfind(|floor| floor.to_f64() <= share).unwrap_or(Self::ZERO)
    }

    /// From 0 to 100.
    pub fn get(self) -> u8 {
        self.0
    }

    /// As contract and lists have it.
    pub fn percent(self) -> Percent {
        Percent::from_percentage_value(self.0.into()).expect("it is 100 at most")
    }

    /// From 0 to 1.
    pub fn to_f64(self) -> f64 {
        f64::from(self.0) / 100.0
    }

    pub(super) fn times(self, other: Self) -> Self {
        Self::ratio(u64::from(self.0) * u64::from(other.0), 10_000)
    }

    /// The middle value; of two middle ones the higher, so that half of the monitors cannot dock a node.
    pub fn median(values: impl Iterator<Item = Self>) -> Option<Self> {
        let mut values: Vec<_> = values.collect();
        values.sort();
        values.get(values.len() / 2).copied()
    }
}

impl TryFrom<u8> for Hundredths {
    type Error = &'static str;

    fn try_from(value: u8) -> Result<Self, Self::Error> {
        if value <= 100 { Ok(Self(value)) } else { Err("expected an integer from 0 to 100") }
    }
}

impl fmt::Display for Hundredths {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:02}", self.0 / 100, self.0 % 100)
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.0, self.1)
    }
}

impl fmt::Display for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", self.score)?;
        match self.behind {
            _ if self.other_binary => write!(f, "it does not run nym-node"),
            _ if self.no_terms => write!(f, "its operator has not accepted the terms and conditions"),
            None => write!(f, "its version cannot be read"),
            Some(0) => write!(f, "the current release"),
            Some(behind) => write!(f, "{behind} behind the current release"),
        }
    }
}
