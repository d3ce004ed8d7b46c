//! Choosing the gateways of an attempt, if possible without contacting anybody but the entry (`docs/protocol/topology.md` §7).

use std::time::Duration;

use nyxd_client::machine_time;

use super::{Client, Wanted};
use crate::gateways::{Choice, Directory, Gateway, Listed, Standing, Wish};
use crate::options::Route;
use crate::{Kind, Result, mixnet};

/// For so long a stored list serves WireGuard, whose keys do not rotate, if the entry gives no newer one.
const MAX_LIST_AGE: Duration = Duration::from_secs(48 * 3600);

impl Client {
    /// The entry and the exit.
    pub(crate) async fn select(
        &self,
        directory: &mut Directory,
        choice: &Choice,
        route: &Route,
        anew: bool,
    ) -> Result<[Listed; 2]> {
        let pair = match self.select_privately(directory, choice, route, anew).await {
            Some(pair) => pair?,
            None => self.choose(&directory.list(route.needs_features()).await?, choice, route, anew).await?,
        };
        directory.use_entry(&pair[0], route);
        self.note(|machine, _| machine.chosen(pair[0].gateway.identity()));
        Ok(pair)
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
        // Nothing that an exit does may lead to a direct request, so an entry is chosen even if no exit is usable.
        let pair = self.choose(&stored, choice, route, anew).await;
        let entry = match &pair {
            Ok([entry, _]) => entry.clone(),
            Err(_) => match route.entry(choice, &stored, &self.standing(choice, route, anew).await.ok()?) {
                Some(entry) => entry.clone(),
                // An exit can get its entry barred by flooding it. Only an entry that the list lacks needs a new list.
                None => return route.entry(choice, &stored, &|_, _| Standing::New).map(|_| pair),
            },
        };
        let Some(mut listed) = directory.list_through(&entry, route).await else {
            // An entry that has failed is chosen for want of others, and may have moved.
            let has_failed = self.machine.borrow().avoided().contains_key(&entry.gateway.identity());
            let uses_mixnet = route.mixnet.is_some() || self.settings.borrow().legacy;
            return (!uses_mixnet && age < MAX_LIST_AGE && !has_failed).then_some(pair);
        };
        let same_entry = Choice { entry: Wish::Id(entry.gateway.identity()), ..choice.clone() };
        let pair = self.choose(&listed, &same_entry, route, anew).await;
        if pair.as_ref().is_ok_and(|[entry, _]| choice.entry.is_met_by(&entry.gateway)) {
            return Some(pair);
        }
        // It has seen this machine's address, so it must not become the exit.
        listed.retain(|other| other.gateway.key != entry.gateway.key);
        Some(self.choose(&listed, choice, route, anew).await.map_err(|error| pair.err().unwrap_or(error)))
    }

    /// One that could replace the entry of this pair, and if possible one that may be probed.
    pub(super) async fn other_entry(
        &self,
        directory: &Directory,
        wanted: &Wanted,
        pair: &[Listed; 2],
    ) -> Option<Listed> {
        let Wanted { choice, route, .. } = wanted;
        let mut listed = directory.last_list();
        listed.retain(|other| pair.iter().all(|used| used.gateway.key != other.gateway.key));
        // Among all alike, so that a second dead gateway does not prolong the wait.
        let standing = self.standing(choice, route, true).await.ok()?;
        let any = route.entry(choice, &listed, &standing).cloned();
        listed.retain(|other| self.sessions.borrow().may_probe(&other.gateway.identity(), machine_time()));
        route.entry(choice, &listed, &standing).cloned().or(any)
    }

    /// The last pair comes first, because connections may still be open at its exit, and then other gateways that have been paid.
    /// Neither holds if they are chosen `anew`.
    async fn choose(&self, listed: &[Listed], choice: &Choice, route: &Route, anew: bool) -> Result<[Listed; 2]> {
        let standing = self.standing(choice, route, anew).await?;
        let latest = [Kind::Entry, Kind::Exit].map(|kind| self.sessions.borrow().latest(kind, machine_time()));
        let if_latest = |kind: Kind, gateway: &Gateway| match standing(kind, gateway) {
            Standing::Known if latest[kind as usize] == Some(gateway.identity()) => Standing::Known,
            _ => Standing::Barred(String::new()),
        };
        let pair = route.pair(choice, listed, &if_latest).or_else(|_| route.pair(choice, listed, &standing))?;
        Ok(pair.map(Listed::clone))
    }

    async fn standing(
        &self,
        choice: &Choice,
        route: &Route,
        anew: bool,
    ) -> Result<impl Fn(Kind, &Gateway) -> Standing> {
        let visits = if route.mixnet.is_some() { Some(mixnet::visits(&self.account).await?) } else { None };
        Ok(move |kind, gateway: &Gateway| {
            let (sessions, now) = (self.sessions.borrow(), machine_time());
            if let Some((_, how)) = sessions.cheats(now).find(|(who, _)| **who == gateway.identity()) {
                return Standing::Barred(how.clone());
            }
            let is_free_exit = kind == Kind::Exit && !matches!(choice.exit, Wish::Id(_));
            if is_free_exit && sessions.was_probed(&gateway.identity(), now) {
                return Standing::Barred(
                    "has seen this machine's address within the last hour, and could link it to your traffic"
                        .to_owned(),
                );
            }
            let stored = match &visits {
                Some(visits) if kind == Kind::Entry && visits.join(gateway.identity()).exists() => Standing::Known,
                Some(_) => Standing::New,
                None => sessions.standing(kind, gateway, self.exports, now),
            };
            let failed = self.machine.borrow().avoided().get(&gateway.identity()).map(|(at, _)| Standing::Failed(*at));
            // A former entry has seen the address too. Barring it would leave a small network without a pair.
            let was_entry =
                is_free_exit && stored == Standing::New && sessions.has_used(Kind::Entry, &gateway.identity(), now);
            let failed = failed.or(was_entry.then_some(Standing::Failed(Duration::ZERO)));
            failed.into_iter().chain(anew.then_some(Standing::New)).fold(stored, Standing::max)
        })
    }
}
