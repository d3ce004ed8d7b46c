//! `from_bytes` as `TryFrom`, which is how programs for the published crate read these.

use crate::{
    BlindedSignature, EcashError, PartialWallet, Payment, RequestInfo, Result, Signature, VerificationKeyAuth,
    WalletSignatures, WithdrawalRequest,
};

macro_rules! try_from_bytes {
    ($($type:ty),*) => {$(
        impl TryFrom<&[u8]> for $type {
            type Error = EcashError;

            fn try_from(bytes: &[u8]) -> Result<Self> {
                Self::from_bytes(bytes)
            }
        }
    )*};
}

try_from_bytes!(VerificationKeyAuth, Signature, BlindedSignature, Payment);
try_from_bytes!(WithdrawalRequest, RequestInfo, PartialWallet, WalletSignatures);
