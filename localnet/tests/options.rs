//! What the program finds out before it starts anything.

#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::process::Command;

#[test]
fn a_file_that_cannot_be_written_or_a_node_that_there_is_not_is_an_error_at_once() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("file");
    std::fs::write(&file, "no folder").unwrap();
    let file = file.join("localnet").display().to_string();
    let unwritable = format!("error: cannot write {file}");
    for (arguments, code, expected) in [
        (&["--json", &file][..], 9, unwritable.as_str()),
        (&["--env-file", &file], 9, &unwritable),
        (&["--warp", "--pace", "100ms", "--lose", "77=0.5"], 2, "error: node 77 is not bonded"),
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_localnet")).args(arguments).output().unwrap();
        let (said, error) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(output.status.code() == Some(code) && error.starts_with(expected), "{error}");
        assert_eq!(said, "", "nothing was started");
    }
}
