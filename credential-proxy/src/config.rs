//! The operator's choices.

use std::net::{Ipv4Addr, SocketAddr};

use clap::Args;
use nym_keyfiles::Secret;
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
    /// Whole NYM that deposits may cost in any 24 hours, without fees
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_DAILY_LIMIT", value_name = "NYM", default_value_t = DAILY_LIMIT)]
    pub daily_limit: u32,
    /// Sell credit for transfers to the wallet, at so many whole NYM for a ticketbook
    #[arg(long, env = "NYM_CREDENTIAL_PROXY_BOOK_PRICE", value_name = "NYM", value_parser = clap::value_parser!(u32).range(1..))]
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
