//! Nodes that run, bonded and delegated to.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;

use ed25519_dalek::{Signer, SigningKey};
use futures::{StreamExt, TryStreamExt, stream};
use nym_keyfiles::{ED25519, write_private};
use nym_mixnet_contract::types::{NodeConfigUpdate, NodeId, PendingEpochEventKind};
use nyxd_client::mixnet::Bonding;
use sha2::{Digest, Sha256};

use crate::accounts::Account;
use crate::chain::coin;
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::node::Node;
use crate::parameters;
use crate::steps::Outcome;

/// Starts of nodes, and transactions of different accounts, that are under way at one time.
const AT_ONCE: usize = 16;

/// Starts every operator's node.
pub async fn start(network: &Localnet) -> Result<(Vec<Node>, Outcome), LocalnetError> {
    let start = |operator| Node::start(network, operator, identity_key(operator));
    let nodes: Vec<_> = stream::iter(&network.accounts.operators).map(start).buffered(AT_ONCE).try_collect().await?;
    let detail =
        nodes.first().map(|node| format!("{} nodes, the first at http://{}/", nodes.len(), node.http_address()));
    Ok((nodes, Outcome::held(detail.unwrap_or_else(|| "none".into()))))
}

/// Bonds every operator's node, keys and all; those that are bonded already stay. Returns their ids.
pub async fn bond(network: &Localnet) -> Result<(Vec<NodeId>, Outcome), LocalnetError> {
    let Localnet { accounts, mixnet, .. } = network;
    let keys = network.path("keys");
    fs::create_dir_all(&keys).map_err(|source| LocalnetError::Write { file: keys.clone(), source })?;
    let (mut ids, mut wrong) = (Vec::new(), Vec::new());
    // One at a time: the contract numbers nodes in the order in which they bond.
    for (index, operator) in accounts.operators.iter().enumerate() {
        bond_one(network, operator, index, &keys).await?;
        let key = identity_key(operator);
        let Some(node) = mixnet.owned_node(&operator.address).await? else {
            wrong.push(format!("{} owns no node", operator.role));
            break;
        };
        let bond = node.bond_information;
        ids.push(bond.node_id);
        if bond.node.identity_key != bs58::encode(key.verifying_key().as_bytes()).into_string() {
            wrong.push(format!("{} is bonded with another identity key", operator.role));
        }
        if bond.original_pledge != coin(parameters::pledge(index)) {
            wrong.push(format!("{} pledged {}", operator.role, bond.original_pledge));
        }
    }
    let mut detail = format!("{} nodes", ids.len());
    for (number, id) in (1..).zip(&ids).filter(|(number, id)| number != *id) {
        detail += &format!(", node-{number} has id {id}");
    }
    Ok((ids, Outcome::of(&wrong, detail)))
}

async fn bond_one(network: &Localnet, operator: &Account, index: usize, keys: &Path) -> Result<(), LocalnetError> {
    let custom_http_port = Some(network.nodes[index].http_address().port());
    if let Some(node) = network.mixnet.owned_node(&operator.address).await? {
        // From an earlier run on the same home, in which it was at another port.
        if node.bond_information.node.custom_http_port != custom_http_port {
            let update = NodeConfigUpdate { custom_http_port, ..NodeConfigUpdate::default() };
            network.mixnet_of(operator).update_node_config(update).await?;
        }
        return Ok(());
    }
    let key_file = keys.join(format!("{}.identity.pem", operator.role));
    let key = identity_key(operator);
    write_private(&key_file, ED25519.private_pem(key.as_bytes()).as_bytes())?;
    let bonding = Bonding {
        host: Ipv4Addr::LOCALHOST.to_string(),
        custom_http_port,
        profit_margin_percent: 20,
        interval_operating_cost: nym_mixnet_contract::constants::DEFAULT_OPERATING_COST,
        pledge: parameters::pledge(index),
    };
    let identity = bs58::encode(key.verifying_key().as_bytes()).into_string();
    let unsigned = network.mixnet.prepare_bonding(&operator.address, &bonding, &identity).await?;
    let signature = key.sign(&unsigned.to_bytes()?).to_vec().into();
    network.mixnet_of(operator).bond(unsigned, signature).await?;
    Ok(())
}

impl Localnet {
    /// The exits of each node, in the order of the nodes. They reach this machine and the public internet.
    pub fn exits(&self) -> Vec<nym_node::ExitAddresses> {
        self.nodes.iter().map(Node::exits).collect()
    }
}

impl Account {
    /// The identity key of this operator's node.
    pub fn node_identity(&self) -> SigningKey {
        identity_key(self)
    }
}

/// The identity key of an operator's node: `SHA-256("nym-localnet identity" ‖ 0 ‖ words)` is its seed.
fn identity_key(operator: &Account) -> SigningKey {
    let mut hash = Sha256::new();
    hash.update(b"nym-localnet identity\0");
    hash.update(operator.mnemonic.to_string().as_bytes());
    SigningKey::from_bytes(&hash.finalize().into())
}

/// Delegates to every node; delegations that are there or on their way stay.
pub async fn delegate(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let Localnet { accounts, mixnet, .. } = network;
    stream::iter(accounts.delegators.iter().enumerate())
        .map(|(number, delegator)| delegate_all(network, number, delegator))
        .buffered(AT_ONCE)
        .try_collect::<Vec<()>>()
        .await?;

    let pending = mixnet.number_of_pending_events().await?.epoch_events;
    let standing = mixnet.all_delegations().try_fold(0_usize, |count, _| async move { Ok(count + 1) }).await?;
    let expected = accounts.operators.len();
    let seen = standing + pending as usize;
    let outcome = if seen >= expected {
        Outcome::held(format!("{expected} delegations, {pending} of them from the next epoch on"))
    } else {
        Outcome::broken(format!("the chain has {seen} of {expected} delegations"))
    };
    Ok(((), outcome))
}

async fn delegate_all(network: &Localnet, number: usize, delegator: &Account) -> Result<(), LocalnetError> {
    let Localnet { accounts, mixnet, setup, .. } = network;
    let transactions = network.mixnet_of(delegator);
    let queued: Vec<_> = mixnet.pending_epoch_events().map_ok(|queued| queued.event.kind).try_collect().await?;
    for (index, operator) in accounts.operators.iter().enumerate() {
        if index % accounts.delegators.len() != number {
            continue;
        }
        let Some(node) = mixnet.owned_node(&operator.address).await? else { continue };
        let node_id = node.bond_information.node_id;
        let is_queued = queued.iter().any(|kind| {
            matches!(kind, PendingEpochEventKind::Delegate { owner, node_id: target, .. }
                if *target == node_id && owner.as_str() == delegator.address.as_ref())
        });
        if is_queued || mixnet.delegation(node_id, &delegator.address).await?.delegation.is_some() {
            continue;
        }
        transactions.delegate(node_id, coin(parameters::delegation(setup.params, index))).await?;
    }
    Ok(())
}
