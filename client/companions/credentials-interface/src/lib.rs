//! What programs written for the published SDK call of `nym-credentials-interface` (`docs/protocol/clients-and-exit.md` 2.8).

pub use nym_ecash::{
    CoinIndexSignature as AnnotatedCoinIndexSignature, CredentialSpendingData,
    ExpirationDateSignature as AnnotatedExpirationDateSignature, TicketType, TicketType as TicketTypeRepr,
    VerificationKeyAuth,
};
