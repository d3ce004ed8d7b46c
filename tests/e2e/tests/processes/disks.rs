//! A signer on a disk whose syncs hang.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use localnet::{Setup, command};
use serde_json::Value;

use crate::processes::network::eventually;

/// While the file `hanging` exists, a sync links its file as `stuck-N` and waits.
const SHIM: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <unistd.h>
static int delayed(const char *name, int file) {
    char descriptor[64], link[64], path[4096] = "";
    sprintf(descriptor, "/proc/self/fd/%d", file);
    sprintf(link, "stuck-%d", file);
    if (access("hanging", F_OK) == 0 && readlink(descriptor, path, sizeof path - 1) > 0) symlink(path, link);
    while (access("hanging", F_OK) == 0) usleep(50000);
    return ((int (*)(int))dlsym(RTLD_NEXT, name))(file);
}
int fsync(int file) { return delayed("fsync", file); }
int fdatasync(int file) { return delayed("fdatasync", file); }
"#;

fn is_stuck(folder: &Path, part: &str) -> bool {
    let mut links = fs::read_dir(folder).unwrap().filter_map(|entry| entry.unwrap().path().read_link().ok());
    links.any(|file| file.to_string_lossy().contains(part))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "it waits until a write counts as hanging"]
async fn a_signer_whose_syncs_hang_answers_and_reports_its_disk() {
    let mut network =
        localnet::mixing(Setup { signers: 1, nodes: Some(5), warp: true, ..Setup::default() }).await.unwrap();
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path();
    fs::write(folder.join("shim.c"), SHIM).unwrap();
    let compiled =
        Command::new("cc").args("-w -shared -fPIC -o shim.so shim.c -ldl".split(' ')).current_dir(folder).status();
    assert!(compiled.unwrap().success());

    // With one async thread, every sync on it would stop the process.
    network.signers[0].stop().await;
    let mut program = command("nym-api").unwrap();
    program.args(["run", "--until-stdin-ends", "--folder"]).arg(&network.signers[0].home).current_dir(folder);
    program.env("LD_PRELOAD", folder.join("shim.so")).env("TOKIO_WORKER_THREADS", "1");
    program.env("RUST_LOG", "info,nym_io::disk=trace,nym_files=trace");
    let log = fs::File::create(folder.join("log")).unwrap();
    let mut signer = program.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(log).spawn().unwrap();
    let url = network.signers[0].url().clone();
    let reports = async |value: u8| {
        let request = reqwest::Client::new().get(format!("{url}metrics")).bearer_auth("localnet");
        let Ok(answer) = request.timeout(Duration::from_secs(10)).send().await else { return false };
        answer.text().await.unwrap_or_default().contains(&format!("nym_api_impaired{{cause=\"disk\"}} {value}"))
    };
    eventually("the signer", || reports(0)).await;
    localnet::next_epoch(&network).await.unwrap();

    fs::write(folder.join("hanging"), "").unwrap();
    let outage = async {
        eventually("a sync of the epoch's files", async || is_stuck(folder, "/epochs/")).await;
        eventually("the report of the disk", || reports(1)).await;
        assert!(network.signers[0].api().signer_status().await.is_ok());
        fs::remove_file(folder.join("hanging")).unwrap();
    };
    futures::future::join(localnet::next_epoch(&network), outage).await.0.unwrap();
    eventually("the recovery", || reports(0)).await;
    assert!(signer.wait().unwrap().success());

    let log = fs::read_to_string(folder.join("log")).unwrap();
    assert_eq!(log.matches("a write has been hanging").count(), 1, "{log}");
    let entries = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let serving = entries.skip_while(|entry| entry["fields"]["message"] != "started");
    let syncs = Vec::from_iter(serving.filter(|entry| entry["fields"]["message"] == "syncing"));
    assert!(!syncs.is_empty() && syncs.iter().all(|entry| entry["span"]["name"] == "disk"), "{syncs:#?}");
    network.discard().await.unwrap();
}
