//! A node, a signer or a credential proxy without a chain, and what its folder holds.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use localnet::{Process, beside, command};
use nym_network::{Network, NymContracts};
use tempfile::TempDir;
use test_support::eventually;

use crate::processes::faults::SmallDisk;

/// Nothing listens there.
const NOWHERE: &str = "http://127.0.0.1:1/";
const CONTRACT: &str = "n1f627c5z3qetn5qkd7f0q0mf37tjqa9ath8wqcqe8lqkaj5eam9vsmykr9u";

/// How one program is operated.
pub struct Kind {
    pub program: &'static str,
    /// The commands that create a server, before its first start.
    pub setup: &'static [&'static str],
    pub run: &'static str,
    /// What it prints once it serves.
    pub ready: &'static str,
    /// A command that makes the started server's data differ from any other's.
    pub change: Option<&'static str>,
    /// Files of a release that it gets, each with its place in the folder.
    pub fixtures: &'static [(&'static str, &'static str)],
    /// The folders that can be volumes of their own.
    pub parts: &'static [&'static str],
    /// Where its data is, and the options for a backup while it runs.
    pub data: &'static str,
    pub backup_options: &'static str,
    /// The files whose loss or truncation must be noticed in a backup without hashes.
    pub essential: &'static [&'static str],
}

/// The content of each file below a folder, and `None` for each folder.
pub type Snapshot = BTreeMap<String, Option<Vec<u8>>>;

/// A working directory, in which the server's folder is `server` and its backup `media/backup`.
pub struct Machine {
    pub kind: &'static Kind,
    /// The outermost first.
    disks: Vec<SmallDisk>,
    home: TempDir,
}

impl Machine {
    pub fn new(kind: &'static Kind) -> Self {
        let home = TempDir::new().unwrap();
        // In memory, if it may be mounted, because a restore waits for the disk at each file.
        let disks = SmallDisk::mount(home.path().to_owned(), "256m").into_iter().collect();
        let contract = Some(CONTRACT.to_owned());
        let contracts = NymContracts {
            mixnet_contract_address: contract.clone(),
            ecash_contract_address: contract.clone(),
            coconut_dkg_contract_address: contract.clone(),
            group_contract_address: contract.clone(),
            multisig_contract_address: contract,
            ..NymContracts::default()
        };
        let network = Network::local(NOWHERE, NOWHERE).unwrap().with_contracts(contracts);
        network.write_env_file(&home.path().join("network.env")).unwrap();
        fs::create_dir(home.path().join("media")).unwrap();
        Self { kind, disks, home }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    /// Creates a server in place of the one that is there, and starts it once.
    pub async fn create(&self) {
        self.reset("server", &Snapshot::new());
        for line in self.kind.setup {
            self.succeeds(line);
        }
        for (fixture, place) in self.kind.fixtures {
            self.plant(fixture, place);
        }
        assert!(self.start().await.stop().await);
        if let Some(line) = self.kind.change {
            self.succeeds(line);
        }
        let _absent = fs::remove_file(self.path("server").join(self.kind.data).join("spare-space"));
    }

    /// Copies a file of the repository into the server's folder.
    pub fn plant(&self, fixture: &str, place: &str) {
        let content = fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(fixture)).unwrap();
        nym_files::write_private(&self.path("server").join(place), &content).unwrap();
    }

    /// Makes the backup's disk read-only. Each part of the empty folder becomes a new disk in a read-only one, or else the folder itself
    /// does. Returns whether that is allowed here.
    pub fn mount_volumes(&mut self) -> bool {
        let (backup, folder) = (self.snapshot("media"), self.path("server"));
        let mut disks = vec![self.path("media"), folder.clone()];
        disks.extend(self.kind.parts.iter().map(|part| folder.join(part)));
        for path in disks {
            let Some(disk) = SmallDisk::mount(path, "64m") else { return false };
            self.disks.push(disk);
        }
        self.reset("media", &backup);
        for part in self.kind.parts.iter().chain(&[""]) {
            fs::create_dir(folder.join(part).join("lost+found")).unwrap();
        }
        for path in [Some(self.path("media")), (!self.kind.parts.is_empty()).then_some(folder)].into_iter().flatten() {
            assert!(Command::new("mount").args(["-o", "remount,bind,ro"]).arg(&path).status().unwrap().success());
        }
        true
    }

    pub fn run(&self, line: &str) -> Output {
        command(self.kind.program).unwrap().args(self.arguments(line)).current_dir(&self.home).output().unwrap()
    }

    /// Returns all that the command has printed.
    #[track_caller]
    pub fn succeeds(&self, line: &str) -> String {
        let output = self.run(line);
        assert!(output.status.success(), "{} {line}: {}", self.kind.program, said(&output));
        said(&output)
    }

    /// Runs a command under `strace`, which sees its main thread. Also returns the trace.
    pub fn trace(&self, options: &[String], line: &str) -> (Output, String) {
        let mut strace = Command::new("strace");
        strace.args(["-o", "trace"]).args(options).arg(beside(self.kind.program).unwrap()).args(self.arguments(line));
        strace.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).current_dir(&self.home);
        let output = strace.output().expect("this test needs strace");
        (output, fs::read_to_string(self.path("trace")).unwrap())
    }

    /// Returns once it serves.
    pub async fn start(&self) -> Process {
        let (log, arguments) = (self.path("log"), self.arguments(self.kind.run));
        let _absent = fs::remove_file(&log);
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        let process = Process::start(&beside(self.kind.program).unwrap(), &arguments, &log).unwrap();
        eventually("the server's start", async || {
            assert_eq!(process.ended(), None, "{}: {}", self.kind.program, fs::read_to_string(&log).unwrap());
            fs::read_to_string(&log).unwrap().contains(self.kind.ready)
        })
        .await;
        process
    }

    /// A start that ends after its checks of the folder and before it writes to it, because its network is missing.
    pub fn start_without_network(&self) -> String {
        format!("-c missing.env {}", self.kind.run.trim_start_matches("-c NETWORK "))
    }

    pub fn snapshot(&self, folder: &str) -> Snapshot {
        let (folder, mut snapshot) = (self.path(folder), Snapshot::new());
        let mut pending = vec![folder.clone()];
        while let Some(next) = pending.pop() {
            for path in fs::read_dir(next).into_iter().flatten().map(|entry| entry.unwrap().path()) {
                let name = path.strip_prefix(&folder).unwrap().to_str().unwrap().to_owned();
                // A link is neither a file nor a folder of the server's.
                let content = fs::read_link(&path).map(|target| format!("link to {}", target.display()).into_bytes());
                let content = content.ok().or_else(|| path.is_file().then(|| fs::read(&path).unwrap()));
                pending.extend(content.is_none().then_some(path));
                snapshot.insert(name, content);
            }
        }
        snapshot
    }

    /// Gives a folder the content of a snapshot.
    pub fn reset(&self, folder: &str, wanted: &Snapshot) {
        let (found, folder) = (self.snapshot(folder), self.path(folder));
        for (name, content) in found.iter().rev().filter(|(name, content)| wanted.get(*name) != Some(content)) {
            let path = folder.join(name);
            if content.is_some() { fs::remove_file(path) } else { fs::remove_dir(path) }.unwrap();
        }
        for (name, content) in wanted.iter().filter(|(name, content)| found.get(*name) != Some(content)) {
            match content {
                Some(content) => nym_files::write_private(&folder.join(name), content).unwrap(),
                None => fs::create_dir_all(folder.join(name)).unwrap(),
            }
        }
    }

    fn arguments(&self, line: &str) -> Vec<String> {
        let text = |name| self.path(name).display().to_string();
        let words = line.split_whitespace().map(|word| match word {
            "NETWORK" => text("network.env"),
            "MNEMONIC" => bip39::Mnemonic::from_entropy(&[7; 32]).unwrap().to_string(),
            word => word.to_owned(),
        });
        words.chain(["--folder".to_owned(), text("server")]).collect()
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        while self.disks.pop().is_some() {}
    }
}

pub fn said(output: &Output) -> String {
    String::from_utf8_lossy(&[output.stdout.as_slice(), &output.stderr].concat()).into_owned()
}
