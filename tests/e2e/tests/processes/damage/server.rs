//! A node or a signer as an operator runs it: with its own disk, user and backup, behind a router that forwards its ports.

use std::collections::BTreeMap;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use localnet::{Localnet, Process, beside, command, free_port};
use nym_api::config::ShareBackup;
use nym_api::{Config, instance};
use nym_api_requests::NymApiClient;
use nym_net::Route;
use serde_json::Value;
use tempfile::TempDir;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout};

use crate::processes::faults::SmallDisk;

/// For a server to start, or to notice a change.
pub const TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const SERVICE_USER: u32 = 65534;

/// The error says what went wrong.
pub type Outcome<T = ()> = Result<T, String>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Node,
    Signer,
}

pub struct Server {
    pub kind: Kind,
    pub folder: PathBuf,
    /// The first is the HTTP port.
    pub ports: Vec<Port>,
    /// Only the real root has a second user to run it as.
    pub user: Option<u32>,
    program: PathBuf,
    // The process ends before its disk goes, and the disk before its mount point.
    process: Option<Process>,
    pub disk: Option<SmallDisk>,
    home: TempDir,
}

/// A port of the router.
pub struct Port {
    /// The line of `doctor` that tests it.
    pub check: &'static str,
    pub public: SocketAddr,
    bound: SocketAddr,
    forwarding: Option<JoinHandle<()>>,
}

impl Server {
    /// Runs the localnet's only signer as a process, at the same public address.
    pub async fn signer(network: &mut Localnet) -> Self {
        network.signer(1).stop().await;
        let (earlier, public) = (&network.signers[0], network.signers[0].url().port().unwrap());
        let mut server = Self::new(Kind::Signer, network, vec![Port::new("address", public).await]);
        succeeded(server.run_as(None, &["restore", earlier.home.to_str().unwrap()])).unwrap();
        server.configure(|config| {
            config.base.bind_address = server.ports[0].bound;
            config.base.network_env_file = server.path("network.env").into();
            ShareBackup::store(config, Path::new(&server.path("shares"))).unwrap();
        });
        server.start().await.unwrap();
        server
    }

    /// Creates and bonds a gateway whose payee is its owner.
    pub async fn node(network: &Localnet) -> Self {
        let mut ports = Vec::new();
        for check in ["reachable", "packets", "clients"] {
            ports.push(Port::new(check, free_port().unwrap()).await);
        }
        let mut server = Self::new(Kind::Node, network, ports);
        let [http, packets, clients] = [0, 1, 2].map(|index| (server.ports[index].bound, server.ports[index].public));
        let options = format!(
            "run --init-only --local --accept-operator-terms-and-conditions --public-ips 127.0.0.1 --payee {} \
             --http-bind-address {} --mixnet-bind-address {} --entry-bind-address {} --mixnet-announce-port {} \
             --announce-ws-port {}",
            network.accounts.users[0].address,
            http.0,
            packets.0,
            clients.0,
            packets.1.port(),
            clients.1.port()
        );
        let env = server.path("network.env");
        let arguments: Vec<&str> = ["-c", &env].into_iter().chain(options.split(' ')).collect();
        succeeded(server.run(&arguments)).unwrap();
        server.start().await.unwrap();
        let (key, port) = (server.folder.join(server.identity_file()), http.1.port());
        let bond = format!("bond --host 127.0.0.1 --http-api-port {port} --amount 100nym --private-key");
        as_owner(network, &bond, key.to_str().unwrap()).unwrap();
        server
    }

    fn new(kind: Kind, network: &Localnet, ports: Vec<Port>) -> Self {
        let home = TempDir::new().unwrap();
        let (disk_path, env) = (home.path().join("disk"), home.path().join("network.env"));
        let disk = SmallDisk::mount(disk_path.clone(), "64m");
        fs::copy(network.env_file(), &env).unwrap();
        fs::set_permissions(&env, fs::Permissions::from_mode(0o644)).unwrap();
        let can_give = |path: &Path| chown(path, Some(SERVICE_USER), Some(SERVICE_USER)).is_ok();
        let user = (can_give(home.path()) && can_give(&disk_path)).then_some(SERVICE_USER);
        let mut program = beside(if kind == Kind::Node { "nym-node" } else { "nym-api" }).unwrap();
        if user.is_some() {
            // The build's folder may be closed to that user.
            let copy = home.path().join("program");
            succeeded(Command::new("install").arg(&program).arg(&copy).output().unwrap()).unwrap();
            program = copy;
        }
        Self { kind, folder: disk_path.join("server"), ports, user, program, process: None, disk, home }
    }

    /// A place outside its disk.
    pub fn path(&self, name: &str) -> String {
        self.home.path().join(name).display().to_string()
    }

    pub fn identity_file(&self) -> &'static str {
        if self.kind == Kind::Node { "data/ed25519_identity" } else { "data/private_identity.pem" }
    }

    /// Changes a signer's configuration.
    pub fn configure(&self, change: impl FnOnce(&mut Config)) {
        let file = instance::config_file(&self.folder);
        let mut config = Config::load(&file).unwrap();
        change(&mut config);
        config.store(&file).unwrap();
        self.own_files();
    }

    /// Gives all files to the service's user.
    pub fn own_files(&self) {
        if let Some(user) = self.user {
            // It fails if a temporary file of the running server vanishes meanwhile.
            Command::new("chown").arg("-R").arg(format!("{user}:{user}")).arg(&self.folder).output().unwrap();
        }
    }

    /// Runs one of its commands as the service's user.
    pub fn run(&self, arguments: &[&str]) -> Output {
        self.run_as(self.user, arguments)
    }

    fn run_as(&self, user: Option<u32>, arguments: &[&str]) -> Output {
        let line = self.command_line(user, arguments);
        let mut command = Command::new(&line[0]);
        command.args(&line[1..]).env_clear().env("PATH", std::env::var_os("PATH").unwrap());
        command.env("HOME", self.home.path()).stdin(Stdio::null()).output().unwrap()
    }

    fn command_line(&self, user: Option<u32>, arguments: &[&str]) -> Vec<String> {
        let switch = user.map(|user| format!("setpriv --reuid={user} --regid={user} --clear-groups"));
        let (program, folder) = (self.program.to_str().unwrap(), self.folder.to_str().unwrap());
        let words = switch.iter().flat_map(|switch| switch.split(' ')).chain([program]);
        words.chain(arguments.iter().copied()).chain(["--folder", folder]).map(str::to_owned).collect()
    }

    /// The error is all that a failing `doctor` has printed.
    pub fn doctor(&self) -> Outcome {
        succeeded(self.run(&["doctor"])).map(drop)
    }

    /// Returns once it serves or has ended.
    pub async fn start(&mut self) -> Outcome {
        let line = self.command_line(self.user, &["-c", &self.path("network.env"), "run", "--until-stdin-ends"]);
        let arguments: Vec<&str> = line[1..].iter().map(String::as_str).collect();
        self.process = Some(Process::start(Path::new(&line[0]), &arguments, Path::new(&self.path("log"))).unwrap());
        let has_ended = || self.process.as_ref().and_then(Process::ended).is_some();
        retry(async || if has_ended() { Ok(()) } else { self.serves().await }).await?;
        if has_ended() { self.serves().await } else { Ok(()) }
    }

    pub async fn stop(&mut self) {
        if let Some(process) = self.process.take() {
            process.stop().await;
        }
    }

    pub async fn kill(&mut self) {
        if let Some(process) = self.process.take() {
            process.kill().await;
        }
    }

    pub async fn restart(&mut self) -> Outcome {
        self.stop().await;
        self.start().await
    }

    /// Stops it and restores its backup as root, as the manual does.
    pub async fn restore(&mut self) -> Outcome {
        self.stop().await;
        succeeded(self.run_as(None, &["restore", "--replace", &self.path("backup")]))?;
        let _absent = fs::remove_dir_all(self.folder.join("replaced-1"));
        Ok(())
    }

    /// Whether a node has a Sphinx key and listens, or a signer signs and lists the nodes.
    pub async fn serves(&self) -> Outcome {
        let process = self.process.as_ref().ok_or("it is stopped")?;
        let answer = timeout(TIMEOUT, self.answers()).await.unwrap_or_else(|_| Err("it hangs".to_owned()));
        answer.map_err(|error| {
            let reason = process.ended().unwrap_or(error);
            format!("it does not serve: {reason}; its log ends with:\n{}", process.last_lines(8).join("\n"))
        })
    }

    async fn answers(&self) -> Outcome {
        if self.kind == Kind::Signer {
            let api = self.api();
            let status = api.signer_status().await.map_err(text)?.body;
            require(status.has_signing_keys && !status.signer_disabled, || format!("{status:?}"))?;
            require(api.memory().await.map_err(text)?.is_confirmed, || "its records are not confirmed".into())?;
            return require(!api.described_nodes().await.map_err(text)?.is_empty(), || "it lists no node".into());
        }
        for port in &self.ports {
            TcpStream::connect(port.bound).await.map_err(text)?;
        }
        let keys = self.get("v1/host-information").await?["data"]["keys"].take();
        require(keys["primary_x25519_sphinx_key"]["public_key"].is_string(), || format!("no Sphinx key: {keys}"))
    }

    /// A signer's API, past the router.
    pub fn api(&self) -> NymApiClient {
        NymApiClient::new(format!("http://{}/", self.ports[0].bound).parse().unwrap(), &Route::direct()).unwrap()
    }

    async fn get(&self, route: &str) -> Outcome<Value> {
        let response = reqwest::get(format!("http://{}/api/{route}", self.ports[0].bound)).await;
        let body = response.and_then(reqwest::Response::error_for_status).map_err(text)?.bytes().await;
        serde_json::from_slice(&body.map_err(text)?).map_err(text)
    }

    /// Its keys, accounts, payee and modes, by name. Sphinx keys are left out, because a node replaces them anyway.
    pub async fn identity(&self) -> Outcome<BTreeMap<String, Value>> {
        let mut found: BTreeMap<String, Value> = BTreeMap::new();
        if self.kind == Kind::Signer {
            for name in [self.identity_file(), "data/coconut.pem", "data/options.toml"] {
                found.insert(name.into(), fs::read_to_string(self.folder.join(name)).ok().into());
            }
            let config = Config::load(&instance::config_file(&self.folder)).map_err(text)?;
            found.insert("mnemonic".into(), config.base.mnemonic.map(|words| words.expose().to_owned()).into());
            return Ok(found);
        }
        found = serde_json::from_slice(&succeeded(self.run(&["node-details"]))?).map_err(text)?;
        found.retain(|name, _| !name.contains("sphinx"));
        for (route, pointer) in [
            ("v1/host-information", "/data/keys/ed25519_identity"),
            ("v2/auxiliary-details", "/address"),
            ("v1/roles", ""),
        ] {
            found.insert(route.into(), self.get(route).await?.pointer(pointer).unwrap().clone());
        }
        Ok(found)
    }
}

impl Port {
    async fn new(check: &'static str, public: u16) -> Self {
        let [public, bound] = [public, free_port().unwrap()].map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let mut port = Self { check, public, bound, forwarding: None };
        port.open().await;
        port
    }

    pub async fn open(&mut self) {
        self.close().await;
        let (listener, bound) = (TcpListener::bind(self.public).await.unwrap(), self.bound);
        self.forwarding = Some(tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((mut client, _)) = listener.accept().await {
                while connections.try_join_next().is_some() {}
                connections.spawn(async move {
                    let mut server = TcpStream::connect(bound).await?;
                    client.set_nodelay(true).and(server.set_nodelay(true))?;
                    tokio::io::copy_bidirectional(&mut client, &mut server).await
                });
            }
        }));
    }

    /// Also ends its connections.
    pub async fn close(&mut self) {
        if let Some(forwarding) = self.forwarding.take() {
            forwarding.abort();
            let _cancelled = forwarding.await;
        }
    }
}

/// Runs `nym-cli mixnet operators nymnode` with the account of the node's owner.
pub fn as_owner(network: &Localnet, arguments: &str, last: &str) -> Outcome {
    let mut cli = command("nym-cli").unwrap();
    cli.arg("-c").arg(network.env_file()).args(["mixnet", "operators", "nymnode"]).args(arguments.split(' ')).arg(last);
    succeeded(cli.env("MNEMONIC", network.accounts.users[0].mnemonic.to_string()).output().unwrap()).map(drop)
}

/// The standard output, or else all that the command has printed.
pub fn succeeded(output: Output) -> Outcome<Vec<u8>> {
    if output.status.success() {
        return Ok(output.stdout);
    }
    Err(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// Unlike `eventually`, it returns the last error, so that the other cases still run.
pub async fn retry(mut attempt: impl AsyncFnMut() -> Outcome) -> Outcome {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match attempt().await {
            Err(_) if Instant::now() < deadline => sleep(POLL_INTERVAL).await,
            outcome => return outcome,
        }
    }
}

pub fn require(holds: bool, error: impl FnOnce() -> String) -> Outcome {
    if holds { Ok(()) } else { Err(error()) }
}

pub fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
