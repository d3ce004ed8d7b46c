//! What happens to a running node and signer after their first day. In each case the server works as before, or `doctor` fails and
//! names the cause, and its remedy works. No case changes a key, an account or a payee.

mod restore;
mod server;

use std::collections::BTreeMap;
use std::fs;
use std::net::Ipv4Addr;
use std::os::unix::fs::chown;
use std::path::Path;
use std::process::Command;

use localnet::{Localnet, Setup};
use serde_json::Value;
use server::{Kind, Outcome, Server, TIMEOUT, as_owner, require, retry, succeeded, text};
use tokio::time::timeout;

use crate::processes::user::TYPE;

const NEW_IP: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Delete,
    /// An empty file takes its place, as after an interrupted copy.
    Truncate,
    /// It becomes root's.
    Chown,
}

/// Files are named relative to the server's folder.
#[derive(Debug)]
enum Case {
    /// `doctor`, its remedy, and a restart.
    File(Fault, String),
    /// A restart without all the files that `doctor` did not miss.
    Tolerated(Fault, Vec<String>),
    FullDisk,
    ClosedPort(&'static str),
    Move,
    Copy,
    NewAddress,
}

/// What a failing `doctor` advises for a file.
enum Remedy {
    Command(String),
    Restore,
    Restart,
}

/// The cases of one server.
struct Table<'a> {
    network: &'a Localnet,
    server: &'a mut Server,
    /// For a node, the signer that tests it from outside.
    directory: Option<&'a mut Server>,
    identity: BTreeMap<String, Value>,
    failures: Vec<String>,
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_server_works_as_before_or_doctor_names_the_remedy() {
    run_tables(false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "it restarts the server for each file: scripts/test --all"]
async fn a_damaged_server_restarts_after_every_case() {
    run_tables(true).await;
}

async fn run_tables(is_whole: bool) {
    let mut network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    network.make_keys().await.unwrap();
    let mut signer = Server::signer(&mut network).await;
    let mut node = Server::node(&network).await;
    if node.user.is_none() {
        eprintln!("SKIPPED: no file is given to another user, because there is only one");
    }
    // The node comes first, because it knows only the signer's first address.
    let mut failures = Table::new(&network, &mut node, Some(&mut signer)).await.run(is_whole).await;
    node.stop().await;
    failures.extend(Table::new(&network, &mut signer, None).await.run(is_whole).await);
    signer.stop().await;
    network.discard().await.unwrap();
    assert!(failures.is_empty(), "{} cases have failed:\n\n{}", failures.len(), failures.join("\n\n"));
}

impl<'a> Table<'a> {
    /// Takes a backup of the healthy server, and a plain copy.
    async fn new(network: &'a Localnet, server: &'a mut Server, directory: Option<&'a mut Server>) -> Self {
        retry(async || server.doctor()).await.unwrap_or_else(|said| panic!("before any damage:\n{said}"));
        let identity = server.identity().await.unwrap();
        check_table_of_files(server);
        server.stop().await;
        succeeded(server.run(&["backup", &server.path("backup")])).unwrap();
        copy("-a", &server.folder, Path::new(&server.path("original"))).unwrap();
        server.start().await.unwrap();
        Self { network, server, directory, identity, failures: Vec::new() }
    }

    /// Returns the failures.
    async fn run(mut self, is_whole: bool) -> Vec<String> {
        for case in self.cases(is_whole).await {
            let outcome = match self.apply(&case).await {
                Ok(()) => self.works_as_before().await,
                failed => failed,
            };
            if let Err(error) = &outcome {
                let said = self.server.doctor().err().unwrap_or_else(|| "it passes".to_owned());
                self.fail(&format!("{case:?}"), &format!("{error}\n-- doctor afterwards:\n{said}"));
            }
            if let Err(error) = self.reset(&case, outcome.is_ok()).await {
                self.fail("the remaining cases were not run", &error);
                break;
            }
        }
        self.failures
    }

    fn fail(&mut self, case: &str, error: &str) {
        self.failures.push(format!("== {:?}, {case}: {error}", self.server.kind));
    }

    /// Unless the table is whole, this examines the files without a restart.
    async fn cases(&mut self, is_whole: bool) -> Vec<Case> {
        let (files, mut cases) = (files_in(&self.server.folder), Vec::new());
        assert!(files.iter().any(|file| file == self.server.identity_file()), "{files:?}");
        let faults = [Some(Fault::Delete), Some(Fault::Truncate), self.server.user.map(|_| Fault::Chown)];
        for fault in faults.into_iter().flatten() {
            let mut tolerated = Vec::new();
            for file in &files {
                if fault == Fault::Truncate && is_empty(&self.server.folder.join(file)) {
                    continue;
                }
                if is_whole {
                    cases.push(Case::File(fault, file.clone()));
                } else if !file.contains(".sqlite") {
                    // SQLite's files cannot be taken from a running process and put back.
                    match self.probe(fault, file).await {
                        Ok(is_tolerated) => tolerated.extend(is_tolerated.then(|| file.clone())),
                        Err(error) => self.fail(&format!("{fault:?} {file}"), &error),
                    }
                }
            }
            cases.extend((!tolerated.is_empty()).then_some(Case::Tolerated(fault, tolerated)));
        }
        cases.push(if is_whole { Case::Copy } else { Case::File(Fault::Delete, self.server.identity_file().into()) });
        cases.extend(self.server.disk.as_ref().map(|_| Case::FullDisk));
        cases.extend(self.server.ports.iter().map(|port| Case::ClosedPort(port.check)));
        cases.push(Case::Move);
        cases.extend((is_whole || self.server.kind == Kind::Signer).then_some(Case::NewAddress));
        cases
    }

    /// Damages a file, asks `doctor`, and puts the file back. Returns whether `doctor` has passed.
    async fn probe(&self, fault: Fault, file: &str) -> Outcome<bool> {
        let (path, aside) = (self.server.folder.join(file), self.server.folder.with_file_name("aside"));
        let _absent = fs::remove_file(&aside);
        fs::hard_link(&path, &aside).map_err(text)?;
        self.damage(fault, file)?;
        let remedy = self.diagnose(file).await;
        fs::rename(&aside, &path).map_err(text)?;
        self.server.own_files();
        Ok(remedy?.is_none())
    }

    fn damage(&self, fault: Fault, file: &str) -> Outcome {
        let (path, user) = (self.server.folder.join(file), self.server.user);
        let done = match fault {
            Fault::Delete => fs::remove_file(&path),
            Fault::Truncate => fs::remove_file(&path)
                .and_then(|()| nym_files::owner_only().write(true).create(true).truncate(true).open(&path))
                .and_then(|_| chown(&path, user, user)),
            Fault::Chown => chown(&path, Some(0), Some(0)),
        };
        done.map_err(|error| format!("the test cannot damage {file}: {error}"))
    }

    /// `None` if `doctor` passes and the server serves.
    async fn diagnose(&self, file: &str) -> Outcome<Option<Remedy>> {
        let Err(said) = self.server.doctor() else {
            return self.server.serves().await.map(|()| None).map_err(|error| format!("doctor passes, but {error}"));
        };
        let name = file.rsplit('/').next().unwrap();
        let remedy = failed_lines(&said).filter(|line| line.contains(name)).find_map(Remedy::of);
        remedy.map(Some).ok_or_else(|| format!("doctor does not name the file with a remedy:\n{said}"))
    }

    /// Causes the fault, and follows the remedy.
    async fn apply(&mut self, case: &Case) -> Outcome {
        match case {
            Case::File(fault, file) => self.damage_file(*fault, file).await,
            Case::Tolerated(fault, files) => {
                files.iter().try_for_each(|file| self.damage(*fault, file))?;
                self.server.restart().await
            }
            Case::FullDisk => self.fill_disk().await,
            Case::ClosedPort(check) => {
                let index = self.server.ports.iter().position(|port| port.check == *check).unwrap();
                self.server.ports[index].close().await;
                self.clear_directory().await?;
                let remedy = if self.server.kind == Kind::Node { "firewall" } else { "open its port" };
                self.doctor_names(check, remedy).await?;
                self.server.ports[index].open().await;
                self.clear_directory().await
            }
            Case::Move => {
                self.server.stop().await;
                let moved = self.server.folder.with_file_name("moved");
                fs::rename(&self.server.folder, &moved).map_err(text)?;
                self.server.folder = moved;
                self.server.start().await
            }
            Case::Copy => {
                self.server.stop().await;
                let copied = self.server.folder.with_file_name("copied");
                copy("-a", &self.server.folder, &copied)?;
                let original = std::mem::replace(&mut self.server.folder, copied);
                self.server.start().await?;
                fs::remove_dir_all(original).map_err(text)
            }
            Case::NewAddress => self.change_address().await,
        }
    }

    async fn damage_file(&mut self, fault: Fault, file: &str) -> Outcome {
        if file.ends_with("-wal") || file.ends_with("-shm") {
            // Operators meet these files after a crash.
            self.server.kill().await;
            self.damage(fault, file)?;
            let _diagnosed_below = self.server.start().await;
        } else {
            self.damage(fault, file)?;
        }
        match self.diagnose(file).await? {
            Some(Remedy::Command(line)) => {
                succeeded(Command::new("sh").args(["-c", &line]).output().unwrap())?;
            }
            Some(Remedy::Restore) => self.server.restore().await?,
            Some(Remedy::Restart) | None => {}
        }
        self.server.restart().await
    }

    async fn fill_disk(&mut self) -> Outcome {
        self.server.disk.as_ref().unwrap().fill();
        self.doctor_names("disk", "make room").await?;
        if self.server.kind == Kind::Signer {
            let api = self.server.api();
            retry(async || {
                let status = api.signer_status().await.map_err(text)?.body;
                require(status.signer_disabled, || "its status still says that it issues".into())
            })
            .await?;
        } else {
            self.server.serves().await?;
        }
        // Both restart, and a node mixes even if it cannot store a Sphinx key.
        self.server.stop().await;
        let mut keys = files_in(&self.server.folder).into_iter().filter(|file| file.contains("sphinx"));
        keys.try_for_each(|file| self.damage(Fault::Delete, &file))?;
        self.server.disk.as_ref().unwrap().fill();
        self.server.start().await?;
        self.server.disk.as_ref().unwrap().free();
        Ok(())
    }

    async fn change_address(&mut self) -> Outcome {
        let (check, old) = (self.server.ports[0].check, self.server.ports[0].public);
        for port in &mut self.server.ports {
            port.public.set_ip(NEW_IP.into());
            port.open().await;
        }
        self.clear_directory().await?;
        self.doctor_names(check, &old.ip().to_string()).await?;
        self.server.stop().await;
        if self.server.kind == Kind::Signer {
            let url = format!("http://{}/", self.server.ports[0].public).parse().unwrap();
            self.server.configure(|config| config.ecash_signer.announce_address = Some(url));
        } else {
            let ip = NEW_IP.to_string();
            succeeded(self.server.run(&["run", "--init-only", "--public-ips", &ip, "--write-changes"]))?;
            as_owner(self.network, "settings update-config --host", &ip)?;
        }
        self.server.start().await?;
        self.clear_directory().await
    }

    /// A signer repeats its last test of a node for up to a minute, unless it is restarted.
    async fn clear_directory(&mut self) -> Outcome {
        match &mut self.directory {
            Some(signer) => signer.restart().await,
            None => Ok(()),
        }
    }

    async fn doctor_names(&self, check: &str, words: &str) -> Outcome {
        retry(async || {
            let said = self.server.doctor().err().ok_or("doctor passes")?;
            let fits = |line: &str| line.split_whitespace().nth(1) == Some(check) && line.contains(words);
            let is_named = failed_lines(&said).any(fits);
            require(is_named, || format!("doctor does not fail `{check}` with \"{words}\":\n{said}"))
        })
        .await
    }

    async fn works_as_before(&self) -> Outcome {
        retry(async || self.server.serves().await).await?;
        retry(async || self.server.doctor()).await.map_err(|said| format!("doctor still fails:\n{said}"))?;
        let now = self.server.identity().await?;
        let changed: Vec<_> = self.identity.iter().filter(|(name, value)| now.get(*name) != Some(*value)).collect();
        require(now == self.identity, || format!("these have changed: {changed:?}"))?;
        if self.server.kind == Kind::Signer {
            let name = format!("buyer-{}", rand::random::<u64>());
            let user = self.network.user(&self.network.accounts.users[1], &name).await.map_err(text)?;
            let bought = timeout(TIMEOUT, user.buy(TYPE)).await.map_err(text).and_then(|bought| bought.map_err(text));
            bought.map_err(|error| format!("it issues no ticketbook: {error}"))?;
        }
        Ok(())
    }

    /// Gives the next case a healthy server with all its files.
    async fn reset(&mut self, case: &Case, has_passed: bool) -> Outcome {
        if !has_passed {
            self.server.kill().await;
            self.server.disk.iter().for_each(|disk| disk.free());
            for port in &mut self.server.ports {
                port.open().await;
            }
            self.clear_directory().await?;
            self.server.restore().await?;
        }
        let files = match case {
            Case::File(_, file) => std::slice::from_ref(file),
            Case::Tolerated(_, files) => files.as_slice(),
            _ => &[],
        };
        let original = self.server.path("original");
        for file in files.iter().filter(|file| !file.contains(".sqlite")) {
            if is_empty(&self.server.folder.join(file)) && !is_empty(&Path::new(&original).join(file)) {
                self.damage(Fault::Delete, file)?;
            }
        }
        if !files.is_empty() {
            // Some versions of `cp` fail when they skip an existing file.
            let _skipped = copy("-anT", Path::new(&original), &self.server.folder);
        }
        self.server.own_files();
        if has_passed { Ok(()) } else { self.server.start().await }
    }
}

impl Remedy {
    fn of(line: &str) -> Option<Self> {
        match line.find("chown -R") {
            Some(start) => line[start..].split('`').next().map(|command| Self::Command(command.to_owned())),
            None if line.contains("restore") => Some(Self::Restore),
            None => line.contains("restart").then_some(Self::Restart),
        }
    }
}

/// The server has worked in a network, and has written no file that its table lacks.
fn check_table_of_files(server: &Server) {
    let (stray, backup) = (server.folder.join("data/stray"), server.path("while-running"));
    fs::write(&stray, "").unwrap();
    let mut arguments = vec!["backup", &backup, "--log", "info"];
    arguments.extend((server.kind == Kind::Node).then_some("--without-clients"));
    restore::assert_only_stray_is_unknown(&String::from_utf8_lossy(&server.run(&arguments).stderr));
    fs::remove_file(stray).unwrap();
}

/// The failed checks, or the error with which a start would end.
fn failed_lines(said: &str) -> impl Iterator<Item = &str> {
    said.lines().filter(|line| line.starts_with("FAILED") || line.starts_with("error:"))
}

/// All files of a server's folder, except those that are being written under a temporary name.
fn files_in(folder: &Path) -> Vec<String> {
    let list = || {
        let found = Command::new("find").arg(folder).args(["-type", "f", "-printf", "%P\\n"]).output().unwrap();
        String::from_utf8(found.stdout).unwrap().lines().map(str::to_owned).collect::<Vec<_>>()
    };
    let (mut files, again) = (list(), list());
    files.retain(|file| again.contains(file));
    files.sort();
    files
}

fn is_empty(file: &Path) -> bool {
    file.metadata().is_ok_and(|found| found.len() == 0)
}

fn copy(options: &str, from: &Path, to: &Path) -> Outcome {
    succeeded(Command::new("cp").arg(options).args([from, to]).output().unwrap()).map(drop)
}
