//! Programs in other languages, compiled against the header and the library, on mixnets of real nodes.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::time::Duration;

use mixnet_rig::TestMixnet;
use tokio::process::Command;

#[tokio::test]
async fn c() {
    run(r#"cc -std=c11 -Wall -Wextra -Werror -pthread -Iinclude tests/calls.c -lnym_ffi -o "$FOLDER/calls" && exec "$FOLDER/calls""#)
        .await;
}

#[tokio::test]
#[ignore = "needs Go: scripts/ffi --test"]
async fn go() {
    run("cd go && exec go test -count=1 -timeout=300s ./...").await;
}

#[tokio::test]
#[ignore = "needs Kotlin and JNA: scripts/ffi --test"]
async fn kotlin() {
    run(r#"jna=/usr/share/java/jna.jar && python3 generate.py "$FOLDER" &&
        kotlinc -cp $jna "$FOLDER/kotlin/Nym.kt" tests/Talk.kt -include-runtime -d "$FOLDER/talk.jar" &&
        exec java -cp "$jna:$FOLDER/talk.jar" TalkKt"#)
    .await;
}

/// Runs a command of the shell with one network in its environment and another one in `ENV_FILE`.
async fn run(script: &str) {
    let (network, other, folder) =
        (TestMixnet::start(1).await, TestMixnet::start(1).await, tempfile::tempdir().unwrap());
    let this = std::env::current_exe().unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-c", script]).current_dir(env!("CARGO_MANIFEST_DIR")).kill_on_drop(true);
    shell.envs(network.variables()).env("ENV_FILE", other.env_file(folder.path())).env("FOLDER", folder.path());
    shell.envs(["LIBRARY_PATH", "LD_LIBRARY_PATH"].map(|name| (name, this.parent().unwrap())));
    let output = tokio::time::timeout(Duration::from_secs(600), shell.output()).await.unwrap().unwrap();
    let said = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{}\n{}", output.status, String::from_utf8_lossy(&said));
}
