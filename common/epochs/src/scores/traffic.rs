//! Whose fault it is when a loop through four nodes does not come back.
//!
//! Each hop of a route is drawn by itself. So a lossy node costs all nodes of another layer the same, and a node is compared with
//! its peers in the same place of the route, never with perfection. A neighbour could also drop only what passes its victim: so each
//! node is judged without the loops of the one other node that harms it most.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Count, Hundredths};

/// Standard errors by which a node has to fall short of its peers before it counts: chance does that once in 740 times.
const SIGMAS: u8 = 3;
/// With fewer losses than this the normal distribution is no guide.
const FEWEST_LOST: u16 = 5;

/// A packet that a monitor's client has sent to itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loop {
    /// A mixnode of each layer, and the client's gateway.
    pub route: [u32; 4],
    /// Whether it came back.
    pub returned: bool,
}

/// The loops by which a node is judged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Traffic {
    /// Those through the node.
    pub own: Count,
    /// Those through the other nodes of its layer, or the other gateways.
    pub peers: Count,
    /// The neighbour whose loops are left out of both.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub without: Option<u32>,
}

/// What the loops of a report can show.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Confidence {
    /// All loops.
    pub loops: Count,
    /// Standard errors by which a node has to fall short of its peers; 3 is a confidence of 99.8 %.
    pub sigmas: u8,
    /// Loops through a node, and as many through its peers, at which a loss of 30 % is that far off, when the network loses as
    /// much as it did. Null if no number is enough.
    pub needed: Option<u16>,
}

impl Traffic {
    /// What each node that loops passed is judged by. Loops after the first 65,535 are ignored.
    pub fn attribute(loops: &[Loop]) -> BTreeMap<u32, Self> {
        let mut all = Count::default();
        let (mut single, mut shared) = (BTreeMap::<u32, Count>::new(), BTreeMap::<(u32, u32), Count>::new());
        for Loop { route, returned } in loops.iter().take(u16::MAX.into()) {
            all.note(*returned);
            for node in route {
                single.entry(*node).or_default().note(*returned);
                for other in route.iter().filter(|other| *other != node) {
                    shared.entry((*node, *other)).or_default().note(*returned);
                }
            }
        }
        let judge = |(&node, &own): (&u32, &Count)| {
            let whole = Self { own, peers: all.less(own), without: None };
            let reduced = shared.range((node, 0)..=(node, u32::MAX)).map(|(&(_, other), &both)| Self {
                own: own.less(both),
                peers: whole.peers.less(single[&other].less(both)),
                without: Some(other),
            });
            // A neighbour that all loops pass cannot be left out.
            let choices = reduced.filter(|traffic| traffic.own.1 > 0 && traffic.peers.1 > 0).chain([whole]);
            (node, choices.max_by_key(|traffic| traffic.shortfall().unwrap_or(Hundredths::ONE)).unwrap_or(whole))
        };
        single.iter().map(judge).collect()
    }

    /// The node's rate as a share of its peers' rate, if chance does not explain that it is lower: a one-sided test of two
    /// proportions with pooled variance.
    pub fn shortfall(&self) -> Option<Hundredths> {
        let [a, n, b, m] = [self.own.0, self.own.1, self.peers.0, self.peers.1].map(u64::from);
        let gap = u128::from((b * n).checked_sub(a * m)?);
        let variance = u128::from(n * m) * u128::from((a + b) * (n + m).saturating_sub(a + b));
        let is_significant = gap.pow(2) * u128::from(n + m) > u128::from(SIGMAS).pow(2) * variance;
        (is_significant && n >= a + u64::from(FEWEST_LOST)).then(|| Hundredths::ratio(a * m, b * n))
    }
}

impl Confidence {
    /// Of these loops.
    pub fn of(loops: &[Loop]) -> Self {
        let mut all = Count::default();
        loops.iter().take(u16::MAX.into()).for_each(|sent| all.note(sent.returned));
        let expected = |sent: u16, tenths: u64| {
            let back = u64::from(sent) * u64::from(all.0) * tenths / (10 * u64::from(all.1.max(1)));
            Count(u16::try_from(back).unwrap_or(sent), sent)
        };
        let shows = |sent: &u16| {
            Traffic { own: expected(*sent, 7), peers: expected(*sent, 10), without: None }.shortfall().is_some()
        };
        Self { loops: all, sigmas: SIGMAS, needed: (10..=u16::MAX).step_by(10).find(shows) }
    }
}

impl Count {
    fn note(&mut self, returned: bool) {
        *self = Self(self.0.saturating_add(returned.into()), self.1.saturating_add(1));
    }

    fn less(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0), self.1.saturating_sub(other.1))
    }
}
