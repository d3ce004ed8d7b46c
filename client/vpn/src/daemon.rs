//! `nym-vpnd` (`docs/vpn-daemon.md`; `docs/protocol/dvpn.md` §6).
//!
//! `callers` runs the commands of `nym-vpnc`. These ask the `supervisor`, which runs the same [`crate::Vpn`] as the proxy does, and
//! around it the `firewall`, the `device`, its `routes` and the system's `resolver`.

mod callers;
mod device;
mod firewall;
mod links;
mod resolver;
mod routes;
mod supervisor;

use std::convert::Infallible;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Parser, Subcommand, ValueEnum};
use nix::unistd::{Gid, setgid};
use nym_files::FileLock;
use nym_program::{Common, Exit, Format};
use serde_json::json;
use supervisor::Supervisor;
use tokio::sync::watch;
use tokio::task::LocalSet;
use tokio::time::sleep;

use crate::program::{context, network, remote};
use crate::{Account, Error, Home, ProxySettings, Result, Settings, State, Status, access};

/// The TUN device.
const DEVICE: &str = "nym0";
/// Its addresses. They never change: the device translates them to those that each exit assigns.
const OWN: (Ipv4Addr, Ipv6Addr) = (Ipv4Addr::new(10, 213, 77, 2), Ipv6Addr::new(0xfd6e, 0x796d, 0, 0, 0, 0, 0, 2));
/// The daemon at the device's far end. It answers DNS at the first.
const PEER: (Ipv4Addr, Ipv6Addr) = (Ipv4Addr::new(10, 213, 77, 1), Ipv6Addr::new(0xfd6e, 0x796d, 0, 0, 0, 0, 0, 1));
/// The resolver's port for the queries that containers and virtual machines send to other servers.
const REDIRECTED_DNS_PORT: u16 = 1053;
/// Of the daemon's own packets, and the number of the routing table for all others.
const MARK: u32 = 0x14d;
/// The daemon runs in this group, which Debian keeps unassigned. The firewall knows its sockets by it, also those of libraries.
const GROUP: u32 = 65_333;
/// Between two looks for a purchase that nobody else finishes.
const PURCHASE_INTERVAL: Duration = Duration::from_secs(30);
/// After a step of one has failed.
const PURCHASE_RETRY: Duration = Duration::from_secs(300);

/// VPN daemon: sends all traffic of this machine through the tunnel, and blocks it while there is none. Control it with nym-vpnc.
#[derive(Parser)]
#[command(name = "nym-vpnd", version = nym_program::VERSION)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    /// Env file of the network; saved for later starts
    #[arg(short, long, global = true, value_name = "FILE", conflicts_with = "network")]
    config_env_file: Option<PathBuf>,
    /// Built-in network: mainnet or sandbox
    #[arg(long, global = true, value_name = "NAME")]
    network: Option<String>,
    /// Folder for the settings, mnemonic and tickets
    #[arg(long, global = true, value_name = "DIR", env = "NYM_VPND_DATA_DIR", default_value = "/var/lib/nym-vpnd")]
    folder: PathBuf,
    /// Socket for nym-vpnc
    #[arg(long, global = true, value_name = "PATH", env = "NYM_VPND_SOCKET", default_value = remote::SOCKET)]
    socket: PathBuf,
    /// Group whose members may control the tunnel
    #[arg(long, global = true, value_name = "NAME", default_value = "nym-vpn")]
    group: String,
    /// What uses the tunnel
    #[arg(long, global = true, value_enum, default_value = "tun")]
    mode: Mode,
    /// Let other programs change the firewall's table, for tools that fail on a locked one. A flush can then leak traffic briefly
    #[arg(long, global = true)]
    no_firewall_lock: bool,
    /// Leave the system's DNS settings alone. Names then resolve only at 10.213.77.1, or at the servers of `nym-vpnc dns`
    #[arg(long, global = true)]
    keep_dns: bool,
    /// Log more
    #[arg(short, long, global = true, action = clap::ArgAction::Count)]
    verbose: u8,
    /// The same as --output json
    #[arg(long, global = true, hide = true)]
    json_output: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Subcommand)]
enum Command {
    /// Run until stopped (the default). Ctrl-C disconnects; after any other end, traffic stays blocked until the next start
    RunAsService,
    /// Restore the firewall, routes and DNS that a stopped daemon has left
    Reset,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Mode {
    /// The whole machine; needs root
    Tun,
    /// Only applications that use the proxy
    Proxy,
}

/// The whole program.
#[tokio::main]
pub async fn main() -> ExitCode {
    nym_program::heap::return_large_blocks();
    let cli: Cli = nym_program::parse();
    let format = if cli.json_output { Format::Json } else { cli.common.output };
    cli.common.start_service_log(["warn,nym_vpnc=info", "info,nym_vpnc=debug"][usize::from(cli.verbose > 0)]);
    let done = LocalSet::new().run_until(Box::pin(cli.run(format))).await;
    done.map_or_else(|error| format.fail(&error, error.exit()), |()| ExitCode::SUCCESS)
}

impl Cli {
    async fn run(self, format: Format) -> Result<()> {
        let has_device = self.mode == Mode::Tun;
        if has_device {
            let advice = "TUN mode needs root: use sudo, or --mode proxy with --folder and --socket";
            setgid(Gid::from_raw(GROUP))
                .map_err(|error| Error::because(Exit::Other, format_args!("{advice} ({error})")))?;
            access::MARK.get_or_init(|| MARK);
        }
        // Nothing that is wrong with the folder may keep the firewall from closing, or from being removed.
        let home = Home::unchecked(&self.folder);
        let busy = || Error::because(Exit::Other, "nym-vpnd is running already: control it with nym-vpnc");
        let is_reset = matches!(self.command, Some(Command::Reset));
        let opened = if is_reset { Ok(home.clone()) } else { Home::open(&self.folder).map(Home::with_own_entries) };
        let opened = opened.and_then(|home| Ok((FileLock::try_new(&home.path("daemon.lock"))?, home)));
        // Two daemons would remove each other's firewall.
        let has_twin = has_device && device::exists() || std::os::unix::net::UnixStream::connect(&self.socket).is_ok();
        if has_twin || matches!(opened, Ok((None, _))) {
            return Err(busy());
        }
        let firewall = firewall::Firewall::new(!self.no_firewall_lock);
        let mut supervisor =
            Supervisor::new(opened.as_ref().map_or(home, |(_, home)| home.clone()), has_device, firewall)?;
        supervisor.keeps_dns = self.keep_dns;
        if is_reset {
            if self.config_env_file.is_some() || self.network.is_some() {
                tracing::warn!("this command does not use --config-env-file or --network");
            }
            supervisor.disconnect().await.and(callers::remove_socket(&self.socket))?;
            format.print("restored the firewall, routes and DNS", &json!({"state": "disconnected"}));
            return Ok(());
        }
        supervisor.resume(opened.is_ok()).await?;
        let (_lock, home) = opened?;
        if has_device && !home.path("config.toml").exists() {
            home.store(&Settings {
                proxy: ProxySettings { enabled: false, ..Default::default() },
                ..Default::default()
            })?;
        }
        if self.config_env_file.is_some() || self.network.is_some() {
            let text = self.config_env_file.as_deref().map(network::env_text).transpose()?;
            network::adopt(&home, text.as_deref(), self.network).await?;
        }
        let (listener, (daemon, requests)) = (callers::Listener::bind(&self.socket, &self.group)?, supervisor.handle());
        let serving = supervisor.run(requests)?;
        nym_program::notify_systemd();
        tracing::info!(socket = %self.socket.display(), "ready");
        tokio::select! {
            done = serving => done,
            never = finish_purchases(home.clone(), daemon.status.clone()) => match never {},
            never = listener.serve(home, daemon) => match never {},
        }
    }
}

/// While no client runs, for a command that has returned or was interrupted, and for a kept deposit that a sweep would take. It
/// begins no purchase.
async fn finish_purchases(home: Home, status: watch::Receiver<Status>) -> Infallible {
    // The folder is opened each time, because a command may have replaced its network or its account.
    let advance = async || -> Result<Option<Duration>> {
        let Some(store) = Account::stored_in(&home).await else { return Ok(None) };
        let left = store.until_next_step().await?;
        // An account reads the node list before its first request, so it is opened only for a step.
        if left != Some(Duration::ZERO) {
            return Ok(left);
        }
        let network = context::network(&home, &home.settings()?)?;
        Account::open(home.clone(), network).await?.advance(false).await
    };
    loop {
        let is_idle = status.borrow().state == State::Disconnected;
        let mut pause = PURCHASE_INTERVAL;
        if is_idle {
            match Box::pin(advance()).await {
                Ok(next) => pause = next.unwrap_or(pause).min(pause),
                Err(error) => {
                    tracing::warn!(%error, "cannot finish a purchase");
                    pause = PURCHASE_RETRY;
                }
            }
        }
        sleep(pause).await;
    }
}
