//! What may be set by arguments and variables.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{Args, ValueEnum};
use nym_admission::AddressRange;
use nym_files::Secret;
use url::Url;

use super::exits::{ExitArguments, Kind};
use super::naming::Naming;
use super::settings::{Host, Modes, Settings};
use super::vpn::VpnArguments;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// Node mode; may be repeated [default: auto]
    #[arg(long, env = "NYMNODE_MODE", value_enum, value_delimiter = ',', num_args = 1..)]
    mode: Vec<ModeName>,
    /// The same as --mode
    #[arg(long, env = "NYMNODE_MODES", value_enum, value_delimiter = ',', num_args = 1.., hide = true)]
    modes: Vec<ModeName>,
    /// Public IP addresses; mixnet traffic uses the first [default: this machine's address, if public]
    #[arg(long, env = "NYMNODE_PUBLIC_IPS", value_delimiter = ',', value_name = "IP,…")]
    public_ips: Vec<IpAddr>,
    /// DNS name to announce to clients
    #[arg(long, env = "NYMNODE_HOSTNAME")]
    hostname: Option<String>,
    /// Country, as an ISO 3166 code or English name: PL, POL or Poland
    #[arg(long, env = "NYMNODE_LOCATION", value_name = "COUNTRY")]
    location: Option<String>,
    /// Agree to the network's terms for operators; without this the node's score is 0
    #[arg(long, aliases = ["accept-operator-terms", "accept-t&c", "accept-operator-t&c"], env = "NYMNODE_ACCEPT_OPERATOR_TERMS")]
    accept_operator_terms_and_conditions: bool,
    /// Release of upstream's node to announce, which decides the version score [default: the network's, from 1.31 to 1.47]
    #[arg(long, env = "NYMNODE_ANNOUNCED_VERSION", value_name = "VERSION")]
    announced_version: Option<String>,
    /// Announce the network's release also beyond 1.47, although its clients may expect what this node lacks
    #[arg(long, env = "NYMNODE_FOLLOW_NETWORK_VERSION", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    follow_network_version: Option<bool>,
    /// nym-api endpoints that serve the node directory [default: from the env file]
    #[arg(long, env = "NYMNODE_NYM_APIS", value_delimiter = ',', value_name = "URL,…")]
    nym_api_urls: Vec<Url>,
    /// Chain RPC endpoints for verifying the node list; two must agree if several are given [default: from the env file]
    #[arg(long, env = "NYMNODE_NYXD", value_delimiter = ',', value_name = "URL,…")]
    nyxd_urls: Vec<Url>,
    /// Further chain RPC endpoints, which are asked last; --nyxd-urls alone discards the saved ones
    #[arg(long, env = "NYMNODE_NYXD_FALLBACK", value_delimiter = ',', value_name = "URL,…")]
    nyxd_fallback_urls: Vec<Url>,
    /// Publish the node's entries if the network has upstream's directory contract, which costs fees [default: true]
    #[arg(long, env = "NYMNODE_DIRECTORY_SUBMISSION_ENABLED", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    directory_submission_enabled: Option<bool>,
    /// Test network mode: allow forwarding packets to any private or loopback address
    #[arg(long, env = "NYMNODE_LOCAL")]
    local: bool,
    /// Listen address for mixnet packets [default: [::]:1789]
    #[arg(long, env = "NYMNODE_MIXNET_BIND_ADDRESS", value_name = "IP:PORT")]
    mixnet_bind_address: Option<SocketAddr>,
    /// Mixnet port to announce, if NAT changes it
    #[arg(long, env = "NYMNODE_MIXNET_ANNOUNCE_PORT", value_name = "PORT")]
    mixnet_announce_port: Option<u16>,
    /// Disable Noise encryption on links between this node and others
    #[arg(long, env = "NYMNODE_UNSAFE_DISABLE_NOISE")]
    unsafe_disable_noise: bool,
    /// The same under the name that upstream's variable has
    #[arg(long, env = "UNSAFE_DISABLE_NOISE", hide = true)]
    unsafe_disable_noise_upstream: bool,
    /// Loop packets per minute that the node sends to itself, as cover traffic and to detect loss [default: 60]
    #[arg(long, env = "NYMNODE_LOOPS_PER_MINUTE", value_name = "N")]
    loops_per_minute: Option<u32>,
    /// Listen address for the HTTP API [default: [::]:8080]
    #[arg(long, env = "NYMNODE_HTTP_BIND_ADDRESS", value_name = "IP:PORT")]
    http_bind_address: Option<SocketAddr>,
    /// Folder with an index.html to serve at /; everybody can read all files in it [default: a short notice]
    #[arg(long, env = "NYMNODE_HTTP_LANDING_ASSETS", value_name = "DIR")]
    landing_page_assets_path: Option<PathBuf>,
    /// Listen address for verloc, usually [::]:1790; with it the node also measures its latency to others [default: off]
    #[arg(long, env = "NYMNODE_VERLOC_BIND_ADDRESS", value_name = "IP:PORT")]
    verloc_bind_address: Option<SocketAddr>,
    /// Verloc port to announce, if NAT changes it
    #[arg(long, env = "NYMNODE_VERLOC_ANNOUNCE_PORT", value_name = "PORT")]
    verloc_announce_port: Option<u16>,
    /// Bearer token for Prometheus metrics. Prefer the variable or config.toml: other users can see arguments
    #[arg(
        long,
        alias = "http-bearer-token",
        env = "NYMNODE_HTTP_ACCESS_TOKEN",
        hide_env_values = true,
        value_name = "TOKEN"
    )]
    pub(super) http_access_token: Option<Secret>,
    /// Publish the operating system and kernel version in the HTTP API
    #[arg(long, env = "NYMNODE_HTTP_EXPOSE_SYSTEM_INFO", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    expose_system_info: Option<bool>,
    /// Publish CPU and memory details in the HTTP API
    #[arg(long, env = "NYMNODE_HTTP_EXPOSE_SYSTEM_HARDWARE", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    expose_system_hardware: Option<bool>,
    /// Publish the CPU's cryptographic features in the HTTP API
    #[arg(long, env = "NYMNODE_HTTP_EXPOSE_CRYPTO_HARDWARE", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    expose_crypto_hardware: Option<bool>,
    /// Require clients to pay with tickets; otherwise they can also claim free bandwidth
    #[arg(long, env = "NYMNODE_ENFORCE_ZK_NYMS", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    enforce_zk_nyms: Option<bool>,
    /// BIP-39 mnemonic of the account that requests ticket payouts and pays their fees [default: generated]. Prefer the
    /// variable or the file data/cosmos_mnemonic: other users can see arguments
    #[arg(long, env = "NYMNODE_MNEMONIC", hide_env_values = true, value_name = "MNEMONIC")]
    pub(super) mnemonic: Option<Secret>,
    /// Account that receives ticket payouts; its key need not be on this machine [default: the node's own account]
    #[arg(long, env = "NYMNODE_PAYEE", value_name = "ADDRESS")]
    payee: Option<String>,
    /// Listen address for client WebSocket connections [default: [::]:9000]
    #[arg(long, env = "NYMNODE_ENTRY_BIND_ADDRESS", value_name = "IP:PORT")]
    entry_bind_address: Option<SocketAddr>,
    /// WebSocket port to announce, if NAT changes it
    #[arg(long, env = "NYMNODE_ENTRY_ANNOUNCE_WS_PORT", value_name = "PORT")]
    announce_ws_port: Option<u16>,
    /// Secure WebSocket port to announce, if a reverse proxy provides TLS
    #[arg(long, env = "NYMNODE_ENTRY_ANNOUNCE_WSS_PORT", value_name = "PORT")]
    announce_wss_port: Option<u16>,
    /// Addresses or ranges of the reverse proxies whose X-Forwarded-For header names the client [default: 127.0.0.1,::1]
    #[arg(long, env = "NYMNODE_TRUSTED_PROXIES", value_delimiter = ',', value_name = "IP[/BITS],…")]
    trusted_proxies: Vec<AddressRange>,
    /// The exits that run in this gateway [default: both with --mode exit-gateway, else none]
    #[arg(long, env = "NYMNODE_EXITS", value_enum, value_delimiter = ',')]
    exits: Vec<Kind>,
    #[command(flatten)]
    pub(super) naming: Naming,
    #[command(flatten)]
    exit: ExitArguments,
    #[command(flatten)]
    vpn: VpnArguments,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum ModeName {
    /// Mix and forward packets
    #[value(alias = "mix")]
    Mixnode,
    /// Accept client connections
    #[value(alias = "entry", alias = "gateway")]
    EntryGateway,
    /// Mixnode and entry gateway; the network assigns the role each epoch
    Auto,
    /// Entry gateway that also forwards traffic to the internet, subject to its exit policy
    #[value(alias = "exit")]
    ExitGateway,
    /// Runs as an exit gateway: directories list only the exits of gateways
    #[value(hide = true)]
    ExitProvidersOnly,
}

impl Arguments {
    /// Refuses a location or hostname that nobody can use.
    pub(super) fn check_host(&self) -> Result<(), clap::Error> {
        let mut host = Host::default();
        self.apply_host(&mut host);
        host.mistakes().next().map_or(Ok(()), |mistake| Err(clap::Error::raw(ErrorKind::InvalidValue, mistake + "\n")))
    }

    /// The nym-apis and the chain endpoints that were given.
    pub(super) fn endpoints(&self) -> [Vec<Url>; 2] {
        [self.nym_api_urls.clone(), self.nyxd_urls.clone()]
    }

    fn apply_host(&self, host: &mut Host) {
        let unless_empty = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let location = self.location.as_deref().map(|text| nym_files::country(text).unwrap_or(text));
        set(&mut host.hostname, self.hostname.as_deref().map(unless_empty));
        set(&mut host.location, location.map(unless_empty));
        set(&mut host.announced_version, self.announced_version.as_deref().map(unless_empty));
        set(&mut host.follow_network_version, self.follow_network_version);
    }

    pub(super) fn apply(self, settings: &mut Settings) -> anyhow::Result<()> {
        let Settings {
            modes,
            host,
            mixnet,
            http,
            gateway_tasks,
            service_providers,
            wireguard,
            lp,
            bridge,
            verloc,
            directory,
            debug,
            ..
        } = settings;
        if !self.mode.is_empty() || !self.modes.is_empty() {
            let has = |names: &[ModeName]| self.mode.iter().chain(&self.modes).any(|mode| names.contains(mode));
            // Whoever names a mode without exits shall not go on being one.
            if !has(&[ModeName::ExitGateway, ModeName::ExitProvidersOnly]) {
                service_providers.exits.clear();
            }
            *modes = Modes {
                mixnode: has(&[ModeName::Mixnode, ModeName::Auto]),
                entry: has(&[ModeName::EntryGateway, ModeName::Auto, ModeName::ExitGateway]),
                exit: has(&[ModeName::ExitGateway, ModeName::ExitProvidersOnly]),
            };
        }
        self.apply_host(host);
        set(&mut host.public_ips, Some(self.public_ips).filter(|ips| !ips.is_empty()));
        host.accepted_operator_terms_and_conditions |= self.accept_operator_terms_and_conditions;
        set(&mut mixnet.bind_address, self.mixnet_bind_address);
        set(&mut mixnet.announce_port, self.mixnet_announce_port);
        set(&mut mixnet.nym_api_urls, Some(self.nym_api_urls).filter(|urls| !urls.is_empty()));
        // The saved fallbacks may belong to another chain than the new endpoints.
        if !self.nyxd_urls.is_empty() || !self.nyxd_fallback_urls.is_empty() {
            mixnet.nyxd_fallback_urls = self.nyxd_fallback_urls;
        }
        set(&mut directory.enabled, self.directory_submission_enabled);
        set(&mut mixnet.nyxd_urls, Some(self.nyxd_urls).filter(|urls| !urls.is_empty()));
        mixnet.debug.unsafe_disable_noise |= self.unsafe_disable_noise || self.unsafe_disable_noise_upstream;
        set(&mut mixnet.loops_per_minute, self.loops_per_minute);
        set(&mut http.bind_address, self.http_bind_address);
        set(&mut http.access_token, self.http_access_token.map(Some));
        set(&mut http.landing_page_assets_path, self.landing_page_assets_path.map(std::path::absolute).transpose()?);
        set(&mut verloc.bind_address, self.verloc_bind_address.map(Some));
        set(&mut verloc.announce_port, self.verloc_announce_port);
        set(&mut http.expose_system_info, self.expose_system_info);
        set(&mut http.expose_system_hardware, self.expose_system_hardware);
        set(&mut http.expose_crypto_hardware, self.expose_crypto_hardware);
        set(&mut gateway_tasks.ws_bind_address, self.entry_bind_address);
        set(&mut gateway_tasks.enforce_zk_nyms, self.enforce_zk_nyms);
        set(&mut gateway_tasks.payee, self.payee.map(|payee| Some(payee).filter(|payee| !payee.is_empty())));
        set(&mut gateway_tasks.announce_ws_port, self.announce_ws_port);
        set(&mut gateway_tasks.announce_wss_port, self.announce_wss_port);
        set(&mut gateway_tasks.trusted_proxies, Some(self.trusted_proxies).filter(|proxies| !proxies.is_empty()));
        set(&mut service_providers.exits, Some(self.exits).filter(|exits| !exits.is_empty()));
        self.exit.apply(service_providers)?;
        self.vpn.apply(wireguard, lp, bridge);
        debug.testnet |= self.local;
        Ok(())
    }
}

pub(super) fn set<T>(setting: &mut T, given: Option<T>) {
    if let Some(given) = given {
        *setting = given;
    }
}
