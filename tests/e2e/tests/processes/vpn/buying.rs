//! Purchases with the default settings, which wait.

use std::process::Stdio;
use std::time::Duration;

use localnet::{Localnet, Setup};
use nym_vpnc::{State, Step};
use test_support::eventually;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use super::person::{Person, soon};
use super::{PRICE, with_wallet};

#[tokio::test(flavor = "multi_thread")]
async fn a_purchase_that_is_killed_at_each_step_pays_once_and_the_client_or_the_daemon_finishes_one() {
    // Only a network with nodes has a mixnet contract, from whose epoch the window follows.
    let epoch = Some(Duration::from_secs(30));
    let setup = Setup { nodes: Some(5), signers: 2, no_monitors: true, epoch, ..Setup::default() };
    let mut network = Localnet::start(setup).await.unwrap();
    for node in std::mem::take(&mut network.nodes) {
        node.stop().await;
    }
    let deposits = async || network.quorum.ecash.latest_deposit().await.unwrap().map_or(0, |latest| latest.id + 1);
    let coins =
        async || network.queries().balance(&network.accounts.users[0].address, "unym").await.unwrap().amount.u128();
    let (deposits_before, coins_before) = (deposits().await, coins().await);

    let person = patient(&network).await;
    let terms = killed_after(&person, "25 GB").await;
    assert!(terms.contains("75 nym") && terms.contains("through"), "{terms}");
    killed_after(&person, "ready by").await;
    for line in ["status", "account balance", "account summary"] {
        assert!(person.types(line).await["ready_by"].is_string(), "{line}");
    }
    let mut buying = person.command("account obtain-ticketbooks").spawn().unwrap();
    eventually("the deposit", async || deposits().await > deposits_before).await;
    buying.kill().await.unwrap();
    let is_collected = async || {
        let store = nym_ticketbooks::Store::open(&person.home.path(nym_vpnc::TICKETS)).await.unwrap();
        !store.ticketbooks().await.unwrap().is_empty()
    };
    // Once the tickets can be used, the command would order the next ticketbook.
    if !is_collected().await {
        let mut buying = person.command("account obtain-ticketbooks").spawn().unwrap();
        eventually("the collection", is_collected).await;
        buying.kill().await.unwrap();
    }
    eventually("the first use", async || person.types("account summary").await["ready_by"].is_null()).await;
    assert_eq!(person.left().await, [0, 50]);
    assert_eq!((deposits().await - deposits_before, (coins_before - coins().await) / 1_000_000), (1, PRICE));

    let person = patient(&network).await;
    killed_after(&person, "ready by").await;
    let mut daemon = Command::from(localnet::command("nym-vpnd").unwrap());
    daemon.args(["--mode", "proxy", "--socket", "vpnd.sock", "--folder", "."]).current_dir(person.home.path(""));
    let mut daemon = daemon.kill_on_drop(true).spawn().unwrap();
    eventually("the daemon's collection", async || person.left().await == [0, 50]).await;
    daemon.kill().await.unwrap();
    assert_eq!(deposits().await - deposits_before, 2);

    let person = patient(&network).await;
    person.types("account auto-buy on").await;
    killed_after(&person, "ready by").await;
    person.types("connect").await;
    person.sees(|status| matches!(status.state, State::Connecting { step: Step::AwaitingTickets, .. })).await;
    eventually("the tickets, and a deposit for the next", async || {
        let summary = person.types("account summary").await;
        summary["ready_by"].is_null() && summary["paid_ahead"] == 1
    })
    .await;
    person.types("disconnect").await;
    assert_eq!(person.left().await, [0, 50]);
    soon(network.discard()).await.unwrap();
}

async fn patient(network: &Localnet) -> Person {
    let mut person = with_wallet(network, None).await;
    person.variables.retain(|(name, _)| *name != nym_ticketbooks::BUY_NOW);
    person
}

/// Buys until a line has these words, and returns that line.
async fn killed_after(person: &Person, words: &str) -> String {
    let mut command = Command::from(localnet::command("nym-vpnc").unwrap());
    command.args(["account", "obtain-ticketbooks"]).envs(person.variables.clone());
    let mut buying = command.stderr(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let mut lines = BufReader::new(buying.stderr.take().unwrap()).lines();
    loop {
        let line = soon(lines.next_line()).await.unwrap().unwrap_or_else(|| panic!("it has not said {words:?}"));
        if line.contains(words) {
            buying.kill().await.unwrap();
            return line;
        }
    }
}
