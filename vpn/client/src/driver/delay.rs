//! Random delays around a check with the signers (`docs/protocol/spent-tickets.md` §8).
//!
//! The check shows them this machine's address. They could link it to a query just before it, and to a payment just after it, or
//! to a registration at an exit of their own.

use std::cell::Cell;
use std::mem::take;
use std::ops::RangeInclusive;
use std::time::Duration;

use nym_ticketbooks::internals::check_count;
use nyxd_client::machine_time;
use rand::Rng as _;
use rand::rngs::OsRng;
use tokio::time::sleep;

use super::Client;
use crate::State;

/// Between a query or a failure and the check that it has made necessary.
const MAX_DELAY_BEFORE: Duration = Duration::from_secs(60);
/// Seconds between a check and the next query, registration or payment.
const DELAY_AFTER: RangeInclusive<i64> = 61..=120;
/// Seconds for the payment and the handshake that follow.
const RECOVERY_TIME: i64 = 30;

const NOTICE: &str = "the tickets need a check with the signers; waiting up to three minutes, so that they cannot link it to this tunnel";

/// The state of one run. The delay itself is stored with the sessions, so that a restart does not shorten it.
#[derive(Default)]
pub(super) struct Delays {
    /// Whether a tunnel has been up or queries were blocked, so that somebody else may have chosen the time of a check.
    pub(super) is_past_start: Cell<bool>,
    /// The delays that have ended.
    pub(super) count: Cell<u64>,
    /// The store's number of checks before a mixnet client was started for a registration.
    earlier_checks: Cell<Option<u64>>,
}

impl Client {
    /// Call it before the signers are contacted, and [`Self::finish_delay`] afterwards. Only at the start of a run has
    /// no server seen or chosen the time.
    pub(super) async fn begin_delay(&self, is_at_start: bool) {
        // After a purchase or a direct request for the node list, the user gets a warning instead.
        let is_linkable_anyway =
            !self.delays.is_past_start.get() && !self.is_delayed() && self.account.timing_warning().is_some();
        if is_linkable_anyway || self.account.is_development() {
            return;
        }
        tracing::warn!("{NOTICE}");
        self.sessions.borrow_mut().is_checking = true;
        self.store_sessions();
        self.show_delay(NOTICE);
        if !is_at_start {
            sleep(MAX_DELAY_BEFORE.mul_f64(rand::random())).await;
        }
    }

    /// Makes [`Self::finish_delay`] wait after any check that a mixnet client is about to make, even if it then fails to connect.
    pub(crate) fn watch_checks(&self) {
        self.delays.earlier_checks.set(Some(check_count(&self.account.store)));
        self.sessions.borrow_mut().is_entering_mixnet = true;
        self.store_sessions();
    }

    /// Starts the delay after a check, also after one that a failure or a restart has interrupted.
    pub(crate) fn end_check(&self) {
        let was_held = self.end_hold();
        let was_entering = take(&mut self.sessions.borrow_mut().is_entering_mixnet);
        let was_checking = take(&mut self.sessions.borrow_mut().is_checking);
        // After a restart the count is unknown, so a check is assumed.
        let has_mixnet_checked = was_entering
            && self.delays.earlier_checks.take().is_none_or(|earlier| check_count(&self.account.store) > earlier);
        if was_held || has_mixnet_checked {
            self.delays.is_past_start.set(true);
        }
        if was_checking || (was_held || has_mixnet_checked) && !self.account.is_development() {
            self.sessions.borrow_mut().delay_end = Some(machine_time() + OsRng.gen_range(DELAY_AFTER));
        }
        if was_held || was_entering || was_checking {
            self.store_sessions();
        }
    }

    /// Returns when the gateways may be contacted again, after a check or after a retry that has ended a hold.
    pub(crate) async fn finish_delay(&self) {
        self.sleep_after_check().await;
        // Retries continue during the delay.
        while self.is_hold_over() {
            self.sleep_after_check().await;
        }
    }

    async fn sleep_after_check(&self) {
        self.end_check();
        if let Some(seconds @ 1..) = self.remaining_delay() {
            let outcome = if self.account.has_failed_check() {
                "too few signers have responded"
            } else {
                "the signers may have seen this machine's address"
            };
            let notice = format!(
                "{outcome}; waiting up to {seconds} s, so that they cannot link the check of the tickets to this tunnel"
            );
            tracing::warn!("{notice}");
            self.show_delay(&notice);
            // The fraction of a second would otherwise be that of the check.
            sleep(Duration::from_secs(seconds.unsigned_abs()) + Duration::from_secs_f64(rand::random())).await;
            self.delays.count.update(|count| count + 1);
            self.status.send_modify(|status| status.state = self.machine.borrow().state().clone());
        }
    }

    /// Whether a gateway may be waiting for a delayed payment.
    pub(crate) fn is_delayed(&self) -> bool {
        self.sessions.borrow().is_checking || self.remaining_delay().is_some_and(|seconds| seconds > -RECOVERY_TIME)
    }

    /// A clock that was far ahead does not delay the client for that long.
    fn remaining_delay(&self) -> Option<i64> {
        let seconds = self.sessions.borrow().delay_end?.saturating_sub(machine_time());
        (seconds <= 2 * DELAY_AFTER.end()).then_some(seconds)
    }

    fn show_delay(&self, notice: &str) {
        self.status.send_if_modified(|status| {
            match status.state {
                State::Connecting { .. } | State::Waiting { .. } => {
                    status.state = State::Waiting { reason: notice.to_owned() }
                }
                State::Connected { .. } => {
                    // A hop that needs no payment replaces it at once.
                    for hop in status.entry.iter_mut().chain(&mut status.exit) {
                        hop.warning = Some(notice.to_owned());
                    }
                }
                _ => return false,
            }
            true
        });
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use mixnet_rig::vpn::Mint;
    use nym_ecash::TicketType;
    use nym_network::Network;
    use nym_ticketbooks::{Buyer, HttpApis};
    use nyxd_client::dkg::Dkg;
    use nyxd_client::ecash::Ecash;
    use nyxd_client::{AccountId, QueryClient};
    use tempfile::TempDir;
    use tokio::sync::watch;
    use tokio::time::{Instant, timeout};

    use super::*;
    use crate::gateways::{Directory, Gateway};
    use crate::names::Rules;
    use crate::sessions::Sessions;
    use crate::{Account, Home, Kind, Settings};

    /// Its network is not local, so it has delays, and has no contracts, so nothing is sent. No check has failed, so
    /// `begin_hold` leaves the state that follows a successful retry.
    async fn client() -> (Client, TempDir) {
        let folder = tempfile::tempdir().unwrap();
        (start_in(&folder).await, folder)
    }

    async fn start_in(folder: &TempDir) -> Client {
        let home = Home::open(&folder.path().join("vpn")).unwrap();
        let network = Network::local("https://chain.invalid/", "https://api.invalid/").unwrap();
        let directory = Directory::new(&home, &network.details).unwrap();
        let rules = watch::channel(Rules::new(&home, &home.options().unwrap()).unwrap()).1;
        let account = Account::open(home, network).await.unwrap();
        tokio::time::pause();
        Client::new(account, watch::channel(Settings::default()).1, rules, &directory, false).unwrap()
    }

    /// Whether the next run starts with a delay. Dropping a client stores nothing, like a kill.
    async fn is_delayed_after_kill(client: Client, folder: &TempDir) -> bool {
        drop(client);
        tokio::time::resume();
        start_in(folder).await.remaining_delay().is_some()
    }

    #[tokio::test]
    async fn a_client_that_was_killed_during_a_hold_waits() {
        let (client, folder) = client().await;
        client.begin_hold();
        assert!(is_delayed_after_kill(client, &folder).await);
    }

    #[tokio::test]
    async fn a_client_that_was_killed_while_its_mixnet_client_connected_waits() {
        let (client, folder) = client().await;
        client.watch_checks();
        assert!(is_delayed_after_kill(client, &folder).await);
    }

    #[tokio::test]
    async fn a_mixnet_client_that_connected_without_a_check_delays_no_later_run() {
        let (client, folder) = client().await;
        client.watch_checks();
        client.finish_delay().await;
        assert!(!is_delayed_after_kill(client, &folder).await);
    }

    #[tokio::test]
    async fn a_hold_that_ends_during_a_delay_gets_its_own_delay() {
        let (client, _folder) = client().await;
        client.sessions.borrow_mut().delay_end = Some(machine_time() + 50);
        let retry = async {
            sleep(Duration::from_secs(10)).await;
            client.begin_hold();
            Instant::now()
        };
        let ((), retried_at) = tokio::join!(client.finish_delay(), retry);
        assert!(retried_at.elapsed() >= Duration::from_secs(60), "{:?}", retried_at.elapsed());
    }

    #[tokio::test]
    async fn a_check_and_a_hold_that_have_both_ended_share_one_delay() {
        let (client, _folder) = client().await;
        client.begin_delay(true).await;
        client.begin_hold();
        client.finish_delay().await;
        assert_eq!(client.delays.count.get(), 1);
        assert_eq!(screen_after_delay(&client).await, Some(true));
    }

    #[tokio::test]
    async fn a_saved_result_is_not_used_right_after_a_hold() {
        let (client, _folder) = client().await;
        for _ in 0..2 {
            client.begin_hold();
            assert_eq!(screen_after_delay(&client).await, None);
        }
        assert_eq!(screen_after_delay(&client).await, Some(true));
    }

    #[tokio::test]
    async fn the_delay_after_a_hold_is_stored_when_the_client_stops() {
        let (client, _folder) = client().await;
        let before = machine_time();
        client.begin_hold();
        client.end_check();
        assert!(Sessions::load(&client.account.home).unwrap().delay_end > Some(before + 60));
    }

    #[tokio::test]
    async fn a_registration_waits_after_the_check_of_a_mixnet_client_that_was_cancelled() {
        let (client, _folder) = client().await;
        client.watch_checks();
        client.finish_delay().await;
        assert_eq!(client.delays.count.get(), 0);

        let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", silent.local_addr().unwrap());
        let chain = QueryClient::from_network(&Network::local(&url, &url).unwrap()).unwrap();
        let (contract, limit) = (AccountId::new("n", &[1; 32]).unwrap(), Duration::from_millis(1));
        let (ecash, dkg) = (Ecash::new(chain.clone(), contract.clone()), Dkg::new(chain, contract));
        let buyer = Buyer::new(client.account.store.clone(), ecash, dkg, HttpApis::new(limit).unwrap());
        let book = Mint::default().book(TicketType::V1MixnetEntry);
        client.watch_checks();
        assert!(timeout(limit, buyer.is_next_ticket_spent(&book, 1)).await.is_err());
        client.finish_delay().await;
        assert_eq!(client.delays.count.get(), 1);
    }

    /// The wall clock does not follow the paused one, so this removes the last delay's end.
    async fn screen_after_delay(client: &Client) -> Option<bool> {
        client.sessions.borrow_mut().delay_end = None;
        let gateway =
            Gateway { key: [1; 32], addresses: vec![], performance: 100, vpn: nym_node_requests::Vpn::default() };
        client.screen(Kind::Entry, &gateway).await.unwrap()
    }
}
