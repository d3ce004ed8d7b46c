//! The published client reads what our monitors have measured, and is a monitor itself.

use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, ensure};
use interop_quorum::LocalnetProgram;
use nym_api_requests::models::{self, v3};
use nym_api_requests::signable::SignableMessageBody;
use nym_http_api_client::{ApiClient, NO_PARAMS};
use nym_sdk::mixnet::ed25519;
use nym_validator_client::client::NymApiClientExt;
use nym_validator_client::nyxd::contract_traits::{
    NetworkMonitorsQueryClient, NetworkMonitorsSigningClient, PagedNetworkMonitorsQueryClient,
};

pub async fn are_read(network: &LocalnetProgram) -> Result<()> {
    let api = network.nym_api()?;
    let days = async || anyhow::Ok(api.get_node_performance_history(1, None, None).await?.history.data);
    until(async || {
        let parts = api.get_node_annotation(1).await?.annotation.context("no annotation")?.detailed_performance;
        let now = api.get_current_node_performance(1).await?.performance;
        let is_measured = parts.config_score.versions_behind == Some(0) && now == Some(parts.performance_score);
        Ok(is_measured && days().await?.last().map(|day| day.performance) == now)
    })
    .await?;
    let date = [("date", days().await?[0].date.to_string())];
    let day: models::NodeDatePerformanceResponse =
        api.get_response("/v1/nym-nodes/historical-performance/1", &date).await?;
    let uptime: models::UptimeHistoryResponse = api.get_response("/v1/nym-nodes/uptime-history/1", NO_PARAMS).await?;
    ensure!(day.performance > Some(0.5) && uptime.history.data[0].uptime > 50);
    Ok(())
}

pub async fn are_submitted(network: &LocalnetProgram) -> Result<()> {
    let (api, nyxd, key) =
        (network.nym_api()?, network.nyxd("monitors-admin")?, ed25519::PrivateKey::from_bytes(&[1; 32])?);
    let (identity, agent) = (key.public_key().to_base58_string(), "203.0.113.9:1789".parse()?);
    ensure!(!api.get_known_network_monitor(&identity).await?.authorised);
    nyxd.update_orchestrator_identity_key(identity.clone(), None).await?;
    nyxd.authorise_network_monitor(agent, identity.clone(), 1, None).await?;
    ensure!(nyxd.get_network_monitor_orchestrators().await?.authorised[0].identity_key.as_ref() == Some(&identity));
    ensure!(nyxd.get_all_network_monitor_agents().await?[0].mixnet_address == agent);
    nyxd.revoke_all_network_monitors(None).await?;
    ensure!(nyxd.get_all_network_monitor_agents().await?.is_empty());
    until(async || Ok(api.get_known_network_monitor(&identity).await?.authorised)).await?;

    let (timestamp, test_performance) = (SystemTime::now().into(), 29_333.0 / 30_000.0);
    let result = v3::StressTestResult {
        testrun_id: 1,
        node_id: 2,
        is_mixnode: true,
        test_timestamp: timestamp,
        test_performance,
        was_reachable: true,
    };
    let batch =
        v3::StressTestBatchSubmissionContent { signer: key.public_key(), timestamp, results: vec![result] }.sign(&key);
    api.submit_stress_testing_results(&batch).await?;
    ensure!(api.submit_stress_testing_results(&batch).await.is_err(), "a replay is taken");
    let node: models::AnnotationResponseV2 = api.get_response("/v2/nym-nodes/annotation/2", NO_PARAMS).await?;
    let stress = node.annotation.context("no annotation")?.detailed_performance.stress_testing_score;
    ensure!(stress.was_reachable && stress.score == 0.97);
    Ok(())
}

async fn until(holds: impl AsyncFn() -> Result<bool>) -> Result<()> {
    let waiting = async {
        while !holds().await? {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        Ok(())
    };
    tokio::time::timeout(Duration::from_secs(120), waiting).await?
}
