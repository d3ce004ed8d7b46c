//! Single products by s2n-bignum's assembly, through `graviola`. It always clamps the integer.

use graviola::key_agreement::x25519::{PublicKey, StaticPrivateKey};

/// The library panics on a processor without these.
pub(super) fn is_available() -> bool {
    is_x86_feature_detected!("adx")
        && is_x86_feature_detected!("aes")
        && is_x86_feature_detected!("avx")
        && is_x86_feature_detected!("avx2")
        && is_x86_feature_detected!("bmi1")
        && is_x86_feature_detected!("bmi2")
        && is_x86_feature_detected!("pclmulqdq")
}

pub(super) fn multiply_base(integer: &[u8; 32]) -> [u8; 32] {
    StaticPrivateKey::from_array(integer).public_key().as_bytes()
}

/// The library's only error is a result of zero.
pub(super) fn multiply(u: &[u8; 32], integer: &[u8; 32]) -> [u8; 32] {
    let product = StaticPrivateKey::from_array(integer).diffie_hellman(&PublicKey::from_array(u));
    product.map_or([0; 32], |product| product.as_bytes())
}
