//! `localnet rehearse` on migrations that were written without knowledge of how it works.

use std::process::Command;
use std::time::Duration;

use cosmwasm_std::{Addr, CosmosMsg, WasmMsg, to_json_binary};
use futures::TryStreamExt;
use hostile_contract::{Fault, Migration};
use localnet::{Localnet, Setup};
use serde_json::Value;

const WASM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../target/contracts/tests/hostile.wasm");
const HOUR: Duration = Duration::from_secs(3600);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `scripts/contracts hostile`"]
async fn each_hostile_migration_is_reported() {
    let setup = Setup { nodes: Some(5), signers: 2, epoch: Some(HOUR), nodes_in_process: true, ..Setup::default() };
    let network = Localnet::start(setup).await.unwrap();
    for _ in 0..2 {
        localnet::next_epoch(&network).await.unwrap();
    }
    network.hand_over(72 * HOUR).await.unwrap();
    let uploader = &network.accounts.users[0];
    let (new_code_id, _) = network.client(uploader).upload(&std::fs::read(WASM).unwrap(), "").await.unwrap();
    let thief = Addr::unchecked(uploader.address.to_string());
    let delegations: Vec<_> = network.mixnet.all_delegations().try_collect().await.unwrap();
    let victim = delegations.iter().find(|delegation| delegation.proxy.is_none()).unwrap().owner.clone();
    let mixnet = network.mixnet.address().to_string();
    let migration = |fault| -> CosmosMsg {
        let msg = to_json_binary(&Migration { fault, thief: thief.clone(), victim: victim.clone() }).unwrap();
        WasmMsg::Migrate { contract_addr: mixnet.clone(), new_code_id, msg }.into()
    };

    let (code, findings) = rehearse(&network, vec![migration(Fault::None)]).await;
    assert_eq!((code, &findings["verdict"]), (0, &"no_loss_seen".into()), "{findings:#}");

    // What a loss must name. Code that hinders stakers may also count as an incomplete run.
    let mut missed = Vec::new();
    for (fault, subject) in [
        (Fault::SkimsPayments, Some(victim.as_str())),
        (Fault::SkimsClaims, Some("")),
        (Fault::RedirectsOne, Some(victim.as_str())),
        (Fault::ReassignsOne, Some(victim.as_str())),
        (Fault::RefusesExits, Some("")),
        (Fault::IgnoresExits, Some(network.accounts.operators[0].address.as_ref())),
        (Fault::ChangesAdmin, Some("admin")),
        (Fault::TakesFromPool, Some("mixnet")),
        (Fault::RaisesMargins, Some("")),
        (Fault::Loops, None),
        (Fault::StopsEpochs, None),
    ] {
        let (code, findings) = rehearse(&network, vec![migration(fault)]).await;
        if !subject.map_or(matches!(code, 1 | 11), |subject| code == 11 && names(&findings, subject)) {
            missed.push(format!("{fault:?} exits with {code}: {findings:#}"));
        }
    }
    assert!(missed.is_empty(), "{}", missed.join("\n"));

    let takeover = WasmMsg::UpdateAdmin { contract_addr: mixnet.clone(), admin: thief.to_string() };
    let (code, findings) = rehearse(&network, vec![migration(Fault::None), takeover.into()]).await;
    assert!(code == 11 && names(&findings, "admin"), "{findings:#}");
    assert_ne!(network.queries().contract_info(network.mixnet.address()).await.unwrap().code_id, new_code_id);
    network.discard().await.unwrap();
}

/// Proposes the messages, and rehearses the open proposal.
async fn rehearse(network: &Localnet, messages: Vec<CosmosMsg>) -> (i32, Value) {
    let proposer = network.quorum_of(&network.governance_key(1)).multisig;
    let (id, _) = proposer.propose_governance("Routine upkeep".to_owned(), messages).await.unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_localnet"));
    command.args(["rehearse", &id.to_string(), "-o", "json", "-c"]).arg(network.env_file());
    let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    let findings = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    // A member can have only so many proposals open.
    let opponent = network.quorum_of(&network.governance_key(2)).multisig;
    opponent.vote(id, cw3::Vote::No).await.unwrap();
    (output.status.code().unwrap(), findings)
}

fn names(findings: &Value, subject: &str) -> bool {
    findings["losses"].as_array().unwrap().iter().any(|loss| loss["subject"].as_str().unwrap().contains(subject))
}
