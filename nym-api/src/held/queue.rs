//! Which transactions a signer holds, and when each is due.
//!
//! Accounts cost almost nothing, and relayed requests share their addresses, so room is rationed by coins. The fuller the queue,
//! the more an account must hold to get a place, up to the price of a ticketbook. A transaction that got one keeps it for as long
//! as those coins stay and its sequence is unused.

use std::time::{Duration, Instant};

use rand::Rng;
use rand::seq::SliceRandom as _;

/// Bytes of one place. A deposit needs less.
const PLACE_BYTES: usize = 1024;
/// Transactions of one account. Nothing in them tells which was signed last, so a new one must not replace another: it could be a
/// replay. The first that succeeds ends the others, since they have one sequence.
const MAX_PER_ACCOUNT: usize = 4;
/// Accounts that are read again for each offer. Coins that have moved on then keep about a quarter of the used places at most.
const SAMPLE: usize = 4;
const MAX_ATTEMPTS: u32 = 20;
const RETRY_PAUSE: Duration = Duration::from_secs(15);

/// A transaction that would succeed now.
#[derive(Debug)]
pub(super) struct Offer<T> {
    pub(super) account: String,
    pub(super) sequence: u64,
    /// In bytes.
    pub(super) length: usize,
    pub(super) due: Instant,
    pub(super) transaction: T,
}

#[derive(Debug)]
struct Entry<T> {
    offer: Offer<T>,
    places: usize,
    /// What the account had to hold for them.
    min_balance: u128,
    attempts: u32,
}

#[derive(Debug)]
pub(super) struct Queue<T> {
    /// In places.
    capacity: usize,
    entries: Vec<Entry<T>>,
}

impl<T: Clone + PartialEq> Queue<T> {
    pub(super) fn new(capacity: usize) -> Self {
        Self { capacity, entries: Vec::new() }
    }

    /// Whether the transaction is held from now on. `price` is that of a ticketbook.
    pub(super) fn admit(&mut self, offer: Offer<T>, balance: u128, price: u128, rng: &mut impl Rng) -> bool {
        self.entries.retain(|held| held.offer.account != offer.account || held.offer.sequence >= offer.sequence);
        if let Some(held) = self.entries.iter_mut().find(|held| held.offer.transaction == offer.transaction) {
            // Whoever has a copy can broadcast it at once anyway, but must not be able to postpone it.
            held.offer.due = held.offer.due.min(offer.due);
            return true;
        }
        let places = offer.length.div_ceil(PLACE_BYTES);
        let min_balance = price.saturating_mul((places * self.load(rng)) as u128) / self.capacity as u128;
        let has_room = balance >= min_balance
            && self.used() + places <= self.capacity
            && self.entries.iter().filter(|held| held.offer.account == offer.account).count() < MAX_PER_ACCOUNT;
        if has_room {
            self.entries.push(Entry { offer, places, min_balance, attempts: 0 });
        }
        has_room
    }

    /// Transactions whose accounts are to be read and passed to [`Self::update`] before an offer is judged.
    pub(super) fn sample(&self, rng: &mut impl Rng) -> Vec<T> {
        let count = if self.load(rng) > 0 { SAMPLE } else { 0 };
        let drawn = (0..count).filter_map(|_| self.entries.choose_weighted(rng, |held| held.places).ok());
        drawn.map(|held| held.offer.transaction.clone()).collect()
    }

    /// Drops what the account's present state no longer supports.
    pub(super) fn update(&mut self, account: &str, sequence: u64, balance: u128) {
        let is_supported = |held: &Entry<T>| held.offer.sequence >= sequence && held.min_balance <= balance;
        self.entries.retain(|held| held.offer.account != account || is_supported(held));
    }

    /// A transaction to broadcast. Unless it is [removed](Self::remove), it is due again after a pause, a limited number of times.
    ///
    /// # Errors
    /// If none is due, the time until the next one, if any is held.
    pub(super) fn take_due(&mut self, now: Instant) -> Result<T, Option<Duration>> {
        let next = self.entries.iter_mut().min_by_key(|held| held.offer.due).ok_or(None)?;
        if next.offer.due > now {
            return Err(Some(next.offer.due - now));
        }
        next.offer.due = now + RETRY_PAUSE;
        next.attempts += 1;
        let transaction = next.offer.transaction.clone();
        self.entries.retain(|held| held.attempts < MAX_ATTEMPTS);
        Ok(transaction)
    }

    pub(super) fn remove(&mut self, transaction: &T) {
        self.entries.retain(|held| held.offer.transaction != *transaction);
    }

    fn used(&self) -> usize {
        self.entries.iter().map(|held| held.places).sum()
    }

    /// The used places beyond the free ones. Their number is random, so that refusals do not show when one transaction arrives.
    fn load(&self, rng: &mut impl Rng) -> usize {
        self.used().saturating_sub(rng.gen_range(self.capacity / 64..self.capacity / 32))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use rand::SeedableRng as _;
    use rand_chacha::ChaCha8Rng;

    use super::*;

    const CAPACITY: usize = 1024;
    const PRICE: u128 = 75_000_000;
    const HOUR: u64 = 3600;

    /// An account, and a number that tells its transactions apart.
    type Transaction = (u32, u32);

    /// A queue, driven as the service does it.
    struct Signer {
        queue: Queue<Transaction>,
        /// Each account's sequence and balance.
        chain: BTreeMap<u32, (u64, u128)>,
        start: Instant,
        rng: ChaCha8Rng,
    }

    impl Signer {
        fn new() -> Self {
            let rng = ChaCha8Rng::seed_from_u64(1);
            Self { queue: Queue::new(CAPACITY), chain: BTreeMap::new(), start: nym_io::clock::now(), rng }
        }

        fn hold(&mut self, transaction: Transaction, places: usize, seconds: u64) -> bool {
            for (account, _) in self.queue.sample(&mut self.rng) {
                let (sequence, balance) = self.chain[&account];
                self.queue.update(&account.to_string(), sequence, balance);
            }
            let (sequence, balance) = *self.chain.entry(transaction.0).or_insert((0, PRICE));
            let due = self.start + Duration::from_secs(seconds);
            let account = transaction.0.to_string();
            let offer = Offer { account, sequence, length: places * PLACE_BYTES, due, transaction };
            self.queue.admit(offer, balance, PRICE, &mut self.rng)
        }

        /// Every broadcast with its second. Those that succeed are removed.
        fn broadcasts(&mut self, succeeds: bool) -> Vec<(u64, Transaction)> {
            let mut now = self.start;
            let mut broadcasts = Vec::new();
            loop {
                match self.queue.take_due(now) {
                    Ok(transaction) => {
                        broadcasts.push(((now - self.start).as_secs(), transaction));
                        if succeeds {
                            self.queue.remove(&transaction);
                        }
                    }
                    Err(Some(wait)) => now += wait,
                    Err(None) => return broadcasts,
                }
            }
        }
    }

    #[test]
    fn each_transaction_is_due_at_its_own_time_and_is_retried_for_five_minutes() {
        let mut signer = Signer::new();
        assert!(signer.hold((1, 0), 1, 70) && signer.hold((2, 0), 1, 7));
        assert_eq!(signer.broadcasts(true), [(7, (2, 0)), (70, (1, 0))]);
        assert!(signer.hold((1, 0), 1, 7));
        assert_eq!(signer.broadcasts(false), Vec::from_iter((7..307).step_by(15).map(|second| (second, (1, 0)))));
    }

    #[test]
    fn replays_neither_displace_nor_postpone_a_transaction() {
        let mut signer = Signer::new();
        assert!(signer.hold((1, 9), 1, HOUR) && signer.hold((1, 9), 1, 60) && signer.hold((1, 9), 1, HOUR));
        let older = [0, 1, 2, 3].map(|number| signer.hold((1, number), 1, HOUR));
        assert_eq!(older, [true, true, true, false]);
        assert_eq!(signer.broadcasts(true)[0], (60, (1, 9)));
    }

    #[test]
    fn the_owner_can_bring_a_purchase_forward_and_its_next_sequence_replaces_all() {
        let mut signer = Signer::new();
        assert!(signer.hold((1, 0), 1, HOUR) && signer.hold((1, 1), 1, 60));
        assert_eq!(signer.broadcasts(true)[0], (60, (1, 1)));
        assert!((0..4).all(|number| signer.hold((1, number), 1, 60)));
        signer.chain.insert(1, (1, PRICE));
        assert!(signer.hold((1, 4), 1, HOUR));
        assert_eq!(signer.broadcasts(true), [(HOUR, (1, 4))]);
    }

    #[test]
    fn honest_buyers_get_through_and_stay_during_a_flood() {
        // The balance of each flooding account, its places, and the account's state after its offer.
        let floods = [
            (PRICE / 1000, 1, (0, PRICE / 1000)),
            (PRICE, 1, (1, 0)),
            (40 * PRICE, 40, (1, 0)),
            // A grant lets another account take the coins, which leaves the sequence unused.
            (PRICE, 1, (0, 0)),
        ];
        for (balance, places, afterwards) in floods {
            let mut signer = Signer::new();
            for account in 0..5000 {
                let is_honest = account % 100 == 99;
                if is_honest {
                    assert!(signer.hold((account, 1), 1, 60), "buyer {account} beside balances of {balance}");
                } else {
                    signer.chain.insert(account, (0, balance));
                    signer.hold((account, 0), places, 24 * HOUR);
                    signer.chain.insert(account, afterwards);
                }
            }
            // A top-up from a wallet that is almost empty.
            signer.chain.insert(5000, (0, PRICE / 4));
            assert!(signer.hold((5000, 1), 1, 60), "a top-up beside balances of {balance}");
            assert_eq!(signer.broadcasts(true).iter().filter(|(second, _)| *second == 60).count(), 51);
        }
    }

    #[test]
    fn a_full_queue_displaces_nothing_and_makes_room_once_the_coins_have_moved() {
        let mut signer = Signer::new();
        assert_eq!((0..1100).filter(|account| signer.hold((*account, 0), 1, HOUR)).count(), CAPACITY);
        signer.chain.insert(2000, (0, 1000 * PRICE));
        assert!(!signer.hold((2000, 0), 1, 60));
        signer.chain.values_mut().for_each(|(sequence, _)| *sequence += 1);
        assert!(signer.hold((2001, 0), 1, 60));
    }
}
