//! Routes for explorers, exchanges and health probes (`docs/protocol/nym-api.md` §2.2 to §2.5, §2.8).

use std::sync::Arc;

use axum::Extension;
use axum::extract::Path;
use axum::response::Response;
use nym_api_requests::SignedMessage;
use nym_api_requests::directory::BuildInformation;
use nym_api_requests::status::{
    AccountSummary, BlocksStatus, ChainStatusResponse, DetailedSignersStatus, Health, SignerInformation, SignersStatus,
    Supply,
};
use serde_json::json;
use utoipa_axum::router::OpenApiRouter;

use super::ecash::OutputQuery;
use super::handler::route;
use super::openapi::Refusal;
use super::output::Output;
use super::wanted::Wanted;
use crate::error::ApiResult;
use crate::service::Roles;
use crate::status::{COMPATIBLE_RELEASE, Status};

pub(super) fn routes() -> OpenApiRouter<Arc<Roles>> {
    OpenApiRouter::default()
        .routes(route!(health))
        // Where probes look unless they are told otherwise.
        .route("/health", axum::routing::get(health_with_checks))
        .routes(route!(checks))
        .routes(route!(build_information))
        .routes(route!(signer_information))
        .routes(route!(chain_status))
        .routes(route!(blocks_status))
        .routes(route!(signers))
        .routes(route!(signers_detailed))
        .routes(route!(contracts))
        .routes(route!(contracts_detailed))
        .routes(route!(config_score_details))
        .routes(route!(supply))
        .routes(route!(circulating_supply))
        .routes(route!(total_supply))
        .routes(route!(account))
}

/// Whether this API and its node of the chain work. `/health` adds `ok` and `checks`.
#[utoipa::path(get, path = "/v1/api-status/health", tag = "status", params(OutputQuery),
    responses((status = 200, body = Health), Refusal))]
async fn health(status: Extension<Arc<Status>>, wanted: Wanted) -> Response {
    wanted.output.write(&status.health().await)
}

async fn health_with_checks(status: Extension<Arc<Status>>, wanted: Wanted) -> Response {
    let health = status.health().await;
    // Bincode has no names, so its readers cannot skip new fields.
    if wanted.output == Output::Bincode {
        return wanted.output.write(&health);
    }
    let (mut body, report) = (json!(health), status.checks());
    body["ok"] = json!(report.ok);
    body["checks"] = json!(report.checks);
    wanted.output.write(&body)
}

/// What this process has observed about itself, with the cause of each failure.
#[utoipa::path(get, path = "/v1/api-status/health/checks", tag = "status", params(OutputQuery),
    responses((status = 200, body = ref("#/components/schemas/HealthChecks")), Refusal))]
async fn checks(status: Extension<Arc<Status>>, wanted: Wanted) -> Response {
    wanted.output.write(&status.checks())
}

/// The upstream release that this API is compatible with.
#[utoipa::path(get, path = "/v1/api-status/build-information", tag = "status", params(OutputQuery),
    responses((status = 200, body = BuildInformation), Refusal))]
async fn build_information(wanted: Wanted) -> Response {
    wanted.output.write(&BuildInformation::new("nym-api", &COMPATIBLE_RELEASE.to_string()))
}

/// Who this signer is.
#[utoipa::path(get, path = "/v1/api-status/signer-information", tag = "status", params(OutputQuery),
    responses((status = 200, body = SignerInformation), Refusal))]
async fn signer_information(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&status.signer_information()?))
}

/// The latest block.
#[utoipa::path(get, path = "/v1/network/chain-status", tag = "status", params(OutputQuery),
    responses((status = 200, body = ChainStatusResponse), Refusal))]
async fn chain_status(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&status.chain().await?))
}

/// The latest block and the time, signed.
#[utoipa::path(get, path = "/v1/network/chain-blocks-status", tag = "status", params(OutputQuery),
    responses((status = 200, body = SignedMessage<BlocksStatus>), Refusal))]
async fn blocks_status(status: Extension<Arc<Status>>, wanted: Wanted) -> Response {
    wanted.output.write(&status.blocks().await)
}

/// Which signers work.
#[utoipa::path(get, path = "/v1/network/signers/status", tag = "status", params(OutputQuery),
    responses((status = 200, body = SignedMessage<SignersStatus>), Refusal))]
async fn signers(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&status.signers().await?.summary))
}

/// What each signer has answered.
#[utoipa::path(get, path = "/v1/network/signers/status-detailed", tag = "status", params(OutputQuery),
    responses((status = 200, body = SignedMessage<DetailedSignersStatus>), Refusal))]
async fn signers_detailed(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&status.signers().await?.detailed))
}

/// Addresses and versions of the contracts.
#[utoipa::path(get, path = "/v1/network/nym-contracts", tag = "status", params(OutputQuery),
    responses((status = 200, body = ref("#/components/schemas/ContractVersions")), Refusal))]
async fn contracts(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&status.contracts().await?.versions))
}

/// Addresses of the contracts, and how they were built.
#[utoipa::path(get, path = "/v1/network/nym-contracts-detailed", tag = "status", params(OutputQuery),
    responses((status = 200, body = ref("#/components/schemas/ContractBuilds")), Refusal))]
async fn contracts_detailed(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&status.contracts().await?.builds))
}

/// Releases of the node, and what lagging behind them costs.
#[utoipa::path(get, path = "/v1/status/config-score-details", tag = "status", params(OutputQuery),
    responses((status = 200, body = ref("#/components/schemas/NodeReleases")), Refusal))]
async fn config_score_details(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&*status.releases().await?))
}

/// Total, reserved, vesting and circulating supply, in base units.
#[utoipa::path(get, path = "/v1/circulating-supply", tag = "status", params(OutputQuery),
    responses((status = 200, body = Supply), Refusal))]
async fn supply(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&*status.supply().await?))
}

/// Tokens in circulation, in display units.
#[utoipa::path(get, path = "/v1/circulating-supply/circulating-supply-value", tag = "status", params(OutputQuery),
    responses((status = 200, body = f64, content_type = "application/json"), Refusal))]
async fn circulating_supply(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&status.in_display_units(&status.supply().await?.circulating_supply)?))
}

/// All tokens, in display units.
#[utoipa::path(get, path = "/v1/circulating-supply/total-supply-value", tag = "status", params(OutputQuery),
    responses((status = 200, body = f64, content_type = "application/json"), Refusal))]
async fn total_supply(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&status.in_display_units(&status.supply().await?.total_supply)?))
}

/// What an account has, has delegated and has earned.
#[utoipa::path(get, path = "/v1/unstable/account/{address}", tag = "status", params(("address" = String, Path), OutputQuery),
    responses((status = 200, body = AccountSummary), Refusal))]
async fn account(status: Extension<Arc<Status>>, Path(address): Path<String>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.output.write(&status.account(&address).await?))
}
