//! Which signer executes a payout that has passed (`docs/protocol/governance.md` §2.1). All but the first would pay for a failure.

use std::time::Duration;

/// Rounds in a turn.
const TURN: u32 = 6;
/// Of those, the last ones are left for a transaction that is under way.
const IDLE: u32 = 2;

/// One signer's place in the order of turns.
#[derive(Clone, Copy, Debug)]
pub(super) struct Turns {
    /// The pause between two rounds.
    pub(super) round: Duration,
    pub(super) place: usize,
    pub(super) signers: usize,
}

/// Who has sent a payout's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sender {
    This,
    OtherSigner,
    Provider,
}

impl Turns {
    /// Whether this signer acts for all at a Unix time.
    pub(super) fn is_on_duty(self, now: Duration) -> bool {
        let round = now.as_nanos() / self.round.as_nanos().max(1);
        let turn = round / u128::from(TURN);
        turn % self.signers.max(1) as u128 == self.place as u128 && round % u128::from(TURN) < u128::from(TURN - IDLE)
    }

    /// Whether a payout that this signer has known as passed for so long has missed its first turn.
    pub(super) fn is_overdue(self, waited: Duration) -> bool {
        waited >= self.round * TURN
    }

    /// The first turn is the sender's. Whatever is left then goes by the clock, so that the end of a pause starts no race either.
    pub(super) fn executes(self, sender: Sender, waited: Duration, now: Duration) -> bool {
        match sender {
            Sender::This if waited < self.round * (TURN - IDLE) => true,
            Sender::This | Sender::OtherSigner if !self.is_overdue(waited) => false,
            _ => self.is_on_duty(now),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sender_executes_first_and_then_one_signer_at_a_time() {
        let executors = |has_sender: bool, waited: u64, now: u64| -> Vec<usize> {
            let executes = |place: &usize| {
                let sender = match (has_sender, place) {
                    (false, _) => Sender::Provider,
                    (true, 2) => Sender::This,
                    (true, _) => Sender::OtherSigner,
                };
                let turns = Turns { round: Duration::from_secs(10), place: *place, signers: 4 };
                turns.executes(sender, Duration::from_secs(waited), Duration::from_secs(now))
            };
            (0..4).filter(executes).collect()
        };
        for now in 0..480 {
            let on_duty = Vec::from_iter((now % 60 < 40).then_some(usize::try_from(now / 60 % 4).unwrap_or(0)));
            assert_eq!(executors(true, 39, now), [2]);
            assert!(executors(true, 40, now).is_empty());
            assert_eq!(executors(true, 60, now), on_duty);
            assert_eq!(executors(false, 0, now), on_duty);
        }
    }
}
