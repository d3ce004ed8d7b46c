//! A monitor's report of an epoch: one file, signed, and chained to the one before.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Deref;
use std::str::FromStr;
use std::sync::Arc;

use ed25519_dalek::{SigningKey, VerifyingKey};
use nym_api_requests::SignedMessage;
use nym_api_requests::quorum::{KeyGeneration, key_of_base58};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::{Confidence, Measurement, WINDOW};

/// Lines of a report at most.
const MOST_NODES: usize = 10_000;

/// What a monitor signs. Members keep their order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReportBody {
    /// Address of the mixnet contract whose nodes and epochs are meant.
    pub mixnet: String,
    /// Counted since the network began.
    pub epoch: u32,
    /// Who signs.
    pub monitor: MonitorId,
    /// Its report before this one.
    pub previous: Option<ReportHash>,
    /// So many nodes failed that the monitor takes itself to be at fault ([`super::is_void`]): nothing in it counts.
    pub void: bool,
    /// What its loops can show.
    pub confidence: Confidence,
    /// By ascending node id.
    pub nodes: Vec<Measurement>,
}

/// A report that the monitor which it names has signed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    signed: SignedMessage<ReportBody>,
    hash: ReportHash,
}

/// A report in an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReportEntry {
    /// Its epoch.
    pub epoch: u32,
    /// Its signer.
    pub monitor: MonitorId,
    /// What it is asked for by.
    pub hash: ReportHash,
}

/// Whose reports count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Monitors {
    mixnet: String,
    identities: BTreeSet<MonitorId>,
}

/// Why a file is no report that counts.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum ReportError {
    #[error("the report is not in canonical form")]
    Form,
    #[error("it is not signed by the monitor that it names")]
    Signature,
    #[error("it is a report of another network")]
    Network,
    #[error("its signer {0} is not a member of the quorum")]
    Stranger(MonitorId),
    #[error("too many reports from {0} for one scoring window")]
    Flood(MonitorId),
}

impl Report {
    /// Bytes of a file at most: enough for 10,000 nodes.
    pub const LONGEST: usize = 2 << 20;
    /// Reports of one monitor and epoch that are kept. Two prove a contradiction; more would only fill the disk.
    pub const MOST_VERSIONS: usize = 2;

    /// Signs a body with the key of the monitor that it names.
    ///
    /// # Errors
    /// Those that everybody else would have in [`Self::read`].
    pub fn sign(body: ReportBody, key: &SigningKey) -> Result<Self, ReportError> {
        Self::read(&file(&SignedMessage::sign(body, key)))
    }

    /// Reads a file. A report has one spelling, and so one hash: nobody but its signer can make a second one of it.
    ///
    /// # Errors
    /// [`ReportError::Form`], [`ReportError::Signature`].
    pub fn read(bytes: &[u8]) -> Result<Self, ReportError> {
        let signed: SignedMessage<ReportBody> = serde_json::from_slice(bytes).map_err(|_| ReportError::Form)?;
        let nodes = &signed.body.nodes;
        let is_sound = nodes.is_sorted_by(|a, b| a.node < b.node) && nodes.iter().all(Measurement::is_possible);
        if !is_sound || nodes.len() > MOST_NODES || bytes.len() > Self::LONGEST || file(&signed) != bytes {
            return Err(ReportError::Form);
        }
        if !VerifyingKey::from_bytes(&signed.body.monitor.0).is_ok_and(|key| signed.is_signed_by(&key)) {
            return Err(ReportError::Signature);
        }
        Ok(Self { signed, hash: ReportHash(Sha256::digest(bytes).into()) })
    }

    /// The file.
    pub fn to_bytes(&self) -> Vec<u8> {
        file(&self.signed)
    }

    /// SHA-256 of the file.
    pub fn hash(&self) -> ReportHash {
        self.hash
    }

    /// How an index names it.
    pub fn entry(&self) -> ReportEntry {
        ReportEntry { epoch: self.epoch, monitor: self.monitor, hash: self.hash }
    }

    /// Adds it to the reports that somebody claims to have used. A monitor can sign any number, so whoever follows such a list
    /// gathers them here.
    ///
    /// # Errors
    /// [`ReportError::Flood`].
    pub fn join(self: Arc<Self>, gathered: &mut Vec<Arc<Self>>) -> Result<(), ReportError> {
        if gathered.iter().filter(|other| other.monitor == self.monitor).count()
            >= Self::MOST_VERSIONS * WINDOW as usize
        {
            return Err(ReportError::Flood(self.monitor));
        }
        gathered.push(self);
        Ok(())
    }

    /// What it says of a node.
    pub fn measurement(&self, node_id: u32) -> Option<&Measurement> {
        self.nodes.binary_search_by_key(&node_id, |measurement| measurement.node).ok().map(|at| &self.nodes[at])
    }
}

impl ReportEntry {
    /// What nym-apis call its file.
    pub fn file_name(&self) -> String {
        format!("{}-{}-{}.json", self.epoch, self.monitor, self.hash)
    }
}

impl Deref for Report {
    type Target = ReportBody;

    fn deref(&self) -> &ReportBody {
        &self.signed.body
    }
}

fn file(signed: &SignedMessage<ReportBody>) -> Vec<u8> {
    serde_json::to_vec(signed).expect("reports are plain structures")
}

impl Monitors {
    /// The signers of key generations, as monitors of the nodes of a mixnet contract. Each counts by its latest identity only: else it
    /// would have one more vote for every ceremony in which it registers another.
    pub fn of<'g>(generations: impl IntoIterator<Item = &'g KeyGeneration>, mixnet: &str) -> Self {
        let mut generations: Vec<_> = generations.into_iter().collect();
        generations.sort_by_key(|generation| generation.epoch_id);
        let mut latest = BTreeMap::new();
        for signer in generations.into_iter().flat_map(|generation| &generation.signers) {
            latest.insert(signer.index, signer.identity.map(MonitorId));
        }
        Self { mixnet: mixnet.to_owned(), identities: latest.into_values().flatten().collect() }
    }

    /// The same with one more monitor.
    #[must_use]
    pub fn with(mut self, monitor: MonitorId) -> Self {
        self.identities.insert(monitor);
        self
    }

    /// Whether this is one of them.
    pub fn contains(&self, monitor: MonitorId) -> bool {
        self.identities.contains(&monitor)
    }

    /// Whether a report is theirs.
    ///
    /// # Errors
    /// [`ReportError::Network`], [`ReportError::Stranger`].
    pub fn check(&self, report: &Report) -> Result<(), ReportError> {
        if report.mixnet != self.mixnet {
            return Err(ReportError::Network);
        }
        self.contains(report.monitor).then_some(()).ok_or(ReportError::Stranger(report.monitor))
    }
}

macro_rules! base58 {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(value_type = String))]
        pub struct $name(#[serde(with = "nym_api_requests::encoding::key_base58")] pub [u8; 32]);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&bs58::encode(self.0).into_string())
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }

        impl FromStr for $name {
            type Err = &'static str;

            fn from_str(text: &str) -> Result<Self, Self::Err> {
                key_of_base58(text).map(Self).ok_or("expected 32 bytes in base58")
            }
        }
    };
}

base58! {
    /// A monitor's ed25519 identity, written in base58.
    MonitorId
}
base58! {
    /// SHA-256 of a report's file, written in base58.
    ReportHash
}
