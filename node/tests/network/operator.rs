//! The program as an operator types it, and the node's HTTP interface as published programs read it.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use nym_node::{About, Config, Mode, Node, NodeKeys, Shown};
use nym_node_requests::{NodeDescription, Roles};
use rand::rngs::OsRng;
use serde_json::{Value, json};

use crate::process::Process;

pub fn nym_node(folder: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_nym-node"));
    command.args(arguments).arg("--folder").arg(folder).output().unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

pub fn ok(folder: &Path, arguments: &[&str]) -> String {
    let output = nym_node(folder, arguments);
    assert!(output.status.success(), "{arguments:?}: {}", text(&output.stderr));
    text(&output.stdout)
}

fn refused(folder: &Path, arguments: &[&str]) -> String {
    let output = nym_node(folder, arguments);
    assert!(!output.status.success(), "{arguments:?}: {}", text(&output.stdout));
    text(&output.stderr)
}

const NEW: [&str; 7] = ["run", "--init-only", "--local", "--public-ips", "127.0.0.1", "--output", "text"];

#[test]
fn a_new_node_says_how_to_bond_it() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path().join("it's mine");
    assert!(refused(&folder, &["bonding-information"]).contains("create one with `nym-node run`"));
    let said = ok(&folder, &[&NEW[..], &["--http-bind-address", "127.0.0.1:8081", "--wireguard-userspace"]].concat());
    let quoted = folder.display().to_string().replace('\'', r"'\''");
    let command = format!("nym-node bonding-information --folder '{quoted}' --owner ADDRESS --amount 100nym");
    assert!(said.contains(&command), "{said}");
    assert!(ok(&folder, &["bonding-information"]).contains(&command));

    let information: Value = serde_json::from_str(&ok(&folder, &["bonding-information", "-o", "json"])).unwrap();
    let details: Value = serde_json::from_str(&ok(&folder, &["node-details"])).unwrap();
    let identity: Vec<u8> = serde_json::from_value(information["identity_key"].clone()).unwrap();
    assert_eq!(details["ed25519_identity_key"], bs58::encode(identity).into_string());
    assert_eq!(details["current_modes"], json!({ "mixnode": true, "entry": true, "exit": false }));
    // What is given once is kept, what is given later only on demand.
    assert!(!ok(&folder, &[&NEW[..], &["--mode", "mixnode"]].concat()).contains("--owner"));
    let modes = |folder: &Path| {
        let details: Value = serde_json::from_str(&ok(folder, &["node-details"])).unwrap();
        details["current_modes"]["entry"].clone()
    };
    assert_eq!(modes(&folder), true);
    ok(&folder, &[&NEW[..], &["--mode", "mixnode", "--write-changes"]].concat());
    assert_eq!(modes(&folder), false);
}

#[test]
fn a_prepared_configuration_makes_a_node_but_a_lost_identity_is_not_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, identity) = (folder.path(), folder.path().join("data/ed25519_identity"));
    nym_files::write_private(&folder.join("config/config.toml"), b"[debug]\ntestnet = true\n[host]\npublic_ips = []\n")
        .unwrap();
    // A first attempt that fails must not count as an earlier node.
    assert!(
        refused(folder, &["run", "--init-only", "--public-ips", "::1", "--mode", "exit"]).contains("needs a policy")
    );
    assert!(refused(folder, &["run", "--deny-init"]).contains("gets no new identity"));
    ok(folder, &NEW);
    assert!(identity.exists());

    std::fs::remove_file(&identity).unwrap();
    let output = nym_node(folder, &NEW);
    assert!(output.status.code() == Some(4) && !identity.exists(), "{output:?}");
}

#[test]
fn the_journal_gets_the_priority_of_warnings_and_errors() {
    use std::os::unix::fs::MetadataExt;

    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("log");
    let logged = |arguments: &[&str], is_journal: bool| {
        let stream = std::fs::File::create(&log).unwrap();
        let about = stream.metadata().unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_nym-node"));
        command.env("JOURNAL_STREAM", format!("{}:{}", about.dev(), about.ino() + u64::from(!is_journal)));
        command.args(arguments).arg("--folder").arg(folder.path()).env_remove("RUST_LOG").stdout(Stdio::null());
        command.stdin(Stdio::null()).stderr(stream).status().unwrap();
        std::fs::read_to_string(&log).unwrap()
    };
    assert!(logged(&["run", "--deny-init"], true).contains("<3>error: "));
    let warning = |log: String| log.lines().find(|line| line.contains("score is 0")).unwrap().to_owned();
    let mut run = vec!["run", "--local", "--public-ips=127.0.0.1", "--mode=mixnode", "--until-stdin-ends"];
    run.extend(["--mixnet-bind-address=127.0.0.1:0", "--http-bind-address=127.0.0.1:0"]);
    assert!(warning(logged(&run, true)).starts_with("<4>{"));
    assert!(warning(logged(&run, false)).starts_with('{'));
}

#[test]
fn a_bonding_that_cannot_work_is_refused_before_anything_is_created() {
    let folder = tempfile::tempdir().unwrap();
    let owner = "n1s9wg6u5swwyejfxwac3c6gg025m3ke73r2kw7y";
    for (options, reason) in [
        (&["--owner", &owner[..20]][..], "invalid --owner"),
        (&["--owner", owner, "--amount", "100"], "give it in nym or unym"),
        (&["--owner", owner, "--amount", "100nyx"], "give it in nym or unym"),
        (&["--owner", owner, "--profit-margin-percent", "101"], "101"),
        (&["--amount", "100nym"], "--owner"),
    ] {
        let error = refused(folder.path(), &[&NEW[..], options].concat());
        assert!(error.contains(reason) && !folder.path().join("data").exists(), "{error}");
    }
}

#[test]
fn the_bond_takes_the_forms_of_nym_cli_and_names_what_others_can_reach() {
    let folder = tempfile::tempdir().unwrap();
    let bond = |options: &str| {
        let line =
            format!("run --init-only --local --owner n1qqqsyqcyq5rqwzqfpg9scrgwpugpzysn3jxcwu -o json {options}");
        let output = nym_node(folder.path(), &line.split(' ').collect::<Vec<_>>());
        assert!(output.status.success(), "{output:?}");
        let printed: Value = serde_json::from_slice(&output.stdout).unwrap();
        (printed["bond_arguments"].as_str().unwrap().to_owned(), text(&output.stderr))
    };
    let (arguments, warnings) = bond(
        "--public-ips 203.0.113.7 --http-bind-address 127.0.0.1:8502 --amount 150000000 --profit-margin-percent 15% \
         --interval-operating-cost 0",
    );
    let terms = "--amount 150000000unym --profit-margin-percent 15 --interval-operating-cost 0unym";
    assert!(arguments.contains(terms) && arguments.contains("--http-api-port 8502 "), "{arguments}");
    assert!(warnings.contains("reverse proxy on port 8502") && !warnings.contains("IPv6"), "{warnings}");
    assert!(bond("--public-ips 203.0.113.7 --http-api-port 8081").0.contains("--http-api-port 8081 "));
    assert!(bond("--public-ips 2001:db8::7").1.contains("only IPv6"));
}

#[test]
fn the_program_reports_its_version_commit_and_packet_backend() {
    let run = |arguments: &[&str]| {
        text(&Command::new(env!("CARGO_BIN_EXE_nym-node")).args(arguments).output().unwrap().stdout)
    };
    let (version, number) = (run(&["--version"]), env!("CARGO_PKG_VERSION"));
    let (first, second) = version.trim_end().split_once('\n').unwrap();
    assert_eq!(first, format!("nym-node {}", nym_program::VERSION));
    assert_eq!(second.split_whitespace().collect::<Vec<_>>(), ["Build", "Version:", number]);
    assert_eq!((&second[20..], second.split(' ').nth(1)), (number, Some("")), "for `cut -b 21-` and `cut -d' ' -f2`");
    let backend = if cfg!(feature = "sphinx-packet") { "sphinx-packet" } else { "builtin" };
    assert!(run(&["build-info"]).contains(&format!("packet backend: {backend}")));
    let build: Value = serde_json::from_str(&run(&["build-info", "--output=json"])).unwrap();
    let told = ["binary_name", "build_version", "commit_sha", "packet_backend"].map(|member| build[member].clone());
    assert_eq!(told, ["nym-node", env!("CARGO_PKG_VERSION"), nym_program::COMMIT, backend]);
    serde_json::from_value::<nym_node_requests::BuildInformation>(build).expect("nymvisor needs every member");
}

#[test]
fn mistakes_are_named() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let run = ["run", "--init-only"];
    assert!(refused(folder, &[&run[..], &["--public-ips", "192.0.2.1"]].concat()).contains("--config-env-file"));
    let api = ["--nym-api-urls", "http://127.0.0.1:1/", "--public-ips", "10.0.0.1"];
    assert!(refused(folder, &[&run[..], &api].concat()).contains("10.0.0.1 is not a public IP address"));
    assert!(refused(folder, &["run", "--deny-init"]).contains("--deny-init"));

    ok(folder, &NEW);
    let error = refused(folder, &["run", "--mode", "mixnode", "--exits", "network-requester"]);
    assert!(error.contains("`nym-node network-requester`"), "{error}");
    assert!(refused(folder, &["run", "--exits", "network-requester"]).contains("an exit needs a policy"));
    let policy = folder.join("policy");
    std::fs::write(&policy, "ExitPolicy accept *:443\nExitPolicy acept *:80").unwrap();
    assert!(refused(folder, &["run", "--mode", "exit", "--exit-policy", policy.to_str().unwrap()]).contains("line 2"));
    let file = folder.join("config/config.toml");
    let settings = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, settings.replace("public_ips", "public_ip")).unwrap();
    let error = refused(folder, &["run"]);
    assert!(
        error.contains("there is no key host.public_ip: write host.public_ips") && error.contains("line "),
        "{error}"
    );
}

#[test]
fn a_node_signs_texts_and_its_bonding_and_nothing_that_binds_it() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    ok(folder, &NEW);
    let printed = ok(folder, &["sign", "--text", "it is: mine"]);
    let signed: Value = serde_json::from_str(&printed).unwrap();
    assert_eq!(signed["encoded_message"], "it is: mine");
    let after_is = printed.rsplit_once("is:").unwrap().1.lines().nth(1).unwrap();
    assert_eq!(after_is.trim(), format!("\"encoded_signature\": {}", signed["encoded_signature"]));
    assert!(refused(folder, &["sign", "--text", "{\"ip_address\":[]}"]).contains("--contract-msg"));
    let message = |kind: &str| bs58::encode(json!({ "message_type": kind }).to_string()).into_string();
    ok(folder, &["sign", "--contract-msg", &message("nym-node-bonding")]);
    assert!(refused(folder, &["sign", "--contract-msg", &message("else")]).contains("does not sign"));
}

#[tokio::test]
async fn one_folder_is_one_node() {
    let folder = tempfile::tempdir().unwrap();
    for mode in [Mode::Mixnode, Mode::EntryGateway] {
        let node = Process::start(folder.path(), mode).await;
        let error = refused(folder.path(), &["run"]);
        assert!(error.contains("another nym-node is using"), "{error}");
        node.kill().await;
    }
}

/// Routes and members of nym-node 1.31 (`docs/protocol/data-plane.md` §5.1).
#[tokio::test]
async fn every_published_route_answers_in_its_form() {
    let about = About {
        words: NodeDescription { moniker: "mine".into(), ..NodeDescription::default() },
        location: Some("PL".into()),
        shown: Shown { system: true, hardware: true, crypto: true },
        access_token: Some(nym_files::Secret::new("zebra")),
        ..About::default()
    };
    let config = Config { about, ..Config::local(Mode::EntryGateway) };
    let node = Node::start(config, NodeKeys::generate(&mut OsRng)).await.unwrap();
    let base = format!("http://{}", node.http_address());
    let ask = async |route: &str| reqwest::get(format!("{base}/api/v1{route}")).await.unwrap();
    let members = |value: &Value| match value {
        Value::Object(members) => members.keys().cloned().collect::<Vec<_>>().join(" "),
        other => other.to_string(),
    };
    for (route, expected) in [
        ("/health", "status uptime"),
        ("/health/checks", "checks ok process rpc"),
        ("/host-information", "data signature"),
        ("/roles", "gateway_enabled ip_packet_router_enabled mixnode_enabled network_requester_enabled"),
        ("/auxiliary-details", "accepted_operator_terms_and_conditions announce_ports location"),
        ("/description", "details moniker security_contact website"),
        ("/standing", "listed role why"),
        ("/load", "machine network total"),
        ("/system-info", "cpu_arch hardware kernel_version os_version system_name"),
        ("/mixnode", ""),
        ("/gateway", "client_interfaces enforces_zk_nyms"),
        ("/gateway/client-interfaces", "mixnet_websockets wireguard"),
        ("/gateway/client-interfaces/mixnet-websockets", "ws_port wss_port"),
        ("/network-requester/exit-policy", "enabled last_updated policy upstream_source"),
        ("/metrics/packets-stats", "egress_mixing ingress_mixing"),
        (
            "/metrics/mixing",
            "dropped_since_last_update dropped_since_startup previous_update_time received_since_last_update \
             received_since_startup sent_since_last_update sent_since_startup update_time",
        ),
        ("/metrics/wireguard-stats", "bytes_rx bytes_tx"),
        ("/metrics/verloc", "current previous"),
        ("/authenticator", "address encoded_identity_key encoded_x25519_key"),
        (
            "/metrics/sessions",
            "sessions sessions_finished sessions_started unique_active_users unique_active_users_hashes update_time",
        ),
    ] {
        let answer = ask(route).await;
        assert_eq!(answer.status(), 200, "{route}");
        assert_eq!(members(&answer.json().await.unwrap()), expected, "{route}");
        assert_eq!(ask(&format!("{route}?output=yaml")).await.headers()["content-type"], "application/yaml");
    }
    for route in [
        "/gateway/client-interfaces/wireguard",
        "/network-requester",
        "/exit-ports",
        "/ip-packet-router",
        "/lewes-protocol",
        "/network/upgrade-mode-status",
        "/bridges/client-params",
    ] {
        let answer = ask(route).await;
        assert_eq!(answer.status(), 501, "{route}");
        assert_eq!(members(&answer.json().await.unwrap()), "message", "{route}");
    }
    assert_eq!(reqwest::get(format!("{base}/stats")).await.unwrap().url().path(), "/api/v1/metrics/mixing");
    assert!(ask("/openapi.json").await.text().await.unwrap().contains("/api/v1/metrics/packets-stats"));

    assert_eq!(ask("/metrics/prometheus").await.status(), 401);
    let metrics = reqwest::Client::new().get(format!("{base}/api/v1/metrics/prometheus")).bearer_auth("zebra");
    let metrics = metrics.send().await.unwrap().text().await.unwrap();
    for line in
        ["nym_node_mixnet_ingress_forward_packets_received 0", "nym_node_packets_dropped{reason=\"replayed\"} 0"]
    {
        assert!(metrics.lines().any(|found| found == line), "{metrics}");
    }

    // What the deployment material names is there.
    let names = |text: &str| {
        let is_part = |character: char| character.is_ascii_alphanumeric() || character == '_';
        let words = text.split(|character| !is_part(character)).filter(|word| word.starts_with("nym_node_"));
        words.map(ToOwned::to_owned).collect::<BTreeSet<_>>()
    };
    for file in ["grafana/node.json", "prometheus/nym-node.rules.yml"] {
        let used = names(&std::fs::read_to_string(format!("{}/../deploy/{file}", env!("CARGO_MANIFEST_DIR"))).unwrap());
        assert!(used.len() > 4 && used.is_subset(&names(&metrics)), "{file} names {used:?}; a node exports {metrics}");
    }
}

#[tokio::test]
async fn an_exit_gateway_declares_the_exits_that_it_runs() {
    for (flags, has_router) in [(&["--open-proxy"][..], true), (&["--open-proxy", "--exits=network-requester"], false)]
    {
        let folder = tempfile::tempdir().unwrap();
        ok(folder.path(), &[&NEW[..], flags].concat());
        let details: Value = serde_json::from_str(&ok(folder.path(), &["node-details"])).unwrap();
        let node = Process::start_as(folder.path(), "exit-gateway").await;
        let roles: Roles = mixnet_rig::directory::ask(node.http_address, "roles").await;
        assert_eq!((roles.network_requester_enabled, roles.ip_packet_router_enabled), (true, has_router));
        let ask = |route| mixnet_rig::directory::ask::<Value>(node.http_address, route);
        assert_eq!(ask("network-requester").await["address"], details["exit_network_requester_address"]);
        assert_eq!(ask("ip-packet-router").await["address"] == details["exit_ip_packet_router_address"], has_router);
        assert_eq!(ask("network-requester/exit-policy").await["policy"]["rules"][0]["action"], "accept");
        let metrics = reqwest::Client::new().get(format!("http://{}/api/v1/metrics/prometheus", node.http_address));
        let metrics = metrics.bearer_auth("test").send().await.unwrap().text().await.unwrap();
        assert!(metrics.contains("# TYPE nym_node_network_requester_clients gauge"), "{metrics}");
        assert_eq!(metrics.contains("# TYPE nym_node_ip_packet_router_clients gauge"), has_router, "{metrics}");
    }
}

#[tokio::test]
async fn an_exit_on_its_own_answers_and_keeps_its_address() {
    use nym_sdk::mixnet::MixnetMessageSender;
    use tokio::io::{AsyncBufReadExt, BufReader};

    let (network, folder) = (mixnet_rig::TestMixnet::start(2).await, tempfile::tempdir().unwrap());
    let (mut client, mut addresses) = (network.connect(mixnet_rig::quiet()).await.unwrap(), Vec::new());
    for kind in ["network-requester", "ip-packet-router", "network-requester"] {
        let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_nym-node"));
        command.args([kind, "--open-proxy", "--until-stdin-ends", "-o", "json", "--folder"]).arg(folder.path());
        let mut exit = command.envs(network.variables()).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let line = BufReader::new(exit.stdout.take().unwrap()).lines().next_line().await.unwrap().unwrap();
        let address = serde_json::from_str::<Value>(&line).unwrap()["address"].as_str().unwrap().parse().unwrap();
        if kind == "network-requester" {
            client.send_plain_message(address, [3, 0, 0]).await.unwrap();
            assert_eq!(client.wait_for_messages().await.unwrap()[0].message, [3, 0, 0]);
        } else {
            let client = network.connect(mixnet_rig::quiet()).await.unwrap();
            nym_sdk::ipr_wrapper::IpMixStream::connect(client, vec![address], Default::default()).await.unwrap();
        }
        assert!(exit.wait().await.unwrap().success());
        addresses.push(address);
    }
    assert!(addresses[0] == addresses[2] && addresses[0] != addresses[1]);
}

#[tokio::test]
async fn systemd_is_told_when_the_node_serves() {
    let folder = tempfile::tempdir().unwrap();
    let systemd = std::os::unix::net::UnixDatagram::bind(folder.path().join("systemd")).unwrap();
    systemd.set_nonblocking(true).unwrap();
    let _node = Process::start(folder.path(), Mode::Mixnode).await;
    let mut told = [0; 7];
    systemd.recv(&mut told).unwrap();
    assert_eq!(&told, b"READY=1");
}

#[test]
fn programs_get_results_and_errors_as_json() {
    let folder = tempfile::tempdir().unwrap();
    let as_json = |arguments: &[&str], code| -> Value {
        let output = nym_node(folder.path(), &[arguments, &["-o", "json"]].concat());
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        serde_json::from_slice(if output.stdout.is_empty() { &output.stderr } else { &output.stdout }).unwrap()
    };
    assert_eq!(as_json(&["sign", "--text", "mine"], 4)["exit_code"], 4);
    assert_eq!(as_json(&["doctor"], 9)["exit_code"], 9);
    assert_eq!(as_json(&NEW[..5], 0)["host"], "127.0.0.1");
    let examined = as_json(&["doctor"], 1);
    let last = examined["checks"].as_array().unwrap().last().unwrap();
    assert!(examined["ok"] == false && last["name"] == "nym-api" && last["result"] == "bad", "{examined}");
    std::fs::write(folder.path().join("config/config.toml"), "[http]\nbind_adress = \"\"\n").unwrap();
    assert!(as_json(&["node-details"], 9)["error"].as_str().unwrap().contains("write http.bind_address"));
}
