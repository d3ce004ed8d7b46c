//! What proposals contain, how they are listed, and what their refusals say.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use cosmwasm_std::{BankMsg, CosmosMsg, WasmMsg, coins, to_json_binary, wasm_execute};
use nyxd_client::multisig::Multisig;
use nyxd_client::multisig::contract::msg::AnyExecuteMsg;
use nyxd_client::{AccountKey, Execution, Ledger, QueryClient, SigningClient, Terms};

use super::*;
use crate::nym_cli::World;

const DAY: u64 = 86_400;
const STRANGER: u32 = 5;

fn governed() -> (Founders, Handle) {
    let founders = Founders::new();
    let chain = founders.start_chain();
    founders.on_chain(DEPLOYER, "network deploy", 0, "in block");
    (founders, chain)
}

impl Founders {
    fn network(&self) -> Network {
        Network::read_env_file(&self.path("network.env")).unwrap()
    }

    fn contract(&self, name: &str) -> String {
        nym_governance::founding::addresses_of(&self.network()).unwrap()[name].to_string()
    }

    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.on_chain(STRANGER, &format!("-o json {line}"), 0, "")).unwrap()
    }

    /// The IDs of the pending proposals in their order, and the gaps.
    fn pending(&self) -> (Vec<u64>, Vec<String>) {
        let pending = self.json("quorum proposals --pending");
        let ids = pending["proposals"].as_array().unwrap().iter().map(|proposal| proposal["id"].as_u64().unwrap());
        (ids.collect(), serde_json::from_value(pending["gaps"].clone()).unwrap())
    }

    fn multisig_of(&self, index: u32) -> Multisig<SigningClient> {
        let key = AccountKey::from_mnemonic(PUBLIC_MNEMONIC, index, "n").unwrap();
        let client = SigningClient::new(QueryClient::from_network(&self.network()).unwrap(), key);
        Multisig::new(client, self.contract("multisig").parse().unwrap())
    }

    async fn repeat(&self, index: u32, message: &AnyExecuteMsg, count: usize) {
        let multisig = self.multisig_of(index);
        let message = Execution::new(multisig.address(), message, vec![]).unwrap();
        for batch in vec![message; count].chunks(50) {
            Ledger::execute(multisig.ledger(), batch.to_vec(), "", Terms::default()).await.unwrap();
        }
    }

    /// One member makes many proposals.
    async fn flood(&self, count: usize) {
        let msgs = vec![BankMsg::Send { to_address: self.address(STRANGER), amount: coins(1, "unym") }.into()];
        self.repeat(COLD[2], &AnyExecuteMsg::ProposeGovernance { description: String::new(), msgs }, count).await;
    }
}

/// The expected bytes are those of release 0.3.0, which wrote them by hand.
#[tokio::test]
async fn proposals_keep_their_json() {
    let (founders, _chain) = governed();
    let [old, new] = [SIGNERS[2], 6].map(|index| founders.address(index));
    let fill = |text: &str| {
        let text = text.replace("OLD", &old).replace("NEW", &new).replace("KEY", &founders.address(7));
        let contracts = ["mixnet", "vesting", "ecash", "dkg"];
        contracts.iter().fold(text, |text, name| text.replace(&name.to_uppercase(), &founders.contract(name)))
    };
    let cases: &[(&str, &[(&str, &str)])] = &[
        (
            "replace-member OLD NEW --governance-key KEY",
            &[
                ("group", r#"{"update_members":{"add":[{"addr":"NEW","weight":1}],"remove":["OLD"]}}"#),
                ("multisig", r#"{"set_governance_key":{"key":"KEY","member":"NEW"}}"#),
            ],
        ),
        ("pause-payouts 1h", &[("ecash", r#"{"pause_payouts":{"duration_secs":3600}}"#)]),
        ("endpoints http://127.0.0.1:1", &[("multisig", r#"{"set_rpc_endpoints":{"urls":["http://127.0.0.1:1/"]}}"#)]),
        (
            "threshold 60%",
            &[("multisig", r#"{"update_rules":{"threshold":{"absolute_percentage":{"percentage":"0.6"}}}}"#)],
        ),
        (
            "periods --delay 4days",
            &[("multisig", r#"{"update_rules":{"delay_secs":345600,"voting_period_secs":null}}"#)],
        ),
        ("ceremony cancel", &[("dkg", r#"{"cancel_ceremony":{}}"#)]),
        (
            "price 60nym",
            &[("ecash", r#"{"update_default_deposit_value":{"new_deposit":{"amount":"60000000","denom":"unym"}}}"#)],
        ),
        ("payouts anyone", &[("ecash", r#"{"restrict_payouts":{"mixnet_contract":null}}"#)]),
        ("payouts bonded", &[("ecash", r#"{"restrict_payouts":{"mixnet_contract":"MIXNET"}}"#)]),
        (
            "places --entry-gateways 2 --exit-gateways 3 --mixnodes 6 --standby 4",
            &[(
                "mixnet",
                r#"{"update_rewarding_params":{"force_immediately":false,"updated_params":{"rewarded_set_params":{"entry_gateways":2,"exit_gateways":3,"mixnodes":6,"standby":4}}}}"#,
            )],
        ),
        (
            "floors --layer 0 --entry 0 --exit 0",
            &[("mixnet", r#"{"update_stake_floors":{"entry":"0","exit":"0","layer":"0"}}"#)],
        ),
        (
            "exit-policy --open 7000,22-23 --close 25,20-21",
            &[("monitors", r#"{"update_exit_policy":{"close":"20-21","open":"23,7000"}}"#)],
        ),
        ("node-version 1.32.0", &[("mixnet", r#"{"update_current_nym_node_semver":{"current_version":"1.32.0"}}"#)]),
        (
            "parameters --epoch 2h --key-validity 12 --minimum-pledge 200nym --staking-supply 90000000nym --emission 1%",
            &[
                (
                    "mixnet",
                    r#"{"update_interval_config":{"epoch_duration_secs":7200,"epochs_in_interval":720,"force_immediately":false}}"#,
                ),
                ("mixnet", r#"{"update_key_validity":{"epochs":12}}"#),
                (
                    "mixnet",
                    r#"{"update_contract_state_params":{"update":{"operators_params":{"minimum_pledge":{"amount":"200000000","denom":"unym"}}}}}"#,
                ),
                (
                    "mixnet",
                    r#"{"update_rewarding_params":{"force_immediately":false,"updated_params":{"interval_pool_emission":"0.01","reward_pool":null,"staking_supply":"90000000000000"}}}"#,
                ),
            ],
        ),
        ("offer-admin vesting NEW", &[("vesting", r#"{"offer_admin":{"admin":"NEW"}}"#)]),
        ("offer-admin dkg", &[("dkg", r#"{"offer_admin":{"admin":null}}"#)]),
        ("cancel 2", &[("multisig", r#"{"cancel":{"proposal_id":2}}"#)]),
        ("migrate mixnet --code-id 1", &[("mixnet", r#"{"vesting_contract_address":"VESTING"}"#)]),
        (
            "migrate multisig --code-id 7",
            &[(
                "multisig",
                r#"{"coconut_bandwidth_address":"ECASH","coconut_dkg_address":"DKG","mixnet_contract_address":"MIXNET"}"#,
            )],
        ),
    ];
    assert_eq!(founders.json("quorum exit-policy")["ports"], nym_governance::USUAL_EXIT_PORTS);
    for (change, _) in cases {
        founders.on_chain(COLD[0], &format!("quorum propose {}", fill(change)), 0, "");
    }
    let listed = founders.json("quorum proposals");
    for (index, (change, expected)) in cases.iter().rev().enumerate() {
        let messages: Vec<CosmosMsg> = serde_json::from_value(listed[index]["msgs"].clone()).unwrap();
        let sent = messages.into_iter().map(|message| match message {
            CosmosMsg::Wasm(
                WasmMsg::Execute { contract_addr, msg, .. } | WasmMsg::Migrate { contract_addr, msg, .. },
            ) => (contract_addr, text(&msg)),
            other => panic!("{other:?}"),
        });
        let expected = expected.iter().map(|(contract, json)| (founders.contract(contract), fill(json)));
        assert_eq!(sent.collect::<Vec<_>>(), expected.collect::<Vec<_>>(), "{change}");
    }
}

#[tokio::test]
async fn what_is_pending_leads_the_list_and_no_later_proposals_hide_it() {
    let (founders, chain) = governed();
    let warp = async |days: u64| chain.chain().warp(Moment::By(Duration::from_secs(days * DAY))).await.unwrap();
    assert!(founders.on_chain(STRANGER, "quorum proposals", 0, "").starts_with("No governance proposal is pending\n"));

    let offer = format!("offer-admin mixnet {}", founders.address(STRANGER));
    founders.on_chain(COLD[0], "quorum propose price 50nym", 0, "proposal 2");
    founders.pass("price 60nym", "");
    founders.on_chain(COLD[0], &format!("quorum propose {offer}"), 0, "proposal 4");
    founders.pass(&format!("{offer} --description Routine\u{1b}[2Kupkeep"), "");
    founders.pass("migrate mixnet --code-id 1", "");
    founders.on_chain(STRANGER, &founders.pass("cancel 6", ""), 0, "");
    assert_eq!(founders.pending(), (vec![5, 4, 3, 2], vec![]));
    let latest = founders.on_chain(STRANGER, "quorum proposals", 0, "");
    let row = latest.lines().find(|line| line.starts_with(" 5 ")).unwrap();
    assert!(row.contains("mixnet: offer its administration") && row.contains("the proposer says \"Routine"), "{row}");

    // More than are read.
    founders.flood(310).await;
    let (ids, gaps) = founders.pending();
    assert!(ids[..3] == [5, 4, 3] && ids[3..5].contains(&2), "{ids:?}");
    assert!(matches!(&gaps[..], [gap] if gap.contains("too many proposals")), "{gaps:?}");
    let listed = founders.on_chain(STRANGER, "quorum proposals", 0, "too many proposals");
    let lines: Vec<_> = listed.lines().collect();
    assert!(lines[0].starts_with("proposal 5: passed, can be executed from 2") && lines[0].ends_with("REACH STAKES"));
    assert!(lines[1].starts_with("  mixnet: offer its administration to an account (admin: n1"), "{listed}");
    assert!(lines[2].starts_with("  the proposer says: Routine") && !listed.contains('\u{1b}'), "{listed}");
    // The remedy that the gap names finds the others.
    let all = founders.on_chain(STRANGER, "quorum proposals --governance --limit 0", 0, "\nproposal 4: open");
    assert!(all.starts_with("proposal 5: passed"), "{all}");
    let script = founders.on_chain(STRANGER, "-o json quorum proposals --limit 2", 0, "warning: proposal 5 has passed");
    let script: Vec<Value> = serde_json::from_str(&script).unwrap();
    assert_eq!(script.iter().map(|entry| &entry["id"]).collect::<Vec<_>>(), [317, 316]);

    // Votes end after seven days, and a passed proposal lapses seven days after its delay.
    warp(9).await;
    assert_eq!(founders.pending(), (vec![5, 3], vec![]));
    warp(2).await;
    assert_eq!(founders.pending(), (vec![], vec![]));

    let (env, multisig) = (founders.read("network.env"), founders.contract("multisig"));
    // Like upstream's multisig, this contract stores no schedules.
    founders.write("network.env", &env.replace(&multisig, &founders.contract("names")));
    assert_eq!(founders.pending(), (vec![], vec![]));
    founders.write("network.env", &env.replace(&multisig, &founders.address(STRANGER)));
    assert!(founders.pending().1[0].starts_with("the quorum's proposals cannot be read: "));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_pending_takes_three_requests_in_a_row_after_20_proposals_and_2000_payouts() {
    let founders = Founders::with_delay("2h");
    let chain = founders.start_chain();
    founders.on_chain(DEPLOYER, "network deploy", 0, "in block");
    let [first, second] = [COLD[0], COLD[1]].map(|index| founders.multisig_of(index));
    let pass = async |message: WasmMsg| {
        let (id, _) = first.propose_governance(String::new(), vec![message.into()]).await.unwrap();
        second.vote(id, cw3::Vote::Yes).await.unwrap();
        id
    };
    // An account takes the ecash contract's place, so that one transaction can make many of its proposals.
    let (multisig, payer) = (founders.contract("multisig"), founders.address(STRANGER));
    let links = json!({"coconut_bandwidth_address": payer, "coconut_dkg_address": founders.contract("dkg")});
    let new_code_id = first.ledger().queries().contract_info(first.address()).await.unwrap().code_id;
    let msg = to_json_binary(&links).unwrap();
    let mut id = pass(WasmMsg::Migrate { contract_addr: multisig.clone(), new_code_id, msg }).await;
    chain.chain().mine(720, None).await.unwrap();
    chain.chain().warp(Moment::By(Duration::from_secs(7200))).await.unwrap();
    first.execute_proposal(id).await.unwrap();
    let msgs = vec![wasm_execute(payer, &json!({"pay_for_tickets": {"n": 1}}), vec![]).unwrap().into()];
    let payout = AnyExecuteMsg::Propose { title: String::new(), description: String::new(), msgs, latest: None };
    for _ in 0..20 {
        founders.repeat(STRANGER, &payout, 100).await;
        id = pass(wasm_execute(&multisig, &AnyExecuteMsg::Cancel { proposal_id: id + 1 }, vec![]).unwrap()).await;
        first.execute_proposal(id).await.unwrap();
    }
    assert!(id > 2020);
    founders.on_chain(COLD[0], "quorum propose price 60nym", 0, "");

    // A request is one further in its row than the furthest that was answered before it came.
    let (longest, url) = (Arc::new(AtomicU32::new(0)), chain.rpc_url());
    let answered = longest.clone();
    let relay = axum::Router::new().fallback(async move |body: String| {
        let place = answered.load(Ordering::SeqCst) + 1;
        tokio::time::sleep(Duration::from_secs(1)).await;
        let answer = forward(url, body).await;
        answered.fetch_max(place, Ordering::SeqCst);
        answer
    });
    let pending = founders.json(&format!("quorum proposals --pending --nyxd-url {}", serve(relay).await));
    assert_eq!((&pending["proposals"][0]["id"], &pending["gaps"]), (&json!(id + 1), &json!([])));
    assert!((1..=3).contains(&longest.load(Ordering::SeqCst)), "{longest:?} requests in a row");
}

async fn forward(chain: String, body: String) -> String {
    let request = reqwest::Client::new().post(chain).header("content-type", "application/json").body(body);
    request.send().await.unwrap().text().await.unwrap()
}

async fn serve(relay: axum::Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, relay).await });
    url
}

/// An RPC endpoint that does not look like nyxlet. If `is_slow`, it never answers about the validators' proposals.
async fn endpoint(chain: String, is_slow: bool) -> String {
    let relay = axum::Router::new().fallback(async move |body: String| {
        if is_slow && body.contains("/store/gov/") {
            std::future::pending::<()>().await;
        }
        forward(chain, body).await.replace("\"data\":\"nyxlet\"", "\"data\":\"nyxd\"")
    });
    serve(relay).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_staker_is_warned_of_what_was_read_although_the_rest_never_arrives() {
    let (founders, chain) = governed();
    founders.pass("migrate mixnet --code-id 1", "");
    let list = format!("mixnet delegators list --nyxd-url {}", endpoint(chain.rpc_url(), true).await);
    founders.on_chain(
        STRANGER,
        &list,
        0,
        "see `nym-cli quorum show 2`\nwarning: not all pending proposals could be read",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_an_endpoint_that_is_behind_nor_a_missing_multisig_gives_an_empty_list() {
    let mut world = World::start();
    let genesis_time = Some(nyxlet::clock::Nanos((nyxd_client::machine_time() - 73 * 3600) * 1_000_000_000));
    world.chain = Nyxlet::start(Config { genesis_time, ..Config::default() }).unwrap();
    world.write_network(Default::default());
    world.types(1, "quorum proposals --pending", 3, "CONTRACT_ADDRESS");

    let is_behind = "latest block is 3 days old";
    assert!(!world.types(1, "status", 0, "names no multisig").contains(is_behind), "nyxlet may be idle");
    let chain = world.chain.rpc_url();
    world.types(1, &format!("status --nyxd-url {}", endpoint(chain, false).await), 0, is_behind);
}

#[tokio::test]
async fn members_have_names_and_refusals_have_remedies() {
    let (founders, _chain) = governed();
    let [first, second, third] = SIGNERS.map(|index| founders.address(index));
    let registration = json!({"register_dealer": {
        "bte_key_with_proof": bs58::encode([7; 128]).into_string(),
        "identity_key": bs58::encode(ed25519_dalek::SigningKey::from_bytes(&[7; 32]).verifying_key()).into_string(),
        "announce_address": "https://second.example/api/",
        "resharing": false,
    }});
    founders.on_chain(SIGNERS[1], &format!("cosmwasm execute {} {registration}", founders.contract("dkg")), 0, "");
    founders.on_chain(COLD[0], "quorum propose price 60nym", 0, "proposal 2");
    let shown =
        founders.on_chain(STRANGER, "quorum show 2", 0, &format!("votes: 1 yes of 3, 2 needed\nyes: {first}\n"));
    let waiting = shown.lines().find(|line| line.starts_with("yet to vote: ")).unwrap();
    assert!(waiting.contains(&format!("{second} (second.example)")) && waiting.contains(&third), "{shown}");

    let stranger = founders.address(STRANGER);
    founders.on_chain(STRANGER, "quorum vote 2 yes", 6, &format!("{stranger} is neither a voting member"));
    let replace = format!("replace-member {second} {} --governance-key {}", founders.address(6), founders.address(7));
    founders.on_chain(STRANGER, &founders.pass(&replace, &format!("{second} (second.example) leaves")), 0, "");
    founders.on_chain(7, "quorum vote 2 yes", 6, "was not yet a member when proposal 2 was made");
    assert_eq!(founders.json("quorum show 2")["yet_to_vote"], json!([third]));

    founders.on_chain(COLD[2], "quorum vote 2 yes", 0, "passed");
    let standing = founders.json("quorum show 2")["standing"].take();
    let from = standing.as_str().unwrap().split(' ').find(|word| word.ends_with('Z')).unwrap();
    founders.on_chain(
        STRANGER,
        "quorum execute 2",
        6,
        &format!("error: this proposal can be executed from {from}, after"),
    );

    let admin = format!("the admin of the mixnet contract is {}, the multisig.", founders.contract("multisig"));
    founders.on_chain(STRANGER, "mixnet admin update-key-validity 12", 6, &admin);
    let init = r#"-o json cosmwasm init 4 --init-message {"deposit_required":{"denom":"unym","amount":"1"}}"#;
    let made: Value = serde_json::from_str(&founders.on_chain(STRANGER, init, 0, "")).unwrap();
    let (names, multisig) = (made["contract_address"].as_str().unwrap(), founders.contract("multisig"));
    founders.write("network.env", &founders.read("network.env").replace(&founders.contract("names"), names));
    let admin = format!("the admin of the names contract is {stranger}, not the multisig");
    founders.on_chain(COLD[0], "quorum propose offer-admin names", 6, &admin);
    let remedy = format!(r#"cosmwasm execute {names} {{"offer_admin":{{"admin":"{multisig}"}}}}"#);
    founders.on_chain(COLD[0], "quorum propose accept-admin names", 6, &format!("{}'`", remedy.replace(" {", " '{")));
    founders.on_chain(STRANGER, &remedy, 0, "");
    founders.on_chain(COLD[0], "quorum propose accept-admin names", 0, "names: accept its administration");
}
