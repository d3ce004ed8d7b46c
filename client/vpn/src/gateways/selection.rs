//! Which entry and which exit the settings and the client's records lead to (`docs/protocol/dvpn.md` §1.7).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nym_topology::{Entries, EntryList, ExitStanding, Pool, Relation, StakeShare};
use nyxd_client::machine_time;
use rand::rngs::OsRng;

use super::{Choice, Listed, Wish};
use crate::access::has_route;
use crate::machine::MAX_EXITS;
use crate::options::Route;
use crate::sessions::Sessions;
use crate::{Error, Kind, Result};

/// All that the choice of gateways depends on.
#[derive(Clone)]
pub(crate) struct Selection<'a> {
    pub(crate) choice: &'a Choice,
    pub(crate) route: &'a Route,
    pub(crate) entries: &'a Entries,
    pub(crate) sessions: &'a Sessions,
    /// When gateways have failed, by identity.
    pub(crate) failed: BTreeMap<String, Duration>,
    /// The entries that have today's keys for the mixnet.
    pub(crate) visited: BTreeSet<String>,
    /// Whether the keys are for another WireGuard.
    pub(crate) exports: bool,
    /// Gateways that have been paid get no preference.
    pub(crate) anew: bool,
    /// Whether a WireGuard entry can only be paid with the common type.
    pub(crate) needs_common_type: bool,
    /// For the entry and for the exit: whether any gateway that has the other role will do.
    pub(crate) allows_conflict: [bool; 2],
}

impl<'a> Selection<'a> {
    /// For a client that has tried nothing yet.
    pub(crate) fn new(choice: &'a Choice, route: &'a Route, entries: &'a Entries, sessions: &'a Sessions) -> Self {
        Self {
            choice,
            route,
            entries,
            sessions,
            failed: BTreeMap::new(),
            visited: BTreeSet::new(),
            exports: false,
            anew: false,
            needs_common_type: false,
            allows_conflict: [false; 2],
        }
    }

    /// The entry and the exit.
    pub(crate) fn pair<'l>(&self, listed: &'l [Listed]) -> Result<[&'l Listed; 2]> {
        let entry = self.entries(listed)?[0];
        Ok([entry, self.exits(entry, listed)?.0[0]])
    }

    /// One at least, in the order of the user's list. One that is paid goes first, and those that have failed go last,
    /// followed by those that cannot be paid.
    pub(crate) fn entries<'l>(&self, listed: &'l [Listed]) -> Result<Vec<&'l Listed>> {
        let mut pool = self.usable(Kind::Entry, listed)?;
        if let Ok(exits) = self.usable(Kind::Exit, listed) {
            let exits = exits.order(&mut OsRng);
            let keys = Vec::from_iter(exits.iter().map(|exit| exit.gateway.key));
            self.entries.change(|list, _| list.leave_exit(&keys));
            pool = suitable(pool, |entry| exits.iter().any(|exit| self.relation(entry, exit).is_none()));
        }
        // On a line with one version of IP, the others would each have to fail first.
        pool = suitable(pool, |entry| entry.gateway.addresses.iter().any(|address| has_route(*address)));
        let all: Vec<&Listed> = pool.order(&mut OsRng).into_iter().copied().collect();
        let mut order: Vec<&Listed> = Vec::new();
        if !matches!(self.choice.entry, Wish::Id(_)) {
            let network = &all[0].network;
            let nodes = self.entries.order(network, pool.filter_map(|entry| network.node(&entry.gateway.key)));
            order.extend(nodes.iter().filter_map(|node| all.iter().find(|entry| entry.gateway.key == node.identity)));
        }
        // One that is paid has seen this machine's address already, also if it is not on the list.
        let is_extra = |entry: &&Listed| {
            order.iter().all(|other| other.gateway.key != entry.gateway.key)
                && (order.is_empty() || self.is_paid(Kind::Entry, entry))
        };
        let extra: Vec<&Listed> = all.into_iter().filter(is_extra).collect();
        order.extend(extra);
        // The draw ignores the declarations, because nym-apis could omit all but that of their own gateway.
        order.sort_by_cached_key(|entry| {
            (!self.can_pay(entry), self.failure(entry), self.payment_rank(Kind::Entry, entry))
        });
        Ok(order)
    }

    /// What the user can do about a pair with a gateway that has failed before, if a rule keeps others away.
    pub(crate) fn advice(&self, [entry, exit]: [&Listed; 2], listed: &[Listed]) -> Option<&'static str> {
        let (list, _) = self.entries.read();
        let lacks = |kind: Kind, taken: &Listed| {
            let has_conflict = |one: &&Listed| self.has_conflict(kind, one, &list);
            self.failure(taken).is_some()
                && self.route.wished(kind, self.choice, listed).order(&mut OsRng).into_iter().any(has_conflict)
        };
        if self.failure(exit).is_some() && self.exits(entry, listed).is_ok_and(|(_, is_limited)| is_limited) {
            return Some(
                "this entry has had its two exits for today: `nym-vpnc reconnect` or `nym-vpnc gateway pardon` allows others",
            );
        }
        (lacks(Kind::Entry, entry) || lacks(Kind::Exit, exit))
            .then_some("a recent entry or exit takes the other role only if you name it with `nym-vpnc gateway set`")
    }

    /// Whether the gateway has had the other role within a day.
    pub(crate) fn has_conflict(&self, kind: Kind, one: &Listed, list: &EntryList) -> bool {
        self.sessions.has_other_role(kind, &one.gateway, list, machine_time())
            || kind == Kind::Exit && self.visited.contains(&one.gateway.identity())
    }

    /// One at least, the best first, and whether others are left out because this entry has had its draws.
    fn exits<'l>(&self, entry: &Listed, listed: &'l [Listed]) -> Result<(Vec<&'l Listed>, bool)> {
        let usable = self.usable(Kind::Exit, listed)?;
        let relation = usable.weights().find_map(|(exit, _)| self.relation(entry, exit));
        let pool = usable.without(|exit| self.relation(entry, exit).is_some());
        let drawn = self.sessions.draws(&entry.gateway.identity(), machine_time());
        let is_drawn = |exit: &Listed| drawn.contains(&exit.gateway.identity());
        let has_drawn_all = pool.weights().filter(|(exit, _)| is_drawn(exit)).count() >= MAX_EXITS;

        let (list, now) = self.entries.read();
        let standing = |exit: &Listed| list.standing(&exit.gateway.key, now);
        let has_seen_address = |exit: &Listed| standing(exit) >= ExitStanding::Contacted;
        let pool =
            pool.deferring(|exit| has_seen_address(exit)).deferring(|exit| standing(exit) == ExitStanding::Spare);
        let pool = pool.preferring(|exit| list.is_standby_exit(&exit.gateway.key, now));
        let mut order: Vec<&Listed> = pool.order(&mut OsRng).into_iter().copied().collect();
        let count = order.len();
        // An entry could let one exit after another fail until its accomplice is drawn.
        order.retain(|exit| !has_drawn_all || is_drawn(exit) || self.is_paid(Kind::Exit, exit));
        let preferred = self.preferred_exits(listed);
        order.sort_by_cached_key(|exit| {
            let is_preferred = preferred.as_ref().is_some_and(|preferred| preferred.contains(&exit.gateway.key));
            let rank = (self.payment_rank(Kind::Exit, exit), !is_drawn(exit), !is_preferred);
            let without_preference = ((true, true), true, true);
            (self.failure(exit), if has_seen_address(exit) { without_preference } else { rank })
        });
        if order.is_empty() {
            return Err(Error::Related(relation.unwrap_or(Relation::Node)));
        }
        let is_limited = order.len() < count;
        Ok((order, is_limited))
    }

    /// Those that the settings allow and no record bars. There is one at least.
    fn usable<'l>(&self, kind: Kind, listed: &'l [Listed]) -> Result<Pool<&'l Listed>> {
        let (list, _) = self.entries.read();
        let wished = self.route.wished(kind, self.choice, listed);
        let Some(first) = wished.weights().next().map(|(first, _)| *first) else {
            return Err(self.route.lack(kind, self.choice.wish(kind), listed));
        };
        let usable = wished.without(|one| self.bar(kind, one, &list).is_some());
        match self.bar(kind, first, &list).filter(|_| usable.weights().next().is_none()) {
            Some(reason) => Err(Error::NoGateway(format!("the {kind} {} {reason}", first.gateway.identity()))),
            None => Ok(usable),
        }
    }

    /// Why a gateway is not taken. Only the user's own word allows a change of its role, because gateways can cause all else.
    fn bar(&self, kind: Kind, one: &Listed, list: &EntryList) -> Option<String> {
        let identity = one.gateway.identity();
        let is_accepted = matches!(self.choice.wish(kind), Wish::Id(_))
            || self.route.accepted[kind as usize] == identity
            || self.allows_conflict[kind as usize];
        let needs_ticket = self.route.mixnet.is_none()
            && one.gateway.vpn.demands_tickets
            && !self.sessions.has_key(kind, &identity, self.exports, machine_time());
        if let Some(reason) = self.sessions.bar(kind, &identity, needs_ticket, machine_time()) {
            return Some(format!(
                "{reason}: choose another with `nym-vpnc gateway set`, or accept the risk with `nym-vpnc gateway pardon`"
            ));
        }
        let other = if kind == Kind::Entry { Kind::Exit } else { Kind::Entry };
        (!is_accepted && self.has_conflict(kind, one, list)).then(|| {
            format!(
                "has recently been used as an {other}, and could link your IP address to your traffic: choose another, or \
                 accept the risk with `nym-vpnc gateway set --{kind}-id {identity}`"
            )
        })
    }

    /// What keeps the two from being a pair.
    fn relation(&self, entry: &Listed, exit: &Listed) -> Option<Relation> {
        let relation = entry.site_as_entry(self.route).relation(&exit.site);
        relation.filter(|relation| relation.is_refused(self.choice.allow_related))
    }

    fn can_pay(&self, entry: &Listed) -> bool {
        !self.needs_common_type
            || entry.accepts_common_type()
            || self.sessions.has_credit(Kind::Entry, &entry.gateway.identity(), self.exports, machine_time())
    }

    fn failure(&self, one: &Listed) -> Option<Duration> {
        self.failed.get(&one.gateway.identity()).copied()
    }

    fn is_paid(&self, kind: Kind, one: &Listed) -> bool {
        let identity = one.gateway.identity();
        match self.route.mixnet {
            _ if self.anew => false,
            Some(_) => kind == Kind::Entry && self.visited.contains(&identity),
            None => self.sessions.has_key(kind, &identity, self.exports, machine_time()),
        }
    }

    /// The gateway of the last tunnel comes first, because connections may still be open, and then the others that are paid.
    fn payment_rank(&self, kind: Kind, one: &Listed) -> (bool, bool) {
        let is_paid = self.is_paid(kind, one);
        (!is_paid, !(is_paid && self.sessions.latest(kind, machine_time()) == Some(one.gateway.identity())))
    }

    /// The exits that are not restricted, if they hold enough of the stake that the settings leave (`docs/protocol/hops.md` §5).
    /// Those that their scores exclude are not among them, so they still come after the restricted ones.
    fn preferred_exits(&self, listed: &[Listed]) -> Option<BTreeSet<[u8; 32]>> {
        let is_open = |exit: &&Listed| exit.ports().is_none_or(|ports| ports.missing_usual().is_empty());
        let exits = self.route.wished(Kind::Exit, self.choice, listed);
        let open = exits.weights().map(|(exit, _)| *exit).filter(is_open).map(|exit| exit.gateway.key);
        StakeShare::of(&exits, is_open).is_sufficient().then(|| open.collect())
    }
}

/// Only the suitable ones, unless there is none.
fn suitable(pool: Pool<&Listed>, is_suitable: impl Fn(&Listed) -> bool) -> Pool<&Listed> {
    let narrowed = pool.clone().without(|one| !is_suitable(one));
    if narrowed.weights().next().is_some() { narrowed } else { pool }
}
