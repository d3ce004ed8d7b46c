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
    /// How many nodes to bond: 9, or 240 with `--params mainnet`. At least 5.
    #[arg(long, value_name = "COUNT")]
    pub nodes: Option<u32>,

    /// Economic parameters and set sizes of the mixnet contract.
    #[arg(long, value_enum, default_value_t = Parameters::Local)]
    pub params: Parameters,

    /// Length of an epoch on the chain's clock, for instance 10s, 5m or 1h. 10s in real time; 1h with `--warp`.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub epoch: Option<Duration>,

    /// For how many epochs nodes keep a packet key [default: as many as take an hour, 3 with --once].
    #[arg(long, value_name = "EPOCHS", value_parser = clap::value_parser!(u32).range(3..))]
    pub key_validity: Option<u32>,

    /// Jump the chain's clock to the end of each epoch instead of waiting for it.
    #[arg(long)]
    pub warp: bool,

    /// How many signers make up the quorum.
    #[arg(long, value_name = "COUNT", default_value_t = 4, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub signers: u16,

    /// Leave the quorum out: no signers, no ticketbooks.
    #[arg(long, conflicts_with = "signers")]
    pub no_quorum: bool,

    /// Let nobody measure the nodes: all of them count as perfect.
    #[arg(long)]
    pub no_monitors: bool,

    /// How long a signer rests after it has measured all nodes. With 0s every epoch has its reports, which can take a whole core.
    #[arg(long, value_name = "DURATION", value_parser = parse_pause, default_value = "30s")]
    pub monitor_rest: Duration,

    /// With how many packets a signer tests a node; four fifths as many loops pass each mixnode [default: 50, 25 with --once].
    #[arg(long, value_name = "COUNT")]
    pub test_packets: Option<NonZeroU8>,

    /// Make nodes lose a share of their packets, for instance 3=0.3,4=1, and see their scores in the explorer.
    #[arg(long, value_name = "NODE=SHARE", value_delimiter = ',')]
    pub lose: Vec<NodeLoss>,

    /// Port of the first signer's API; the others follow it. Port 0 picks free ones.
    #[arg(long, value_name = "PORT", default_value_t = 8000)]
    pub signer_port: u16,

    /// Run every signer and every node as a process of its own (`nym-api`, `nym-node`), which can be stopped, killed and
    /// watched like on a machine of its own, instead of all in this process.
    #[arg(long)]
    pub processes: bool,

    /// With `--processes`: only the signers get processes. For hundreds of nodes.
    #[arg(long, requires = "processes")]
    pub nodes_in_process: bool,

    /// The program that `--processes` starts for signers [default: nym-api beside this program].
    #[arg(long, value_name = "FILE", requires = "processes")]
    pub nym_api: Option<PathBuf>,

    /// How long a phase of a key generation waits at most for signers that do not act; it ends as soon as all have.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "5m")]
    pub phase: Duration,

    /// Let the signers take tickets without the coin-index proof, as clients up to 1.21 make them. Whoever holds one
    /// valid ticketbook can then make any number of tickets: for tests of such clients only.
    #[arg(long, conflicts_with = "no_quorum")]
    pub compat_payments_without_coin_index_proof: bool,

    /// Let gateways give bandwidth for tickets only. Without this they take tickets and give it for nothing as well.
    #[arg(long, conflicts_with = "no_quorum")]
    pub enforce_zk_nyms: bool,

    /// Bytes that gateways of the VPN give for a ticket, so that tickets run out soon [default: what it is worth, 500 MB]
    #[arg(long, value_name = "BYTES", conflicts_with = "no_quorum", value_parser = clap::value_parser!(u64).range(1..1 << 40))]
    pub vpn_ticket_bytes: Option<u64>,

    /// Address of the chain's RPC; port 0 picks a free one.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:26657")]
    pub rpc: SocketAddr,

    /// Id of the chain [default: nyx-local-1, or the one of the chain in `--home`].
    #[arg(long, value_name = "ID")]
    pub chain_id: Option<String>,

    /// Run on the node with this RPC instead of an own chain, in its time: the first account of the mnemonic holds all
    /// of its unym. `scripts/localnet --chain nyxd` starts such a node, with four validators.
    #[arg(long, value_name = "URL", conflicts_with_all = ["warp", "rpc", "chain_id"])]
    pub node: Option<Url>,

    /// Keep the chain and all files here and go on where the last run stopped. Without it the chain lives in memory.
    #[arg(long, value_name = "DIR")]
    pub home: Option<PathBuf>,

    /// Forget what `--home` holds and start anew.
    #[arg(long, requires = "home")]
    pub reset: bool,

    /// Folder of the built contracts.
    #[arg(long, value_name = "DIR", default_value = "target/contracts")]
    pub contracts: PathBuf,

    /// Where to write the env file for nym-cli and other programs [default: localnet.env in the home, or in ~/.nym while the localnet runs].
    /// Beside it, FILE.sh sets up a shell.
    #[arg(long, value_name = "FILE")]
    pub env_file: Option<PathBuf>,

    /// Words from which the chain's and all other accounts are derived [default: the public test mnemonic of nyxlet].
    #[arg(long, env = "LOCALNET_MNEMONIC", hide_env_values = true, value_name = "WORDS")]
    pub mnemonic: Option<String>,

    /// unym sent to the mixnet contract to pay rewards from [default: the reward pool of the parameters].
    #[arg(long, value_name = "AMOUNT")]
    pub pool_funding: Option<u128>,
}

/// Sets of parameters for the mixnet contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Parameters {
    /// A pool of 250 million NYM, set sizes that fit the number of nodes.
    Local,
    /// The live network's parameters: pool, supply, saturation, a set of 80 entry, 100 exit and 60 mix nodes.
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
    pub fn signer_count(&self) -> u32 {
        if self.no_quorum { 0 } else { u32::from(self.signers) }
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
        other => return Err(format!("'{other}' is no unit of time: use s, m, h or d, for instance 10s")),
    };
    let seconds = digits
        .parse::<u64>()
        .ok()
        .and_then(|count| count.checked_mul(unit))
        .filter(|seconds| (1..=366 * 86_400).contains(seconds))
        .ok_or_else(|| format!("'{text}' is no duration between 1s and 366d"))?;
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
