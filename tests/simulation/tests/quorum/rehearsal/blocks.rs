//! The WebSocket of a host's RPC node, which reports new blocks.

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

use futures::{SinkExt as _, StreamExt as _};
use nym_io::net::{TcpListener, TcpStream};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;

use crate::quorum::chain::Chain;
use crate::quorum::host::Link;

/// Takes subscriptions at `port` until the simulation ends. They count as requests of `link`, and their events as its traffic.
pub async fn serve(port: u16, chain: Arc<Chain>, link: Arc<Link>) {
    let listener = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
    tokio::spawn(async move {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            tokio::spawn(report(stream, chain.clone(), link.clone()));
        }
    });
}

/// Ends with the connection.
async fn report(stream: TcpStream, chain: Arc<Chain>, link: Arc<Link>) -> Option<()> {
    let mut socket = tokio_tungstenite::accept_async(stream).await.ok()?;
    let request = socket.next().await?.ok()?;
    assert!(request.to_text().unwrap().contains("NewBlock"), "{request}");
    link.chain_requests.fetch_add(1, SeqCst);
    let (mut reported, mut result, mut new_blocks) = (chain.height(), json!({}), chain.new_blocks.subscribe());
    loop {
        let message = json!({"jsonrpc": "2.0", "id": 1, "result": result}).to_string();
        link.chain_traffic.fetch_add(message.len() as u64, SeqCst);
        socket.send(Message::text(message)).await.ok()?;
        reported += 1;
        new_blocks.wait_for(|height| *height >= reported).await.ok()?;
        let [block, results] = ["block", "block_results"].map(|method| {
            let request =
                json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": {"height": reported.to_string()}});
            serde_json::from_str::<Value>(&chain.answer(&request.to_string(), None).unwrap()).unwrap()["result"].take()
        });
        let finalized = json!({"events": results["finalize_block_events"], "tx_results": results["txs_results"]});
        result = json!({"data": {"value": {"block": block["block"], "result_finalize_block": finalized}}});
    }
}
