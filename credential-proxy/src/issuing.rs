//! From a request to its shares. Signers answer a repeated request alike, so an order can be advanced by anybody at any time.

use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::SigningKey;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_api_requests::ecash::BlindSignRequestBody;
use nym_api_requests::quorum::Signer;
use nym_api_requests::{ErrorCode, KeyGeneration, NymApiClient};
use nym_ecash::{EcashDay, verify_blinded_signature};
use nyxd_client::{Ledger, machine_time};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::error::{Error, Result};
use crate::messages::{Share, Shares, TicketbookRequest};
use crate::orders::{Failure, Order, Owner, no_credit};
use crate::service::Proxy;

/// For which an order is worked on in one go.
const PATIENCE: Duration = Duration::from_secs(20);
/// Until signers are asked again whose nodes do not know a deposit yet.
const LAG_PAUSE: Duration = Duration::from_millis(500);

/// Why a signer gave no share, if it has said so.
type Refusal = Option<ErrorCode>;

impl Proxy {
    /// Checks a new request and stores its order, or finds that of a repeated one.
    pub(crate) async fn place(&self, request: TicketbookRequest, owner: &Owner) -> Result<Order> {
        if let Some(order) = self.database.repeated(&request, owner).await? {
            return Ok(order);
        }
        // Strangers get no work done.
        if let Some(account) = &owner.account
            && self.database.account(account).await?.is_none()
        {
            return Err(no_credit());
        }
        let unverified = request.clone();
        let verifying = compute(move || {
            let (withdrawal, key) = unverified.decode()?;
            let verified = withdrawal.verify(&key, unverified.expiration_date, unverified.ticketbook_type);
            verified.map_err(|_| Error::refused(400, "the request's proof does not verify for this key, date and type"))
        });
        let ((), today) = tokio::try_join!(verifying, self.today())?;
        let last = today.default_expiration()?;
        if !(today..=last).contains(&request.expiration_date) {
            return Err(Error::refused(
                400,
                format_args!("expirationDate must be from {today} to {last}: check the clock"),
            ));
        }
        self.database.place(&request, owner).await
    }

    /// Works on an order, also if the caller leaves. Returns it with the reason if it is still pending.
    pub(crate) async fn advance(self: &Arc<Self>, order: Order) -> Result<(Order, Option<String>)> {
        if order.shares.is_some() || order.failure.is_some() {
            return Ok((order, None));
        }
        let (proxy, id) = (self.clone(), order.id);
        let working = self.tasks.spawn(async move { timeout(PATIENCE, proxy.issue(&order)).await });
        let reason = match working.await {
            Ok(Ok(outcome)) => outcome.err().map(|error| error.public().1),
            Ok(Err(_)) | Err(_) => Some("it waits for a deposit, or for the signers".to_owned()),
        };
        let order = self.database.order(id).await?;
        let is_pending = order.shares.is_none() && order.failure.is_none();
        Ok((order, reason.filter(|_| is_pending)))
    }

    /// The date of a ticketbook that is bought now, as buyers and signers reckon it.
    pub(crate) async fn today(&self) -> Result<EcashDay> {
        Ok(EcashDay::containing(
            self.buyer.ecash.ledger().latest_block().await?.time.cast_signed().max(machine_time()),
        )?)
    }

    async fn issue(&self, order: &Order) -> Result<()> {
        let (withdrawal, user) = order.request.decode()?;
        let mut stocked = self.stocked.subscribe();
        loop {
            // Each time, because signers withhold a deposit that is shown with such a key.
            let (listed, generation) =
                tokio::join!(self.buyer.ecash.blacklisted_account(&order.request.ecash_pubkey), self.generation());
            if listed?.is_some_and(|entry| entry.is_final()) {
                return self.database.fail(order.id, Failure::Blacklisted).await;
            }
            let (generation, deposit) = (generation?, self.database.deposit_for(order.id).await?);
            self.wanted.notify_one();
            let Some((deposit, key)) = deposit else {
                if self.database.order(order.id).await?.failure.is_some() {
                    return Ok(());
                }
                let _open_while_self_lives = stocked.changed().await;
                let shortage = *stocked.borrow_and_update();
                shortage.map_or(Ok(()), |reason| Err(Error::refused(503, reason)))?;
                continue;
            };
            let key = SigningKey::try_from(&key[..]).map_err(|error| sqlx::Error::Decode(error.to_string().into()))?;
            let TicketbookRequest { expiration_date, ticketbook_type, .. } = order.request;
            let request =
                BlindSignRequestBody::new(withdrawal.clone(), deposit, &key, user, expiration_date, ticketbook_type);
            let refusals = match self.collect(&generation, &request).await {
                Ok(shares) => {
                    return self.database.issued(order.id, &Shares { epoch_id: generation.epoch_id, shares }).await;
                }
                Err(refusals) => refusals,
            };
            let count = |code| refusals.iter().filter(|refusal| **refusal == Some(code)).count();
            let spare = generation.signers.len() - generation.threshold;
            if count(ErrorCode::DepositTaken) + count(ErrorCode::DepositForfeited) > spare {
                tracing::warn!(
                    deposit,
                    "the signers know this deposit as used: was the folder restored? Taking another"
                );
                self.database.discard(deposit).await?;
            } else if count(ErrorCode::TopUpNeeded) > 0 && self.top_up(deposit).await? {
                tracing::info!(deposit, "topped up a deposit");
            } else if count(ErrorCode::UnknownDeposit) + count(ErrorCode::TopUpNeeded) > 0 {
                sleep(LAG_PAUSE).await;
            } else if !self.has_new_keys(&generation).await? {
                let (refused, all) = (refusals.len(), generation.signers.len());
                return Err(Error::refused(503, format_args!("{refused} of {all} signers gave no valid share")));
            }
        }
    }

    /// Asks all signers at once, until there are enough valid shares.
    async fn collect(
        &self,
        generation: &KeyGeneration,
        request: &BlindSignRequestBody,
    ) -> Result<Vec<Share>, Vec<Refusal>> {
        let _turn = self.signing.acquire().await;
        let mut answers: FuturesUnordered<_> =
            generation.signers.iter().map(|signer| self.ask(signer, generation.epoch_id, request)).collect();
        let (mut shares, mut refusals) = (Vec::new(), Vec::new());
        while shares.len() < generation.threshold {
            match answers.next().await {
                Some(Ok(share)) => shares.push(share),
                Some(Err(refusal)) => refusals.push(refusal),
                None => return Err(refusals),
            }
        }
        Ok(shares)
    }

    async fn ask(&self, signer: &Signer, epoch_id: u64, request: &BlindSignRequestBody) -> Result<Share, Refusal> {
        let api = NymApiClient::over(self.http.clone(), signer.api.clone());
        let share = api.blind_sign_with(epoch_id, request).await.map_err(|error| {
            tracing::info!(signer = signer.owner, %error, "no share");
            error.server().and_then(|error| error.code)
        })?;
        let is_for_request = share.h == request.inner_sign_request.joined_commitment_hash;
        let (key, request) = (signer.key.clone(), request.clone());
        let verifying = compute(move || {
            let commitments = &request.inner_sign_request.private_attributes_commitments;
            Ok(verify_blinded_signature(&key, &share, commitments, request.expiration_date, request.ticketbook_type)?)
        });
        if !is_for_request || verifying.await.is_err() {
            tracing::warn!(signer = signer.owner, "a share does not verify");
            return Err(None);
        }
        Ok(Share { node_index: signer.index, bs58_encoded_share: bs58::encode(share.to_bytes()).into_string() })
    }
}

pub(crate) async fn compute<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    spawn_blocking(work).await.map_err(|_| Error::refused(503, "the proxy is stopping"))?
}
