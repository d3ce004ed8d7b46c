//! Handlers of `/v1/ecash/payouts`: what providers ask about their own tickets.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use nym_api_requests::SignedMessage;
use nym_api_requests::payouts::{PayoutRequest, Proposed, UnpaidQuery, UnpaidTickets, Verdicts, VerdictsQuery};

use super::decoded::Decoded;
use super::ecash::to_the_end;
use super::openapi::{BodyRefusal, Refusal};
use crate::error::ApiResult;
use crate::service::Roles;

/// Whether this signer would vote to pay for each of a provider's tickets.
#[utoipa::path(post, path = "/payouts/verdicts", tag = "ecash", request_body = SignedMessage<VerdictsQuery>,
    responses((status = 200, body = Verdicts), Refusal, BodyRefusal))]
pub(super) async fn payout_verdicts(
    State(roles): State<Arc<Roles>>,
    Decoded(query): Decoded<SignedMessage<VerdictsQuery>>,
) -> ApiResult<Json<Verdicts>> {
    to_the_end(async move { roles.proposals.verdicts(query).await }).await.map(Json)
}

/// Sends a provider's payout request from this signer's account.
#[utoipa::path(post, path = "/payouts/request", tag = "ecash", request_body = SignedMessage<PayoutRequest>,
    responses((status = 200, body = Proposed), Refusal, BodyRefusal))]
pub(super) async fn request_payout(
    State(roles): State<Arc<Roles>>,
    Decoded(request): Decoded<SignedMessage<PayoutRequest>>,
) -> ApiResult<Json<Proposed>> {
    to_the_end(async move { roles.proposals.request(request).await }).await.map(Json)
}

/// A provider's tickets that this signer has not seen paid.
#[utoipa::path(post, path = "/payouts/unpaid", tag = "ecash", request_body = SignedMessage<UnpaidQuery>,
    responses((status = 200, body = UnpaidTickets), Refusal, BodyRefusal))]
pub(super) async fn unpaid_tickets(
    State(roles): State<Arc<Roles>>,
    Decoded(query): Decoded<SignedMessage<UnpaidQuery>>,
) -> ApiResult<Json<UnpaidTickets>> {
    roles.proposals.unpaid(query).await.map(Json)
}
