//! The publisher against a recording of upstream's directory contract 0.1.0, in which its nym-node 1.46 has written a gateway's
//! entries. Each of `starts` has what our node then said of itself in that folder, and the messages that the contract accepted.

#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::sync::LazyLock;

use async_trait::async_trait;
use cosmwasm_std::Coin;
use nyxd_client::{Block, Execution, Hash, Terms, Transaction};
use parking_lot::Mutex;
use serde_json::from_value;

use super::*;

static RECORDED: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("../../tests/upstream/directory.json")).unwrap());
const NODE_ID: u32 = 5;

/// Gives the recorded answers, and keeps the messages of each transaction.
#[derive(Debug, Default)]
struct Recording(Mutex<Vec<Value>>);

fn refusal(reason: &str) -> ClientError {
    ClientError::Refused { what: "the request", reason: reason.to_owned() }
}

#[async_trait]
impl Ledger for Recording {
    fn sender(&self) -> Option<&AccountId> {
        None
    }

    fn prefix(&self) -> &str {
        "n"
    }

    fn mix_denom(&self) -> &str {
        "unym"
    }

    async fn chain_id(&self) -> Result<String, ClientError> {
        Err(refusal("no chain"))
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        Err(refusal("no chain"))
    }

    async fn balance(&self, _: &AccountId, _: &str) -> Result<Coin, ClientError> {
        Err(refusal("no bank"))
    }

    async fn stored(&self, _: &AccountId, _: &[u8]) -> Result<Vec<u8>, ClientError> {
        Err(refusal("no raw storage"))
    }

    async fn query(&self, _: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        Ok(RECORDED["answers"].get(String::from_utf8(question).unwrap()).unwrap().to_string().into_bytes())
    }

    async fn execute(&self, messages: Vec<Execution>, _: &str, _: Terms) -> Result<Transaction, ClientError> {
        self.0
            .lock()
            .push(messages.iter().map(|sent| serde_json::from_slice::<Value>(&sent.message).unwrap()).collect());
        Ok(Transaction {
            hash: Hash::None,
            height: 1,
            index: 0,
            code: 0,
            codespace: String::new(),
            log: String::new(),
            gas_wanted: 0,
            gas_used: 0,
            events: Vec::new(),
            data: Vec::new(),
            tx: Vec::new(),
        })
    }
}

fn directory() -> Directory<Arc<Recording>> {
    Directory::new(Arc::default(), "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6".parse().unwrap())
}

fn identity() -> SigningKey {
    SigningKey::try_from(&hex::decode(RECORDED["identity"].as_str().unwrap()).unwrap()[..]).unwrap()
}

/// Of the start as a `"gateway"` or as a `"mixnode"`.
fn facts(start: &str) -> Facts {
    let said = |name: &str| RECORDED["starts"][start][name].clone();
    Facts {
        announcement: from_value(said("announcement")).unwrap(),
        details: from_value(said("details")).unwrap(),
        description: from_value(said("description")).unwrap(),
        lewes: from_value(said("lewes")).unwrap(),
        version: from_value(said("version")).unwrap(),
        account: from_value(said("account")).unwrap(),
        is_local: false,
    }
}

fn entry(label: &str, data: &[u8]) -> Entry {
    let signature = Binary::from(identity().sign(&signed_bytes(NODE_ID, label, 0, data)).to_vec());
    from_value(json!({ "data": Binary::from(data), "sequence": 0, "signature": signature })).unwrap()
}

/// Makes a plan, and its changes.
fn publish(facts: &Facts, published: &mut Published) -> Plan {
    let needed = plan(facts, published);
    for (label, data) in &needed.changes {
        published.entries.remove(*label);
        published.entries.extend((!data.is_empty()).then(|| ((*label).to_owned(), entry(label, data))));
    }
    needed
}

async fn without_entries() -> Published {
    Published { entries: [].into(), ..directory().read(NODE_ID).await.unwrap() }
}

/// That node has no authenticator, and ours no McEliece key.
#[tokio::test]
async fn four_of_our_entries_equal_those_of_upstreams_node() {
    let published = directory().read(NODE_ID).await.unwrap();
    let needed = plan(&facts("gateway"), &published);
    assert_eq!((published.entries.len(), needed.is_listed), (6, true));
    assert_eq!(needed.labels(), "mixnet_service_providers, lewes_protocol_details");
}

#[tokio::test]
async fn the_other_two_have_upstreams_encoding() {
    let answer = &RECORDED["answers"][format!(r#"{{"node_entries":{{"node_id":{NODE_ID}}}}}"#)];
    let recorded = |label: &str| {
        let found = answer["entries"].as_array().unwrap().iter().find(|found| found["label"] == label).unwrap();
        from_value::<Binary>(found["entry"]["data"].clone()).unwrap()
    };
    let [.., (providers, exits), _, (lewes, keys)] = facts("gateway").entries();
    assert!(exits.starts_with(&recorded(providers)));
    // The signature's field comes last, and has 66 bytes. The key's field has 34.
    let (key, rest) = keys[..keys.len() - 66].split_at(34);
    let theirs = recorded(lewes);
    assert!(theirs.starts_with(key) && theirs[..theirs.len() - 66].ends_with(rest));
}

#[tokio::test]
async fn the_contract_accepts_our_messages_and_vanishing_entries_cost_a_limited_number_of_fees() {
    let directory = directory();
    let published = directory.read(NODE_ID).await.unwrap();
    let needed = plan(&facts("mixnode"), &published);
    for attempt in 0..=WRITE_BURST {
        assert_eq!(directory.write(&published, &needed, &identity()).await.is_ok(), attempt < WRITE_BURST);
    }
    let accepted = RECORDED["starts"]["mixnode"]["accepted"].clone();
    assert_eq!(*directory.contract.ledger().0.lock(), vec![accepted; WRITE_BURST as usize]);
}

#[tokio::test]
async fn a_node_stays_listed_across_a_key_rotation_for_one_transaction() {
    let (mut facts, mut published) = (facts("mixnode"), without_entries().await);
    let recorded = facts.announcement.host.keys.primary_x25519_sphinx_key;
    let key = |rotation: u8| {
        let mut key = recorded;
        (key.rotation_id, key.public_key) = (rotation.into(), [rotation; 32]);
        key
    };
    for (current, next, was_listed, written) in [
        (11, None, false, "sphinx_key, node_information, node_description"),
        (11, None, true, ""),
        (11, Some(12), true, "sphinx_key"),
        (12, None, true, ""),
        (12, Some(13), true, "sphinx_key"),
        // The node was down for a whole rotation.
        (14, None, false, "sphinx_key"),
        (14, None, true, ""),
    ] {
        let keys = &mut facts.announcement.host.keys;
        (keys.primary_x25519_sphinx_key, keys.pre_announced_x25519_sphinx_key) = (key(current), next.map(key));
        let plan = publish(&facts, &mut published);
        assert_eq!((plan.is_listed, plan.labels().as_str()), (was_listed, written), "{current} {next:?}");
    }
}

#[tokio::test]
async fn entries_that_a_node_no_longer_has_are_deleted_and_unknown_ones_stay() {
    let mut published = directory().read(NODE_ID).await.unwrap();
    published.entries.insert("later".to_owned(), entry("later", &[1]));
    published.max_sizes.remove("wireguard");
    assert!(publish(&facts("mixnode"), &mut published).is_listed);
    let left: Vec<String> = published.entries.into_keys().collect();
    assert_eq!(left, ["later", "node_description", "node_information", "sphinx_key"]);
}

#[tokio::test]
async fn an_entry_that_the_contract_would_refuse_does_not_hold_up_the_others() {
    let (mut facts, mut published) = (facts("gateway"), without_entries().await);
    published.max_sizes.remove("wireguard");
    facts.description = nym_node_requests::NodeDescription { details: "x".repeat(300), ..Default::default() };
    let plan = publish(&facts, &mut published);
    assert_eq!(plan.changes.len(), 4);
    assert_eq!(
        plan.problems,
        [
            "the entry node_description has 303 bytes: shorten it to 256",
            "the contract does not accept the entry wireguard"
        ]
    );
    assert!(publish(&facts, &mut published).is_listed);
}

#[tokio::test]
async fn a_private_address_or_a_bad_signature_unlists_a_node_until_it_is_replaced() {
    let (mut facts, mut published) = (facts("gateway"), without_entries().await);
    facts.announcement.host.ip_address.push("10.0.0.5".parse().unwrap());
    publish(&Facts { is_local: true, ..facts.clone() }, &mut published);
    let with_private_address = publish(&facts, &mut published);
    let [(label, keys), ..] = facts.entries();
    published.entries.insert(label.to_owned(), entry("another_label", &keys));
    let with_bad_signature = publish(&facts, &mut published);
    for (plan, written) in [(with_private_address, "node_information"), (with_bad_signature, "sphinx_key")] {
        assert_eq!((plan.is_listed, plan.labels().as_str()), (false, written));
    }
    assert!(publish(&facts, &mut published).is_listed);
}
