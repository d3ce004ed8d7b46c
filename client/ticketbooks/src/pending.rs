//! A purchase in two halves, for callers that keep it in between as a pending ticketbook (`docs/protocol/crypto.md` §6.3).
//!
//! That form has no room for the request, and a signer signs only one for a deposit. So the request follows from the secrets of the
//! pending ticketbook, and is the same in every run. Under the shared key, the deposit's private key is its only secret.
//!
//! A buyer that waits returns the first half before anything is paid. It has a placeholder for the number of its deposit.

use ed25519_dalek::SigningKey;
use nym_ecash::{IssuanceTicketBook, IssuedTicketBook, SecretKeyUser, Stored, TicketType};
use nyxd_client::Ledger;
use rand::SeedableRng;
use rand_chacha::ChaCha20Rng;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::purchase_key::PurchaseKey;
use crate::steps::Scope;
use crate::store::{Plan, Purchase, Stage};
use crate::{Apis, Buyer, Progress, Result, Store};

/// To be changed with the way in which requests are made: two proofs with the same randomness reveal their secrets.
const REQUEST_DOMAIN: &str = "request of a pending ticketbook 1";
/// A placeholder is this plus the number of the next deposit, from which on the chain is searched. A smaller one is as good.
const PLACEHOLDER_BASE: u32 = 3 << 29;
const MIN_PLACEHOLDER: u32 = 1 << 30;

/// Whether a pending ticketbook has a placeholder for the number of its deposit.
pub fn has_no_number(pending: &IssuanceTicketBook) -> bool {
    pending.deposit_id >= MIN_PLACEHOLDER
}

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// The first half of [`Self::issue`]: the deposit of an interrupted purchase, or else a new one. If the buyer waits, the
    /// second half pays, and the caller has to keep the result first.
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
        for purchase in self.unfinished(user, key, ticket_type).await?.1 {
            if !purchase.is_second_request
                && let Some(deposit_id) = self.deposit_of(&purchase, progress).await?
            {
                return Ok(purchase.pending(deposit_id));
            }
        }
        let conditions = self.conditions().await?;
        if conditions.may_hold {
            let next = conditions.latest_deposit.map_or(0, |latest| latest + 1);
            let purchase = self.new_purchase(user, key, ticket_type, progress).await?;
            return Ok(purchase.pending(PLACEHOLDER_BASE.saturating_add(next)));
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
        let mut books = Vec::new();
        // Another call with this store may be the one that collects.
        loop {
            let purchase = self.store.keep_pending(pending).await?;
            if self.store.plans().await?.iter().any(|plan| plan.purchase.id == purchase.id) {
                let ids = [purchase.id];
                let scope = Scope { purchases: Some(&ids), ticket_type: Some(purchase.ticket_type), is_urgent: true };
                let finished = self.finish(scope, &mut books, progress).await;
                // Unless it has left, no other purchase shall pay for it.
                if self.store.plans().await?.iter().any(|plan| plan.purchase.id == purchase.id && plan.rounds == 0) {
                    self.store.drop_unpaid(purchase.id).await?;
                }
                finished?;
            } else if let Some(deposit_id) = self.deposit_of(&purchase, &mut drop).await? {
                books.push(self.redeem(purchase, deposit_id, progress).await.map_err(|error| error.after(deposit_id))?);
            } else {
                self.store.drop_unpaid(purchase.id).await?;
            }
            if let Some(book) = books.pop() {
                return Ok(book);
            }
        }
    }
}

impl Store {
    /// The purchases that are paid for, and those that it was given with a placeholder.
    ///
    /// # Errors
    /// When the database fails or a row is unusable.
    pub async fn pending(&self) -> Result<Vec<IssuanceTicketBook>> {
        let (purchases, plans) = (self.purchases().await?, self.plans().await?);
        let pending = |purchase: Purchase| {
            let plan = plans.iter().find(|plan| plan.purchase.id == purchase.id);
            match (plan.and_then(|plan| plan.placeholder), purchase.stage) {
                (Some(deposit_id), _) | (None, Stage::Paid { deposit_id, .. }) => Some(purchase.pending(deposit_id)),
                _ => None,
            }
        };
        Ok(purchases.into_iter().filter_map(pending).collect())
    }

    /// Keeps one as a purchase that signers may have seen. A request that they have seen from this store stays.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn keep_pending(&self, pending: &IssuanceTicketBook) -> Result<Purchase> {
        let mut purchase = Purchase::of(pending);
        match self.purchases().await?.into_iter().find(|known| known.deposit_key == purchase.deposit_key) {
            Some(seen) if seen.stage == purchase.stage || has_no_number(pending) => return Ok(seen),
            None if has_no_number(pending) => {
                let latest_before = pending.deposit_id.saturating_sub(PLACEHOLDER_BASE).checked_sub(1);
                let mut plans = [Plan {
                    was_asked: true,
                    placeholder: Some(pending.deposit_id),
                    ..Plan::new(purchase, latest_before)
                }];
                self.save_plans(&mut plans).await?;
                return Ok(plans[0].purchase.clone());
            }
            Some(unseen) => {
                purchase.id = unseen.id;
                self.replace_request(&purchase, unseen.expiration).await?;
            }
            None => purchase.id = self.prepare(&purchase).await?.id,
        }
        self.paid(purchase.id, pending.deposit_id).await?;
        self.asking(&purchase).await?;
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
