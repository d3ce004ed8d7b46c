//! `--dry-run`, `--generate-only`, `tx sign` and `tx broadcast`. `tests/engines/offline-signing` does the same with nyxd.

use std::fs;

use serde_json::json;

use crate::nym_cli::keys::printed;
use crate::nym_cli::typing::answers;
use crate::nym_cli::{World, text};

impl World {
    /// Saves the standard output of a line that has no secret but the passphrase.
    #[track_caller]
    fn saves(&self, line: &str, file: &str) -> String {
        let output = self.unlocked(line).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        fs::write(self.path(file), &output.stdout).unwrap();
        text(&output.stdout)
    }
}

#[tokio::test]
async fn a_transfer_is_generated_signed_offline_and_takes_effect_once() {
    let world = World::start();
    let send = format!("-c network.env account send {} 2nym --from {}", world.account(1), world.account(2));
    let plan = printed(&mut world.bare(&format!("--dry-run {send} -o json")));
    assert_eq!(plan["messages"][0]["amount"], json!([{"denom": "unym", "amount": "2000000"}]));
    let unsigned = world.saves(&format!("{send} --generate-only"), "unsigned");
    assert!(!world.path(".nym").exists(), "no journal is written");
    let before = world.balance(1);
    answers(&mut world.bare("-c network.env tx broadcast unsigned"), 9, "it is not signed");
    world.types(3, "tx sign unsigned", 9, "but the key is that of");

    let (number, chain) = (&plan["account_number"], plan["chain_id"].as_str().unwrap());
    let sign = |chain: &str, sequence: u32, file: &str| {
        let position = format!("--chain-id {chain} --account-number {number} --sequence {sequence}");
        world.saves(&format!("tx sign unsigned --offline {position} --mnemonic-file words --account-index 2"), file)
    };
    sign("another-chain", 0, "foreign");
    world.types(0, "tx broadcast foreign", 6, "signature verification failed: it is signed for another chain");
    let other = number.as_u64().unwrap() + 3;
    let position = format!("--chain-id {chain} --account-number {other} --sequence 0");
    world.saves(&format!("tx sign unsigned --offline {position} --mnemonic-file words --account-index 2"), "foreign");
    let advice = format!("account number {other}: sign it again with --account-number {number}; nothing was paid");
    world.types(0, "tx broadcast foreign", 6, &advice);
    sign(chain, 1, "early");
    world.types(0, "tx broadcast early", 9, "broadcast the earlier ones first");
    let signed = sign(chain, 0, "signed");
    assert!(world.types(2, "tx sign unsigned", 0, &signed).contains("sequence 0\nmessage: "));
    world.types(2, "tx sign signed", 9, "signed already");
    world.types(0, "tx broadcast signed --dry-run", 9, "builds no transaction");
    assert_eq!(world.balance(1), before);

    world.chain.chain().mine(150, None).await.unwrap();
    let broadcast = || printed(&mut world.typed(0, "tx broadcast signed -o json"));
    let (first, second) = (broadcast(), broadcast());
    assert_eq!((&first["already_sent"], &second["already_sent"]), (&json!(false), &json!(true)));
    assert_eq!((&first["transaction_hash"], &first["fee"]), (&second["transaction_hash"], &plan["fee"]));
    assert_eq!(world.balance(1), before + 2_000_000);

    // What would fail is not sent, and what is not understood is not signed.
    fs::write(world.path("unsigned"), unsigned.replace("2000000", "2000000000000000000000")).unwrap();
    sign(chain, 1, "overdrawn");
    world.types(0, "tx broadcast overdrawn", 6, "insufficient funds");
    for (from, to, complaint) in [
        ("MsgSend", "MsgBurn", "is not supported"),
        (r#""memo":"#, r#""note":"#, "is unknown"),
        (r#""memo":"#, r#""memo":"","memo":"#, "appears twice"),
        (r#""memo":"#, r#""unordered":true,"memo":"#, "body: unordered:"),
        (r#""2000000""#, r#""02000000""#, "without leading zeros"),
        (r#""2000000""#, r#""5.5""#, "must be a whole number"),
        (r#""unym""#, r#"" unym ""#, "is no denom"),
        (r#""to_address":"n1"#, r#""to_address":"n1q"#, "check for typos"),
    ] {
        fs::write(world.path("changed"), unsigned.replace(from, to)).unwrap();
        world.types(2, "tx sign changed", 9, complaint);
    }
    let with_key = |name: &str| {
        let execute = json!({
            "@type": "/cosmwasm.wasm.v1.MsgExecuteContract",
            "sender": world.account(2),
            "contract": world.account(1),
            "msg": {format!("$serde_json::private::{name}"): "{}"},
        });
        json!({"body": {"messages": [execute]}, "auth_info": {"fee": {}}}).to_string()
    };
    for (content, complaint) in [
        (String::new(), "it is empty"),
        (unsigned.repeat(2), "several transactions"),
        (json!({"signatures": [{"data": {"single": {}}, "sequence": "0"}]}).to_string(), "nyxd tx multisign"),
        (with_key("Number"), "cannot be reviewed"),
        (with_key("RawValue"), "cannot be used"),
    ] {
        fs::write(world.path("changed"), content).unwrap();
        world.types(2, "tx sign changed", 9, complaint);
    }

    // The whole fee was typed as the gas price.
    fs::write(world.path("dear"), unsigned.replace(&plan["fee"]["amount"].to_string(), r#""1000000000""#)).unwrap();
    world.types(2, "tx sign dear", 9, "the fee is 1000 nym");
    world.types(2, "tx sign dear --allow-high-fee", 6, "pass --again");
    world.types(2, "tx sign dear --allow-high-fee --again", 0, "it pays 2 nym to n1");
    world.saves(
        "-c network.env tx sign dear --allow-high-fee --again --mnemonic-file words --account-index 2",
        "signed",
    );
    world.types(0, "tx broadcast signed", 9, "--allow-high-fee");
    world.types(0, "tx broadcast signed --allow-high-fee", 6, "pass --again");
    let sent = printed(&mut world.typed(0, "tx broadcast signed --allow-high-fee --again -o json"));
    let pasted = format!("0x{} ", sent["transaction_hash"].as_str().unwrap());
    assert_eq!(world.ok_as(0, &["tx", "get", &pasted])["hash"], sent["transaction_hash"]);
    world.ok_as(2, &["account", "send", &format!("{} ", world.account(1)), "1nym"]);
    let pasted = format!(" {} ", world.account(2));
    let signed = world.ok_as(2, &["signature", "sign", "hello"]);
    world.ok_as(0, &["signature", "verify", &pasted, signed["signature_as_hex"].as_str().unwrap(), "hello"]);
}

#[test]
fn a_node_is_bonded_without_the_owners_key_on_the_server() {
    let world = World::start();
    world.deploy_mixnet();
    answers(&mut world.unlocked("keys add owner --recover --mnemonic-file words --account-index 4"), 0, "");
    let nymnode = "-c network.env mixnet operators nymnode";
    let node = format!("--host 203.0.113.7 --amount 100nym --identity-key {}", world.node_key());
    let payload = world.saves(&format!("{nymnode} create-node-bonding-sign-payload {node} --from owner"), "payload");
    let sign = format!("mixnet operators identity-key sign --private-key node.pem --base58-msg {}", payload.trim());
    let signature = printed(world.bare(&sign).args(["-o", "json"]))["encoded_signature"].as_str().unwrap().to_owned();
    let bond = format!("{nymnode} bond {node} --signature {signature}");

    answers(&mut world.bare(&format!("{bond} --from owner --dry-run")), 0, r#""msg":{"bond_nym_node":"#);
    world.saves(&format!("{bond} --from {} --generate-only", world.account(4)), "unsigned");
    world.saves("-c network.env tx sign unsigned --from owner", "signed");
    answers(&mut world.bare("-c network.env tx broadcast signed"), 0, " in block ");
    answers(&mut world.unlocked(&format!("{nymnode} unbond --from owner")), 0, "node 1 unbonds");
}

#[test]
fn commands_with_other_effects_refuse_and_tables_make_one_transaction() {
    let world = World::start();
    for flag in ["--dry-run", "--generate-only"] {
        for command in [
            "ecash issue-ticket-book --output-file book",
            "mixnet delegators return-all --mix-id 1",
            "mixnet operators identity-key generate --private-key book",
            "tx forget --all",
        ] {
            world.types(0, &format!("{command} {flag}"), 9, &format!("the option \"{flag}\" cannot be used"));
        }
    }
    world.types(0, "account balance --generate-only", 2, "no transaction to generate");
    world.types(0, "--dry-run account balance --generate-only", 2, "either");

    let row = format!("{},1,nym\n", world.account(1));
    let table = "account send-multiple --force --input table --output-file book";
    fs::write(world.path("table"), row.repeat(2)).unwrap();
    world.types(0, &format!("--dry-run {table}"), 0, "plan: 2 rows");
    assert_eq!(world.types(0, &format!("{table} --generate-only"), 0, "").matches("MsgSend").count(), 2);
    fs::write(world.path("table"), row.repeat(1001)).unwrap();
    world.types(0, &format!("{table} --generate-only"), 9, "split the table");
    assert!(!world.path(".nym").exists() && !world.path("book").exists());
}
