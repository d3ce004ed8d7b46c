//! A client's files as the settings of programs name them.

use std::path::{Path, PathBuf};

use nym_pemstore::KeyPairPath;
use serde::{Deserialize, Serialize};

use super::StoragePaths;

/// All files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "as in `StoragePaths`")]
pub struct CommonClientPaths {
    pub keys: ClientKeysPaths,
    pub gateway_registrations: PathBuf,
    pub credentials_database: PathBuf,
    pub reply_surb_database: PathBuf,
}

/// Those of its keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "as in `StoragePaths`")]
pub struct ClientKeysPaths {
    pub private_identity_key_file: PathBuf,
    pub public_identity_key_file: PathBuf,
    pub private_encryption_key_file: PathBuf,
    pub public_encryption_key_file: PathBuf,
    pub ack_key_file: PathBuf,
}

impl CommonClientPaths {
    /// The usual files in a folder.
    pub fn new_base(folder: impl AsRef<Path>) -> Self {
        let folder = folder.as_ref();
        Self {
            keys: ClientKeysPaths::new_base(folder),
            gateway_registrations: folder.join("gateway_registration.json"),
            credentials_database: folder.join("credentials_database.db"),
            reply_surb_database: folder.join("replies.bin"),
        }
    }
}

impl ClientKeysPaths {
    /// The usual files in a folder.
    pub fn new_base(folder: impl AsRef<Path>) -> Self {
        let folder = folder.as_ref();
        Self {
            private_identity_key_file: folder.join("private_identity.pem"),
            public_identity_key_file: folder.join("public_identity.pem"),
            private_encryption_key_file: folder.join("private_encryption.pem"),
            public_encryption_key_file: folder.join("public_encryption.pem"),
            ack_key_file: folder.join("ack_key.pem"),
        }
    }

    /// The two of the identity.
    pub fn identity_key_pair_path(&self) -> KeyPairPath {
        KeyPairPath::new(self.private_identity_key(), self.public_identity_key())
    }

    /// The two of the key for messages.
    pub fn encryption_key_pair_path(&self) -> KeyPairPath {
        KeyPairPath::new(self.private_encryption_key(), self.public_encryption_key())
    }

    /// One of the files that are there.
    pub fn any_file_exists_and_return(&self) -> Option<PathBuf> {
        let pairs = [self.identity_key_pair_path(), self.encryption_key_pair_path()];
        let halves = pairs.into_iter().flat_map(|pair| [pair.public_key_path, pair.private_key_path]);
        halves.chain([self.ack_key_file.clone()]).find(|file| file.exists())
    }

    /// Whether there is one.
    pub fn any_file_exists(&self) -> bool {
        self.any_file_exists_and_return().is_some()
    }
}

#[allow(missing_docs, reason = "they lend the fields")]
impl ClientKeysPaths {
    pub fn private_identity_key(&self) -> &Path {
        &self.private_identity_key_file
    }

    pub fn public_identity_key(&self) -> &Path {
        &self.public_identity_key_file
    }

    pub fn private_encryption_key(&self) -> &Path {
        &self.private_encryption_key_file
    }

    pub fn public_encryption_key(&self) -> &Path {
        &self.public_encryption_key_file
    }

    pub fn ack_key(&self) -> &Path {
        &self.ack_key_file
    }
}

impl From<CommonClientPaths> for StoragePaths {
    fn from(paths: CommonClientPaths) -> Self {
        Self {
            private_identity: paths.keys.private_identity_key_file,
            public_identity: paths.keys.public_identity_key_file,
            private_encryption: paths.keys.private_encryption_key_file,
            public_encryption: paths.keys.public_encryption_key_file,
            ack_key: paths.keys.ack_key_file,
            gateway_registrations: paths.gateway_registrations,
            credential_database_path: paths.credentials_database,
            reply_surb_database_path: paths.reply_surb_database,
        }
    }
}

impl From<StoragePaths> for CommonClientPaths {
    fn from(paths: StoragePaths) -> Self {
        Self {
            keys: ClientKeysPaths {
                private_identity_key_file: paths.private_identity,
                public_identity_key_file: paths.public_identity,
                private_encryption_key_file: paths.private_encryption,
                public_encryption_key_file: paths.public_encryption,
                ack_key_file: paths.ack_key,
            },
            gateway_registrations: paths.gateway_registrations,
            credentials_database: paths.credential_database_path,
            reply_surb_database: paths.reply_surb_database_path,
        }
    }
}
