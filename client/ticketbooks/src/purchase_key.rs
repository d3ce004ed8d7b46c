//! The key that a ticketbook is issued to. A double spend blacklists that key, so with one key per ticketbook an accident
//! does not block later purchases.

use ed25519_dalek::SigningKey;
use nym_ecash::{EcashDay, IssuanceTicketBook, SecretKeyUser, TicketType};
use rand::rngs::OsRng;
use zeroize::Zeroizing;

use crate::store::Purchase;

const DOMAIN: &[u8] = b"key of one ticketbook 1";

/// Whether a pending ticketbook was bought by `user`, with that key itself or with a new one.
pub fn is_bought_by(pending: &IssuanceTicketBook, user: &SecretKeyUser) -> bool {
    belongs_to(user, pending.ecash_keypair.secret_key(), &pending.signing_key)
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PurchaseKey {
    /// The user's own.
    User,
    /// Derived from the user's and the deposit's, so that users who share a store each recognise their purchases.
    New,
}

impl PurchaseKey {
    pub(crate) fn purchase(self, user: &SecretKeyUser, ticket_type: TicketType, expiration: EcashDay) -> Purchase {
        let deposit_key = SigningKey::from_bytes(&Zeroizing::new(rand::random()));
        let key = if self == Self::New { derive(user, deposit_key.as_bytes()) } else { user.clone() };
        Purchase { deposit_key, ..Purchase::new(&key, ticket_type, expiration, &mut OsRng) }
    }
}

pub(crate) fn belongs_to(user: &SecretKeyUser, key: &SecretKeyUser, deposit_key: &[u8; 32]) -> bool {
    key == user || *key == derive(user, deposit_key)
}

fn derive(user: &SecretKeyUser, deposit_key: &[u8; 32]) -> SecretKeyUser {
    let user = Zeroizing::new(user.to_bytes());
    SecretKeyUser::from_seed(&Zeroizing::new([DOMAIN, user.as_slice(), deposit_key].concat()))
}
