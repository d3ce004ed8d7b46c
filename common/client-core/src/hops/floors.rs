//! The floors that follow from the table of stakes where governance has set none (`docs/protocol/hops.md` §1.1).

use std::cmp::Reverse;

/// A layer's floor is at most the stake of so many of the richest nodes. That is three quarters of upstream's places in a layer.
const MAX_LAYER_NODES: usize = 15;
/// A draw can leave a layer short by so many typical nodes.
const LAYER_MARGIN: u64 = 4;

/// What floors need to know of a table, in NYM. Cheap bonds hardly move any of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Totals {
    /// Of all bonded nodes.
    pub(super) all: u64,
    /// Of the node at which the richest nodes reach half of all stake.
    typical: u64,
    /// Of the [`MAX_LAYER_NODES`] richest nodes.
    richest: u64,
    /// A quarter of the node at which the richest nodes reach nine tenths of all stake. Three nodes have it, one for each layer.
    base: u64,
}

impl Totals {
    pub(super) fn new(amounts: impl IntoIterator<Item = u64>) -> Self {
        let mut amounts = Vec::from_iter(amounts);
        amounts.sort_unstable_by_key(|amount| Reverse(*amount));
        let all = sum(amounts.iter().copied());
        let reaching = |part: u64| {
            let mut held: u64 = 0;
            let last = amounts.iter().copied().find(|amount| {
                held = held.saturating_add(*amount);
                held >= part
            });
            last.unwrap_or(0)
        };
        Self {
            all,
            typical: reaching(all.div_ceil(2)),
            richest: sum(amounts.iter().copied().take(MAX_LAYER_NODES)),
            base: (reaching(all - all / 10) / 4).min(amounts.get(2).copied().unwrap_or(0)),
        }
    }

    /// Of each layer. `possible` is all stake but that of nodes which have signed that they do not mix.
    pub(super) fn layer_floor(self, possible: u64) -> u64 {
        let share = (self.all / 14).min(self.expected(possible) / 6);
        self.with_margin(share, self.typical.saturating_mul(LAYER_MARGIN)).min(self.richest)
    }

    /// Of a gateway's service. `possible` is all stake but that of nodes which have signed that they do not offer it.
    pub(super) fn gateway_floor(self, possible: u64) -> u64 {
        self.with_margin(self.expected(possible) / 3 * 2, self.typical)
    }

    /// On a small network the margin is more than the share.
    fn with_margin(self, share: u64, margin: u64) -> u64 {
        share.saturating_sub(margin).max(share.min(self.base))
    }

    /// On any day some nodes have no current description, and they need not be of this hop.
    fn expected(self, possible: u64) -> u64 {
        possible.min(self.all).saturating_sub(self.all / 10)
    }
}

pub(super) fn sum(amounts: impl IntoIterator<Item = u64>) -> u64 {
    amounts.into_iter().fold(0, u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use crate::hops::{Floors, HopKind, NodeStake, Pool, Stakes};

    const MIXNODE: NodeStake =
        NodeStake { amount: 600, counts_in_layer: true, counts_as_entry: false, counts_as_exit: false };
    const GATEWAY: NodeStake =
        NodeStake { amount: 600, counts_in_layer: false, counts_as_entry: true, counts_as_exit: true };

    /// Of 140 bonded nodes with 600 NYM each, the list has so many mixnodes, and then so many gateways.
    fn stakes(floors: Floors, mixnodes: u8, gateways: u8) -> Stakes {
        let node = |id: u8| ([id; 32], if id < mixnodes { MIXNODE } else { GATEWAY });
        Stakes::committed(floors, (0..mixnodes + gateways).map(node)).with_table([600; 140])
    }

    fn floors(set: Floors, mixnodes: u8, gateways: u8) -> [u64; 2] {
        let stakes = stakes(set, mixnodes, gateways);
        let entries = (mixnodes..mixnodes + gateways).map(|id| (id, [id; 32], ()));
        [stakes.pool(HopKind::Layer(1), [], ()), stakes.pool(HopKind::Entry, entries, ())]
            .map(|pool| pool.report().floor)
    }

    fn members(pool: Pool<u8>) -> Vec<u8> {
        let mut members = Vec::from_iter(pool.weights().map(|(id, _)| *id));
        members.sort_unstable();
        members
    }

    #[test]
    fn only_governance_and_the_nodes_own_word_lower_a_floor() {
        let unset = Floors::default();
        assert_eq!(floors(unset, 100, 40), [3600, 9800]);
        assert_eq!(floors(unset, 3, 40)[0], 3600, "mixnodes are left out of the list");
        assert_eq!(floors(unset, 100, 2)[1], 9800, "gateways are left out of the list");
        assert_eq!(floors(unset, 50, 90), [1200, 29_800], "most stake has signed that it does not mix");
        assert_eq!(floors(unset, 126, 2)[1], 0, "a few absent nodes are not taken for gateways");
        assert_eq!(floors(Floors { layer: 1, entry: 0, exit: 5 }, 100, 40), [1, 9800]);
    }

    #[test]
    fn a_layers_floor_leaves_room_for_the_draw() {
        let floor = |amounts: Vec<u64>| super::Totals::new(amounts.clone()).layer_floor(amounts.iter().sum());
        assert_eq!(floor(vec![600; 56]), 150);
        assert_eq!(floor(vec![100, 200, 300, 400, 500]), 50);
        assert_eq!(floor([vec![600; 9], vec![10; 3]].concat()), 150, "three cheap bonds hold no layer");
        assert_eq!(floor(vec![90_000, 100, 100, 100, 100]), 100, "one staker cannot put it out of reach");
        assert_eq!(floor(vec![600; 1000]), 15 * 600);
        assert_eq!(floor([vec![600; 140], vec![1; 1400]].concat()), 3700, "cheap bonds");
        assert_eq!(floor([vec![600; 140], vec![4200]].concat()), 3900, "one large node");
        assert_eq!(floor(Vec::new()), 0);
    }

    #[test]
    fn two_exits_among_nine_nodes_have_a_floor() {
        assert_eq!(super::Totals::new([600; 9]).gateway_floor(1200), 150);
    }

    #[test]
    fn a_layer_without_any_good_score_does_not_shrink_to_its_floor() {
        let stakes = stakes(Floors { layer: 1, entry: 0, exit: 0 }, 9, 0);
        let layers = stakes.layers((0..9).map(|id| (id, [id; 32], 0, Some(1 + id / 3))), 50);
        assert_eq!(layers.map(members), [[0, 1], [3, 4], [6, 7]]);
    }

    #[test]
    fn short_layers_get_the_best_other_mixnodes_in_any_order_of_the_list() {
        let stakes = stakes(Floors { layer: 1200, entry: 0, exit: 0 }, 9, 1);
        // By id, each with its score and its layer. The last one does not mix.
        let roles = [(90, Some(1)), (90, Some(1)), (90, Some(2)), (40, Some(2)), (0, Some(3))];
        let others = [(80, None), (80, None), (30, None), (0, None), (100, None)];
        let mut nodes = Vec::from_iter(
            (0..).zip(roles.into_iter().chain(others)).map(|(id, (score, layer))| (id, [id; 32], score, layer)),
        );
        for _ in 0..2 {
            let layers = stakes.layers(nodes.clone(), 50);
            assert!(layers.iter().all(|layer| layer.report().warning().is_none()));
            assert_eq!(layers.map(members), [[0, 1], [2, 6], [5, 7]]);
            nodes.reverse();
        }
    }
}
