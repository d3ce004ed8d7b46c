//! `SIGKILL` at random moments, while several accounts send.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::Stdio;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use nym_network::LOCAL_CHAIN_ID;
use serde_json::{Value, json};

use crate::control::number;
use crate::support::process::{Process, typed};
use crate::support::{account, balance, call, split, transfer};

/// The accounts before it send to this one.
const RECEIVER: usize = 4;
/// Transactions in one request.
const BATCH: u64 = 5;
const BALANCE: u128 = 1_000_000_000_000_000;
const WORDS: &str = "-q --port 0 --home .";
const PATIENCE: Duration = Duration::from_secs(120);

#[test]
fn a_few_kills_under_load_lose_nothing() {
    kill(4);
}

#[test]
#[ignore = "takes minutes: scripts/test --all"]
fn two_hundred_kills_under_load_lose_nothing() {
    kill(200);
}

fn kill(times: usize) {
    let home = tempfile::tempdir().unwrap();
    let mut process = Process::start(home.path(), WORDS);
    let (mut sequences, mut all) = ([0; RECEIVER], Vec::new());
    let mut start = Duration::ZERO;
    for round in 0..times {
        let acknowledged = load_until_killed(process, sequences);
        if round % 4 == 3 {
            // Once more, while it mends its database.
            let mut child = typed(home.path(), WORDS).stdout(Stdio::null()).spawn().unwrap();
            thread::sleep(start.mul_f64(rand::random()));
            child.kill().unwrap();
            child.wait().unwrap();
        }
        let started = Instant::now();
        process = Process::start(home.path(), WORDS);
        start = started.elapsed();

        assert_there(process.address, &acknowledged);
        all.extend(acknowledged);
        // The index says how many each has sent; the balance must agree now, and the sequences in the next round.
        for (sender, sequence) in sequences.iter_mut().enumerate() {
            let search = json!({ "query": format!("message.sender='{}'", account(sender).address), "per_page": "1" });
            let sent = number(&call(process.address, "tx_search", search)["total_count"]);
            assert!(sent >= *sequence);
            *sequence = sent;
        }
        let received = balance(process.address, &account(RECEIVER).address, 0) - BALANCE;
        assert_eq!(received, u128::from(sequences.iter().sum::<u64>()));
    }
    assert_there(process.address, &all);
}

fn load_until_killed(process: Process, sequences: [u64; RECEIVER]) -> Vec<Value> {
    let (chain, (tell, told)) = (process.address, mpsc::channel());
    let mut answers: Vec<Value> = thread::scope(|scope| {
        for (sender, mut sequence) in sequences.into_iter().enumerate() {
            let tell = &tell;
            scope.spawn(move || {
                while let Some(answers) = commit_batch(chain, sender, sequence) {
                    answers.into_iter().for_each(|answer| tell.send(answer).unwrap());
                    sequence += BATCH;
                }
            });
        }
        let first = (0..=rand::random::<u8>() % 50).map(|_| told.recv_timeout(PATIENCE).unwrap()).collect();
        thread::sleep(Duration::from_millis(10).mul_f64(rand::random()));
        drop(process);
        first
    });
    answers.extend(told.try_iter());
    answers
}

/// `None` when the process is gone.
fn commit_batch(chain: SocketAddr, sender: usize, first: u64) -> Option<Vec<Value>> {
    let request = |sequence| {
        let tx = BASE64.encode(transfer(LOCAL_CHAIN_ID, sender, RECEIVER, 1, sequence));
        json!({ "id": sequence, "method": "broadcast_tx_commit", "params": [tx] })
    };
    let body = (first..first + BATCH).map(request).collect::<Value>().to_string();
    let (mut stream, mut answer) = (TcpStream::connect(chain).ok()?, String::new());
    stream.set_read_timeout(Some(PATIENCE)).ok()?;
    stream.write_all(format!("POST / HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len()).as_bytes()).ok()?;
    stream.read_to_string(&mut answer).ok()?;
    serde_json::from_str(&split(&answer).1).ok()
}

fn assert_there(chain: SocketAddr, answers: &[Value]) {
    for answer in answers {
        let told = &answer["result"];
        assert_eq!(told["check_tx"]["code"], 0, "{answer}");
        let hash = BASE64.encode(hex::decode(told["hash"].as_str().unwrap()).unwrap());
        let found = call(chain, "tx", json!({ "hash": hash }));
        assert_eq!((&found["height"], &found["tx_result"]), (&told["height"], &told["tx_result"]));
    }
}
