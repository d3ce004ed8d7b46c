//! Which gateway carries the next connection to a server (`docs/protocol/relay.md` §1.1). These decisions do no I/O.

use std::collections::{BTreeMap, BTreeSet};

use nym_network::ListedGateway;

use super::known::FAILURE_LIFETIME;

/// Gateways that are tried for a server that does not answer. It must not make the client show its address to more.
const MAX_FOR_SERVER: usize = 2;
/// Seconds for which a request is not repeated through a gateway that has failed.
const RETRY_PAUSE: u64 = 15;

/// Why a request has got no answer.
#[derive(Clone, Debug, thiserror::Error)]
#[error("the gateway at {}:{} {reason}", gateway.host, gateway.port)]
pub(crate) struct Failure {
    pub(crate) gateway: ListedGateway,
    pub(crate) cause: Cause,
    /// It continues a sentence about the gateway, in which "it" is the server.
    pub(crate) reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// This address of the gateway takes no connection.
    Address,
    /// The gateway does not relay, whatever the server.
    Gateway,
    /// An open tunnel has stopped, as it also does when this machine goes offline.
    Hang,
    /// The gateway refuses this server, or the server is down, or the gateway pretends so.
    Server,
}

/// What a client knows of its ways to one server.
#[derive(Debug, Default)]
pub(crate) struct Paths {
    /// The gateway of the latest connection, answer or closed tunnel.
    pub(crate) gateway: Option<ListedGateway>,
    /// The latest failure since the last connection or answer.
    pub(crate) failure: Option<Failure>,
    /// The gateways that have failed for this server alone, with the Unix time.
    failed: BTreeMap<[u8; 32], i64>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Choice {
    pub(crate) gateway: ListedGateway,
    /// It has not failed a moment ago, so a request that has just failed is worth repeating.
    pub(crate) is_untried: bool,
    pub(crate) is_last: bool,
}

impl Paths {
    pub(crate) fn note_failure(&mut self, failure: Failure, now: i64) {
        self.failed.retain(|_, at| now.abs_diff(*at) < FAILURE_LIFETIME);
        if failure.cause == Cause::Server {
            self.failed.insert(failure.gateway.identity, now);
        }
        self.failure = Some(failure);
    }

    pub(crate) fn note_connection(&mut self, gateway: ListedGateway) {
        self.gateway = Some(gateway);
        self.failure = None;
    }

    pub(crate) fn note_answer(&mut self) {
        self.failure = None;
        if let Some(gateway) = &self.gateway {
            self.failed.remove(&gateway.identity);
        }
    }

    /// Among the first gateways of `order`, which has their own failures, the one whose latest failure is the oldest.
    pub(crate) fn choose(&self, order: &[(ListedGateway, Option<i64>)], now: i64) -> Option<Choice> {
        let failed =
            |identity: &[u8; 32]| self.failed.get(identity).copied().filter(|at| now.abs_diff(*at) < FAILURE_LIFETIME);
        let mut identities = BTreeSet::new();
        let (gateway, failed_at) = order
            .iter()
            .filter(|(gateway, _)| {
                identities.contains(&gateway.identity)
                    || identities.len() < MAX_FOR_SERVER && identities.insert(gateway.identity)
            })
            .map(|(gateway, failed_at)| (gateway, failed(&gateway.identity).max(*failed_at)))
            .min_by_key(|(_, failed_at)| *failed_at)?;
        Some(Choice {
            gateway: gateway.clone(),
            is_untried: failed_at.is_none_or(|at| now.abs_diff(at) >= RETRY_PAUSE),
            is_last: order.iter().all(|(other, failed_at)| other == gateway || failed_at.is_some()),
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    fn gateway(number: u8, port: u16) -> ListedGateway {
        ListedGateway::new([number; 32], url::Host::Domain("gateway.example".to_owned()), port, false)
    }

    /// The gateways that a server meets which fails at every request, with some seconds between the requests.
    fn contacted(pause: usize) -> Vec<u8> {
        let entry = [gateway(0, 1), gateway(0, 2)];
        let order: Vec<_> = entry.into_iter().chain((1..9).map(|n| gateway(n, 1))).map(|one| (one, None)).collect();
        let (mut paths, mut contacted) = (Paths::default(), BTreeSet::new());
        for now in (0..5000).step_by(pause) {
            let gateway = paths.choose(&order, now).unwrap().gateway;
            contacted.insert(gateway.identity[0]);
            paths.note_failure(Failure { gateway, cause: Cause::Server, reason: String::new() }, now);
        }
        contacted.into_iter().collect()
    }

    #[test]
    fn a_server_cannot_lead_the_client_through_the_list() {
        for pause in [1, 20, 400] {
            assert_eq!(contacted(pause), [0, 1]);
        }
        assert_eq!(contacted(700), [0]);
    }

    #[test]
    fn a_request_is_repeated_until_every_choice_has_just_failed() {
        let (mut paths, order) = (Paths::default(), [(gateway(0, 1), None), (gateway(1, 1), Some(0))]);
        paths.note_failure(Failure { gateway: gateway(0, 1), cause: Cause::Server, reason: String::new() }, 5);
        let choice = |now| paths.choose(&order, now).map(|choice| (choice.gateway.identity[0], choice.is_untried));
        assert_eq!([choice(5), choice(100), choice(700)], [Some((1, false)), Some((1, true)), Some((0, true))]);
        assert_eq!(paths.choose(&[], 0), None);
    }
}
