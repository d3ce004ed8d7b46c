//! The walk of a node's operator, as the README has it.

use std::{
    net::TcpListener,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use localnet::{Process, beside};

use crate::network::eventually;

/// Every command of a section, without its comment.
fn commands(section: &str) -> Vec<String> {
    let readme = std::fs::read_to_string(repository().join("README.md")).unwrap();
    let (_, rest) = readme.split_once(&format!("\n## {section}\n")).unwrap();
    let section = rest.split("\n## ").next().unwrap();
    section.lines().filter_map(|line| Some(line.strip_prefix("$ ")?.to_owned())).collect()
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// A port that is free now.
fn port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_walks_through_the_readme() {
    let folder = tempfile::tempdir().unwrap();
    let mut commands = commands("A node of your own").into_iter();
    let start = commands.next().unwrap();
    let options = start.strip_prefix("scripts/localnet ").unwrap().split(' ').map(|option| match option {
        file if file.starts_with("localnet.") => folder.path().join(file).display().to_string(),
        option => option.to_owned(),
    });
    let contracts = repository().join("target/contracts").display().to_string();
    // Ports and folders are those of a machine on which more than this runs.
    let here = ["--contracts", &contracts, "--rpc", "127.0.0.1:0", "--signer-port", "0"];
    let options: Vec<String> = options.chain(here.map(str::to_owned)).collect();
    let options: Vec<&str> = options.iter().map(String::as_str).collect();
    let localnet = Process::start(&beside("localnet").unwrap(), &options, &folder.path().join("localnet.log")).unwrap();
    let report = folder.path().join("localnet.json");
    eventually("the localnet's report", async || {
        assert!(localnet.ended().is_none(), "{:?}", localnet.last_lines(20));
        report.exists()
    })
    .await;
    assert_eq!(report.metadata().unwrap().permissions().mode() & 0o777, 0o600, "it holds mnemonics");

    let [http, mixnet, clients] = [port(), port(), port()];
    let mut script = "shopt -s expand_aliases\nset -ex\ntrap 'kill $(jobs -p) || true' EXIT\n".to_owned();
    for line in commands {
        script += &line.replace("--host 127.0.0.1", &format!("--host 127.0.0.1 --http-api-port {http}"));
        script.push('\n');
    }
    let file = folder.path().join("walk.sh");
    std::fs::write(&file, script).unwrap();
    let programs = beside("nym-cli").unwrap();
    let path = format!("{}:{}", programs.parent().unwrap().display(), std::env::var("PATH").unwrap());
    // A walk that waits for something that never comes ends all the same.
    let mut bash = std::process::Command::new("timeout");
    bash.args(["300", "bash"]).arg(&file).current_dir(folder.path()).env("PATH", path);
    for (name, port) in [("HTTP", http), ("MIXNET", mixnet), ("ENTRY", clients)] {
        bash.env(format!("NYMNODE_{name}_BIND_ADDRESS"), format!("127.0.0.1:{port}"));
    }
    let walked = tokio::task::spawn_blocking(move || bash.output().unwrap()).await.unwrap();
    let [said, log] = [walked.stdout, walked.stderr].map(|text| String::from_utf8(text).unwrap());
    assert!(walked.status.success(), "{said}\n{log}");
    for words in [
        "node 10 is bonded",
        "ok       listed     listed as node 10",
        "pledge   500000 nym",
        "1000 nym are delegated to node 10 at the end of the epoch",
        "claimed ",
        "node 10 in epoch ",
        "all 9 rewards and the roles of the next epoch recompute",
        "your delegation to node 10 comes back at the end of the epoch",
        "node 10 leaves at the end of the epoch",
    ] {
        assert!(said.contains(words), "{words}: {said}\n{log}");
    }
    assert!(localnet.stop().await);
}
