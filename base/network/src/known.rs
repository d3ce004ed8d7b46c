//! The public networks (`docs/protocol/quorum-contracts.md §10.3`, `docs/protocol/mixnet-contract.md §2.4`). They are
//! used when they are asked for by name, never to complete another description.

use std::fmt;
use std::str::FromStr;

use crate::{Network, NetworkError};

/// The id of a chain of one's own. Wallets have no other network under it, and what is signed for it holds nowhere else.
pub const LOCAL_CHAIN_ID: &str = "nyx-local-1";

/// A network whose values are built in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KnownNetwork {
    /// The live network.
    Mainnet,
    /// The public test network.
    Sandbox,
}

impl KnownNetwork {
    /// All of them.
    pub const ALL: [Self; 2] = [Self::Mainnet, Self::Sandbox];

    /// The public network whose chain has this id. A trailing `-NUMBER` does not count: wallets leave it out when they
    /// look an id up (`docs/protocol/faces.md §4.1`).
    pub fn of_chain(chain_id: &str) -> Option<Self> {
        let name = match chain_id.rsplit_once('-') {
            Some((name, number)) if !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()) => name,
            _ => chain_id,
        };
        Self::ALL.into_iter().find(|known| known.chain_id() == name)
    }

    /// The id of its chain.
    pub const fn chain_id(self) -> &'static str {
        match self {
            Self::Mainnet => "nyx",
            Self::Sandbox => "sandbox",
        }
    }

    /// Its name in `--network` and in `NETWORK_NAME`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Mainnet => "mainnet",
            Self::Sandbox => "sandbox",
        }
    }

    /// Its description.
    pub fn network(self) -> Network {
        Network::from_env_text(self.env_text()).expect("the built-in descriptions are complete; a test reads both")
    }

    const fn env_text(self) -> &'static str {
        match self {
            Self::Mainnet => MAINNET,
            Self::Sandbox => SANDBOX,
        }
    }
}

impl fmt::Display for KnownNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for KnownNetwork {
    type Err = NetworkError;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::ALL
            .into_iter()
            .find(|known| known.name() == name)
            .ok_or_else(|| NetworkError::Unknown { name: name.into() })
    }
}

/// What to tell whoever runs a chain of their own under the id of a public network; `None` for other ids.
pub fn warning_of_live_id(chain_id: &str) -> Option<String> {
    let known = KnownNetwork::of_chain(chain_id)?;
    Some(format!(
        "this chain is called {chain_id:?}, which is the id of the public network {known}: what is signed here can be \
         valid there, and wallets send to that network instead; do not use a real account's mnemonic here, or start a new chain \
         as {LOCAL_CHAIN_ID:?}, the default"
    ))
}

const MAINNET: &str = "\
NETWORK_NAME=mainnet
BECH32_PREFIX=n
MIX_DENOM=unym
MIX_DENOM_DISPLAY=nym
STAKE_DENOM=unyx
STAKE_DENOM_DISPLAY=nyx
DENOMS_EXPONENT=6
MIXNET_CONTRACT_ADDRESS=n17srjznxl9dvzdkpwpw24gg668wc73val88a6m5ajg6ankwvz9wtst0cznr
VESTING_CONTRACT_ADDRESS=n1nc5tatafv6eyq7llkr2gv50ff9e22mnf70qgjlv737ktmt4eswrq73f2nw
ECASH_CONTRACT_ADDRESS=n1r7s6aksyc6pqardx88k3rkgfagwvj4z4zum9mmz2sfk3zm2mha0sd4dnun
GROUP_CONTRACT_ADDRESS=n1e2zq4886zzewpvpucmlw8v9p7zv692f6yck4zjzxh699dkcmlrfqk2knsr
MULTISIG_CONTRACT_ADDRESS=n1txayqfz5g9qww3rlflpg025xd26m9payz96u54x4fe3s2ktz39xqk67gzx
COCONUT_DKG_CONTRACT_ADDRESS=n19604yflqggs9mk2z26mqygq43q2kr3n932egxx630svywd5mpxjsztfpvx
PERFORMANCE_CONTRACT_ADDRESS=
NETWORK_MONITORS_CONTRACT_ADDRESS=n1m3a2ltkjqud8mkmrpqvgllrtv2p4r6js6qwl7p8cqkzrq8jg6e2qwqgl8z
REWARDING_VALIDATOR_ADDRESS=n10yyd98e2tuwu0f7ypz9dy3hhjw7v772q6287gy
NYXD=https://rpc.nymtech.net
NYXD_WS=wss://rpc.nymtech.net/websocket
NYM_API=https://validator.nymtech.net/api/
NYM_APIS=[{\"url\":\"https://validator.nymtech.net/api/\",\"front_hosts\":null}]
NYM_VPN_API=https://nymvpn.com/api/
NYM_VPN_APIS=[{\"url\":\"https://nymvpn.com/api/\",\"front_hosts\":null}]
DIRECTORY_CONTRACT_ADDRESS=n1f53zk7txj5v37s588dyxcav3wd3y6eruymlpuy6dw3nym794c9gql3txua
NODE_FAMILIES_CONTRACT_ADDRESS=n1na0vys0z077hq3zrz6pfea85zgv8ks3t5zysdt6y38c87q045hnsyf2g5x
GEOLOCATION_CONTRACT_ADDRESS=n1fjj4xngrw85dgzt336ehj72p4mc9q20ymhqsu5egtx755mf83gwsrccq7k
";

const SANDBOX: &str = "\
NETWORK_NAME=sandbox
BECH32_PREFIX=n
MIX_DENOM=unym
MIX_DENOM_DISPLAY=nym
STAKE_DENOM=unyx
STAKE_DENOM_DISPLAY=nyx
DENOMS_EXPONENT=6
MIXNET_CONTRACT_ADDRESS=n1xr3rq8yvd7qplsw5yx90ftsr2zdhg4e9z60h5duusgxpv72hud3sjkxkav
VESTING_CONTRACT_ADDRESS=n1unyuj8qnmygvzuex3dwmg9yzt9alhvyeat0uu0jedg2wj33efl5qackslz
ECASH_CONTRACT_ADDRESS=n1v3vydvs2ued84yv3khqwtgldmgwn0elljsdh08dr5s2j9x4rc5fs9jlwz9
GROUP_CONTRACT_ADDRESS=n1ewmwz97xm0h8rdk8sw7h9mwn866qkx9hl9zlmagqfkhuzvwk5hhq844ue9
MULTISIG_CONTRACT_ADDRESS=n1tz0setr8vkh9udp8xyxgpqc89ns27k4d0jx2h942hr0ax63yjhmqz6xct8
COCONUT_DKG_CONTRACT_ADDRESS=n1v3n2ly2dp3a9ng3ff6rh26yfkn0pc5hed7w2shc5u9ca5c865utqj5elvh
PERFORMANCE_CONTRACT_ADDRESS=
NETWORK_MONITORS_CONTRACT_ADDRESS=n1x5krtvyqklj360x38v62ze42g8s8trfsfqzlv8c9296chcpvqadssqnem5
REWARDING_VALIDATOR_ADDRESS=n1pefc2utwpy5w78p2kqdsfmpjxfwmn9d39k5mqa
NYXD=https://rpc.sandbox.nymtech.net
NYXD_WS=wss://rpc.sandbox.nymtech.net/websocket
NYM_API=https://sandbox-nym-api1.nymtech.net/api/
NYM_APIS=[{\"url\":\"https://sandbox-nym-api1.nymtech.net/api/\",\"front_hosts\":null}]
";

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use super::{KnownNetwork, LOCAL_CHAIN_ID, warning_of_live_id};

    #[test]
    fn built_in_descriptions_are_complete_and_carry_their_name() {
        for known in KnownNetwork::ALL {
            assert_eq!(known.network().details.network_name, known.name());
            assert_eq!(known.network().chain_id.as_deref(), Some(known.chain_id()));
            assert_eq!(known.name().parse::<KnownNetwork>().unwrap(), known);
            assert!(known.network().details.contracts.mixnet_contract_address.is_some());
            assert!(known.network().details.contracts.network_monitors_contract_address.is_some());
        }
        assert!("main".parse::<KnownNetwork>().unwrap_err().to_string().contains("env file"));
    }

    #[test]
    fn ids_of_public_networks_are_known_as_wallets_know_them() {
        for (id, known) in [
            ("nyx", Some(KnownNetwork::Mainnet)),
            ("nyx-1", Some(KnownNetwork::Mainnet)),
            ("sandbox", Some(KnownNetwork::Sandbox)),
            (LOCAL_CHAIN_ID, None),
            ("nyx-", None),
            ("nyxlet", None),
            ("", None),
        ] {
            assert_eq!(KnownNetwork::of_chain(id), known, "{id}");
        }
        assert!(warning_of_live_id("nyx").unwrap().contains("mainnet"));
        assert_eq!(warning_of_live_id(LOCAL_CHAIN_ID), None);
    }
}
