//! Stand-ins for the nodes, which only describe themselves, and the reports that monitors would make of them.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_epochs::scores::{
    Confidence, Configuration, Count, Hundredths, Measurement, MonitorId, Report, ReportBody, Traffic, WINDOW,
};
use nym_node_requests::{
    Announcement, AuxiliaryDetails, BuildInformation, Exits, HostInformation, HostKeys, NodeDescription, NoiseKey,
    Roles, Signed, SphinxPublicKey, Websockets,
};
use rand::{Rng as _, random};
use serde_json::json;

use crate::quorum::host::Internet;
use crate::quorum::servers::{Signer, bond, funded_account};
use crate::system::START;

const FIRST_PORT: u16 = 10_000;
const EXIT_POLICY_RULES: usize = 200;

/// Every other one is a gateway with both exits.
pub async fn bond_stand_ins(internet: &Internet, count: u16) {
    let mut nodes = Vec::new();
    for number in 0..count {
        let ([high, low], key) = (number.to_be_bytes(), SigningKey::from_bytes(&random()));
        let address = SocketAddr::from(([127, 1, high, low], FIRST_PORT + number));
        internet.stand_ins.lock().insert(address.port(), routes(&key, address.ip(), number.is_multiple_of(2)));
        nodes.push((funded_account(internet).await, key, address));
    }
    join_all(nodes.iter().map(|(account, key, address)| bond(internet, account, key, *address))).await;
}

fn routes(key: &SigningKey, address: IpAddr, is_gateway: bool) -> BTreeMap<String, String> {
    let (ed25519_identity, public_key) = (key.verifying_key().to_bytes(), random());
    let keys = HostKeys {
        ed25519_identity,
        x25519_sphinx: public_key,
        primary_x25519_sphinx_key: SphinxPublicKey { rotation_id: u32::MAX, public_key },
        pre_announced_x25519_sphinx_key: None,
        x25519_versioned_noise: Some(NoiseKey { supported_version: 1, x25519_pubkey: random() }),
    };
    let exit = || {
        let [own, encryption, gateway] =
            [random(), random(), ed25519_identity].map(|key| bs58::encode(key).into_string());
        is_gateway.then(|| format!("{own}.{encryption}@{gateway}"))
    };
    let said = Announcement {
        host: HostInformation { ip_address: vec![address], hostname: None, keys },
        mix_port: 1789,
        websockets: Websockets { ws_port: 9000, wss_port: None },
        roles: Roles {
            mixnode_enabled: !is_gateway,
            gateway_enabled: is_gateway,
            network_requester_enabled: is_gateway,
            ip_packet_router_enabled: is_gateway,
        },
        signed_at: START,
        exits: Exits { network_requester: exit(), ip_packet_router: exit(), location: None },
        vpn: None,
    };
    let rule = json!({"action": "accept", "pattern": {"ip_pattern": "*", "ports": {"start": 443, "end": 443}}});
    let rules = vec![rule; if is_gateway { EXIT_POLICY_RULES } else { 0 }];
    let routes = [
        ("host-information", json!(Signed::new(said.host.clone(), key))),
        ("roles", json!(said.roles)),
        ("gateway/client-interfaces/mixnet-websockets", json!(said.websockets)),
        ("build-information", json!(BuildInformation::new("nym-node", "1.31.0"))),
        ("auxiliary-details", json!(AuxiliaryDetails::default())),
        ("description", json!(NodeDescription::default())),
        ("network-requester", json!({"address": said.exits.network_requester})),
        ("ip-packet-router", json!({"address": said.exits.ip_packet_router})),
        ("network-requester/exit-policy", json!({"enabled": true, "upstream_source": "", "policy": {"rules": rules}})),
        ("announcement", json!(Signed::new(said, key))),
    ];
    routes.into_iter().map(|(route, answer)| (format!("/api/v1/{route}"), answer.to_string())).collect()
}

/// Gives each signer everybody's reports of the first day, and its own of the hours after it. It offers those to the others when
/// their epoch begins.
pub fn write_reports(signers: &[Signer], mixnet: &str, nodes: u32, hours: u32) {
    let folders: Vec<_> = signers.iter().map(|signer| signer.config().scores_folder().join("reports")).collect();
    folders.iter().for_each(|folder| std::fs::create_dir_all(folder).unwrap());
    for (signer, own) in signers.iter().zip(&folders) {
        let key = nym_api::identity::load(&signer.config().base.storage_paths).unwrap();
        let (monitor, mut previous) = (MonitorId(key.verifying_key().to_bytes()), None);
        for epoch in 0..=WINDOW + hours {
            let (confidence, nodes) = (Confidence::default(), (1..=nodes).map(measurement).collect());
            let body =
                ReportBody { mixnet: mixnet.to_owned(), epoch, monitor, previous, void: false, confidence, nodes };
            let report = Report::sign(body, &key).unwrap();
            let name = report.entry().file_name();
            std::fs::write(own.join(&name), report.to_bytes()).unwrap();
            for folder in folders.iter().filter(|folder| epoch < WINDOW && *folder != own) {
                std::fs::hard_link(own.join(&name), folder.join(&name)).unwrap();
            }
            previous = Some(report.hash());
        }
    }
}

/// Loops pass about one node in twelve: the active mixnodes, and the gateways at which they start.
fn measurement(node: u32) -> Measurement {
    let (score, loops) = (Hundredths::ONE, Traffic { own: Count(100, 100), peers: Count(1900, 1900), without: None });
    Measurement {
        node,
        direct: Some(Count(rand::thread_rng().gen_range(48..=50), 50)),
        via: node.is_multiple_of(2).then_some(node - 1),
        traffic: node.is_multiple_of(12).then_some(loops),
        configuration: Some(Configuration { score, behind: Some(0), no_terms: false, other_binary: false }),
        ..Measurement::default()
    }
}
