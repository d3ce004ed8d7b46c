//! The checks of a configuration, and for a folder of upstream's what `run` would do with it. They write nothing there.

use nym_node::{Import, NodeKeys};

use super::{Checks, Node};
use crate::commands::run::NO_TICKETS;

const REWARDS_AT_RISK: &str = "on upstream's live network a switch can cost nearly all rewards: this program has never \
     been measured there, so watch the node's score and be ready to go back";

pub(super) async fn check_settings(Node { settings, .. }: &Node, checks: &mut Checks) {
    settings.review.obstacles.iter().for_each(|obstacle| checks.bad("settings", obstacle));
    settings.review.warnings.iter().for_each(|warning| checks.doubtful("settings", warning));
    settings.host.mistakes().for_each(|mistake| checks.doubtful("settings", mistake));
}

pub(super) async fn check(Node { settings, network, .. }: &Node, checks: &mut Checks) {
    checks.doubtful("switch", REWARDS_AT_RISK);
    match network {
        Some(network) => checks.good("network", &network.details.network_name),
        None if !settings.modes.entry => checks.doubtful("network", "none is named, so the nym-apis are trusted"),
        None if settings.wireguard.enabled || settings.gateway_tasks.enforce_zk_nyms => {
            checks.bad("network", NO_TICKETS)
        }
        None => checks.doubtful("network", NO_TICKETS),
    }
    match NodeKeys::read(&settings.files) {
        Ok(keys) if settings.modes.entry => {
            let addresses = keys.exit_addresses();
            checks.good("switch", format!("the network requester stays {}", addresses.network_requester));
            checks.good("switch", format!("the IP packet router stays {}", addresses.ip_packet_router));
            checks.good("switch", format!("the authenticator stays {}", addresses.authenticator));
        }
        Ok(_) => checks.good("switch", "the identity, Noise and Sphinx keys stay"),
        Err(error) => checks.bad("switch", error),
    }
    if let Err(error) = settings.exits() {
        checks.bad("switch", error);
    }
    let Some(source) = settings.upstream_database().filter(|_| settings.modes.entry) else { return };
    match Import::preview(&source).await {
        Ok(found) => {
            checks.good(
                "switch",
                format!("{} has {found}; `run` imports what is new and only reads it", source.display()),
            );
        }
        Err(error) => checks.doubtful("switch", error),
    }
}
