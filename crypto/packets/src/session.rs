//! The key of a client and its gateway (3.5), and the binary frames between them (3.8).

use std::fmt;

use aes_gcm_siv::aead::{Aead, KeyInit};
use aes_gcm_siv::{Aes256GcmSiv, Nonce};
use rand::{CryptoRng, RngCore};
use zeroize::{Zeroize, ZeroizeOnDrop};

use crate::agreement::agreed_key;
use crate::error::{exactly, take};
use crate::{ForwardForm, ForwardRequest, PacketError, PublicKey, SecretKey};

const ENCRYPTED: u8 = 1;
/// Kinds of frames from clients: the two forms of a request to forward a packet.
const FORWARD_V1: u8 = 1;
const FORWARD_V2: u8 = 2;
/// The kind of frames from gateways.
const PUSH: u8 = 1;

/// The AES-256-GCM-SIV key that a client and its gateway have agreed on (3.5).
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub struct SessionKey([u8; 32]);

impl SessionKey {
    /// Bytes of the nonce that travels beside a ciphertext.
    pub const NONCE_LEN: usize = 12;

    /// The key that follows from both sides' ephemeral keys and the client's salt.
    pub fn agree(own: &SecretKey, theirs: &PublicKey, salt: &[u8; 16]) -> Self {
        Self(*agreed_key(own, theirs, salt))
    }

    /// Takes the agreed bytes.
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// The bytes, to be stored for the next connection.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// A client's frame: asks to forward a packet.
    pub fn seal_request(
        &self,
        request: &ForwardRequest,
        form: ForwardForm,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Vec<u8> {
        let kind = if form == ForwardForm::V1 { FORWARD_V1 } else { FORWARD_V2 };
        self.seal(kind, &request.to_bytes(form), rng)
    }

    /// Reads a client's frame.
    ///
    /// # Errors
    /// Unknown kinds, frames of another session, malformed requests.
    pub fn open_request(&self, frame: &[u8]) -> Result<ForwardRequest, PacketError> {
        let (kind, request) = self.open(frame)?;
        let form = match kind {
            FORWARD_V1 => ForwardForm::V1,
            FORWARD_V2 => ForwardForm::V2,
            value => return Err(PacketError::UnknownTag { what: "kind of frame from a client", value }),
        };
        ForwardRequest::from_bytes(&request, form)
    }

    /// A gateway's frame: a delivered message or ack.
    pub fn seal_push(&self, message: &[u8], rng: &mut (impl RngCore + CryptoRng)) -> Vec<u8> {
        self.seal(PUSH, message, rng)
    }

    /// Reads a gateway's frame. 21 bytes are an ack, anything else is a message.
    ///
    /// # Errors
    /// Unknown kinds, frames of another session.
    pub fn open_push(&self, frame: &[u8]) -> Result<Vec<u8>, PacketError> {
        match self.open(frame)? {
            (PUSH, message) => Ok(message),
            (value, _) => Err(PacketError::UnknownTag { what: "kind of frame from a gateway", value }),
        }
    }

    /// Encrypts what a control message carries, and returns the nonce with the ciphertext.
    pub fn encrypt(&self, content: &[u8], rng: &mut (impl RngCore + CryptoRng)) -> ([u8; Self::NONCE_LEN], Vec<u8>) {
        let mut nonce = [0; Self::NONCE_LEN];
        rng.fill_bytes(&mut nonce);
        (nonce, self.encrypt_with(&nonce, content))
    }

    /// The same under a given nonce. One that is used twice shows whether the contents were the same.
    pub fn encrypt_with(&self, nonce: &[u8; Self::NONCE_LEN], content: &[u8]) -> Vec<u8> {
        self.cipher().encrypt(nonce.into(), content).expect("only contents of 64 GiB and more are too long")
    }

    /// Decrypts what a control message carries.
    ///
    /// # Errors
    /// Nonces of another length, ciphertexts of another session.
    pub fn decrypt(&self, nonce: &[u8], ciphertext: &[u8]) -> Result<Vec<u8>, PacketError> {
        let nonce = exactly::<{ Self::NONCE_LEN }>(nonce, "nonce")?;
        self.cipher().decrypt(Nonce::from_slice(nonce), ciphertext).map_err(|_| PacketError::WrongSessionKey)
    }

    fn seal(&self, kind: u8, content: &[u8], rng: &mut (impl RngCore + CryptoRng)) -> Vec<u8> {
        let (nonce, sealed) = self.encrypt(content, rng);
        [&[kind, ENCRYPTED], nonce.as_slice(), &sealed].concat()
    }

    fn open(&self, frame: &[u8]) -> Result<(u8, Vec<u8>), PacketError> {
        const WHAT: &str = "frame of a session";
        let ([kind, flag], rest) = take(frame, WHAT)?;
        if *flag != ENCRYPTED {
            return Err(PacketError::UnknownTag { what: "flag of an encrypted frame", value: *flag });
        }
        let (nonce, sealed) = take::<{ Self::NONCE_LEN }>(rest, WHAT)?;
        Ok((*kind, self.decrypt(nonce, sealed)?))
    }

    fn cipher(&self) -> Aes256GcmSiv {
        Aes256GcmSiv::new((&self.0).into())
    }
}

impl fmt::Debug for SessionKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("SessionKey(..)")
    }
}
