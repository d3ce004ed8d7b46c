//! The manual's steps after a leak of the master key, for three stolen servers of four that are switched off.

use localnet::{Account, command};
use nym_api_requests::{Consumed, ErrorCode};
use nym_ecash::SecretKeyUser;
use rand::rngs::OsRng;
use serde_json::{Value, json};

use super::month::Month;
use crate::processes::network::Processes;
use crate::processes::user::Request;

const MANUAL: &str = include_str!("../../../../../docs/governance.md");
/// The places of the stolen servers, and of those that replace them.
const REPLACEMENTS: [(usize, usize); 3] = [(1, 4), (2, 5), (3, 6)];

/// The proposals in the section's numbered steps.
fn printed_commands() -> impl Iterator<Item = &'static str> {
    let section = MANUAL.split_once("## If the master key has leaked").unwrap().1;
    let steps = section.split("\n\n").find(|paragraph| paragraph.starts_with("1. ")).unwrap();
    steps.split('`').filter(|quoted| quoted.starts_with("quorum propose "))
}

fn nym_cli(network: &Processes, sender: &Account, line: &str) -> Value {
    let mut command = command("nym-cli").unwrap();
    command.arg("-c").arg(network.env_file()).env("MNEMONIC", sender.mnemonic.to_string());
    let output = command.args(line.split(' ')).args(["-o", "json"]).output().unwrap();
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// That of the member who replaces a stolen one. The founders have none.
fn governance_key(network: &Processes, stolen: usize) -> &Account {
    &network.accounts.users[stolen - 1]
}

/// Three of the four members pass a proposal, and execute it.
fn pass(network: &Processes, members: &[usize; 4], proposal: &str) {
    let member = |place: usize| match members[place] == place {
        true => &network.signers[place].account,
        false => governance_key(network, place),
    };
    let id = nym_cli(network, member(0), proposal)["proposal_id"].clone();
    for place in [1, 2] {
        nym_cli(network, member(place), &format!("quorum vote {id} yes"));
    }
    nym_cli(network, member(0), &format!("quorum execute {id}"));
}

fn hand_contracts_to_the_quorum(network: &Processes, members: &[usize; 4]) {
    let quorum = &network.quorum;
    let offer = json!({"offer_admin": {"admin": quorum.multisig.address()}});
    for (name, contract) in
        [("group", quorum.group.address()), ("dkg", quorum.dkg.address()), ("ecash", quorum.ecash.address())]
    {
        nym_cli(network, network.accounts.admin(name), &format!("cosmwasm execute {contract} {offer}"));
    }
    pass(network, members, "quorum propose accept-admin group dkg ecash");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_recovery_pays_the_new_keys_tickets_and_refuses_lost_deposits_for_good() {
    let month = &mut Box::pin(Month::start(4, 7)).await;
    let mut members = [0, 1, 2, 3];
    hand_contracts_to_the_quorum(&month.network, &members);
    let unused =
        Request::paid(&month.network, &month.network.accounts.users[0], &SecretKeyUser::random(&mut OsRng)).await;
    let leaked = month.network.await_keys(0).await.epoch_id;
    for (stolen, new) in REPLACEMENTS {
        month.network.signers[stolen].kill().await;
        month.network.signers[new].start().await.unwrap();
    }

    for line in printed_commands() {
        month.begin(line);
        let network = &month.network;
        if line.contains("OLD NEW") {
            for (stolen, new) in REPLACEMENTS {
                let [old_account, new_account] = [stolen, new].map(|place| &network.signers[place].account.address);
                let line = line.replace("KEY", governance_key(network, stolen).address.as_ref());
                pass(network, &members, &line.replace("OLD NEW", &format!("{old_account} {new_account}")));
                members[stolen] = new;
            }
        } else {
            pass(network, &members, &line.replace("EPOCH", &leaked.to_string()));
        }
        if line.contains("new-key") {
            assert!(!network.await_keys(leaked + 1).await.resharing);
        }
    }
    assert!(month.network.quorum.dkg.key_generations().await.unwrap().outgoing.is_empty(), "the old key is accepted");

    month.begin("tickets of the new key's first day");
    month.ordinary_day().await;

    month.begin("a deposit from before the leak");
    for signer in members.map(|place| &month.network.signers[place]) {
        month
            .until("the refusal is final", async || {
                let error = signer.api().blind_sign(&unused.body).await.unwrap_err();
                let refusal = error.server().unwrap();
                (refusal.code, refusal.consumed) == (Some(ErrorCode::DepositTaken), Some(Consumed::Yes))
            })
            .await;
        let request = || reqwest::Client::new().get(signer.url().join("metrics").unwrap()).bearer_auth("localnet");
        let metrics = async || request().send().await.unwrap().text().await.unwrap();
        month
            .until("no page is missing", async || metrics().await.contains("\nnym_api_memory_pages_missing 0\n"))
            .await;
    }
    month.network.nobody_panicked();
}
