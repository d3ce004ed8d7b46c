//! What can go wrong while this signer takes part in a key generation.

use std::path::PathBuf;

use nym_dkg::DkgError;
use nym_ecash::EcashError;
use nym_files::FileError;
use nyxd_client::ClientError;

/// Why a step of a key generation did not work. The next pass tries again unless the message says otherwise.
#[derive(Debug, thiserror::Error)]
pub enum CeremonyError {
    /// The chain did not answer, or refused.
    #[error(transparent)]
    Chain(#[from] ClientError),
    /// The chain moved on while its facts were read.
    #[error("the DKG epoch changed during the query: retrying")]
    Moved,
    /// A record could not be read or written. Nothing was sent to the chain.
    #[error("{0}; check that the disk has space and that this user owns the folder")]
    Storage(FileError),
    /// A record that holds something else than what was written there.
    #[error("{} is damaged: {reason}; restore it from a backup, or move it away to skip DKG epoch {epoch}", path.display())]
    DamagedRecord {
        /// The file.
        path: PathBuf,
        /// The DKG epoch that it belongs to.
        epoch: u64,
        /// What is wrong with it.
        reason: String,
    },
    /// The secret key of the generation that is reshared is not on this machine.
    #[error("the signing key of DKG epoch {generation} is missing: this signer can receive a share but cannot deal")]
    NoBaseKey {
        /// The key generation.
        generation: u64,
    },
    /// A computation failed that cannot fail with verified dealings and intact records.
    #[error("this signer cannot complete the key generation of DKG epoch {epoch}: {source}")]
    Dealings {
        /// The DKG epoch.
        epoch: u64,
        /// What the computation reports.
        source: DkgError,
    },
    /// The derived key has a form that the e-cash scheme refuses.
    #[error("the key derived in DKG epoch {epoch} cannot sign: {source}")]
    Key {
        /// The DKG epoch.
        epoch: u64,
        /// What the scheme reports.
        source: EcashError,
    },
    /// A message could not be written as JSON.
    #[error("cannot encode a contract message: {0}")]
    Message(#[from] serde_json::Error),
    /// The signing key could not be kept. Nothing was sent to the chain.
    #[error(transparent)]
    Keys(#[from] crate::keys::KeyError),
    /// A thread of computation died.
    #[error("a key generation task was interrupted and will be retried: {0}")]
    Computation(#[from] tokio::task::JoinError),
}

impl From<FileError> for CeremonyError {
    fn from(error: FileError) -> Self {
        Self::Storage(error)
    }
}

impl CeremonyError {
    /// Whether the chain itself said no.
    pub fn is_refusal(&self) -> bool {
        matches!(self, Self::Chain(error) if error.is_refusal())
    }
}
