//! Programs as processes of their own, with their log and their end.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;
use std::{env, fs, io};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::process::ChildStdin;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::error::LocalnetError;

/// How long it may take to write what it has to write once it was told to end.
const STOP_PATIENCE: Duration = Duration::from_secs(15);
/// Lines of a log that an error quotes.
const QUOTED_LINES: usize = 3;
/// Variables that are handed on. Those of our programs stay here: a program goes by what it is told, and nothing else.
const ENVIRONMENT: [&str; 6] = ["HOME", "NYM_WASM_CACHE", "PATH", "RUST_BACKTRACE", "RUST_LOG", "TMPDIR"];

/// A program that runs. It is killed when this is dropped; [`Process::stop`] lets it end by itself.
#[derive(Debug)]
pub struct Process {
    pid: u32,
    log: PathBuf,
    // Never written to. The system closes it when this process ends, also when it is killed.
    _input: ChildStdin,
    ended: watch::Receiver<Option<io::Result<ExitStatus>>>,
    watcher: JoinHandle<()>,
}

impl Process {
    /// Starts the program; what it writes to its outputs is added to the file `log`. Its input ends with this process,
    /// however that ends.
    pub fn start(program: &Path, arguments: &[&str], log: &Path) -> Result<Self, LocalnetError> {
        let output = |source| LocalnetError::Write { file: log.to_owned(), source };
        let errors = fs::OpenOptions::new().create(true).append(true).open(log).map_err(output)?;
        let outputs = errors.try_clone().map_err(output)?;
        let mut child = tokio::process::Command::from(clean(program))
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(outputs)
            .stderr(errors)
            .kill_on_drop(true)
            .spawn()
            .map_err(|source| LocalnetError::Program { file: program.to_owned(), source })?;
        let pid = child.id().expect("nobody has waited for it yet");
        let input = child.stdin.take().expect("it has been asked for");
        let (sender, ended) = watch::channel(None);
        let watcher = tokio::spawn(async move {
            let how = child.wait().await;
            sender.send_replace(Some(how));
        });
        Ok(Self { pid, log: log.to_owned(), _input: input, ended, watcher })
    }

    /// Starts a `nym-api` or `nym-node`, given as program and arguments, so that it ends with this process, however that ends.
    pub(crate) fn start_service(command: &[String], log: &Path) -> Result<Self, LocalnetError> {
        let arguments: Vec<&str> = command[1..].iter().map(String::as_str).chain(["--until-stdin-ends"]).collect();
        Self::start(command[0].as_ref(), &arguments, log)
    }

    /// What to tell of one that should serve and does not.
    pub(crate) fn failure(&self) -> String {
        let how = self.ended().unwrap_or_else(|| "does not answer".to_owned());
        format!("it {how}; its log {} ends with: {}", self.log.display(), self.last_lines(QUOTED_LINES).join(" / "))
    }

    /// Number of the process.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Where its outputs go.
    pub fn log(&self) -> &Path {
        &self.log
    }

    /// How it ended, if it has.
    pub fn ended(&self) -> Option<String> {
        self.ended.borrow().as_ref().map(|how| match how {
            Ok(status) => format!("ended ({status})"),
            Err(error) => format!("cannot be watched ({error})"),
        })
    }

    /// The last lines that it wrote, so many at most.
    pub fn last_lines(&self, most: usize) -> Vec<String> {
        let text = fs::read_to_string(&self.log).unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(most)..].iter().map(|&line| line.to_owned()).collect()
    }

    /// The most memory that it has held, in KiB; `None` once it has ended.
    pub fn peak_memory(&self) -> Option<u64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.pid)).ok()?;
        status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?.trim().trim_end_matches(" kB").parse().ok()
    }

    /// Lets it stand still: its sockets stay open and nothing answers.
    pub fn pause(&self) {
        self.send(Signal::SIGSTOP);
    }

    /// Lets it go on.
    pub fn resume(&self) {
        self.send(Signal::SIGCONT);
    }

    /// Ends it at once, as a power cut does.
    pub async fn kill(mut self) {
        self.send(Signal::SIGKILL);
        // It fails when nobody watches any more, which is after the end, too.
        let _ = self.ended.wait_for(Option::is_some).await;
    }

    /// Tells it to end and waits until it has; one that does not is killed. Returns whether it says that all went well.
    pub async fn stop(mut self) -> bool {
        self.send(Signal::SIGTERM);
        let end = self.ended.wait_for(Option::is_some);
        match tokio::time::timeout(STOP_PATIENCE, end).await {
            Ok(how) => how.is_ok_and(|how| matches!(&*how, Some(Ok(status)) if status.success())),
            Err(_) => {
                tracing::warn!(pid = self.pid, log = %self.log.display(), "the process did not stop in time; killing it");
                false
            }
        }
    }

    fn send(&self, signal: Signal) {
        // Until its watcher is gone, the number is nobody else's.
        if self.ended.has_changed().is_ok() {
            let sent = i32::try_from(self.pid).map(|pid| kill(Pid::from_raw(pid), signal));
            tracing::debug!(pid = self.pid, %signal, ?sent, "signalled");
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // With the watcher goes the child, but not at once.
        self.send(Signal::SIGKILL);
        self.watcher.abort();
    }
}

/// The program of this name beside the one that runs. Tests run in a folder below their programs.
pub fn beside(name: &str) -> Result<PathBuf, LocalnetError> {
    let own = env::current_exe().map_err(|source| LocalnetError::Program { file: name.into(), source })?;
    let folder = own.ancestors().skip(1).find(|folder| !folder.ends_with("deps")).unwrap_or(Path::new("."));
    Ok(folder.join(name))
}

/// A program of this project that is run once, in the clean environment that [`Process`]es have.
///
/// # Errors
/// When there is none beside this one.
pub fn command(name: &str) -> Result<Command, LocalnetError> {
    let file = beside(name)?;
    match file.metadata() {
        Ok(_) => Ok(clean(&file)),
        Err(source) => Err(LocalnetError::Program { file, source }),
    }
}

fn clean(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.env_clear().envs(ENVIRONMENT.iter().filter_map(|name| Some((name, env::var_os(name)?))));
    command.stdin(Stdio::null());
    command
}
