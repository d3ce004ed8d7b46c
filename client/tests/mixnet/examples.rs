//! The examples as programs. `cargo test --workspace` builds them.

use std::collections::BTreeSet;

use mixnet_rig::TestMixnet;
use tokio::process::Command;

use crate::in_time;

/// They need signers or exits, and the tests of those run them.
const ELSEWHERE: [&str; 4] = ["bandwidth", "control_requests", "ipr_tunnel", "socks5"];

#[tokio::test(flavor = "multi_thread")]
async fn every_example_does_what_it_says() {
    let _alone = crate::BUSY.lock().await;
    let (network, folder) = (TestMixnet::start(1).await, tempfile::tempdir().unwrap());
    let [env, files] =
        [network.env_file(folder.path()), folder.path().join("client")].map(|path| path.display().to_string());
    let (echo, json) =
        (crate::tcp_proxy::echo(&network).await.to_string(), serde_json::to_string(&network.details()).unwrap());
    let examples: &[(&str, &[&str], &str)] = &[
        ("builder", &[], "received: built to measure"),
        ("builder_with_storage", &[&env, &files], "a message has reached"),
        ("client_pool", &[&env], "the stream says: welcome"),
        ("custom_topology_provider", &[&env], "received: by the best"),
        ("find_exits", &["http://127.0.0.1:1", &network.directory.url], "mixes true"),
        ("keys_and_routes", &[], include_str!("keys_and_routes.txt")),
        ("manually_handle_storage", &[], "both runs were"),
        ("manually_overwrite_topology", &[], "received: by one route"),
        ("parallel_sending_and_receiving", &[], "received: message 5"),
        ("sandbox", &[], "received: from a file"),
        ("settings_and_stores", &[], include_str!("settings_and_stores.txt")),
        ("simple", &[&env], "Alice reads: hello, whoever you are"),
        ("stream_idle_timeout", &[], "ended after 0 bytes; ended by the other side: false"),
        ("stream_mode_guard", &[], "refused: this client is in stream mode"),
        ("stream_simple_read_write", &[], "answers: ONE, TWO"),
        ("stream_throughput", &[&env, "50000"], "50000 bytes have arrived"),
        ("surb_reply", &[], "answer: to me you are"),
        ("talk", &[&json, "3000"], "3000"),
        ("tcp_proxy_multistream", &[&echo, &env, "0"], "echoes: one, two"),
        ("tcp_proxy_single_connection", &["0", &env, "0"], "echo: there and back"),
    ];
    let known = BTreeSet::from_iter(examples.iter().map(|example| example.0).chain(ELSEWHERE));
    for file in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/examples")).unwrap() {
        let file = file.unwrap().path();
        assert!(known.contains(file.file_stem().unwrap().to_str().unwrap()), "no test runs {}", file.display());
    }

    let built = std::env::current_exe().unwrap().parent().unwrap().with_file_name("examples");
    for &(name, arguments, expected) in examples {
        let mut command = Command::new(built.join(name));
        if name != "sandbox" && !arguments.contains(&env.as_str()) {
            command.envs(network.variables());
        }
        let output = in_time(command.args(arguments).env("NYM_ENV_PATH", &env).kill_on_drop(true).output()).await;
        let output =
            output.unwrap_or_else(|error| panic!("{name}: {error}: `scripts/quick build --examples` makes it"));
        assert!(
            output.status.success()
                && !expected.is_empty()
                && String::from_utf8_lossy(&output.stdout).contains(expected),
            "{name}: {output:?}"
        );
    }
}
