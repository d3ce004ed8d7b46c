//! The time by which tickets are dated.

use std::time::Duration;

use nym_io::clock::SECONDS_PER_DAY;
use nym_net::Route;
use nym_network::Network;
use nyxd_client::{QueryClient, chain_time, machine_time};
use tokio::time::timeout;

const CHAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Where a wallet reads the time.
#[derive(Clone, Debug)]
pub enum Clock {
    /// This machine alone. A public chain is not asked: its node would learn who is about to pay, and could misdate the payment.
    Machine,
    /// The chain of a development network, which may have moved its date.
    Development(QueryClient),
    /// These Unix seconds, for tests.
    Fixed(i64),
}

impl Clock {
    pub(crate) fn of(network: &Network, route: &Route) -> Self {
        let chain = network.details.is_development().then(|| QueryClient::from_network_via(network, route));
        chain.and_then(Result::ok).map_or(Self::Machine, Self::Development)
    }

    /// In Unix seconds. It is the machine's time if the chain does not answer.
    pub async fn now(&self) -> i64 {
        match self {
            Self::Machine => machine_time(),
            Self::Development(chain) => match timeout(CHAIN_TIMEOUT, chain_time(chain)).await {
                Ok(Ok(time)) => choose(machine_time(), time),
                _ => machine_time(),
            },
            Self::Fixed(time) => *time,
        }
    }
}

/// The chain counts only on a later day. Our gateways check a payment's date, and upstream's also its time by their own clock.
fn choose(machine: i64, chain: i64) -> i64 {
    let day = |time: i64| time.div_euclid(SECONDS_PER_DAY.cast_signed());
    if day(chain) > day(machine) { chain } else { machine }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use nym_network::TrustAnchor;

    use super::*;

    #[test]
    fn a_chain_counts_only_on_a_later_day() {
        let noon = 1_798_459_200;
        for chain in [0, noon - 43_201, noon - 5, noon + 31, noon + 43_199] {
            assert_eq!(choose(noon, chain), noon, "{chain}");
        }
        for chain in [noon + 43_200, noon + 7 * 86_400] {
            assert_eq!(choose(noon, chain), chain);
        }
    }

    #[test]
    fn only_the_chain_of_a_development_network_is_asked() {
        let is_asked = |rpc: &str, api: &str| {
            let network = Network::local(rpc, api).unwrap();
            matches!(Clock::of(&network, &Route::direct()), Clock::Development(_))
        };
        let local = "http://127.0.0.1:26657";
        assert!(is_asked(local, "http://localhost:8000"));
        assert!(!is_asked("https://rpc.example.org", local));
        assert!(!is_asked(local, "https://api.example.org"));
        let mut anchored = local.parse().unwrap();
        TrustAnchor::new(1, [7; 32]).attach(&mut anchored);
        assert!(!is_asked(anchored.as_str(), local));
    }
}
