//! The exits that a client has left, and how many more it may draw (`docs/protocol/hops.md` §5).

use std::time::Duration;

use tokio::time::Instant;

use crate::mixnet::Recipient;

/// After so many silent exits in a day no other is drawn. An entry could otherwise drop answers until they come from its own exit.
const MAX_SILENT_EXITS: usize = 3;
const DAY: Duration = Duration::from_secs(24 * 3600);
/// How long an exit that has failed is not drawn for a port.
const PENALTY: Duration = Duration::from_secs(600);

/// The latest last.
#[derive(Debug, Default)]
pub(super) struct Failures(Vec<Failure>);

#[derive(Debug)]
struct Failure {
    exit: Recipient,
    at: Instant,
    /// Its first silence of the day.
    silent_at: Option<Instant>,
}

impl Failures {
    /// An entry can cause an exit's silence, but not its refusal.
    pub(super) fn note(&mut self, exit: Recipient, is_silent: bool, now: Instant) {
        let earlier = self.place(&exit).and_then(|place| self.0.remove(place).silence(now));
        self.0.push(Failure { exit, at: now, silent_at: earlier.or(is_silent.then_some(now)) });
    }

    /// The first of `exits` that has not failed and may be drawn, or else the one that has failed longest ago.
    pub(super) fn next(&self, exits: &[Recipient], now: Instant) -> Option<Recipient> {
        let may_draw = self.may_draw(exits, now);
        exits.iter().filter(|exit| may_draw || self.place(exit).is_some()).min_by_key(|exit| self.place(exit)).copied()
    }

    /// Exits that are not `listed` any more do not count.
    pub(super) fn may_draw(&self, listed: &[Recipient], now: Instant) -> bool {
        let silent = self.0.iter().filter(|failure| failure.silence(now).is_some() && listed.contains(&failure.exit));
        silent.count() < MAX_SILENT_EXITS
    }

    pub(super) fn has_just_failed(&self, exit: &Recipient, now: Instant) -> bool {
        self.place(exit).is_some_and(|place| now - self.0[place].at < PENALTY)
    }

    fn place(&self, exit: &Recipient) -> Option<usize> {
        self.0.iter().position(|failure| failure.exit == *exit)
    }
}

impl Failure {
    fn silence(&self, now: Instant) -> Option<Instant> {
        self.silent_at.filter(|at| now - *at < DAY)
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng as _;

    use super::*;
    use crate::mixnet::ClientKeys;

    #[test]
    fn silence_yields_three_exits_a_day_and_refusals_are_not_limited() {
        let rng = &mut rand_chacha::ChaCha20Rng::seed_from_u64(1);
        let exit = |_| {
            let keys = ClientKeys::generate_new(rng);
            let identity = *keys.identity_keypair().public_key();
            Recipient::new(identity, *keys.encryption_keypair().public_key(), identity)
        };
        let exits: Vec<Recipient> = (0..20).map(exit).collect();
        for (is_silent, hours, expected) in [(true, 23, 3), (true, 47, 6), (false, 1, 20)] {
            let (mut failures, start) = (Failures::default(), Instant::now());
            for minute in 0..hours * 60 {
                let now = start + Duration::from_secs(minute * 60);
                failures.note(failures.next(&exits, now).expect("there are exits"), is_silent, now);
            }
            assert_eq!(failures.0.len(), expected);
        }
    }
}
