//! Finds out, before anything is signed, whether all rows can be sent, in which transactions and for what fee.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::ops::Range;

use cosmwasm_std::{Coin, coin};
use nyxd_client::{Any, ClientError, SigningClient, Stage};
use serde::Serialize;

use super::{Step, count};
use crate::mixnet::moments;
use crate::output::{Output, for_people, progress, say};
use crate::{CliError, Mode};

/// Message bytes per transaction. Nodes take requests of 1 MB by default, and a simulation is sent as hex.
const MAX_BYTES: usize = 300_000;
/// Rows that are not too large a request for any endpoint.
const SMALL_BATCH: usize = 50;

/// Rows, split into transactions.
pub(super) struct Plan {
    pub(super) steps: Vec<Step>,
    /// Steps of the transactions that are still to be sent.
    pub(super) batches: VecDeque<Range<usize>>,
    /// Number of steps that have succeeded.
    pub(super) sent: usize,
    pub(super) summary: Summary,
}

/// A plan in figures.
#[derive(Serialize)]
pub(super) struct Summary {
    sender: String,
    rows: usize,
    total: Vec<Coin>,
    transaction_count: usize,
    estimated_fee: Coin,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total = self.total.iter().map(for_people).collect::<Vec<_>>().join(" and ");
        let total = if total.is_empty() { "nothing" } else { &total };
        let (rows, transactions) = (count(self.rows, "row"), count(self.transaction_count, "transaction"));
        let fee = for_people(&self.estimated_fee);
        write!(f, "plan: {rows}, {total} from {}, {transactions}, fee about {fee}", self.sender)
    }
}

impl Plan {
    /// Simulates every transaction, of at most `max_rows` each, and checks the balance.
    pub(super) async fn new(
        client: &SigningClient,
        steps: Vec<Step>,
        memo: &str,
        max_rows: usize,
    ) -> Result<Self, CliError> {
        let mut fee = coin(0, client.queries().mix_denom());
        let balances = ensure_funds(client, &steps, &fee).await?;
        let (mut unchecked, mut batches) = (by_size(&steps, max_rows), VecDeque::<Range<usize>>::new());
        while let Some(batch) = unchecked.pop_front() {
            let part = &steps[batch.clone()];
            // Rows without messages of their own make no transaction.
            if part.iter().all(|step| step.messages.is_empty())
                && let Some(last) = batches.back_mut()
            {
                last.end = batch.end;
                continue;
            }
            // It lives on refunds from the transactions before it, so it cannot be simulated yet.
            if needed(part).iter().any(|(denom, (need, _))| balances.get(denom).is_some_and(|held| held < need)) {
                fee.amount = fee.amount.multiply_ratio(batch.end as u128, batch.start.max(1) as u128);
                batches.push_back(batch);
                continue;
            }
            match moments::send(|| client.estimate(messages(part), memo)).await {
                Ok(estimate) => {
                    fee.amount = fee.amount.saturating_add(estimate.fee.amount);
                    if batch.start / 10_000 != batch.end / 10_000 {
                        progress(&format!("{} of {} rows checked", batch.end, steps.len()));
                    }
                    batches.push_back(batch);
                }
                // Endpoints with a lower limit refuse a large request in many ways, or just hang up.
                Err(ClientError::Rpc { .. } | ClientError::Refused { .. }) if batch.len() > SMALL_BATCH => {
                    split(batch, &mut unchecked);
                }
                Err(error) if !error.is_too_large() && !is_refused(&error) => return Err(error.into()),
                // Halving ends with parts that fit, or with the row that is refused.
                Err(_) if batch.len() > 1 => split(batch, &mut unchecked),
                Err(error) => return Err(refused_at(&part[0], error)),
            }
        }
        ensure_funds(client, &steps, &fee).await?;
        let mut total = BTreeMap::<&str, u128>::new();
        for step in &steps {
            let sum = total.entry(&step.pays.denom).or_default();
            *sum = sum.saturating_add(step.pays.amount.u128());
        }
        let summary = Summary {
            sender: client.address().to_string(),
            rows: steps.len(),
            total: total.into_iter().map(|(denom, sum)| coin(sum, denom)).collect(),
            transaction_count: batches.len(),
            estimated_fee: fee,
        };
        Ok(Self { steps, batches, sent: 0, summary })
    }

    /// The result of `--dry-run` or `--generate-only`. In a dry run's JSON, `rows` are listed under `key`, as in the
    /// result of a real run.
    pub(super) async fn preview<T: Serialize>(
        &self,
        mode: Mode,
        client: &SigningClient,
        memo: &str,
        key: &str,
        rows: &[T],
    ) -> Result<Output, CliError> {
        #[derive(Serialize)]
        struct DryRun<'a, T> {
            dry_run: bool,
            #[serde(flatten)]
            summary: &'a Summary,
            #[serde(flatten)]
            rows: BTreeMap<&'a str, &'a [T]>,
        }
        match (mode, self.batches.len()) {
            // The client hands the transaction over and fails.
            (Mode::GenerateOnly, 1) => {
                _ = moments::send(|| client.execute_messages(messages(&self.steps), memo)).await?
            }
            (Mode::GenerateOnly, needed @ 2..) => {
                let reason =
                    format!("the table needs {needed} transactions, and one can be generated: split the table");
                return Err(CliError::value("the option", "--generate-only", reason));
            }
            _ => {}
        }
        let listed: String = self.steps.iter().flat_map(|step| [step.description.as_str(), "\n"]).collect();
        let text = format!("{listed}{}\ndry run: nothing was sent", self.summary);
        Output::large(&DryRun { dry_run: true, summary: &self.summary, rows: [(key, rows)].into() }, text)
    }
}

pub(super) fn messages(steps: &[Step]) -> Vec<Any> {
    steps.iter().flat_map(|step| &step.messages).cloned().collect()
}

/// Puts both halves of a batch at the front of a queue.
pub(super) fn split(batch: Range<usize>, queue: &mut VecDeque<Range<usize>>) {
    let middle = batch.start.midpoint(batch.end);
    queue.push_front(middle..batch.end);
    queue.push_front(batch.start..middle);
}

/// Whether the failure cost a fee.
pub(super) fn is_charged(error: &ClientError) -> bool {
    error.chain_failure().is_some_and(|failure| failure.stage == Stage::Delivery)
}

/// Whether the chain refuses one of the messages.
pub(super) fn is_refused(error: &ClientError) -> bool {
    !moments::is_turning(error) && error.chain_failure().is_some_and(|failure| failure.stage == Stage::Simulation)
}

fn refused_at(step: &Step, mut error: ClientError) -> CliError {
    if let ClientError::Chain(failure) = &mut error {
        failure.what = step.to_string();
    }
    error.into()
}

/// Says which row the chain has refused. The error itself keeps the chain's code and words, which scripts read.
pub(super) fn name_refused_row(error: &CliError) {
    if let CliError::Client(error @ ClientError::Chain(failure)) = error
        && is_refused(error)
    {
        say(&format!("the chain refuses {}", failure.what));
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "line {line} ({})", self.description),
            None => f.write_str(&self.description),
        }
    }
}

fn by_size(steps: &[Step], max_rows: usize) -> VecDeque<Range<usize>> {
    let (mut batches, mut bytes) = (VecDeque::<Range<usize>>::new(), 0);
    for (index, step) in steps.iter().enumerate() {
        let size: usize = step.messages.iter().map(|message| message.type_url.len() + message.value.len()).sum();
        bytes += size;
        match batches.back_mut() {
            Some(last) if last.len() < max_rows && bytes <= MAX_BYTES => last.end += 1,
            _ => {
                batches.push_back(index..index + 1);
                bytes = size;
            }
        }
    }
    batches
}

/// For each denom, the balance that the steps need at their start, and the step that pays the most.
fn needed(steps: &[Step]) -> BTreeMap<String, (u128, Option<&Step>)> {
    let mut needs = BTreeMap::<String, (u128, Option<&Step>)>::new();
    for step in steps.iter().rev() {
        let (need, largest) = needs.entry(step.pays.denom.clone()).or_default();
        *need = need.saturating_add(step.pays.amount.u128()).saturating_sub(step.refund);
        *largest = largest.filter(|largest| largest.pays.amount > step.pays.amount).or(Some(step));
    }
    needs
}

/// Returns the balances of the denoms that are used.
async fn ensure_funds(client: &SigningClient, steps: &[Step], fee: &Coin) -> Result<BTreeMap<String, u128>, CliError> {
    let (mut needs, mut balances) = (needed(steps), BTreeMap::new());
    let (with_fee, _) = needs.entry(fee.denom.clone()).or_default();
    *with_fee = with_fee.saturating_add(fee.amount.u128());
    for (denom, (need, largest)) in needs {
        let held = client.queries().balance(client.address(), &denom).await?;
        if held.amount.u128() < need {
            return Err(CliError::Refused(format!(
                "insufficient funds: the table needs {} {} fees, but the account holds {}{}",
                for_people(&coin(need, denom)),
                if fee.amount.is_zero() { "before" } else { "including" },
                for_people(&held),
                largest.map(|step| format!("; the largest part is {step}")).unwrap_or_default(),
            )));
        }
        balances.insert(denom, held.amount.u128());
    }
    Ok(balances)
}
