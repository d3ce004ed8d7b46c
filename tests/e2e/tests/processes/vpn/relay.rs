//! On a network that lists gateways, clients contact nobody else.

use test_support::process::{Signal, signal};

use super::begin;
use super::person::soon;
use super::restored::{restore, spend_after_backup};
use super::wire::{Wire, client_ports};
use crate::processes::proxy::Proxy;

#[tokio::test(flavor = "multi_thread")]
async fn purchases_starts_restores_and_outages_show_a_client_to_gateways_only() {
    let (mut network, mut person) = begin(None).await;
    network.list_gateways().unwrap();
    let (gateways, Wire { url: proxy, books }) = (client_ports(&network).await, Wire::start(None).await);
    person.variables.push(("http_proxy", proxy.clone()));
    let others = || {
        let contacted = std::mem::take(&mut books.lock().contacts);
        assert!(!contacted.is_empty());
        Vec::from_iter(contacted.difference(&gateways).copied())
    };

    person.types("account obtain-ticketbooks").await;
    assert_eq!(others(), [0; 0], "a purchase");
    let backup = spend_after_backup(&network, &person, 2).await;
    assert_eq!(books.lock().contacts.len(), 1, "a first start contacts only the entry that is wished for");
    assert_eq!(others(), [0; 0], "a first start");
    restore(&person, &backup);
    assert!(person.connects().await.avoided.is_empty());
    person.types("disconnect").await;
    assert_eq!((others(), person.left().await), (vec![], [0, 46]), "a restore");

    let words = network.accounts.users[1].mnemonic.to_string();
    let run = async |program: &str, line: &str| {
        let mut command = tokio::process::Command::from(localnet::command(program).unwrap());
        command.arg("-c").arg(network.env_file()).args(line.split(' ')).current_dir(network.path(""));
        command.env("HOME", network.path("")).env("http_proxy", &proxy).env_remove("no_proxy").env_remove("NO_PROXY");
        let output = soon(command.env("MNEMONIC", &words).output()).await.unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    run("nym-client", "websocket init --id a --enabled-credentials-mode").await;
    run("nym-cli", "ecash issue-ticket-book --now --client-config .nym/clients/a/config/config.toml").await;
    assert!(run("nym-client", "websocket ecash check-tickets --id a").await.ends_with("skipped as spent: 0\n"));
    assert_eq!(others(), [0; 0], "nym-client");

    let credential_proxy = Proxy::start(&network, "").await;
    person.fails(&format!("account proxy {}", credential_proxy.url), 5, "not one of the network's servers").await;
    person.types("tunnel set --direct-requests on").await;
    person.types(&format!("account proxy {}", credential_proxy.url)).await;
    assert_ne!(others(), [0; 0], "the user's setting");
    person.types("tunnel set --direct-requests off").await;
    person.types("account proxy off").await;

    // The copy cannot be checked, and pays all the same.
    person.types("account obtain-ticketbooks --type mixnet").await;
    let store = nym_ticketbooks::Store::open(&person.home.path(nym_vpnc::TICKETS)).await.unwrap();
    store.close().await;
    restore(&person, &std::fs::read(person.home.path(nym_vpnc::TICKETS)).unwrap());
    signal(network.signers[0].pid().unwrap(), Signal::SIGKILL).unwrap();
    assert!(person.connects().await.avoided.is_empty());
    person.types("disconnect").await;
    assert_eq!((others(), person.left().await), (vec![], [0, 44]), "an outage of the signers");
    drop(credential_proxy);
    let _signer_is_gone = soon(network.discard()).await;
}
