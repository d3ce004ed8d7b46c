//! The key that a ticketbook is issued to, which a double spend reveals (`docs/protocol/crypto.md` §1.3, §5.1).

use ed25519_dalek::SigningKey;
use nym_ecash::{EcashDay, IssuanceTicketBook, SecretKeyUser, TicketType};
use nyxd_client::Ledger;
use nyxd_client::ecash::contract::constants::SHARED_KEY_SEED;
use nyxd_client::ecash::contract::state::SHARED_KEY_ADOPTED_AT;
use rand::rngs::OsRng;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::store::Purchase;
use crate::{Apis, Buyer, Result};

const KEY_DOMAIN: &[u8] = b"key of one ticketbook 1";
const TAG_DOMAIN: &[u8] = b"buyer of one deposit 1";
/// The rest of a deposit's private key is a tag. Under the shared key these bytes are all that hides the wallet secret of a
/// pending ticketbook.
const RANDOM_BYTES: usize = 24;

/// Whether a pending ticketbook was bought by `user`: with that key itself, with a new one or with the shared one.
pub fn is_bought_by(pending: &IssuanceTicketBook, user: &SecretKeyUser) -> bool {
    belongs_to(user, pending.ecash_keypair.secret_key(), &pending.signing_key)
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PurchaseKey {
    /// The user's own.
    User,
    /// The published key, which names no buyer.
    Shared,
    /// Derived from the user's and the deposit's, so that a blacklisting does not block later purchases.
    New,
}

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// The shared key only where it cannot be blacklisted. Elsewhere anybody could have a purchase's deposit withheld.
    ///
    /// No contract takes its adoption back, so no later answer does.
    pub(crate) async fn default_key(&self) -> Result<PurchaseKey> {
        let contract = self.ecash.address();
        if self.store.has_shared_key(contract).await? {
            return Ok(PurchaseKey::Shared);
        }
        let proved =
            self.prove(|state| async move { state.stored(contract, SHARED_KEY_ADOPTED_AT.as_slice()).await }).await;
        let is_adopted = match proved {
            Ok(Some(height)) => !height.is_empty(),
            Ok(None) => self.ecash.is_shared_key_adopted().await?,
            // An endpoint that withholds the proof must not make the client buy under a key that names it.
            Err(_) if self.ecash.is_shared_key_adopted().await? => return Ok(PurchaseKey::Shared),
            Err(error) => return Err(error.into()),
        };
        if !is_adopted {
            return Ok(PurchaseKey::New);
        }
        self.store.note_shared_key(contract).await?;
        Ok(PurchaseKey::Shared)
    }
}

impl PurchaseKey {
    pub(crate) fn purchase(self, user: &SecretKeyUser, ticket_type: TicketType, expiration: EcashDay) -> Purchase {
        let deposit_key = SigningKey::from_bytes(&tagged(user, &Zeroizing::new(rand::random())));
        let key = match self {
            Self::User => user.clone(),
            Self::Shared => SecretKeyUser::from_seed(SHARED_KEY_SEED),
            Self::New => derive(user, deposit_key.as_bytes()),
        };
        Purchase { deposit_key, ..Purchase::new(&key, ticket_type, expiration, &mut OsRng) }
    }
}

/// Lets users who share a store each recognise their purchases. The deposit keys of earlier releases have no tag.
pub(crate) fn belongs_to(user: &SecretKeyUser, key: &SecretKeyUser, deposit_key: &[u8; 32]) -> bool {
    *tagged(user, deposit_key) == *deposit_key || key == user || *key == derive(user, deposit_key)
}

/// The first bytes of `seed`, followed by their MAC under the user's key.
fn tagged(user: &SecretKeyUser, seed: &[u8; 32]) -> Zeroizing<[u8; 32]> {
    let (user, mut tagged) = (Zeroizing::new(user.to_bytes()), Zeroizing::new(*seed));
    let (random, tag) = tagged.split_at_mut(RANDOM_BYTES);
    let mac = Sha256::new_with_prefix(TAG_DOMAIN).chain_update(user.as_slice()).chain_update(&*random).finalize();
    tag.copy_from_slice(&mac[RANDOM_BYTES..]);
    tagged
}

fn derive(user: &SecretKeyUser, deposit_key: &[u8; 32]) -> SecretKeyUser {
    let user = Zeroizing::new(user.to_bytes());
    SecretKeyUser::from_seed(&Zeroizing::new([KEY_DOMAIN, user.as_slice(), deposit_key].concat()))
}
