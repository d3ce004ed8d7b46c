//! The accounts of a mnemonic: keys at m/44'/118'/0'/0/i, as every wallet of a Cosmos chain derives them.

use std::fmt::Write as _;

use bip32::{ChildNumber, DerivationPath, PrivateKey, PublicKey as _, XPrv};
use ripemd::Ripemd160;
use sha2::{Digest as _, Sha256, Sha512};
use zeroize::Zeroizing;

use crate::address;

/// The mnemonic used when none is given: the one that development chains everywhere share. Everybody knows its keys;
/// whatever they hold on a public network is lost.
pub const PUBLIC_MNEMONIC: &str = "test test test test test test test test test test test junk";

/// The most accounts that are derived from one mnemonic.
pub(crate) const MAX_ACCOUNTS: u32 = 10_000;

/// Why a mnemonic gives no accounts.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MnemonicError {
    /// A number of words that no mnemonic has.
    #[error("the mnemonic has {0} words; give 12, 15, 18, 21 or 24")]
    WordCount(usize),
    /// A word outside the list. Only its place is told, the word is secret.
    #[error("word {0} of the mnemonic is not in the English word list; check its spelling")]
    UnknownWord(usize),
    /// The words do not belong together.
    #[error("the mnemonic's checksum is wrong; check the order of its words")]
    Checksum,
    /// Something else.
    #[error("the mnemonic gives no key: {0}; choose another one")]
    Derivation(String),
}

/// An account of a mnemonic.
#[derive(Clone)]
pub struct DerivedAccount {
    /// Its place in the derivation path.
    pub index: u32,
    /// Its bech32 address.
    pub address: String,
    /// Its secret key.
    pub secret: Zeroizing<[u8; 32]>,
}

/// The first `count` accounts of a mnemonic.
///
/// # Errors
/// [`MnemonicError`].
pub fn derive_accounts(words: &str, count: u32) -> Result<Vec<DerivedAccount>, MnemonicError> {
    let mnemonic = nym_files::mnemonic(words).map_err(|error| match error {
        nym_files::MnemonicError::WordCount(count) => MnemonicError::WordCount(count),
        nym_files::MnemonicError::UnknownWord(position) => MnemonicError::UnknownWord(position),
        nym_files::MnemonicError::Checksum => MnemonicError::Checksum,
        other => MnemonicError::Derivation(other.to_string()),
    })?;
    // BIP 39's seed without a passphrase. `Mnemonic::to_seed` has a slower SHA-512, and every start waits for it.
    // Room for 24 words of 8 letters: a string that grows leaves copies behind that nobody wipes.
    let (mut sentence, mut seed) = (Zeroizing::new(String::with_capacity(24 * 9)), Zeroizing::new([0; 64]));
    write!(sentence, "{mnemonic}").expect("a string takes all text");
    pbkdf2::pbkdf2_hmac::<Sha512>(sentence.as_bytes(), b"mnemonic", 2048, seed.as_mut_slice());
    let wrong = |error: bip32::Error| MnemonicError::Derivation(error.to_string());
    let parent: DerivationPath = "m/44'/118'/0'/0".parse().map_err(wrong)?;
    let parent = XPrv::derive_from_path(seed.as_slice(), &parent).map_err(wrong)?;
    // Not `XPrv::derive_child`, which computes the parent's public key anew for each child.
    let (public_parent, chain_code) = (parent.public_key(), parent.attrs().chain_code);
    (0..count)
        .map(|index| {
            let number = ChildNumber::new(index, false).map_err(wrong)?;
            let (tweak, _) = public_parent.public_key().derive_tweak(&chain_code, number).map_err(wrong)?;
            let secret = bip32::secp256k1::SecretKey::from(parent.private_key()).derive_child(tweak).map_err(wrong)?;
            let secret = Zeroizing::new(PrivateKey::to_bytes(&secret));
            let mut key = secp256k1::SecretKey::from_byte_array(*secret).map_err(|_| wrong(bip32::Error::Crypto))?;
            let hash = Ripemd160::digest(Sha256::digest(key.public_key(secp256k1::SECP256K1).serialize()));
            key.non_secure_erase();
            Ok(DerivedAccount { index, address: address::encode(&hash), secret })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

    use super::*;

    #[test]
    fn the_known_words_give_the_known_address() {
        let words = format!("{}art", "abandon ".repeat(23));
        let accounts = derive_accounts(&words, 2).unwrap();
        assert_eq!(accounts[0].address, "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6");
        assert_ne!(accounts[1].address, accounts[0].address);
    }

    #[test]
    fn each_account_is_that_of_its_whole_path() {
        let seed = nym_files::mnemonic(PUBLIC_MNEMONIC).unwrap().to_seed("");
        for account in derive_accounts(PUBLIC_MNEMONIC, 5).unwrap() {
            let path = format!("m/44'/118'/0'/0/{}", account.index).parse().unwrap();
            let key = XPrv::derive_from_path(seed, &path).unwrap();
            assert_eq!(*account.secret, key.to_bytes());
            assert_eq!(
                account.address,
                address::encode(&Ripemd160::digest(Sha256::digest(key.public_key().to_bytes())))
            );
        }
    }

    #[test]
    fn wrong_words_say_what_is_wrong_without_repeating_them() {
        assert_eq!(derive_accounts("abandon abandon", 1).err(), Some(MnemonicError::WordCount(2)));
        let misspelt = PUBLIC_MNEMONIC.replacen("test", "tset", 1);
        assert_eq!(derive_accounts(&misspelt, 1).err(), Some(MnemonicError::UnknownWord(1)));
        let disordered = format!("{}abandon", "abandon ".repeat(11));
        assert_eq!(derive_accounts(&disordered, 1).err(), Some(MnemonicError::Checksum));
        assert_eq!(derive_accounts(PUBLIC_MNEMONIC, 10).unwrap().len(), 10);
    }
}
