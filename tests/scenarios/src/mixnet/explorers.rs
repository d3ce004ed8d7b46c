//! What explorers would otherwise page for (`docs/protocol/mixnet-contract.md` §4.1).

use cosmwasm_std::from_json;
use nym_mixnet_contract::msg::{EstimatedNodeRewardResponse, ExecuteMsg, NodeRewardingDetailsResponse, QueryMsg};
use nym_mixnet_contract::types::Totals;

use super::deployment::{Mixnet, costs, dec, percent};
use crate::Engine;

impl<E: Engine> Mixnet<'_, E> {
    /// The totals, which have to be the sums over all nodes that there ever were.
    pub fn checked_totals(&mut self) -> Totals {
        let last = self.engine.query_raw(&self.contract, b"nic").map_or(0, |raw| from_json(raw).expect("a number"));
        let mut sums = Totals::default();
        for node_id in 1..=last {
            let answer: NodeRewardingDetailsResponse = self.ask(&QueryMsg::GetNodeRewardingDetails { node_id });
            let Some(node) = answer.rewarding_details else { continue };
            sums.nodes += u32::from(self.details(node_id).is_some());
            sums.delegations += node.unique_delegations;
            sums.operators += node.operator;
            sums.delegates += node.delegates;
        }
        assert_eq!(self.ask::<Totals>(&QueryMsg::GetTotals {}), sums);
        sums
    }
}

pub(super) fn roles_totals_and_estimates<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let [(operator, node_id), _] = [1, 2].map(|number| mixnet.bond(number, 10_000_000_000, costs("0.1", 40_000_000)));
    mixnet.delegate("alice", node_id, 18_000_000_000);
    mixnet.turn(&[node_id]);
    let totals = r#"{"nodes":2,"delegations":1,"operators":"20000000000","delegates":"18000000000"}"#;
    assert_eq!(mixnet.ask_json(r#"{"get_totals":{}}"#), totals);
    assert_eq!(mixnet.ask_json(r#"{"get_node_role":{"node_id":1}}"#), r#"{"epoch_id":1,"role":"eg"}"#);
    assert_eq!(mixnet.ask_json(r#"{"get_node_role":{"node_id":2}}"#), r#"{"epoch_id":1,"role":null}"#);

    // Vector V2.
    let estimate = |node_id| QueryMsg::GetEstimatedNodeReward {
        node_id,
        estimated_performance: percent("1"),
        estimated_work: None,
    };
    let reward: EstimatedNodeRewardResponse = mixnet.ask(&estimate(node_id));
    assert_eq!(
        [reward.operator, reward.delegates],
        ["1363716.856243171496953611", "1795950.260266049015866901"].map(dec)
    );
    for idle in [2, 3] {
        assert_eq!(EstimatedNodeRewardResponse::default(), mixnet.ask(&estimate(idle)));
    }

    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.begin();
    mixnet.reward(node_id, "1", "0.0087719298245614");
    mixnet.finish(&[]);
    assert_eq!(mixnet.checked_totals().delegates, dec("18000000000") + reward.delegates);
    mixnet.takes(&operator, &ExecuteMsg::ReturnDelegations { node_id, limit: None }, &[]);
    assert_eq!(mixnet.checked_totals(), Totals { nodes: 1, operators: dec("10000000000"), ..Totals::default() });
}
