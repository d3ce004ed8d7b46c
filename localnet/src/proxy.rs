//! A credential proxy, which pays from the account `user-3`.

use nym_credential_proxy::{Config, Service};
use nym_files::Secret;

use crate::error::LocalnetError;
use crate::network::Localnet;

/// For its backends' routes. It is public, like all secrets of a localnet.
pub(crate) const TOKEN: &str = "localnet-proxy-token";
const VOUCHER_BOOKS: u32 = 20;

pub(crate) struct LocalProxy {
    pub(crate) service: Service,
    /// For the user of the localnet.
    pub(crate) voucher: String,
}

impl LocalProxy {
    pub(crate) async fn start(network: &Localnet) -> Result<Self, LocalnetError> {
        let mut config = Config::new(Secret::new(network.accounts.users[2].mnemonic.to_string()));
        config.http_auth_token = Some(Secret::new(TOKEN));
        config.bind_address.set_port(network.proxy_port.unwrap_or(0));
        // Deposits in the background would disturb the steps that count balances.
        config.deposits_buffer_size = 0;
        let service = Service::start(&network.path("credential-proxy"), &network.details()?.into(), config).await?;
        Ok(Self { voucher: service.create_voucher(VOUCHER_BOOKS).await?, service })
    }
}
