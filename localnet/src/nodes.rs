//! Nodes that run, bonded and delegated to.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;

use ed25519_dalek::{Signer, SigningKey};
use futures::{StreamExt, TryStreamExt, stream};
use nym_files::{ED25519, write_private};
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{NodeConfigUpdate, NodeId, NymNodeBond, PendingEpochEventKind};
use nyxd_client::execute_contract;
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

/// Bonds the nodes that were never bonded, and moves the bonds of an earlier run to the new ports. Returns their ids; a node that
/// a user has unbonded has none.
pub async fn bond(network: &Localnet) -> Result<(Vec<Option<NodeId>>, Outcome), LocalnetError> {
    let Localnet { accounts, chain, mixnet, .. } = network;
    let keys = network.path("keys");
    fs::create_dir_all(&keys).map_err(|source| LocalnetError::Write { file: keys.clone(), source })?;
    let (mut ids, mut wrong, returning) = (Vec::new(), Vec::new(), returning(network).await?);
    // One at a time: the contract numbers nodes in the order in which they bond.
    for (index, (operator, node)) in accounts.operators.iter().zip(&network.nodes).enumerate() {
        let identity = bs58::encode(node.identity()).into_string();
        let find = async || mixnet.node_by_identity(&identity).await.map(|found| Some(found?.bond_information));
        if let Some(bond) = find().await? {
            announce_port(network, &bond, node).await?;
            ids.push((!bond.is_unbonding).then_some(bond.node_id));
            continue;
        }
        // Bonding is an operator's first transaction.
        let is_due = chain.sent_by(&operator.address).await? == 0 || returning == Some(index);
        if !is_due || mixnet.owned_node(&operator.address).await?.is_some() {
            ids.push(None);
            continue;
        }
        bond_one(network, operator, index, &keys).await?;
        let bond = find().await?;
        let pledge = coin(parameters::pledge(index));
        if !bond
            .as_ref()
            .is_some_and(|bond| bond.owner.as_str() == operator.address.as_ref() && bond.original_pledge == pledge)
        {
            wrong.push(format!("{} has no bond with its identity key and a pledge of {pledge}", operator.role));
        }
        ids.push(bond.map(|bond| bond.node_id));
    }
    let mut detail = format!("{} nodes", ids.iter().flatten().count());
    for (number, id) in (1..).zip(&ids).filter(|(number, id)| Some(*number) != **id) {
        detail += &id.map_or(format!(", node-{number} is not bonded"), |id| format!(", node-{number} has id {id}"));
    }
    Ok((ids, Outcome::of(&wrong, detail)))
}

/// The index of the node that the smoke test has unbonded. In a home of an earlier release, the sign is that its delegator has
/// the stake back.
async fn returning(network: &Localnet) -> Result<Option<usize>, LocalnetError> {
    let Localnet { accounts, chain, setup, .. } = network;
    let last = accounts.operators.len() - 1;
    let delegator = &accounts.delegators[last % accounts.delegators.len()];
    let returns = network.record()?.last_node_returns != Some(false)
        && chain.balance(&delegator.address).await? > parameters::delegation(setup.params, last)
        && chain.balance(&accounts.operators[last].address).await? > parameters::pledge(last);
    Ok(returns.then_some(last))
}

/// The owner may be another account by now, or have no money left.
async fn announce_port(network: &Localnet, bond: &NymNodeBond, node: &Node) -> Result<(), LocalnetError> {
    let (custom_http_port, owner) = (Some(node.http_address().port()), network.queries().address(bond.owner.as_str())?);
    if bond.node.custom_http_port == custom_http_port || bond.is_unbonding || !network.can_send_for(&owner) {
        return Ok(());
    }
    let update = ExecuteMsg::UpdateNodeConfig { update: NodeConfigUpdate { custom_http_port, ..Default::default() } };
    let message = execute_contract(&owner, network.mixnet.address(), &update, &[])?;
    network.send_for(&owner, vec![message], "updating node config").await
}

async fn bond_one(network: &Localnet, operator: &Account, index: usize, keys: &Path) -> Result<(), LocalnetError> {
    let custom_http_port = Some(network.nodes[index].http_address().port());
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

/// Makes the delegations that were never made.
pub async fn delegate(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let Localnet { accounts, mixnet, .. } = network;
    let returning = returning(network).await?;
    let made: Vec<_> = stream::iter(accounts.delegators.iter().enumerate())
        .map(|(number, delegator)| delegate_all(network, number, delegator, returning))
        .buffered(AT_ONCE)
        .try_concat()
        .await?;
    network.update_record(|record| record.last_node_returns = Some(false))?;

    let (queued, mut wrong) = (queued(network).await?, Vec::new());
    for (delegator, node_id) in &made {
        if !has_delegation(network, &queued, delegator, *node_id).await? {
            wrong.push(format!("the chain has no delegation of {} to node {node_id}", delegator.role));
        }
    }
    let standing = mixnet.all_delegations().try_fold(0_usize, |count, _| async move { Ok(count + 1) }).await?;
    let pending = queued.iter().filter(|kind| matches!(kind, PendingEpochEventKind::Delegate { .. })).count();
    let detail = format!("{} delegations, {pending} of them from the next epoch on", standing + pending);
    Ok(((), Outcome::of(&wrong, detail)))
}

async fn delegate_all<'a>(
    network: &Localnet,
    number: usize,
    delegator: &'a Account,
    returning: Option<usize>,
) -> Result<Vec<(&'a Account, NodeId)>, LocalnetError> {
    let Localnet { accounts, chain, nodes, setup, .. } = network;
    let (transactions, queued, mut made) = (network.mixnet_of(delegator), queued(network).await?, Vec::new());
    // These delegations are its first transactions.
    let sent = chain.sent_by(&delegator.address).await?;
    for (earlier, (index, node)) in (0..).zip(nodes.iter().enumerate().skip(number).step_by(accounts.delegators.len()))
    {
        let Some(node_id) = node.id.filter(|_| earlier >= sent || returning == Some(index)) else { continue };
        let amount = parameters::delegation(setup.params, index);
        // It has no money for the nodes that a higher `--nodes` adds.
        if chain.balance(&delegator.address).await? > amount
            && !has_delegation(network, &queued, delegator, node_id).await?
        {
            transactions.delegate(node_id, coin(amount)).await?;
            made.push((delegator, node_id));
        }
    }
    Ok(made)
}

async fn queued(network: &Localnet) -> Result<Vec<PendingEpochEventKind>, LocalnetError> {
    Ok(network.mixnet.pending_epoch_events().map_ok(|queued| queued.event.kind).try_collect().await?)
}

async fn has_delegation(
    network: &Localnet,
    queued: &[PendingEpochEventKind],
    delegator: &Account,
    node_id: NodeId,
) -> Result<bool, LocalnetError> {
    let is_queued = queued.iter().any(|kind| {
        matches!(kind, PendingEpochEventKind::Delegate { owner, node_id: target, .. }
            if *target == node_id && owner.as_str() == delegator.address.as_ref())
    });
    Ok(is_queued || network.mixnet.delegation(node_id, &delegator.address).await?.delegation.is_some())
}
