//! Keys that two sides derive from their X25519 keys.

use zeroize::Zeroizing;

use crate::{PublicKey, SecretKey};

/// HKDF (RFC 5869) over HMAC-BLAKE3, without info, of what the keys share. No salt is an empty one.
pub(crate) fn agreed_key<const N: usize>(secret: &SecretKey, public: &PublicKey, salt: &[u8]) -> Zeroizing<[u8; N]> {
    const { assert!(N <= 32, "longer keys take more than one round") };
    let extracted = Zeroizing::new(hmac_blake3(salt, &secret.shared_with(public)));
    let expanded = Zeroizing::new(hmac_blake3(&*extracted, &[1]));
    Zeroizing::new(std::array::from_fn(|index| expanded[index]))
}

/// HMAC (RFC 2104) with BLAKE3 as a plain hash with blocks of 64 bytes, not its keyed mode. Keys have 64 bytes at most.
fn hmac_blake3(key: &[u8], message: &[u8]) -> [u8; 32] {
    debug_assert!(key.len() <= 64, "longer keys would have to be hashed");
    let padded = |pad: u8| Zeroizing::new(std::array::from_fn::<u8, 64, _>(|index| key.get(index).unwrap_or(&0) ^ pad));
    let inner = blake3::Hasher::new().update(&*padded(0x36)).update(message).finalize();
    *blake3::Hasher::new().update(&*padded(0x5c)).update(inner.as_bytes()).finalize().as_bytes()
}
