//! What programs written for the published SDK call of `nym-credentials-interface` (`docs/protocol/clients-and-exit.md` 2.8).

pub use nym_ecash::{
    BandwidthCredential, BlindedSignature, CoinIndexSignature as AnnotatedCoinIndexSignature, CredentialSpendingData,
    EcashError as CompactEcashError, ExpirationDateSignature as AnnotatedExpirationDateSignature, KeyPairUser,
    PartialWallet, PayInfo, PayInfo as NymPayInfo, Payment, PublicKeyUser, RequestInfo, SecretKeyUser, TicketType,
    TicketType as TicketTypeRepr, VerificationKeyAuth, Wallet, WalletSignatures, WithdrawalRequest,
};
use nym_ecash::{Result, Signature};
use rand::rngs::OsRng;

/// A request for a ticketbook. **Keep it until that is complete**: signers sign no second one for its deposit.
#[derive(Clone, Debug)]
pub struct CredentialSigningData {
    /// What signers get.
    pub withdrawal_request: WithdrawalRequest,
    /// Its secrets.
    pub request_info: RequestInfo,
    /// Whose it is.
    pub ecash_pub_key: PublicKeyUser,
    /// The last day of validity.
    pub expiration_date: time::Date,
    /// What the tickets pay for.
    pub ticketbook_type: TicketType,
}

/// What has a form in bytes (`docs/protocol/crypto.md` §6).
pub trait Bytable: Sized {
    /// That form.
    fn to_byte_vec(&self) -> Vec<u8>;

    /// Reads it, and fails for other bytes.
    fn try_from_byte_slice(bytes: &[u8]) -> Result<Self>;
}

/// The same as text.
pub trait Base58: Bytable {
    /// Letters that are read: base58 takes quadratic time. A verification key has about 1,100.
    const LONGEST_TEXT: usize = 4000;

    /// That text.
    fn to_bs58(&self) -> String {
        bs58::encode(self.to_byte_vec()).into_string()
    }

    /// Reads it, and fails for other text.
    fn try_from_bs58<S: AsRef<str>>(text: S) -> Result<Self> {
        let malformed = |reason| CompactEcashError::Malformed { object: "base58", reason };
        if text.as_ref().len() > Self::LONGEST_TEXT {
            return Err(malformed("it is too long".to_owned()));
        }
        Self::try_from_byte_slice(
            &bs58::decode(text.as_ref()).into_vec().map_err(|error| malformed(error.to_string()))?,
        )
    }
}

macro_rules! forms {
    ($($name:ty),+) => {$(
        impl Bytable for $name {
            fn to_byte_vec(&self) -> Vec<u8> {
                self.to_bytes().into()
            }

            fn try_from_byte_slice(bytes: &[u8]) -> Result<Self> {
                Self::from_bytes(bytes)
            }
        }

        impl Base58 for $name {}
    )+};
}

forms!(
    BlindedSignature,
    PartialWallet,
    PublicKeyUser,
    RequestInfo,
    SecretKeyUser,
    Signature,
    VerificationKeyAuth,
    WalletSignatures,
    WithdrawalRequest
);

/// New keys of an owner of ticketbooks.
pub fn generate_keypair_user() -> KeyPairUser {
    SecretKeyUser::random(&mut OsRng).into()
}

/// Those that follow from a secret.
pub fn generate_keypair_user_from_seed(seed: impl AsRef<[u8]>) -> KeyPairUser {
    KeyPairUser::from_seed(seed.as_ref())
}
