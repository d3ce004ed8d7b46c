//! What the client has at each gateway: its key there, what it has paid, and what it is owed. All of it is on disk before a
//! ticket leaves, so that nothing is paid twice whoever is killed.

use std::collections::{BTreeMap, BTreeSet};

use nym_ecash::TicketType;
use nym_files::{read, write_private};
use nym_topology::{EntryList, ExitStanding};
use serde::{Deserialize, Serialize};
use zeroize::{ZeroizeOnDrop, Zeroizing};

use crate::gateways::Gateway;
use crate::meter::Meter;
use crate::{Error, Home, Kind, Result, ticket_type};

/// Seconds after which a key is not taken for a new tunnel: a gateway can link all that is done with it.
const KEY_LIFE: u64 = 24 * 3600;
const TICKETBOOK_LIFE: u64 = 7 * KEY_LIFE;
/// Seconds for which a cheat gets nothing.
const GRUDGE: u64 = TICKETBOOK_LIFE;
/// Gateways in one place that may take a ticket for nothing within a key's life. Then the fault may be elsewhere, as with a
/// firewall against UDP, and no further one is paid.
const MOST_IN_VAIN: usize = 3;

/// All sessions of a folder. Times are Unix seconds.
#[derive(Default, Serialize, Deserialize)]
pub struct Sessions {
    sessions: Vec<Session>,
    /// By identity: when, and what they did.
    cheats: BTreeMap<String, (i64, String)>,
    /// For entries and for exits, by identity: when the role ends. Only releases without the list of entries have added any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    roles: Option<[BTreeMap<String, i64>; 2]>,
    /// By entry and by exit: when the exit was drawn behind that entry.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    draws: BTreeMap<String, BTreeMap<String, i64>>,
    /// Spent tickets are being looked for, which extends the timeout of `connect --wait`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_checking: bool,
}

/// A key at a gateway.
#[derive(Clone, Serialize, Deserialize)]
pub struct Session {
    /// The gateway's identity.
    pub gateway: String,
    /// Whether it is entry or exit: that hop's own type, whatever tickets have paid for it.
    pub ticket_type: TicketType,
    /// Whether another WireGuard has the key.
    pub is_exported: bool,
    /// Tickets that it was shown, with the unanswered one.
    pub tickets: u64,
    /// A payment that it may have taken. Nobody else ever sees it, and the gateway no other before it has answered.
    pub unanswered: Option<Vec<u8>>,
    pub(crate) keys: Keys,
    pub(crate) meter: Meter,
    /// Whether the meter knows of all traffic, which it does not after a crash.
    pub(crate) is_counted: bool,
    pub(crate) has_served: bool,
    began: i64,
    /// Whether a balance below the saved count has been accepted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_excused: bool,
    /// Whether the last ticket came from a copy of the store that could not be checked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_unchecked: bool,
    /// False from loading until the first comparison with the gateway's balance.
    #[serde(skip)]
    pub(crate) is_audited: bool,
}

#[derive(Clone, Serialize, Deserialize, ZeroizeOnDrop)]
pub(crate) struct Keys {
    pub(crate) secret: [u8; 32],
    pub(crate) psk: [u8; 32],
}

impl Sessions {
    pub(crate) const FILE: &str = "sessions.json";

    /// As they were last stored.
    ///
    /// # Errors
    /// The file cannot be read or understood.
    pub fn load(home: &Home) -> Result<Self> {
        let file = home.path(Self::FILE);
        let Some(text) = read(&file)? else { return Ok(Self::default()) };
        let damaged =
            |_| Error::value(file.display(), "it is damaged; removing it loses the bandwidth left at gateways");
        serde_json::from_slice(&text).map_err(damaged)
    }

    /// Lets every gateway have tickets again, and every entry further exits.
    ///
    /// # Errors
    /// A client runs in the folder, or the file cannot be used.
    pub fn pardon(home: &Home) -> Result<()> {
        let (_lock, mut all) = (home.lock()?, Self::load(home)?);
        for session in &mut all.sessions {
            (session.is_counted, session.has_served) = (false, true);
        }
        all.cheats.clear();
        all.forget_draws();
        all.store(home)
    }

    /// All of them.
    pub fn list(&self) -> &[Session] {
        &self.sessions
    }

    /// Who has cheated, and how.
    pub fn cheats(&self, now: i64) -> impl Iterator<Item = (&String, &String)> {
        self.cheats.iter().filter(move |(_, (at, _))| now.abs_diff(*at) < GRUDGE).map(|(who, (_, how))| (who, how))
    }

    /// Why a gateway is not taken until the user pardons it.
    pub(crate) fn bar(&self, kind: Kind, identity: &str, needs_ticket: bool, now: i64) -> Option<String> {
        if let Some((_, how)) = self.cheats(now).find(|(who, _)| *who == identity) {
            return Some(how.clone());
        }
        let paid = self.living(kind, now).filter(|session| session.tickets > 0);
        let in_vain = paid.filter(|session| !session.has_served || self.cheats.contains_key(&session.gateway)).count();
        (needs_ticket && in_vain >= MOST_IN_VAIN).then(|| {
            format!("is skipped, because {in_vain} other gateways took tickets without providing service today")
        })
    }

    pub(crate) fn has_key(&self, kind: Kind, identity: &str, is_exported: bool, now: i64) -> bool {
        self.find(kind, identity, is_exported, now).is_some()
    }

    pub(crate) fn has_credit(&self, kind: Kind, identity: &str, is_exported: bool, now: i64) -> bool {
        self.find(kind, identity, is_exported, now).is_some_and(Session::has_credit)
    }

    /// The current session, or a new one, which takes over the unanswered payment of an expired one that has carried nothing. A
    /// top-up expires with its key, as the balance does: under a new key it would link the two.
    pub(crate) fn open(&self, kind: Kind, gateway: String, is_exported: bool, now: i64) -> Session {
        if let Some(known) = self.find(kind, &gateway, is_exported, now) {
            return known.clone();
        }
        let new = Session::new(kind, gateway, is_exported, now);
        let unanswered = self
            .sessions
            .iter()
            .filter(|old| old.is_same_hop(&new) && !old.has_served)
            .find_map(|old| old.unanswered.clone());
        Session { tickets: unanswered.is_some().into(), unanswered, ..new }
    }

    /// The gateway that has served last in this place.
    pub(crate) fn latest(&self, kind: Kind, now: i64) -> Option<String> {
        let served = self.living(kind, now).filter(|session| session.has_served && !session.is_exported);
        served.last().map(|session| session.gateway.clone())
    }

    fn find(&self, kind: Kind, gateway: &str, is_exported: bool, now: i64) -> Option<&Session> {
        self.living(kind, now).find(|session| session.gateway == gateway && session.is_exported == is_exported)
    }

    pub(crate) fn put(&mut self, new: &Session) {
        for old in self.sessions.iter_mut().filter(|old| old.is_same_hop(new)) {
            old.unanswered = None;
        }
        // By the age of a key that has served, not by the time: a clock that jumps for a while removes nothing.
        let life = |old: &Session| if old.unanswered.is_some() { TICKETBOOK_LIFE } else { KEY_LIFE };
        let is_over = |old: &Session| new.has_served && old.began.saturating_add_unsigned(life(old)) <= new.began;
        self.sessions.retain(|old| old.keys.secret != new.keys.secret && !is_over(old));
        self.sessions.push(new.clone());
    }

    pub(crate) fn accuse(&mut self, identity: String, reason: String, now: i64) {
        self.cheats.retain(|_, (at, _)| now.abs_diff(*at) < GRUDGE);
        self.cheats.insert(identity, (now, reason));
    }

    /// Whether a gateway that is wanted in this place has been in the other one within a day. The keys also tell of entries that
    /// are not on the user's `list`. At an exit, only a key that has carried traffic counts.
    pub(crate) fn has_other_role(&self, kind: Kind, gateway: &Gateway, list: &EntryList, now: i64) -> bool {
        let identity = gateway.identity();
        let end = self.roles.as_ref().and_then(|roles| roles[usize::from(kind == Kind::Entry)].get(&identity));
        match kind {
            _ if end.is_some_and(|end| now < *end && now.abs_diff(*end) < KEY_LIFE) => true,
            Kind::Entry => {
                list.was_exit(&gateway.key, now.cast_unsigned())
                    || self.living(Kind::Exit, now).any(|session| session.gateway == identity && session.has_served)
            }
            Kind::Exit => {
                list.standing(&gateway.key, now.cast_unsigned()) == ExitStanding::Entry
                    || self.living(Kind::Entry, now).any(|session| session.gateway == identity)
            }
        }
    }

    /// The exits that were drawn behind this entry within a day.
    pub(crate) fn draws(&self, entry: &str, now: i64) -> BTreeSet<String> {
        let exits = self.draws.get(entry).into_iter().flatten();
        exits.filter(|(_, at)| now.abs_diff(**at) < KEY_LIFE).map(|(exit, _)| exit.clone()).collect()
    }

    /// Returns whether the draw is new.
    pub(crate) fn note_draw(&mut self, entry: String, exit: String, now: i64) -> bool {
        if self.draws(&entry, now).contains(&exit) {
            return false;
        }
        self.draws.retain(|_, exits| {
            exits.retain(|_, at| now.abs_diff(*at) < KEY_LIFE);
            !exits.is_empty()
        });
        self.roles.take_if(|roles| roles.iter().flat_map(BTreeMap::values).all(|end| *end <= now));
        self.draws.entry(entry).or_default().insert(exit, now);
        true
    }

    pub(crate) fn forget_draws(&mut self) {
        self.draws.clear();
    }

    pub(crate) fn store(&self, home: &Home) -> Result<()> {
        let text = Zeroizing::new(serde_json::to_vec(self).expect("it is a plain structure"));
        Ok(write_private(&home.path(Self::FILE), &text)?)
    }

    fn living(&self, kind: Kind, now: i64) -> impl Iterator<Item = &Session> {
        self.sessions
            .iter()
            .filter(move |session| session.ticket_type == ticket_type(kind) && now.abs_diff(session.began) < KEY_LIFE)
    }
}

impl Session {
    /// Whether it can be used without a new ticket.
    pub(crate) fn has_credit(&self) -> bool {
        !self.meter.is_empty() || self.unanswered.is_some()
    }

    fn is_same_hop(&self, other: &Self) -> bool {
        (&self.gateway, self.ticket_type, self.is_exported) == (&other.gateway, other.ticket_type, other.is_exported)
    }

    pub(crate) fn new(kind: Kind, gateway: String, is_exported: bool, now: i64) -> Self {
        Self {
            gateway,
            ticket_type: ticket_type(kind),
            is_exported,
            tickets: 0,
            unanswered: None,
            keys: Keys { secret: rand::random(), psk: rand::random() },
            meter: Meter::default(),
            is_counted: true,
            has_served: false,
            began: now,
            is_excused: false,
            is_unchecked: false,
            is_audited: true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gateway_of_an_exported_key_keeps_its_role_for_a_day() {
        let gateway = Gateway { key: [1; 32], addresses: Vec::new(), performance: 100, vpn: Default::default() };
        let mut sessions = Sessions::default();
        sessions.put(&Session { has_served: true, ..Session::new(Kind::Exit, gateway.identity(), true, 0) });
        let was_exit = |now| sessions.has_other_role(Kind::Entry, &gateway, &EntryList::default(), now);
        assert_eq!([86_399, 86_400].map(was_exit), [true, false]);
    }

    #[test]
    fn the_roles_that_an_earlier_release_has_stored_hold_until_they_end() {
        let gateway = Gateway { key: [1; 32], addresses: Vec::new(), performance: 100, vpn: Default::default() };
        let stored =
            serde_json::json!({"sessions": [], "cheats": {}, "roles": [{gateway.identity(): 60}, {}], "consent": {}});
        let sessions: Sessions = serde_json::from_value(stored).expect("unknown keys are ignored");
        let conflicts = [(Kind::Exit, 59), (Kind::Exit, 60), (Kind::Entry, 59)]
            .map(|(kind, now)| sessions.has_other_role(kind, &gateway, &EntryList::default(), now));
        assert_eq!(conflicts, [true, false, false]);
    }

    #[test]
    fn only_the_payment_of_a_key_that_has_carried_nothing_moves_to_the_next_key() {
        for has_served in [false, true] {
            let mut sessions = Sessions::default();
            sessions.put(&Session {
                unanswered: Some(vec![1]),
                has_served,
                ..Session::new(Kind::Exit, "exit".into(), false, 0)
            });
            let is_repeated =
                |now: u64| sessions.open(Kind::Exit, "exit".into(), false, now.cast_signed()).unanswered.is_some();
            assert_eq!((is_repeated(KEY_LIFE - 1), is_repeated(KEY_LIFE)), (true, !has_served));
        }
    }
}
