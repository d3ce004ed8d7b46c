//! Blind signing (`docs/protocol/nym-api.md` §7.2, `docs/protocol/crypto.md` §2.5).
//!
//! A deposit belongs to the first request that is signed for it, whoever signs by then ([`crate::memory`]). Who asks is
//! authenticated by the deposit's key before anything stored is looked up; nothing leaves before it is on disk.

mod commitments;
mod published;

use std::sync::Arc;

pub(crate) use commitments::Commitments;
use cosmwasm_std::{Coin, Timestamp};
use nym_api_requests::ecash::BlindSignRequestBody;
use nym_api_requests::quorum::key_of_base58;
use nym_api_requests::{Consumed, ErrorCode};
use nym_ecash::{BlindedSignature, EcashDay, issue};
use nyxd_client::ecash::contract::msg::IssuanceStandingResponse;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::QuorumKind;
use crate::chain::QuorumChain;
use crate::config::EcashDebug;
use crate::context::Context;
use crate::error::{ApiError, ApiResult};
use crate::memory::{Memory, Recalled, keys_changing};
use crate::metrics::Metrics;
use crate::storage::{ForfeitRecord, IssueOutcome, IssuedRecord, RequestIdentity, Storage, StoredRequest};
use crate::workers::{Caller, Workers};

/// How long after a ceremony upstream's signers go on signing with the keys before it.
const UPSTREAM_GRACE_SECS: i64 = 600;

/// Signs ticketbooks, and publishes which.
#[derive(Debug)]
pub(crate) struct Issuance {
    pub(crate) context: Arc<Context>,
    pub(crate) memory: Arc<Memory>,
    pub(crate) chain: QuorumChain,
    pub(crate) storage: Storage,
    pub(crate) workers: Workers,
    pub(crate) metrics: Metrics,
    pub(crate) commitments: Commitments,
    pub(crate) settings: EcashDebug,
    /// When the last query for the keys began, and their epoch unless a ceremony ran.
    pub(crate) settled: Mutex<Option<(Instant, ApiResult<Option<u64>>)>>,
}

impl Issuance {
    /// Signs a request for a deposit, or repeats what was answered to the same request. A client that `keeps_request`
    /// can come again with the same one; another one is not answered while new keys are made, unless it names the epoch.
    ///
    /// # Errors
    /// [`ApiError`], saying whether the deposit is used up.
    pub(crate) async fn blind_sign(
        &self,
        body: BlindSignRequestBody,
        keeps_request: bool,
        wanted_epoch: Option<u64>,
        caller: Caller,
    ) -> ApiResult<BlindedSignature> {
        match wanted_epoch {
            Some(epoch_id) => self.context.require_signer_of(epoch_id)?,
            None => drop(self.context.require_signer()?),
        }
        let (arrival, today) = (Instant::now(), self.context.today().await?);
        check_expiration(body.expiration_date, today)?;
        let identity = RequestIdentity::of(&body.inner_sign_request, body.expiration_date, body.ticketbook_type)
            .ok_or_else(|| {
                ApiError::refused(ErrorCode::Malformed, "a withdrawal request has exactly two commitments")
            })?;
        let standing = self.check_deposit(&body).await?;

        let deposit_id = body.deposit_id;
        let mut generation = self.memory.generation_for(deposit_id).await?;
        let replaced = wanted_epoch.filter(|wanted| *wanted != generation.epoch_id());
        if let Some(epoch_id) = replaced {
            generation = self.context.generations.generation(epoch_id).ok_or_else(keys_changing)?;
        }
        let (own, epoch_id) = (self.context.own_share(&generation)?.clone(), generation.epoch_id());
        let digest = identity.digest();
        let mut stored = self.storage.deposit_request(deposit_id, epoch_id).await?;
        if let Some(answer) = stored.as_ref().filter(|stored| stored.admits(digest)).and_then(|stored| stored.answer) {
            self.metrics.repeated_signatures.inc();
            return Ok(answer);
        }
        if replaced.is_some() && !self.still_signs_with(epoch_id).await? {
            return Err(keys_changing());
        }
        if self.memory.recall(deposit_id, digest, &generation).await? == Recalled::FromOthers {
            stored = self.storage.deposit_request(deposit_id, epoch_id).await?;
        }
        if stored.as_ref().is_some_and(|stored| stored.request.is_none()) && self.storage.is_closed(deposit_id).await? {
            if !(caller.has_priority && self.memory.kind.reopens_deposits()) {
                return Err(closed(deposit_id));
            }
            self.storage.reopen(deposit_id).await?;
            stored = None;
        }
        match (stored, standing.missing) {
            (Some(StoredRequest { request: None, .. }), _) => return Err(used(deposit_id)),
            (Some(stored), _) if !stored.admits(digest) => return Err(taken(deposit_id)),
            (None, Some(missing)) => return Err(too_small(deposit_id, &missing)),
            _ => {}
        }
        if !keeps_request && wanted_epoch.is_none() {
            self.require_settled_keys(epoch_id, arrival).await?;
        }

        let (user, ticket_type) = (body.ecash_pubkey.to_bytes(), body.ticketbook_type);
        let answer = caller
            .workers
            .run(move || {
                issue(
                    &own.secret,
                    &body.inner_sign_request,
                    &body.ecash_pubkey,
                    body.expiration_date,
                    body.ticketbook_type,
                    today,
                )
            })
            .await?
            .map_err(|error| {
                ApiError::refused(ErrorCode::InvalidProof, format!("the request cannot be signed: {error}"))
                    .with_consumed(Consumed::No)
            })?;
        let expiration = identity.expiration;
        let record = IssuedRecord { deposit_id, request: identity, user, epoch_id, answer, today };
        let generations = self.context.generations.clone();
        let may_sign = move |epoch_id| {
            replaced.is_some() || generations.in_service().is_some_and(|now| now.epoch_id() == epoch_id)
        };
        match self.storage.store_issued(record, may_sign).await? {
            IssueOutcome::Stored { leaf } => {
                if let Some(leaf) = leaf {
                    self.commitments.insert(expiration, deposit_id, leaf);
                }
                self.memory.note_signed(deposit_id, digest);
                self.metrics.issued.with_label_values(&[ticket_type.name()]).inc();
                tracing::debug!(deposit_id, epoch_id, %ticket_type, "signed a ticketbook");
                Ok(answer)
            }
            IssueOutcome::Already(answer) => Ok(answer),
            IssueOutcome::OtherRequest => Err(taken(deposit_id)),
            IssueOutcome::Replaced => Err(keys_changing()),
        }
    }

    /// Upstream's signers bind a deposit to the epoch that the buyer has named. If they sign with replaced keys and this one did not,
    /// neither epoch might reach its threshold.
    async fn still_signs_with(&self, replaced: u64) -> ApiResult<bool> {
        if self.memory.kind != QuorumKind::Upstream {
            return Ok(false);
        }
        let (keys, now) = (self.chain.contracts.dkg.upstream_keys().await?, self.context.now().await);
        let is_recent = |at: Timestamp| now < at.seconds().cast_signed().saturating_add(UPSTREAM_GRACE_SECS);
        Ok(keys.outgoing_keys == Some(replaced) && keys.ceremony_concluded_at.is_some_and(is_recent))
    }

    /// Refuses unless there is such a deposit, its key signed the request, and neither it nor the user is withheld.
    async fn check_deposit(&self, body: &BlindSignRequestBody) -> ApiResult<IssuanceStandingResponse> {
        let public_key = body.ecash_pubkey.to_base58();
        let standing = self.chain.contracts.ecash.issuance_standing(body.deposit_id, &public_key).await?;
        let deposit = standing.deposit.as_ref().ok_or_else(|| {
            ApiError::refused(
                ErrorCode::UnknownDeposit,
                format!(
                    "there is no deposit {} on the chain (yet): try again once its block is final",
                    body.deposit_id
                ),
            )
            .with_consumed(Consumed::No)
        })?;
        if !key_of_base58(&deposit.bs58_encoded_ed25519_pubkey).is_some_and(|key| body.is_signed_by(&key)) {
            return Err(ApiError::refused(
                ErrorCode::WrongDepositSignature,
                format!("the request is not signed by the key of deposit {}", body.deposit_id),
            ));
        }
        let withheld = match &standing.forfeited {
            Some(forfeited) => Some(forfeited.public_key.clone()),
            None if standing.never_withheld => None,
            None => self.presented_under(body.deposit_id).await?,
        };
        if let Some(key) = withheld {
            return Err(ApiError::refused(
                ErrorCode::DepositForfeited,
                format!("deposit {} was presented under the blacklisted key {key} and is withheld", body.deposit_id),
            )
            .with_consumed(Consumed::Yes));
        }
        if standing.blacklisting.is_some_and(|entry| entry.is_final()) {
            return Err(self.refuse_blacklisted(body.clone(), public_key, standing.never_withheld).await?);
        }
        Ok(standing)
    }

    /// The blacklisted key that presented a deposit here. The quorum may have pardoned it before it decided on the deposit.
    async fn presented_under(&self, deposit_id: u32) -> ApiResult<Option<String>> {
        let Some(public_key) = self.storage.forfeited_under(deposit_id).await? else { return Ok(None) };
        let blacklisting = self.chain.contracts.ecash.blacklisted_account(&public_key).await?;
        Ok(blacklisting.is_some_and(|entry| entry.is_final()).then_some(public_key))
    }

    /// Upstream's clients ask for signatures with the keys of the chain's current epoch, and make another request
    /// after every failure. Signing with other keys would bind the deposit to a request that such a client has lost.
    async fn require_settled_keys(&self, epoch_id: u64, arrival: Instant) -> ApiResult<()> {
        let mut settled = self.settled.lock().await;
        // One query serves all requests that arrived before it began.
        if settled.as_ref().is_none_or(|(began, _)| *began <= arrival) {
            let (began, keys) = (Instant::now(), self.chain.contracts.dkg.key_generations().await);
            let in_service = keys.map(|keys| Some(keys.in_service.filter(|_| keys.ceremony.is_none())?.epoch_id));
            *settled = Some((began, in_service.map_err(ApiError::from)));
        }
        if settled.clone().map_or(Ok(None), |(_, in_service)| in_service)? == Some(epoch_id) {
            return Ok(());
        }
        Err(ApiError::refused(
            ErrorCode::KeysChanging,
            "a key generation is running: try again in a few minutes, the deposit is not used up; a client that \
             stores its request for retries can pass keeps_request=true to avoid waiting",
        )
        .with_consumed(Consumed::No))
    }

    /// A deposit that a blacklisted key presents is withheld from every key: what proves it is kept for the quorum. Unless
    /// it is `never_withheld`: then it is there for the next customer.
    async fn refuse_blacklisted(
        &self,
        body: BlindSignRequestBody,
        public_key: String,
        never_withheld: bool,
    ) -> ApiResult<ApiError> {
        self.metrics.blacklisted_requests.inc();
        if never_withheld {
            return Ok(
                blacklisted(&public_key, "the deposit can still be used with another key").with_consumed(Consumed::No)
            );
        }
        let deposit_id = body.deposit_id;
        let record = ForfeitRecord {
            deposit_id,
            public_key: public_key.clone(),
            withdrawal_request: body.inner_sign_request.to_bytes(),
            signature: body.signature.to_bytes().to_vec(),
            presented_at: self.context.now().await,
        };
        // Only a valid proof shows that the blacklisted key made the request.
        let proven = self
            .workers
            .run(move || {
                body.inner_sign_request.verify(&body.ecash_pubkey, body.expiration_date, body.ticketbook_type).is_ok()
            })
            .await?;
        if proven {
            self.storage.record_forfeit(record).await?;
            tracing::warn!(deposit_id, public_key, "a blacklisted key presented a deposit, which is withheld");
        }
        let consumed = if proven { Consumed::Yes } else { Consumed::No };
        Ok(blacklisted(&public_key, "its deposits are withheld").with_consumed(consumed))
    }
}

fn blacklisted(public_key: &str, consequence: &str) -> ApiError {
    ApiError::refused(
        ErrorCode::Blacklisted,
        format!("the key {public_key} spent a ticket twice and is blacklisted; {consequence}"),
    )
}

fn too_small(deposit_id: u32, missing: &Coin) -> ApiError {
    ApiError::refused(
        ErrorCode::TopUpNeeded,
        format!(
            "the price has risen since deposit {deposit_id} was made, or it has lapsed: pay {missing} more with top_up_deposit of the ecash \
             contract, and send the same request again"
        ),
    )
    .with_consumed(Consumed::No)
}

fn taken(deposit_id: u32) -> ApiError {
    ApiError::refused(
        ErrorCode::DepositTaken,
        format!(
            "deposit {deposit_id} belongs to another request: resend the original request and use its stored secrets"
        ),
    )
    .with_consumed(Consumed::Yes)
}

fn used(deposit_id: u32) -> ApiError {
    ApiError::refused(
        ErrorCode::DepositTaken,
        format!(
            "deposit {deposit_id} counts as used, because a request for it has expired or its records were lost with a \
             revoked key: make a new deposit"
        ),
    )
    .with_consumed(Consumed::Yes)
}

fn closed(deposit_id: u32) -> ApiError {
    ApiError::refused(
        ErrorCode::DepositTaken,
        format!(
            "deposit {deposit_id} counts as used, because it is older than the records that this signer took over from \
             upstream's program: ask other signers, or this one's operator to list your address under [priority]"
        ),
    )
    .with_consumed(Consumed::Yes)
}

fn check_expiration(expiration: EcashDay, today: EcashDay) -> ApiResult<()> {
    let latest = today.default_expiration().unwrap_or(today);
    if expiration < today || expiration > latest {
        return Err(ApiError::refused(
            ErrorCode::DateOutOfRange,
            format!(
                "the expiration date {expiration} is not between {today} and {latest}: check the clock, or recover a \
                 ticketbook before it expires"
            ),
        )
        .with_consumed(Consumed::No));
    }
    Ok(())
}
