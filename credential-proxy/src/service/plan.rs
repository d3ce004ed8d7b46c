//! The checked settings of a start. The proxy stores no settings, so its folder is only created or used as it is.

use std::net::SocketAddr;

use nym_files::Secret;
use nym_network::Network;
use nym_program::Exit;
use nyxd_client::{AccountId, AccountKey, QueryClient, QuorumContracts, SigningClient};

use crate::error::Result;
use crate::{Config, Error};

const MIN_TOKEN_LENGTH: usize = 16;

/// The secrets that systemd passes.
pub(super) struct Credentials {
    mnemonic: Option<Secret>,
    token: Option<Secret>,
}

pub(super) struct Plan {
    /// Without the mnemonic.
    pub(super) config: Config,
    pub(super) chain: QueryClient,
    pub(super) contracts: QuorumContracts<SigningClient>,
    /// The wallet.
    pub(super) address: AccountId,
    pub(super) denom: String,
    /// Base units of one NYM.
    pub(super) unit: u64,
}

impl Credentials {
    pub(super) fn read() -> Result<Self> {
        Ok(Self { mnemonic: Secret::credential("mnemonic")?, token: Secret::credential("token")? })
    }
}

impl Plan {
    /// Refuses what cannot work. It writes and sends nothing.
    pub(super) fn new(network: &Network, mut config: Config, credentials: Credentials) -> Result<Self> {
        let chain = QueryClient::from_network(network).map_err(|error| Error::setup(Exit::Network, error))?;
        let missing =
            || Error::setup(Exit::Secret, "there is no wallet to pay with: set NYM_CREDENTIAL_PROXY_MNEMONIC");
        let words = config.mnemonic.take().or(credentials.mnemonic).ok_or_else(missing)?;
        let key = AccountKey::from_mnemonic(words.expose(), 0, chain.prefix());
        let key = key.map_err(|error| Error::setup(Exit::Secret, error))?;
        config.http_auth_token = config.http_auth_token.or(credentials.token);
        if config.http_auth_token.as_ref().is_some_and(|token| token.expose().len() < MIN_TOKEN_LENGTH) {
            let advice = "make one with `openssl rand -hex 32`";
            return Err(Error::setup(
                Exit::Secret,
                format_args!("the token needs {MIN_TOKEN_LENGTH} characters: {advice}"),
            ));
        }
        let address = key.address().clone();
        let contracts = QuorumContracts::of(network, SigningClient::new(chain.clone(), key));
        let contracts = contracts.map_err(|error| Error::setup(Exit::Network, error))?;
        let denom = &network.details.chain_details.mix_denom;
        let unit = 10_u64.saturating_pow(denom.display_exponent);
        Ok(Self { config, chain, contracts, address, denom: denom.base.clone(), unit })
    }

    pub(super) fn listen_address(&self) -> SocketAddr {
        let Config { bind_address, port, .. } = self.config;
        SocketAddr::new(bind_address.ip(), port.unwrap_or(bind_address.port()))
    }
}
