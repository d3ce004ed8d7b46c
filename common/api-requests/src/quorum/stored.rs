//! The stored form of a key generation. The master key is computed again when it is read.

use nym_ecash::VerificationKeyAuth;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use url::Url;

use super::{KeyGeneration, Signer};

#[derive(Serialize, Deserialize)]
struct StoredGeneration {
    epoch_id: u64,
    threshold: usize,
    #[serde(default)]
    usable_until: Option<i64>,
    signers: Vec<StoredSigner>,
}

#[derive(Serialize, Deserialize)]
struct StoredSigner {
    index: u64,
    owner: String,
    announce_address: Url,
    identity: Option<[u8; 32]>,
    key: String,
}

impl Serialize for KeyGeneration {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let signers = self.signers.iter().cloned().map(|Signer { index, owner, api, identity, key }| StoredSigner {
            index,
            owner,
            announce_address: api,
            identity,
            key: key.to_base58(),
        });
        let Self { epoch_id, threshold, usable_until, .. } = *self;
        StoredGeneration { epoch_id, threshold, usable_until, signers: signers.collect() }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for KeyGeneration {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let stored = StoredGeneration::deserialize(deserializer)?;
        let mut signers = Vec::new();
        for StoredSigner { index, owner, announce_address: api, identity, key } in stored.signers {
            let key = VerificationKeyAuth::from_base58(&key).map_err(D::Error::custom)?;
            signers.push(Signer { index, owner, api, identity, key });
        }
        Self::new(stored.epoch_id, stored.threshold, stored.usable_until, signers).map_err(D::Error::custom)
    }
}
