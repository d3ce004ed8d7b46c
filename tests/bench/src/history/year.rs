//! Generated blocks: 1,000 nodes, and 10,000 accounts with two delegations each. Every hour has 240 rewards, 20 top-ups, 20
//! transfers and 21 votes of rewarders.

use anyhow::{Context as _, Result};
use nym_history::{Block, Contracts, Event, Store, Transaction};
use nym_network::NymNetworkDetails;
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};

const MIXNET: &str = "n17srjznxl9dvzdkpwpw24gg668wc73val88a6m5ajg6ankwvz9wtst0cznr";
const FEE_COLLECTOR: &str = "n17xpfvakm2amg962yls6f84z3kell8c5lza5z5c";
const NODES: usize = 1000;
const ACCOUNTS: usize = 10_000;

pub fn contracts() -> Result<Contracts> {
    let mut network = NymNetworkDetails::new("generated");
    network.contracts.mixnet_contract_address = Some(MIXNET.to_owned());
    Contracts::of(&network).context("the network has a mixnet contract")
}

/// As long as a real address.
pub fn account(number: usize) -> String {
    format!("n1{number:038}")
}

pub async fn write(store: &Store) -> Result<()> {
    let (mut replay, mut rng) = (store.load().await?, StdRng::seed_from_u64(1));
    for hour in 0..365 * 24 {
        let mut transactions = Vec::new();
        if hour == 0 {
            transactions.extend((1..=NODES).map(|node| stake(node, &["v2_nymnode_bonding"], node)));
        }
        // The first hours bring all the delegations.
        let delegations = if hour < 20 {
            Vec::from_iter(hour * 1000..(hour + 1) * 1000)
        } else {
            (0..20).map(|_| rng.gen_range(0..2 * ACCOUNTS)).collect()
        };
        transactions.extend(
            delegations
                .into_iter()
                .map(|number| stake(number / 2, &["v2_pending_delegation", "v2_delegation"], number % NODES + 1)),
        );
        for _ in 0..20 {
            let [from, to] = [(); 2].map(|()| account(rng.gen_range(0..ACCOUNTS)));
            transactions.push(transaction(&from, transfer(&from, &to, "123456789unym")));
        }
        transactions.extend((0..20).map(|vote| transaction(&account(ACCOUNTS + vote % 7), [])));
        transactions.push(transaction(&account(ACCOUNTS), epoch(hour, &mut rng)));
        let height = i64::try_from(hour)? + 1;
        replay.apply(&Block { height, time: 1_767_225_600 + 3600 * height - 1, transactions, ..Block::default() })?;
        if replay.is_commit_due() {
            store.commit(&mut replay).await?;
        }
        if hour % 730 == 0 {
            tracing::info!("month {} of the generated year", hour / 730 + 1);
        }
    }
    replay.mark_checked();
    Ok(store.commit(&mut replay).await?)
}

fn epoch(number: usize, rng: &mut StdRng) -> Vec<Event> {
    let (mut events, roles) = (Vec::new(), ["l1", "l2", "l3", "eg", "xg", "stb"]);
    let nodes = |epoch: usize| {
        rand::seq::index::sample(&mut StdRng::seed_from_u64(epoch as u64), NODES, 240).into_iter().map(|node| node + 1)
    };
    for node in nodes(number) {
        let [operator, delegates] =
            [(); 2].map(|()| format!("{}.{}", rng.gen_range(1_000_000..20_000_000), rng.gen_range(0..10_u64.pow(18))));
        let (number, node) = (number.to_string(), node.to_string());
        events.push(reported(
            "v2_node_rewarding",
            &[
                ("interval_details", &number),
                ("node_id", &node),
                ("operator_reward", &operator),
                ("delegates_reward", &delegates),
            ],
        ));
    }
    for (role, nodes) in roles.iter().zip(Vec::from_iter(nodes(number + 1)).chunks(40)) {
        let sizes = serde_json::json!({"entry_gateways": 40, "exit_gateways": 40, "mixnodes": 120, "standby": 40});
        let record = serde_json::json!({"assigned": {"assignment": {"role": role, "nodes": nodes}, "sizes": sizes}});
        events.push(reported(&format!("v2_epoch_record_{number}"), &[("record", &record.to_string())]));
    }
    events.push(reported("v2_advance_epoch", &[("new_current_epoch", &(number + 1).to_string())]));
    events
}

fn stake(owner: usize, events: &[&str], node: usize) -> Transaction {
    let (owner, node, amount) = (account(owner), node.to_string(), "5000000000unym");
    let events = events.iter().map(|name| reported(name, &[("account", &owner), ("node", &node), ("amount", amount)]));
    transaction(&owner, transfer(&owner, MIXNET, amount).into_iter().chain(events))
}

fn transaction(sender: &str, events: impl IntoIterator<Item = Event>) -> Transaction {
    let fee = transfer(sender, FEE_COLLECTOR, "7000unym")
        .into_iter()
        .chain([event("tx", &[("fee", "7000unym"), ("fee_payer", sender)])]);
    Transaction { hash: Some("AB".repeat(32)), events: fee.chain(events).collect(), ..Transaction::default() }
}

fn transfer(from: &str, to: &str, amount: &str) -> [Event; 2] {
    [
        event("coin_spent", &[("spender", from), ("amount", amount)]),
        event("coin_received", &[("receiver", to), ("amount", amount)]),
    ]
}

fn reported(name: &str, attributes: &[(&str, &str)]) -> Event {
    event(&format!("wasm-{name}"), &[&[("_contract_address", MIXNET)], attributes].concat())
}

fn event(kind: &str, attributes: &[(&str, &str)]) -> Event {
    Event {
        kind: kind.to_owned(),
        attributes: attributes.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())).collect(),
    }
}
