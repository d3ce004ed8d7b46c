//! A monitor from outside the quorum: nodes forward to its agent, and its results count while it is listed.

use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use ed25519_dalek::SigningKey;
use localnet::{Localnet, Setup};
use nym_api_requests::SignedMessage;
use nym_epochs::scores::{MonitorId, ScoresApi as _, StressBatch, StressResult};
use nym_packets::{Frame, FrameVersion, KeyRotation, SecretKey};
use nym_sdk::mixnet::NodeIdentity;
use nym_sdk::mixnet::probe::Probe;
use nyxd_client::network_monitors::contract::msg::ExecuteMsg;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::{eventually, json, measuring};

/// Node 1 has delivered half.
fn batch(key: &SigningKey, ahead: u64) -> SignedMessage<StressBatch> {
    let timestamp = (SystemTime::now() + Duration::from_secs(ahead)).into();
    let result = StressResult {
        testrun_id: 1,
        node_id: 1,
        is_mixnode: true,
        test_timestamp: timestamp,
        test_performance: 0.5,
        was_reachable: true,
    };
    SignedMessage::sign(
        StressBatch { signer: MonitorId(key.verifying_key().to_bytes()), timestamp, results: vec![result] },
        key,
    )
}

async fn submit(network: &Localnet, batch: &SignedMessage<StressBatch>) -> u16 {
    let url = network.signers[0].url().join("v3/nym-nodes/stress-testing/batch-submit").unwrap();
    reqwest::Client::new().post(url).json(batch).send().await.unwrap().status().as_u16()
}

async fn tell(network: &Localnet, message: ExecuteMsg) {
    network.monitors_admin().execute(&message, Vec::new(), "").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn stress_tests_count_for_a_fifth_and_only_from_listed_orchestrators() {
    let mut network = localnet::mixing(Setup { signers: 2, ..measuring() }).await.unwrap();
    let key = SigningKey::from_bytes(&[1; 32]);
    assert_eq!(submit(&network, &batch(&key, 0)).await, 401);
    tell(&network, ExecuteMsg::UpdateOrchestratorIdentityKey { key: batch(&key, 0).body.signer.to_string() }).await;
    eventually("the key is known", async || submit(&network, &batch(&key, 0)).await == 200).await;
    let (honest, mut forged) = (batch(&key, 20), batch(&key, 21));
    forged.body.results[0].node_id = 2;
    for (batch, status) in [(&forged, 401), (&batch(&key, 3600), 400), (&honest, 200)] {
        assert_eq!(submit(&network, batch).await, status);
    }
    network.signer(1).stop().await;
    network.signer(1).start().await.unwrap();
    eventually("a replay is refused after a restart", async || {
        let status = submit(&network, &honest).await;
        assert_ne!(status, 200);
        status == 400
    })
    .await;

    // One member of two has heard of it: its own vote is lower, and the score is not.
    network.make_keys().await.unwrap();
    network.measured().await.unwrap();
    let score = network.signers[1].api().score(1).await.unwrap();
    let lowest = score.monitors.iter().filter_map(|view| view.mean).min().unwrap();
    assert_eq!((lowest.get(), score.listed.get()), (90, 100), "{score}");

    let annotated = async || {
        json(&network, "v2/nym-nodes/annotation/1").await["annotation"]["detailed_performance"]["stress_testing_score"]
            .clone()
    };
    assert_eq!(annotated().await["score"], 0.5);
    let address = network.accounts.admin("monitors").address.to_string();
    tell(&network, ExecuteMsg::RevokeNetworkMonitorOrchestrator { address }).await;
    eventually("its results go with it", async || annotated().await["was_reachable"] == false).await;
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_forwards_to_an_agent_under_the_key_that_the_contract_names() {
    let network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    let (agent, key) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), SecretKey::generate(&mut rand::rngs::OsRng));
    let (mixnet_address, public) = (agent.local_addr().unwrap(), key.public_key().to_bytes());
    let bs58_x25519_noise = bs58::encode(public).into_string();
    tell(&network, ExecuteMsg::AuthoriseNetworkMonitor { mixnet_address, bs58_x25519_noise, noise_version: 1 }).await;

    let listed = network.signers[0].api().nodes().await.unwrap().nodes.data.remove(0);
    let (node, link) = (listed.basic, listed.x25519_noise_versioned_key.unwrap());
    let link = nym_node_links::LinkKey {
        version: nym_packets::NoiseVersion::V1,
        key: nym_packets::PublicKey::from_bytes(link.x25519_pubkey),
    };
    let at = |port| SocketAddr::new(node.ip_addresses[0], port);
    let route = [(at(node.mix_port), node.x25519_sphinx_pubkey), (mixnet_address, public)];
    let mut probe = Probe::new(NodeIdentity::from_bytes(&node.ed25519_identity_pubkey).unwrap(), None);
    let mut packets = probe.listen(at(node.entry.as_ref().unwrap().ws_port)).await.unwrap();
    let send = async {
        let mut stream = TcpStream::connect(route[0].0).await.unwrap();
        let mut sealer = nym_node_links::dial(&mut stream, &key, &link).await.unwrap();
        for _ in 0..1200 {
            let (packet, mut sealed) = (packets.packet(&route, &route).unwrap().packet, Vec::new());
            let frame = Frame { rotation: KeyRotation::from_id(0), packet: &packet };
            sealer.seal(&frame.to_bytes(FrameVersion::default()).unwrap(), &mut sealed).unwrap();
            stream.write_all(&sealed).await.unwrap();
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    // Until it has read the contract, a node of a test network calls without encryption.
    let receive = async {
        loop {
            let (mut stream, _) = agent.accept().await.unwrap();
            if let Ok((_, caller)) = nym_node_links::answer(&mut stream, &key).await
                && stream.read_u8().await.is_ok()
            {
                break caller;
            }
        }
    };
    let caller = tokio::select! { () = send => None, caller = receive => Some(caller) };
    assert_eq!(caller, Some(link.key));
    network.discard().await.unwrap();
}
