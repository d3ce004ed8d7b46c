//! One thing after another is broken, and has to be named.

use mixnet_rig::quiet;
use serde_json::Value;

use crate::User;

#[tokio::test]
async fn what_is_broken_is_named() {
    let mut user = User::new(1).await;
    let exit = user.exit().await;
    let whole = user.succeeds(&format!("nym-client -c network.env diagnose --no-cover --timeout 1m -p {exit}")).await;
    assert_eq!(
        stages(&whole, "ok"),
        ["nym-api", "nodes", "stakes", "gateway", "layer 1", "layer 2", "layer 3", "route", "exit"]
    );

    let deaf = user.network.connect(quiet()).await.unwrap();
    fails_at(&user, &format!("-p {}", deaf.nym_address()), &["exit"]).await;
    user.network.nodes.remove(1);
    fails_at(&user, "", &["layer 2"]).await;
    user.network.nodes.pop();
    fails_at(&user, "", &["gateway"]).await;
    fails_at(&user, "--nym-apis http://127.0.0.1:1", &["nym-api", "nodes"]).await;

    let mut with_chain = user.network.description();
    let contract = "n17srjznxl9dvzdkpwpw24gg668wc73val88a6m5ajg6ankwvz9wtst0cznr";
    with_chain.details.contracts.mixnet_contract_address = Some(contract.to_owned());
    std::fs::write(user.home.path().join("network.env"), with_chain.to_env_text()).unwrap();
    fails_at(&user, "", &["chain", "nodes"]).await;
}

/// What is broken takes the whole timeout, so that begins short. On busy cores more is late, and gets more time.
async fn fails_at(user: &User, options: &str, broken: &[&str]) {
    let mut report = Value::Null;
    for seconds in [2, 8, 60] {
        let line = format!("nym-client -c network.env diagnose --no-cover --timeout {seconds}s {options}");
        let output = user.output(line.trim_end()).await;
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        report = serde_json::from_slice(&output.stdout).unwrap();
        if stages(&report, "failed") == broken {
            return assert_eq!(report["fails_at"], broken[0]);
        }
    }
    panic!("{broken:?}: {report:#}");
}

fn stages<'r>(report: &'r Value, verdict: &str) -> Vec<&'r str> {
    let findings = report["findings"].as_array().unwrap().iter().filter(|finding| finding["verdict"] == verdict);
    findings.map(|finding| finding["stage"].as_str().unwrap()).collect()
}

#[test]
fn unwrapping_a_missing_network_prints_the_advice() {
    use nym_sdk::ClientCoreError::{MessageTooLong, NoNetwork};

    let printed = format!("{:?}", nym_sdk::Error::from(NoNetwork));
    assert!(printed.starts_with("ClientCoreError(NoNetwork") && printed.contains("network_details"), "{printed}");
    assert_eq!(format!("{:?}", MessageTooLong { got: 2, most: 1 }), "MessageTooLong { got: 2, most: 1 }");
}
