//! How a client that is registered says who it is (3.6).

use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use nym_packets::{Identity, SessionKey};
use rand::{CryptoRng, RngCore};
use serde::{Deserialize, Serialize};

use crate::encoding::base64;
use crate::{GatewayProtocolError, OLDEST_PROTOCOL, PROTOCOL};

/// Seconds that the clocks of client and gateway may be apart.
const MOST_SKEW: u64 = 120;

/// A client's request to go on with the key that it has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Authentication {
    /// The protocol that the client wants to speak.
    pub protocol_version: u8,
    client_identity: [u8; 32],
    /// The identity once more, under the session key.
    #[serde(with = "base64")]
    address_ciphertext: Vec<u8>,
    #[serde(with = "base64")]
    nonce: Vec<u8>,
    /// Seconds since the start of 1970.
    pub request_unix_timestamp: u64,
    request_signature: Vec<u8>,
}

impl Authentication {
    /// A request made at `now`, in seconds since the start of 1970. Gateways refuse a second one of the same second.
    pub fn new(identity: &SigningKey, key: &SessionKey, now: u64, rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let client_identity = identity.verifying_key().to_bytes();
        let (nonce, address_ciphertext) = key.encrypt(&client_identity, rng);
        let mut request = Self {
            protocol_version: PROTOCOL,
            client_identity,
            address_ciphertext,
            nonce: nonce.to_vec(),
            request_unix_timestamp: now,
            request_signature: Vec::new(),
        };
        request.request_signature = identity.sign(&request.signed_bytes()).to_bytes().to_vec();
        request
    }

    /// Whose request it is, as far as its signature and time tell; [`Self::knows`] tells the rest.
    ///
    /// # Errors
    /// Protocols that are not spoken any more or not yet, clocks that are wrong, signatures of others.
    pub fn verify(&self, now: u64) -> Result<Identity, GatewayProtocolError> {
        if !(OLDEST_PROTOCOL..=PROTOCOL).contains(&self.protocol_version) {
            let (oldest, newest) = (OLDEST_PROTOCOL, PROTOCOL);
            return Err(GatewayProtocolError::Version { got: self.protocol_version, oldest, newest });
        }
        let skew = now.abs_diff(self.request_unix_timestamp);
        if skew > MOST_SKEW {
            return Err(GatewayProtocolError::Clock(skew));
        }
        let key = VerifyingKey::from_bytes(&self.client_identity).map_err(|_| GatewayProtocolError::Identity)?;
        let signature = Signature::from_slice(&self.request_signature);
        let verified = signature.and_then(|signature| key.verify_strict(&self.signed_bytes(), &signature));
        verified.map_err(|_| GatewayProtocolError::Signature)?;
        Identity::from_bytes(self.client_identity).map_err(|_| GatewayProtocolError::Identity)
    }

    /// Whether the client has the key that it registered with.
    pub fn knows(&self, key: &SessionKey) -> bool {
        key.decrypt(&self.nonce, &self.address_ciphertext).is_ok_and(|identity| identity == self.client_identity)
    }

    fn signed_bytes(&self) -> Vec<u8> {
        let (version, time) = ([self.protocol_version], self.request_unix_timestamp.to_be_bytes());
        let parts = [version.as_slice(), &self.client_identity, &self.address_ciphertext, &self.nonce, &time];
        parts.concat()
    }
}
