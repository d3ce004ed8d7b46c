//! How the three servers start and end: their tasks, their limit on open files, and the paths in their settings. No chain answers.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use localnet::beside;
use nym_network::{Network, NymContracts};
use serde_json::Value;
use tempfile::TempDir;
use test_support::process::{KilledOnDrop, Signal, signal};
use test_support::wait_for;

const NOWHERE: &str = "http://127.0.0.1:1/";
const CONTRACT: &str = "n1f627c5z3qetn5qkd7f0q0mf37tjqa9ath8wqcqe8lqkaj5eam9vsmykr9u";
const MNEMONIC: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";
const NODE: &str = "run --local --public-ips 127.0.0.1 --mode exit-gateway --wireguard-enabled true \
    --mixnet-bind-address 127.0.0.1:0 --http-bind-address 127.0.0.1:0 --entry-bind-address 127.0.0.1:0 \
    --wireguard-bind-address 127.0.0.1:0 --lp-control-bind-address 127.0.0.1:0 --verloc-bind-address 127.0.0.1:0";

/// A server's folder with all roles on, and an empty working directory.
struct Server {
    program: &'static str,
    run: &'static str,
    /// What it prints before its HTTP address when it serves.
    ready: &'static str,
    health_route: &'static str,
    root: TempDir,
}

struct Running {
    child: KilledOnDrop,
    log: PathBuf,
}

impl Server {
    fn new(program: &'static str, run: &'static str, ready: &'static str, health_route: &'static str) -> Self {
        let server = Self { program, run, ready, health_route, root: TempDir::new().unwrap() };
        let contract = || Some(CONTRACT.to_owned());
        let mut network = Network::local(NOWHERE, NOWHERE).unwrap().with_contracts(NymContracts {
            mixnet_contract_address: contract(),
            network_monitors_contract_address: contract(),
            ecash_contract_address: contract(),
            coconut_dkg_contract_address: contract(),
            group_contract_address: contract(),
            multisig_contract_address: contract(),
            ..NymContracts::default()
        });
        network.other_variables.insert("DIRECTORY_CONTRACT_ADDRESS".to_owned(), CONTRACT.to_owned());
        network.write_env_file(&server.path("network.env")).unwrap();
        fs::create_dir(server.path("here")).unwrap();
        fs::create_dir(server.path("elsewhere")).unwrap();
        server
    }

    fn signer() -> Self {
        let ready = r#""started","address":""#;
        let server = Self::new("nym-api", "run -c ../network.env", ready, "v1/api-status/health/checks");
        server.complete(
            "init --bind-address 127.0.0.1:0 --metrics-address 127.0.0.1:0 --enable-zk-nym --enable-monitor --enable-rewarding \
             --enable-history --announce-address http://127.0.0.1:1/",
        );
        server.set("config/config.toml", "validator_rewarder", "enabled", "true");
        server.set("config/config.toml", "validator_rewarder", "block_signing_daily_budget", "1000");
        server
    }

    fn node() -> Self {
        let server = Self::new("nym-node", "run -c ../network.env", "HTTP API at http://", "api/v1/health/checks");
        // A start without a network makes the packet key that later starts use while their chain is silent.
        let first = format!("{NODE} --wireguard-free true --exit-policy ../policy --until-stdin-ends");
        fs::write(server.path("policy"), "ExitPolicy accept 127.0.0.1:1\n").unwrap();
        server.complete(&first);
        server
    }

    fn proxy() -> Self {
        let run = "run -c ../network.env --bind-address 127.0.0.1:0";
        Self::new("nym-credential-proxy", run, "serving http://", "api/public/v1/health/checks")
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Changes a value in a settings file of its folder.
    fn set(&self, file: &str, section: &str, key: &str, value: &str) {
        let file = self.path("folder").join(file);
        let text = fs::read_to_string(&file).unwrap();
        let section = text.find(&format!("[{section}]\n")).unwrap();
        let start = section + text[section..].find(&format!("\n{key} = ")).unwrap() + 1;
        let end = start + text[start..].find('\n').unwrap();
        fs::write(file, format!("{}{key} = {value}{}", &text[..start], &text[end..])).unwrap();
    }

    /// Starts the program after the shell commands of `setup`.
    fn spawn(&self, setup: &str, arguments: &str) -> Running {
        let log = self.path("log");
        let output = File::create(&log).unwrap();
        let mut command = Command::new("/bin/sh");
        command.args(["-ec", &format!("{setup}\nexec \"$0\" \"$@\"")]).arg(beside(self.program).unwrap());
        command.args(arguments.split(' ')).arg("--folder").arg(self.path("folder"));
        command.current_dir(self.path("here")).env_clear().env("HOME", self.path("home"));
        command.envs([("NYMAPI_MNEMONIC_ARG", MNEMONIC), ("NYM_CREDENTIAL_PROXY_MNEMONIC", MNEMONIC)]);
        command.env("RUST_LOG", "info,sqlx=warn,nym_io::supervisor=debug");
        let child = command.stdin(Stdio::null()).stdout(output.try_clone().unwrap()).stderr(output).spawn();
        Running { child: KilledOnDrop(child.unwrap()), log }
    }

    fn complete(&self, arguments: &str) {
        let (code, log) = self.spawn("", arguments).end();
        assert_eq!(code, Some(0), "{log}");
    }

    /// Runs it until it serves, and returns its HTTP address too.
    fn serve(&self, setup: &str) -> (Running, SocketAddr) {
        let mut running = self.spawn(setup, self.run);
        let mut address = None;
        wait_for(|| {
            assert!(running.child.0.try_wait().unwrap().is_none(), "{}", running.log());
            let log = running.log();
            address =
                log.split_once(self.ready).and_then(|(_, rest)| rest.split_once(['"', '/', '\n'])?.0.parse().ok());
            address.is_some()
        });
        (running, address.unwrap())
    }

    /// The result of one of the running server's checks, if it has made that yet.
    fn check(&self, address: SocketAddr, name: &str) -> Option<String> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let asking = async { reqwest::get(format!("http://{address}/{}", self.health_route)).await?.text().await };
        let report: Value =
            serde_json::from_str(&runtime.block_on(async { test_support::in_time(asking).await }).unwrap()).unwrap();
        let check = report["checks"].as_array().unwrap().iter().find(|check| check["name"] == name)?;
        Some(check["result"].as_str().unwrap().to_owned())
    }
}

impl Running {
    fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    fn end(mut self) -> (Option<i32>, String) {
        wait_for(|| self.child.0.try_wait().unwrap().is_some());
        (self.child.0.wait().unwrap().code(), self.log())
    }

    fn stop(self) -> String {
        signal(self.child.0.id(), Signal::SIGTERM).unwrap();
        let (code, log) = self.end();
        assert!(code == Some(0) && !log.contains("` has ended"), "{code:?}: {log}");
        log
    }
}

/// Some of the `expected` tasks run only with a role, and so show that the roles are on.
fn assert_each_panic_ends_the_process(new: fn() -> Server, expected: &[&str]) {
    let server = new();
    let (running, address) = server.serve("");
    wait_for(|| server.check(address, "tasks").is_some_and(|result| result == "good"));
    let log = running.stop();
    let name_in = |line: &str| Some(line.split_once("the task `")?.1.split_once("` has started")?.0.to_owned());
    let names: BTreeSet<_> = log.lines().filter_map(name_in).collect();
    eprintln!("{} has {} tasks: {names:?}", server.program, names.len());
    assert!(!names.is_empty() && expected.iter().all(|name| names.contains(*name)), "{log}");

    let is_development_build =
        beside(server.program).unwrap().canonicalize().unwrap().parent().unwrap().ends_with("debug");
    let inject = |names: &[String]| {
        let server = new();
        for name in names {
            let setup = format!("export NYM_PANIC_IN_TASK='{name}'");
            if is_development_build {
                let (code, log) = server.spawn(&setup, server.run).end();
                let error = format!("error: the task `{name}` has panicked");
                assert!(code == Some(1) && log.contains(&error), "{code:?}: {log}");
            } else {
                server.serve(&setup).0.stop();
            }
        }
    };
    // A node's start mostly waits for the silent chain.
    let names = Vec::from_iter(names);
    std::thread::scope(|scope| {
        for names in names.chunks(8) {
            scope.spawn(|| inject(names));
        }
    });
}

#[test]
fn a_panic_in_any_task_ends_a_signer() {
    let roles = ["voter", "key generation", "monitor purchases", "epoch driver", "validator rewarder", "history"];
    assert_each_panic_ends_the_process(Server::signer, &roles);
}

#[test]
fn a_panic_in_any_task_ends_a_node() {
    let roles = ["payouts", "VPN", "verloc port", "directory entries", "monitor agents", "client database"];
    assert_each_panic_ends_the_process(Server::node, &roles);
}

#[test]
fn a_panic_in_any_task_ends_a_credential_proxy() {
    assert_each_panic_ends_the_process(Server::proxy, &["deposits"]);
}

#[test]
fn a_server_raises_its_limit_on_open_files_and_reports_a_low_one() {
    for server in [Server::signer(), Server::node(), Server::proxy()] {
        let (running, address) = server.serve("ulimit -Sn 300; ulimit -Hn 900");
        let limits = fs::read_to_string(format!("/proc/{}/limits", running.child.0.id())).unwrap();
        let limit = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
        assert_eq!(limit.split_whitespace().next(), Some("900"), "{}", server.program);
        assert_eq!(server.check(address, "open files").unwrap(), "doubtful");
        let log = running.stop();
        assert!(log.contains("the limit on open files is 900"), "{log}");
    }
}

#[test]
fn a_node_answers_while_more_peers_call_than_it_has_open_files() {
    let server = Server::node();
    let (running, address) = server.serve("ulimit -n 600");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let asking = async { reqwest::get(format!("http://{address}/api/v1/announcement")).await?.text().await };
    let announcement: Value = serde_json::from_str(&runtime.block_on(asking).unwrap()).unwrap();
    let ports =
        ["/data/mix_port", "/data/websockets/ws_port"].map(|key| announcement.pointer(key).unwrap().as_u64().unwrap());
    let ports = ports.map(|port| u16::try_from(port).unwrap());
    let peers: Vec<_> =
        ports.iter().cycle().take(800).map(|port| TcpStream::connect(("127.0.0.1", *port)).unwrap()).collect();
    let descriptors = || test_support::process::descriptors(running.child.0.id()).unwrap();
    wait_for(|| descriptors() >= 340.0);
    for _ in 0..5 {
        assert_eq!(server.check(address, "open files").unwrap(), "doubtful");
    }
    drop(peers);
    let log = running.stop();
    assert!(!log.contains("Too many open files"), "{log}");
}

fn names_in(folder: &Path) -> Vec<String> {
    let entries = folder.read_dir().into_iter().flatten();
    entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

#[test]
fn a_share_backup_does_not_depend_on_the_working_directory() {
    // The folder as it is written, where an earlier release has left copies, and where they go.
    for (written, existing, used) in [
        ("", None, None),
        ("shares", None, Some("folder/shares")),
        ("~/shares", None, Some("home/shares")),
        ("shares", Some("here/shares"), Some("here/shares")),
        ("~/shares", Some("here/~/shares"), Some("here/~/shares")),
    ] {
        let server = Server::signer();
        fs::write(server.path("folder/data/options.toml"), format!("[share_backup]\nfolder = '{written}'\n")).unwrap();
        existing.inspect(|folder| fs::create_dir_all(server.path(folder)).unwrap());
        let before = names_in(&server.path("here"));
        for setup in ["", "cd ../elsewhere"] {
            let log = server.serve(setup).0.stop();
            assert_eq!(log.matches("is a relative path").count(), usize::from(used.is_some()), "{log}");
            // Each start marks the folder that it uses.
            used.inspect(|folder| fs::remove_file(server.path(folder).join("owner")).unwrap());
            assert_eq!(names_in(&server.path("here")), before, "{written}");
            assert_eq!(names_in(&server.path("elsewhere")), [""; 0], "{written}");
        }
    }
}

#[test]
fn files_with_relative_paths_are_found_from_any_working_directory() {
    let signer = Server::signer();
    signer.serve("").0.stop();
    for name in names_in(&signer.path("folder/data")).iter().filter(|name| name.ends_with("identity.pem")) {
        fs::rename(signer.path("folder/data").join(name), signer.path("here").join(name)).unwrap();
        let key = name.replace(".pem", "_key_file");
        signer.set("config/config.toml", "base.storage_paths", &key, &format!("'{name}'"));
    }
    let node = Server::node();
    fs::rename(node.path("policy"), node.path("here/policy")).unwrap();
    node.set("config/config.toml", "service_providers", "exit_policy_file", "'policy'");
    for server in [signer, node] {
        for setup in ["", "cd ../elsewhere"] {
            let log = server.serve(setup).0.stop();
            assert!(log.contains("is a relative path, and is taken as") && log.contains("/here/"), "{log}");
        }
        assert_eq!(names_in(&server.path("elsewhere")), [""; 0]);
    }
}

#[test]
fn a_refused_start_writes_nothing() {
    let new = |program| Server::new(program, "", "", "");
    for (server, arguments, reason) in [
        (new("nym-node"), NODE.to_owned(), "needs a policy"),
        (new("nym-node"), format!("{NODE} --open-proxy --enforce-zk-nyms true"), "ecash contract"),
        (new("nym-node"), format!("{NODE} --open-proxy --payee nobody"), "payee"),
        (new("nym-api"), "init --enable-zk-nym".to_owned(), "announce_address"),
        (new("nym-credential-proxy"), "run -c ../network.env --http-auth-token short".to_owned(), "token"),
    ] {
        let (code, log) = server.spawn("", &arguments).end();
        assert!(code != Some(0) && log.contains(reason) && !server.path("folder").exists(), "{arguments}: {log}");
    }
    let signer = Server::signer();
    let options = fs::read(signer.path("folder/data/options.toml")).unwrap();
    assert_eq!(signer.spawn("", "run -c missing.env --share-backup shares").end().0, Some(3));
    assert_eq!(fs::read(signer.path("folder/data/options.toml")).unwrap(), options);
}
