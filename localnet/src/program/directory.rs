//! Whether the signers know the network's nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::TryStreamExt;
use nym_api_requests::directory::{NodeRole, SupportedRoles};
use nym_epochs::Offers;
use nym_mixnet_contract::types::{NodeId, NymNodeBond};
use tokio::time::Instant;

use crate::error::LocalnetError;
use crate::network::{LOOK, Localnet};
use crate::node::Node;
use crate::steps::Outcome;

/// How long signers may take to notice an epoch and to ask the nodes.
const PATIENCE: Duration = Duration::from_secs(60);

/// Every running signer lists the localnet's nodes, with the roles that the chain has given them.
pub async fn complete(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let (expected, ignored) = roles(network).await?;
        let wrong = differences(network, &expected, &ignored).await;
        if wrong.is_empty() || Instant::now() > deadline {
            return Ok((
                (),
                Outcome::of(&wrong, format!("every signer lists {} nodes and their roles", expected.len())),
            ));
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// What nodes are able to do: this network's own can take every role, whether or not anybody has asked them yet; of others
/// the first signer that answers knows it, or nobody.
pub async fn offers(network: &Localnet) -> Result<Offers, LocalnetError> {
    let own = SupportedRoles { mixnode: true, entry: true, exit_nr: true, exit_ipr: true };
    let bonds: Vec<_> = network.mixnet.nodes().try_collect().await?;
    let mut offers: Offers =
        bonds.iter().filter(|bond| is_own(network, bond)).map(|bond| (bond.node_id, own)).collect();
    for signer in network.signers.iter().filter(|signer| signer.is_running()) {
        if let Ok(list) = signer.api().skimmed_nodes().await {
            offers.extend(list.nodes.data.iter().map(|node| (node.node_id, node.supported_roles)));
            break;
        }
    }
    Ok(offers)
}

/// The roles of the localnet's own nodes, and the ids of those that users have bonded, which may be offline.
async fn roles(network: &Localnet) -> Result<(BTreeMap<NodeId, NodeRole>, BTreeSet<NodeId>), LocalnetError> {
    let assigned = network.mixnet.rewarded_set().await?.roles();
    let bonds: Vec<_> = network.mixnet.nodes().try_collect().await?;
    let (own, others): (Vec<_>, Vec<_>) = bonds.iter().partition(|bond| is_own(network, bond));
    let role = |node_id: NodeId| assigned.get(&node_id).map_or(NodeRole::Inactive, |role| (*role).into());
    let roles = own.iter().map(|bond| (bond.node_id, role(bond.node_id))).collect();
    Ok((roles, others.iter().map(|bond| bond.node_id).collect()))
}

fn is_own(network: &Localnet, bond: &NymNodeBond) -> bool {
    let operator = network.accounts.operators.iter().find(|operator| operator.address.as_ref() == bond.owner.as_str());
    let Some(identity) = operator.map(|operator| operator.node_identity().verifying_key().to_bytes()) else {
        return false;
    };
    // An unbonding node cannot announce the port that it has got at this start.
    let is_moved =
        |node: &Node| node.identity() == identity && bond.node.custom_http_port != Some(node.http_address().port());
    bs58::encode(identity).into_string() == bond.node.identity_key && !network.nodes.iter().any(is_moved)
}

async fn differences(
    network: &Localnet,
    expected: &BTreeMap<NodeId, NodeRole>,
    ignored: &BTreeSet<NodeId>,
) -> Vec<String> {
    let mut wrong = Vec::new();
    for signer in network.signers.iter().filter(|signer| signer.is_running()) {
        match signer.api().skimmed_nodes().await {
            Ok(list) => {
                let nodes = list.nodes.data.iter().filter(|node| !ignored.contains(&node.node_id));
                let listed: BTreeMap<_, _> = nodes.map(|node| (node.node_id, node.role)).collect();
                if listed != *expected {
                    wrong.push(format!("{} lists {listed:?}, and the chain has {expected:?}", signer.name()));
                }
            }
            Err(error) => wrong.push(format!("{}: {error}", signer.name())),
        }
    }
    wrong
}
