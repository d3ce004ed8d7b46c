//! `nym-cli name` and `nym-cli service`.

use std::time::Duration;

use nym_network::NymContracts;
use nyxlet::chain::Moment;
use serde_json::{Value, json};

use crate::nym_cli::World;

#[tokio::test]
async fn names_and_services_are_entered_moved_renewed_and_removed() {
    let world = World::start();
    let ok = |line: &str| world.ok_as(0, &Vec::from_iter(line.split(' ')));
    let fails = |code, line: &str| world.fails_as(0, code, &Vec::from_iter(line.split(' '))).to_string();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let deploy = |kind, wasm| {
        let message = ok(&format!("cosmwasm generate-init-message {kind}"));
        Some(text(&ok(&format!("cosmwasm init {} --init-message {message}", world.upload(wasm)))["contract_address"]))
    };
    assert!(fails(3, "name list").contains("NAME_SERVICE_CONTRACT_ADDRESS"));
    world.write_network(NymContracts {
        name_service_contract_address: deploy("names", "nym_name_service.wasm"),
        service_provider_directory_contract_address: deploy("services", "nym_service_provider_directory.wasm"),
        ..NymContracts::default()
    });
    let [(key, old), (other_key, new)] = ["old.pem", "new.pem"].map(|file| {
        let file = world.file(file);
        let key = text(&ok(&format!("mixnet operators identity-key generate --private-key {file}"))["identity_key"]);
        (file, format!("{key}.{key}@{key}"))
    });

    for (group, verb) in [("name", "register shop"), ("service", "announce")] {
        let enter =
            |address: &str, rest: &str| format!("{group} {verb} --deposit 100nym --nym-address {address} {rest}");
        fails(9, &enter(&old, &format!("--private-key {other_key}")));
        assert_eq!(ok(&enter(&old, &format!("--private-key {key}")))["id"], 1);
        assert!(fails(6, &enter(&old, &format!("--private-key {key}"))).contains("already listed as 1: renew it"));
        let payload = text(&ok(&enter(&new, "--print-payload"))["data"]);
        let signed =
            ok(&format!("mixnet operators identity-key sign --private-key {other_key} --base58-msg {payload}"));
        assert_eq!(
            ok(&enter(&new, &format!("--replace 1 --signature {}", text(&signed["encoded_signature"]))))["id"],
            2
        );
        assert_eq!(ok(&format!("{group} list --owner {}", world.account(0)))[0]["lease"]["id"], 2);
        assert_eq!(ok(&format!("{group} list --owner {}", world.account(1))), json!([]));
    }
    assert_eq!(ok("name resolve shop")["data"], new);

    let wait =
        async |days: u64| world.chain.chain().warp(Moment::By(Duration::from_secs(days * 86_400))).await.unwrap();
    wait(366).await;
    fails(10, "name resolve shop");
    fails(10, "service sweep");
    ok("name update-deposit 365nym");
    assert_eq!(
        ok("name terms"),
        json!({"deposit_required": {"amount": "365000000", "denom": "unym"}, "term_days": 365})
    );
    assert!(fails(6, "name renew 2 --deposit 100nym").contains("the deposit is 365000000unym"));
    world.types(0, "name renew shop --deposit 365nym", 2, "name list");
    ok("name renew 2 --deposit 365nym");
    wait(64).await;
    assert!(text(&ok("name delete 2")["outcome"]).contains("299 nym"));
    ok("service sweep");
    assert_eq!(ok("service list"), json!([]));
    let register = format!("name register cafe --deposit 365nym --nym-address {old} --private-key {key}");
    world.types(0, &register, 0, r#"the name "cafe" is registered with ID 3 until "#);

    // The file's only gateway is down. What ties the account to an address fails, and does not go to the chain instead.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let gateway = format!("ws://{}@{}", bs58::encode([1; 32]).into_string(), closed.local_addr().unwrap());
    let file = std::fs::read_to_string(world.path("network.env")).unwrap();
    std::fs::write(world.path("network.env"), format!("{file}NYM_GATEWAYS={gateway}\n")).unwrap();
    let run = |line: &str| world.typed(0, line).output().unwrap();
    let send = format!("account send {} 1nym", world.account(1));
    for line in ["name renew 3 --deposit 365nym", "service list", &format!("{send} --memo {}", world.account(2))] {
        let output = run(line);
        let is_refused = String::from_utf8_lossy(&output.stderr).contains("the gateway at 127.0.0.1");
        assert!(!output.status.success() && is_refused, "{line}: {output:?}");
    }
    assert!(["name terms", "account balance", &send].into_iter().all(|line| run(line).status.success()));
}
