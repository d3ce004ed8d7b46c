//! The program.

use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use test_support::process::Signal;

/// `nyxlet` with these words, as typed in a folder.
pub fn typed(folder: &Path, words: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_nyxlet"));
    command.args(words.split_whitespace()).current_dir(folder).env_remove("RUST_LOG").env_remove("NYXLET_MNEMONIC");
    command.env_remove("NYXLET_LOG");
    command
}

/// A running program; killed when dropped.
pub struct Process {
    pub child: Child,
    pub address: SocketAddr,
    /// Its standard output, up to the line with its URL.
    pub banner: String,
    log: PathBuf,
}

impl Process {
    pub fn start(folder: &Path, words: &str) -> Self {
        Self::of(&mut typed(folder, words))
    }

    pub fn of(command: &mut Command) -> Self {
        let log = command.get_current_dir().unwrap().join("said");
        let child = command.stdout(Stdio::piped()).stderr(std::fs::File::create(&log).unwrap()).spawn().unwrap();
        let mut process = Self { child, address: ([0; 4], 0).into(), banner: String::new(), log };
        let mut output = BufReader::new(process.child.stdout.take().unwrap());
        while !process.banner.lines().any(|line| line.contains("http://") && !line.starts_with("Explorer")) {
            assert_ne!(output.read_line(&mut process.banner).unwrap(), 0, "{}", process.said());
        }
        let (_, rest) = process.banner.split_once("http://").unwrap();
        process.address = rest.split(['"', '\n', '/']).next().unwrap().parse().unwrap();
        process
    }

    /// Its standard error so far.
    pub fn said(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap()
    }

    /// Ctrl-C.
    pub fn interrupt(self) {
        self.stop_by(Signal::SIGINT);
    }

    /// Sends a signal, after which it has to end in good order.
    pub fn stop_by(mut self, signal: Signal) {
        test_support::process::signal(self.child.id(), signal).unwrap();
        assert!(self.child.wait().unwrap().success(), "{}", self.said());
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
