//! Keys as `jwt-simple` has them. `scripts/interop` runs this.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use jwt_simple::prelude::{Claims, Duration, EdDSAKeyPairLike, EdDSAPublicKeyLike, NoCustomClaims};
use nym_client_core::ed25519;

#[test]
fn a_token_verifies_under_its_signers_identity_only() {
    let [signer, other] = [1, 2].map(|seed| ed25519::KeyPair::from_private(&[seed; 32]));
    let token = signer.to_jwt_compatible_keys().sign(Claims::create(Duration::from_days(1))).unwrap();
    let verifies = |pair: &ed25519::KeyPair| {
        pair.public_key().to_jwt_compatible_key().verify_token::<NoCustomClaims>(&token, None).is_ok()
    };
    assert!(verifies(&signer) && !verifies(&other));
}
