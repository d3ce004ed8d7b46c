//! From observed facts to verdicts, without I/O.

use std::fmt::Display;
use std::path::PathBuf;

use nym_program::{Check, Verdict};

use super::Report;

/// With fewer free bytes, a disk counts as full unless a write was seen to succeed.
const MIN_FREE: u64 = 1_000_000;

/// Why a server does not work, or soon will not. Each has one remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "`describe` says it")]
pub enum Cause {
    NotRunning,
    FileOwner,
    Disk,
    DiskLow,
    ClockBehind,
    NodeSilent,
    NodeBehind,
    SecondCopy,
    ShareMissing,
    RecordsMissing,
    Unreachable,
    NotListed,
    Wss,
    TaskStalled,
    FileLimit,
}

/// A connection that gave no usable response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// In the transport's words.
    pub reason: String,
    /// Behind some NAT routers, a machine's connections to its own public address time out.
    pub is_timeout: bool,
}

/// What answers at a server's health route.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// A process with this health model.
    Report(Report),
    /// An earlier release, or another program.
    Foreign,
    /// Nothing.
    Silent(Failure),
}

/// An observation. `None` always means that something was not seen.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "the variants explain their fields")]
pub enum Fact {
    /// Whether a process holds the folder's lock, and what answers at the `address` that the settings bind.
    Process { is_locked: Option<bool>, address: String, answer: Answer },
    /// The first file that the folder's `owner` cannot use.
    Files { folder: PathBuf, owner: u32, foreign: Option<PathBuf> },
    /// The `free` bytes, how many should stay in `reserve`, and whether a write has just succeeded.
    Disk { free: Option<u64>, reserve: u64, takes_writes: Option<bool> },
    /// A write has not ended within so many `seconds`.
    DiskHangs { seconds: u64 },
    /// Whether `file` holds the share that the chain lists for this signer.
    Share { file: PathBuf, epoch: u64, is_held: bool },
    /// What answers at the `address` that others use, and the ID of the process that serves this folder.
    Address { address: String, process: Option<u64>, answer: Answer },
    /// A WebSocket handshake over TLS.
    Wss { address: String, outcome: Result<(), Failure> },
    /// The names of the tasks that have stopped making progress.
    Tasks { stalled: Vec<&'static str> },
    /// The process's `limit` on open files, and how many the server needs for all its connections.
    OpenFiles { limit: Option<usize>, needed: usize },
    /// The process cannot open another file or connection.
    NoFileLeft,
    /// Whether a cause is present, where the observer has decided that.
    Cause(Cause, Option<bool>),
}

/// The label in metrics and reports, the name of the check, what is wrong, and the remedy.
type Description = (&'static str, &'static str, &'static str, &'static str);

impl Cause {
    /// Its name in metrics, alerts and reports.
    pub fn label(self) -> &'static str {
        self.describe().0
    }

    /// A check that has found this cause, followed by the remedy.
    pub fn check(self, found: impl Display) -> Check {
        let (label, name, _, remedy) = self.describe();
        let result = if matches!(self, Self::DiskLow | Self::FileLimit) { Verdict::Doubtful } else { Verdict::Bad };
        Check { cause: Some(label), ..Check::new(name, result, format_args!("{found}: {remedy}")) }
    }

    fn describe(self) -> Description {
        match self {
            Self::NotRunning => {
                ("not_running", "process", "it is not running", "start it, and read its log if it stops again")
            }
            Self::FileOwner => ("file_owner", "files", "the folder's owner cannot use a file", "run this as root"),
            Self::Disk => ("disk", "disk", "its files cannot be written", "make room on the disk, or repair it"),
            Self::DiskLow => ("disk_low", "disk", "its disk is nearly full", "make room on the disk"),
            Self::ClockBehind => ("clock", "clock", "its clock is behind the chain's", "set up time synchronisation"),
            Self::NodeSilent => ("node_silent", "rpc", "its RPC node does not answer", "repair the RPC node"),
            Self::NodeBehind => {
                ("node_behind", "rpc lag", "its RPC node is far behind the network's", "repair the RPC node")
            }
            Self::SecondCopy => (
                "second_copy",
                "address",
                "the network uses another process in place of this one",
                "correct the published address or its DNS record, or stop this copy if it is not meant to serve",
            ),
            Self::ShareMissing => (
                "share_missing",
                "share",
                "it runs without its key share",
                "restore the file from the share backup or with `nym-api restore`, and restart",
            ),
            Self::RecordsMissing => (
                "records_missing",
                "tickets",
                "it refuses tickets, because too few signers confirm that they are unspent",
                "bring back the signers that its log names, or remove from the group those that are gone for good",
            ),
            Self::Unreachable => (
                "unreachable",
                "reachable",
                "others cannot reach its HTTP port",
                "make the published address lead to the HTTP port, through the firewall and any reverse proxy",
            ),
            Self::NotListed => ("not_listed", "listed", "the directory does not list it", "run `nym-node doctor`"),
            Self::Wss => (
                "wss",
                "wss",
                "clients cannot connect over TLS",
                "serve that port with a TLS proxy that passes WebSockets on, and whose certificate is for that name or address",
            ),
            Self::TaskStalled => (
                "task_stalled",
                "tasks",
                "a task that its log names has stopped making progress",
                "check that the disk works, restart the server, and report the task's name as a bug",
            ),
            Self::FileLimit => (
                "file_limit",
                "open files",
                "its limit on open files restricts it to fewer connections",
                "raise the hard limit with LimitNOFILE in its unit, `--ulimit nofile` or `ulimit -n`, and restart it",
            ),
        }
    }
}

impl Fact {
    /// The verdict. It is good only for what was seen to work.
    pub fn judge(&self) -> Check {
        match self {
            Self::Process { is_locked, address, answer } => process(*is_locked, address, answer),
            Self::Files { foreign: None, .. } => Check::new("files", Verdict::Good, "the folder's owner can read them"),
            Self::Files { folder, owner, foreign: Some(file) } => {
                let mut check =
                    Cause::FileOwner.check(format_args!("the folder's owner cannot use {}", file.display()));
                check.detail = format!("{}: chown -RH {owner} {:?}", check.detail, folder.to_string_lossy());
                check
            }
            Self::Disk { free, reserve, takes_writes } => disk(*free, *reserve, *takes_writes),
            Self::DiskHangs { seconds } => Cause::Disk.check(format_args!("a write has been hanging for {seconds} s")),
            Self::Share { file, epoch, is_held: true } => {
                Check::new("share", Verdict::Good, format_args!("{} holds that of DKG epoch {epoch}", file.display()))
            }
            Self::Share { file, epoch, is_held: false } => Cause::ShareMissing.check(format_args!(
                "{} is missing or lacks the share that the chain lists for DKG epoch {epoch}",
                file.display()
            )),
            Self::Address { address, process, answer } => published(address, *process, answer),
            Self::Wss { address, outcome: Ok(()) } => {
                Check::new("wss", Verdict::Good, format_args!("{address} accepts WebSockets over TLS"))
            }
            Self::Wss { address, outcome: Err(failure) } => no_connection(Cause::Wss, address, failure),
            Self::Tasks { stalled } if stalled.is_empty() => Check::new("tasks", Verdict::Good, "none is stalled"),
            Self::Tasks { stalled } => Cause::TaskStalled
                .check(format_args!("these tasks have stopped making progress: {}", stalled.join(", "))),
            Self::OpenFiles { limit: None, .. } => Check::new("open files", Verdict::Unknown, "the limit is not known"),
            Self::OpenFiles { limit: Some(limit), needed } if limit < needed => Cause::FileLimit
                .check(format_args!("the limit on open files is {limit}, and all connections need {needed}")),
            Self::OpenFiles { limit: Some(limit), .. } => {
                Check::new("open files", Verdict::Good, format_args!("the limit is {limit}"))
            }
            Self::NoFileLeft => Cause::FileLimit.check("it has reached its limit on open files, so it cannot connect"),
            Self::Cause(cause, is_present) => {
                let (_, name, found, _) = cause.describe();
                match is_present {
                    Some(true) => cause.check(found),
                    Some(false) => Check::new(name, Verdict::Good, "no fault was found"),
                    None => Check::new(name, Verdict::Unknown, "not observed"),
                }
            }
        }
    }
}

fn process(is_locked: Option<bool>, address: &str, answer: &Answer) -> Check {
    let (result, detail) = match (is_locked, answer) {
        (Some(true), Answer::Report(_)) => (Verdict::Good, format!("it runs, and answers at {address}")),
        (Some(true), Answer::Foreign) => (
            Verdict::Doubtful,
            format!("it runs, but an earlier release or another program answers at {address}: restart it"),
        ),
        (Some(true), Answer::Silent(Failure { reason, .. })) => (
            Verdict::Doubtful,
            format!(
                "it runs, but does not answer at {address} ({reason}): unless it is starting or its options name \
                 another address, read its log"
            ),
        ),
        (_, Answer::Silent(_)) => return Cause::NotRunning.check("it is not running"),
        (Some(false), _) => {
            return Cause::NotRunning.check(format_args!("it is not running, and another process uses {address}"));
        }
        (None, _) => (Verdict::Unknown, format!("a process answers at {address}, but may not be this folder's")),
    };
    Check::new("process", result, detail)
}

fn disk(free: Option<u64>, reserve: u64, takes_writes: Option<bool>) -> Check {
    let space =
        free.map_or_else(|| "the free space is not known".into(), |free| format!("{} MB are free", free / 1_000_000));
    match (free, takes_writes) {
        (_, Some(false)) => Cause::Disk.check(format_args!("a write has failed, and {space}")),
        (Some(..MIN_FREE), None) => Cause::Disk.check("the disk is full"),
        (Some(free), _) if free < reserve => Cause::DiskLow.check(format_args!("only {space}")),
        (Some(_), _) => Check::new("disk", Verdict::Good, space),
        (None, _) => Check::new("disk", Verdict::Unknown, space),
    }
}

fn published(address: &str, process: Option<u64>, answer: &Answer) -> Check {
    match (process, answer) {
        (_, Answer::Silent(failure)) => {
            Check { name: "address", ..no_connection(Cause::Unreachable, address, failure) }
        }
        (None, _) => Check::new(
            "address",
            Verdict::Unknown,
            format_args!("a process answers at {address}, but may not be this one"),
        ),
        (Some(process), Answer::Report(report)) if report.process == process => {
            Check::new("address", Verdict::Good, format_args!("this process answers at {address}"))
        }
        (Some(_), _) => Cause::SecondCopy
            .check(format_args!("the network uses {address}, where another process or machine answers")),
    }
}

fn no_connection(cause: Cause, address: &str, failure: &Failure) -> Check {
    if failure.is_timeout {
        let found = format!("a connection to {address} timed out; unless a NAT router hides it from this machine");
        return Check { result: Verdict::Doubtful, ..cause.check(found) };
    }
    cause.check(format_args!("{address} does not answer ({})", failure.reason))
}

#[cfg(test)]
mod tests {
    use Verdict::{Bad, Doubtful, Good, Unknown};

    use super::*;

    fn report(process: u64) -> Answer {
        Answer::Report(Report { ok: true, process, checks: Vec::new(), rpc: None })
    }

    fn failure(is_timeout: bool) -> Failure {
        Failure { reason: "refused".into(), is_timeout }
    }

    #[test]
    fn each_fact_has_its_verdict_and_each_failure_its_cause_and_remedy() {
        let silent = || Answer::Silent(failure(false));
        let process = |is_locked, answer| Fact::Process { is_locked, address: "here".into(), answer };
        let address = |process, answer| Fact::Address { address: "there".into(), process, answer };
        let disk = |free, takes_writes| Fact::Disk { free, reserve: 500_000_000, takes_writes };
        let share = |is_held| Fact::Share { file: "data/coconut.pem".into(), epoch: 3, is_held };
        let files = |foreign| Fact::Files { folder: "/srv/node".into(), owner: 998, foreign };
        let wss = |outcome| Fact::Wss { address: "gateway:9001".into(), outcome };
        for (fact, result, cause, words) in [
            (process(Some(true), report(1)), Good, None, "it runs"),
            (process(Some(true), Answer::Foreign), Doubtful, None, "restart it"),
            (process(Some(true), silent()), Doubtful, None, "does not answer at here"),
            (process(Some(false), silent()), Bad, Some(Cause::NotRunning), "it is not running: start it"),
            (process(None, silent()), Bad, Some(Cause::NotRunning), "it is not running: start it"),
            (process(Some(false), report(1)), Bad, Some(Cause::NotRunning), "another process uses here"),
            (process(None, report(1)), Unknown, None, "may not be this folder's"),
            (address(Some(1), report(1)), Good, None, "this process answers at there"),
            (address(Some(1), report(2)), Bad, Some(Cause::SecondCopy), "another process or machine"),
            (address(Some(1), Answer::Foreign), Bad, Some(Cause::SecondCopy), "correct the published address"),
            (address(None, report(2)), Unknown, None, "may not be this one"),
            (address(Some(1), silent()), Bad, Some(Cause::Unreachable), "there does not answer (refused)"),
            (address(Some(1), Answer::Silent(failure(true))), Doubtful, Some(Cause::Unreachable), "NAT"),
            (disk(Some(9_000_000_000), None), Good, None, "9000 MB"),
            (disk(Some(400_000_000), None), Doubtful, Some(Cause::DiskLow), "only 400 MB are free: make room"),
            (disk(Some(0), Some(true)), Doubtful, Some(Cause::DiskLow), "only 0 MB"),
            (disk(Some(4096), None), Bad, Some(Cause::Disk), "the disk is full: make room"),
            (disk(Some(9_000_000_000), Some(false)), Bad, Some(Cause::Disk), "a write has failed"),
            (disk(None, None), Unknown, None, "not known"),
            (Fact::DiskHangs { seconds: 10 }, Bad, Some(Cause::Disk), "hanging for 10 s"),
            (Fact::NoFileLeft, Doubtful, Some(Cause::FileLimit), "reached its limit on open files"),
            (share(true), Good, None, "DKG epoch 3"),
            (share(false), Bad, Some(Cause::ShareMissing), "data/coconut.pem is missing"),
            (share(false), Bad, Some(Cause::ShareMissing), "`nym-api restore`"),
            (files(None), Good, None, "can read"),
            (files(Some("data/lock".into())), Bad, Some(Cause::FileOwner), "chown -RH 998 \"/srv/node\""),
            (wss(Ok(())), Good, None, "accepts"),
            (wss(Err(failure(false))), Bad, Some(Cause::Wss), "TLS proxy"),
            (Fact::Tasks { stalled: Vec::new() }, Good, None, "none is stalled"),
            (Fact::Tasks { stalled: vec!["voter", "vitals"] }, Bad, Some(Cause::TaskStalled), "voter, vitals"),
            (Fact::OpenFiles { limit: Some(4096), needed: 4096 }, Good, None, "4096"),
            (Fact::OpenFiles { limit: Some(1024), needed: 4096 }, Doubtful, Some(Cause::FileLimit), "LimitNOFILE"),
            (Fact::OpenFiles { limit: None, needed: 4096 }, Unknown, None, "not known"),
            (Fact::Cause(Cause::Unreachable, Some(true)), Bad, Some(Cause::Unreachable), "firewall"),
            (Fact::Cause(Cause::NodeSilent, Some(false)), Good, None, "no fault"),
            (Fact::Cause(Cause::ClockBehind, None), Unknown, None, "not observed"),
        ] {
            let check = fact.judge();
            assert!(
                (check.result, check.cause) == (result, cause.map(Cause::label)) && check.detail.contains(words),
                "{fact:?}: {check:?}"
            );
        }
    }
}
