//! The keys that a client derives for a gateway (`docs/protocol/clients-and-exit.md` 2.3). Addresses depend on their bytes.

use hkdf::Hkdf;
use sha2::Sha512;
use zeroize::Zeroizing;

use crate::{NodeIdentity, ed25519, x25519};

/// The identity that the owner of `stored` has at a gateway.
pub fn identity_at(stored: &ed25519::KeyPair, gateway: NodeIdentity) -> ed25519::KeyPair {
    let secret = Zeroizing::new(stored.private_key().to_bytes());
    ed25519::KeyPair::from_private(&derive(b"nym gateway identity 1", &secret, gateway))
}

/// The encryption key that the owner of `stored` has at a gateway.
pub fn encryption_at(stored: &x25519::KeyPair, gateway: NodeIdentity) -> x25519::KeyPair {
    x25519::PrivateKey::from_secret(*derive(b"nym gateway encryption 1", stored.private_key().as_bytes(), gateway))
        .into()
}

fn derive(label: &[u8], secret: &[u8; 32], gateway: NodeIdentity) -> Zeroizing<[u8; 32]> {
    let mut derived = Zeroizing::new([0; 32]);
    let expanded = Hkdf::<Sha512>::new(Some(label), secret).expand(gateway.as_bytes(), &mut *derived);
    expanded.expect("32 bytes are less than one block");
    derived
}
