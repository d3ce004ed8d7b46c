//! The pending proposals and the members' state, as `nym-cli` reads them.

use std::sync::Arc;

use nym_api_requests::ErrorCode;
use nym_governance::Governance;

use crate::context::Context;
use crate::directory::Document;
use crate::error::{ApiError, ApiResult};

pub(super) async fn pending(governance: Governance) -> ApiResult<Document> {
    let pending = governance.pending_with_votes().await;
    // Nobody must take a chain that does not answer for one without proposals.
    if pending.time == 0 {
        let reason = "the chain does not answer, so the proposals are unknown: try again in a minute";
        return Err(ApiError::refused(ErrorCode::ChainUnavailable, reason));
    }
    Ok(Document::json_only(&pending))
}

pub(super) async fn members(governance: Governance, context: Arc<Context>) -> ApiResult<Document> {
    let now = context.now().await.unsigned_abs();
    let state = governance.quorum_state(now).await?;
    Ok(Document::json_only(&state))
}
