//! The examples of `nym-sdk` as programs on a whole network. `cargo test --workspace` builds them.

use std::path::Path;
use std::time::Duration;

use localnet::{Setup, beside};
use nym_network::variable::CONFIGURED;
use tokio::process::Command;
use tokio::time::timeout;

const GUIDE: &str = include_str!("../../../../docs/sdk.md");
const SIMPLE: &str = include_str!("../../../../client/examples/simple.rs");
/// As on a full disk, files can be made, and no byte can be written to them.
const FULL_DISK: &str = "trap '' XFSZ; ulimit -f 0;";

/// Runs an example after some commands of the shell. Returns its output, or its log if it fails.
async fn example(before: &str, name: &str, arguments: &[&Path]) -> Result<String, String> {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("{before} exec \"$0\" \"$@\"")]).arg(beside("examples").unwrap().join(name));
    let running = shell.args(arguments).env_remove(CONFIGURED).kill_on_drop(true).output();
    let output = timeout(Duration::from_secs(180), running).await.unwrap().unwrap();
    let [said, log] = [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap());
    if output.status.success() { Ok(said) } else { Err(log) }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_examples_run_as_the_manual_says_and_survive_a_full_disk() {
    let network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    let (env_file, folder) = (network.env_file(), network.path("client"));

    assert!(GUIDE.contains(&format!("```rust\n{SIMPLE}```")), "docs/sdk.md shows another program");
    let said = example("", "simple", &[&env_file]).await.unwrap();
    assert!(GUIDE.contains(&format!("localnet.env\n{said}```")), "{said}");
    assert_eq!(example("", "client_pool", &[&env_file]).await.unwrap(), "the stream says: welcome\n");
    // A misspelt file does not lead to the live network.
    for name in ["simple", "client_pool"] {
        let log = example("", name, &[Path::new("missing.env")]).await.unwrap_err();
        assert!(log.contains("missing.env") && log.contains("no network is configured"), "{log}");
    }

    network.make_keys().await.unwrap();
    let words = &network.accounts.users[0].mnemonic;
    let payer = format!("export NYM_ENV_PATH='{}' MNEMONIC='{words}';", env_file.display());
    assert_eq!(example(&payer, "bandwidth", &[&network.path("payer")]).await.unwrap(), "received: paid for\n");
    Box::pin(a_connected_client_finishes_a_purchase(&network)).await;

    let stored = async |disk| example(disk, "builder_with_storage", &[&env_file, &folder]).await;
    let log = stored(FULL_DISK).await.unwrap_err();
    assert!(log.contains("cannot write") && log.contains("private_identity.pem"), "{log}");
    // That has left nothing in the way, and a client that has its files needs no room.
    let address = stored("").await.unwrap();
    assert_eq!(stored(FULL_DISK).await.unwrap(), address);
    assert_eq!(stored("").await.unwrap(), address);
    network.discard().await.unwrap();
}

/// The purchase is of a type that the client does not spend, so it has the short window and the client does not wait for it.
async fn a_connected_client_finishes_a_purchase(network: &localnet::Localnet) {
    use nym_ecash::TicketType::{V1MixnetEntry, V1WireguardEntry};
    let (file, words) = (network.path("finishing.db"), network.accounts.users[1].mnemonic.to_string());
    let builder = nym_sdk::mixnet::MixnetClientBuilder::new_ephemeral().with_ticket_store(file.clone());
    let client = builder.network_details(network.details().unwrap().into()).build().unwrap();
    client.create_bandwidth_client(words.clone(), V1MixnetEntry).await.unwrap().acquire_now().await.unwrap();
    let store = nym_ticketbooks::Store::open(&file).await.unwrap();
    let buyer = client.create_bandwidth_client(words, V1WireguardEntry).await.unwrap();
    let handed_over = async {
        while store.expected().await.unwrap().iter().all(|expected| expected.ready_by.is_none()) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        bought = buyer.acquire() => panic!("it has not waited: {bought:?}"),
        () = handed_over => {}
    }
    let client = client.connect_to_mixnet().await.unwrap();
    test_support::eventually("the second ticketbook", async || store.ticketbooks().await.unwrap().len() == 2).await;
    client.disconnect().await;
}
