//! The addresses of names, from the exit's own resolver: no third party has to see a peer's questions.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use nym_netstack::Stack;
use nym_netstack::dns::Query;
use nym_netstack::packet::datagram;
use nym_wireguard::RESOLVER;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::Forwarded;
use crate::PublicKey;
use crate::plane::Plane;

/// Questions of one peer that are open, and of these the ones that occupy the resolver.
const MOST_OPEN: usize = 128;
const MOST_LOOKUPS: usize = 8;
const PATIENCE: Duration = Duration::from_secs(30);

pub(super) struct Names {
    open: JoinSet<()>,
    lookups: Arc<Semaphore>,
}

impl Names {
    pub(super) fn of(key: PublicKey, plane: &Plane) -> Self {
        let lookups = plane.lookups.lock().entry(key).or_insert_with(|| Arc::new(Semaphore::new(MOST_LOOKUPS))).clone();
        Self { open: JoinSet::new(), lookups }
    }

    pub(super) fn ask(&mut self, question: &[u8], asker: SocketAddr, plane: &Arc<Plane>, stack: &Stack) -> Forwarded {
        let query = Query::parse(question).ok_or("malformed_question")?;
        while self.open.try_join_next().is_some() {}
        if self.open.len() >= MOST_OPEN {
            return Err("too_many_questions");
        }
        let (plane, stack, lookups) = (plane.clone(), stack.clone(), self.lookups.clone());
        self.open.spawn(async move {
            let lookup = async {
                let Some(host) = query.host() else { return Vec::new() };
                plane.resolver.resolve_in_turn(host, lookups).await
            };
            let Ok(mut addresses) = timeout(PATIENCE, lookup).await else {
                return plane.counters.drop("resolver_silent");
            };
            addresses.retain(|address| plane.policy.as_ref().is_some_and(|policy| policy.may_reveal(*address)));
            if let Some(answer) = datagram(RESOLVER, asker, &query.answer(&addresses)) {
                stack.send_packet(answer).await;
            }
        });
        Ok(())
    }
}
