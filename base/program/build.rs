//! Finds the commit that the programs report. `NYM_COMMIT` overrides it, for builds from a source archive.
//!
//! A development build names none: most crates depend on this one, and every commit would compile them again.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo:rerun-if-env-changed=NYM_COMMIT");
    let given = std::env::var("NYM_COMMIT").ok().filter(|commit| !commit.is_empty());
    let development = std::env::var("PROFILE").is_ok_and(|profile| profile == "debug").then(|| "0".repeat(12));
    let commit = given.or(development).or_else(checked_out).unwrap_or_else(|| "unknown".to_owned());
    println!("cargo:rustc-env=NYM_PROGRAM_COMMIT={commit}");
}

fn checked_out() -> Option<String> {
    // A vendored copy must not report the commit of the repository around it.
    git(&["rev-parse", "--show-prefix"]).filter(|prefix| prefix == "base/program/")?;
    for name in ["HEAD", "logs/HEAD"] {
        // Cargo takes a missing file for a changed one.
        if let Some(file) = git(&["rev-parse", "--git-path", name]).filter(|file| Path::new(file).exists()) {
            println!("cargo:rerun-if-changed={file}");
        }
    }
    git(&["rev-parse", "--short=12", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
