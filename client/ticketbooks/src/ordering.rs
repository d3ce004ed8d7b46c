//! Buying through a credential proxy. The order is stored before it leaves, and repeated unchanged until its ticketbook is stored.
//! The proxy is trusted with the credit only: its shares are verified under the chain's keys.

use std::time::Duration;

use nym_api_requests::KeyGeneration;
use nym_ecash::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, BlindedSignature, EcashDay, IssuedTicketBook,
    SecretKeyUser, TicketType, verify_coin_indices, verify_expiration_dates,
};
use nyxd_client::Ledger;
use rand::rngs::OsRng;
use serde::Deserialize;
use serde_json::json;

use crate::collection::Collection;
use crate::proxy::quote;
use crate::steps::Scope;
use crate::store::Purchase;
use crate::{Apis, Buyer, CredentialProxy, Progress, ProxyError, Result, TicketbookError};

/// How often one call asks for an order that is pending.
const ASKINGS: u32 = 3;

#[derive(Deserialize)]
struct PublicSignatures {
    coin_indices: AggregatedCoinIndicesSignatures,
    expiration_dates: AggregatedExpirationDateSignatures,
}

#[derive(Deserialize)]
struct Order {
    status: String,
    message: Option<String>,
    blinded_shares: Option<Shares>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Shares {
    epoch_id: u64,
    shares: Vec<Share>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Share {
    node_index: u64,
    bs58_encoded_share: String,
}

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// Gets a ticketbook for one unit of the account's credit. An interrupted order of this account and type is finished instead, if
    /// there is one. Nothing is sent to the chain, so the buyer needs no account there. After a transfer it waits.
    ///
    /// # Errors
    /// Call it again after any of them: no credit is taken twice.
    pub async fn order(
        &self,
        proxy: &CredentialProxy,
        ticket_type: TicketType,
    ) -> Result<IssuedTicketBook, ProxyError> {
        self.order_with(proxy, ticket_type, &mut drop).await
    }

    /// [`Self::order`] with its progress.
    ///
    /// # Errors
    /// The same.
    pub async fn order_with(
        &self,
        proxy: &CredentialProxy,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuedTicketBook, ProxyError> {
        let book = if self.store.first_uses(Some(ticket_type)).await?.is_empty() {
            let pause = self.await_credit(proxy, progress).await?;
            self.collect_order(proxy, ticket_type, pause, progress).await?
        } else {
            self.newest(ticket_type).await?
        };
        let scope = Scope { purchases: Some(&[]), ticket_type: Some(ticket_type), is_urgent: true };
        self.finish(scope, &mut Vec::new(), progress).await?;
        if self.store.transfer(&proxy.account).await?.is_some_and(|last| last.hashes.is_empty()) {
            self.store.drop_transfer(&proxy.account).await?;
        }
        Ok(book)
    }

    async fn collect_order(
        &self,
        proxy: &CredentialProxy,
        ticket_type: TicketType,
        pause: Option<Duration>,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuedTicketBook, ProxyError> {
        let generation = self.generation().await?;
        let (order, is_new) = match self.unfinished_order(proxy, ticket_type).await? {
            Some(order) => (order, false),
            None => (self.new_order(proxy, ticket_type, &generation).await?, true),
        };
        progress(Progress::terms(ticket_type, 1, None, Some(order.expiration)));
        let shares = self.shares_of(proxy, &order, is_new).await?;
        let generation =
            if shares.epoch_id == generation.epoch_id { generation } else { self.keys_of(&order, &shares).await? };
        self.public_data_from(proxy, &generation, order.expiration).await?;
        let mut collection = Collection::new(&order, &generation);
        for Share { node_index, bs58_encoded_share } in shares.shares.iter().take(generation.signers.len()) {
            let mut bytes = [0; 96];
            let share = bs58::decode(bs58_encoded_share).onto(&mut bytes).ok();
            let share = share.and_then(|length| BlindedSignature::from_bytes(&bytes[..length]).ok());
            if let Some((signer, share)) = generation.signer(*node_index).zip(share) {
                let _counted_if_valid = collection.take(signer, share);
            }
        }
        let forged =
            |error| ProxyError::Unanswered(format!("its shares do not verify under the chain's keys: {error}"));
        let book = collection.finish().map_err(forged)?;
        self.store.end_order(order.id, Some((&book, pause))).await?;
        if is_new {
            self.store.mark_unspent(&book).await;
        }
        self.store.checkpoint().await;
        Ok(book)
    }

    /// Orders that have expired by the chain's clock are removed. The proxy gives back the credit of those that it has not finished.
    async fn unfinished_order(&self, proxy: &CredentialProxy, ticket_type: TicketType) -> Result<Option<Purchase>> {
        for order in self.store.orders(Some(&proxy.account)).await? {
            let today = EcashDay::containing(self.ecash.ledger().latest_block().await?.time.cast_signed())?;
            if order.expiration.is_expired(today) {
                self.store.end_order(order.id, None).await?;
            } else if order.ticket_type == ticket_type {
                return Ok(Some(order));
            }
        }
        Ok(None)
    }

    async fn new_order(
        &self,
        proxy: &CredentialProxy,
        ticket_type: TicketType,
        generation: &KeyGeneration,
    ) -> Result<Purchase, ProxyError> {
        // An order keeps its date. One that is stored while the proxy is away would give a ticketbook with fewer days.
        let (credit, today) = futures::join!(proxy.credit(), self.today());
        let (_, expiration) = (credit?, today?.default_expiration().map_err(TicketbookError::from)?);
        self.public_data_from(proxy, generation, expiration).await?;
        // An order belongs to the account, not to a user.
        let key = self.default_key().await?;
        let order = key.purchase(&SecretKeyUser::random(&mut OsRng), ticket_type, expiration);
        Ok(self.store.keep_order(&proxy.account, order).await?)
    }

    /// A signer that this buyer contacted would link the proxy's next request to its address. So signers are contacted only if the
    /// proxy has no valid signatures, and not if it is busy or unreachable.
    async fn public_data_from(
        &self,
        proxy: &CredentialProxy,
        generation: &KeyGeneration,
        expiration: EcashDay,
    ) -> Result<(), ProxyError> {
        let (epoch_id, key) = (generation.epoch_id, generation.master());
        if self.store.public_data(epoch_id, expiration).await.is_err()
            && let Some(PublicSignatures { coin_indices, expiration_dates }) =
                match proxy.call(&format!("signatures/{epoch_id}/{expiration}"), None).await {
                    Err(ProxyError::Refused { status: 404, .. }) => None,
                    response => response?,
                }
            && (coin_indices.epoch_id, expiration_dates.epoch_id, expiration_dates.expiration_date)
                == (epoch_id, epoch_id, expiration)
            && verify_coin_indices(key.key(), key, &coin_indices.signatures, &mut OsRng).is_ok()
            && verify_expiration_dates(key.key(), expiration, &expiration_dates.signatures, &mut OsRng).is_ok()
        {
            self.store.keep_coin_indices(&coin_indices, true).await?;
            self.store.keep_expiration_dates(&expiration_dates, true).await?;
        }
        Ok(self.fetch_public_data(generation, expiration).await?)
    }

    async fn shares_of(&self, proxy: &CredentialProxy, order: &Purchase, is_new: bool) -> Result<Shares, ProxyError> {
        let route = format!("device/{}/zknym", order.deposit_public_key());
        let request = json!({
            "withdrawalRequest": bs58::encode(order.request.to_bytes()).into_string(),
            "ecashPubkey": order.user.public_key().to_base58(),
            "expirationDate": order.expiration,
            "ticketbookType": order.ticket_type,
        });
        let mut reason = String::new();
        for asking in 0..ASKINGS {
            if asking > 0 {
                tokio::time::sleep(self.deadlines.look_pause).await;
            }
            let refusal = match proxy.call(&route, Some(request.clone())).await {
                Ok(Order { blinded_shares: Some(shares), .. }) => return Ok(shares),
                Ok(Order { status, message, .. }) => {
                    reason = quote(message.as_ref().unwrap_or(&status));
                    if status != "error" {
                        continue;
                    }
                    ProxyError::Refused { status: 410, message: reason }
                }
                // Only then is it certain that no earlier copy of the request can still be taken.
                Err(refusal @ ProxyError::Refused { status: 400 | 402, .. }) if is_new && asking == 0 => refusal,
                Err(error) => return Err(error),
            };
            self.store.end_order(order.id, None).await?;
            return Err(refusal);
        }
        Err(ProxyError::Pending(reason))
    }

    /// For shares of other keys than those that were in service a moment ago.
    async fn keys_of(&self, order: &Purchase, Shares { epoch_id, .. }: &Shares) -> Result<KeyGeneration, ProxyError> {
        let accepted = KeyGeneration::accepted(&self.dkg).await.map_err(TicketbookError::from)?;
        if let Some(generation) = accepted.iter().find(|generation| generation.epoch_id == *epoch_id) {
            self.keep_key_of(generation).await?;
            return Ok(generation.clone());
        }
        // Later keys may only be unknown to a node that lags.
        if accepted.iter().any(|generation| generation.epoch_id > *epoch_id) {
            self.store.end_order(order.id, None).await?;
            return Err(ProxyError::Retired { epoch_id: *epoch_id });
        }
        Err(ProxyError::Unanswered(format!("the chain does not accept its shares of epoch {epoch_id}")))
    }
}
