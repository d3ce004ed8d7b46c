//! Tells a network that blocks queries about tickets from a flood of one entry (`docs/protocol/spent-tickets.md` §8).

/// Failed payments in a row after which the client may stop relying on queries.
const MAX_UNANSWERED: usize = 3;
/// Seconds for which an entry's response shows that this machine's network does not block the port for clients.
const RESPONSE_LIFETIME: u64 = 3600;

/// The payments that have failed in a row for lack of an answer. Times are in Unix seconds.
///
/// The plain port and the TLS port share one record. Otherwise a flood that makes the client change to a bridge would look like
/// a port that has never responded.
#[derive(Default)]
pub(super) struct Failures {
    count: usize,
    /// Those of them at another entry than the one before. Each may cost an exit ticket.
    changes: usize,
    last_entry: Option<[u8; 32]>,
    /// Whether the last was a mixnet client's. That uses the plain port even if the hops use a bridge.
    is_of_mixnet: bool,
    /// When any entry last responded on its port for clients.
    last_response: Option<i64>,
}

impl Failures {
    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub(super) fn has_response(&self) -> bool {
        self.last_response.is_some()
    }

    pub(super) fn add(&mut self, entry: [u8; 32], is_of_mixnet: bool, now: i64) {
        // Nothing is sent there between payments, so the port counts as open until the first failure.
        if self.count == 0 {
            self.last_response = self.last_response.and(Some(now));
        }
        self.count += 1;
        self.changes += usize::from(self.last_entry.replace(entry) != Some(entry));
        self.is_of_mixnet = is_of_mixnet;
    }

    /// An entry has responded to a probe. That says nothing about a mixnet client's failure if the client `uses_other_port`.
    pub(super) fn note_response(&mut self, uses_other_port: bool, now: i64) {
        if !(uses_other_port && self.is_of_mixnet) {
            self.last_response = Some(now);
        }
    }

    /// A query was answered. If it was a mixnet client's and `precedes_hops`, it does not end the failures of the hops' queries.
    pub(super) fn note_answer(&mut self, precedes_hops: bool, now: i64) {
        if !precedes_hops || self.is_of_mixnet {
            *self = Self { last_response: Some(now), ..Self::default() };
        }
    }

    /// Whether the cause seems to be this machine's network. A flood of one entry must not lead to a direct request.
    pub(super) fn are_local(&self, now: i64) -> bool {
        let has_response = self.last_response.is_some_and(|at| now.abs_diff(at) < RESPONSE_LIFETIME);
        self.changes >= MAX_UNANSWERED || self.count >= MAX_UNANSWERED && !has_response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_entry_that_has_responded_causes_no_direct_request_for_an_hour() {
        let mut failures = Failures::default();
        failures.note_response(false, -86_400);
        (0..100).for_each(|now| failures.add([1; 32], false, now));
        failures.add([2; 32], false, 100);
        assert!(!failures.are_local(3599) && failures.are_local(3600));
        failures.add([1; 32], false, 100);
        assert!(failures.are_local(100));
    }

    #[test]
    fn responses_over_tls_do_not_postpone_the_fallback_of_a_legacy_registration() {
        for is_of_mixnet in [false, true] {
            let mut failures = Failures::default();
            for now in [0, 1800, 3600] {
                failures.note_response(true, now);
                failures.add([1; 32], is_of_mixnet, now);
            }
            assert_eq!(failures.are_local(3600), is_of_mixnet);
        }
    }

    #[test]
    fn the_answer_for_a_legacy_registration_ends_only_the_mixnet_clients_failures() {
        for is_of_mixnet in [false, true] {
            let mut failures = Failures::default();
            failures.add([1; 32], is_of_mixnet, 0);
            failures.note_answer(true, 1);
            assert_eq!(failures.is_empty(), is_of_mixnet);
            failures.note_answer(false, 2);
            assert!(failures.is_empty());
        }
    }
}
