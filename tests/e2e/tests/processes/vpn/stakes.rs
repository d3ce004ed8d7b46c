//! New clients of the mixnet and the VPN choose by stake, and say when a hop is below its floor.

use std::collections::BTreeSet;
use std::time::Duration;

use cosmwasm_std::Uint128;
use localnet::{Localnet, Setup};
use nym_sdk::mixnet::topology::HopKind;
use nym_sdk::mixnet::{ExitKind, MixnetClientBuilder};
use nym_vpnc::{State, Status};
use nyxd_client::mixnet::contract::directory::COMMITMENT_KEY;
use nyxd_client::mixnet::contract::msg::ExecuteMsg;
use serde_json::Value;

use super::person::{Person, soon};
use super::with_wallet;

/// Half of the nodes, with under 0.1% of the stake.
const CHEAP: usize = 3;
/// Of each kind. An even choice gives the cheap nodes at most two of the 48 hops less than once in a billion runs, and one by
/// stake gives them more about once in a hundred thousand.
const CLIENTS: usize = 8;

#[tokio::test(flavor = "multi_thread")]
async fn cheap_gateways_get_their_share_and_a_missed_floor_is_reported() {
    check(Setup { warp: true, epoch: Some(Duration::from_secs(20)), ..Setup::default() }).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a nyxd: run it through tests/engines/sending"]
async fn cheap_gateways_get_their_share_on_nyxd() {
    let node = Some(std::env::var("NYXD_TEST_RPC").unwrap().parse().unwrap());
    check(Setup { node, epoch: Some(Duration::from_secs(8)), ..Setup::default() }).await;
}

async fn check(chain: Setup) {
    let setup = Setup { nodes: Some(6), signers: 1, processes: true, no_monitors: true, ..chain };
    let network = tokio::time::timeout(Duration::from_secs(600), localnet::mixing(setup)).await.unwrap().unwrap();
    network.make_keys().await.unwrap();
    let (mut cheap, accounts) = (BTreeSet::new(), &network.accounts);
    for (index, node_id) in (0..CHEAP).zip(1..) {
        network.mixnet_of(&accounts.delegators[index % accounts.delegators.len()]).undelegate(node_id).await.unwrap();
        cheap.insert(bs58::encode(accounts.operators[index].node_identity().verifying_key()).into_string());
    }
    set_floors(&network, [1, 1000, 1000]).await;

    let mut hops = Vec::new();
    for number in 0..CLIENTS {
        hops.push(nym_client(&network, &format!("--id {number}")).await.unwrap());
        let client = builder(&network).build().unwrap().connect_to_mixnet().await.unwrap();
        hops.push(client.nym_address().gateway().to_string());
        hops.push(client.exits(ExitKind::NetworkRequester).await[0].gateway().to_string());
        assert!(client.hop_stakes().borrow().iter().all(|hop| hop.stake.is_some() && hop.warning().is_none()));
        client.disconnect_within(Duration::ZERO).await;
        let person = with_tickets(&network).await;
        person.types("gateway set --entry-random --exit-random").await;
        // As 0.3.0 has stored it.
        let file = person.home.path("nodes.json");
        let mut stored: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
        assert!(stored["known"].as_object_mut().unwrap().remove("stakes").unwrap().is_string());
        std::fs::write(file, stored.to_string()).unwrap();
        let Status { entry, exit, .. } = tunnel(&person).await;
        hops.extend([entry, exit].map(Option::unwrap).map(|hop| {
            assert_eq!(hop.warning, None);
            hop.identity
        }));
        person.types("disconnect").await;
    }
    // All are near on one machine, and a cheap one often answers first.
    for number in 0..CLIENTS {
        hops.push(nym_client(&network, &format!("--id near-{number} --latency-based-selection")).await.unwrap());
    }
    let taken = hops.iter().filter(|gateway| cheap.contains(*gateway)).count();
    eprintln!("the cheap gateways have got {taken} of {} hops", hops.len());
    assert!(taken <= 2, "{cheap:?} have got {taken} of {hops:?}");

    floors_are_reported_or_required(&network, cheap.first().unwrap()).await;
    soon(network.discard()).await.unwrap();
}

async fn floors_are_reported_or_required(network: &Localnet, named: &str) {
    const FAR_TOO_MUCH: u64 = 900_000_000;
    let connect = async |builder: MixnetClientBuilder| builder.build().unwrap().connect_to_mixnet().await;
    let strict = || builder(network).require_stake_floors(true);
    let person = with_tickets(network).await;
    let is_low = |text: &str| text.contains("below the floor of 900000000 NYM");

    set_floors(network, [1, FAR_TOO_MUCH, FAR_TOO_MUCH]).await;
    assert!(is_low(&connect(strict()).await.unwrap_err().to_string()));
    assert!(is_low(&nym_client(network, "--id strict --require-stake-floors").await.unwrap_err()));
    for (options, verdict) in [("", "warning"), ("--require-stake-floors", "failed")] {
        let report: Value = serde_json::from_slice(&run(network, &format!("diagnose {options}")).await.stdout).unwrap();
        let findings = report["findings"].as_array().unwrap().iter();
        let low = findings.filter(|finding| finding["stage"] == "stakes" && finding["verdict"] == verdict);
        assert_eq!(low.filter(|finding| is_low(finding["detail"].as_str().unwrap())).count(), 2, "{report}");
        assert_eq!(report["fails_at"] == "stakes", verdict == "failed", "{report}");
    }
    let running = connect(strict().request_gateway(named.to_owned())).await.unwrap();
    assert_eq!(running.exits(ExitKind::NetworkRequester).await, []);
    let lenient = connect(builder(network)).await.unwrap();
    assert_eq!(lenient.exits(ExitKind::NetworkRequester).await.len(), 5, "all but its entry");
    let mut reports = lenient.hop_stakes();
    let warned = |reports: &[nym_sdk::mixnet::topology::HopStake]| {
        Vec::from_iter(reports.iter().filter(|hop| hop.warning().is_some()).map(|hop| hop.hop))
    };
    assert_eq!(warned(&reports.borrow()), [HopKind::Entry, HopKind::Exit]);

    person.types(&format!("gateway set --entry-id {named} --exit-random")).await;
    let Status { entry, exit, .. } = tunnel(&person).await;
    assert!(entry.is_some_and(|entry| entry.identity == named && entry.warning.is_none()));
    assert!(is_low(&exit.unwrap().warning.unwrap()));
    person.types("gateway set --require-stake-floors on").await;
    person.sees(|status| matches!(&status.state, State::Waiting { reason } if is_low(reason))).await;
    person.types("disconnect").await;

    // Running clients learn of it with the epoch.
    person.types("gateway set --require-stake-floors off").await;
    person.types("tunnel set --two-hop off").await;
    set_floors(network, [1, 0, 0]).await;
    assert_eq!(tunnel(&person).await.exit.unwrap().warning.filter(|warning| warning.contains("layer")), None);
    set_floors(network, [FAR_TOO_MUCH, 0, 0]).await;
    soon(running.cancellation_token().cancelled()).await;
    soon(reports.wait_for(|reports| warned(reports).contains(&HopKind::Layer(3)))).await.unwrap();
    assert!(!lenient.cancellation_token().is_cancelled());
    person
        .sees(|status| status.exit.iter().flat_map(|exit| &exit.warning).any(|warning| warning.contains("layer 2")))
        .await;
    person.types("disconnect").await;
}

/// A client with a trust anchor is in the epoch that its gateway proves.
async fn await_proofs(network: &Localnet) {
    let stored = network.queries().raw_query(network.mixnet.address(), COMMITMENT_KEY).await.unwrap();
    for node in &network.nodes {
        let (route, stored) =
            (format!("http://{}/api/v1/topology/proof", node.http_address()), cosmwasm_std::to_base64(&stored));
        let has_proof = async || reqwest::get(&route).await.unwrap().text().await.unwrap().contains(&stored);
        test_support::eventually("a gateway to prove this epoch", has_proof).await;
    }
}

/// In NYM, from an epoch that has begun when this returns. With a trust anchor, the VPN draws its entry from a stored list, and
/// asks it for the new one. It takes only a list that the signers have approved.
async fn set_floors(network: &Localnet, floors: [u64; 3]) {
    let [layer, entry, exit] = floors.map(|floor| Uint128::from(floor * 1_000_000));
    let admin = network.mixnet_of(network.accounts.admin("mixnet"));
    admin.execute(&ExecuteMsg::UpdateStakeFloors { layer, entry, exit }, Vec::new(), "").await.unwrap();
    // Only for this turn: they would turn an overdue epoch at once, and build its table with the old floors.
    localnet::appoint_rewarders(network, true).await.unwrap();
    localnet::next_epoch(network).await.unwrap();
    localnet::appoint_rewarders(network, false).await.unwrap();
    if !network.details().unwrap().is_development() {
        await_proofs(network).await;
    }
}

fn builder(network: &Localnet) -> MixnetClientBuilder {
    let mut config = nym_sdk::DebugConfig::default();
    config.topology.topology_refresh_rate = Duration::from_secs(1);
    config.cover_traffic.disable_loop_cover_traffic_stream = true;
    config.traffic.disable_main_poisson_packet_distribution = true;
    let new_user = MixnetClientBuilder::new_ephemeral().with_entries(Default::default());
    new_user.network_details(network.details().unwrap().into()).debug_config(config)
}

async fn with_tickets(network: &Localnet) -> Person {
    let person = with_wallet(network, None).await;
    person.types("account obtain-ticketbooks").await;
    person
}

async fn tunnel(person: &Person) -> Status {
    person.connects().await;
    person.sees(|status| status.entry.is_some() && status.exit.is_some()).await
}

async fn run(network: &Localnet, arguments: &str) -> std::process::Output {
    let mut command = tokio::process::Command::from(localnet::command("nym-client").unwrap());
    command.arg("-c").arg(network.env_file()).args(["-o", "json"]).args(arguments.split_whitespace());
    soon(command.env("HOME", network.path("")).output()).await.unwrap()
}

/// The gateway of a new client, or its error.
async fn nym_client(network: &Localnet, options: &str) -> Result<String, String> {
    let output = run(network, &format!("websocket init {options}")).await;
    match serde_json::from_slice::<Value>(&output.stdout) {
        Ok(said) if output.status.success() => Ok(said["gateway_id"].as_str().unwrap().to_owned()),
        _ => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
    }
}
