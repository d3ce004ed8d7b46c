//! The history role against the real contracts.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod contracts;
mod dashboards;
mod floors;
mod front;
mod gaps;
mod providers;
mod random;
mod released;
mod servers;
mod taxes;
mod yields;

use std::path::PathBuf;

use contracts::{Deployed, NYM, unym};
use localnet::Setup;
use nym_history::{Contracts, Follower, HistoryError, MovementKind, Period, Statement, Store, parse_date};
use nyxd_client::mixnet::Mixnet;
use nyxlet::chain::Moment;
use nyxlet::clock::Nanos;
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use nyxlet::{Handle, Nyxlet, WasmLimit};
use serde_json::{Value, json};
use servers::{Server, backfill, whole_statement};
use url::Url;

/// It begins on 2101-01-01, because its clock cannot be behind the real one.
struct Chain(Handle);

impl Chain {
    fn start() -> Self {
        let config =
            nyxlet::Config { genesis_time: Some(Nanos(4_133_980_801_000_000_000)), ..nyxlet::Config::default() };
        Self(Nyxlet::start(nyxlet::Config { wasm_limit: WasmLimit::new(2_000_000).unwrap(), ..config }).unwrap())
    }

    fn rpc(&self) -> String {
        self.0.rpc_url().to_string()
    }

    async fn pass(&self, seconds: i64) {
        // The margin is for the real time since the last block.
        let goal = self.0.chain().tip().block.time().0 + (seconds + 600) * 1_000_000_000;
        self.0.chain().warp(Moment::To(Nanos(goal))).await.unwrap();
    }

    async fn pass_days(&self, deployed: &Deployed, days: u32) {
        for _ in 0..days {
            self.pass(86_400).await;
            deployed.end_epoch().await;
        }
    }

    /// The last of four users delegates to the nodes of the others.
    async fn with_three_delegations(&self) -> (Deployed, Mixnet<nyxd_client::SigningClient>) {
        let deployed = Deployed::new(&self.rpc(), PUBLIC_MNEMONIC, &our_contracts(), 4).await;
        let delegator = Mixnet::new(deployed.users[3].clone(), deployed.mixnet.address().clone());
        for (node, user) in (1..=3_u8).zip(&deployed.users) {
            assert!(deployed.bond(user, [node; 32], 1000 * NYM, false).await);
            delegator.delegate(node.into(), unym(100_000 * NYM)).await.unwrap();
        }
        self.pass_days(&deployed, 2).await;
        (deployed, delegator)
    }
}

fn our_contracts() -> PathBuf {
    Setup::default().contracts
}

/// An endpoint that changes each result. One that becomes null is a refusal.
async fn rewriting(rpc: &str, change: impl Fn(&mut Value) + Send + Sync + 'static) -> Url {
    let rewrite = move |_: &str, answer: axum::body::Bytes| {
        let mut answer: Value = serde_json::from_slice(&answer).unwrap();
        change(&mut answer["result"]);
        let refusal = json!({"jsonrpc": "2.0", "id": answer["id"], "error": {"code": -32603, "message": "Internal error", "data": "not available"}});
        if answer["result"].is_null() { refusal } else { answer }.to_string().into()
    };
    crate::upstream::proxy::proxy(rpc.parse().unwrap(), |_| true, rewrite).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_shows_the_rewards_in_claims_top_ups_and_undelegations() {
    let (chain, folder) = (Chain::start(), tempfile::tempdir().unwrap());
    let (deployed, delegator) = chain.with_three_delegations().await;
    let (server, account) = (Server::start(&deployed, folder.path().into(), "").await, deployed.users[3].address());
    delegator.withdraw_delegator_reward(1).await.unwrap();
    delegator.delegate(2, unym(500 * NYM)).await.unwrap();
    delegator.delegate(3, unym(500 * NYM)).await.unwrap();
    chain.pass_days(&deployed, 1).await;
    delegator.undelegate(1).await.unwrap();
    delegator.undelegate(2).await.unwrap();
    chain.pass_days(&deployed, 1).await;
    // More rows than a page has, all in one block.
    let memo = "=1+1;@x, \"\u{1b}[2J\n می\u{200c}خواهم;＝1;＋1;－1;＠1;\u{200c}=1;\u{3000}\u{200d}+1,-1,a-1";
    deployed.admin.multi_send(&vec![(account.clone(), vec![unym(1)]); 1100], memo).await.unwrap();
    server.catch_up(deployed.chain()).await;

    let (json, held) =
        (server.cli(&format!("--from {account} -o json")).await.unwrap(), deployed.holdings(account).await);
    let Statement { rows, closing, until, .. } = serde_json::from_str(&json).unwrap();
    let earned = held.total() + rows.iter().map(|row| row.fee).sum::<i128>() - (1_000_000 * NYM + 1100).cast_signed();
    assert_eq!((closing, rows.iter().filter(|row| row.kind.is_earning()).map(|row| row.amount).sum()), (held, earned));
    assert_eq!(
        Vec::from_iter(rows.iter().filter(|row| row.reward > 0).map(|row| row.description.as_str())).join(", "),
        "Claimed rewards from node 1, Rewards added to the stake on node 2, Rewards added to the stake on node 3, \
         Undelegated from node 1, Undelegated from node 2"
    );
    let of_first_days = Vec::from_iter(rows.iter().filter(|row| row.time < parse_date("2101-01-05").unwrap()).cloned());
    for (query, expected) in [("limit=1000", &rows), ("limit=170", &rows), ("limit=2&until=2101-01-04", &of_first_days)]
    {
        assert_eq!(&server.pages(account, query).await.concat(), expected, "{query}");
        let mut newest = server.pages(account, &format!("{query}&order=newest")).await.concat();
        newest.reverse();
        assert_eq!(&newest, expected, "{query}, newest first");
    }
    let latest: Statement =
        server.get(&format!("/v1/history/accounts/{account}/statement?order=newest&limit=20")).await;
    assert!(latest.rows.iter().eq(rows.iter().rev().take(20)), "{latest:#?}");
    let narrow = server.cli_with(&[("COLUMNS", "80")], account.as_ref()).await.unwrap();
    for shown in ["2101-01-0", "Rewards added to the stake on node 2", "+0.000001", "4 of 7 columns hidden"] {
        assert!(narrow.contains(shown), "{shown} is missing from {narrow}");
    }
    let today = rows.iter().filter(|row| row.kind.is_earning() && nym_files::format_date(row.time) == until);
    let today: i128 = today.map(|row| row.amount).sum();
    assert!(today > 0);
    for (basis, left_out) in [("paid", held.rewards), ("accrued", today)] {
        let text = server.cli(&format!("{account} --csv {basis}.csv --rewards {basis}")).await.unwrap();
        assert!(
            text.contains(&format!("Rewards earned: {}.{:06}\n", earned / 1_000_000, earned % 1_000_000)),
            "{text}"
        );
        assert_eq!(text.contains("leaves out the earnings of 2101-01-05"), basis == "accrued", "{text}");
        let path = folder.path().join(format!("{basis}.csv"));
        let file = std::fs::read_to_string(&path).unwrap();
        let served = reqwest::get(format!("{}/v1/history/accounts/{account}/tax.csv?rewards={basis}", server.url));
        assert_eq!(served.await.unwrap().text().await.unwrap(), file);
        assert_eq!(taxes::import(&[path]), (held.total() - left_out, earned - left_out));
        assert!(file.contains(" | =1+1;'@x, \"\"") && file.contains("می\u{200c}خواهم") && !file.contains('\u{1b}'));
        assert!(file.contains(";'＝1;'＋1;'－1;'＠1;'\u{200c}=1;'\u{3000}\u{200d}+1,'-1,a-1"));
        assert!(file.lines().skip(1).all(|line| line.starts_with("2101-01-0")));
    }

    for (arguments, error) in [
        ("--csv paid.csv", "exists already"),
        ("--csv -", "the name of a file"),
        ("--time-zone Europe/Bern", "like Europe/Berlin"),
        ("--csv new.csv --prices paid.csv", "like date,EUR"),
        ("--since 01/02/2026", "like 2027-01-31"),
        ("--since 2101-01-03 --until 2101-01-02", "later than --until"),
        ("--until 2100-12-31", "covers only 2101-01-01 to 2101-01-05"),
    ] {
        let found = server.cli(&format!("{account} {arguments}")).await.unwrap_err();
        assert!(found.contains(error), "{found}");
    }
    for (route, status, text) in [
        ("accounts/n1abc/statement", 400, "n1abc"),
        ("network/days?since=2101-02-30", 400, "an existing day"),
        ("network/days?since=2101-01-03&until=2101-01-02", 400, "later than until"),
        ("network/days?from=2101-01-03", 400, "unknown field"),
        ("network/epochs?cursor=9223372036854775807.1", 400, "cursor is not"),
        (format!("accounts/{account}/statement?limit=0").as_str(), 400, "from 1 to 1000"),
        (format!("accounts/{account}/tax.csv?time_zone=Europe/Bern").as_str(), 400, "like Europe/Berlin"),
        ("nodes/9/days", 404, "no node 9"),
        ("nodes/1/days?until=2101-01-03", 200, "growth\":0.0"),
    ] {
        let response = reqwest::get(format!("{}/v1/history/{route}", server.url)).await.unwrap();
        assert_eq!(response.status(), status, "{route}");
        assert!(status != 200 || response.headers()["cache-control"] == "public, max-age=3600");
        assert!(response.text().await.unwrap().contains(text), "{route}");
    }
    let (stats, summaries): (Value, Value) =
        (server.get("/v2/mixnodes/stats?offset=1").await, server.get("/v2/summary/history").await);
    assert_eq!(
        (&stats[1]["total_stake"], &stats[3]["date_utc"], stats.get(4)),
        (&json!(303_000 * NYM), &json!("2101-01-04"), None)
    );
    assert_eq!((&summaries[0]["date"], &summaries[0]["value_json"]["total_nodes"]), (&json!("2101-01-05"), &json!(3)));
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_blocks_are_a_gap_and_wrong_events_are_noticed() {
    let (chain, folder) = (Chain::start(), tempfile::tempdir().unwrap());
    let (deployed, delegator) = chain.with_three_delegations().await;
    let (honest, file, account) =
        (chain.rpc().parse().unwrap(), folder.path().join("a b?.sqlite"), deployed.users[3].address());
    backfill(&deployed, &honest, &file, 0).await;
    delegator.undelegate(1).await.unwrap();
    chain.pass_days(&deployed, 3).await;
    delegator.delegate(2, unym(5 * NYM)).await.unwrap();
    let oldest = deployed.chain().height().await.unwrap();
    let pruned = rewriting(&chain.rpc(), move |result| {
        if let Some(earliest) = result.pointer_mut("/sync_info/earliest_block_height") {
            *earliest = json!(oldest.to_string());
        } else if result["height"].as_str().is_some_and(|height| height.parse::<u64>().unwrap() < oldest) {
            result.take();
        }
    })
    .await;
    chain.pass_days(&deployed, 2).await;

    for (file, kind, days) in
        [(&file, MovementKind::Gap, "1?23?6?78?"), (&folder.path().join("late"), MovementKind::Opening, "6?78?")]
    {
        let store = backfill(&deployed, &pruned, file, 0).await;
        let Statement { rows, closing, coverage, .. } = whole_statement(&store, account).await;
        assert_eq!((closing, coverage.differences), (deployed.holdings(account).await, 0));
        let of_that_day = Vec::from_iter(rows.iter().filter(|row| nym_files::format_date(row.time) == "2101-01-06"));
        assert!(
            of_that_day.len() == if kind == MovementKind::Gap { 1 } else { 3 }
                && of_that_day.iter().all(|row| row.kind == kind),
            "{rows:#?}"
        );
        let found = store.node_days(2, &Period::default()).await.unwrap().rows;
        assert_eq!(
            String::from_iter(found.iter().flat_map(|day| [&day.date[9..], if day.partial { "?" } else { "" }])),
            days
        );
        // Only the seventh day is complete and began with a delegation.
        let counted = store.yields().await.unwrap().nodes[1].days;
        assert_eq!(counted, [1; 3]);
    }

    delegator.withdraw_delegator_reward(3).await.unwrap();
    chain.pass_days(&deployed, 1).await;
    let hide = |result: &mut Value| {
        *result = result.to_string().replace("v2_withdraw_delegator_reward", "other").parse().unwrap()
    };
    let store = backfill(&deployed, &rewriting(&chain.rpc(), hide).await, &file, 0).await;
    let Statement { rows, closing, coverage, .. } = whole_statement(&store, account).await;
    assert_eq!((closing, coverage.differences), (deployed.holdings(account).await, 2));
    assert!(rows.iter().any(|row| row.kind == MovementKind::Correction && row.node_id == Some(3)));
    let earlier = Period { until: Some("2101-01-08".into()), ..Period::default() };
    assert_eq!(
        store.statement(account.as_ref(), &earlier).await.unwrap().corrected_at.map(nym_files::format_date).unwrap(),
        "2101-01-09"
    );

    // Of two writers, the later one notices, and neither counts a block twice.
    let mut followers = [(); 2].map(|()| Follower::new(deployed.chain().clone(), store.clone(), 0));
    followers[0].step().await.unwrap();
    assert_eq!(followers[0].health().last_difference, coverage.time);
    chain.pass_days(&deployed, 1).await;
    followers[1].step().await.unwrap();
    assert!(matches!(followers[0].step().await, Err(HistoryError::Unusable(_))));

    // An operator can skip blocks that no node can deliver. The first gap is filled by now.
    chain.pass_days(&deployed, 1).await;
    let latest = deployed.chain().height().await.unwrap().try_into().unwrap();
    assert_eq!(backfill(&deployed, &honest, &file, latest).await.coverage().await.unwrap().gaps.len(), 1);

    let mut other = deployed.network.details.clone();
    other.contracts.mixnet_contract_address = other.contracts.ecash_contract_address.clone();
    assert!(matches!(
        Store::new(None, &file, Contracts::of(&other).unwrap()).unwrap().load().await,
        Err(HistoryError::Unusable(_))
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_localnet_records_tickets_and_serves_upstreams_dashboards() {
    let setup = Setup { signers: 1, nodes: Some(5), warp: true, no_monitors: true, ..Setup::default() };
    let network = localnet::mixing(setup).await.unwrap();
    network.make_keys().await.unwrap();
    localnet::appoint_rewarders(&network, true).await.unwrap();
    let (buyer, payee) = (&network.accounts.users[0], &network.accounts.providers[0]);
    let (user, mut provider) = (network.user(buyer, "buyer").await.unwrap(), network.provider(payee).unwrap());
    let kind = nym_ecash::TicketType::V1MixnetEntry;
    user.buy(kind).await.unwrap();
    provider.take(user.pay(kind, &provider.key()).await.unwrap()).await.unwrap().unwrap();
    let (_, before) = provider.redeem().await.unwrap();
    // The next epoch begins after the payout's voting period.
    let is_paid = async || network.queries().balance(&payee.address, "unym").await.unwrap().amount.u128() > before;
    test_support::eventually("the payout", is_paid).await;
    localnet::next_epoch(&network).await.unwrap();
    localnet::next_epoch(&network).await.unwrap();

    let height = network.queries().height().await.unwrap();
    let get = async |route: &str| -> Value {
        reqwest::get(network.signers[0].url().join(route).unwrap()).await.unwrap().json().await.unwrap_or_default()
    };
    for (account, kind, amount) in [(buyer, "ticketbook_bought", "-75000000"), (payee, "ticket_income", "1500000")] {
        test_support::eventually(kind, async || {
            let statement = get(&format!("v1/history/accounts/{}/statement", account.address)).await;
            let has_row = statement["rows"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|row| row["kind"] == kind && row["amount"] == amount);
            has_row && statement["coverage"]["height"].as_u64() >= Some(height)
        })
        .await;
    }
    let days = get("v1/history/network/days").await;
    let sum = |key: &str| days["rows"].as_array().unwrap().iter().map(|day| day[key].as_u64().unwrap()).sum::<u64>();
    assert_eq!((sum("ticketbooks"), sum("tickets"), &days["coverage"]["differences"]), (1, 1, &json!(0)));
    // This payee owns no node, so no node may claim to have had none.
    let incomes = get("v1/history/nodes/tickets").await;
    assert_eq!(incomes["nodes"], json!([{"node_id": null, "tickets": 1, "ticket_income": "1500000"}]));
    let paid =
        days["rows"].as_array().unwrap().iter().find(|day| day["tickets"] == 1).unwrap()["date"].as_str().unwrap();
    let day = get(&format!("v1/history/nodes/1/days?since={paid}&until={paid}")).await;
    assert_eq!(day["rows"][0].get("tickets"), Some(&Value::Null), "{day}");
    let epochs = get("v1/history/nodes/1/epochs").await.to_string();
    assert!(epochs.contains("role") && !epochs.contains("unknown"), "{epochs}");

    let (nodes, bond) = (
        get("explorer/v3/nym-nodes?size=2&page=9").await,
        network.mixnet.node(5).await.unwrap().unwrap().bond_information,
    );
    assert_eq!([&nodes["page"], &nodes["total"], &get("v2/summary").await["total_nodes"]], [2, 5, 5]);
    assert_eq!(nodes["items"][0]["bonding_address"], bond.owner.as_str());
    assert_eq!(nodes["items"][0]["description"], get("v1/nym-nodes/profiles/5").await);
    assert_eq!(get("v2/gateways").await["items"][4]["gateway_identity_key"], bond.node.identity_key);
    let gateway = get(&format!("v2/gateways/{}", bond.node.identity_key)).await;
    assert_eq!(gateway["gateway_identity_key"], bond.node.identity_key);
    let unknown = reqwest::get(network.signers[0].url().join("v2/gateways/nobody").unwrap()).await.unwrap();
    assert_eq!(unknown.status(), 404);
    assert_eq!(get("dvpn/v1/directory/gateways").await[4]["identity_key"], bond.node.identity_key);
    assert_eq!(get("dvpn/v1/directory/gateways?min_node_version=99.0.0").await, json!([]));
    dashboards::check(network.signers[0].url()).await;
    network.discard().await.unwrap();
}
