//! Transactions: those in blocks, and those of interrupted commands.

pub(crate) mod offline;

use futures::TryStreamExt;
use nym_files::format_time;
use nyxd_client::{ClientError, Hash, QueryClient, Transaction};
use serde_json::json;

use crate::journal::{Entry, Record};
use crate::output::{Output, table};
use crate::{CliError, Session};

/// The transaction with a hash, whatever came of it.
///
/// # Errors
/// [`CliError::Value`] for what is no hash, [`CliError::NotFound`] while it is in no block.
pub async fn get(queries: &QueryClient, hash: &str) -> Result<Transaction, CliError> {
    let hash = hash.trim().trim_start_matches("0x");
    let digits = hash.chars().filter(char::is_ascii_hexdigit).count();
    // The library fills a shorter one up with zeros.
    let parsed: Hash = (if hash.len() == 64 { hash } else { "" })
        .to_uppercase()
        .parse()
        .ok()
        .filter(|parsed| *parsed != Hash::None)
        .ok_or_else(|| CliError::value("the hash", hash, format!("a hash has 64 hex digits, this has {digits}")))?;
    queries.find_transaction(parsed).await?.ok_or_else(|| CliError::NotFound {
        what: format!("transaction {parsed}"),
        hint: "it may not be in a block yet, or the node no longer has its block",
    })
}

/// All transactions that match a query in CometBFT's language, in the order of the chain.
///
/// # Errors
/// When the node refuses the query.
pub async fn search(queries: &QueryClient, query: &str) -> Result<Vec<Transaction>, CliError> {
    queries.search_transactions(query).try_collect().await.map_err(|error| match error {
        ClientError::Refused { reason, .. } => {
            let advice = format!("{reason}; write for instance message.sender='n1…' AND tx.height>10");
            CliError::value("the query", query, advice)
        }
        error => error.into(),
    })
}

pub(crate) fn search_table(found: &[Transaction]) -> String {
    let rows = found.iter().map(|transaction| {
        let kinds = transaction.events_of("message").filter_map(|event| event.attribute("action"));
        let mut actions: Vec<_> = kinds.map(|action| action.rsplit('.').next().unwrap_or(action).to_owned()).collect();
        actions.dedup();
        let outcome = if transaction.is_ok() {
            "ok".to_owned()
        } else {
            format!("code {} ({})", transaction.code, transaction.codespace)
        };
        [
            transaction.height.to_string(),
            transaction.hash.to_string(),
            actions.join(", "),
            outcome,
            transaction.gas_used.to_string(),
        ]
    });
    table(&["Height", "Hash", "Messages", "Outcome", "Gas"], rows)
}

/// The payments whose command has not printed its result.
pub(crate) fn unfinished(session: &Session) -> Result<Output, CliError> {
    let records = records(session)?;
    let rows = records.iter().map(|(_, Record { intent, time, signed, .. })| {
        [format_time(*time), signed.chain_id.clone(), signed.hash.to_string(), intent.what.clone()]
    });
    let text = table(&["Signed", "Chain", "Hash", "Command"], rows);
    let list = records.iter().map(|(_, Record { intent, time, signed, .. })| {
        json!({
            "time": format_time(*time),
            "chain_id": signed.chain_id,
            "sender": signed.sender,
            "transaction_hash": signed.hash.to_string(),
            "timeout_height": signed.last_block,
            "command": intent.what,
            "rows": intent.rows,
        })
    });
    Output::list(&list.collect::<Vec<_>>(), if records.is_empty() { "No unfinished payments".into() } else { text })
}

/// Removes the records with these hashes, or all records if there are no hashes.
pub(crate) fn forget(session: &Session, hashes: &[String]) -> Result<Output, CliError> {
    let names = |hash: &String, record: &Record| hash.eq_ignore_ascii_case(&record.signed.hash.to_string());
    let mut records = records(session)?;
    if let Some(hash) = hashes.iter().find(|hash| !records.iter().any(|(_, record)| names(hash, record))) {
        let what = format!("a record of transaction {}", nym_files::quote(hash));
        return Err(CliError::NotFound { what, hint: "`nym-cli tx unfinished` lists the records" });
    }
    records.retain(|(_, record)| hashes.is_empty() || hashes.iter().any(|hash| names(hash, record)));
    let removed = records.len();
    records.into_iter().try_for_each(|(entry, _)| entry.remove())?;
    Ok(Output::value(removed).with_text(format!("records removed: {removed}; the transactions are not cancelled")))
}

fn records(session: &Session) -> Result<Vec<(Entry, Record)>, CliError> {
    Ok(session.journal()?.folder().map(|folder| folder.records("")).transpose()?.unwrap_or_default())
}
