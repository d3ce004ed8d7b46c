//! Which requests compete for the same resources (`docs/protocol/nym-api.md` §0.7). Whoever asks for one thing keeps nobody from
//! another.

use nym_admission::{MAX_TUNNELS_PER_SERVER, Peer, Places};

use super::answer::Answers;
use crate::workers::{Caller, Workers};

/// Requests of most kinds that are handled at the same time. An address gets half of them: what a gateway relays at most, and as
/// many again for its own.
const REQUESTS: usize = 4 * MAX_TUNNELS_PER_SERVER;
/// Requests for signatures on ticketbooks, and as many to hold a transaction. Each has a question to the chain.
const SIGNING: usize = 256;
/// Requests for the history and for dashboards, which are computed each time.
const REPORTS: usize = 128;
/// Requests about issued ticketbooks. They all fit into the queue of one worker.
const AUDIT: usize = 64;
/// Bodies beyond the usual length that are read at the same time. The others are bounded by the number of connections.
const LONG_BODIES: usize = 32;
/// Bytes of long answers that are being sent.
const LONG_ANSWERS: usize = 64 << 20;
/// The same of lists that other signers need after a change of keys: strangers who read slowly take no room from them.
const LONG_LISTS: usize = 32 << 20;

/// All that a request can run out of. Clones share it.
#[derive(Clone)]
pub(super) struct Lane {
    pub(super) requests: Places,
    pub(super) long_bodies: Places,
    pub(super) answers: Answers,
    pub(super) caller: Caller,
}

impl Lane {
    fn new(requests: usize, workers: Workers, has_priority: bool) -> Self {
        Self {
            requests: Places::new(requests),
            long_bodies: Places::new(LONG_BODIES),
            answers: Answers::new(LONG_ANSWERS),
            caller: Caller { workers, has_priority, has_token: false },
        }
    }
}

/// The audit and the callers with priority share nothing with the other lanes: upstream's rewarder bans a signer for one refusal,
/// and its credential proxy asks only once.
pub(super) struct Lanes {
    direct: RouteLanes,
    /// Anybody can send requests through every gateway, so these share nothing with the gateways' own.
    relayed: RouteLanes,
    audit: Lane,
    priority: Lane,
    priority_peers: Vec<Peer>,
}

/// A lane for each kind of route.
struct RouteLanes {
    tickets: Lane,
    signing: Lane,
    holding: Lane,
    reports: Lane,
    lists: Lane,
    questions: Lane,
}

impl Lanes {
    pub(super) fn new(workers: Workers, priority_peers: Vec<Peer>) -> Self {
        Self {
            priority: Lane::new(REQUESTS, workers.separate(), true),
            relayed: RouteLanes::new(workers.separate()),
            direct: RouteLanes::new(workers),
            audit: Lane::new(AUDIT, Workers::new(1), false),
            priority_peers,
        }
    }

    pub(super) fn of(&self, route: &str, peer: Peer, is_relayed: bool) -> &Lane {
        if self.priority_peers.contains(&peer) {
            &self.priority
        } else if route.starts_with("/v1/ecash/issued-ticketbooks-") {
            &self.audit
        } else if is_relayed {
            self.relayed.of(route)
        } else {
            self.direct.of(route)
        }
    }
}

impl RouteLanes {
    fn new(workers: Workers) -> Self {
        let questions = Lane::new(REQUESTS, workers, false);
        let with_own = |requests| Lane { requests: Places::new(requests), ..questions.clone() };
        Self {
            tickets: with_own(REQUESTS),
            signing: with_own(SIGNING),
            holding: with_own(SIGNING),
            reports: with_own(REPORTS),
            lists: Lane { answers: Answers::new(LONG_LISTS), ..questions.clone() },
            questions,
        }
    }

    fn of(&self, route: &str) -> &Lane {
        let about_tickets = ["-ecash-ticket", "-ecash-tickets", "/payee-statement"];
        if about_tickets.iter().any(|end| route.ends_with(end)) || route.contains("/payouts/") {
            &self.tickets
        } else if route.ends_with("/blind-sign") {
            &self.signing
        } else if route.ends_with("/hold-transaction") {
            &self.holding
        } else if ["/v1/history/", "/v1/governance/", "/v1/nym-nodes/table"]
            .iter()
            .any(|start| route.starts_with(start))
            || super::node_status::PREFIXES.iter().any(|prefix| route.starts_with(prefix))
        {
            &self.reports
        } else if route.contains("/memory/") {
            &self.lists
        } else {
            &self.questions
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use std::any::Any;

    use axum::response::IntoResponse;
    use axum::routing::post;
    use axum::{Router, middleware};
    use nym_admission::Taken;

    use super::*;
    use crate::http::decoded::Decoded;
    use crate::http::limits::{Limits, bound};
    use crate::http::{Access, MAX_BODY, listen, serve};
    use crate::metrics::Metrics;
    use crate::shutdown::Shutdown;

    const CHALLENGE: &str = "/v1/ecash/issued-ticketbooks-challenge-commitment";
    const BLIND_SIGN: &str = "/v1/ecash/blind-sign";
    const HOLD: &str = "/v1/ecash/hold-transaction";
    const REDEEM: &str = "/v1/ecash/batch-redeem-ecash-tickets";
    const STRANGER: [u8; 4] = [203, 0, 113, 1];
    const NAMED: [u8; 4] = [198, 51, 100, 7];

    fn lanes() -> Lanes {
        Lanes::new(Workers::new(1), vec![Peer::at(NAMED.into())])
    }

    /// Takes what is left of a lane's places, as a flood from many addresses does.
    async fn flood(lane: &Lane) -> Vec<Box<dyn Any>> {
        let mut held: Vec<Box<dyn Any>> = Vec::new();
        for places in [&lane.requests, &lane.long_bodies] {
            held.push(Box::new(std::iter::from_fn(|| places.take(Peer::Proxy, 1)).collect::<Vec<_>>()));
        }
        while let Ok(answer) = lane.answers.bound(vec![0_u8; 8 << 20].into_response(), Peer::Proxy).await {
            held.push(Box::new(answer));
        }
        held
    }

    /// The same for all of these lanes and their worker.
    async fn flood_all(lanes: &RouteLanes) -> Vec<Box<dyn Any>> {
        let mut held: Vec<Box<dyn Any>> = vec![Box::new(lanes.questions.caller.workers.acquire().await.unwrap())];
        for lane in [&lanes.tickets, &lanes.signing, &lanes.holding, &lanes.reports, &lanes.lists, &lanes.questions] {
            held.extend(flood(lane).await);
        }
        held
    }

    /// Serves an echo behind these lanes. Returns a function that posts to a route with a header, and gives the status.
    fn start(lanes: Lanes) -> impl AsyncFn(&str, [&str; 2]) -> u16 {
        let echo = post(async |Decoded(text): Decoded<String>| text);
        let limits = middleware::from_fn_with_state(Limits::new(lanes, Metrics::new()), bound);
        let router = Router::new().route(CHALLENGE, echo.clone()).route(BLIND_SIGN, echo.clone());
        let router = router.route(REDEEM, echo).layer(limits);
        let listener = listen(([127, 0, 0, 1], 0).into()).unwrap();
        let address = listener.local_addr().unwrap();
        let proxies = nym_admission::localhost().into();
        let access = Access { proxies, priority: Vec::new(), metrics: Metrics::new(), shutdown: Shutdown::new() };
        tokio::spawn(serve(listener, router, access));

        let client =
            nym_api_requests::client::http_client(std::time::Duration::from_secs(60), &nym_net::Route::direct())
                .unwrap();
        async move |route: &str, [name, value]: [&str; 2]| {
            // The routes with lists need room for a long body and for a long answer.
            let text = "x".repeat(if route == BLIND_SIGN { 1 } else { 2 * MAX_BODY });
            let request = client.post(format!("http://{address}{route}")).json(&text);
            request.header(name, value).send().await.unwrap().status().as_u16()
        }
    }

    #[tokio::test]
    async fn the_audit_passes_during_a_flood_of_other_routes_and_a_named_caller_during_any() {
        let lanes = lanes();
        let audit = lanes.audit.clone();
        let mut held = flood_all(&lanes.direct).await;
        let ask = start(lanes);
        let [stranger, named] = ["203.0.113.1", "198.51.100.7"].map(|address| ["x-forwarded-for", address]);
        assert_eq!(ask(BLIND_SIGN, stranger).await, 503);
        assert_eq!(ask(CHALLENGE, stranger).await, 200);
        held.extend(flood(&audit).await);
        held.push(Box::new(audit.caller.workers.acquire().await.unwrap()));
        assert_eq!([ask(CHALLENGE, named).await, ask(BLIND_SIGN, named).await], [200; 2]);
    }

    #[tokio::test]
    async fn a_gateway_is_served_while_relayed_requests_use_up_all_that_they_can() {
        let lanes = lanes();
        let _held = flood_all(&lanes.relayed).await;
        let ask = start(lanes);
        assert_eq!(ask(REDEEM, ["nym-relayed", "1"]).await, 503);
        assert_eq!(ask(REDEEM, ["x-forwarded-for", "203.0.113.1"]).await, 200);
    }

    #[test]
    fn one_address_can_buy_120_ticketbooks_at_once() {
        let (lanes, buyer) = (lanes(), Peer::at(STRANGER.into()));
        let taken: Vec<_> =
            (0..120).filter_map(|_| lanes.of(BLIND_SIGN, buyer, false).requests.take(buyer, 1)).collect();
        assert_eq!(taken.len(), 120);
    }

    #[test]
    fn a_flood_of_transactions_through_one_gateway_stops_neither_collections_nor_other_gateways() {
        let (lanes, gateway) = (lanes(), Peer::at(STRANGER.into()));
        let take = |route, peer| lanes.of(route, peer, true).requests.take(peer, 1);
        let flood: Vec<_> = std::iter::from_fn(|| take(HOLD, gateway)).collect();
        assert!(flood.len() >= MAX_TUNNELS_PER_SERVER, "the gateway's own limit comes first");
        assert!(take(BLIND_SIGN, gateway).is_some());
        assert!(take(HOLD, Peer::at([203, 0, 113, 2].into())).is_some());
    }

    #[tokio::test]
    async fn strangers_who_read_slowly_take_no_room_from_what_signers_ask_one_another() {
        let (lanes, signer) = (lanes(), Peer::at([198, 51, 100, 1].into()));
        let _held = flood(&lanes.direct.questions).await;
        let list = vec![7_u8; 600 << 10].into_response();
        assert!(lanes.of("/v1/ecash/memory/deposits", signer, false).answers.bound(list, signer).await.is_ok());
    }

    /// A gateway has 16 tickets under way at each signer, and a few other requests.
    const OWN_REQUESTS: usize = 32;

    #[test]
    fn a_flood_that_is_not_marked_as_relayed_leaves_a_gateway_room_for_its_own_requests() {
        let own = [
            "verify-ecash-ticket",
            "batch-redeem-ecash-tickets",
            "payee-statement",
            "payouts/verdicts",
            "spent-tickets",
        ];
        let (lanes, gateway) = (lanes(), Peer::at(STRANGER.into()));
        let take = |route: &str, count: usize| -> Vec<Taken> {
            let lane = lanes.of(&format!("/v1/ecash/{route}"), gateway, false);
            (0..count).filter_map(|_| lane.requests.take(gateway, 1)).collect()
        };
        for flooded in own.into_iter().chain(["blind-sign", "hold-transaction"]) {
            let _relayed = take(flooded, MAX_TUNNELS_PER_SERVER);
            for route in own {
                assert_eq!(take(route, OWN_REQUESTS).len(), OWN_REQUESTS, "{route} during a flood of {flooded}");
            }
        }
    }

    #[test]
    fn the_shipped_nginx_files_queue_all_requests_of_a_gateway() {
        for file in ["nym-api", "rpc", "credential-proxy"] {
            let path = format!("{}/../deploy/nginx/{file}.conf", env!("CARGO_MANIFEST_DIR"));
            let (text, mut count) = (std::fs::read_to_string(path).unwrap(), 0);
            for line in text.lines() {
                let number = |word: &str| word.rsplit('=').next().unwrap().parse::<usize>().ok();
                let room = match line.trim_end_matches(';').split_whitespace().collect::<Vec<_>>()[..] {
                    // A refused WebSocket only makes a program poll.
                    [_, zone, ..] if zone.ends_with("websockets") || zone.ends_with("upgrades") => continue,
                    ["limit_conn", _, connections] => number(connections),
                    ["limit_req", _, burst, delay] => number(burst).zip(number(delay)).map(|(all, free)| all - free),
                    _ => continue,
                };
                assert!(room >= Some(MAX_TUNNELS_PER_SERVER + OWN_REQUESTS), "{file}: {line}");
                count += 1;
            }
            assert!(count >= 2, "{file}");
        }
    }
}
