//! What programs written for the published SDK call of `nym-network-defaults` (`docs/protocol/clients-and-exit.md` §0.1, §2.8):
//! `nym-network` under the published names.

mod conversions;
pub mod network;

use std::path::Path;

pub use network::{
    ApiUrl, ChainDetails, DenomDetails, DenomDetailsOwned, NymContracts, NymNetworkDetails, ValidatorDetails,
};
pub use nym_network::{
    HD_PATH as COSMOS_DERIVATION_PATH, TICKETBOOK_VALIDITY_DAYS, TICKETS_PER_TICKETBOOK as TICKETBOOK_SIZE,
    TOTAL_SUPPLY, variable as var_names,
};
use nym_network::{KnownNetwork, Network};

/// The usual port for packets.
pub const DEFAULT_MIX_LISTENING_PORT: u16 = 1789;
/// The usual port for measurements of distance.
pub const DEFAULT_VERLOC_LISTENING_PORT: u16 = 1790;
/// The usual port for a gateway's clients.
pub const DEFAULT_CLIENT_LISTENING_PORT: u16 = 9000;
/// The usual port for what a node says of itself.
pub const DEFAULT_NYM_NODE_HTTP_PORT: u16 = 8080;
/// The usual port for the same of nodes of earlier releases.
pub const DEFAULT_HTTP_API_LISTENING_PORT: u16 = 8000;
/// The usual port for the websocket client.
pub const DEFAULT_WEBSOCKET_LISTENING_PORT: u16 = 1977;
/// The usual port for the SOCKS5 client.
pub const DEFAULT_SOCKS5_LISTENING_PORT: u16 = 1080;
/// The usual port for WireGuard.
pub const WG_TUNNEL_PORT: u16 = 51822;
/// The usual port for questions inside a WireGuard tunnel.
pub const WG_METADATA_PORT: u16 = 51830;

/// The live network, for programs that name its parts. Nothing else reads them.
#[allow(missing_docs, reason = "as the variables of the same names")]
pub mod mainnet {
    pub const NETWORK_NAME: &str = "mainnet";
    pub const BECH32_PREFIX: &str = "n";
    pub const MIX_DENOM: crate::DenomDetails = crate::DenomDetails::new("unym", "nym", 6);
    pub const STAKE_DENOM: crate::DenomDetails = crate::DenomDetails::new("unyx", "nyx", 6);
    pub const MIXNET_CONTRACT_ADDRESS: &str = "n17srjznxl9dvzdkpwpw24gg668wc73val88a6m5ajg6ankwvz9wtst0cznr";
    pub const VESTING_CONTRACT_ADDRESS: &str = "n1nc5tatafv6eyq7llkr2gv50ff9e22mnf70qgjlv737ktmt4eswrq73f2nw";
    pub const ECASH_CONTRACT_ADDRESS: &str = "n1r7s6aksyc6pqardx88k3rkgfagwvj4z4zum9mmz2sfk3zm2mha0sd4dnun";
    pub const GROUP_CONTRACT_ADDRESS: &str = "n1e2zq4886zzewpvpucmlw8v9p7zv692f6yck4zjzxh699dkcmlrfqk2knsr";
    pub const MULTISIG_CONTRACT_ADDRESS: &str = "n1txayqfz5g9qww3rlflpg025xd26m9payz96u54x4fe3s2ktz39xqk67gzx";
    pub const COCONUT_DKG_CONTRACT_ADDRESS: &str = "n19604yflqggs9mk2z26mqygq43q2kr3n932egxx630svywd5mpxjsztfpvx";
    pub const REWARDING_VALIDATOR_ADDRESS: &str = "n10yyd98e2tuwu0f7ypz9dy3hhjw7v772q6287gy";
    pub const NYXD_URL: &str = "https://rpc.nymtech.net";
    pub const NYXD_WS: &str = "wss://rpc.nymtech.net/websocket";
    pub const NYM_API: &str = "https://validator.nymtech.net/api/";
    pub const NYM_VPN_API: &str = "https://nymvpn.com/api/";
}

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
            eprintln!(
                "ignoring {}: the environment already configures a network (CONFIGURED)",
                file.as_ref().display()
            );
            return;
        }
        (Some(file), false) => Network::read_env_file(file.as_ref()),
        (None, false) => {
            eprintln!("no env file was given: this program uses the live network");
            Ok(KnownNetwork::Mainnet.network())
        }
    };
    if let Err(error) = network.and_then(|network| network.export_to_env()) {
        eprintln!("no network is chosen: {error}");
    }
}
