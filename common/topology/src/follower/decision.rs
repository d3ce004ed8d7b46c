//! What a follower does with a reading of the chain (`docs/protocol/topology.md` §5). There is no I/O here.

use nyxd_client::Evidence;
use nyxd_client::mixnet::contract::directory::Hash;

use crate::chain::{Agreed, Epoch, Head, Registry};
use crate::known::Known;

/// Seconds for which one endpoint does not overrule a confirmed reading. Whoever runs one endpoint and silences the other would
/// otherwise choose the nodes.
const CONFIRMED_FOR: u64 = 6 * 3600;

/// Whom a follower works for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Role {
    /// A node, or a client of a development network.
    Node,
    Client,
    /// A client whose requests to the chain and the nym-apis go through a gateway.
    RelayedClient,
    /// The same on a development network. It uses the newest descriptions, as a node does.
    RelayedTestClient,
}

/// How the known state relates to the last reading.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Freshness {
    /// There was none since the start, or it has failed.
    Stale,
    /// Only one endpoint has answered, with this epoch.
    Unconfirmed(Epoch),
    Fresh,
}

/// What a follower knows before a reading.
#[derive(Clone, Copy, Debug)]
pub(super) struct State<'a> {
    pub(super) known: Option<&'a Known>,
    pub(super) freshness: Freshness,
    pub(super) role: Role,
    /// The clocks of local chains are moved.
    pub(super) is_local: bool,
    /// In Unix seconds.
    pub(super) now: u64,
}

pub(super) enum Decision {
    /// The reading cannot follow the known state, for this reason.
    Refuse(&'static str),
    /// The known nodes stay, and only the reading's epoch is used.
    Keep,
    /// The reading becomes the known state. If it `takes_list`, the approved list replaces the descriptions.
    Accept { origin: Origin, takes_list: bool },
}

/// Where an accepted reading's registry comes from.
pub(super) enum Origin {
    Known(Box<Agreed<Registry>>),
    /// The body with this digest.
    Body(Hash),
    /// The pages of a contract without a digest.
    Pages,
}

impl Role {
    pub(super) fn new(asks_nodes: bool, is_relayed: bool) -> Self {
        match (asks_nodes, is_relayed) {
            (true, false) => Self::Node,
            (false, false) => Self::Client,
            (false, true) => Self::RelayedClient,
            (true, true) => Self::RelayedTestClient,
        }
    }

    /// Whether servers must not tell it from other clients. It then uses the approved descriptions, or compares several servers.
    pub(super) fn is_anonymous(self) -> bool {
        matches!(self, Self::Client | Self::RelayedClient)
    }

    pub(super) fn is_relayed(self) -> bool {
        matches!(self, Self::RelayedClient | Self::RelayedTestClient)
    }
}

impl State<'_> {
    /// Within an epoch, the known bonds are replaced only if `rereads`. `holds_list` says that the reading's list was downloaded.
    pub(super) fn decide(self, head: &Agreed<Head>, rereads: bool, holds_list: bool) -> Decision {
        if let Some(objection) = self.objection(head) {
            return Decision::Refuse(objection);
        } else if self.outweighs(head.evidence) {
            return Decision::Keep;
        }
        let Head { epoch, digest, descriptions, .. } = head.value;
        let pins = self.role.is_anonymous() && descriptions.is_some();
        let download = Decision::Accept { origin: digest.map_or(Origin::Pages, Origin::Body), takes_list: pins };
        let Some(known) = self.known else { return download };
        let (is_same_epoch, is_same_digest) = (known.registry.epoch == epoch, Some(known.registry.digest()) == digest);
        let is_current = is_same_epoch && self.freshness == Freshness::Fresh && !rereads;
        // After a restart a client downloads what all others do, whatever it has stored.
        let is_new_list = pins && !holds_list;
        if !is_current && (!is_same_digest || is_new_list) {
            return download;
        }
        let (evidence, height) = match is_same_digest {
            true => (head.evidence, head.height),
            false => (head.evidence.min(known.evidence), known.height),
        };
        let is_upstream = known.registry.is_upstream && digest.is_none();
        let value = Registry { epoch, is_upstream, ..known.registry.clone() };
        let takes_list = pins && (is_new_list || !is_same_epoch || known.descriptions != descriptions);
        Decision::Accept { origin: Origin::Known(Box::new(Agreed { value, evidence, height })), takes_list }
    }

    /// Why this head cannot follow the earlier ones. What one endpoint has said does not bind a confirmed reading.
    pub(super) fn objection(self, head: &Agreed<Head>) -> Option<&'static str> {
        let is_alone = head.evidence == Evidence::OneEndpoint;
        let known = self.known.filter(|known| is_alone || known.evidence > Evidence::OneEndpoint);
        let unconfirmed = self.freshness.unconfirmed().filter(|_| is_alone);
        let mut earlier = known.map(|known| known.registry.epoch).into_iter().chain(unconfirmed);
        earlier.find_map(|epoch| epoch.objection(&head.value.epoch, self.now.cast_signed(), is_alone && !self.is_local))
    }

    /// Whether the known state counts more than a reading with this evidence.
    pub(super) fn outweighs(self, evidence: Evidence) -> bool {
        let counts =
            |known: &Known| known.evidence > evidence && known.read_at.saturating_add(CONFIRMED_FOR) > self.now;
        evidence == Evidence::OneEndpoint && self.known.is_some_and(counts)
    }
}

impl Freshness {
    pub(super) fn unconfirmed(self) -> Option<Epoch> {
        if let Self::Unconfirmed(epoch) = self { Some(epoch) } else { None }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use std::time::Duration;

    use nyxd_client::Evidence::{OneEndpoint, Proof, TwoEndpoints};
    use nyxd_client::mixnet::contract::types::{Interval, KeyRotationState};

    use super::*;
    use crate::body::Committed;

    /// Epochs last an hour, from the Unix time 0.
    fn epoch(number: u32) -> Epoch {
        let first = Interval::beginning(720, Duration::from_secs(3600), 0).unwrap();
        let interval = (0..number).fold(first, |interval, _| interval.advanced());
        Epoch { interval, key_rotation: KeyRotationState { validity_epochs: 24, initial_epoch_id: 0 } }
    }

    /// A running client that has a proof of epoch 5, and reads the same again.
    #[derive(Clone, Copy)]
    struct Case {
        known: Option<Evidence>,
        freshness: Freshness,
        role: Role,
        is_local: bool,
        hour: u64,
        head: Head,
        evidence: Evidence,
        rereads: bool,
        holds_list: bool,
    }

    #[test]
    fn a_reading_is_accepted_kept_or_refused() {
        let registry = Registry::new(epoch(5), Committed::default());
        let head = Head { epoch: epoch(5), digest: Some(registry.digest()), descriptions: Some([1; 32]), stakes: None };
        let base = Case {
            known: Some(Proof),
            freshness: Freshness::Fresh,
            role: Role::Client,
            is_local: false,
            hour: 5,
            head,
            evidence: Proof,
            rereads: false,
            holds_list: true,
        };
        let (changed, in_epoch) =
            (Head { digest: Some([2; 32]), ..head }, |number| Head { epoch: epoch(number), ..head });
        let (upstream, alone) =
            (Head { digest: None, descriptions: None, ..head }, Case { evidence: OneEndpoint, ..base });
        let restarted = Case { known: Some(TwoEndpoints), freshness: Freshness::Stale, holds_list: false, ..base };
        let (earlier, later) =
            ("it is in an earlier epoch than before", "it is in a later epoch than the clock allows");
        let cases = [
            (base, "Proof at 20"),
            (Case { known: None, ..restarted }, "body, list"),
            (Case { known: None, head: upstream, ..restarted }, "pages"),
            (restarted, "body, list"),
            (Case { role: Role::new(false, true), ..restarted }, "body, list"),
            (Case { role: Role::new(true, false), ..restarted }, "Proof at 20"),
            (Case { role: Role::new(true, true), ..restarted }, "Proof at 20"),
            (Case { head: changed, ..base }, "Proof at 10"),
            (Case { head: changed, known: Some(OneEndpoint), ..base }, "OneEndpoint at 10"),
            (Case { head: changed, rereads: true, ..base }, "body, list"),
            (Case { head: upstream, evidence: TwoEndpoints, ..base }, "TwoEndpoints at 10"),
            (Case { head: upstream, evidence: TwoEndpoints, rereads: true, ..base }, "pages"),
            (Case { head: Head { descriptions: Some([3; 32]), ..head }, ..base }, "Proof at 20, list"),
            (Case { head: in_epoch(6), hour: 6, ..base }, "Proof at 20, list"),
            (Case { head: in_epoch(30), ..base }, "Proof at 20, list"),
            (Case { head: in_epoch(4), ..base }, earlier),
            (Case { head: in_epoch(4), known: Some(TwoEndpoints), ..base }, earlier),
            (Case { head: in_epoch(4), known: Some(OneEndpoint), ..base }, "Proof at 20, list"),
            (Case { head: changed, hour: 10, ..alone }, "keep"),
            (Case { head: changed, hour: 11, rereads: true, ..alone }, "body, list"),
            (Case { known: Some(OneEndpoint), ..alone }, "OneEndpoint at 20"),
            (Case { head: in_epoch(30), ..alone }, later),
            (Case { head: in_epoch(30), is_local: true, ..alone }, "keep"),
            (Case { freshness: Freshness::Unconfirmed(epoch(6)), hour: 6, ..alone }, earlier),
            (Case { freshness: Freshness::Unconfirmed(epoch(6)), hour: 6, ..base }, "Proof at 20"),
        ];
        for (number, (case, expected)) in cases.into_iter().enumerate() {
            let Case { freshness, role, is_local, .. } = case;
            let known = case.known.map(|evidence| Known {
                registry: registry.clone(),
                evidence,
                read_at: 5 * 3600,
                height: 10,
                descriptions: head.descriptions,
                stakes: None,
            });
            let state = State { known: known.as_ref(), freshness, role, is_local, now: case.hour * 3600 };
            let reading = Agreed { value: case.head, evidence: case.evidence, height: 20 };
            let decided = match state.decide(&reading, case.rereads, case.holds_list) {
                Decision::Refuse(objection) => objection.to_owned(),
                Decision::Keep => "keep".to_owned(),
                Decision::Accept { origin, takes_list } => {
                    let origin = match origin {
                        Origin::Known(kept) => format!("{:?} at {}", kept.evidence, kept.height),
                        Origin::Body(_) => "body".to_owned(),
                        Origin::Pages => "pages".to_owned(),
                    };
                    if takes_list { format!("{origin}, list") } else { origin }
                }
            };
            assert_eq!(decided, expected, "case {number}");
        }
    }
}
