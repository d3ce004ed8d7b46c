//! What the command line takes.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::num::NonZeroU128;
use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;
use nym_program::Common;
use nyxlet::chain::Mining;
use nyxlet::clock::Nanos;
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use nyxlet::{Config, Controllers, Fork, RpcLimits, WasmLimit, control_methods};
use url::{Origin, Url};

/// A development chain for Nym in one process. It runs CosmWasm contracts, serves CometBFT RPC, REST and gRPC, and lets you
/// control block time.
#[derive(Parser)]
#[command(name = "nyxlet", version = nym_program::VERSION, after_help = after_help())]
pub struct Options {
    /// BIP-39 mnemonic of the funded accounts. Prefer the environment variable: other users can see arguments. The
    /// default is public: never send anything of value to its accounts.
    #[arg(long, short, value_name = "MNEMONIC", env = "NYXLET_MNEMONIC", default_value = PUBLIC_MNEMONIC, hide_env_values = true)]
    mnemonic: String,
    /// Number of accounts to fund, starting at m/44'/118'/0'/0/0 [default: 10, or 0 with --load-state]
    #[arg(long, short)]
    accounts: Option<u32>,
    /// Initial balance of each account, in unym and in unyx.
    #[arg(long, default_value_t = 1_000_000_000_000_000)]
    balance: u128,
    /// Chain id [default: nyx-local-1, or the id of the chain in --home or --load-state]. Avoid the id of a public
    /// network (nyx, sandbox): transactions signed here could be valid there, and wallets would send to that network.
    #[arg(long, value_name = "ID")]
    chain_id: Option<String>,
    /// Produce blocks at this interval (fractions allowed) instead of whenever a transaction is pending.
    #[arg(long, short, value_name = "SECONDS", value_parser = parse_seconds)]
    block_time: Option<Duration>,
    /// With --block-time: also produce a block whenever a transaction is pending.
    #[arg(long, requires = "block_time")]
    mixed_mining: bool,
    /// Produce blocks only on `nyxlet_mine`.
    #[arg(long, conflicts_with = "block_time")]
    no_mining: bool,
    /// IP address to listen on; 0.0.0.0 accepts connections from other machines.
    #[arg(long, value_name = "IP", default_value = "127.0.0.1", value_parser = parse_host)]
    host: IpAddr,
    /// Port for RPC, REST and gRPC; 0 picks a free one.
    #[arg(long, short, default_value_t = 26657)]
    port: u16,
    /// --host and --port in one, like 127.0.0.1:26657, or a port alone.
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address, conflicts_with_all = ["host", "port"])]
    rpc: Option<SocketAddr>,
    /// Allow anyone who can reach the port to call the control methods (nyxlet_*), for example from outside a
    /// container.
    #[arg(long)]
    allow_remote_control: bool,
    /// Allow web pages of this origin, like https://app.example, to call the control methods. Pages on localhost are
    /// always allowed. Repeatable.
    #[arg(long, value_name = "ORIGIN", value_parser = parse_origin)]
    allow_control_origin: Vec<Origin>,
    /// Store the chain in this folder [default: in memory, lost on exit]
    #[arg(long, value_name = "DIR")]
    home: Option<PathBuf>,
    /// Start from another chain's accounts, contracts and height: a file written by --dump-state or `nyxd export`, or a
    /// node's genesis.json. Its chain id is kept unless it is a public network's.
    #[arg(long, value_name = "FILE")]
    load_state: Option<PathBuf>,
    /// Write the state into this file when the program is stopped (Ctrl-C, SIGTERM, a closed terminal).
    #[arg(long, value_name = "FILE")]
    pub dump_state: Option<PathBuf>,
    /// With --dump-state: also write the state at this interval, if there are new blocks.
    #[arg(long, value_name = "SECONDS", value_parser = parse_seconds, requires = "dump_state")]
    pub state_interval: Option<Duration>,
    /// Copy contracts (code, storage, history and balance) from the wasmd chain at this JSON-RPC endpoint. The fork never has
    /// that chain's id.
    #[arg(long, value_name = "URL", value_parser = parse_url, requires = "fork_contract", conflicts_with = "load_state")]
    fork_url: Option<Url>,
    /// Contract to copy from --fork-url. Repeatable: also list the contracts that it calls.
    #[arg(long, value_name = "ADDRESS", requires = "fork_url")]
    fork_contract: Vec<String>,
    /// Further code to copy from --fork-url, such as that of a proposed migration. Repeatable.
    #[arg(long, value_name = "CODE_ID", requires = "fork_url")]
    fork_code: Vec<u64>,
    /// Block height at which to copy the contracts [default: the latest]
    #[arg(long, value_name = "HEIGHT", requires = "fork_url")]
    fork_height: Option<u64>,
    /// Write endpoints, addresses and private keys to this file as JSON once the chain is ready.
    #[arg(long, value_name = "FILE")]
    pub config_out: Option<PathBuf>,
    /// Enable a faucet that pays this many base units (1000 NYM if omitted) from the last account. To use it, POST
    /// {"address":"n1…","denom":"unym"} to /credit.
    #[arg(long, value_name = "AMOUNT", num_args = 0..=1, default_missing_value = "1000000000")]
    faucet: Option<NonZeroU128>,
    /// Maximum number of concurrent connections, websockets included. Keep it below `ulimit -n`.
    #[arg(long, value_name = "COUNT", default_value_t = RpcLimits::default().connections, value_parser = parse_connections)]
    max_connections: usize,
    /// Maximum size of an uploaded contract, compressed or not. Above 819200, transactions may grow with it [default: 1638400, as
    /// in nyxd, with transactions of the usual size].
    #[arg(long, value_name = "BYTES", value_parser = parse_wasm_limit)]
    pub max_wasm_size: Option<WasmLimit>,
    /// Time of a new chain's first block, in RFC 3339 [default: now]. With --no-mining, later blocks follow it at the
    /// interval passed to nyxlet_mine.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    genesis_time: Option<Nanos>,
    /// Print only errors, and the RPC URL if the port is 0.
    #[arg(long, short, alias = "silent")]
    pub quiet: bool,
    #[command(flatten)]
    pub common: Common,
}

impl Options {
    /// The chain that they describe.
    pub fn config(&self) -> Config {
        let mining = match self.block_time {
            Some(interval) if self.mixed_mining => Mining::Mixed(interval),
            Some(interval) => Mining::Interval(interval),
            None if self.no_mining => Mining::Manual,
            None => Mining::OnDemand,
        };
        Config {
            chain_id: self.chain_id.clone(),
            mnemonic: self.mnemonic.clone(),
            accounts: self.accounts.unwrap_or(if self.load_state.is_some() {
                self.faucet.is_some().into()
            } else {
                10
            }),
            balance: self.balance,
            mining,
            rpc: self.rpc.unwrap_or(SocketAddr::new(self.host, self.port)),
            controllers: Controllers { remote: self.allow_remote_control, origins: self.allow_control_origin.clone() },
            home: self.home.clone(),
            load_state: self.load_state.clone(),
            genesis_time: self.genesis_time,
            fork: self.fork_url.clone().map(|url| Fork {
                url,
                contracts: self.fork_contract.iter().cloned().collect(),
                codes: self.fork_code.iter().copied().collect(),
                height: self.fork_height,
            }),
            faucet: self.faucet.map(NonZeroU128::get),
            limits: RpcLimits { connections: self.max_connections, ..RpcLimits::default() },
            wasm_limit: self.max_wasm_size.unwrap_or_default(),
        }
    }
}

fn after_help() -> String {
    format!(
        r#"Control:
  JSON-RPC methods on the same port; parameters by name or by position.

{}
  To advance block time by a week:
  curl 127.0.0.1:26657 -d '{{"id":1,"method":"nyxlet_warp","params":[604800]}}'

Clients:
  One port serves CometBFT's RPC (CosmJS, nym-cli, nyxd), REST (Keplr, cosmpy)
  and gRPC without TLS (grpcurl, cw-orch). /keplr.json describes it to a wallet.

Environment:
  NYXLET_LOG  Log filter. It overrides RUST_LOG, and --log overrides it."#,
        control_methods()
    )
}

fn parse_seconds(text: &str) -> Result<Duration, String> {
    let seconds = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    seconds.filter(|duration| !duration.is_zero()).ok_or_else(|| "give a number of seconds above 0".into())
}

fn parse_connections(text: &str) -> Result<usize, String> {
    text.parse().ok().filter(|count| (10..=1_000_000).contains(count)).ok_or_else(|| "give 10 to 1000000".into())
}

fn parse_wasm_limit(text: &str) -> Result<WasmLimit, String> {
    text.parse().ok().and_then(WasmLimit::new).ok_or_else(|| format!("give 1 to {} bytes", WasmLimit::HIGHEST))
}

fn parse_time(text: &str) -> Result<Nanos, String> {
    let moment = nym_files::moment(text).map_err(|error| error.to_string())?;
    moment.unix_timestamp_nanos().try_into().map(Nanos).map_err(|_| "give a time before the year 2262".into())
}

fn parse_host(text: &str) -> Result<IpAddr, String> {
    let address = if text == "localhost" { Ok(Ipv4Addr::LOCALHOST.into()) } else { text.parse() };
    address.map_err(|_| "give an address of this machine like 127.0.0.1, or 0.0.0.0 for all of them".into())
}

fn parse_address(text: &str) -> Result<SocketAddr, String> {
    let port = text.strip_prefix("localhost:").or(text.strip_prefix(':')).unwrap_or(text);
    let address = port.parse::<u16>().map(|port| (Ipv4Addr::LOCALHOST, port).into()).or_else(|_| text.parse());
    address.map_err(|_| "give a port like 26657, or an address with one like 127.0.0.1:26657".into())
}

fn parse_url(text: &str) -> Result<Url, String> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or_else(|| "give a URL with http:// or https:// in front, like http://127.0.0.1:26657".into())
}

fn parse_origin(text: &str) -> Result<Origin, String> {
    let origin = Url::parse(text).ok().map(|url| url.origin()).filter(Origin::is_tuple);
    origin.ok_or_else(|| "give the origin of a web page, like https://app.example".into())
}
