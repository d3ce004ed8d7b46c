//! A gateway on a network that pays only bonded nodes, from before its bond until after it.

use std::fs;

use cosmwasm_std::{Addr, coin};
use futures::TryStreamExt;
use localnet::{Account, command};
use nym_contract_scenarios::mixnet::instantiation;
use nym_ecash::TICKETBOOK_SIZE;
use nym_files::{ED25519, write_private};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::msg::ExecuteMsg;
use nyxd_client::{AccountId, Instantiation};

use super::month::{HOUR, Month};

#[tokio::test(flavor = "multi_thread")]
async fn tickets_wait_for_a_bond_and_outlast_a_fall_a_transfer_a_new_key_and_the_unbonding() {
    let month = &mut Box::pin(Month::start(2, 2)).await;
    let ecash = month.network.quorum_of(month.network.accounts.admin("ecash")).ecash;
    let price = ecash.default_deposit().await.unwrap().amount.u128();
    let worth_of_two = 2 * price / 5 / u128::from(TICKETBOOK_SIZE);
    let mixnet = deploy_mixnet_contract(month).await;
    assert_eq!(ecash.payout_restriction().await.unwrap(), None);
    ecash.restrict_payouts(Some(&mixnet)).await.unwrap();

    month.begin("the price falls while tickets wait for a bond");
    month.skip_days(1).await;
    month.take(3).await;
    month.all_confirmed().await;
    month.warp_past_noon(HOUR / 2).await;
    ecash.update_default_deposit(coin(price / 5, "unym")).await.unwrap();
    serve_two(month).await;
    month.skip_days(1).await;
    month
        .until("`earnings` names the cause", async || {
            let said = month.gateway.earnings().await;
            said["waiting"] == 5 && said["problem"].as_str().is_some_and(|problem| problem.contains("bond this node"))
        })
        .await;

    month.begin("the node is bonded, and its payee owns no node");
    let [seller, buyer] = [1, 2].map(|user| month.network.accounts.users[user].clone());
    let [sellers, buyers] = [&seller, &buyer].map(|owner| Mixnet::new(month.network.client(owner), mixnet.clone()));
    let key = month.identity_file().display().to_string();
    nymnode(month, &seller, &["bond", "--host", "203.0.113.7", "--amount", "100000000", "--private-key", &key]);
    all_counted(month).await;
    assert_eq!(month.payee_balance().await, 3 * price / u128::from(TICKETBOOK_SIZE) + worth_of_two);

    month.begin("the seller states a payee, which gets nothing of the buyer's");
    month.gateway.kill().await;
    let config = month.gateway.folder().join("config/config.toml");
    fs::write(&config, fs::read_to_string(&config).unwrap().replace("gateway_tasks.payee", "# payee")).unwrap();
    month.gateway.start().await;
    // Signers take few small batches in a day.
    month.skip_days(1).await;
    month.take(1).await;
    all_counted(month).await;
    let cold = month.expect_new_payee().await;
    let mut state = command("nym-cli").unwrap();
    state.arg("-c").arg(month.network.env_file()).args(["ecash", "state-payee", "--private-key", &key]);
    let stated = state.args(["--account", cold.as_ref()]).output().unwrap();
    assert!(stated.status.success(), "{stated:?}");
    serve_two(month).await;
    sellers.offer_node(Some(&buyer.address)).await.unwrap();
    buyers.accept_node(1).await.unwrap();
    all_counted(month).await;
    assert_eq!(month.payee_balance().await, worth_of_two);

    month.begin("a new key overwrites the old one while the node is off");
    serve_two(month).await;
    month.gateway.kill().await;
    write_private(&month.identity_file(), ED25519.private_pem(&[7; 32]).as_bytes()).unwrap();
    nymnode(month, &buyer, &["update-identity-key", "--private-key", &key]);
    let before = month.balance(&buyer.address).await;
    month.gateway.start().await;
    all_counted(month).await;
    assert_eq!(month.balance(&buyer.address).await - before, worth_of_two);

    month.begin("the bond ends while the node is off");
    serve_two(month).await;
    month.gateway.kill().await;
    buyers.unbond_node().await.unwrap();
    month.skip_days(3).await;
    let event_id = buyers.pending_epoch_events().try_next().await.unwrap().unwrap().id;
    buyers.execute(&ExecuteMsg::CompleteExit { event_id }, Vec::new(), "").await.unwrap();
    assert_eq!(buyers.node(1).await.unwrap(), None);
    let before = month.balance(&buyer.address).await;
    month.gateway.start().await;
    all_counted(month).await;
    assert_eq!(month.balance(&buyer.address).await - before, worth_of_two);
    month.network.nobody_panicked();
}

async fn serve_two(month: &mut Month) {
    month.take(2).await;
    month.all_confirmed().await;
}

async fn all_counted(month: &Month) {
    month.until("all tickets are paid", async || month.gateway.tickets().await.paid == month.taken).await;
}

fn nymnode(month: &Month, owner: &Account, arguments: &[&str]) {
    let mut cli = command("nym-cli").unwrap();
    cli.arg("-c").arg(month.network.env_file()).env("MNEMONIC", owner.mnemonic.to_string());
    let output = cli.args(["mixnet", "operators", "nymnode"]).args(arguments).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// A localnet without nodes has none. The signers restart to follow it.
async fn deploy_mixnet_contract(month: &mut Month) -> AccountId {
    let wasm = fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/contracts/mixnet_contract.wasm")).unwrap();
    let client = month.network.client(&month.network.accounts.users[1]);
    let (code_id, _) = client.upload(&wasm, "").await.unwrap();
    let new = Instantiation { code_id, label: "mixnet".into(), admin: None, funds: Vec::new() };
    let account = Addr::unchecked(client.address().to_string());
    let (mixnet, _) = client.instantiate(&new, &instantiation(&account, &account), "").await.unwrap();

    let network = fs::read_to_string(month.network.env_file()).unwrap();
    let others: String = network.split_inclusive('\n').filter(|line| !line.starts_with("MIXNET_CONTRACT")).collect();
    fs::write(month.network.env_file(), format!("MIXNET_CONTRACT_ADDRESS={mixnet}\n{others}")).unwrap();
    for signer in &mut month.network.signers {
        signer.stop().await;
        signer.start().await.unwrap();
    }
    month.network.await_keys(0).await;
    mixnet
}
