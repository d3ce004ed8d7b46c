//! What the client has at each gateway: its key there, what it has paid, and what it is owed. All of it is on disk before a
//! ticket leaves, so that nothing is paid twice whoever is killed.

use std::collections::{BTreeMap, BTreeSet};

use nym_ecash::TicketType;
use nym_files::{read, write_private};
use nyxd_client::machine_time;
use serde::{Deserialize, Serialize};
use zeroize::{ZeroizeOnDrop, Zeroizing};

use crate::gateways::{Gateway, Standing};
use crate::meter::Meter;
use crate::roles::{Consent, Roles};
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
    #[serde(default, skip_serializing_if = "Roles::is_empty")]
    pub(crate) roles: Roles,
    /// Spent tickets are being looked for, which extends the timeout of `connect --wait`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_checking: bool,
    #[serde(default, skip_serializing_if = "Consent::is_empty")]
    pub(crate) consent: Consent,
}

/// A key at a gateway.
#[derive(Clone, Serialize, Deserialize)]
pub struct Session {
    /// The gateway's identity.
    pub gateway: String,
    /// Whether it is entry or exit.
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

    /// Lets every gateway have tickets again.
    ///
    /// # Errors
    /// A client runs in the folder, or the file cannot be used.
    pub fn pardon(home: &Home) -> Result<()> {
        let (_lock, mut all) = (home.lock()?, Self::load(home)?);
        for session in &mut all.sessions {
            (session.is_counted, session.has_served) = (false, true);
        }
        all.cheats.clear();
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

    pub(crate) fn standing(&self, kind: Kind, gateway: &Gateway, is_exported: bool, now: i64) -> Standing {
        let identity = gateway.identity();
        if let Some((_, how)) = self.cheats(now).find(|(who, _)| **who == identity) {
            return Standing::until_pardoned(how);
        }
        if self.find(kind, &identity, is_exported, now).is_some() {
            return Standing::Known;
        }
        let paid = self.living(kind, now).filter(|session| session.tickets > 0);
        let in_vain = paid.filter(|session| !session.has_served || self.cheats.contains_key(&session.gateway)).count();
        if gateway.vpn.demands_tickets && in_vain >= MOST_IN_VAIN {
            return Standing::until_pardoned(&format!(
                "is skipped, because {in_vain} other gateways took tickets without providing service today"
            ));
        }
        Standing::New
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

    /// Whether it has a current session in this place.
    pub(crate) fn has_used(&self, kind: Kind, identity: &str, now: i64) -> bool {
        self.living(kind, now).any(|session| session.gateway == identity)
    }

    /// The use of an exported key is not seen, so its gateway keeps the role while the key is current.
    pub(crate) fn has_role(&self, kind: Kind, identity: &str, now: i64) -> bool {
        self.roles.has(kind, identity, now)
            || self.find(kind, identity, true, now).is_some_and(|session| session.has_served)
    }

    /// The identities of the gateways that have the role of an exit now.
    pub(crate) fn exits(&self) -> BTreeSet<String> {
        let all = self.roles.identities(Kind::Exit).chain(self.sessions.iter().map(|session| &session.gateway));
        all.filter(|identity| self.has_role(Kind::Exit, identity, machine_time())).cloned().collect()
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
        for is_exported in [false, true] {
            let mut sessions = Sessions::default();
            sessions.put(&Session { has_served: true, ..Session::new(Kind::Exit, "exit".into(), is_exported, 0) });
            assert_eq!([86_399, 86_400].map(|now| sessions.has_role(Kind::Exit, "exit", now)), [is_exported, false]);
        }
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
