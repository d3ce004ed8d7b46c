//! Who has registered, what they may send, and what has arrived for them.

mod agents;
mod mailbox;

use std::collections::HashMap;

pub use mailbox::{Attachment, MessageId};
pub(super) use mailbox::{MOST_BYTES_IN_ALL, RETENTION};
use mailbox::{Mailbox, Totals};
pub(crate) use nym_io::clock::SECONDS_PER_DAY;
use nym_packets::{Identity, SessionKey};
use parking_lot::Mutex;

use super::store::Record;

/// Clients at a time.
pub(super) const MOST_CLIENTS: usize = 1 << 18;
/// What a claim gives, in bytes (3.9).
pub(super) const FREE_BANDWIDTH: i64 = 64 << 30;
/// Days after the present one on which bandwidth that was paid for can be used (6.2).
const PAID_DAYS: u64 = 6;
/// Bytes that a client may have sent since its bandwidth was last stored: a crash gives them back to it.
const MOST_UNSTORED: i64 = 8_000_000;
/// Clients that have not authenticated for so long are forgotten.
pub(super) const ABSENCE: u64 = 30 * SECONDS_PER_DAY;
const SHORT_ABSENCE: u64 = 3 * SECONDS_PER_DAY;

/// All clients of a gateway.
#[derive(Debug, Default)]
pub struct Clients(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    clients: HashMap<[u8; 32], Client>,
    totals: Totals,
}

#[derive(Debug)]
struct Client {
    key: SessionKey,
    /// The time in the last authentication, in seconds since the start of 1970. No older one is accepted.
    authenticated: u64,
    bandwidth: Bandwidth,
    /// Bytes that it has sent since its bandwidth was last stored.
    unstored: i64,
    mailbox: Mailbox,
    came_as_agent: bool,
}

/// Bytes that a client may send until the end of a day, which is counted from the start of 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Bandwidth {
    available: i64,
    last_day: u64,
}

/// What a packet has left of its client's bandwidth.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Charged {
    pub(crate) available: i64,
    /// So much was sent that it is to be stored.
    pub(crate) is_to_store: bool,
}

impl Clients {
    /// The clients that a gateway had before it was restarted.
    pub(crate) fn restore(stored: Vec<([u8; 32], Record)>) -> Self {
        let clients = stored.into_iter().map(|(client, Record { key, authenticated, bandwidth })| {
            (client, Client { authenticated, bandwidth, ..Client::new(SessionKey::from_bytes(key)) })
        });
        Self(Mutex::new(State { clients: clients.collect(), totals: Totals::default() }))
    }

    /// What is to be stored of a client, nothing if it is forgotten or an agent.
    pub(crate) fn record(&self, client: [u8; 32]) -> Option<Record> {
        let clients = &self.0.lock().clients;
        clients.get(&client).filter(|client| !client.is_agent()).map(
            |Client { key, authenticated, bandwidth, .. }| Record {
                key: *key.as_bytes(),
                authenticated: *authenticated,
                bandwidth: *bandwidth,
            },
        )
    }

    /// Remembers a client's key. An earlier one is replaced; messages and bandwidth stay. False if there is no room.
    pub fn register(&self, client: Identity, key: SessionKey, now: u64) -> bool {
        // Older than any authentication that is still accepted, so that it is in nobody's way.
        let authenticated = now.saturating_sub(SECONDS_PER_DAY);
        let clients = &mut self.0.lock().clients;
        let has_room = clients.len() < MOST_CLIENTS;
        match clients.get_mut(&client.to_bytes()) {
            Some(client) => client.key = key,
            None if !has_room => return false,
            None => drop(clients.insert(client.to_bytes(), Client { authenticated, ..Client::new(key) })),
        }
        true
    }

    /// The key that a client has registered.
    pub(crate) fn key(&self, client: Identity) -> Option<SessionKey> {
        self.with(client, |client| client.key.clone())
    }

    /// Takes note of an authentication; false if it is not newer than the last.
    pub(crate) fn authenticate(&self, client: Identity, time: u64) -> bool {
        let is_newer = self.with(client, |client| {
            let is_newer = time > client.authenticated;
            client.authenticated = client.authenticated.max(time);
            is_newer
        });
        is_newer.unwrap_or(false)
    }

    /// Forgets clients that were away for long, at `now` in seconds since the start of 1970, and returns them.
    pub(crate) fn forget_absent(&self, now: u64) -> Vec<[u8; 32]> {
        let state = &mut *self.0.lock();
        // Most clients never come back. In a crowd those go early that have no bandwidth to lose.
        let is_crowded = state.clients.len() > MOST_CLIENTS / 2;
        let is_absent = |client: &mut Client| {
            let absence = if is_crowded && client.bandwidth.at(now).available == 0 { SHORT_ABSENCE } else { ABSENCE };
            !client.mailbox.is_attached() && client.authenticated.saturating_add(absence) < now
        };
        let absent = state.clients.extract_if(|_, client| is_absent(client));
        let forgotten = absent.map(|(identity, client)| {
            client.mailbox.discard(identity, &mut state.totals);
            identity
        });
        forgotten.collect()
    }

    /// Bytes that a client may send, at `now` in seconds since the start of 1970.
    pub(crate) fn bandwidth(&self, client: Identity, now: u64) -> i64 {
        self.with(client, |client| client.bandwidth.at(now).available).unwrap_or(0)
    }

    /// Fills a client's bandwidth up for the rest of the day, and returns what it has then.
    pub(crate) fn claim(&self, client: Identity, now: u64) -> i64 {
        self.with(client, |client| {
            let Bandwidth { available, last_day } = client.bandwidth.at(now);
            let (available, last_day) = (available.max(FREE_BANDWIDTH), last_day.max(now / SECONDS_PER_DAY));
            client.bandwidth = Bandwidth { available, last_day };
        });
        self.bandwidth(client, now)
    }

    /// Adds what a client has paid for, which it has for a week.
    pub(crate) fn grant(&self, client: Identity, bytes: i64, now: u64) {
        self.with(client, |client| {
            let available = client.bandwidth.at(now).available.saturating_add(bytes);
            client.bandwidth = Bandwidth { available, last_day: now / SECONDS_PER_DAY + PAID_DAYS };
        });
    }

    /// Takes bandwidth back, also what the client does not have any more.
    pub(crate) fn take_back(&self, client: [u8; 32], bytes: i64) {
        if let Some(client) = self.0.lock().clients.get_mut(&client) {
            client.bandwidth.available = client.bandwidth.available.saturating_sub(bytes);
        }
    }

    /// Takes a packet's bytes off a client's bandwidth and returns what is left.
    ///
    /// # Errors
    /// What it has, if that is too little.
    pub(crate) fn charge(&self, client: Identity, bytes: i64, now: u64) -> Result<Charged, i64> {
        let charged = self.with(client, |client| {
            let mut bandwidth = client.bandwidth.at(now);
            if bandwidth.available < bytes {
                return Err(bandwidth.available);
            }
            bandwidth.available -= bytes;
            client.bandwidth = bandwidth;
            client.unstored += bytes;
            let is_to_store = client.unstored > MOST_UNSTORED;
            if is_to_store {
                client.unstored = 0;
            }
            Ok(Charged { available: bandwidth.available, is_to_store })
        });
        charged.unwrap_or(Err(0))
    }

    /// Deletes all that is known of a client. Returns whether it was registered.
    pub(crate) fn forget(&self, client: Identity) -> bool {
        let mut state = self.0.lock();
        let Some(forgotten) = state.clients.remove(&client.to_bytes()) else { return false };
        forgotten.mailbox.discard(client.to_bytes(), &mut state.totals);
        true
    }

    fn with<T>(&self, client: Identity, action: impl FnOnce(&mut Client) -> T) -> Option<T> {
        self.0.lock().clients.get_mut(&client.to_bytes()).map(action)
    }
}

impl Client {
    fn new(key: SessionKey) -> Self {
        Self {
            key,
            authenticated: 0,
            bandwidth: Bandwidth::default(),
            unstored: 0,
            mailbox: Mailbox::default(),
            came_as_agent: false,
        }
    }
}

impl Bandwidth {
    fn at(self, now: u64) -> Self {
        if now / SECONDS_PER_DAY <= self.last_day { self } else { Self::default() }
    }
}

impl From<(i64, u64)> for Bandwidth {
    fn from((available, last_day): (i64, u64)) -> Self {
        Self { available, last_day }
    }
}

impl From<Bandwidth> for (i64, u64) {
    fn from(Bandwidth { available, last_day }: Bandwidth) -> Self {
        (available, last_day)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use ed25519_dalek::SigningKey;

    use super::*;

    pub(super) fn client(seed: u8) -> Identity {
        Identity::from_bytes(SigningKey::from_bytes(&[seed; 32]).verifying_key().to_bytes()).unwrap()
    }

    pub(super) fn registered(seed: u8) -> (Clients, Identity) {
        let clients = Clients::default();
        assert!(clients.register(client(seed), SessionKey::from_bytes([seed; 32]), 0));
        (clients, client(seed))
    }

    #[test]
    fn free_bandwidth_is_for_a_day() {
        let (clients, alice) = registered(1);
        assert_eq!(clients.charge(alice, 1, 10), Err(0));
        assert_eq!(clients.claim(alice, 10), FREE_BANDWIDTH);
        assert_eq!(clients.claim(alice, 11), FREE_BANDWIDTH);
        let charged = Charged { available: FREE_BANDWIDTH - 2413, is_to_store: false };
        assert_eq!(clients.charge(alice, 2413, SECONDS_PER_DAY - 1), Ok(charged));
        assert_eq!(clients.charge(alice, FREE_BANDWIDTH, 12), Err(FREE_BANDWIDTH - 2413));
        assert_eq!(clients.charge(alice, 1, SECONDS_PER_DAY), Err(0));
    }

    #[test]
    fn paid_bandwidth_is_for_a_week_and_can_be_taken_back() {
        let (clients, alice) = registered(1);
        clients.grant(alice, 100, 0);
        clients.grant(alice, 100, SECONDS_PER_DAY);
        assert_eq!([7, 8].map(|day| clients.bandwidth(alice, day * SECONDS_PER_DAY)), [200, 0]);
        clients.take_back(alice.to_bytes(), 1000);
        clients.grant(alice, 300, SECONDS_PER_DAY);
        assert_eq!(clients.charge(alice, 1, SECONDS_PER_DAY), Err(-500));
    }

    #[test]
    fn what_was_sent_is_stored_now_and_then() {
        let (clients, alice) = registered(1);
        clients.claim(alice, 0);
        let stored = |_| clients.charge(alice, MOST_UNSTORED / 2, 0).unwrap().is_to_store;
        assert_eq!([0; 6].map(stored), [false, false, true, false, false, true]);
        let restored = Clients::restore(vec![(alice.to_bytes(), clients.record(alice.to_bytes()).unwrap())]);
        assert_eq!(restored.bandwidth(alice, 0), FREE_BANDWIDTH - 3 * MOST_UNSTORED);
    }

    #[test]
    fn authentications_are_in_order() {
        let (clients, alice) = registered(1);
        assert_eq!([5, 5, 4, 6].map(|time| clients.authenticate(alice, time)), [true, false, false, true]);
        assert!(!clients.authenticate(client(2), 7));
    }
}
