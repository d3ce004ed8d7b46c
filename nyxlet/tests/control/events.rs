//! Who hears of which transaction, and what a search finds.

use std::net::TcpStream;
use std::time::Duration;

use nym_network::LOCAL_CHAIN_ID;
use nyxlet::app::event;
use nyxlet::chain::Mining;
use nyxlet::chain::record::{BlockRecord, Recorder};
use nyxlet::index::query::Query;
use nyxlet::index::{BlockIndex, search_txs};
use nyxlet::store::{Db, WriteBatch};
use nyxlet::{Config, Handle, Nyxlet, RpcLimits};
use serde_json::{Value, json};
use tendermint_proto::v0_38::abci::{ExecTxResult, TxResult};
use tendermint_proto::v0_38::types::Header;
use tokio_tungstenite::tungstenite::{self, WebSocket};

use crate::support::{account, broadcast, call, transfer};

struct Client(WebSocket<TcpStream>);

impl Client {
    fn of(chain: &Handle) -> Self {
        let stream = TcpStream::connect(chain.address()).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(120))).unwrap();
        Self(tungstenite::client(chain.websocket_url(), stream).unwrap().0)
    }

    fn ask(&mut self, method: &str, query: &str) {
        self.0.send(json!({ "id": query, "method": method, "params": [query] }).to_string().into()).unwrap();
        assert_eq!(self.hear()["result"], json!({}));
    }

    fn hear(&mut self) -> Value {
        let message = self.0.read().unwrap();
        let message = if message.is_ping() { self.0.read().unwrap() } else { message };
        serde_json::from_slice(&message.into_data()).unwrap()
    }
}

#[test]
fn each_subscriber_hears_its_own_and_nothing_else() {
    let running = Nyxlet::start(Config { mining: Mining::Manual, ..Config::default() }).unwrap();
    let chain = running.address();
    let hashes = [(0, 1), (1, 2), (3, 1)]
        .map(|(from, to)| broadcast(chain, &transfer(LOCAL_CHAIN_ID, from, to, 1, 0))["hash"].take());
    let (one, three) = (account(1).address, account(3).address);
    let clients = [
        (format!("tm.event='Tx' AND transfer.recipient='{one}'"), vec![0, 2]),
        (format!("message.sender='{one}'"), vec![1]),
        (format!("message.sender='{three}' AND transfer.recipient='{one}'"), vec![2]),
        (format!("tx.hash='{}'", hashes[1].as_str().unwrap()), vec![1]),
        (format!("message.sender CONTAINS '{}'", &three[9..]), vec![2]),
        (format!("transfer.recipient='{three}'"), vec![]),
        ("tx.height='2'".into(), vec![0, 1, 2]),
    ]
    .map(|(query, expected)| {
        let mut client = Client::of(&running);
        // One that waits for the same value comes and goes.
        let twin = format!("{query} AND tx.height>0");
        for (method, query) in [("subscribe", &twin), ("subscribe", &query), ("unsubscribe", &twin)] {
            client.ask(method, query);
        }
        client.ask("subscribe", "set_balance.amount='1end'");
        (client, query, expected)
    });
    call(chain, "nyxlet_mine", json!([]));
    call(chain, "nyxlet_setBalance", json!([one, 1, "end"]));
    for (mut client, query, expected) in clients {
        for index in expected {
            let heard = client.hear();
            assert_eq!((&heard["id"], &heard["result"]["events"]["tx.hash"][0]), (&json!(query), &hashes[index]));
        }
        assert_eq!(client.hear()["id"], "set_balance.amount='1end'", "{query}");
    }
}

#[test]
fn a_slow_reader_is_cut_off_with_an_error_and_may_begin_again() {
    let limits = RpcLimits { client_seconds: 600, ..RpcLimits::default() };
    let chain = Nyxlet::start(Config { limits, ..Config::default() }).unwrap();
    let mut slow = Client::of(&chain);
    // Each message repeats the id: a few of them fill the buffers of the connection.
    let query = "tm.event='NewBlockHeader'";
    slow.0
        .send(json!({ "id": "x".repeat(1 << 20), "method": "subscribe", "params": [query] }).to_string().into())
        .unwrap();
    slow.hear();
    call(chain.address(), "nyxlet_mine", json!([350]));
    let error = (0..100).find_map(|_| slow.hear().get("error").cloned()).unwrap();
    assert_eq!(error["data"], "subscription was canceled (reason: slow client)");

    slow.ask("subscribe", query);
    let height = call(chain.address(), "nyxlet_mine", json!([]))["height"].take();
    assert_eq!(slow.hear()["result"]["data"]["value"]["header"]["height"], height);
}

/// 1,500 transactions in blocks of 100, far from height 1; each has its number in two events.
#[test]
fn a_search_finds_the_same_whichever_condition_leads() {
    const FIRST: u32 = 4_000_000_000;
    let (db, long) = (Db::memory(), "x".repeat(300));
    for block in 0..15 {
        let height = i64::from(FIRST + block);
        let tx = |index| {
            let number: u32 = block * 100 + index;
            let parts = [("all", 0), ("number", number), ("odd", number % 2), ("rest", number % 700)];
            let events = vec![
                event("e", parts.map(|(key, value)| (key, value.to_string()))),
                event("e", [("long", format!("{long}{}", number % 700))]),
            ];
            TxResult {
                height,
                index,
                result: Some(ExecTxResult { events, ..ExecTxResult::default() }),
                ..TxResult::default()
            }
        };
        let record = BlockRecord {
            header: Some(Header { height, ..Header::default() }),
            num_txs: 100,
            ..BlockRecord::default()
        };
        let before = db.snapshot().unwrap();
        let mut recorder = Recorder::new(&before);
        (0..100).for_each(|index| recorder.add(&tx(index), &[0; 32]).unwrap());
        db.commit(recorder.finish(&record)).unwrap();
    }
    for (query, expected) in [
        ("tx.height>0", (0..1_500).collect()),
        ("e.odd=1 AND e.all=0 AND e.rest=5", vec![5, 705, 1_405]),
        ("e.rest=5 AND e.odd=0", vec![]),
        ("e.number>5 AND e.rest=5 AND tx.height<4000000014", vec![705]),
        ("e.all=0 AND e.rest<2", vec![0, 1, 700, 701, 1_400, 1_401]),
        ("e.number>8 AND e.number<102", (9..102).collect()),
        (&format!("e.long='{long}5'"), vec![5, 705, 1_405]),
        (&format!("e.long='{long}5' AND e.rest=5"), vec![]),
    ] {
        let found = search_txs(&db.snapshot().unwrap(), &Query::parse(query).unwrap(), u64::MAX).unwrap();
        let page = |descending, skipped, limit| -> Vec<u64> {
            let places = found.page(descending, skipped, limit);
            places.iter().map(|place| (place.height - u64::from(FIRST)) * 100 + u64::from(place.index)).collect()
        };
        assert_eq!((found.total(), &page(false, 0, 2_000)), (expected.len(), &expected), "{query}");
        assert_eq!(page(true, 1, 3), expected.into_iter().rev().skip(1).take(3).collect::<Vec<_>>(), "{query}");
    }
}

#[test]
fn the_ids_of_a_client_are_bounded_together() {
    let limits = RpcLimits { body_bytes: 10_000, ..RpcLimits::default() };
    let chain = Nyxlet::start(Config { limits, ..Config::default() }).unwrap();
    let mut client = Client::of(&chain);
    for (query, refusal) in [("a.b=1", None), ("a.b=2", Some("give subscriptions shorter ids"))] {
        let request = json!({ "id": "x".repeat(6_000), "method": "subscribe", "params": [query] });
        client.0.send(request.to_string().into()).unwrap();
        assert_eq!(client.hear()["error"]["data"].as_str(), refusal);
    }
}

#[test]
fn a_type_that_no_query_can_name_is_not_indexed() {
    for (length, expected) in [(500, 1), (513, 0)] {
        let (db, mut batch, kind) = (Db::memory(), WriteBatch::new(), "e".repeat(length));
        let events = vec![event(kind.as_str(), [("a", "1".to_owned())])];
        let result = Some(ExecTxResult { events, ..ExecTxResult::default() });
        let mut index = BlockIndex::default();
        index.add(&TxResult { result, ..TxResult::default() });
        index.write(&mut batch, 1, &[]);
        db.commit(batch).unwrap();
        let mut query = Query::parse("e.a=1").unwrap();
        query.0[0].tag = format!("{kind}.a");
        assert_eq!(search_txs(&db.snapshot().unwrap(), &query, 1).unwrap().total(), expected);
    }
}
