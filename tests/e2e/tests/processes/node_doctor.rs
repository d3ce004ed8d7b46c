//! `nym-node doctor` on a node with faults.

use std::net::TcpListener;

use localnet::{Process, Setup, beside, command, free_port};
use tokio::net::TcpSocket;

use crate::processes::network::eventually;

#[tokio::test(flavor = "multi_thread")]
async fn the_doctor_names_closed_ports_an_old_version_little_stake_a_copy_a_stop_and_a_move() {
    let mut network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    let admin = network.mixnet_of(network.accounts.admin("mixnet"));
    admin.update_current_node_version("1.34.2").await.unwrap();
    let [env, folder] = [network.env_file(), network.path("patient")].map(|path| path.display().to_string());
    // The node announces ports of a router, which takes connections at one of them only.
    let (open, closed) = (TcpListener::bind("127.0.0.1:0").unwrap(), TcpSocket::new_v4().unwrap());
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let (http, clients, packets) = (free_port().unwrap(), open.local_addr().unwrap(), closed.local_addr().unwrap());
    let options = format!(
        "--local --public-ips 127.0.0.1 --http-bind-address 127.0.0.1:{http} --mixnet-bind-address 127.0.0.1:0 \
         --entry-bind-address 127.0.0.1:0 --mixnet-announce-port {} --announce-ws-port {} --hostname 127.0.0.1 \
         --announce-wss-port {}",
        packets.port(),
        clients.port(),
        packets.port()
    );
    let run: Vec<_> = ["-c", &env, "run", "--folder", &folder].into_iter().chain(options.split(' ')).collect();
    let created = command("nym-node").unwrap().args(&run).args(["--init-only", "-o", "json"]).output().unwrap();
    let created: serde_json::Value = serde_json::from_slice(&created.stdout).unwrap();
    let account = created["account"].as_str().unwrap();
    let node = Process::start(&beside("nym-node").unwrap(), &run, &network.path("patient.log")).unwrap();
    eventually("the node's port", async || std::net::TcpStream::connect(("127.0.0.1", http)).is_ok()).await;
    let bonded = command("nym-cli")
        .unwrap()
        .args(["-c", &env])
        .args(
            format!("mixnet operators nymnode bond --host 127.0.0.1 --http-api-port {http} --amount 100nym").split(' '),
        )
        .args(["--private-key", &format!("{folder}/data/ed25519_identity")])
        .env("MNEMONIC", network.accounts.users[0].mnemonic.to_string())
        .output()
        .unwrap();
    assert!(bonded.status.success(), "{bonded:?}");
    let api = network.signers[0].api();
    eventually("the node's description", async || api.described_nodes().await.unwrap().len() == 6).await;
    let get = async |route: &str| -> serde_json::Value {
        let response = reqwest::get(format!("http://127.0.0.1:{http}/api/{route}")).await.unwrap();
        serde_json::from_slice(&response.bytes().await.unwrap()).unwrap()
    };
    eventually("the network's version", async || get("v1/build-information").await["build_version"] == "1.34.2").await;
    assert_eq!(get("v2/auxiliary-details").await["address"], account);

    admin.update_current_node_version("9.0.0").await.unwrap();
    let said = doctor(&folder);
    for (verdict, detail) in [
        ("ok       process", "it runs"),
        ("ok       address", "this process answers"),
        ("FAILED   wss", &format!("wss://127.0.0.1:{} does not answer", packets.port())),
        ("FAILED   packets", format!("does not reach {packets}: connection refused").as_str()),
        ("ok       clients", &format!("reaches {clients}")),
        (
            "warning  version",
            "announces 1.34.2; the network asks for 9.0.0, which multiplies the score by 0.00: unless --announced-version is set, it announces 1.47.0",
        ),
        ("ok       bond", "with 100 nym pledged by"),
        ("ok       contract", "is current"),
        ("FAILED   score", "--accept-operator-terms-and-conditions"),
        ("warning  stake", "pledge more"),
        ("ok       tickets", "0 taken, 0 waiting, 0 paid, 0 lost"),
    ] {
        assert!(has_line(&said, verdict, detail), "{said}");
    }

    // A copy runs elsewhere, while the bond still leads to the original.
    let (copy, port) = (network.path("copy").display().to_string(), free_port().unwrap());
    // `cp` reports a failure if a temporary file of the running node vanishes meanwhile.
    std::process::Command::new("cp").args(["-a", &folder, &copy]).status().unwrap();
    let address = format!("127.0.0.1:{port}");
    let run = ["-c", &env, "run", "--folder", &copy, "--write-changes", "--http-bind-address", &address];
    let second = Process::start(&beside("nym-node").unwrap(), &run, &network.path("copy.log")).unwrap();
    eventually("the copy's own report", async || {
        let Ok(response) = reqwest::get(format!("http://{address}/api/v1/health/checks")).await else { return false };
        response.text().await.unwrap().contains("second_copy")
    })
    .await;
    let said = doctor(&copy);
    assert!(has_line(&said, "FAILED   address", "another process or machine") && !said.contains("reaches"), "{said}");
    second.kill().await;

    node.kill().await;
    let said = doctor(&folder);
    assert!(said.starts_with("FAILED   process    it is not running") && !said.contains("firewall"), "{said}");

    // It moves, and is still listed at its bond's address. The restart lets the nym-api visit it again at once.
    network.signer(1).stop().await;
    network.signer(1).start().await.unwrap();
    let address = format!("127.0.0.2:{http}");
    let run =
        ["run", "--folder", &folder, "--write-changes", "--public-ips", "127.0.0.2", "--http-bind-address", &address];
    let log = network.path("moved.log");
    let moved = Process::start(&beside("nym-node").unwrap(), &run, &log).unwrap();
    eventually("its listing", async || std::fs::read_to_string(&log).unwrap().contains("listed as node")).await;
    let said = doctor(&folder);
    assert!(has_line(&said, "FAILED   bond", &format!("bonded at 127.0.0.1:{http}")), "{said}");
    assert!(has_line(&said, "unknown  ports", "depends on `bond`") && !said.contains("firewall"), "{said}");
    let log = std::fs::read_to_string(&log).unwrap();
    assert!(log.contains("others cannot reach") && !log.contains("no longer observed"), "{log}");
    moved.kill().await;
    network.discard().await.unwrap();
}

/// The output of a `doctor` that fails.
fn doctor(folder: &str) -> String {
    let output = command("nym-node").unwrap().args(["doctor", "--folder", folder]).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn has_line(said: &str, verdict: &str, detail: &str) -> bool {
    said.lines().any(|line| line.starts_with(verdict) && line.contains(detail))
}
