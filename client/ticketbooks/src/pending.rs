//! A purchase in two halves, for callers that keep it in between as a pending ticketbook (`docs/protocol/crypto.md` §6.3).
//!
//! That form has no room for the request, and a signer signs only one for a deposit. So the request follows from the secrets of the
//! pending ticketbook, and is the same in every run. Under the shared key, the deposit's private key is its only secret.

use ed25519_dalek::SigningKey;
use nym_ecash::{IssuanceTicketBook, IssuedTicketBook, SecretKeyUser, Stored, TicketType};
use nyxd_client::Ledger;
use rand::SeedableRng;
use rand_chacha::ChaCha20Rng;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::purchase_key::PurchaseKey;
use crate::store::{Purchase, Stage};
use crate::{Apis, Buyer, Progress, Result, Store};

/// To be changed with the way in which requests are made: two proofs with the same randomness reveal their secrets.
const REQUEST_DOMAIN: &str = "request of a pending ticketbook 1";

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// The first half of [`Self::issue`]: the deposit of an interrupted purchase, or else a new one.
    ///
    /// # Errors
    /// As [`Self::issue`].
    pub async fn deposit(
        &self,
        user: &SecretKeyUser,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuanceTicketBook> {
        self.deposit_for(user, PurchaseKey::User, ticket_type, progress).await
    }

    /// The first half of [`Self::issue_with_new_key`].
    ///
    /// # Errors
    /// As [`Self::issue`].
    pub async fn deposit_with_new_key(
        &self,
        user: &SecretKeyUser,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuanceTicketBook> {
        self.deposit_for(user, self.default_key().await?, ticket_type, progress).await
    }

    async fn deposit_for(
        &self,
        user: &SecretKeyUser,
        key: PurchaseKey,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuanceTicketBook> {
        for purchase in self.unfinished(user, key, ticket_type).await? {
            if !purchase.is_second_request
                && let Some(deposit_id) = self.deposit_of(&purchase, progress).await?
            {
                return Ok(purchase.pending(deposit_id));
            }
        }
        self.begin(user, key, ticket_type, progress).await.map(|(purchase, deposit_id)| purchase.pending(deposit_id))
    }

    /// The second half, with any store. **A second call gives the same tickets again.**
    ///
    /// # Errors
    /// As [`Self::issue`].
    pub async fn issue_pending(
        &self,
        pending: &IssuanceTicketBook,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuedTicketBook> {
        let purchase = self.store.keep_pending(pending).await?;
        self.redeem(purchase, pending.deposit_id, progress).await.map_err(|error| error.after(pending.deposit_id))
    }
}

impl Store {
    /// The purchases that are paid for.
    ///
    /// # Errors
    /// When the database fails or a row is unusable.
    pub async fn pending(&self) -> Result<Vec<IssuanceTicketBook>> {
        let paid = |purchase: Purchase| match purchase.stage {
            Stage::Paid { deposit_id, .. } => Some(purchase.pending(deposit_id)),
            _ => None,
        };
        Ok(self.purchases().await?.into_iter().filter_map(paid).collect())
    }

    /// Keeps one as a purchase that signers may have seen. A request that they have seen from this store stays.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn keep_pending(&self, pending: &IssuanceTicketBook) -> Result<Purchase> {
        let mut purchase = Purchase::of(pending);
        match self.purchases().await?.into_iter().find(|known| known.deposit_key == purchase.deposit_key) {
            Some(seen) if seen.stage == purchase.stage => return Ok(seen),
            Some(unseen) => {
                purchase.id = unseen.id;
                self.replace_request(&purchase, unseen.expiration).await?;
            }
            None => purchase.id = self.prepare(&purchase).await?.id,
        }
        self.paid(purchase.id, pending.deposit_id).await?;
        self.asking(purchase.id).await?;
        Ok(purchase)
    }
}

impl Purchase {
    pub(crate) fn of(pending: &IssuanceTicketBook) -> Self {
        let seed = Sha256::new_with_prefix(REQUEST_DOMAIN).chain_update(Zeroizing::new(pending.pack().data));
        let rng = &mut ChaCha20Rng::from_seed(seed.finalize().into());
        Self {
            deposit_key: SigningKey::from_bytes(&pending.signing_key),
            stage: Stage::Paid { deposit_id: pending.deposit_id, asked: true },
            ..Self::new(pending.ecash_keypair.secret_key(), pending.ticketbook_type, pending.expiration_date, rng)
        }
    }

    fn pending(&self, deposit_id: u32) -> IssuanceTicketBook {
        IssuanceTicketBook {
            deposit_id,
            signing_key: self.deposit_key.to_bytes(),
            ecash_keypair: self.user.clone().into(),
            ticketbook_type: self.ticket_type,
            expiration_date: self.expiration,
        }
    }
}
