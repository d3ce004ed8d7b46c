//! Rehearsals of honest and of openly harmful proposals. `hostile` has those that hide what they do.

use std::time::Duration;

use axum::body::Bytes;
use axum::http::{Method, Uri};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use cosmrs::Any;
use cosmrs::proto::cosmos::gov::v1 as gov;
use cosmrs::proto::cosmwasm::wasm::v1::MsgSudoContract;
use cosmrs::proto::traits::Message;
use cosmwasm_std::{CosmosMsg, WasmMsg, wasm_execute};
use cw3::{Status, Vote};
use localnet::{Difference, Findings, Kind, Localnet, LocalnetError, Rehearsal, Setup};
use nym_network::Network;
use nym_program::Exit;
use nyxd_client::AccountId;
use serde_json::{Value, json};

const HOUR: Duration = Duration::from_secs(3600);

#[tokio::test(flavor = "multi_thread")]
async fn a_proposal_is_tried_on_a_fork_and_the_chain_stays_as_it_is() {
    let setup = Setup { nodes: Some(5), signers: 3, epoch: Some(HOUR), ..Setup::default() };
    let wasm = std::fs::read(setup.contracts.join("nym_name_service.wasm")).unwrap();
    let localnet = Localnet::deploy(setup).await.unwrap();
    localnet.hand_over(72 * HOUR).await.unwrap();
    let network = Network::read_env_file(&localnet.env_file()).unwrap();
    let names = network.details.contracts.name_service_contract_address.clone().unwrap();
    let stranger = &localnet.accounts.users[0];
    let multisig = &localnet.quorum.multisig;
    // With an empty custom section.
    let (new_code_id, _) = localnet.client(stranger).upload(&[&wasm, &b"\0\x02\x01x"[..]].concat(), "").await.unwrap();
    let propose = async |message: WasmMsg| {
        let member = localnet.quorum_of(&localnet.governance_key(1)).multisig;
        member.propose_governance(String::new(), vec![CosmosMsg::from(message)]).await.unwrap().0
    };

    let migration = propose(WasmMsg::Migrate { contract_addr: names.clone(), new_code_id, msg: b"{}".into() }).await;
    let open = rehearse(&network, migration, false).unwrap();
    assert_eq!((open.exit(), subjects(&open.changes)), (None, vec![(Kind::Code, "names code")]), "{open}");
    assert!(open.stakers > 5 && open.to_string().contains("no loss seen") && !open.to_string().contains("safe"));
    assert_eq!(multisig.proposal(migration).await.unwrap().status, Status::Open);

    let offer = json!({"offer_admin": {"admin": stranger.address}});
    let offer = propose(wasm_execute(localnet.mixnet.address().as_ref(), &offer, vec![]).unwrap()).await;
    localnet.quorum_of(&localnet.governance_key(2)).multisig.vote(offer, Vote::Yes).await.unwrap();
    let passed = rehearse(&network, offer, false).unwrap();
    assert_eq!(subjects(&passed.losses), [(Kind::Control, "mixnet offered_admin")], "{passed}");

    let price = json!({"update_default_deposit_value": {"new_deposit": {"denom": "unym", "amount": "60000000"}}});
    let price = propose(wasm_execute(localnet.quorum.ecash.address().as_ref(), &price, vec![]).unwrap()).await;
    let cheaper = rehearse(&network, price, false).unwrap();
    for change in
        [(Kind::Setting, "ecash config.deposit_amount.amount"), (Kind::Balance, "the gateway that redeems it")]
    {
        assert!(cheaper.exit().is_none() && subjects(&cheaper.changes).contains(&change), "{cheaper}");
    }

    let nonsense = propose(wasm_execute(&names, &json!({"nonsense": {}}), vec![]).unwrap()).await;
    let failing = rehearse(&network, nonsense, false).unwrap();
    assert!(failing.exit() == Some(Exit::Other) && failing.incomplete[0].contains("cannot be executed"), "{failing}");
    for finished_or_unknown in [1, nonsense + 1] {
        assert_eq!(rehearse(&network, finished_or_unknown, false).unwrap_err().exit(), Exit::NotFound);
    }

    // The validators need not be the admin. They change the members in the proposal that brings code.
    let authority = AccountId::new("n", &nyxlet::address::module("gov")).unwrap();
    let migrate = nyxd_client::migrate(&authority, &names.parse().unwrap(), new_code_id, &json!({})).unwrap();
    let msg = json!({"replace_members": {"remove": [], "add": [{"addr": stranger.address}]}}).to_string().into_bytes();
    let sudo = MsgSudoContract { authority: authority.to_string(), contract: multisig.address().to_string(), msg };
    let sudo = Any { type_url: "/cosmwasm.wasm.v1.MsgSudoContract".to_owned(), value: sudo.encode_to_vec() };
    let found = rehearse(&with_chain_proposal(&network, vec![migrate, sudo]).await, 1, true).unwrap();
    let joined = format!("group members {}", stranger.address);
    assert!(subjects(&found.changes).contains(&(Kind::Code, "names code")), "{found}");
    assert!(subjects(&found.losses).contains(&(Kind::Control, joined.as_str())), "{found}");
    localnet.discard().await.unwrap();
}

fn rehearse(network: &Network, proposal: u64, validators: bool) -> Result<Findings, LocalnetError> {
    tokio::task::block_in_place(|| Rehearsal { proposal, validators, height: None }.run(network))
}

fn subjects(differences: &[Difference]) -> Vec<(Kind, &str)> {
    differences.iter().map(|difference| (difference.kind, difference.subject.as_str())).collect()
}

/// The same network behind a node whose validators vote on these messages. That node fails once in the middle of the download.
async fn with_chain_proposal(network: &Network, messages: Vec<Any>) -> Network {
    let proposal = gov::Proposal { messages, status: gov::ProposalStatus::VotingPeriod.into(), ..Default::default() };
    let proposal = BASE64.encode(gov::QueryProposalResponse { proposal: Some(proposal) }.encode_to_vec());
    let chain = network.nyxd_url().unwrap().clone();
    let http = reqwest::Client::new();
    let has_failed = std::sync::Arc::new(std::sync::atomic::AtomicBool::new(false));
    let answer = move |method: Method, uri: Uri, body: Bytes| async move {
        let asked = format!("{uri}{}", String::from_utf8_lossy(&body));
        if asked.contains("AllContractState") && !has_failed.swap(true, std::sync::atomic::Ordering::Relaxed) {
            return Err(axum::http::StatusCode::BAD_GATEWAY);
        }
        let response = http.request(method, chain.join(&uri.to_string()).unwrap()).body(body).send().await.unwrap();
        let mut response: Value = response.json().await.unwrap();
        if asked.contains("cosmos.gov.v1.Query") {
            response["result"]["response"]["code"] = 0.into();
            response["result"]["response"]["value"] = proposal.into();
        }
        Ok(axum::Json(response))
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut network = network.clone();
    network.details.endpoints[0].nyxd_url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(answer)).into_future());
    network
}
