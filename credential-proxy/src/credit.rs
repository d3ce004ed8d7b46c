//! Accounts and their credit. Vouchers, transfers and backends all add to it by a payment whose id counts once.

use nyxd_client::{Hash, machine_time};
use rand::rngs::OsRng;
use rand::seq::SliceRandom;
use sha2::{Digest, Sha256};
use sqlx::{query, query_as, query_scalar};

use crate::database::Database;
use crate::error::{Error, Result};

/// Crockford's base 32, which has no look-alikes. A code has 100 bits.
const LETTERS: &[u8] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const GROUPS: usize = 4;
const GROUP: usize = 5;

#[derive(Clone, Copy)]
enum Worth {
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

    /// A repeated payment changes nothing. Its id with another account or amount is refused, and so is a payment if a stored id matches
    /// one of the glob patterns `conflicts`.
    async fn pay(&self, id: &str, conflicts: &[String], address: &str, worth: Worth) -> Result<()> {
        let (amount, addition) = match worth {
            Worth::Books(books) => {
                (books.into(), query("UPDATE account SET credit = credit + ? WHERE address = ?").bind(books))
            }
            Worth::Tokens { amount, price } => {
                let addition = "UPDATE account SET credit = credit + (change + ?1) / ?2, change = (change + ?1) % ?2 WHERE address = ?3";
                (amount, query(addition).bind(amount).bind(price))
            }
        };
        self.0
            .with_transaction(|mut change| async move {
                let known = query_as::<_, (String, i64)>("SELECT account, amount FROM payment WHERE id = ?").bind(id);
                match known.fetch_optional(&mut *change).await? {
                    Some(known) if known == (address.to_owned(), amount) => return Ok(()),
                    Some(_) => {
                        return Err(Error::refused(
                            409,
                            "this voucher or paymentId was used for another account or amount",
                        ));
                    }
                    None => {}
                }
                for pattern in conflicts {
                    let conflict = query("SELECT 1 FROM payment WHERE id GLOB ?").bind(pattern);
                    if conflict.fetch_optional(&mut *change).await?.is_some() {
                        return Err(Error::refused(409, "this payment was already credited"));
                    }
                }
                let payment = query("INSERT INTO payment VALUES (?, ?, ?, ?)").bind(id).bind(address).bind(amount);
                payment.bind(machine_time()).execute(&mut *change).await?;
                let account = query("INSERT OR IGNORE INTO account (address, created) VALUES (?, ?)").bind(address);
                account.bind(machine_time()).execute(&mut *change).await?;
                addition.bind(address).execute(&mut *change).await?;
                Ok(change.commit().await?)
            })
            .await
    }

    /// The id `transfer/HASH` is the operator's credit for a transfer, which fails if any account has received credit for it.
    pub(crate) async fn credit_backend_payment(&self, payment_id: &str, address: &str, books: u32) -> Result<()> {
        let hash = payment_id.strip_prefix("transfer/").and_then(parse_hash);
        let conflicts = hash.map_or_else(Vec::new, |hash| vec![claim_id(hash, "*"), operator_credit_pattern(hash)]);
        self.pay(&format!("backend {payment_id}"), &conflicts, address, Worth::Books(books)).await
    }

    /// Fails if the operator has credited this transfer.
    pub(crate) async fn credit_claim(&self, hash: Hash, address: &str, amount: i64, price: i64) -> Result<()> {
        let worth = Worth::Tokens { amount, price };
        self.pay(&claim_id(hash, address), &[operator_credit_pattern(hash)], address, worth).await
    }

    /// Only their hashes are kept.
    pub(crate) async fn create_vouchers(&self, count: u16, books: u32) -> Result<Vec<String>> {
        let group =
            |_| (0..GROUP).filter_map(|_| LETTERS.choose(&mut OsRng)).map(|letter| char::from(*letter)).collect();
        let codes: Vec<_> = (0..count).map(|_| (0..GROUPS).map(group).collect::<Vec<String>>().join("-")).collect();
        self.0
            .with_transaction(|mut change| async move {
                for code in &codes {
                    query("INSERT INTO voucher VALUES (?, ?)")
                        .bind(voucher_hash(code))
                        .bind(books)
                        .execute(&mut *change)
                        .await?;
                }
                change.commit().await?;
                Ok(codes)
            })
            .await
    }

    pub(crate) async fn redeem_voucher(&self, code: &str, address: &str) -> Result<()> {
        let hash = voucher_hash(code);
        let books =
            query_scalar("SELECT books FROM voucher WHERE hash = ?").bind(&hash).fetch_optional(&self.0).await?;
        let books = books.ok_or_else(|| Error::refused(404, "there is no such voucher: check it for typos"))?;
        self.pay(&format!("voucher {hash}"), &[], address, Worth::Books(books)).await
    }
}

pub(crate) fn parse_hash(text: &str) -> Option<Hash> {
    hex::decode(text.trim()).ok()?.try_into().ok().map(Hash::Sha256)
}

fn claim_id(hash: Hash, address: &str) -> String {
    format!("transfer {hash} {address}")
}

/// A backend's id is stored as it was sent, so this matches the hash in either case and with any text around it.
fn operator_credit_pattern(hash: Hash) -> String {
    let digits: String =
        hash.to_string().chars().flat_map(|digit| ['[', digit, digit.to_ascii_lowercase(), ']']).collect();
    format!("backend transfer/*{digits}*")
}

/// Of a code however it was typed.
fn voucher_hash(code: &str) -> String {
    let letters: String = code.chars().filter(char::is_ascii_alphanumeric).collect();
    hex::encode(Sha256::digest(letters.to_ascii_uppercase().replace('O', "0").replace(['I', 'L'], "1")))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    /// With other ids, a payment that is repeated after an upgrade or a rollback would count twice.
    #[tokio::test]
    async fn payments_keep_the_ids_of_earlier_releases() {
        let folder = tempfile::tempdir().unwrap();
        let database = Database::open(folder.path()).await.unwrap();
        let hash = "aB".repeat(32);
        database.credit_backend_payment(&format!("transfer/{hash}"), "a", 1).await.unwrap();
        database.credit_claim(Hash::Sha256([0xcd; 32]), "a", 1, 1).await.unwrap();
        let ids: Vec<String> = query_scalar("SELECT id FROM payment ORDER BY id").fetch_all(&database.0).await.unwrap();
        assert_eq!(ids, [format!("backend transfer/{hash}"), format!("transfer {} a", "CD".repeat(32))]);
    }

    #[tokio::test]
    async fn a_released_database_keeps_stock_credit_and_vouchers() {
        const BUYER: &str = "n1deatz5fv99mvdhykf7w07m5zw7wmsjluj2350t";
        for (release, redeemed, unused) in [
            ("5f2fba63", "NXJHR-3DR3W-ZX0WZ-C99N7", "W3BXS-11ZS8-KH1J0-QG1EG"),
            ("d1cf9e44", "AQKT8-613K8-MQ8MP-JG25D", "GE20K-GSVN7-65RJY-YD3CQ"),
            ("be36c966", "EHQF1-B46GG-29S95-G03M9", "JY6JQ-Q7K0B-6DSA0-S8XA8"),
            ("89fce2d3", "9EJS3-K71BS-DNHMY-CTVPD", "HMDTX-FE88K-YXV9R-0N8HT"),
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
