//! Upstream's node families, which say on the chain that nodes have one operator. The VPN keeps its two hops apart by them.

use std::collections::BTreeMap;

use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, ClientError, Contract, Policy, QueryClient};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::Node;
use crate::chain::Chain;

/// The contract's largest page.
const PAGE_SIZE: u32 = 100;
/// It ends a list that an endpoint never finishes.
const MAX_PAGES: usize = 200;

/// The family of each node that has one.
#[derive(Debug, Default)]
pub(crate) struct Families {
    by_node: BTreeMap<u32, u32>,
    /// The epoch in which they were read.
    epoch: Option<u32>,
}

#[derive(Deserialize)]
struct Page {
    members: Vec<Member>,
    start_next_after: Option<u32>,
}

#[derive(Deserialize)]
struct Member {
    node_id: u32,
    membership: Membership,
}

#[derive(Deserialize)]
struct Membership {
    family_id: u32,
}

impl Families {
    /// Reads them once in an epoch. After a failure the last ones stay, and the next call tries again.
    pub(crate) async fn refresh(&mut self, chain: &Chain, epoch: u32) {
        if self.epoch == Some(epoch) {
            return;
        }
        match chain.agreed(Policy::TOPOLOGY, &|mixnet| Box::pin(read(mixnet))).await {
            Ok(agreed) => *self = Self { by_node: agreed.value, epoch: Some(epoch) },
            Err(error) => {
                tracing::warn!(%error, "cannot read the node families, so two gateways may share an operator")
            }
        }
    }

    /// Makes a VPN gateway's family its operator.
    pub(crate) fn name_operators(&self, nodes: &mut [Node]) {
        for node in nodes {
            if let (Some(vpn), Some(family)) = (&mut node.vpn, self.by_node.get(&node.node_id)) {
                vpn.operator = Some(format!("family {family}"));
            }
        }
    }
}

/// The mixnet contract names the contract of families, if there is one.
async fn read(mixnet: Mixnet) -> Result<BTreeMap<u32, u32>, ClientError> {
    let named = mixnet.state().await?.node_families_contract_address;
    let Ok(address) = named.as_str().parse::<AccountId>() else { return Ok(BTreeMap::new()) };
    let contract = Contract::<(Value, Value), QueryClient>::new(mixnet.ledger().clone(), address);
    let contract = &contract;
    read_pages(move |query| async move { contract.ask::<Page>(&query).await }).await
}

async fn read_pages<F>(ask: impl Fn(Value) -> F) -> Result<BTreeMap<u32, u32>, ClientError>
where
    F: Future<Output = Result<Page, ClientError>>,
{
    let (mut by_node, mut after) = (BTreeMap::new(), None::<u32>);
    for _ in 0..MAX_PAGES {
        let query = json!({ "get_all_family_members_paged": { "start_after": after, "limit": PAGE_SIZE } });
        let page = ask(query).await?;
        by_node.extend(page.members.iter().map(|member| (member.node_id, member.membership.family_id)));
        if page.start_next_after <= after {
            break;
        }
        after = page.start_next_after;
    }
    Ok(by_node)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_api_requests::directory::{NodeRole, SupportedRoles};
    use nym_node_requests::{Exits, Roles, Vpn};

    use super::*;

    /// Recorded from upstream's contract 0.1.2, with two members on a page.
    async fn page(query: Value) -> Result<Page, ClientError> {
        let page = match query["get_all_family_members_paged"]["start_after"].as_u64() {
            None => {
                r#"{"members":[{"node_id":1,"membership":{"family_id":1,"joined_at":1799501896}},
                {"node_id":2,"membership":{"family_id":1,"joined_at":1799501903}}],"start_next_after":2}"#
            }
            Some(2) => {
                r#"{"members":[{"node_id":4,"membership":{"family_id":2,"joined_at":1799501896}}],"start_next_after":4}"#
            }
            Some(_) => r#"{"members":[],"start_next_after":null}"#,
        };
        Ok(serde_json::from_str(page).unwrap())
    }

    #[tokio::test]
    async fn gateways_of_one_family_get_the_same_operator() {
        let mut nodes = [1, 2, 3, 4].map(|node_id| Node {
            node_id,
            identity: [0; 32],
            role: NodeRole::Inactive,
            supported_roles: SupportedRoles::new(Roles::default()),
            ip_addresses: Vec::new(),
            mix_port: 1789,
            packet_key: None,
            next_packet_key: None,
            noise_key: None,
            entry: None,
            exits: Exits::default(),
            vpn: Some(Vpn::default()),
            performance: nym_contracts_common::Percent::hundred(),
        });
        Families { by_node: read_pages(page).await.unwrap(), epoch: None }.name_operators(&mut nodes);
        let operators = nodes.map(|node| node.vpn.unwrap().operator.unwrap_or_default());
        assert_eq!(operators, ["family 1", "family 1", "", "family 2"]);
    }
}
