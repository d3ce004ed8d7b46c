//! Choosing the gateways of an attempt, if possible without contacting anybody but the entry (`docs/protocol/topology.md` §7).

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use nym_program::Exit;
use nym_topology::{HopKind, HopStake, Ports};
use nyxd_client::machine_time;
use rand::rngs::OsRng;

use super::{Client, Wanted};
use crate::access::has_route;
use crate::gateways::{Choice, Directory, Gateway, Listed, Standing, Wish};
use crate::options::Route;
use crate::roles::{Consent, Restrictions, opposite};
use crate::{Error, Kind, Result, State, mixnet};

/// For so long a stored list serves WireGuard, whose keys do not rotate, if the entry gives no newer one.
const MAX_LIST_AGE: Duration = Duration::from_secs(48 * 3600);
const RENEWAL_INTERVAL: Duration = Duration::from_secs(10);

/// How gateways are ranked, besides what the user has chosen.
#[derive(Clone, Copy)]
struct Ranking<'a> {
    route: &'a Route,
    /// Gateways that have been paid get no preference.
    anew: bool,
    /// For the entry and for the exit: whether it may be a gateway that still has the other role.
    allows_conflict: [bool; 2],
    /// Whether the conflicts that the user has last accepted stay allowed.
    has_consent: bool,
}

impl Client {
    /// The entry and the exit.
    pub(crate) async fn select(
        &self,
        directory: &mut Directory,
        choice: &Choice,
        route: &Route,
        anew: bool,
    ) -> Result<[Listed; 2]> {
        self.align_relay(choice, route, None);
        let pair = match self.select_privately(directory, choice, route, anew).await {
            Some(pair) => pair,
            None => {
                let listed = directory.list(route.needs_features()).await?;
                self.align_relay(choice, route, None);
                self.choose(&listed, choice, self.ranking(&listed, choice, route, anew)).await
            }
        };
        self.record_consent(self.restrictions(choice, route), pair.as_ref().ok());
        let pair = pair?;
        self.admit(route.stakes(choice, &directory.last_list()), route.requires_floors)?;
        self.record_role(Kind::Entry, &pair[0].gateway);
        let lacks = |kind: Kind, wish: &Wish| {
            let is_barred = |one: &Listed| wish.is_met_by(&one.gateway) && self.is_barred(kind, &one.gateway, true);
            self.machine.borrow().avoided().contains_key(&pair[kind as usize].gateway.identity())
                && directory.last_list().iter().any(|one| one.serves(kind, route) && is_barred(one))
        };
        self.lacks_gateways.set(lacks(Kind::Entry, &choice.entry) || lacks(Kind::Exit, &choice.exit));
        self.align_relay(choice, route, Some(&pair));
        directory.use_entry(&pair[0], route);
        self.note(|machine, _| machine.chosen(pair[0].gateway.identity()));
        Ok(pair)
    }

    /// A gateway that has relayed a request has seen this machine's address, like an entry. So no exit may relay one.
    fn align_relay(&self, choice: &Choice, route: &Route, pair: Option<&[Listed; 2]>) {
        let (relay, mut sessions) = (self.account.wallet.route(), self.sessions.borrow_mut());
        for (identity, at) in relay.contacts() {
            sessions.roles.renew(Kind::Entry, identity, at, &mut OsRng);
        }
        let mut exits = sessions.exits();
        if let Wish::Id(exit) = &choice.exit {
            exits.insert(exit.clone());
        }
        if let Some([entry, exit]) = pair {
            exits.remove(&entry.gateway.identity());
            exits.insert(exit.gateway.identity());
        }
        relay.restrict(route.uses_bridge);
    }

    /// Takes note of the stake behind the hops that are about to be used, and logs the warnings that are new.
    pub(crate) fn admit(&self, stakes: Vec<HopStake>, requires_floors: bool) -> Result<()> {
        let warnings = |stakes: &[HopStake]| BTreeSet::from_iter(stakes.iter().filter_map(HopStake::warning));
        let (new, old) = (warnings(&stakes), warnings(&self.stakes.replace(stakes)));
        new.difference(&old).for_each(|warning| tracing::warn!("{warning}"));
        match new.first().filter(|_| requires_floors) {
            Some(warning) => Err(Error::because(
                Exit::Node,
                format_args!("{warning}: wait, or accept that with `nym-vpnc gateway set --require-stake-floors off`"),
            )),
            None => Ok(()),
        }
    }

    /// What the user must know about this gateway in this role. The exit also gets the warnings about the layers before it.
    pub(crate) fn warnings(&self, kind: Kind, gateway: &Gateway) -> BTreeSet<String> {
        let conflict = self.has_conflict(kind, &gateway.identity()).then_some(
            "this gateway has been both entry and exit within an hour, so it could link your IP address to your traffic",
        );
        let conflict = conflict.inspect(|warning| tracing::warn!(%kind, "{warning}")).map(str::to_owned);
        let stakes = self.stakes.borrow();
        let own = stakes.iter().filter(|stake| (stake.hop == HopKind::Entry) == (kind == Kind::Entry));
        let network = self.topology.borrow();
        let ports = network.as_ref().filter(|_| kind == Kind::Exit).and_then(|network| network.ports.of(&gateway.key));
        let restriction = ports.and_then(Ports::restriction).map(|restriction| format!("this exit is {restriction}"));
        own.filter_map(HopStake::warning).chain(conflict).chain(restriction).collect()
    }

    /// Call it before an entry is contacted, and before an exit sees traffic or a key that has carried some.
    pub(crate) fn record_role(&self, kind: Kind, gateway: &Gateway) {
        // A machine without a link tries one entry after another, and none of them sees that.
        let is_reachable = kind == Kind::Exit || gateway.addresses.iter().any(|address| has_route(*address));
        let (mut sessions, identity) = (self.sessions.borrow_mut(), gateway.identity());
        // The user has allowed one change of its role, and not the next.
        let consent = sessions.consent.gateways[opposite(kind) as usize].take_if(|allowed| *allowed == identity);
        if is_reachable && sessions.roles.renew(kind, identity, machine_time(), &mut OsRng) || consent.is_some() {
            drop(sessions);
            self.store_sessions();
        }
    }

    /// Keeps the roles of a tunnel's gateways on record, however it ends.
    pub(super) async fn renew_roles(&self, [entry, exit]: &[Listed; 2]) -> Infallible {
        loop {
            tokio::time::sleep(RENEWAL_INTERVAL).await;
            self.record_role(Kind::Entry, &entry.gateway);
            if matches!(self.machine.borrow().state(), State::Connected { .. }) {
                self.record_role(Kind::Exit, &exit.gateway);
            }
        }
    }

    /// One of these that may be an entry. Paid ones get no preference, so that a dead one is not chosen each time.
    pub(super) async fn any_entry(&self, listed: &[Listed], Wanted { choice, route, .. }: &Wanted) -> Option<Listed> {
        let standing =
            self.standing(Ranking { route, anew: true, allows_conflict: [false; 2], has_consent: true }).await.ok()?;
        route.entry(choice, listed, &standing).cloned()
    }

    /// `None` if the stored list will not do.
    async fn select_privately(
        &self,
        directory: &mut Directory,
        choice: &Choice,
        route: &Route,
        anew: bool,
    ) -> Option<Result<[Listed; 2]>> {
        let (stored, age) = directory.stored(route.needs_features())?;
        let ranking = self.ranking(&stored, choice, route, anew);
        // Nothing that an exit does may lead to a direct request, so an entry is chosen even if no exit is usable.
        let pair = self.choose(&stored, choice, ranking).await;
        let entry = match &pair {
            Ok(pair) => {
                // Once the entry is on record, the earlier settings may have no pair.
                self.record_consent(self.restrictions(choice, route), Some(pair));
                pair[0].clone()
            }
            Err(_) => match self.entry_without_exit(&stored, choice, ranking).await {
                Some(entry) => entry,
                // An exit can get its entry barred by flooding it. Only an entry that the list lacks needs a new list.
                None => return route.entry(choice, &stored, &|_, _| Standing::New).map(|_| pair),
            },
        };
        self.record_role(Kind::Entry, &entry.gateway);
        let Some(mut listed) = directory.list_through(&entry, route).await else {
            // An entry that has failed is chosen for want of others, and may have moved.
            let has_failed = self.machine.borrow().avoided().contains_key(&entry.gateway.identity());
            let uses_mixnet = route.mixnet.is_some() || self.settings.borrow().legacy;
            return (!uses_mixnet && age < MAX_LIST_AGE && !has_failed).then_some(pair);
        };
        let ranking = self.ranking(&listed, choice, route, anew);
        // The status has the new list's figures, so a draw from a list that was worse must not stand.
        let warns = |listed: &[Listed]| {
            route.stakes(choice, listed).iter().any(|stake| stake.hop == HopKind::Entry && stake.warning().is_some())
        };
        if warns(&stored) && !warns(&listed) {
            return Some(self.choose(&listed, choice, ranking).await);
        }
        let same_entry = Choice { entry: Wish::Id(entry.gateway.identity()), ..choice.clone() };
        let pair = self.choose(&listed, &same_entry, ranking).await;
        if pair.as_ref().is_ok_and(|[entry, _]| choice.entry.is_met_by(&entry.gateway)) {
            return Some(pair);
        }
        // It has seen this machine's address, so it must not become the exit.
        listed.retain(|other| other.gateway.key != entry.gateway.key);
        Some(self.choose(&listed, choice, ranking).await.map_err(|error| pair.err().unwrap_or(error)))
    }

    /// If possible, it is one that could not become the exit anyway. Of those that are barred as exits it is always the first, so
    /// that the others' records expire.
    async fn entry_without_exit(&self, listed: &[Listed], choice: &Choice, ranking: Ranking<'_>) -> Option<Listed> {
        let (standing, route) = (self.standing(ranking).await.ok()?, ranking.route);
        let is_wanted = |one: &Listed| one.serves(Kind::Exit, route) && choice.exit.is_met_by(&one.gateway);
        let (mut barred, others): (Vec<_>, Vec<_>) = listed.iter().cloned().partition(is_wanted);
        barred.retain(|one| self.is_barred(Kind::Exit, &one.gateway, ranking.has_consent));
        let mut groups = [&others[..]].into_iter().chain(barred.chunks(1)).chain([listed]);
        groups.find_map(|group| route.entry(choice, group, &standing)).cloned()
    }

    /// The last pair comes first, because connections may still be open at its exit, and then other gateways that have been paid.
    /// Neither holds if they are chosen `anew`.
    async fn choose(&self, listed: &[Listed], choice: &Choice, ranking: Ranking<'_>) -> Result<[Listed; 2]> {
        let (standing, route) = (self.standing(ranking).await?, ranking.route);
        let latest = [Kind::Entry, Kind::Exit].map(|kind| self.sessions.borrow().latest(kind, machine_time()));
        let if_latest = |kind: Kind, gateway: &Gateway| match standing(kind, gateway) {
            Standing::Known if latest[kind as usize] == Some(gateway.identity()) => Standing::Known,
            _ => Standing::Barred(String::new()),
        };
        let pair = route.pair(choice, listed, &if_latest).or_else(|_| route.pair(choice, listed, &standing))?;
        Ok(pair.map(Listed::clone))
    }

    /// A conflict is allowed for a gateway that the user has named, or if a change of settings has just left no other pair. Neither
    /// failures nor changes of the list count, because gateways can cause them.
    fn ranking<'a>(&self, listed: &[Listed], choice: &Choice, route: &'a Route, anew: bool) -> Ranking<'a> {
        let named = |choice: &Choice| [&choice.entry, &choice.exit].map(|wish| matches!(wish, Wish::Id(_)));
        let earlier = self.sessions.borrow().consent.settings.clone();
        let has_consent = self.restrictions(choice, route) == earlier;
        let strict = Ranking { route, anew, allows_conflict: named(choice), has_consent };
        let (old_choice, old_route) = earlier.settings(choice.allow_related);
        let old = Ranking { route: &old_route, anew, allows_conflict: named(&old_choice), has_consent: true };
        // If the earlier settings have no pair either, the change is not the cause.
        if has_consent || !self.has_pair(listed, &old_choice, old) {
            return strict;
        }
        let [entry, exit] = strict.allows_conflict;
        let new_conflicts =
            [[true, exit], [entry, true], [true, true]].map(|allows_conflict| Ranking { allows_conflict, ..strict });
        let mut rankings = [strict, Ranking { has_consent: true, ..strict }].into_iter().chain(new_conflicts);
        rankings.find(|ranking| self.has_pair(listed, choice, *ranking)).unwrap_or(strict)
    }

    /// Whether the roles alone leave a pair.
    fn has_pair(&self, listed: &[Listed], choice: &Choice, ranking: Ranking<'_>) -> bool {
        let standing = |kind: Kind, gateway: &Gateway| {
            let is_barred =
                !ranking.allows_conflict[kind as usize] && self.is_barred(kind, gateway, ranking.has_consent);
            if is_barred { Standing::Barred(String::new()) } else { Standing::New }
        };
        ranking.route.pair(choice, listed, &standing).is_ok()
    }

    fn restrictions(&self, choice: &Choice, route: &Route) -> Restrictions {
        let restrictions = Restrictions::new(choice, route);
        if self.exports { restrictions.with_tunnel_of(&self.sessions.borrow().consent.settings) } else { restrictions }
    }

    /// After the first selection with new settings, only the conflicts of its pair stay allowed.
    fn record_consent(&self, settings: Restrictions, pair: Option<&[Listed; 2]>) {
        if self.sessions.borrow().consent.settings != settings {
            let gateways = [Kind::Entry, Kind::Exit].map(|kind| {
                Some(pair?[kind as usize].gateway.identity()).filter(|identity| self.has_conflict(kind, identity))
            });
            self.sessions.borrow_mut().consent = Consent { settings, gateways };
            self.store_sessions();
        }
    }

    fn is_barred(&self, kind: Kind, gateway: &Gateway, has_consent: bool) -> bool {
        let identity = gateway.identity();
        self.has_conflict(kind, &identity)
            && !(has_consent && self.sessions.borrow().consent.gateways[kind as usize] == Some(identity))
    }

    fn has_conflict(&self, kind: Kind, identity: &str) -> bool {
        self.sessions.borrow().has_role(opposite(kind), identity, machine_time())
    }

    async fn standing(&self, ranking: Ranking<'_>) -> Result<impl Fn(Kind, &Gateway) -> Standing> {
        let Ranking { route, anew, allows_conflict, has_consent } = ranking;
        let visits = if route.mixnet.is_some() { Some(mixnet::visits(&self.account).await?) } else { None };
        Ok(move |kind, gateway: &Gateway| {
            let (sessions, identity, now) = (self.sessions.borrow(), gateway.identity(), machine_time());
            if let Some((_, how)) = sessions.cheats(now).find(|(who, _)| **who == identity) {
                return Standing::until_pardoned(how);
            }
            if !allows_conflict[kind as usize] && self.is_barred(kind, gateway, has_consent) {
                return Standing::Barred(format!(
                    "has recently been used as an {}, and could link your IP address to your traffic: wait, or accept the risk \
                     with `nym-vpnc gateway set --{kind}-id {identity}`",
                    opposite(kind)
                ));
            }
            let stored = match &visits {
                Some(visits) if kind == Kind::Entry && visits.join(&identity).exists() => Standing::Known,
                Some(_) => Standing::New,
                None => sessions.standing(kind, gateway, self.exports, now),
            };
            // Each further entry sees the address and is lost as an exit, so an exit's failure does not change the entry.
            let is_kept = kind == Kind::Entry && stored == Standing::New && self.machine.borrow().entry() == identity;
            let stored = if is_kept { Standing::Known } else { stored };
            let failed = self.machine.borrow().avoided().get(&identity).map(|(at, _)| Standing::Failed(*at));
            // A change of its role would make the balance there unusable.
            let has_other_key = stored == Standing::New && sessions.has_used(opposite(kind), &identity, now);
            let failed = failed.or(has_other_key.then_some(Standing::Failed(Duration::ZERO)));
            failed.into_iter().chain(anew.then_some(Standing::New)).fold(stored, Standing::max)
        })
    }
}
