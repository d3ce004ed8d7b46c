//! Clients write to a name.

use std::process::Stdio;
use std::time::Duration;

use localnet::Setup;
use nym_sdk::mixnet::{MixnetClientBuilder, resolve_recipient};
use nyxd_client::leases::{NameDetails, Names};
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::time::timeout;

#[tokio::test(flavor = "multi_thread")]
async fn a_name_stands_for_an_address_until_it_expires() {
    let network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    let (details, owner) = (network.details().unwrap(), &network.accounts.users[0]);
    let shop = MixnetClientBuilder::new_ephemeral().network_details(details.clone().into()).build().unwrap();
    let mut shop = shop.connect_to_mixnet().await.unwrap();
    let address = shop.nym_address().to_string();

    let contract = details.contracts.name_service_contract_address.as_ref().unwrap();
    let names = Names::new(network.client(owner), contract.parse().unwrap());
    let (name, deposit) = (NameDetails::new("shop", &address).unwrap(), names.deposit().await.unwrap());
    let signature = shop.sign(&names.document(&owner.address, &name, &deposit).await.unwrap());
    names.enter(name, deposit, signature.to_bytes().to_vec().into(), None).await.unwrap();
    for text in ["shop", &address] {
        assert_eq!(resolve_recipient(text, &details).await.unwrap(), *shop.nym_address());
    }
    let refusal = async |text| resolve_recipient(text, &details).await.unwrap_err().to_string();
    assert!(refusal("sh0p").await.contains("nobody has registered"));
    let (mut halved, mut silent) = (details.clone(), details.endpoints[0].clone());
    silent.nyxd_url = "http://127.0.0.1:1".parse().unwrap();
    halved.endpoints = vec![details.endpoints[0].clone(), silent];
    assert!(resolve_recipient("shop", &halved).await.unwrap_err().to_string().contains("a name needs two"));

    let mut prompt = Command::new(env!("CARGO_BIN_EXE_localnet"));
    prompt.args(["client", "--signer", network.signers[0].url().as_str()]);
    let mut prompt = prompt.stdin(Stdio::piped()).stdout(Stdio::null()).kill_on_drop(true).spawn().unwrap();
    prompt.stdin.as_mut().unwrap().write_all(b"send shop hello\n").await.unwrap();
    let received = timeout(Duration::from_secs(180), shop.wait_for_messages()).await.unwrap().unwrap();
    assert_eq!(received[0].message, b"hello");

    network.warp_to(nyxd_client::machine_time() + 370 * 86_400).await.unwrap();
    assert!(refusal("shop").await.contains("has expired"));
    network.discard().await.unwrap();
}
