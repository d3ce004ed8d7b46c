//! The operator's choices.

use std::net::{Ipv4Addr, SocketAddr};

use clap::Args;
use nym_files::{AmountError, Notation, Secret, base_units, split_amount};
use nym_network::ChainDetails;
use url::Url;

const BUFFER: u16 = 10;
const DAILY_LIMIT: u32 = 7500;

/// The options of `nym-credential-proxy run`.
#[derive(Clone, Debug, Args)]
#[non_exhaustive]
pub struct Config {
    /// Mnemonic of the wallet that pays. Prefer the variable, or the systemd credential `mnemonic`
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_MNEMONIC", hide_env_values = true, value_name = "WORDS")]
    pub mnemonic: Option<Secret>,
    /// Bearer token of your backends. Without it, or the systemd credential `token`, only buyers are served
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_AUTH_TOKEN", hide_env_values = true, value_name = "TOKEN")]
    pub http_auth_token: Option<Secret>,
    /// Where to listen; put a reverse proxy with TLS in front
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_BIND_ADDRESS", value_name = "IP:PORT", default_value = "127.0.0.1:8080")]
    pub bind_address: SocketAddr,
    /// Replaces the port of --bind-address
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_PORT")]
    pub port: Option<u16>,
    /// The URL that buyers use; their requests are signed for it [default: http://IP:PORT]
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_PUBLIC_URL", value_name = "URL")]
    pub public_url: Option<Url>,
    /// Deposits to keep in stock; with 0 each is made when it is needed
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_DEPOSITS_BUFFER", value_name = "COUNT", default_value_t = BUFFER)]
    pub deposits_buffer_size: u16,
    /// Whole NYM that deposits may cost in any 24 hours, without fees, such as 7500nym; a bare number is in NYM
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_DAILY_LIMIT", value_name = "NYM", default_value_t = DAILY_LIMIT, value_parser = whole_nym)]
    pub daily_limit: u32,
    /// Sell credit for transfers to the wallet, at so many whole NYM for a ticketbook, such as 100nym
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_BOOK_PRICE", value_name = "NYM", value_parser = price)]
    pub book_price: Option<u32>,
    /// Also serve upstream's VPN clients. Whoever sees one of their requests can spend that account's credit for 30 s
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_ACCEPT_UNBOUND_TOKENS")]
    pub accept_unbound_tokens: bool,
    /// Where the results of /obtain-async are posted
    #[arg(long, env = "WEBHOOK_ZK_NYMS_URL", value_name = "URL", requires_all = ["webhook_client_id", "webhook_client_secret"])]
    pub webhook_url: Option<Url>,
    /// The last segment of the webhook's URL
    #[arg(long, env = "WEBHOOK_ZK_NYMS_CLIENT_ID", value_name = "ID")]
    pub webhook_client_id: Option<String>,
    /// The webhook's bearer token
    #[arg(long, env = "WEBHOOK_ZK_NYMS_CLIENT_SECRET", hide_env_values = true, value_name = "TOKEN")]
    pub webhook_client_secret: Option<Secret>,
}

impl Config {
    /// The defaults, on a free port of loopback.
    pub fn new(mnemonic: Secret) -> Self {
        Self {
            mnemonic: Some(mnemonic),
            http_auth_token: None,
            bind_address: (Ipv4Addr::LOCALHOST, 0).into(),
            port: None,
            public_url: None,
            deposits_buffer_size: BUFFER,
            daily_limit: DAILY_LIMIT,
            book_price: None,
            accept_unbound_tokens: false,
            webhook_url: None,
            webhook_client_id: None,
            webhook_client_secret: None,
        }
    }
}

/// Reads `150`, `150nym` or `150000000unym` as 150.
fn whole_nym(text: &str) -> Result<u32, String> {
    let (chain, words) = (ChainDetails::nyx(), |error: AmountError| error.to_string());
    let (number, unit) = split_amount(text).map_err(words)?;
    let (exponent, one_nym) = match unit.map(|unit| chain.unit(unit)) {
        None => (0, 1),
        Some((denom, exponent)) if denom == chain.mix_denom.base => {
            (exponent, 10_u128.pow(chain.mix_denom.display_exponent))
        }
        Some(_) => return Err("write it in nym or unym".to_owned()),
    };
    let units = base_units(number, exponent, Notation::Plain).map_err(words)?;
    if !units.is_multiple_of(one_nym) {
        return Err("it must be a whole number of NYM, such as 150nym".to_owned());
    }
    u32::try_from(units / one_nym).map_err(|_| words(AmountError::TooLarge))
}

fn price(text: &str) -> Result<u32, String> {
    match whole_nym(text)? {
        0 => Err("it must be at least 1nym".to_owned()),
        whole => Ok(whole),
    }
}

#[cfg(test)]
mod tests {
    use super::{price, whole_nym};

    #[test]
    fn amounts_are_whole_nym_in_any_unit() {
        for text in ["150", "150nym", "150 NYM", "150000000unym"] {
            assert_eq!(price(text), Ok(150), "{text}");
        }
        for text in ["0", "150unym", "1.5nym", "25.000", "150nyx", "5000000000"] {
            assert!(price(text).is_err(), "{text}");
        }
        assert_eq!(whole_nym("0"), Ok(0));
    }
}
