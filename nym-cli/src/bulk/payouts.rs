//! `account send-multiple`. Rows are recognised by recipient and amount, so a table may be sorted, saved in another
//! format or corrected in its unpaid rows before it is resumed.

use std::collections::{HashMap, VecDeque};
use std::path::Path;

use nym_files::format_time;
use nym_network::ChainDetails;
use nyxd_client::{AccountId, Payment, bank_send, parse_address};
use serde::Serialize;

use super::plan::{Plan, name_refused_row};
use super::{Log, Options, Run, Step, count};
use crate::account::{Sent, Transfer};
use crate::gate::Doubt;
use crate::journal::{self, Finished, Record, is_within_retry_window};
use crate::output::{Output, can_ask, for_people, progress, say};
use crate::table::{self, DecimalMark, Layout};
use crate::{CliError, Mode, Receipt, Session};

/// Rows per transaction. Their events are about 1 MB in the node's answer.
const MAX_ROWS: usize = 1000;

type Row = table::Row<AccountId>;

/// Reads a table of address, amount and unit.
pub(crate) fn read(path: &Path, chain: &ChainDetails, mark: Option<DecimalMark>) -> Result<Vec<Row>, CliError> {
    let layout = Layout {
        key: "address",
        synonyms: &["addr", "recipient", "receiver", "account", "wallet", "payee", "destination", "to"],
        default_unit: None,
        chain,
    };
    let address = |cell: &str| {
        parse_address(&nym_files::shorten(cell, 100), &chain.bech32_account_prefix).map_err(|error| error.to_string())
    };
    let rows = table::read(path, &layout, mark, &address)?;
    match rows.iter().find(|row| row.amount.amount.is_zero()) {
        Some(row) => Err(row.error(path, "the amount is 0: correct it or delete the row".into())),
        None => Ok(rows),
    }
}

/// Pays the rows of a table that no interrupted run has paid.
pub(crate) async fn run(
    session: &Session,
    input: &Path,
    memo: &str,
    may_resume_late: bool,
    options: &Options,
) -> Result<Output, CliError> {
    let client = &session.signing()?;
    let rows = read(input, &client.queries().config().chain, options.decimal_mark)?;
    if !options.yes && session.mode.sends() && !can_ask() {
        return Err(CliError::NotConfirmed);
    }
    let mut run =
        Run::new(session, client, "send-multiple", memo, options, Log::open(session.mode, options, input, true)?)
            .await?;
    let payment = Payment { transfers: rows.iter().map(cells).collect(), memo: memo.to_owned() };
    let all = Unpaid::new(&rows);
    session.consent.settle(all.first_repeat())?;
    run.lock().await?;
    let mut unpaid = resume(&mut run, all, may_resume_late).await?;
    let finished = Finished::read(&run.journal, client, &payment).await?;
    // The run was killed while it removed its records, of which the last transaction's goes last.
    if run.receipts.last().zip(finished.as_ref()).is_some_and(|(last, table)| last.transaction_hash == table.hash) {
        unpaid.clear();
    }
    let already_paid = rows.len() - unpaid.len();
    if already_paid > 0 {
        say(&format!("note: an interrupted run already paid {already_paid} of {}", count(rows.len(), "row")));
    } else {
        session.gate()?.check_table(client, &payment).await?;
    }

    let steps = unpaid.iter().map(|row| step(client.address(), row)).collect();
    let plan = Plan::new(client, steps, memo, MAX_ROWS).await.inspect_err(name_refused_row);
    let mut plan = plan.map_err(|cause| run.stopped(already_paid, cause))?;
    if !run.mode.sends() {
        return plan
            .preview(run.mode, client, memo, "transfers", &unpaid.into_iter().map(transfer).collect::<Vec<_>>())
            .await;
    }
    run.approve(&plan)?;
    let sent = run.send(&mut plan, None).await;
    sent.map_err(|cause| run.stopped(already_paid + plan.sent, cause.into()))?;
    drop(plan);

    let last = run.receipts.last().expect("a table has a row, and each row has a transaction by now").clone();
    Finished::write(&run.journal, client, &payment, last.transaction_hash.clone()).await;
    report(&run, &rows, already_paid, last)
}

/// Settles the transactions of interrupted runs that concern this table, and returns the rows that are still unpaid.
async fn resume<'a>(
    run: &mut Run<'_>,
    mut unpaid: Unpaid<'a>,
    may_resume_late: bool,
) -> Result<Vec<&'a Row>, CliError> {
    let (queries, is_dry) = (run.client.queries(), !run.mode.sends());
    let rows: usize = unpaid.equal_rows.values().map(VecDeque::len).sum();
    let mut paid = Vec::new();
    for (entry, record) in run.journal.earlier(&run.intent)? {
        let Record { intent, signed, .. } = &record;
        let Some(line) = unpaid.line_with_recipient(&intent.rows) else { continue };
        let difference = match unpaid.missing(&intent.rows) {
            Some([to, amount, denom]) => Some(format!("its row of {amount}{denom} to {to} is not in this table")),
            None => (intent.memo != run.intent.memo).then(|| format!("its memo was {:?}", intent.memo)),
        };
        let mut receipt = record.receipt.clone();
        if receipt.is_none() {
            progress(&format!("transaction {} of an interrupted run is being looked up", signed.hash));
            // Rows that the user has since corrected are not broadcast again.
            let only_look = is_dry || difference.is_some();
            let outcome = if only_look { queries.outcome(signed).await } else { queries.resolve(signed).await };
            receipt = journal::effect(signed, outcome)?.as_ref().map(Receipt::from);
        }
        match (receipt, difference) {
            (None, _) if is_dry => {}
            (None, _) => entry.remove()?,
            (Some(receipt), None) => {
                unpaid.remove(&intent.rows);
                paid.push((entry, record, receipt));
            }
            (Some(_), Some(difference)) => {
                return Err(CliError::Refused(format!(
                    "an interrupted run already paid the recipient of line {line} in transaction {0}, but \
                     {difference}: restore that to resume, or run `nym-cli tx forget {0}` to pay these recipients again",
                    signed.hash
                )));
            }
        }
    }
    let unpaid = unpaid.into_rows();
    if let (Mode::GenerateOnly, Some((_, _, receipt))) = (run.mode, paid.last()) {
        // What is signed elsewhere leaves no record here, so the next run would pay those rows again.
        return Err(CliError::Refused(format!(
            "an interrupted run has paid some of these rows, last in transaction {}: finish it without --generate-only, \
             or remove its records with `nym-cli tx forget`",
            receipt.transaction_hash
        )));
    }
    if is_dry {
        return Ok(unpaid);
    }
    run.log.resume(paid.iter().map(|(_, _, receipt)| receipt.transaction_hash.clone()))?;
    let last = paid.last().map(|(_, record, receipt)| (record.time, receipt.transaction_hash.clone()));
    for (entry, record, receipt) in paid {
        run.log.add(queries, &record.intent.rows, &receipt).await;
        run.journal.included(entry, &receipt);
        run.receipts.push(receipt);
    }
    if let Some((time, hash)) = last
        && !may_resume_late
        && !is_within_retry_window(time)
    {
        return Err(CliError::Refused(format!(
            "a run that was interrupted at {} already paid {} of these rows, last in transaction {hash}: pass --resume \
             to finish it, or remove its records with `nym-cli tx forget` to pay all rows (`nym-cli tx unfinished` \
             lists them)",
            format_time(time),
            rows - unpaid.len()
        )));
    }
    Ok(unpaid)
}

/// The rows of a table, less those that are known to be paid.
struct Unpaid<'a> {
    equal_rows: HashMap<[String; 3], VecDeque<&'a Row>>,
    first_lines: HashMap<&'a str, u64>,
}

impl<'a> Unpaid<'a> {
    fn new(rows: &'a [Row]) -> Self {
        let mut equal_rows = HashMap::<_, VecDeque<_>>::new();
        for row in rows {
            equal_rows.entry(cells(row)).or_default().push_back(row);
        }
        Self { equal_rows, first_lines: rows.iter().rev().map(|row| (row.key.as_ref(), row.line)).collect() }
    }

    fn first_repeat(&self) -> Option<Doubt> {
        let repeats = self.equal_rows.values().filter_map(|equal| Some((equal.get(1)?.line, equal.front()?.line)));
        repeats.min().map(|(line, first)| Doubt::EqualRows { line, first })
    }

    fn line_with_recipient(&self, paid: &[[String; 3]]) -> Option<u64> {
        paid.iter().filter_map(|[recipient, ..]| self.first_lines.get(recipient.as_str())).min().copied()
    }

    /// A paid row that the table lacks, or has less often.
    fn missing<'b>(&self, paid: &'b [[String; 3]]) -> Option<&'b [String; 3]> {
        let mut seen = HashMap::<_, usize>::new();
        paid.iter().find(|row| {
            let times = seen.entry(*row).or_default();
            *times += 1;
            *times > self.equal_rows.get(*row).map_or(0, VecDeque::len)
        })
    }

    fn remove(&mut self, paid: &[[String; 3]]) {
        for row in paid {
            self.equal_rows.get_mut(row).and_then(VecDeque::pop_front);
        }
    }

    fn into_rows(self) -> Vec<&'a Row> {
        let mut rows: Vec<_> = self.equal_rows.into_values().flatten().collect();
        rows.sort_by_key(|row| row.line);
        rows
    }
}

fn report(run: &Run<'_>, rows: &[Row], already_paid: usize, receipt: Receipt) -> Result<Output, CliError> {
    #[derive(Serialize)]
    struct Paid<'a> {
        #[serde(flatten)]
        sent: Sent,
        transactions: &'a [Receipt],
        already_paid: usize,
    }
    let lines = rows.iter().map(|row| format!("sent {}", description(row)));
    let text = lines.chain(run.receipts.iter().map(Receipt::to_string)).collect::<Vec<_>>().join("\n");
    let sent =
        Sent { sender: run.client.address().to_string(), transfers: rows.iter().map(transfer).collect(), receipt };
    Output::large(&Paid { sent, transactions: &run.receipts, already_paid }, text)
}

fn step(sender: &AccountId, row: &Row) -> Step {
    Step {
        line: Some(row.line),
        description: description(row),
        row: cells(row),
        messages: vec![bank_send(sender, &row.key, std::slice::from_ref(&row.amount))],
        pays: row.amount.clone(),
        refund: 0,
    }
}

fn description(row: &Row) -> String {
    format!("{} to {}", for_people(&row.amount), row.key)
}

fn cells(row: &Row) -> [String; 3] {
    [row.key.to_string(), row.amount.amount.to_string(), row.amount.denom.clone()]
}

fn transfer(row: &Row) -> Transfer {
    Transfer { recipient: row.key.to_string(), amount: row.amount.clone() }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use cosmwasm_std::coin;

    use super::{ChainDetails, read};

    const ACCOUNT: &str = "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6";

    #[test]
    fn transfers_in_display_and_base_units_are_read() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("transfers.csv");
        std::fs::write(&path, format!("address,amount,denom\n{ACCOUNT},1.5,nym\n{ACCOUNT},7,unym\n")).unwrap();
        let rows = read(&path, &ChainDetails::nyx(), None).unwrap();
        let amounts: Vec<_> = rows.into_iter().map(|row| row.amount).collect();
        assert_eq!(amounts, [coin(1_500_000, "unym"), coin(7, "unym")]);
        for bad in [
            format!("{ACCOUNT},1.5,unym"),
            format!("{ACCOUNT},1.0000001,nym"),
            "n1bad,1,nym".into(),
            format!("{ACCOUNT},1,"),
        ] {
            std::fs::write(&path, bad).unwrap();
            assert!(read(&path, &ChainDetails::nyx(), None).err().unwrap().to_string().starts_with("line 1"));
        }
    }
}
