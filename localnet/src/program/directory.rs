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
use crate::steps::Outcome;

/// How long signers may take to notice an epoch and to ask the nodes.
const PATIENCE: Duration = Duration::from_secs(60);

/// Every running signer lists all nodes, with the roles that the chain has given them.
pub async fn complete(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let expected = roles(network).await?;
        let wrong = differences(network, &expected).await;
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
    let operators: BTreeSet<&str> =
        network.accounts.operators.iter().map(|operator| operator.address.as_ref()).collect();
    let bonds: Vec<_> = network.mixnet.nodes().try_collect().await?;
    let is_own = |bond: &&NymNodeBond| operators.contains(bond.owner.as_str());
    let mut offers: Offers = bonds.iter().filter(is_own).map(|bond| (bond.node_id, own)).collect();
    for signer in network.signers.iter().filter(|signer| signer.is_running()) {
        if let Ok(list) = signer.api().skimmed_nodes().await {
            offers.extend(list.nodes.data.iter().map(|node| (node.node_id, node.supported_roles)));
            break;
        }
    }
    Ok(offers)
}

async fn roles(network: &Localnet) -> Result<BTreeMap<NodeId, NodeRole>, LocalnetError> {
    let assigned = network.mixnet.rewarded_set().await?.roles();
    let bonds: Vec<_> = network.mixnet.nodes().try_collect().await?;
    let role = |node_id: NodeId| assigned.get(&node_id).map_or(NodeRole::Inactive, |role| (*role).into());
    Ok(bonds.iter().map(|bond| (bond.node_id, role(bond.node_id))).collect())
}

async fn differences(network: &Localnet, expected: &BTreeMap<NodeId, NodeRole>) -> Vec<String> {
    let mut wrong = Vec::new();
    for signer in network.signers.iter().filter(|signer| signer.is_running()) {
        match signer.api().skimmed_nodes().await {
            Ok(list) => {
                let listed: BTreeMap<_, _> = list.nodes.data.iter().map(|node| (node.node_id, node.role)).collect();
                if listed != *expected {
                    wrong.push(format!("{} lists {listed:?}, and the chain has {expected:?}", signer.name()));
                }
            }
            Err(error) => wrong.push(format!("{}: {error}", signer.name())),
        }
    }
    wrong
}
