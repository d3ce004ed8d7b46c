//! The same keys as `jwt-simple` has them.

use jwt_simple::algorithms::{Ed25519KeyPair, Ed25519PublicKey};
use zeroize::Zeroizing;

use super::{KeyPair, PrivateKey, PublicKey};

impl PublicKey {
    /// For verifying tokens.
    pub fn to_jwt_compatible_key(&self) -> Ed25519PublicKey {
        Ed25519PublicKey::from_bytes(self.as_bytes()).expect("any 32 bytes are taken")
    }
}

impl From<PublicKey> for Ed25519PublicKey {
    fn from(key: PublicKey) -> Self {
        key.to_jwt_compatible_key()
    }
}

impl PrivateKey {
    /// For signing tokens.
    pub fn to_jwt_compatible_keys(&self) -> Ed25519KeyPair {
        Ed25519KeyPair::from_bytes(&*Zeroizing::new(self.0.to_keypair_bytes())).expect("the halves belong together")
    }
}

impl KeyPair {
    /// For signing tokens.
    pub fn to_jwt_compatible_keys(&self) -> Ed25519KeyPair {
        self.private.to_jwt_compatible_keys()
    }
}
