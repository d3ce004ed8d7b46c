//! Credit for transfers of NYM. A database credits only those after its start height, because another database may have credited
//! earlier ones.

use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cosmrs::bank::MsgSend;
use cosmrs::tx::Msg;
use nym_program::Exit;
use nyxd_client::{Answer, Block, ClientError, Hash, Policy, QueryClient, Round, parse_address};
use sha2::{Digest, Sha256};
use sqlx::{query, query_scalar};
use tokio::time::sleep;

use crate::credit::parse_hash;
use crate::database::Database;
use crate::error::{Error, Result};
use crate::service::Proxy;

const OFFER_INTERVAL: Duration = Duration::from_secs(10);

/// The part of a transaction on which two endpoints must agree.
#[derive(PartialEq)]
struct Sent {
    height: u64,
    code: u32,
    tx: Vec<u8>,
}

impl Database {
    async fn stored_start_height(&self, wallet: &str, chain: &str) -> Result<Option<u64>> {
        if !self.has_table("start_height").await? {
            return Ok(Some(0));
        }
        let stored = query_scalar("SELECT height FROM start_height WHERE wallet = ? AND chain = ?");
        Ok(stored.bind(wallet).bind(chain).fetch_optional(&self.0).await?)
    }

    /// Returns the stored height for this wallet and chain. If there is none, it stores the result of `latest`.
    async fn start_height(&self, wallet: &str, chain: &str, latest: impl Future<Output = Result<u64>>) -> Result<u64> {
        if let Some(height) = self.stored_start_height(wallet, chain).await? {
            return Ok(height);
        }
        let insert = query("INSERT OR IGNORE INTO start_height VALUES (?, ?, ?)").bind(wallet).bind(chain);
        insert.bind(latest.await?.cast_signed()).execute(&self.0).await?;
        Ok(self.stored_start_height(wallet, chain).await?.ok_or(sqlx::Error::RowNotFound)?)
    }
}

impl Proxy {
    /// A transfer is for the address in its memo, and otherwise for its sender.
    pub(crate) async fn claim_transfer(&self, hash: &str, address: &str) -> Result<()> {
        let price = self.config.book_price.ok_or_else(|| Error::refused(403, "this proxy sells no credit for NYM"))?;
        let hash = parse_hash(hash).ok_or_else(|| Error::refused(400, "a transaction's hash has 64 hex digits"))?;
        let sent = confirmed(&self.endpoints, hash).await?;
        let body = cosmrs::Tx::from_bytes(&sent.tx).ok().filter(|_| sent.code == 0).map(|tx| tx.body);
        let body = body.ok_or_else(|| Error::refused(400, "this transaction has failed"))?;
        let named = parse_address(body.memo.trim(), self.chain.prefix()).ok();
        let transfers = body.messages.iter().filter_map(|message| MsgSend::from_any(message).ok());
        let paid = transfers.filter(|transfer| {
            transfer.to_address == self.address && named.as_ref().unwrap_or(&transfer.from_address).as_ref() == address
        });
        let coins = paid.flat_map(|transfer| transfer.amount).filter(|coin| coin.denom.as_ref() == self.denom);
        let amount = i64::try_from(coins.fold(0, |sum: u128, coin| sum.saturating_add(coin.amount))).ok();
        let other = || {
            Error::refused(
                403,
                format_args!(
                    "this transaction pays {} nothing for this account: it counts for the address in its memo, or else for its sender; if you paid in another way, contact the proxy's operator",
                    self.address
                ),
            )
        };
        let (amount, price) = (amount.filter(|amount| *amount > 0).ok_or_else(other)?, self.units(price).cast_signed());
        let start = self.start_height().await?;
        if sent.height <= start {
            return Err(Error::refused(
                410,
                format_args!(
                    "this proxy's records begin after block {start}, and the transfer is in block {}: if it was never credited, give its hash to the proxy's operator",
                    sent.height
                ),
            ));
        }
        self.database.credit_claim(hash, address, amount, price).await
    }

    pub(crate) async fn keep_offer_current(&self) -> Infallible {
        loop {
            self.update_offer().await;
            sleep(OFFER_INTERVAL).await;
        }
    }

    /// Only evidence of another network withdraws the offer of credit for transfers. An outage does not.
    pub(crate) async fn update_offer(&self) {
        if self.config.book_price.is_none() {
            return;
        }
        match self.check_offer().await {
            Ok(start) => {
                if !self.offers_transfers.swap(true, Ordering::Relaxed) {
                    tracing::info!("transfers to {} after block {start} give credit", self.address);
                }
            }
            Err(error @ Error::Setup(Exit::Network, _)) => {
                self.offers_transfers.store(false, Ordering::Relaxed);
                tracing::warn!(%error, "no credit for transfers is offered");
            }
            Err(error) => tracing::warn!(%error, "cannot check whether transfers give credit"),
        }
    }

    /// Returns the start height. The chain can be replaced while the proxy runs, so an earlier success proves nothing.
    async fn check_offer(&self) -> Result<u64> {
        let start = self.start_height().await?;
        if start > 0 {
            check_height(latest_height(&self.endpoints).await?, start)?;
        }
        self.check_chain().await?;
        // This fails unless the quorum has a master key, and it matches any stored one.
        self.generation().await?;
        Ok(start)
    }

    pub(crate) async fn stored_start_height(&self) -> Result<Option<u64>> {
        self.database.stored_start_height(self.address.as_ref(), self.chain_id().await?).await
    }

    async fn start_height(&self) -> Result<u64> {
        self.require_own_chain().await?;
        self.database.start_height(self.address.as_ref(), self.chain_id().await?, latest_height(&self.endpoints)).await
    }

    async fn chain_id(&self) -> Result<&str> {
        match &self.chain.config().chain_id {
            Some(configured) => Ok(configured),
            None => Ok(self.chain.chain_id().await?.as_str()),
        }
    }
}

/// Fails if a transfer in the next block would not count. The start height is never lowered, because lagging endpoints could then make
/// old transfers count again.
pub(crate) fn check_height(latest: u64, start: u64) -> Result<()> {
    if latest < start {
        return Err(Error::other_network(format_args!(
            "the chain is at block {latest}, below the start height {start}"
        )));
    }
    Ok(())
}

/// The chain's height. Too low a value would credit old transfers again, and too high a value would refuse new ones.
pub(crate) async fn latest_height(endpoints: &[QueryClient]) -> Result<u64> {
    let requests = endpoints.iter().map(|endpoint| async move {
        endpoint.checked_chain_id().await?;
        let block = endpoint.latest_block().await?;
        // An idle development chain produces no blocks.
        let is_current = block.ensure_recent().is_ok() || endpoint.is_nyxlet().await?;
        is_current.then_some((Block { time: 0, ..block }, ())).ok_or(None::<ClientError>)
    });
    let requests: Vec<_> = requests.enumerate().collect();
    let height = accepted(Policy::TRANSFERS.gather(requests).await)?.map(|answer| answer.block.height);
    height
        .ok_or_else(|| Error::refused(503, "the proxy's RPC endpoints lag behind the chain or disagree on its height"))
}

async fn confirmed(endpoints: &[QueryClient], hash: Hash) -> Result<Sent> {
    let requests = endpoints.iter().map(|endpoint| async move {
        endpoint.checked_chain_id().await?;
        let mut sent = endpoint.transaction(hash).await?;
        if sent.take_if(|sent| Sha256::digest(&sent.tx)[..] != *hash.as_bytes()).is_some() {
            tracing::error!(%hash, "an RPC endpoint returned another transaction: it is faulty or dishonest");
        }
        sent.map(|sent| Sent { height: sent.height, code: sent.code, tx: sent.tx }).ok_or(None::<ClientError>)
    });
    let requests: Vec<_> = requests.collect();
    let sent = accepted(Policy::TRANSFERS.gather_values(requests).await)?.map(|answer| answer.value);
    sent.ok_or_else(|| Error::refused(404, "no block has this transaction yet: try again later"))
}

/// A failure without an error is an endpoint that has nothing to report. Then the errors of the others are not returned.
fn accepted<T>(round: Round<T, Option<ClientError>>) -> Result<Option<Answer<T>>, ClientError> {
    if let Ok((answer, _)) = round.verdict {
        return Ok(Some(answer));
    } else if !round.others.is_empty() {
        tracing::warn!(
            "no second RPC endpoint confirms a response; if endpoints are gone, remove them from the network file"
        );
    }
    let errors: Option<Vec<_>> = round.failures.into_iter().map(|(_, error)| error).collect();
    errors.and_then(|mut errors| errors.pop()).map_or(Ok(None), Err)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use futures::future::join_all;
    use nyxd_client::{Config, machine_time};
    use serde_json::{Value, json};

    use super::*;

    #[derive(Clone, Copy, Debug)]
    struct Node {
        chain: &'static str,
        application: &'static str,
        /// The height of the latest block and of the transaction.
        height: u64,
        /// The latest block's age in seconds.
        age: i64,
        /// The bytes in base64 and the result code, for any hash.
        transaction: Option<(&'static str, u32)>,
    }

    const HONEST: Node =
        Node { chain: "ours", application: "nyxd", height: 100, age: 0, transaction: Some(("dHJhbnNmZXI=", 0)) };

    impl Node {
        fn respond(self, method: &str) -> Value {
            let (hash, height, time) =
                ("00".repeat(32), self.height.to_string(), nym_files::format_time(machine_time() - self.age));
            let result = match (method, self.transaction) {
                ("abci_info", _) => json!({"response": {"data": self.application}}),
                ("status", _) => json!({
                    "node_info": {
                        "protocol_version": {"p2p": "8", "block": "11", "app": "0"}, "id": hash[..40], "listen_addr": "", "network": self.chain,
                        "version": "0.38.0", "channels": "", "moniker": "", "other": {"tx_index": "on", "rpc_address": ""},
                    },
                    "sync_info": {
                        "latest_block_hash": hash, "latest_app_hash": hash, "latest_block_height": height, "latest_block_time": time,
                        "earliest_block_hash": hash, "earliest_app_hash": hash, "earliest_block_height": "1", "earliest_block_time": time,
                        "catching_up": false,
                    },
                    "validator_info": {
                        "address": hash[..40], "voting_power": "0",
                        "pub_key": {"type": "tendermint/PubKeyEd25519", "value": "A".repeat(43) + "="},
                    },
                }),
                (_, Some((tx, code))) => {
                    let result = json!({"code": code, "data": null, "log": "", "info": "", "gas_wanted": "1", "gas_used": "1", "events": [], "codespace": ""});
                    json!({"hash": hash, "height": height, "index": 0, "tx_result": result, "tx": tx})
                }
                (_, None) => {
                    return json!({"jsonrpc": "2.0", "id": 1, "error": {"code": -32603, "message": "Internal error", "data": "tx not found"}});
                }
            };
            json!({"jsonrpc": "2.0", "id": 1, "result": result})
        }

        async fn serve(self) -> QueryClient {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let mut config = Config::new(format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap());
            config.chain_id = Some(HONEST.chain.into());
            let router = axum::Router::new().fallback(async move |request: String| {
                self.respond(request.parse::<Value>().unwrap()["method"].as_str().unwrap()).to_string()
            });
            tokio::spawn(axum::serve(listener, router).into_future());
            QueryClient::connect(config).unwrap()
        }
    }

    #[tokio::test]
    async fn one_endpoint_of_several_cannot_invent_a_transfer_its_success_or_its_height() {
        let hash = Hash::Sha256(Sha256::digest(b"transfer").into());
        let [failed, other, unknown] =
            [Some(("dHJhbnNmZXI=", 5)), Some(("b3RoZXI=", 0)), None].map(|transaction| Node { transaction, ..HONEST });
        for (nodes, code) in [
            (vec![HONEST], Some(0)),
            (vec![other], None),
            (vec![Node { chain: "test", ..HONEST }], None),
            (vec![HONEST, unknown, unknown], None),
            (vec![HONEST, failed, failed], Some(5)),
            (vec![other, HONEST, HONEST], Some(0)),
            (vec![HONEST, Node { height: 101, ..HONEST }], None),
        ] {
            let endpoints = join_all(nodes.iter().copied().map(Node::serve)).await;
            assert_eq!(confirmed(&endpoints, hash).await.ok().map(|sent| sent.code), code, "{nodes:?}");
        }
    }

    #[tokio::test]
    async fn a_stalled_endpoint_or_one_of_several_cannot_choose_the_start_height() {
        let (at, stalled) = (|height| Node { height, ..HONEST }, Node { height: 5, age: 86_400, ..HONEST });
        for (nodes, height) in [
            (vec![HONEST], Some(100)),
            (vec![at(98), HONEST], Some(100)),
            (vec![at(5), HONEST], None),
            (vec![at(900), HONEST], None),
            (vec![at(5), at(900), HONEST, HONEST], Some(100)),
            (vec![stalled], None),
            (vec![stalled, stalled, HONEST, HONEST], Some(100)),
            (vec![Node { application: "nyxlet", ..stalled }], Some(5)),
            (vec![Node { chain: "test", ..HONEST }], None),
        ] {
            let endpoints = join_all(nodes.iter().copied().map(Node::serve)).await;
            assert_eq!(latest_height(&endpoints).await.ok(), height, "{nodes:?}");
        }
    }

    #[tokio::test]
    async fn each_wallet_and_chain_keeps_its_first_start_height() {
        let folder = tempfile::tempdir().unwrap();
        for (wallet, chain, latest, start) in
            [("a", "x", 10, 10), ("b", "x", 20, 20), ("a", "y", 5, 5), ("a", "x", 30, 10)]
        {
            let database = Database::open(folder.path()).await.unwrap();
            assert_eq!(database.start_height(wallet, chain, async { Ok(latest) }).await.unwrap(), start);
        }
    }

    #[tokio::test]
    async fn a_released_database_keeps_its_format_and_start_height() {
        for (release, format, start) in [("5f2fba63", 1, 0), ("d1cf9e44", 2, 225)] {
            let folder = tempfile::tempdir().unwrap();
            std::fs::copy(format!("tests/released/{release}/proxy.db"), folder.path().join("proxy.db")).unwrap();
            let database = Database::open(folder.path()).await.unwrap();
            let wallet = "n1kjzfjwhs7kxsw3re4ljvweady3qtd527ss8fqz";
            assert_eq!(
                database.start_height(wallet, "nyx-local-1", async { Ok(9999) }).await.unwrap(),
                start,
                "{release}"
            );
            assert_eq!(nym_files::FolderFormat::new("credential-proxy", 2).check(folder.path()).unwrap(), format);
        }
    }
}
