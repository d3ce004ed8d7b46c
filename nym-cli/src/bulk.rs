//! The engine of the commands that take a table: checks all rows, splits them into transactions and sends those in order.

pub(crate) mod delegations;
mod log;
pub(crate) mod payouts;
mod plan;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use cosmwasm_std::Coin;
use nym_files::FileLock;
use nyxd_client::{Any, ClientError, SigningClient};
use tokio::time::{Instant, sleep};

use self::log::Log;
use self::plan::Plan;
use crate::journal::{Intent, Journal};
use crate::mixnet::moments;
use crate::output::{confirm, progress, say};
use crate::table::DecimalMark;
use crate::{CliError, Mode, Receipt, Session};

/// How long a run waits for another run of the same command and account.
const LOCK_WAIT: Duration = Duration::from_secs(1800);
/// Rows that are listed above the question.
const PREVIEW: usize = 20;

// Not a doc comment: clap would show it as the description of the commands.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Skip the confirmation prompt, as a script has to
    #[arg(short = 'y', long)]
    pub(crate) yes: bool,
    /// Decimal mark of the table, for amounts like 25.000 that can be read in two ways
    #[arg(long, value_enum, value_name = "MARK")]
    pub(crate) decimal_mark: Option<DecimalMark>,
    /// Append each finished row and its transaction hash to this CSV file, in base units; also --output CSV
    #[arg(long, value_name = "CSV")]
    pub(crate) output_file: Option<PathBuf>,
}

/// What one row asks of the chain. Its messages always share a transaction.
struct Step {
    /// Line in the table, if there is one.
    line: Option<u64>,
    /// For the plan and for errors.
    description: String,
    /// For the journal and the output file.
    row: [String; 3],
    messages: Vec<Any>,
    /// What leaves the account.
    pays: Coin,
    /// What the account gets back before it pays, in the same denom.
    refund: u128,
}

/// One run of a bulk command.
struct Run<'a> {
    client: &'a SigningClient,
    mode: Mode,
    options: &'a Options,
    journal: Arc<Journal>,
    intent: Intent,
    log: Log,
    /// Successful transactions, including those of the runs that this one resumes.
    receipts: Vec<Receipt>,
}

impl<'a> Run<'a> {
    async fn new(
        session: &Session,
        client: &'a SigningClient,
        command: &str,
        memo: &str,
        options: &'a Options,
        log: Log,
    ) -> Result<Self, CliError> {
        let intent = Intent { memo: memo.to_owned(), ..Intent::new(client, command).await? };
        Ok(Self { client, mode: session.mode, options, journal: session.journal()?, intent, log, receipts: Vec::new() })
    }

    /// Waits until no other process runs this command for this account. All records are then of interrupted runs.
    async fn lock(&self) -> Result<(), CliError> {
        let Some(folder) = self.journal.folder().filter(|_| self.mode.sends()) else { return Ok(()) };
        let path = folder.path().join(format!("{}.lock", self.intent.key));
        let busy = format!("another {} is running for this account", self.intent.what);
        let (begun, mut is_said) = (Instant::now(), false);
        while begun.elapsed() < LOCK_WAIT {
            if let Some(lock) = FileLock::try_new(&path)? {
                self.journal.hold(lock);
                return Ok(());
            }
            if !std::mem::replace(&mut is_said, true) {
                progress(&format!("{busy}: waiting for it"));
            }
            sleep(Duration::from_millis(100)).await;
        }
        Err(CliError::Refused(busy))
    }

    /// Shows the plan, and asks for confirmation unless `--yes` has given it.
    fn approve(&self, plan: &Plan) -> Result<(), CliError> {
        if plan.steps.is_empty() {
            return Ok(());
        }
        if self.options.yes {
            progress(&plan.summary.to_string());
            return Ok(());
        }
        plan.steps.iter().take(PREVIEW).for_each(|step| say(&step.description));
        if plan.steps.len() > PREVIEW {
            say(&format!("and {} more, which --dry-run lists", plan.steps.len() - PREVIEW));
        }
        say(&plan.summary.to_string());
        confirm("Send this?")
    }

    /// Sends the plan's transactions, each after the previous one is in a block. With a `sequence`, the first is valid
    /// only as that transaction of the account, and the others only directly after it.
    async fn send(&mut self, plan: &mut Plan, mut sequence: Option<u64>) -> Result<(), ClientError> {
        while let Some(batch) = plan.batches.pop_front() {
            let steps = &plan.steps[batch.clone()];
            let rows: Vec<_> = steps.iter().map(|step| step.row.clone()).collect();
            let client = sequence.map_or_else(|| self.client.clone(), |next| self.client.at_sequence(next));
            self.journal.begin(Intent { rows: rows.clone(), ..self.intent.clone() });
            let sent = moments::send(|| client.execute_messages(plan::messages(steps), &self.intent.memo)).await;
            self.journal.end(sent.as_ref());
            let receipt = match sent {
                // A node applies some limits only to real transactions.
                Err(error) if error.is_too_large() && batch.len() > 1 && !plan::is_charged(&error) => {
                    plan::split(batch, &mut plan.batches);
                    continue;
                }
                sent => Receipt::from(&sent?),
            };
            self.log.add(self.client.queries(), &rows, &receipt).await;
            if batch.len() < plan.steps.len() {
                progress(&format!("{} of {} rows done", batch.end, plan.steps.len()));
            }
            self.receipts.push(receipt);
            plan.sent = batch.end;
            sequence = sequence.map(|used| used + 1);
        }
        Ok(())
    }

    /// A failure, with what had succeeded before it.
    fn stopped(&self, done: usize, cause: CliError) -> CliError {
        let Some(last) = self.receipts.last() else { return cause };
        let done = format!("{} done, the last in {last}", count(done, "row"));
        CliError::Unfinished { done, cause: Box::new(cause) }
    }
}

/// "1 row", "2 rows".
pub(crate) fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
