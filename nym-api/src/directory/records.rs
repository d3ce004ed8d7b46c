//! What is known of each node, and when it is asked again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_topology::AskingError;
use nyxd_client::mixnet::contract::types::{NodeId, NymNode, NymNodeBond};

use super::asking::Description;

/// After the first question that a node does not answer. The pause doubles with each …
const FIRST_REST: Duration = Duration::from_secs(5);
/// … up to this.
const LONGEST_REST: Duration = Duration::from_secs(30 * 60);
/// For so long the last description of a silent node counts. Who delivers packets is for a monitor to say, and one day
/// without answers may as well be this service's fault.
pub(super) const KEPT: Duration = Duration::from_secs(24 * 3600);

/// All bonded nodes.
#[derive(Debug, Default)]
pub(crate) struct Records(BTreeMap<NodeId, Record>);

#[derive(Debug)]
struct Record {
    node: NymNode,
    /// Its last description, and until when that counts.
    said: Option<(Arc<Description>, Instant)>,
    /// Questions without an answer since then.
    failures: u32,
    due: Instant,
    /// When the node itself last wanted to be asked.
    requested: Option<Instant>,
}

impl Records {
    /// Goes by who is bonded: whoever is new or has moved is asked next, whoever has left is forgotten.
    pub(crate) fn follow<'a>(&mut self, bonds: impl Iterator<Item = &'a NymNodeBond>, now: Instant) {
        let mut before = std::mem::take(&mut self.0);
        for bond in bonds {
            let fresh = Record { node: bond.node.clone(), said: None, failures: 0, due: now, requested: None };
            let record = match before.remove(&bond.node_id) {
                Some(record) if record.node == bond.node => record,
                Some(record) if record.node.identity_key == bond.node.identity_key => {
                    Record { said: record.said, requested: record.requested, ..fresh }
                }
                // What a replaced identity has signed counts no more: it may have been stolen.
                _ => fresh,
            };
            self.0.insert(bond.node_id, record);
        }
    }

    /// Whose turn it is, so many at most, and those first that answer or are new. It is nobody's again before [`Self::note`].
    pub(crate) fn begin(&mut self, now: Instant, most: usize) -> Vec<(NodeId, NymNode)> {
        let mut due: Vec<_> = self.0.iter_mut().filter(|(_, record)| record.due <= now).collect();
        due.sort_by_key(|(_, record)| record.failures);
        let begun = due.into_iter().take(most).map(|(node_id, record)| {
            record.due = now + LONGEST_REST;
            (*node_id, record.node.clone())
        });
        begun.collect()
    }

    /// Whether every node was asked.
    pub(crate) fn are_complete(&self) -> bool {
        self.0.values().all(|record| record.said.is_some() || record.failures > 0)
    }

    /// Whether a node may be asked at its own request. It may not again for a while, whatever comes of it.
    pub(crate) fn may_request(&mut self, node_id: NodeId, now: Instant, rest: Duration) -> bool {
        let Some(record) = self.0.get_mut(&node_id) else { return false };
        if record.requested.is_some_and(|requested| now < requested + rest) {
            return false;
        }
        record.requested = Some(now);
        true
    }

    /// Takes an answer. A node that gave one is asked again after `every`. Returns false if it has only repeated itself.
    pub(crate) fn note(
        &mut self,
        node_id: NodeId,
        asked: &NymNode,
        answer: Result<Description, AskingError>,
        now: Instant,
        every: Duration,
    ) -> bool {
        // It may have left or moved meanwhile.
        let Some(record) = self.0.get_mut(&node_id).filter(|record| record.node == *asked) else { return false };
        let is_news =
            answer.as_ref().ok().is_none_or(|new| record.said.as_ref().is_none_or(|(said, _)| **said != *new));
        match answer {
            Ok(description) => {
                record.said = Some((Arc::new(description), now + KEPT));
                record.failures = 0;
                record.due = now + every;
            }
            Err(_) => {
                let factor = 2_u32.saturating_pow(record.failures);
                record.due = now + FIRST_REST.saturating_mul(factor).min(LONGEST_REST);
                record.failures = record.failures.saturating_add(1);
            }
        }
        is_news
    }

    /// What nodes say of themselves.
    pub(crate) fn described(&self, now: Instant) -> BTreeMap<NodeId, Arc<Description>> {
        let said = self.0.iter().filter_map(|(node_id, record)| Some((*node_id, record.said.as_ref()?)));
        said.filter(|(_, (_, until))| now < *until).map(|(node_id, (said, _))| (node_id, said.clone())).collect()
    }

    /// For how long a node's description counts unless it answers again.
    pub(crate) fn validity(&self, node_id: NodeId, now: Instant) -> Duration {
        let said = self.0.get(&node_id).and_then(|record| record.said.as_ref());
        said.map_or(Duration::ZERO, |(_, until)| until.saturating_duration_since(now))
    }

    /// Takes what nodes said before a restart, and until when it counts; the others were silent. All are asked next.
    pub(crate) fn restore(&mut self, mut said: BTreeMap<NodeId, (Arc<Description>, Instant)>) {
        for (node_id, record) in &mut self.0 {
            record.said = said.remove(node_id);
            record.failures = u32::from(record.said.is_none());
        }
    }
}

#[cfg(test)]
mod tests {
    use cosmwasm_std::{Addr, coin};

    use super::super::asking::tests::description;
    use super::*;

    const EVERY: Duration = Duration::from_secs(900);

    fn bond(node_id: NodeId, host: &str) -> NymNodeBond {
        NymNodeBond {
            node_id,
            owner: Addr::unchecked("n1owner"),
            original_pledge: coin(1, "unym"),
            bonding_height: 1,
            is_unbonding: false,
            node: NymNode { host: host.into(), custom_http_port: None, identity_key: "identity".into() },
        }
    }

    fn due(records: &Records, now: Instant) -> Vec<NodeId> {
        records.0.iter().filter(|(_, record)| record.due <= now).map(|(node_id, _)| *node_id).collect()
    }

    #[test]
    fn a_silent_node_keeps_its_last_description_and_is_asked_less_and_less() {
        let (mut records, start) = (Records::default(), Instant::now());
        let bond = bond(1, "one.example");
        records.follow([&bond].into_iter(), start);
        assert_eq!(due(&records, start), [1]);
        let said = description([1; 32], [7; 32], Default::default());
        let are_news = [(); 2].map(|()| records.note(1, &bond.node, Ok(said.clone()), start, EVERY));
        assert_eq!(are_news, [true, false]);
        assert!(due(&records, start + EVERY - FIRST_REST).is_empty());

        let mut now = start + EVERY;
        for rest in [5, 10, 20, 40, 80, 160, 320, 640, 1280, 1800, 1800] {
            assert_eq!(due(&records, now), [1]);
            records.note(1, &bond.node, Err(AskingError::Slow), now, EVERY);
            let rest = Duration::from_secs(rest);
            assert!(due(&records, now + rest - Duration::from_secs(1)).is_empty());
            now += rest;
            assert_eq!(*records.described(now)[&1], said);
        }
        assert!(records.described(start + KEPT).is_empty(), "not for ever");
        records.note(1, &bond.node, Ok(said), now, EVERY);
        records.note(1, &bond.node, Err(AskingError::Forged), now, EVERY);
        assert_eq!(due(&records, now + FIRST_REST), [1], "an answer ends the long rests");
    }

    #[test]
    fn nodes_are_followed_to_where_they_are_bonded() {
        let (mut records, now) = (Records::default(), Instant::now());
        let (one, two, moved) = (bond(1, "one.example"), bond(2, "two.example"), bond(1, "other.example"));
        let said = || Ok(description([1; 32], [7; 32], Default::default()));
        records.follow([&one, &two].into_iter(), now);
        records.note(1, &one.node, said(), now, EVERY);
        records.note(2, &two.node, said(), now, EVERY);
        records.follow([&moved].into_iter(), now);
        assert_eq!(due(&records, now), [1], "it has moved");
        assert_eq!(records.described(now).into_keys().collect::<Vec<_>>(), [1], "the other has left");
        // Late answers from where it was, or of one that has left, change nothing.
        records.note(1, &one.node, said(), now, EVERY);
        records.note(2, &two.node, said(), now, EVERY);
        assert_eq!((due(&records, now), records.described(now).len()), (vec![1], 1));

        let mut rekeyed = moved;
        rekeyed.node.identity_key = "another".into();
        records.follow([&rekeyed].into_iter(), now);
        assert!(records.described(now).is_empty(), "the former identity speaks for it no more");
    }

    #[test]
    fn new_nodes_do_not_wait_for_silent_ones() {
        let (mut records, now) = (Records::default(), Instant::now());
        let (silent, new) = (bond(1, "one.example"), bond(2, "two.example"));
        records.follow([&silent].into_iter(), now);
        assert!(!records.are_complete());
        records.note(1, &silent.node, Err(AskingError::Slow), now, EVERY);
        assert!(records.are_complete(), "it was asked");
        let now = now + FIRST_REST;
        records.follow([&silent, &new].into_iter(), now);
        let mut begin = || records.begin(now, 1).into_iter().map(|(node_id, _)| node_id).collect::<Vec<_>>();
        assert_eq!([begin(), begin(), begin()], [vec![2], vec![1], vec![]]);
    }

    #[test]
    fn a_node_may_wish_to_be_asked_once_in_a_while() {
        let (mut records, now, rest) = (Records::default(), Instant::now(), Duration::from_secs(60));
        records.follow([&bond(1, "one.example")].into_iter(), now);
        let wishes = [now, now + rest / 2, now + rest].map(|now| records.may_request(1, now, rest));
        assert_eq!(wishes, [true, false, true]);
        assert!(!records.may_request(2, now, rest));
    }
}
