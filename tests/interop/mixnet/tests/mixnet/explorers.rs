//! What explorers, exchanges and checks of signers ask our nym-api, read with the published types.

use anyhow::{Context, Result, ensure};
use interop_quorum::LocalnetProgram;
use nym_api_requests::models::{
    self, ChainBlocksStatusResponse, DetailedSignersStatusResponse, SignersStatusResponse, described,
};
use nym_api_requests::nym_nodes::{CachedNodesResponse, PaginatedCachedNodesResponseV1, SkimmedNodeV1};
use nym_api_requests::pagination::PaginatedResponse;
use nym_http_api_client::{ApiClient, Client};
use nym_validator_client::client::NymApiClientExt;
use serde::de::DeserializeOwned;

struct Reader {
    api: Client,
    output: &'static str,
}

/// In JSON and in bincode.
pub async fn answers_are_read(network: &LocalnetProgram) -> Result<()> {
    for output in ["json", "bincode"] {
        let reader = Reader { api: network.nym_api()?, output };
        reader.lists().await?;
        reader.figures().await?;
        reader.signed_answers().await?;
    }
    // These have no bincode form that newer releases read.
    let reader = Reader { api: network.nym_api()?, output: "json" };
    let annotation = "/v2/nym-nodes/annotation/1";
    ensure!(reader.get::<models::AnnotationResponseV2>(annotation).await?.annotation.is_some());
    ensure!(reader.get::<api_requests_2::models::AnnotationResponseV2>(annotation).await?.annotation.is_some());
    let details: api_requests_2::NymNetworkDetailsV2Response = reader.get("/v2/network/details").await?;
    ensure!(!details.network.networking.nym_api_urls.is_empty());
    ensure!(reader.api.get_network_details_v2().await?.network.contracts.mixnet_contract_address.is_some());
    Ok(())
}

impl Reader {
    async fn lists(&self) -> Result<()> {
        for list in
            ["", "/active", "/mixnodes/all", "/mixnodes/active", "/entry-gateways/all", "/entry-gateways/active"]
        {
            let read: PaginatedCachedNodesResponseV1<SkimmedNodeV1> =
                self.get(&format!("/v1/unstable/nym-nodes/skimmed{list}")).await?;
            ensure!(!read.nodes.data.is_empty() && read.nodes.data.len() == read.nodes.pagination.total, "{list}");
        }
        for list in ["mixnodes", "gateways"] {
            let read: CachedNodesResponse<SkimmedNodeV1> =
                self.get(&format!("/v1/unstable/nym-nodes/{list}/skimmed")).await?;
            ensure!(!read.nodes.is_empty(), "{list}");
        }
        let nodes = self.api.get_expanded_nodes_v3(self.output == "bincode").await?.nodes.data.len();
        let first: PaginatedResponse<described::v1::NymNodeDescriptionV1> = self.get("/v1/nym-nodes/described").await?;
        let second: PaginatedResponse<described::v2::NymNodeDescriptionV2> =
            self.get("/v2/nym-nodes/described").await?;
        let noise: PaginatedResponse<described::NoiseDetails> = self.get("/v1/nym-nodes/noise").await?;
        ensure!(nodes > 0 && [first.data.len(), second.data.len(), noise.data.len()] == [nodes; 3]);
        ensure!(self.get::<models::LegacyMixnodesResponse>("/v1/legacy/mixnodes").await?.count == 0);
        ensure!(self.get::<models::LegacyGatewaysResponse>("/v1/legacy/gateways").await?.count == 0);
        Ok(())
    }

    async fn figures(&self) -> Result<()> {
        let stake: models::StakeSaturationResponse = self.get("/v1/nym-nodes/stake-saturation/1").await?;
        ensure!(!stake.saturation.is_zero());
        let supply: models::CirculatingSupplyResponse = self.get("/v1/circulating-supply").await?;
        ensure!(supply.circulating_supply.amount < supply.total_supply.amount);
        let releases: models::ConfigScoreDataResponse = self.get("/v1/status/config-score-details").await?;
        ensure!(!releases.version_history.is_empty());
        let health: models::ApiHealthResponse = self.get("/v1/api-status/health").await?;
        ensure!(matches!(health.chain_status, models::ChainStatus::Synced));
        let build: models::BinaryBuildInformationOwned = self.get("/v1/api-status/build-information").await?;
        ensure!(build.binary_name == "nym-api");
        let chain: models::ChainStatusResponse = self.get("/v1/network/chain-status").await?;
        ensure!(chain.status.abci.last_block_height > 0);
        Ok(())
    }

    async fn signed_answers(&self) -> Result<()> {
        let signer: models::SignerInformationResponse = self.get("/v1/api-status/signer-information").await?;
        let identity = signer.identity.parse()?;
        let blocks: ChainBlocksStatusResponse = self.get("/v1/network/chain-blocks-status").await?;
        ensure!(blocks.verify_signature(&identity) && blocks.body.latest_cached_block.is_some());
        let signers: SignersStatusResponse = self.get("/v1/network/signers/status").await?;
        ensure!(signers.verify_signature(&identity) && signers.body.overview.threshold_available == Some(true));
        let signers: DetailedSignersStatusResponse = self.get("/v1/network/signers/status-detailed").await?;
        ensure!(signers.verify_signature(&identity) && signers.body.details.len() == 4);
        Ok(())
    }

    async fn get<T: DeserializeOwned>(&self, route: &str) -> Result<T> {
        let query = [("output", self.output)];
        self.api.get_response(route, &query).await.with_context(|| format!("{route} as {}", self.output))
    }
}
