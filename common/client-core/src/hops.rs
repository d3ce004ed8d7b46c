//! How a client chooses every hop: mixnodes, entries and exits (`docs/protocol/hops.md` §2).

mod floors;

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::fmt;

use rand::Rng;
use rand::seq::SliceRandom as _;

use self::floors::{Totals, sum};
use crate::topology::working;

/// A place on a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum HopKind {
    /// The gateway that the client connects to.
    Entry,
    /// A mix layer, from 1 to 3.
    Layer(u8),
    /// The gateway that reaches the internet.
    Exit,
}

/// The stake among which a client chooses a hop. Amounts are whole NYM, and each node's is capped at saturation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct HopStake {
    /// Which hop.
    pub hop: HopKind,
    /// The stake of the nodes in use, as far as it counts towards the floor. `None` if they are chosen evenly.
    pub stake: Option<u64>,
    /// The least stake that the network demands of this hop; 0 if it demands none.
    pub floor: u64,
    /// What is left of `stake` if a setting, such as a country, narrows the choice.
    pub narrowed: Option<u64>,
    is_missing: bool,
}

/// What a client knows of the nodes' stakes in an epoch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stakes {
    source: Source,
    /// By identity.
    nodes: HashMap<[u8; 32], NodeStake>,
    /// Gateways that have signed their ports for clients, also if their stake does not count.
    signed_entries: HashSet<[u8; 32]>,
    totals: Totals,
}

/// A node's weight, and the hops whose floor it helps to hold. It does so only where the node itself has signed that it serves
/// there, with a current key: otherwise the signers could fill a floor with stake that carries nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeStake {
    /// In NYM, capped at saturation.
    pub amount: u64,
    /// Whether it counts in a mix layer.
    pub counts_in_layer: bool,
    /// Whether it counts among the entries.
    pub counts_as_entry: bool,
    /// Whether it counts among the exits.
    pub counts_as_exit: bool,
}

/// The least stake of each hop as governance has set it, in NYM. With 0 it follows from the table of stakes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Floors {
    /// Of each mix layer.
    pub layer: u64,
    /// Of the entries.
    pub entry: u64,
    /// Of the exits.
    pub exit: u64,
}

/// The nodes of one hop, with the probability of each.
#[derive(Clone, Debug)]
pub struct Pool<T> {
    /// Those that are chosen from.
    used: Vec<Member<T>>,
    /// The running sums of their weights.
    sums: Vec<u64>,
    /// Those that are excluded, usually by their scores.
    reserve: Vec<Member<T>>,
    report: HopStake,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Source {
    #[default]
    Missing,
    /// The application has chosen the nodes.
    Program,
    NymApi,
    Chain(Floors),
}

#[derive(Clone, Debug)]
struct Member<T> {
    node: T,
    weight: u64,
    /// The weight, or 0 if it does not count towards the floor.
    counted: u64,
    /// In its group, those with the lowest come first.
    rank: u8,
}

impl Stakes {
    /// From the mixnet contract's table.
    pub fn committed(floors: Floors, nodes: impl IntoIterator<Item = ([u8; 32], NodeStake)>) -> Self {
        Self { source: Source::Chain(floors), nodes: nodes.into_iter().collect(), ..Self::default() }
    }

    /// With all amounts of that table, also of nodes that are not listed. The floors that are not set follow from them.
    #[must_use]
    pub fn with_table(self, amounts: impl IntoIterator<Item = u64>) -> Self {
        Self { totals: Totals::new(amounts), ..self }
    }

    /// From a nym-api, where no contract commits to any. They weigh gateways, and layers stay even as for upstream's clients.
    pub fn reported(nodes: impl IntoIterator<Item = ([u8; 32], u64)>) -> Self {
        let stake =
            |amount: u64| NodeStake { amount, counts_in_layer: false, counts_as_entry: true, counts_as_exit: true };
        let nodes = nodes.into_iter().map(|(identity, amount)| (identity, stake(amount)));
        Self { source: Source::NymApi, nodes: nodes.collect(), ..Self::default() }
    }

    /// For nodes that the application has chosen. They are equally likely, and that is no reason for a warning.
    pub fn even() -> Self {
        Self { source: Source::Program, ..Self::default() }
    }

    /// A node's stake in NYM, if it is known.
    pub fn of(&self, identity: &[u8; 32]) -> Option<u64> {
        self.nodes.get(identity).map(|stake| stake.amount)
    }

    /// Takes note of gateways that have signed their ports for clients.
    #[must_use]
    pub fn with_signed_entries(self, identities: impl IntoIterator<Item = [u8; 32]>) -> Self {
        Self { signed_entries: identities.into_iter().collect(), ..self }
    }

    /// Whether the chain's table has the node, and it has signed its ports for clients.
    pub fn has_signed_entry(&self, identity: &[u8; 32]) -> bool {
        let counts = self.nodes.get(identity).is_some_and(|stake| stake.counts_as_entry);
        matches!(self.source, Source::Chain(_)) && (counts || self.signed_entries.contains(identity))
    }

    /// The choice among all nodes that can serve as this hop, each given with its identity and its score. A score below `minimum`
    /// excludes a node only while the rest holds the floor, or two thirds of the nodes if there is no floor.
    pub fn pool<T, P: Copy + Ord>(
        &self,
        hop: HopKind,
        nodes: impl IntoIterator<Item = (T, [u8; 32], P)>,
        minimum: P,
    ) -> Pool<T> {
        let nodes = Vec::from_iter(nodes);
        let is_even = matches!((self.source, hop), (Source::Program, _) | (Source::NymApi, HopKind::Layer(_)));
        let floor = match hop {
            HopKind::Layer(_) => self.layer_floor(),
            _ => self.gateway_floor(hop, sum(nodes.iter().map(|(_, identity, _)| self.counted(identity, hop)))),
        };
        let member = |(node, identity, score): (T, [u8; 32], P)| {
            let stake = self.nodes.get(&identity).filter(|_| !is_even).copied().unwrap_or_default();
            let counted = if stake.counts_for(hop) { stake.amount } else { 0 };
            // The signers could name their own client as the exit of a node that has not signed its exits.
            let is_doubtful = floor > 0 && hop == HopKind::Exit && !stake.counts_as_exit;
            (Member { node, weight: stake.amount, counted, rank: 0 }, (!is_doubtful).then_some(score))
        };
        let mut scored: Vec<(Member<T>, Option<P>)> = nodes.into_iter().map(member).collect();
        let count = match floor {
            0 => working(&mut scored, |(_, score)| *score, Some(minimum)),
            // Nodes that are not measured yet all have low scores, and one of them may hold a small floor.
            _ if matches!(hop, HopKind::Layer(_)) && scored.iter().all(|(_, score)| *score < Some(minimum)) => {
                holding(&mut scored, floor, Some(minimum)).max(working(&mut scored, |(_, score)| *score, Some(minimum)))
            }
            _ => holding(&mut scored, floor, Some(minimum)),
        };
        let mut used: Vec<Member<T>> = scored.into_iter().map(|(member, _)| member).collect();
        let reserve = used.split_off(count);
        let is_weighted = floor > 0 || used.iter().any(|member| member.weight > 0);
        let (stake, is_missing) = (is_weighted.then(|| counted(&used)), !is_weighted && !is_even && count > 0);
        Pool::new(used, reserve, HopStake { hop, stake, floor, narrowed: None, is_missing })
    }

    /// The choice in each layer. It takes all nodes, each with its identity, its score and the layer that is its role. Layers
    /// below the floor get mixnodes without that role as well, and no node is in two layers.
    pub fn layers<T, P: Copy + Ord>(
        &self,
        nodes: impl IntoIterator<Item = (T, [u8; 32], P, Option<u8>)>,
        minimum: P,
    ) -> [Pool<T>; 3] {
        let floor = self.layer_floor();
        let counted = |identity: &[u8; 32]| self.counted(identity, HopKind::Layer(1));
        let (mut nodes, mut waiting): (Vec<_>, Vec<_>) =
            nodes.into_iter().partition(|(_, _, score, layer)| layer.is_some() && (floor == 0 || *score >= minimum));
        waiting.retain(|(_, identity, _, layer)| layer.is_some() || floor > 0 && counted(identity) > 0);
        // The order is total, so that all clients add the same nodes.
        waiting.sort_by_key(|(_, identity, score, layer)| {
            (Reverse(*score), layer.is_none(), Reverse(counted(identity)), *identity)
        });
        nodes.append(&mut waiting);

        let mut layers = [1, 2, 3].map(|number: u8| (number, 0_u64, Vec::new()));
        for (node, identity, score, role) in nodes {
            let open = layers.iter_mut().filter(|(number, held, _)| role.map_or(*held < floor, |role| role == *number));
            if let Some((_, held, members)) = open.min_by_key(|(_, held, _)| *held) {
                *held = held.saturating_add(counted(&identity));
                members.push((node, identity, score));
            }
        }
        layers.map(|(number, _, members)| self.pool(HopKind::Layer(number), members, minimum))
    }

    fn layer_floor(&self) -> u64 {
        match self.source {
            Source::Chain(Floors { layer: 0, .. }) => {
                let mixing = self.stake_where(|stake| stake.counts_in_layer);
                self.totals.layer_floor(mixing.saturating_add(self.unconfirmed()))
            }
            Source::Chain(floors) => floors.layer,
            _ => 0,
        }
    }

    /// `offered` is the stake that counts among the candidates.
    fn gateway_floor(&self, hop: HopKind, offered: u64) -> u64 {
        let Source::Chain(floors) = self.source else { return 0 };
        match if hop == HopKind::Entry { floors.entry } else { floors.exit } {
            0 => self.totals.gateway_floor(offered.saturating_add(self.unconfirmed())),
            set => set,
        }
    }

    /// The stake of nodes that count nowhere. It could be of any hop, so the signers lower no floor by leaving nodes out.
    fn unconfirmed(&self) -> u64 {
        let confirmed =
            self.stake_where(|stake| stake.counts_in_layer || stake.counts_as_entry || stake.counts_as_exit);
        self.totals.all.saturating_sub(confirmed)
    }

    fn stake_where(&self, is_wanted: fn(&NodeStake) -> bool) -> u64 {
        sum(self.nodes.values().filter(|stake| is_wanted(stake)).map(|stake| stake.amount))
    }

    fn counted(&self, identity: &[u8; 32], hop: HopKind) -> u64 {
        self.nodes.get(identity).filter(|stake| stake.counts_for(hop)).map_or(0, |stake| stake.amount)
    }
}

impl NodeStake {
    fn counts_for(self, hop: HopKind) -> bool {
        match hop {
            HopKind::Entry => self.counts_as_entry,
            HopKind::Layer(_) => self.counts_in_layer,
            HopKind::Exit => self.counts_as_exit,
        }
    }
}

impl<T> Pool<T> {
    /// How much stake it has.
    pub fn report(&self) -> HopStake {
        self.report
    }

    /// The nodes that are chosen from, each with its weight.
    pub fn weights(&self) -> impl Iterator<Item = (&T, u64)> {
        self.used.iter().map(|member| (&member.node, member.weight))
    }

    /// Keeps the nodes that the user's settings allow, with their weights. If scores exclude all of them, they are used anyway.
    #[must_use]
    pub fn narrowed(self, is_allowed: impl Fn(&T) -> bool) -> Self {
        let Self { mut used, mut reserve, mut report, .. } = self;
        let before = used.len();
        used.retain(|member| is_allowed(&member.node));
        reserve.retain(|member| is_allowed(&member.node));
        let is_narrowed = used.len() < before;
        if used.is_empty() {
            used = std::mem::take(&mut reserve);
        }
        if is_narrowed {
            report.narrowed = report.stake.map(|_| counted(&used));
        }
        Self::new(used, reserve, report)
    }

    /// Leaves out nodes that the client must not use. If scores exclude all others, those are used anyway.
    #[must_use]
    pub fn without(self, is_barred: impl Fn(&T) -> bool) -> Self {
        let report = self.report;
        Self { report, ..self.narrowed(|node| !is_barred(node)) }
    }

    /// Puts these nodes first among the excluded ones, unless no others are in use.
    #[must_use]
    pub fn deferring(self, is_deferred: impl Fn(&T) -> bool) -> Self {
        if self.used.iter().all(|member| is_deferred(&member.node)) {
            return self;
        }
        let (deferred, used): (Vec<_>, Vec<_>) = self.used.into_iter().partition(|member| is_deferred(&member.node));
        let ranks = |members: Vec<Member<T>>, rank: u8| {
            members.into_iter().map(move |member| Member { rank: member.rank.saturating_add(rank), ..member })
        };
        Self::new(used, ranks(deferred, 0).chain(ranks(self.reserve, 1)).collect(), self.report)
    }

    /// Puts these nodes first in [`Self::order`], as far as they are in use.
    #[must_use]
    pub fn preferring(mut self, is_preferred: impl Fn(&T) -> bool) -> Self {
        for member in self.used.iter_mut().filter(|member| !is_preferred(&member.node)) {
            member.rank = member.rank.saturating_add(1);
        }
        self
    }

    /// The same choice among other forms of the nodes. One that has no such form is left out, as if it were down.
    pub fn filter_map<U>(self, convert: impl Fn(T) -> Option<U>) -> Pool<U> {
        let member = |Member { node, weight, counted, rank }: Member<T>| {
            Some(Member { node: convert(node)?, weight, counted, rank })
        };
        let [used, reserve] = [self.used, self.reserve].map(|group| group.into_iter().filter_map(member).collect());
        Pool::new(used, reserve, self.report)
    }

    /// One node, in proportion to its stake.
    pub fn choose<R: Rng + ?Sized>(&self, rng: &mut R) -> Option<&T> {
        let member = match self.sums.last() {
            None | Some(0) => self.used.choose(rng),
            Some(&total) => {
                let point = rng.gen_range(0..total);
                self.used.get(self.sums.partition_point(|sum| *sum <= point))
            }
        };
        member.map(|member| &member.node)
    }

    /// All nodes in the order in which to try them. Each is drawn from the remaining ones as by [`Self::choose`], so a client that
    /// passes over dead nodes still chooses by stake. Those that their scores exclude come last.
    pub fn order<R: Rng + ?Sized>(&self, rng: &mut R) -> Vec<&T> {
        let mut order = Vec::with_capacity(self.used.len() + self.reserve.len());
        for group in [&self.used, &self.reserve] {
            // Of exponential waiting times, each is the shortest in proportion to its rate (Efraimidis and Spirakis).
            let mut wait = |one: &Member<T>| {
                ((one.rank, one.weight == 0), -(1.0 - rng.r#gen::<f64>()).ln() / one.weight.max(1) as f64)
            };
            let mut drawn: Vec<_> = group.iter().map(|one| (wait(one), &one.node)).collect();
            drawn.sort_by(|(one, _), (other, _)| one.0.cmp(&other.0).then(one.1.total_cmp(&other.1)));
            order.extend(drawn.into_iter().map(|(_, node)| node));
        }
        order
    }

    fn new(used: Vec<Member<T>>, reserve: Vec<Member<T>>, report: HopStake) -> Self {
        let add = |sum: &mut u64, member: &Member<T>| {
            *sum = sum.saturating_add(member.weight);
            Some(*sum)
        };
        Self { sums: used.iter().scan(0, add).collect(), used, reserve, report }
    }
}

impl HopStake {
    /// Why stake does not protect this hop as the network promises: it is below its floor, or no stakes are known.
    pub fn warning(&self) -> Option<String> {
        let Self { hop, floor, .. } = *self;
        match self.stake {
            None if self.is_missing => Some(
                "the nodes' stakes are unknown, so nodes are chosen evenly, and many cheap bonds can attract your traffic".to_owned(),
            ),
            Some(stake) if stake < floor => Some(format!(
                "the usable stake of {hop} is {stake} NYM, below the floor of {floor} NYM, so watching your traffic costs less \
                 than it should"
            )),
            _ => None,
        }
    }
}

impl fmt::Display for HopStake {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { hop, floor, .. } = self;
        let Some(stake) = self.stake else { return write!(formatter, "{hop}: chosen evenly") };
        match floor {
            0 => write!(formatter, "{hop}: {stake} NYM, no floor"),
            _ => write!(formatter, "{hop}: {stake} NYM, floor {floor} NYM"),
        }?;
        self.narrowed.map_or(Ok(()), |left| write!(formatter, "; your settings leave {left} NYM"))
    }
}

impl fmt::Display for HopKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Entry => formatter.write_str("the entries"),
            Self::Layer(layer) => write!(formatter, "layer {layer}"),
            Self::Exit => formatter.write_str("the exits"),
        }
    }
}

/// Sorts nodes by score, and returns how many to use: those with at least `minimum`, and the next best until the floor is held.
fn holding<T, P: Copy + Ord>(scored: &mut [(Member<T>, P)], floor: u64, minimum: P) -> usize {
    scored.sort_by_key(|(_, score)| Reverse(*score));
    let mut held: u64 = 0;
    let is_used = |(member, score): &&(Member<T>, P)| {
        let is_needed = held < floor;
        held = held.saturating_add(member.counted);
        is_needed || *score >= minimum
    };
    scored.iter().take_while(is_used).count()
}

fn counted<T>(members: &[Member<T>]) -> u64 {
    sum(members.iter().map(|member| member.counted))
}
