//! Handlers of `/v1/epochs`: how epochs were turned (`docs/protocol/epochs.md` §7).

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use nym_api_requests::ErrorCode;
use nym_epochs::{Archive, Audit, Sheet};

use super::openapi::Refusal;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;
use crate::validator_rewarder::Journal;

/// Who advanced an epoch, each node's reward, and the result of this API's verification.
#[utoipa::path(get, path = "/{epoch}/audit", tag = "epochs", operation_id = "epoch_audit", params(("epoch" = u32, Path)),
    responses((status = 200, body = Audit), (status = 404, description = "Not in this API's archive.", body = String), Refusal))]
pub(super) async fn audit(State(roles): State<Arc<Roles>>, Path(epoch): Path<u32>) -> ApiResult<Response> {
    file(roles.epochs.audit_bytes(epoch).await)
}

/// An epoch's reward inputs, by the hash that is recorded on the chain.
#[utoipa::path(get, path = "/{epoch}/sheets/{hash}", tag = "epochs", params(("epoch" = u32, Path), ("hash" = String, Path)),
    responses((status = 200, body = Sheet), (status = 404, description = "Not in this API's archive.", body = String), Refusal))]
pub(super) async fn sheet(
    State(roles): State<Arc<Roles>>,
    Path((epoch, hash)): Path<(u32, String)>,
) -> ApiResult<Response> {
    file(roles.epochs.sheet_bytes(epoch, &hash).await)
}

/// What this API owes to validators and signers, and has paid them in the last 30 days.
#[utoipa::path(get, path = "/v1/validator-rewards", tag = "epochs",
    responses((status = 200, body = Journal), (status = 404, description = "This API is not a validator rewarder.", body = String), Refusal))]
pub(super) async fn validator_rewards(State(roles): State<Arc<Roles>>) -> ApiResult<Response> {
    let none = |_| ApiError::refused(ErrorCode::NotArchived, "this API is not a validator rewarder");
    file(nym_io::disk::blocking(move || std::fs::read(&roles.validator_rewards).ok()).await).map_err(none)
}

fn file(bytes: Option<Vec<u8>>) -> ApiResult<Response> {
    let bytes = bytes.ok_or_else(|| {
        let advice = format!("rewarders keep the last {} finished epochs; try another nym-api", Archive::EPOCHS);
        ApiError::refused(ErrorCode::NotArchived, format!("not in this API's archive: {advice}"))
    })?;
    Ok(([(header::CONTENT_TYPE, "application/json")], bytes).into_response())
}
