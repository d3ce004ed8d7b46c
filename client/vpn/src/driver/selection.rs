//! Choosing the gateways of an attempt, if possible without contacting anybody but the entry (`docs/protocol/topology.md` §7).

use std::collections::BTreeSet;

use nym_program::Exit;
use nym_ticketbooks::COMMON_TYPE;
use nym_topology::{ExitStanding, HopKind, HopStake, Ports};
use nyxd_client::machine_time;

use super::Client;
use crate::gateways::{Choice, Directory, Gateway, Listed, MAX_LIST_AGE, Selection};
use crate::options::Route;
use crate::{Error, Kind, Result, mixnet, ticket_type};

impl Client {
    /// The entry and the exit. If they are chosen `anew`, those that have been paid or drawn get no preference.
    pub(crate) async fn select(
        &self,
        directory: &mut Directory,
        choice: &Choice,
        route: &Route,
        anew: bool,
    ) -> Result<[Listed; 2]> {
        self.account.wallet.route().restrict(route.uses_bridge);
        self.advice.take();
        self.needs_common_type.set(false);
        self.needs_ticket.iter().for_each(|hop| hop.set(false));
        if anew {
            self.sessions.borrow_mut().forget_draws();
        }
        let listed = match self.list_privately(directory, choice, route, anew).await {
            Some(listed) => listed,
            None => directory.list(route.needs_features()).await?,
        };
        let listed = Box::pin(self.consider_tickets(directory, choice, route, anew, listed)).await?;
        let pair = self.with_selection(choice, route, anew, |selection| {
            selection.pair(&listed).inspect(|pair| self.advice.set(selection.advice(*pair, &listed)))
        });
        let pair = pair?.map(Listed::clone);
        self.admit(route.stakes(choice, &listed), route.requires_floors)?;
        self.note_named(&pair[0].gateway);
        directory.use_entry(&pair[0], route);
        self.note(|machine, _| machine.chosen(pair[0].gateway.identity()));
        Ok(pair)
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
        let (list, now) = self.entries.read();
        let has_conflict = self.sessions.borrow().has_other_role(kind, gateway, &list, machine_time())
            || kind == Kind::Exit && list.standing(&gateway.key, now) == ExitStanding::Contacted;
        let conflict = has_conflict.then_some(
            "this gateway has been both entry and exit within a day, so it could link your IP address to your traffic",
        );
        let conflict = conflict.inspect(|warning| tracing::warn!(%kind, "{warning}")).map(str::to_owned);
        let stakes = self.stakes.borrow();
        let own = stakes.iter().filter(|stake| (stake.hop == HopKind::Entry) == (kind == Kind::Entry));
        let network = self.topology.borrow();
        let ports = network.as_ref().filter(|_| kind == Kind::Exit).and_then(|network| network.ports.of(&gateway.key));
        let restriction = ports.and_then(Ports::restriction).map(|restriction| format!("this exit is {restriction}"));
        own.filter_map(HopStake::warning).chain(conflict).chain(restriction).collect()
    }

    /// Lets `choose` decide by this client's records.
    pub(super) fn with_selection<T>(
        &self,
        choice: &Choice,
        route: &Route,
        anew: bool,
        choose: impl FnOnce(&Selection<'_>) -> T,
    ) -> T {
        self.follow_list();
        let sessions = self.sessions.borrow();
        let failed = self.machine.borrow().avoided().iter().map(|(who, (at, _))| (who.clone(), *at)).collect();
        let visited = mixnet::visited(&self.account.home);
        let untried = Selection::new(choice, route, &self.entries, &sessions);
        let needs_common_type = self.needs_common_type.get();
        choose(&Selection { failed, visited, exports: self.exports, anew, needs_common_type, ..untried })
    }

    /// Makes the selection prefer entries that take the common type, if no other can pay. The features are fetched only if the
    /// first entry is not known to take it, so that an old list never makes the client leave that entry.
    async fn consider_tickets(
        &self,
        directory: &mut Directory,
        choice: &Choice,
        route: &Route,
        anew: bool,
        listed: Vec<Listed>,
    ) -> Result<Vec<Listed>> {
        let auto_buy = self.settings.borrow().auto_buy;
        if route.mixnet.is_some() || !auto_buy && self.account.left(COMMON_TYPE).await? == 0 {
            return Ok(listed);
        }
        let first = self.with_selection(choice, route, anew, |selection| selection.entries(&listed))?[0].clone();
        let has_entry_tickets = self.account.left(ticket_type(Kind::Entry)).await? > 0;
        self.needs_common_type.set(!has_entry_tickets);
        // The entry's own tickets may run out while the tunnel stands.
        if first.accepts_common_type() || has_entry_tickets && directory.has_recent_features() {
            return Ok(listed);
        }
        self.note_named(&first.gateway);
        Ok(directory.list_with_features(&first, route).await)
    }

    /// The node list from the entry that the stored list leads to. `None` if the stored list will not do.
    async fn list_privately(
        &self,
        directory: &mut Directory,
        choice: &Choice,
        route: &Route,
        anew: bool,
    ) -> Option<Vec<Listed>> {
        let (stored, age) = directory.stored_for_entry(choice, route)?;
        // Nothing that an exit does may lead to a request to anybody else, so an entry is chosen even if no exit is usable.
        let Ok(entry) =
            self.with_selection(choice, route, anew, |selection| selection.entries(&stored).map(|all| all[0]))
        else {
            // An exit can get its entry barred by flooding it. Only an entry that the list lacks needs a new list.
            let is_listed = route.wished(Kind::Entry, choice, &stored).weights().next().is_some();
            return is_listed.then_some(stored);
        };
        self.note_named(&entry.gateway);
        if let Some(listed) = directory.list_through(entry, route).await {
            self.note_contact(&entry.gateway);
            return Some(listed);
        }
        // An entry that has failed is chosen for want of others, and may have moved.
        let has_failed = self.machine.borrow().avoided().contains_key(&entry.gateway.identity());
        let uses_mixnet = route.mixnet.is_some() || self.settings.borrow().legacy;
        (!uses_mixnet && age < MAX_LIST_AGE && !has_failed).then_some(stored)
    }
}
