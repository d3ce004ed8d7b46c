//! Our signers among upstream's real ones. The stage `upstream-signers` runs these tests.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ed25519_dalek::{Signer as _, SigningKey};
use futures::TryStreamExt as _;
use localnet::{User, free_port};
use mixnet_rig::gateway::Endpoint;
use nym_api_requests::ecash::{BlindSignRequestBody, TicketRejection, VerifyEcashTicketBody};
use nym_ecash::{CredentialSpendingData, EcashDay, SecretKeyUser, TicketType, WithdrawalRequest};
use nym_net::Route;
use nym_node::{About, Config, Mode, Node, NodeKeys, Tickets};
use nym_ticketbooks::{Buyer, HttpApis, Store};
use nym_topology::Sources;
use nyxd_client::QuorumContracts;
use nyxd_client::mixnet::{Bonding, Mixnet};
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use rand::rngs::OsRng;
use serde_json::{Value, json};

use super::programs::Program::{Ours, Upstream};
use super::programs::{MixedQuorum, Signer, until};

const TYPE: TicketType = TicketType::V1MixnetEntry;

fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("upstream").join(name)
}

async fn user(quorum: &MixedQuorum, account: u32) -> User {
    let (QuorumContracts { ecash, dkg, .. }, store) = (quorum.contracts(account), Store::in_memory().await.unwrap());
    let buyer = Buyer::new(store, ecash, dkg, HttpApis::new(Duration::from_secs(60), &Route::direct()).unwrap());
    User { key: SecretKeyUser::random(&mut OsRng), buyer }
}

async fn verdict(signer: &Signer, ticket: &CredentialSpendingData) -> Result<(), TicketRejection> {
    let gateway_cosmos_addr = "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6".to_owned();
    let body = VerifyEcashTicketBody { credential: ticket.clone(), gateway_cosmos_addr, payee_statement: None };
    signer.api().verify_ecash_ticket(&body).await.unwrap().verified
}

/// Two requests for one new deposit.
async fn rival_requests(quorum: &MixedQuorum) -> [BlindSignRequestBody; 2] {
    let (ecash, key) = (quorum.contracts(2).ecash, SigningKey::generate(&mut OsRng));
    let name = bs58::encode(key.verifying_key()).into_string();
    let (deposit, _) = ecash.deposit(&name, ecash.default_deposit().await.unwrap()).await.unwrap();
    let expiration = EcashDay::containing(nyxd_client::machine_time()).unwrap().default_expiration().unwrap();
    [(); 2].map(|()| {
        let user = SecretKeyUser::random(&mut OsRng);
        let (request, _) = WithdrawalRequest::create(&user, expiration, TYPE, &mut OsRng);
        BlindSignRequestBody::new(request, deposit, &key, user.public_key(), expiration, TYPE)
    })
}

/// In DKG epoch 1, the signer changes its program while a client buys, and forgets no deposit and no ticket.
async fn switch(quorum: &mut MixedQuorum, index: usize) {
    let (user, [first, second]) = (user(quorum, 1).await, rival_requests(quorum).await);
    user.buy(TYPE).await.unwrap();
    let (signer, ticket) = (&mut quorum.signers[index], user.pay(TYPE, &[7; 32]).await.unwrap());
    let signature = signer.api().blind_sign_with(1, &first).await.unwrap();
    assert_eq!(verdict(signer, &ticket).await, Ok(()));
    let (other, is_done) = (if signer.program == Ours { Upstream } else { Ours }, Cell::new(false));
    let switching = async {
        signer.switch_to(other).await;
        until("it signs", async || signer.api().blind_sign_with(1, &first).await.is_ok()).await;
        is_done.set(true);
    };
    let buying = async {
        while !is_done.get() {
            user.buy(TYPE).await.unwrap();
        }
    };
    tokio::join!(switching, buying);
    // Upstream's program repeats its first answer to any request, and ours refuses another one.
    assert_eq!(signer.api().blind_sign_with(1, &second).await.ok(), (other == Upstream).then_some(signature));
    assert_eq!(verdict(signer, &ticket).await, Err(TicketRejection::ReplayedTicket));
}

/// `NYM_UPSTREAM_BUYER` is `buy` of `tests/interop/mixnet`.
async fn buy_with_upstreams_sdk(quorum: &MixedQuorum) {
    // That SDK names no epoch, which upstream's signers demand for ten minutes after a resharing.
    let [request, _] = rival_requests(quorum).await;
    until("no epoch must be named", async || quorum.signers[1].api().blind_sign(&request).await.is_ok()).await;
    let mut buyer = tokio::process::Command::new(std::env::var_os("NYM_UPSTREAM_BUYER").unwrap());
    let output = buyer.arg(json!(quorum.network.details).to_string()).arg(PUBLIC_MNEMONIC).output().await.unwrap();
    assert_eq!(output.stdout, b"50 tickets\n", "{output:?}");
}

/// The contract expects release 1.46.0, and the node is not told so.
async fn upstream_gives_our_node_a_full_config_score(quorum: &mut MixedQuorum) {
    let Sources { chain, .. } = Sources::of(&quorum.network.details).unwrap();
    let mixnet = Mixnet::new(quorum.admin.clone(), chain.as_ref().unwrap().contract.clone());
    let (identity, about) = (SigningKey::generate(&mut OsRng), About { accepted_terms: true, ..About::default() });
    let account = Some(quorum.admin.address().clone());
    let config = Config { chain, about, account, ..Config::local(Mode::Mixnode) };
    let node = Node::start(config, NodeKeys::of(identity.clone())).await.unwrap();
    let bonding = Bonding {
        host: "127.0.0.1".to_owned(),
        custom_http_port: Some(node.http_address().port()),
        profit_margin_percent: 20,
        interval_operating_cost: 40_000_000,
        pledge: 100_000_000,
    };
    let name = bs58::encode(identity.verifying_key()).into_string();
    let unsigned = mixnet.prepare_bonding(quorum.admin.address(), &bonding, &name).await.unwrap();
    let signature = identity.sign(&unsigned.to_bytes().unwrap()).to_vec().into();
    mixnet.bond(unsigned, signature).await.unwrap();

    let signer = &mut quorum.signers[0];
    signer.restart_without_caches().await;
    let (route, mut score) = (signer.url.join("v1/nym-nodes/annotation/1").unwrap(), Value::Null);
    until("upstream's nym-api has read the node's description", async || {
        let answer: Value = reqwest::get(route.clone()).await.unwrap().json().await.unwrap_or_default();
        score = answer["annotation"]["detailed_performance"]["config_score"].clone();
        score["self_described_api_available"] == true
    })
    .await;
    assert_eq!((&score["score"], &score["versions_behind"]), (&json!(1.0), &json!(0)), "{score}");
}

/// With signer 0 stopped, the purchases and the redemption need all the others.
async fn buy_and_redeem_without_the_first(quorum: &mut MixedQuorum, account: u32) {
    quorum.signers[0].stop();
    let (user, contracts) = (user(quorum, 1).await, quorum.contracts(account));
    user.buy(TYPE).await.unwrap();
    buy_with_upstreams_sdk(quorum).await;
    let tickets = Tickets {
        quorum: contracts.clone(),
        enforce_zk_nyms: true,
        chain_time: false,
        known_keys: Vec::new(),
        accept_payments_without_coin_index_proof: false,
    };
    let (address, identity) = (([127, 0, 0, 1], free_port().unwrap()).into(), SigningKey::generate(&mut OsRng));
    let config = Config {
        tickets: Some(tickets),
        clients_address: address,
        look: Duration::from_secs(1),
        ..Config::local(Mode::EntryGateway)
    };
    let gateway = Node::start(config, NodeKeys::of(identity.clone())).await.unwrap();
    let endpoint = Endpoint { address, identity: identity.verifying_key() };
    let (mut connection, key) = endpoint.register(&SigningKey::generate(&mut OsRng)).await;
    let ticket = user.pay(TYPE, &gateway.identity()).await.unwrap();
    connection.pay(&key, &ticket.to_bytes()).await;
    until("the ticket is settled", async || gateway.earnings().unwrap().paid == 1).await;
    let proposal = contracts.multisig.latest_proposals().try_next().await.unwrap().unwrap();
    assert_eq!((proposal.title.as_str(), proposal.status), ("ecash-redemption", cw3::Status::Executed));
    quorum.signers[0].start().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "it needs NYM_UPSTREAM: scripts/test upstream-signers"]
async fn one_of_ours_works_with_upstreams_programs_and_then_the_network_migrates() {
    let quorum = &mut MixedQuorum::start(&folder("one"), [Upstream, Upstream, Upstream, Ours]).await;
    let master_key = quorum.ceremony("initiate_dkg", 0).await;
    buy_and_redeem_without_the_first(quorum, 3).await;
    assert!(quorum.signers[3].ours(&["doctor"]).contains("1 of 4 signers answer as ours"));
    let early = user(quorum, 1).await;
    early.buy(TYPE).await.unwrap();
    assert_eq!(quorum.ceremony("trigger_resharing", 1).await, master_key);

    for index in 0..3 {
        switch(quorum, index).await;
    }
    let (known, user) = (quorum.network.details.contracts.clone(), user(quorum, 1).await);
    let links = json!({
        "coconut_bandwidth_address": known.ecash_contract_address, "coconut_dkg_address": known.coconut_dkg_contract_address,
        "mixnet_contract_address": known.mixnet_contract_address,
    });
    for (file, contract, message) in [
        ("vesting_contract", &known.vesting_contract_address, json!({})),
        ("mixnet_contract", &known.mixnet_contract_address, json!({})),
        ("cw4_group", &known.group_contract_address, json!({})),
        ("cw3_flex_multisig", &known.multisig_contract_address, links),
        ("nym_ecash", &known.ecash_contract_address, json!({})),
        ("nym_coconut_dkg", &known.coconut_dkg_contract_address, json!({})),
    ] {
        quorum.migrate(file, contract, &message).await;
        user.buy(TYPE).await.unwrap();
    }
    assert!(quorum.signers[0].ours(&["doctor"]).contains("run `nym-api upstream disable`"));
    for signer in &mut quorum.signers {
        signer.ours(&["upstream", "disable"]);
        signer.stop();
        user.buy(TYPE).await.unwrap();
        signer.start().await;
        assert_eq!(verdict(signer, &early.pay(TYPE, &[7; 32]).await.unwrap()).await, Ok(()));
    }
    assert_eq!(quorum.ceremony("trigger_resharing", 2).await, master_key);
    user.buy(TYPE).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "it needs NYM_UPSTREAM: scripts/test upstream-signers"]
async fn two_of_ours_work_with_upstreams_programs_and_one_goes_back() {
    let quorum = &mut MixedQuorum::start(&folder("two"), [Upstream, Upstream, Upstream, Ours]).await;
    quorum.signers[2].switch_to(Ours).await;
    let master_key = quorum.ceremony("initiate_dkg", 0).await;
    assert_eq!(quorum.ceremony("trigger_resharing", 1).await, master_key);
    upstream_gives_our_node_a_full_config_score(quorum).await;
    switch(quorum, 1).await;
    for index in [1, 2] {
        switch(quorum, index).await;
    }
    // Upstream's program now signs with a share that ours has derived.
    buy_and_redeem_without_the_first(quorum, 3).await;
}
