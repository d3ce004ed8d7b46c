//! Handlers of `/v1/ecash`. What changes something runs as a task of its own, so that a caller who hangs up cannot stop
//! it half-way.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query, State};
use axum::http::HeaderValue;
use axum::response::{IntoResponse, Response};
use futures::TryFutureExt as _;
use nym_api_requests::ecash::{
    BatchRedeemTicketsBody, BatchRedeemTicketsResponse, BlindSignRequestBody, BlindedSignatureResponse,
    CoinIndicesSignaturesResponse, ExpirationDateSignaturesResponse, VerificationKeyResponse, VerifyEcashTicketBody,
    VerifyEcashTicketResponse,
};
use nym_api_requests::error::{CONSUMED_HEADER, PAYABLE_HEADER, RECORDED_HEADER};
use nym_api_requests::filter::{ShardKind, SpentTicketsStatus, segment_headers};
use nym_api_requests::held::{HoldTransactionBody, HoldTransactionResponse};
use nym_api_requests::issued::{
    IssuedTicketbooksChallengeCommitmentResponseBody, IssuedTicketbooksCountResponse,
    IssuedTicketbooksDataResponseBody, IssuedTicketbooksForCountResponse, IssuedTicketbooksForResponseBody,
    IssuedTicketbooksOnCountResponse, IssuedTicketbooksRequestBody, SignerStatusBody,
};
use nym_api_requests::payouts::Approval;
use nym_api_requests::{Consumed, ErrorCode, PayeeStatement, SignedMessage};
use nym_ecash::EcashDay;
use serde::Deserialize;
use utoipa::IntoParams;

use super::decoded::Decoded;
use super::openapi::{BodyRefusal, Refusal};
use super::output::Output;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;
use crate::tasks;
use crate::workers::Caller;

/// Only the form of the answer.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct OutputQuery {
    /// Response format.
    pub(super) output: Option<Output>,
}

/// How a request to sign is meant.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct SigningQuery {
    /// Whether the client keeps its request and can come again with the same one, so that it may be signed while new keys
    /// are made. Without it nothing is signed then, as upstream's clients expect.
    keeps_request: Option<bool>,
    /// The DKG epoch whose keys are to sign. Other keys sign nothing, and the deposit stays unused.
    epoch_id: Option<u64>,
    /// Response format.
    output: Option<Output>,
}

/// Options of a request for a vote.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct VoteQuery {
    /// The provider's signature on the proposal, base58. Required if the proposal names a payee.
    #[param(value_type = Option<String>)]
    approval: Option<Approval>,
    /// Response format.
    output: Option<Output>,
}

/// A key generation.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct EpochQuery {
    /// Epoch of the key generation; the one in service by default.
    epoch_id: Option<u64>,
    /// Response format.
    output: Option<Output>,
}

/// A key generation and a date.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DateQuery {
    /// `YYYY-MM-DD`; that of a ticketbook bought today by default.
    #[param(value_type = Option<String>, format = Date)]
    expiration_date: Option<String>,
    /// Epoch of the key generation; the one in service by default.
    epoch_id: Option<u64>,
    /// Response format.
    output: Option<Output>,
}

/// A page.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct PageQuery {
    /// From 0.
    page: Option<u32>,
    /// At most 100; 50 by default.
    per_page: Option<u32>,
    /// Response format.
    output: Option<Output>,
}

/// Where to read on.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct FromQuery {
    /// Number of the first entry that is wanted.
    from: Option<u64>,
}

/// Where a list of deposits begins.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct LeafQuery {
    /// Leaf at which a page of at most 65536 deposits begins. Without it, all deposits are listed.
    from: Option<u64>,
    /// Response format.
    output: Option<Output>,
}

/// The key that tickets verify under.
#[utoipa::path(get, path = "/master-verification-key", tag = "ecash", params(EpochQuery),
    responses((status = 200, body = VerificationKeyResponse), Refusal))]
pub(super) async fn master_verification_key(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<EpochQuery>,
) -> ApiResult<Response> {
    let key = roles.generation(query.epoch_id).await?.public.master().key().clone();
    Ok(query.output.unwrap_or_default().write(&VerificationKeyResponse { key }))
}

/// The quorum's signatures on the spending days of an expiration date.
#[utoipa::path(get, path = "/aggregated-expiration-date-signatures", tag = "ecash", params(DateQuery),
    responses((status = 200, body = ExpirationDateSignaturesResponse), Refusal))]
pub(super) async fn aggregated_expiration_date_signatures(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<DateQuery>,
) -> ApiResult<Response> {
    let generation = roles.generation(query.epoch_id).await?;
    let date = roles.signatures.expiration_in_range(query.expiration_date.as_deref().map(day).transpose()?).await?;
    let signatures = roles.signatures.aggregated_expiration_dates(&generation, date).await?;
    Ok(query.output.unwrap_or_default().write(&ExpirationDateSignaturesResponse {
        epoch_id: generation.epoch_id(),
        expiration_date: date,
        signatures: signatures.to_vec(),
    }))
}

/// The quorum's signatures on ticket indices.
#[utoipa::path(get, path = "/aggregated-coin-indices-signatures", tag = "ecash", params(EpochQuery),
    responses((status = 200, body = CoinIndicesSignaturesResponse), Refusal))]
pub(super) async fn aggregated_coin_indices_signatures(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<EpochQuery>,
) -> ApiResult<Response> {
    let generation = roles.generation(query.epoch_id).await?;
    let signatures = roles.signatures.aggregated_coin_indices(&generation).await?;
    Ok(query
        .output
        .unwrap_or_default()
        .write(&CoinIndicesSignaturesResponse { epoch_id: generation.epoch_id(), signatures: signatures.to_vec() }))
}

/// This signer's signatures on the spending days of an expiration date.
#[utoipa::path(get, path = "/partial-expiration-date-signatures", tag = "ecash", params(DateQuery),
    responses((status = 200, body = ExpirationDateSignaturesResponse), Refusal))]
pub(super) async fn partial_expiration_date_signatures(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<DateQuery>,
) -> ApiResult<Response> {
    let generation = roles.generation(query.epoch_id).await?;
    let date = roles.signatures.expiration_in_range(query.expiration_date.as_deref().map(day).transpose()?).await?;
    let signatures = roles.signatures.partial_expiration_dates(&generation, date).await?;
    Ok(query.output.unwrap_or_default().write(&ExpirationDateSignaturesResponse {
        epoch_id: generation.epoch_id(),
        expiration_date: date,
        signatures: signatures.to_vec(),
    }))
}

/// This signer's signatures on ticket indices.
#[utoipa::path(get, path = "/partial-coin-indices-signatures", tag = "ecash", params(EpochQuery),
    responses((status = 200, body = CoinIndicesSignaturesResponse), Refusal))]
pub(super) async fn partial_coin_indices_signatures(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<EpochQuery>,
) -> ApiResult<Response> {
    let generation = roles.generation(query.epoch_id).await?;
    let signatures = roles.signatures.partial_coin_indices(&generation).await?;
    Ok(query
        .output
        .unwrap_or_default()
        .write(&CoinIndicesSignaturesResponse { epoch_id: generation.epoch_id(), signatures: signatures.to_vec() }))
}

/// Signs a ticketbook blindly against a deposit. The same request gets the same answer.
#[utoipa::path(post, path = "/blind-sign", tag = "ecash", params(SigningQuery),
    request_body = BlindSignRequestBody,
    responses((status = 200, body = BlindedSignatureResponse), Refusal, BodyRefusal))]
pub(super) async fn blind_sign(
    State(roles): State<Arc<Roles>>,
    Extension(caller): Extension<Caller>,
    Query(query): Query<SigningQuery>,
    Decoded(body): Decoded<BlindSignRequestBody>,
) -> ApiResult<Response> {
    let (keeps_request, epoch_id) = (query.keeps_request.unwrap_or(false), query.epoch_id);
    let blinded_signature =
        to_the_end(async move { roles.issuance.blind_sign(body, keeps_request, epoch_id, caller).await }).await?;
    let mut response = query.output.unwrap_or_default().write(&BlindedSignatureResponse { blinded_signature });
    mark(&mut response, Consumed::Yes);
    Ok(response)
}

/// Holds a buyer's signed transaction, and broadcasts it after a delay.
#[utoipa::path(post, path = "/hold-transaction", tag = "ecash", params(OutputQuery),
    request_body = HoldTransactionBody,
    responses((status = 200, body = HoldTransactionResponse), Refusal, BodyRefusal))]
pub(super) async fn hold_transaction(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<OutputQuery>,
    Decoded(body): Decoded<HoldTransactionBody>,
) -> ApiResult<Response> {
    let no_signer = || ApiError::refused(ErrorCode::NotASigner, "this API holds no transactions: ask a signer");
    roles.held.as_ref().ok_or_else(no_signer)?.hold(body).await?;
    Ok(query.output.unwrap_or_default().write(&HoldTransactionResponse { held: true }))
}

/// Verifies a spent ticket and records it.
#[utoipa::path(post, path = "/verify-ecash-ticket", tag = "ecash", params(OutputQuery),
    request_body = VerifyEcashTicketBody,
    responses((status = 200, body = VerifyEcashTicketResponse), Refusal, BodyRefusal))]
pub(super) async fn verify_ecash_ticket(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<OutputQuery>,
    Decoded(body): Decoded<VerifyEcashTicketBody>,
) -> ApiResult<Response> {
    let verdict = to_the_end(async move { roles.spending.verify_ticket(body).await }).await?;
    let mut response =
        query.output.unwrap_or_default().write(&VerifyEcashTicketResponse { verified: verdict.verified });
    mark(&mut response, verdict.consumed);
    if let Some(standing) = verdict.standing {
        let headers = response.headers_mut();
        headers.insert(PAYABLE_HEADER, HeaderValue::from_static(standing.payable.name()));
        if let Some(is_askers) = standing.is_askers {
            let whose = if is_askers { "this-provider" } else { "another-provider" };
            headers.insert(RECORDED_HEADER, HeaderValue::from_static(whose));
        }
    }
    Ok(response)
}

/// Sets the payee of a provider's tickets. Returns the provider's latest statement.
#[utoipa::path(post, path = "/payee-statement", tag = "ecash", params(OutputQuery),
    request_body = PayeeStatement,
    responses((status = 200, body = PayeeStatement), Refusal, BodyRefusal))]
pub(super) async fn payee_statement(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<OutputQuery>,
    Decoded(statement): Decoded<PayeeStatement>,
) -> ApiResult<Response> {
    let counts = to_the_end(async move { roles.payees.state(statement).await }).await?;
    Ok(query.output.unwrap_or_default().write(&counts))
}

/// Promises a vote for the payment of verified tickets.
#[utoipa::path(post, path = "/batch-redeem-ecash-tickets", tag = "ecash", params(VoteQuery),
    request_body = BatchRedeemTicketsBody,
    responses((status = 200, body = BatchRedeemTicketsResponse), Refusal, BodyRefusal))]
pub(super) async fn batch_redeem_ecash_tickets(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<VoteQuery>,
    Decoded(body): Decoded<BatchRedeemTicketsBody>,
) -> ApiResult<Response> {
    to_the_end(async move { roles.proposals.redeem(body, query.approval).await }).await?;
    Ok(query.output.unwrap_or_default().write(&BatchRedeemTicketsResponse { proposal_accepted: true }))
}

/// Upstream's former filter: gone. See `spent-tickets`.
#[utoipa::path(get, path = "/double-spending-filter-v1", tag = "ecash",
    responses((status = 410, body = String)))]
pub(super) async fn double_spending_filter_v1(_: State<Arc<Roles>>) -> ApiError {
    ApiError::refused(
        ErrorCode::Gone,
        "this filter no longer exists: build one from the deltas of /v1/ecash/spent-tickets",
    )
}

/// Ticketbooks issued, by day. Without the token, only expired ones.
#[utoipa::path(get, path = "/issued-ticketbooks-count", tag = "ecash", params(PageQuery),
    responses((status = 200, body = IssuedTicketbooksCountResponse), Refusal))]
pub(super) async fn issued_ticketbooks_count(
    State(roles): State<Arc<Roles>>,
    Extension(caller): Extension<Caller>,
    Query(query): Query<PageQuery>,
) -> ApiResult<Response> {
    let per_page = query.per_page.unwrap_or(50).clamp(1, 100);
    let answer = roles.issuance.issued_count(query.page.unwrap_or(0), per_page, &caller).await?;
    Ok(query.output.unwrap_or_default().write(&answer))
}

/// Ticketbooks issued for an expiration date. Without the token, only expired ones.
#[utoipa::path(get, path = "/issued-ticketbooks-for-count/{expiration_date}", tag = "ecash",
    params(("expiration_date" = String, Path, format = Date), OutputQuery),
    responses((status = 200, body = IssuedTicketbooksForCountResponse), Refusal))]
pub(super) async fn issued_ticketbooks_for_count(
    State(roles): State<Arc<Roles>>,
    Extension(caller): Extension<Caller>,
    Path(date): Path<String>,
    Query(query): Query<OutputQuery>,
) -> ApiResult<Response> {
    Ok(query.output.unwrap_or_default().write(&roles.issuance.issued_count_for(day(&date)?, &caller).await?))
}

/// Ticketbooks issued on a day. Without the token, only expired ones.
#[utoipa::path(get, path = "/issued-ticketbooks-on-count/{issuance_date}", tag = "ecash",
    params(("issuance_date" = String, Path, format = Date), OutputQuery),
    responses((status = 200, body = IssuedTicketbooksOnCountResponse), Refusal))]
pub(super) async fn issued_ticketbooks_on_count(
    State(roles): State<Arc<Roles>>,
    Extension(caller): Extension<Caller>,
    Path(date): Path<String>,
    Query(query): Query<OutputQuery>,
) -> ApiResult<Response> {
    Ok(query.output.unwrap_or_default().write(&roles.issuance.issued_count_on(day(&date)?, &caller).await?))
}

/// The signed commitment to the ticketbooks of an expiration date. Without the token, only expired ones.
#[utoipa::path(get, path = "/issued-ticketbooks-for/{expiration_date}", tag = "ecash",
    params(("expiration_date" = String, Path, format = Date), LeafQuery),
    responses((status = 200, body = SignedMessage<IssuedTicketbooksForResponseBody>), Refusal))]
pub(super) async fn issued_ticketbooks_for(
    State(roles): State<Arc<Roles>>,
    Extension(caller): Extension<Caller>,
    Path(date): Path<String>,
    Query(query): Query<LeafQuery>,
) -> ApiResult<Response> {
    let answer = roles.issuance.issued_for(day(&date)?, query.from, &caller).await?;
    Ok(query.output.unwrap_or_default().write(&answer))
}

/// A proof that ticketbooks are in the commitment. Without the token, only expired ones.
#[utoipa::path(post, path = "/issued-ticketbooks-challenge-commitment", tag = "ecash", params(OutputQuery),
    request_body = SignedMessage<IssuedTicketbooksRequestBody>,
    responses((status = 200, body = SignedMessage<IssuedTicketbooksChallengeCommitmentResponseBody>), Refusal,
        BodyRefusal))]
pub(super) async fn issued_ticketbooks_challenge_commitment(
    State(roles): State<Arc<Roles>>,
    Extension(caller): Extension<Caller>,
    Query(query): Query<OutputQuery>,
    Decoded(request): Decoded<SignedMessage<IssuedTicketbooksRequestBody>>,
) -> ApiResult<Response> {
    Ok(query.output.unwrap_or_default().write(&roles.issuance.challenge(request, &caller).await?))
}

/// Issued ticketbooks, by deposit. Without the token, only expired ones.
#[utoipa::path(post, path = "/issued-ticketbooks-data", tag = "ecash", params(OutputQuery),
    request_body = SignedMessage<IssuedTicketbooksRequestBody>,
    responses((status = 200, body = SignedMessage<IssuedTicketbooksDataResponseBody>), Refusal, BodyRefusal))]
pub(super) async fn issued_ticketbooks_data(
    State(roles): State<Arc<Roles>>,
    Extension(caller): Extension<Caller>,
    Query(query): Query<OutputQuery>,
    Decoded(request): Decoded<SignedMessage<IssuedTicketbooksRequestBody>>,
) -> ApiResult<Response> {
    Ok(query.output.unwrap_or_default().write(&roles.issuance.issued_data(request, &caller).await?))
}

/// Whether this API signs.
#[utoipa::path(get, path = "/signer-status", tag = "ecash", params(OutputQuery),
    responses((status = 200, body = SignedMessage<SignerStatusBody>), Refusal))]
pub(super) async fn signer_status(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<OutputQuery>,
) -> ApiResult<Response> {
    Ok(query.output.unwrap_or_default().write(&roles.issuance.signer_status().await?))
}

/// Shards of spent tickets that can be read here.
#[utoipa::path(get, path = "/spent-tickets", tag = "spent tickets", params(OutputQuery),
    responses((status = 200, body = SpentTicketsStatus), Refusal))]
pub(super) async fn spent_tickets(State(roles): State<Arc<Roles>>, Query(query): Query<OutputQuery>) -> Response {
    query.output.unwrap_or_default().write(&roles.spent_tickets.status())
}

/// Spent tickets that this signer verified on a day, starting at `from`.
#[utoipa::path(get, path = "/spent-tickets/{spend_date}/shard", tag = "spent tickets",
    params(("spend_date" = String, Path, format = Date), FromQuery),
    responses((status = 200, body = Vec<u8>, content_type = "application/octet-stream"), Refusal))]
pub(super) async fn spent_tickets_shard(
    State(roles): State<Arc<Roles>>,
    Path(date): Path<String>,
    Query(query): Query<FromQuery>,
) -> ApiResult<Response> {
    segment(&roles, ShardKind::Signer, &date, &query).await
}

/// Spent tickets that a threshold of signers reported for a day, starting at `from`.
#[utoipa::path(get, path = "/spent-tickets/{spend_date}/aggregate", tag = "spent tickets",
    params(("spend_date" = String, Path, format = Date), FromQuery),
    responses((status = 200, body = Vec<u8>, content_type = "application/octet-stream"), Refusal))]
pub(super) async fn spent_tickets_aggregate(
    State(roles): State<Arc<Roles>>,
    Path(date): Path<String>,
    Query(query): Query<FromQuery>,
) -> ApiResult<Response> {
    segment(&roles, ShardKind::Aggregate, &date, &query).await
}

async fn segment(roles: &Roles, kind: ShardKind, date: &str, query: &FromQuery) -> ApiResult<Response> {
    let bytes = roles.spent_tickets.segment(kind, day(date)?, query.from.unwrap_or(0)).await?.ok_or_else(|| {
        ApiError::refused(ErrorCode::Malformed, "`from` is past the end of the list: read it from the start")
    })?;
    Ok((segment_headers(&bytes), bytes).into_response())
}

fn day(text: &str) -> ApiResult<EcashDay> {
    text.parse().map_err(|error: nym_ecash::EcashError| ApiError::refused(ErrorCode::Malformed, error.to_string()))
}

fn mark(response: &mut Response, consumed: Consumed) {
    response.headers_mut().insert(CONSUMED_HEADER, HeaderValue::from_static(consumed.name()));
}

/// Has work done even if the client hangs up. No `async fn`: its future, and so every request's, would keep room for the work.
pub(super) fn to_the_end<T: Send + 'static>(
    work: impl Future<Output = ApiResult<T>> + Send + 'static,
) -> impl Future<Output = ApiResult<T>> {
    tasks::run(Box::pin(work)).unwrap_or_else(|error| {
        tracing::error!(%error, "a request failed");
        Err(ApiError::refused(ErrorCode::StorageFailed, "internal error: retry the request")
            .with_consumed(Consumed::Unknown))
    })
}
