//! Three mixnodes, an entry and two exits with addresses of both versions, each a process. They charge nothing.

use std::io::Write;
use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use mixnet_rig::directory::{Directory, ask};
use nym_vpnc::gateways::{Choice, Wish};
use nym_vpnc::{Home, ProxySettings, Settings};
use test_support::process::written_bytes;
use tokio::process::Command;

use super::line::{Addressing, Line, shell};
use crate::nym_node::Node;

/// The gateways' countries.
const ENTRY: &str = "CH";
pub const KERNEL_EXIT: &str = "JP";
pub const USER_SPACE_EXIT: &str = "NZ";
const FORWARDING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/systemd/nym-node-forwarding");
/// Of all servers.
pub const IPV4: &str = "203.0.113.1";
pub const IPV6: &str = "2001:db8:1::1";
const DIRECTORY_PORT: u16 = 8000;

pub struct Network {
    pub requester: String,
    /// The gateways come first.
    nodes: Vec<Node>,
    _directory: Directory,
}

impl Network {
    pub async fn start(programs: &Path) -> Result<Self> {
        let routes = Command::new("sh").args(["-ec", "ip route; ip -6 route"]).output().await?;
        ensure!(
            routes.status.success() && routes.stdout.is_empty(),
            "run this in a new network namespace: scripts/bench lines"
        );
        shell(Command::new("sh"), &format!("ip address add {IPV4} dev lo; ip address add {IPV6} dev lo")).await?;
        let mut directory = Directory::at(([0; 16], DIRECTORY_PORT).into(), 30).await;
        let mut policy = tempfile::NamedTempFile::new()?;
        write!(policy, "ExitPolicy accept {IPV4}:*")?;
        let (url, mut nodes) = (format!("http://{IPV4}:{DIRECTORY_PORT}/"), Vec::new());
        let gateway = "--wireguard-enabled --wireguard-free --entry-bind-address=[::]:0 --wireguard-bind-address=[::]:0 \
                       --lp-control-bind-address=[::]:0 --bridge-enabled --bridge-bind-address=[::]:0";
        let entry = format!("entry-gateway {gateway} --location={ENTRY}");
        let [first, second] = [KERNEL_EXIT, USER_SPACE_EXIT].map(|country| {
            format!("exit-gateway {gateway} --location={country} --exit-policy={}", policy.path().display())
        });
        // The first exit takes the devices. The web server is on its machine, which the shipped rules close.
        let forwarding = format!(
            "'{FORWARDING}' start root 2>/dev/null; nft delete chain inet nym_exit input; \
             ip route replace 198.19.0.0/16 dev nymexit1 congctl cubic"
        );
        shell(Command::new("sh"), &forwarding).await?;
        for mode in [&entry, &first, &second, "mixnode", "mixnode", "mixnode"] {
            let line = format!(
                "--log=error --public-ips={IPV4},{IPV6} --mixnet-bind-address=[::]:0 --http-bind-address=[::]:0 --mode={mode}"
            );
            nodes.push(Node::start_at(programs, &url, &line.split(' ').collect::<Vec<_>>()).await?);
        }
        let ip = IPV4.parse()?;
        let addresses: Vec<_> = nodes.iter().map(|node| SocketAddr::new(ip, node.addresses.http.port())).collect();
        directory.describe(&addresses).await;
        let requester: serde_json::Value = ask(addresses[1], "network-requester").await;
        let requester = requester["address"].as_str().context("the exit has no address")?.to_owned();
        Ok(Self { requester, nodes, _directory: directory })
    }

    /// As a user of this line knows it. It has no chain.
    pub fn description(&self, line: &Line) -> Result<nym_network::Network> {
        let host = if line.addressing == Addressing::Ipv6Only { format!("[{IPV6}]") } else { IPV4.to_owned() };
        Ok(nym_network::Network::local("http://127.0.0.1:1", &format!("http://{host}:{DIRECTORY_PORT}/"))?)
    }

    /// Makes this the folder of a VPN user on that line.
    pub fn prepare(&self, folder: &Path, line: &Line, exit: &str, listen: SocketAddr) -> Result<()> {
        let (home, env_file) = (Home::open(folder)?, folder.join("bench.env"));
        self.description(line)?.write_env_file(&env_file)?;
        let [entry, exit] = [ENTRY, exit].map(|country| Wish::Country(country.to_owned()));
        let (gateways, proxy) = (Choice { entry, exit, allow_related: true }, ProxySettings { enabled: true, listen });
        Ok(home.store(&Settings { env_file: Some(env_file), gateways, proxy, ..Settings::default() })?)
    }

    /// Its description as `talk` takes it.
    pub fn details(&self, line: &Line) -> Result<String> {
        Ok(serde_json::to_string(&self.description(line)?.details)?)
    }

    pub fn written_by_gateways(&self) -> Result<Vec<f64>> {
        self.nodes[..3].iter().map(|node| Ok(written_bytes(node.pid()?)?)).collect()
    }
}
