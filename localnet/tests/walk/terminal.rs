//! A shell on a pseudo-terminal, and what a person would see there: tmux wraps, scrolls and resizes as terminals do.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use tempfile::TempDir;

/// A window of 80×24. What runs in it ends with it.
pub struct Terminal(TempDir);

impl Terminal {
    /// With `home` as the user's folder and that of temporary files.
    pub fn open(home: &Path) -> Self {
        let (terminal, home) = (Self(tempfile::tempdir().unwrap()), nym_program::quoted(home));
        let shell = format!("env -u RUST_LOG HOME={home} TMPDIR={home} HISTFILE= PS1='> ' bash --norc");
        terminal.tmux(&["set", "-g", "status", "off", ";", "new-session", "-d", "-x", "80", "-y", "24", &shell]);
        terminal.shows(">");
        terminal
    }

    /// Starts a program on an empty screen. `status` and a number stand below what it leaves.
    pub fn run(&self, command: &Command) {
        let words = [command.get_program()].into_iter().chain(command.get_args());
        let words: Vec<_> = words.map(|word| nym_program::quoted(word.as_ref())).collect();
        self.types(&format!(r"printf '\e[H\e[J\e[3J'; {}; echo status $?", words.join(" ")));
    }

    pub fn types(&self, line: &str) {
        self.tmux(&["send-keys", line, "Enter"]);
    }

    pub fn interrupt(&self) {
        self.tmux(&["send-keys", "C-c"]);
    }

    pub fn resize(&self, columns: usize, lines: usize) {
        self.tmux(&["resize-window", "-x", &columns.to_string(), "-y", &lines.to_string()]);
    }

    /// The window, once it has these words.
    pub fn shows(&self, words: &str) -> String {
        self.until(|window| window.contains(words))
    }

    /// The window, once it is so. The deadline is for each step of a walk, since a slow machine needs long for all of them.
    pub fn until(&self, is_so: impl Fn(&str) -> bool) -> String {
        let (mut started, mut last_step) = (Instant::now(), None);
        loop {
            let window = self.tmux(&["capture-pane", "-p"]);
            let step = window.lines().rfind(|line| line.starts_with("ok  ")).map(str::to_owned);
            if step != last_step {
                (started, last_step) = (Instant::now(), step);
            }
            if is_so(&window) {
                return window;
            }
            let has_ended = window.lines().any(|line| line.starts_with("status ") && !line.contains('$'));
            assert!(!has_ended && started.elapsed() < Duration::from_secs(300), "the window shows:\n{window}");
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// With all that has scrolled out of sight; a line that the terminal has wrapped is one.
    pub fn history(&self) -> String {
        self.tmux(&["capture-pane", "-p", "-J", "-S", "-"])
    }

    fn tmux(&self, arguments: &[&str]) -> String {
        let output = self.server().args(arguments).output().expect("tmux is installed, as scripts/test sees to");
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn server(&self) -> Command {
        let mut tmux = Command::new("tmux");
        tmux.args(["-u", "-f", "/dev/null", "-S"]).arg(self.0.path().join("socket"));
        tmux
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.server().arg("kill-server").output();
    }
}
