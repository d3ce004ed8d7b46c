//! What programs written for the published SDK call of `nym-network-defaults` (`docs/protocol/clients-and-exit.md` 0.1, 2.9):
//! `nym-network` under the published names.

use nym_network::{KnownNetwork, Network};
use std::path::Path;

pub use nym_network::{
    ApiUrl, ChainDetails, DenomDetails, DenomDetails as DenomDetailsOwned, HD_PATH as COSMOS_DERIVATION_PATH,
    NymContracts, NymNetworkDetails, TICKETBOOK_VALIDITY_DAYS, TICKETS_PER_TICKETBOOK as TICKETBOOK_SIZE, TOTAL_SUPPLY,
    ValidatorDetails, variable as var_names,
};

/// Whether the environment of this process names a network.
pub fn env_configured() -> bool {
    std::env::var_os(var_names::CONFIGURED).is_some()
}

/// Puts a network into the environment, unless one is there: that of the env file, or without one the live network.
///
/// Nothing is filled in from another network. A file that cannot be used leaves the environment without a network, so that no
/// client connects. Standard error tells of that, of a file that is passed over, and of the live network.
///
/// Call it first in `main`, as [`Network::export_to_env`] explains.
#[allow(clippy::print_stderr, reason = "the published signature has no place for an error, and there may be no log")]
pub fn setup_env<P: AsRef<Path>>(env_file: Option<P>) {
    let network = match (env_file, env_configured()) {
        (None, true) => return,
        (Some(file), true) => {
            eprintln!("{} is not read: the environment names a network already (CONFIGURED)", file.as_ref().display());
            return;
        }
        (Some(file), false) => Network::read_env_file(file.as_ref()),
        (None, false) => {
            eprintln!("no env file is named: this program uses the live network");
            Ok(KnownNetwork::Mainnet.network())
        }
    };
    if let Err(error) = network.and_then(|network| network.export_to_env()) {
        eprintln!("no network is chosen: {error}");
    }
}
