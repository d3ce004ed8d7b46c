//! `backup` as a process, on a released database.
#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use sqlx::ConnectOptions;
use sqlx::sqlite::SqliteConnectOptions;
use tempfile::tempdir;

/// 32 KiB is enough for SQLite's shared memory file, but not for the copy.
const SIZE_LIMIT: &str = "ulimit -c 0; ulimit -f 64";

/// Runs in `folder`, after the shell commands `setup`, in which `$2` is the proxy's folder.
fn backup(setup: &str, folder: &Path, file: impl AsRef<OsStr>) -> Output {
    let proxy = tempdir().unwrap();
    fs::copy("tests/released/5f2fba63/proxy.db", proxy.path().join("proxy.db")).unwrap();
    Command::new("sh")
        .args(["-c", &format!("{setup}\nexec \"$0\" backup \"$1\" --folder \"$2\"")])
        .args([env!("CARGO_BIN_EXE_nym-credential-proxy").as_ref(), file.as_ref(), proxy.path().as_ref()])
        .current_dir(folder)
        .output()
        .unwrap()
}

async fn assert_complete(file: &Path) {
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let restored = tempdir().unwrap();
    let database = restored.path().join("proxy.db");
    fs::copy(file, &database).unwrap();
    let mut connection = SqliteConnectOptions::new().filename(database).connect().await.unwrap();
    let free = sqlx::query_scalar("SELECT count(*) FROM deposit WHERE is_free").fetch_one(&mut connection).await;
    assert_eq!(free.ok(), Some(2), "{}", file.display());
}

#[test]
fn a_failed_backup_leaves_nothing() {
    let folder = tempdir().unwrap();
    let output = backup(&format!("trap '' XFSZ; {SIZE_LIMIT}"), folder.path(), "copy.db");
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 0);
    assert!(String::from_utf8_lossy(&output.stderr).contains("copy.db"), "{output:?}");
}

#[tokio::test]
async fn a_killed_backup_leaves_its_name_free() {
    let folder = tempdir().unwrap();
    let output = backup(&format!("umask 177; {SIZE_LIMIT}"), folder.path(), "copy.db");
    assert!(!folder.path().join("copy.db").exists(), "{output:?}");
    // The process is not killed if it inherits an ignored SIGXFSZ.
    if output.status.code() != Some(1) {
        let scratch = fs::read_dir(&folder).unwrap().next().unwrap().unwrap();
        assert!(scratch.file_name().as_bytes().starts_with(b".incomplete-"));
        assert_eq!(scratch.metadata().unwrap().permissions().mode() & 0o777, 0o700);
    }
    assert!(backup("", folder.path(), "copy.db").status.success());
    assert_complete(&folder.path().join("copy.db")).await;
}

#[test]
fn a_backup_replaces_no_file() {
    let folder = tempdir().unwrap();
    let output = backup(&format!("echo earlier >copy.db; {SIZE_LIMIT}"), folder.path(), "copy.db");
    assert_eq!(output.status.code(), Some(9), "the name is checked before the copy: {output:?}");
    assert_eq!(fs::read(folder.path().join("copy.db")).unwrap(), b"earlier\n");
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
}

#[tokio::test]
async fn the_backup_is_in_the_named_file_whatever_the_name_means_to_sqlite() {
    for name in [&b":memory:"[..], b"file:copy.db", b"caf\xe9.db", b"file:a/copy.db", b"caf\xe9/copy.db"] {
        let (folder, name) = (tempdir().unwrap(), OsStr::from_bytes(name));
        let file = folder.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        let output = backup("", folder.path(), name);
        assert!(output.status.success(), "{output:?}");
        assert_complete(&file).await;
        assert_eq!(fs::read_dir(file.parent().unwrap()).unwrap().count(), 1);
    }
}

#[test]
fn an_empty_database_file_is_reported() {
    for (setup, is_empty) in [("", false), (r#": >"$2/proxy.db""#, true)] {
        let output = backup(setup, tempdir().unwrap().path(), "copy.db");
        assert_eq!(String::from_utf8_lossy(&output.stderr).contains("proxy.db is empty"), is_empty, "{output:?}");
    }
}

#[test]
fn a_folder_in_which_no_proxy_has_run_is_reported() {
    for (setup, is_unused) in [("", true), (r#": >"$2/lock""#, false)] {
        let output = backup(setup, tempdir().unwrap().path(), "copy.db");
        assert_eq!(String::from_utf8_lossy(&output.stderr).contains("--folder"), is_unused, "{output:?}");
    }
}

#[tokio::test]
async fn a_restore_takes_only_a_whole_backup_and_keeps_the_earlier_database() {
    let folder = tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    let restore = |line: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_nym-credential-proxy"));
        command.args(["restore", "--folder", "proxy"]).args(line.split(' ')).current_dir(folder.path());
        command.output().unwrap().status.code()
    };
    assert!(backup("", folder.path(), "copy.db").status.success());
    let whole = fs::read(path("copy.db")).unwrap();
    fs::write(path("half.db"), &whole[..whole.len() / 2]).unwrap();
    fs::write(path("empty.db"), "").unwrap();
    assert_eq!(restore("copy.db"), Some(0));
    fs::write(path("proxy/proxy.db"), "earlier").unwrap();
    for line in ["copy.db", "--replace missing.db", "--replace empty.db", "--replace half.db"] {
        assert_eq!(restore(line), Some(9), "{line}");
    }
    let running = nym_files::FileLock::try_new(&path("proxy/lock")).unwrap().unwrap();
    assert_eq!(restore("--replace copy.db"), Some(1));
    drop(running);

    assert_eq!(restore("--replace copy.db"), Some(0));
    assert_complete(&path("proxy/proxy.db")).await;
    assert_eq!(fs::read(path("proxy/replaced-1/proxy.db")).unwrap(), b"earlier");
}
