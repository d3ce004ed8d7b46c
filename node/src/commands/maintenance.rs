//! `nym-node maintenance`: tells every monitor that the node will be away (`docs/scores.md`).

use anyhow::{Context, ensure};
use futures::future::join_all;
use nym_api_requests::{KeyGeneration, NymApiClient, SignedMessage};
use nym_epochs::scores::{Maintenance, ScoresApi as _};
use nym_net::Route;
use nym_program::Format;
use nyxd_client::{QueryClient, QuorumContracts, machine_time};
use serde_json::json;

use super::Instance;
use super::identity::identity;
use super::network::NetworkArguments;

/// Fails unless at least half of the members grant it: then the others cannot lower the median.
pub(super) async fn announce(
    instance: &Instance,
    network: &NetworkArguments,
    minutes: u8,
    output: Format,
) -> anyhow::Result<()> {
    let settings = instance.stored_settings()?;
    let key = identity(&settings.files)?;
    let network = network.of(&settings)?.context("pass --config-env-file to find the network's monitors")?;
    let dkg = QuorumContracts::of(&network, QueryClient::from_network(&network)?)?.dkg;
    let generation = KeyGeneration::in_service(&dkg).await?;
    let members = generation.context("this network has no quorum yet, so nodes are not monitored")?.signers;

    let maintenance = Maintenance { maintenance_of: key.verifying_key().to_bytes(), from: machine_time(), minutes };
    let signed = SignedMessage::sign(maintenance, &key);
    let tell = async |api| NymApiClient::new(api, &Route::direct())?.announce_maintenance(&signed).await;
    let answers = join_all(members.iter().map(|member| tell(member.api.clone()))).await;
    answers.iter().filter_map(|answer| answer.as_ref().err()).for_each(|error| tracing::warn!("{error}"));
    let (granted, all) = (answers.iter().flatten().count(), members.len());
    ensure!(
        2 * granted >= all,
        "only {granted} of {all} members accepted the maintenance window: downtime may lower the node's score"
    );
    let text = format!("{granted} of {all} members will not measure this node for the next {minutes} minutes");
    output.print(text, &json!({ "granted": granted, "members": all, "minutes": minutes }));
    Ok(())
}
