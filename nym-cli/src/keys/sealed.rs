//! The content of a key file: a mnemonic under XChaCha20-Poly1305, keyed by Argon2id of a passphrase.

use argon2::{Algorithm, Argon2, Block, Params, Version};
use chacha20poly1305::aead::{Aead, Payload};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use cosmwasm_std::Binary;
use nyxd_client::PublicKey;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use zeroize::{Zeroize, Zeroizing};

/// The version fixes the algorithms and their costs, so a file cannot ask for weaker or ruinous ones.
const VERSION: u32 = 1;
/// 64 MiB, three passes and four lanes: RFC 9106's setting for machines with little memory.
const COST: (u32, u32, u32) = (64 * 1024, 3, 4);
const NONCE_BYTES: usize = 24;

#[derive(Serialize, Deserialize)]
pub(super) struct Sealed {
    version: u32,
    pub(super) public_key: PublicKey,
    /// Of the public key, so that a damaged file never shows an address that nobody can spend from.
    checksum: Binary,
    pub(super) account_index: u32,
    salt: Binary,
    nonce: Binary,
    ciphertext: Binary,
}

impl Sealed {
    pub(super) fn new(
        words: &str,
        account_index: u32,
        public_key: PublicKey,
        passphrase: &str,
    ) -> Result<Self, String> {
        let (salt, nonce) = (rand::random::<[u8; 16]>().into(), rand::random::<[u8; NONCE_BYTES]>().into());
        let (checksum, ciphertext) = (checksum(&public_key), Binary::default());
        let sealed = Self { version: VERSION, public_key, checksum, account_index, salt, nonce, ciphertext };
        let payload = Payload { msg: words.as_bytes(), aad: &sealed.associated_data() };
        let ciphertext = sealed.cipher(passphrase)?.encrypt(XNonce::from_slice(&sealed.nonce), payload);
        Ok(Self { ciphertext: ciphertext.map_err(|error| error.to_string())?.into(), ..sealed })
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct Versioned {
            version: u32,
        }
        // The parser's own words could quote a secret from a file that is not a key file.
        let damaged =
            || "it is damaged; restore the key from its mnemonic with `nym-cli keys add --recover`".to_owned();
        match serde_json::from_str(text).map_err(|_| damaged())? {
            Versioned { version: VERSION } => {}
            Versioned { version } => return Err(format!("it has version {version}; upgrade nym-cli")),
        }
        let is_whole = |file: &Self| file.nonce.len() == NONCE_BYTES && file.checksum == checksum(&file.public_key);
        serde_json::from_str(text).ok().filter(is_whole).ok_or_else(damaged)
    }

    pub(super) fn open(&self, passphrase: &str) -> Result<Zeroizing<String>, String> {
        let payload = Payload { msg: &self.ciphertext, aad: &self.associated_data() };
        let words = self.cipher(passphrase)?.decrypt(XNonce::from_slice(&self.nonce), payload).ok();
        let words = words.and_then(|words| String::from_utf8(words).ok()).map(Zeroizing::new);
        words.ok_or_else(|| "the passphrase is wrong, or the file was changed".into())
    }

    /// Binds the fields that are stored in the clear.
    fn associated_data(&self) -> Vec<u8> {
        [&self.version.to_be_bytes()[..], &self.account_index.to_be_bytes(), &self.public_key.to_bytes()].concat()
    }

    fn cipher(&self, passphrase: &str) -> Result<XChaCha20Poly1305, String> {
        let (memory, passes, lanes) = COST;
        let params = Params::new(memory, passes, lanes, None).map_err(|error| error.to_string())?;
        let (mut blocks, mut key) = (vec![Block::new(); params.block_count()], Zeroizing::new([0; 32]));
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
        let derived = argon2.hash_password_into_with_memory(passphrase.as_bytes(), &self.salt, &mut *key, &mut blocks);
        blocks.iter_mut().for_each(Zeroize::zeroize);
        derived.map_err(|error| error.to_string())?;
        XChaCha20Poly1305::new_from_slice(&*key).map_err(|error| error.to_string())
    }
}

fn checksum(key: &PublicKey) -> Binary {
    Sha256::digest(key.to_bytes())[..4].to_vec().into()
}
