//! Accounts and their credit. Vouchers, transfers and backends all add to it by a payment whose id counts once.

use cosmrs::bank::MsgSend;
use cosmrs::tx::Msg;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use nyxd_client::{Hash, QueryClient, Transaction, machine_time, parse_address};
use rand::rngs::OsRng;
use rand::seq::SliceRandom;
use sha2::{Digest, Sha256};
use sqlx::{query, query_as, query_scalar};

use crate::database::Database;
use crate::error::{Error, Result};
use crate::service::Proxy;

/// Crockford's base 32, which has no look-alikes. A code has 100 bits.
const LETTERS: &[u8] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const GROUPS: usize = 4;
const GROUP: usize = 5;

#[derive(Clone, Copy)]
pub(crate) enum Worth {
    Books(u32),
    /// What does not fill a ticketbook is kept for the next transfer.
    Tokens {
        amount: i64,
        price: i64,
    },
}

impl Database {
    /// The credit and the time of the first payment.
    pub(crate) async fn account(&self, address: &str) -> Result<Option<(u64, i64)>> {
        let account = query_as("SELECT credit, created FROM account WHERE address = ?").bind(address);
        Ok(account.fetch_optional(&self.0).await?)
    }

    /// A repeated payment changes nothing. Its id with another account or amount is refused.
    pub(crate) async fn pay(&self, id: &str, address: &str, worth: Worth) -> Result<()> {
        let (amount, addition) = match worth {
            Worth::Books(books) => {
                (books.into(), query("UPDATE account SET credit = credit + ? WHERE address = ?").bind(books))
            }
            Worth::Tokens { amount, price } => {
                let addition = "UPDATE account SET credit = credit + (change + ?1) / ?2, change = (change + ?1) % ?2 WHERE address = ?3";
                (amount, query(addition).bind(amount).bind(price))
            }
        };
        let mut change = self.begin().await?;
        let known = query_as::<_, (String, i64)>("SELECT account, amount FROM payment WHERE id = ?").bind(id);
        match known.fetch_optional(&mut *change).await? {
            Some(known) if known == (address.to_owned(), amount) => return Ok(()),
            Some(_) => {
                return Err(Error::refused(409, "this voucher or paymentId was used for another account or amount"));
            }
            None => {}
        }
        let payment = query("INSERT INTO payment VALUES (?, ?, ?, ?)").bind(id).bind(address).bind(amount);
        payment.bind(machine_time()).execute(&mut *change).await?;
        let account = query("INSERT OR IGNORE INTO account (address, created) VALUES (?, ?)").bind(address);
        account.bind(machine_time()).execute(&mut *change).await?;
        addition.bind(address).execute(&mut *change).await?;
        Ok(change.commit().await?)
    }

    /// Only their hashes are kept.
    pub(crate) async fn create_vouchers(&self, count: u16, books: u32) -> Result<Vec<String>> {
        let group =
            |_| (0..GROUP).filter_map(|_| LETTERS.choose(&mut OsRng)).map(|letter| char::from(*letter)).collect();
        let codes: Vec<_> = (0..count).map(|_| (0..GROUPS).map(group).collect::<Vec<String>>().join("-")).collect();
        let mut change = self.begin().await?;
        for code in &codes {
            query("INSERT INTO voucher VALUES (?, ?)")
                .bind(voucher_hash(code))
                .bind(books)
                .execute(&mut *change)
                .await?;
        }
        change.commit().await?;
        Ok(codes)
    }

    pub(crate) async fn redeem_voucher(&self, code: &str, address: &str) -> Result<()> {
        let hash = voucher_hash(code);
        let books =
            query_scalar("SELECT books FROM voucher WHERE hash = ?").bind(&hash).fetch_optional(&self.0).await?;
        let books = books.ok_or_else(|| Error::refused(404, "there is no such voucher: check it for typos"))?;
        self.pay(&format!("voucher {hash}"), address, Worth::Books(books)).await
    }
}

impl Proxy {
    /// A transfer is for the address in its memo, and otherwise for its sender.
    pub(crate) async fn claim_transfer(&self, hash: &str, address: &str) -> Result<()> {
        let price = self.config.book_price.ok_or_else(|| Error::refused(403, "this proxy sells no credit for NYM"))?;
        let hash = hex::decode(hash.trim()).ok().and_then(|bytes| bytes.try_into().ok()).map(Hash::Sha256);
        let hash = hash.ok_or_else(|| Error::refused(400, "a transaction's hash has 64 hex digits"))?;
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
                    "this transaction pays {} nothing for this account: it counts for the address in its memo, or else for its sender",
                    self.address
                ),
            )
        };
        let (amount, price) = (amount.filter(|amount| *amount > 0).ok_or_else(other)?, self.units(price).cast_signed());
        self.database.pay(&format!("transfer {hash} {address}"), address, Worth::Tokens { amount, price }).await
    }
}

/// A transaction as two endpoints report it, or the only one. No proof covers its result, so one endpoint could invent it.
async fn confirmed(endpoints: &[QueryClient], hash: Hash) -> Result<Transaction> {
    let mut answers: FuturesUnordered<_> = endpoints.iter().map(|endpoint| endpoint.transaction(hash)).collect();
    let (mut reports, mut failure, mut is_unknown) = (Vec::<Transaction>::new(), None, false);
    while let Some(answer) = answers.next().await {
        match answer {
            Ok(Some(sent)) if Sha256::digest(&sent.tx)[..] == *hash.as_bytes() => {
                if endpoints.len() == 1 || reports.iter().any(|other| other.code == sent.code) {
                    return Ok(sent);
                }
                reports.push(sent);
            }
            Ok(Some(_)) => {
                tracing::error!(%hash, "an RPC endpoint returned another transaction: it is faulty or dishonest")
            }
            Ok(None) => is_unknown = true,
            Err(error) => failure = Some(error),
        }
    }
    if !reports.is_empty() {
        tracing::warn!(%hash, "only one RPC endpoint reports a transfer; if others are gone, remove them from the network file");
    }
    Err(failure
        .filter(|_| !is_unknown)
        .map_or_else(|| Error::refused(404, "no block has this transaction yet: try again later"), Into::into))
}

/// Of a code however it was typed.
fn voucher_hash(code: &str) -> String {
    let letters: String = code.chars().filter(char::is_ascii_alphanumeric).collect();
    hex::encode(Sha256::digest(letters.to_ascii_uppercase().replace('O', "0").replace(['I', 'L'], "1")))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use serde_json::json;

    use super::*;

    /// An endpoint that answers every request with these bytes, in base64, and this result, or with "not found".
    async fn endpoint(report: Option<(&str, u32)>) -> QueryClient {
        let answer = match report {
            Some((tx, code)) => {
                let result = json!({"code": code, "data": null, "log": "", "info": "", "gas_wanted": "1", "gas_used": "1", "events": [], "codespace": ""});
                let hash = "00".repeat(32);
                json!({"jsonrpc": "2.0", "id": 1, "result": {"hash": hash, "height": "7", "index": 0, "tx_result": result, "tx": tx}})
            }
            None => {
                json!({"jsonrpc": "2.0", "id": 1, "error": {"code": -32603, "message": "Internal error", "data": "tx not found"}})
            }
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
        let router = axum::Router::new().fallback(move || std::future::ready(answer.to_string()));
        tokio::spawn(axum::serve(listener, router).into_future());
        QueryClient::connect(nyxd_client::Config::new(url)).unwrap()
    }

    #[tokio::test]
    async fn one_endpoint_of_several_cannot_invent_a_transfer_or_its_success() {
        let hash = Hash::Sha256(Sha256::digest(b"transfer").into());
        let (paid, failed, other) = (Some(("dHJhbnNmZXI=", 0)), Some(("dHJhbnNmZXI=", 5)), Some(("b3RoZXI=", 0)));
        for (reports, code) in [
            (vec![paid], Some(0)),
            (vec![other], None),
            (vec![paid, None, None], None),
            (vec![paid, failed, failed], Some(5)),
            (vec![other, paid, paid], Some(0)),
        ] {
            let endpoints = futures::future::join_all(reports.iter().copied().map(endpoint)).await;
            assert_eq!(confirmed(&endpoints, hash).await.ok().map(|sent| sent.code), code, "{reports:?}");
        }
    }

    #[tokio::test]
    async fn a_released_database_keeps_stock_credit_and_vouchers() {
        const BUYER: &str = "n1deatz5fv99mvdhykf7w07m5zw7wmsjluj2350t";
        for (release, redeemed, unused) in [
            ("5f2fba63", "NXJHR-3DR3W-ZX0WZ-C99N7", "W3BXS-11ZS8-KH1J0-QG1EG"),
            ("7ca8ec3a", "SBE99-3SFBP-JA7A9-MZ5B7", "FKWF8-RG2HH-S1VDQ-G0Y38"),
        ] {
            let (released, folder) =
                (std::path::Path::new("tests/released").join(release), tempfile::tempdir().unwrap());
            for name in ["proxy.db", "credential-proxy.version"] {
                std::fs::copy(released.join(name), folder.path().join(name)).unwrap();
            }
            let database = Database::open(folder.path()).await.unwrap();
            assert_eq!(database.stock().await.unwrap().free, 2, "{release}");
            for (code, credit) in [(redeemed, 1), (unused, 4)] {
                database.redeem_voucher(code, BUYER).await.unwrap();
                assert_eq!(database.account(BUYER).await.unwrap().unwrap().0, credit, "{release}");
            }
        }
    }
}
