//! Signers measure real nodes, some of which fail or cheat.

mod members;
mod outages;
mod outsiders;
mod payments;

use ed25519_dalek::SigningKey;
use localnet::{Localnet, Setup};
use nym_api_requests::{ErrorCode, SignedMessage};
use nym_epochs::scores::{Count, Fault, Hundredths, Maintenance, Measurement, Monitors, ScoresApi as _};
use nym_mixnet_contract::types::NodeConfigUpdate;
use serde_json::Value;
use test_support::eventually;

/// Epochs are long, and end when a test says so.
fn measuring() -> Setup {
    Setup { nodes: Some(5), no_monitors: false, warp: true, ..Setup::default() }
}

async fn get(network: &Localnet, path: &str) -> String {
    let answer = reqwest::get(network.signers[0].url().join(path).unwrap()).await.unwrap();
    answer.error_for_status().unwrap().text().await.unwrap()
}

async fn json(network: &Localnet, path: &str) -> Value {
    serde_json::from_str(&get(network, path).await).unwrap()
}

async fn announce_maintenance(network: &Localnet, node_id: u32) {
    let key = network.accounts.operators[network.place_of(node_id).await.unwrap()].node_identity();
    // The node's clock is a minute ahead.
    let body = Maintenance {
        maintenance_of: key.verifying_key().to_bytes(),
        from: nyxd_client::machine_time() + 60,
        minutes: 30,
    };
    for signer in &network.signers {
        let forged = SignedMessage::sign(body, &SigningKey::from_bytes(&[1; 32]));
        let refusal = signer.api().announce_maintenance(&forged).await.unwrap_err();
        assert_eq!(refusal.server().unwrap().code, Some(ErrorCode::NodeSignature));
        signer.api().announce_maintenance(&SignedMessage::sign(body, &key)).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn who_loses_packets_loses_score_and_nobody_else_does() {
    // Two mixnodes in each layer. Measuring begins when there are keys.
    let setup = Setup { signers: 2, nodes: Some(18), ..measuring() };
    let mut network = localnet::mixing(setup).await.unwrap();
    let set = network.mixnet.rewarded_set().await.unwrap();
    let (cheat, lossy, dead, away) = (set.layer2[0], set.standby[0], set.standby[1], set.standby[2]);
    eventually("nodes know each other", async || {
        network
            .nodes
            .iter()
            .all(|node| node.in_process().unwrap().topology().is_some_and(|known| known.nodes.len() == 18))
    })
    .await;
    network.loss(cheat).await.unwrap().set(100, 0);
    network.loss(lossy).await.unwrap().set(30, 30);
    announce_maintenance(&network, away).await;
    let operator = network.mixnet_of(&network.accounts.operators[network.place_of(dead).await.unwrap()]);
    for node_id in [dead, away] {
        let place = network.place_of(node_id).await.unwrap();
        drop(network.nodes.remove(place));
    }
    network.make_keys().await.unwrap();
    network.measured().await.unwrap();

    let api = network.signers[0].api().clone();
    let published = network.published().await.unwrap();
    for node_id in 1..=18 {
        let audit = published.explain(node_id, None).await.unwrap();
        let explanation = &audit.explanation;
        assert_eq!(*explanation, network.signers[1].api().score(node_id).await.unwrap());
        let seen = |fits: fn(Measurement) -> bool| {
            explanation.monitors.iter().any(|view| fits(view.observations[0].measurement))
        };
        let listed = explanation.listed.get();
        let is_right = match node_id {
            id if id == cheat => listed == 0 && seen(|line| line.direct == Some(Count(50, 50)) && line.via.is_some()),
            id if id == lossy => (50..=98).contains(&listed),
            id if id == dead => {
                listed == 0 && seen(|line| line.value() == Some(Hundredths::ZERO) && line.fault.is_some())
            }
            id if id == away => listed == 100 && seen(|line| line.fault == Some(Fault::Maintenance)),
            _ => explanation.score == Some(Hundredths::ONE),
        };
        assert!(
            is_right && audit.differences.is_empty(),
            "of {:?}: {audit}\n{explanation:?}",
            (cheat, lossy, dead, away)
        );
    }
    let strangers = Monitors::of([], network.mixnet.address().as_ref());
    assert!(
        api.reports(&api.scores().await.unwrap().reports, &strangers).await.is_err(),
        "only the quorum's reports count"
    );

    let host = Some("<script>alert(1)</script>".to_owned());
    operator.update_node_config(NodeConfigUpdate { host, ..NodeConfigUpdate::default() }).await.unwrap();
    eventually("the new host is known", async || {
        api.bonded_nodes().await.is_ok() && get(&network, "v1/nym-nodes/bonded").await.contains("alert(1)")
    })
    .await;
    // Everything is there at once after a restart, with nobody to ask.
    let score = api.score(lossy).await.unwrap().listed;
    network.signer(2).stop().await;
    network.signer(1).stop().await;
    network.signer(1).start().await.unwrap();
    is_published(&network, lossy, score).await;
    for page in ["scores".to_owned(), format!("scores/{dead}")] {
        let page = get(&network, &page).await;
        assert!(page.contains("<title>Nym explorer") && !page.contains("alert(1)"), "{page}");
    }
    assert_eq!(json(&network, "explorer/explorer.json").await["api"], "../");
    network.discard().await.unwrap();
}

/// Lists, annotation, history and explanation say the same.
async fn is_published(network: &Localnet, node_id: u32, score: Hundredths) {
    let nodes = network.signers[0].api().skimmed_nodes().await.unwrap().nodes.data;
    assert_eq!(nodes.iter().find(|node| node.node_id == node_id).unwrap().performance, score.percent());
    let of_node =
        async |route: &str, query: &str| json(network, &format!("v1/nym-nodes/{route}/{node_id}?{query}")).await;
    let parts = &of_node("annotation", "").await["annotation"]["detailed_performance"];
    assert_eq!(parts["routing_score"]["score"], score.to_f64());
    assert_eq!(parts["config_score"]["versions_behind"], 0);
    let last = |days: Value| days["history"]["data"].as_array().unwrap().last().unwrap().clone();
    let day = last(of_node("performance-history", "").await);
    assert_eq!(day["performance"], score.to_f64());
    assert_eq!(last(of_node("uptime-history", "").await)["uptime"], score.get());
    let date = format!("date={}", day["date"].as_str().unwrap());
    assert_eq!(of_node("historical-performance", &date).await["performance"], score.to_f64());
    assert_eq!(json(network, &format!("v1/scores/nodes/{node_id}")).await["score"], score.get());
}
