//! What a network is made of.

use std::net::SocketAddr;
use std::num::NonZeroU8;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, ValueEnum};
use url::Url;

use crate::monitors::NodeLoss;
use crate::program::Options;

/// What a network is made of. [`Setup::default`] is what the program does without options, at ports that are free
/// and without monitors.
#[derive(Clone, Debug, Args)]
pub struct Setup {
    /// Number of nodes to bond, at least 5 [default: 9, or 240 with --params mainnet].
    #[arg(long, value_name = "COUNT")]
    pub nodes: Option<u32>,

    /// Reward parameters and rewarded set size of the mixnet contract.
    #[arg(long, value_enum, default_value_t = Parameters::Local)]
    pub params: Parameters,

    /// Epoch length of a new network, for example 10s, 5m or 1h [default: 10s, or 1h with --warp].
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub epoch: Option<Duration>,

    /// Epochs between Sphinx key rotations [default: about an hour of real time, or 3 with --once].
    #[arg(long, value_name = "EPOCHS", value_parser = clap::value_parser!(u32).range(3..))]
    pub key_validity: Option<u32>,

    /// Whether the exits follow a list of ports on the chain, which has all at first. `--governed` sets it.
    #[arg(skip)]
    pub exit_policy_on_chain: bool,

    /// Jump the chain's clock to the end of each epoch instead of waiting for it.
    #[arg(long)]
    pub warp: bool,

    /// Number of signers (nym-api instances) in the quorum.
    #[arg(long, value_name = "COUNT", default_value_t = 4, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub signers: u16,

    /// Run without signers and ticketbooks.
    #[arg(long, conflicts_with = "signers")]
    pub no_quorum: bool,

    /// Disable network monitoring; all nodes get a perfect score.
    #[arg(long)]
    pub no_monitors: bool,

    /// Pause between monitoring rounds. 0s measures every epoch and can use a whole CPU core.
    #[arg(long, value_name = "DURATION", value_parser = parse_pause, default_value = "30s")]
    pub monitor_rest: Duration,

    /// Test packets per node and monitoring round [default: 50, or 25 with --once].
    #[arg(long, value_name = "COUNT")]
    pub test_packets: Option<NonZeroU8>,

    /// Make nodes drop a fraction of their packets, for example 3=0.3,4=1.
    #[arg(long, value_name = "NODE=SHARE", value_delimiter = ',')]
    pub lose: Vec<NodeLoss>,

    /// API port of the first signer; the others use the following ports. 0 picks free ports.
    #[arg(long, value_name = "PORT", default_value_t = 8000)]
    pub signer_port: u16,

    /// Run each signer and node as a separate nym-api or nym-node process.
    #[arg(long)]
    pub processes: bool,

    /// With `--processes`, keep the nodes in this process. Useful for hundreds of nodes.
    #[arg(long, requires = "processes")]
    pub nodes_in_process: bool,

    /// Path of nym-api for `--processes` [default: next to this program].
    #[arg(long, value_name = "FILE", requires = "processes")]
    pub nym_api: Option<PathBuf>,

    /// Timeout of each key generation (DKG) phase. A phase ends early once all signers have acted.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "5m")]
    pub phase: Duration,

    /// Accept tickets without the coin-index proof, as upstream clients up to 1.21 send them.
    /// Insecure: one valid ticketbook can then produce unlimited tickets.
    #[arg(long, conflicts_with = "no_quorum")]
    pub compat_payments_without_coin_index_proof: bool,

    /// Make gateways require tickets. By default they also grant free bandwidth.
    #[arg(long, conflicts_with = "no_quorum")]
    pub enforce_zk_nyms: bool,

    /// Bytes of VPN traffic per ticket; lower it to test top-ups [default: 500 MB].
    #[arg(long, value_name = "BYTES", conflicts_with = "no_quorum", value_parser = clap::value_parser!(u64).range(1..1 << 40))]
    pub vpn_ticket_bytes: Option<u64>,

    /// Listen address of the chain's RPC. Port 0 picks a free port.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:26657")]
    pub rpc: SocketAddr,

    /// Chain ID [default: nyx-local-1, or that of the chain in --home].
    #[arg(long, value_name = "ID")]
    pub chain_id: Option<String>,

    /// Use the chain at this RPC URL instead of the built-in one. The mnemonic's first account funds the network.
    #[arg(long, value_name = "URL", conflicts_with_all = ["warp", "rpc", "chain_id"])]
    pub node: Option<Url>,

    /// Store the network here and resume it at the next start, migrating contracts whose code has changed.
    /// By default the network is discarded on exit.
    #[arg(long, value_name = "DIR")]
    pub home: Option<PathBuf>,

    /// Delete the network in `--home` and start a new one.
    #[arg(long, requires = "home")]
    pub reset: bool,

    /// Folder of the contracts' wasm files [default: the installed ones, or target/contracts, or built at the first start].
    #[arg(long, value_name = "DIR", default_value_os_t = crate::artefacts::default_folder(), hide_default_value = true)]
    pub contracts: PathBuf,

    /// Where to write the env file for other programs, and FILE.sh for shells [default: localnet.env in --home or ~/.nym].
    #[arg(long, value_name = "FILE")]
    pub env_file: Option<PathBuf>,

    /// BIP-39 mnemonic from which all accounts are derived [default: nyxlet's public test mnemonic].
    #[arg(long, env = "LOCALNET_MNEMONIC", hide_env_values = true, value_name = "MNEMONIC")]
    pub mnemonic: Option<String>,

    /// Amount in unym sent to the mixnet contract for rewards [default: the reward pool of --params].
    #[arg(long, value_name = "AMOUNT")]
    pub pool_funding: Option<u128>,
}

/// Sets of parameters for the mixnet contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Parameters {
    /// A reward pool of 250 million NYM and a rewarded set sized to the number of nodes.
    Local,
    /// Mainnet's reward pool, supply and saturation point, with 80 entry, 100 exit and 60 mix nodes.
    Mainnet,
}

impl Default for Setup {
    fn default() -> Self {
        let contracts = concat!(env!("CARGO_MANIFEST_DIR"), "/../target/contracts");
        let free_ports = ["--rpc", "127.0.0.1:0", "--signer-port", "0"];
        Options::parse_from(
            ["localnet", "--no-monitors", "--monitor-rest=0", "--contracts", contracts].into_iter().chain(free_ports),
        )
        .setup
    }
}

impl Setup {
    /// How many nodes are bonded. With none, which the program does not offer, there is no mixnet contract either.
    pub fn node_count(&self) -> u32 {
        self.nodes.unwrap_or(match self.params {
            Parameters::Local => 9,
            Parameters::Mainnet => 240,
        })
    }

    /// How many signers there are.
    pub(crate) fn signer_count(&self) -> u32 {
        if self.no_quorum { 0 } else { u32::from(self.signers) }
    }

    /// A multiple for the services' polling intervals. They are shortest when epochs are skipped, so that those follow each
    /// other quickly.
    pub(crate) fn polling_factor(&self) -> u32 {
        if self.warp { 1 } else { 3 }
    }

    /// The epoch length on the chain's clock.
    pub fn epoch_length(&self) -> Duration {
        self.epoch.unwrap_or(if self.warp { Duration::from_secs(3600) } else { Duration::from_secs(10) })
    }

    /// For how many epochs nodes keep a packet key. Published clients look at the network every five minutes, so keys live for an
    /// hour of real time.
    pub fn key_validity(&self) -> u32 {
        let real_epoch = if self.warp { 1 } else { self.epoch_length().as_secs().max(1) };
        self.key_validity.unwrap_or(u32::try_from(3600 / real_epoch).unwrap_or(u32::MAX).max(24))
    }
}

pub(crate) fn parse_duration(text: &str) -> Result<Duration, String> {
    let digits = text.trim_end_matches(|c: char| !c.is_ascii_digit());
    let unit = match &text[digits.len()..] {
        "" | "s" => 1,
        "m" => 60,
        "h" => 3600,
        "d" => 86_400,
        other => return Err(format!("'{other}' is not a time unit: use s, m, h or d, for example 10s")),
    };
    let seconds = digits
        .parse::<u64>()
        .ok()
        .and_then(|count| count.checked_mul(unit))
        .filter(|seconds| (1..=366 * 86_400).contains(seconds))
        .ok_or_else(|| format!("'{text}' is not a duration between 1s and 366d"))?;
    Ok(Duration::from_secs(seconds))
}

/// The same, or milliseconds, or none at all.
pub(crate) fn parse_pause(text: &str) -> Result<Duration, String> {
    match text.strip_suffix("ms").map(str::parse::<u32>) {
        Some(Ok(milliseconds)) => Ok(Duration::from_millis(milliseconds.into())),
        _ if matches!(text, "0" | "0s") => Ok(Duration::ZERO),
        _ => parse_duration(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_need_a_known_unit_and_a_sensible_size() {
        assert_eq!(parse_duration("10s"), Ok(Duration::from_secs(10)));
        assert_eq!(parse_duration("90"), Ok(Duration::from_secs(90)));
        assert_eq!(parse_duration("5m"), Ok(Duration::from_secs(300)));
        assert_eq!(parse_duration("2h"), Ok(Duration::from_secs(7200)));
        for wrong in ["", "s", "0s", "10x", "-1s", "99999999999999999999s", "1ü"] {
            assert!(parse_duration(wrong).is_err(), "{wrong} was taken");
        }
    }
}
