//! Commands that bring one account, or each of a set, into a state: bonded, claimed, emptied.
//!
//! A command decides from an account's facts whether to send. The facts are read once the account has no transaction in the
//! mempool, and the transaction is valid only as the account's next. So a repeated command sends nothing twice, and needs no record.

pub(crate) mod rows;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, OnceLock};

use clap::Args;
use cosmwasm_std::Coin;
use futures::future::LocalBoxFuture;
use futures::{FutureExt as _, StreamExt as _, stream};
use nyxd_client::{ClientError, Preview, SigningClient, Transaction};
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::{Value, json};

use crate::bulk::count;
use crate::gate::Asking;
use crate::output::{Output, confirm, for_people, progress, say};
use crate::secrets::Account;
use crate::unused::GlobalOption;
use crate::{CliError, Exit, Mode, Receipt, Session};

/// Accounts that are worked on side by side.
const CONCURRENT_ACCOUNTS: usize = 10;
/// How often an account's facts are read, if other transactions keep taking its next sequence.
const ATTEMPTS: usize = 5;

// Not a doc comment: clap would show it as the description of the commands.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct Confirmation {
    /// Skip the confirmation prompt of a set of accounts, as a script has to
    #[arg(short = 'y', long)]
    yes: bool,
}

/// What an account's facts call for.
pub(crate) enum Decision {
    AlreadySo(Outcome),
    Send {
        /// For the plan.
        description: String,
        /// What it pledges, claims or transfers.
        amount: Option<Coin>,
        /// Sends one transaction.
        send: LocalBoxFuture<'static, Result<Outcome, CliError>>,
    },
}

/// The result for one account.
#[derive(Serialize)]
pub(crate) struct Outcome {
    outcome: String,
    sent: bool,
    /// An object with the command's own fields, or null.
    #[serde(flatten)]
    details: Value,
    #[serde(flatten)]
    receipt: Option<Receipt>,
}

type Decide<'a> = dyn Fn(SigningClient) -> LocalBoxFuture<'a, Result<Decision, CliError>> + 'a;

/// How far an account of a set has come.
enum State {
    Planned { description: String, amount: Option<Coin>, fee: Option<Coin> },
    Done(Outcome),
    Failed(CliError),
}

/// Runs a command for the accounts of a table, or else for those of the options. A set gets a plan, and an account that fails
/// does not stop the others.
pub(crate) async fn run<F: Future<Output = Result<Decision, CliError>>>(
    session: &Session,
    table: Option<Vec<Account>>,
    confirmation: Confirmation,
    decide: impl Fn(SigningClient) -> F,
) -> Result<Output, CliError> {
    let decide = &|client: SigningClient| decide(client).boxed_local();
    let accounts = match table {
        Some(accounts) => accounts,
        None if session.secret.is_set() => session.secret.accounts(&session.prefix()?)?,
        None => return Output::of(&send(&session.signing()?, decide).await?),
    };
    run_set(session, &accounts, confirmation, decide).boxed_local().await
}

/// A note that is not repeated for each account, or after the plan.
pub(crate) fn is_new(note: &str) -> bool {
    static SAID: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    SAID.lock().insert(note.to_owned())
}

async fn run_set(
    session: &Session,
    accounts: &[Account],
    confirmation: Confirmation,
    decide: &Decide<'_>,
) -> Result<Output, CliError> {
    if session.mode == Mode::GenerateOnly {
        return Err(CliError::Usage("--generate-only prints one transaction: name one account"));
    }
    session.unused.mark_used(&[GlobalOption::DryRun, GlobalOption::GasPrices]);
    let queries = &session.queries()?;
    confirmation.begin(session);
    let plans = accounts.iter().map(|account| async move {
        let fee: Arc<OnceLock<Option<Coin>>> = Arc::default();
        let seen = fee.clone();
        let receive = move |preview: Preview| _ = seen.set(preview.transaction.fee().first().cloned());
        let sender = (account.address.clone(), account.public_key);
        plan(&session.gate()?.previewing(queries.clone(), sender, receive)?, &fee, decide).await
    });
    let mut states = gather(session, plans.collect()).await;
    let is_planned = |state: &State| matches!(state, State::Planned { .. });
    let senders: Vec<&Account> =
        accounts.iter().zip(&states).filter(|(_, state)| is_planned(state)).map(|(account, _)| account).collect();
    if senders.is_empty() || !session.mode.sends() {
        return report(session.mode, accounts, &states);
    }
    if confirmation.yes {
        progress(&summary(&states));
    } else {
        accounts.iter().zip(&states).for_each(|(account, state)| say(&format!("{}: {state}", account.name)));
        say(&summary(&states));
        confirm("Send this?")?;
    }
    session.consent.ask(Asking::Never);
    let signers = session.secret.signers(&senders)?;
    let sends = signers
        .into_iter()
        .map(|key| async move { send(&session.gate()?.signing(queries.clone(), key), decide).await.map(State::Done) });
    let results = gather(session, sends.collect()).await;
    for (state, result) in states.iter_mut().filter(|state| is_planned(state)).zip(results) {
        *state = result;
    }
    report(session.mode, accounts, &states)
}

/// The gate keeps only its last refusal, so each is taken as soon as its account has failed.
async fn gather(session: &Session, work: Vec<impl Future<Output = Result<State, CliError>>>) -> Vec<State> {
    let explained = work.into_iter().map(|state| state.map(|state| session.consent.explain(state)));
    stream::iter(explained)
        .buffered(CONCURRENT_ACCOUNTS)
        .map(|state| state.unwrap_or_else(State::Failed))
        .collect()
        .await
}

/// Takes a transaction through the gate and the dry run. The client does not sign: it sets `fee`, and fails.
async fn plan(client: &SigningClient, fee: &OnceLock<Option<Coin>>, decide: &Decide<'_>) -> Result<State, CliError> {
    match decide(settled(client).await?).await? {
        Decision::AlreadySo(outcome) => Ok(State::Done(outcome)),
        Decision::Send { description, amount, send } => {
            let result = send.await;
            match fee.get() {
                Some(fee) => Ok(State::Planned { description, amount, fee: fee.clone() }),
                None => result.map(State::Done),
            }
        }
    }
}

/// Decides anew, since a plan may have waited long for its confirmation.
async fn send(client: &SigningClient, decide: &Decide<'_>) -> Result<Outcome, CliError> {
    let mut attempt: usize = 1;
    loop {
        let result = match decide(settled(client).await?).await? {
            Decision::AlreadySo(outcome) => Ok(outcome),
            Decision::Send { send, .. } => send.await,
        };
        if attempt == ATTEMPTS || !matches!(result, Err(CliError::Client(ClientError::SequenceContended { .. }))) {
            return result;
        }
        attempt += 1;
    }
}

/// A client for the account's next transaction only, once those of an interrupted run are in a block.
async fn settled(client: &SigningClient) -> Result<SigningClient, CliError> {
    let sequence = match client.settled_sequence().await {
        Err(ClientError::NoAccount { .. }) => 0,
        sequence => sequence?,
    };
    Ok(client.at_sequence(sequence))
}

fn summary(states: &[State]) -> String {
    let (mut amounts, mut fees, mut transactions) = (Vec::new(), Vec::new(), 0);
    for state in states {
        if let State::Planned { amount, fee, .. } = state {
            amounts.extend(amount.clone());
            fees.extend(fee.clone());
            transactions += 1;
        }
    }
    let total = |label: &str, coins: Vec<Coin>| {
        let sum = coins.into_iter().reduce(|sum, next| Coin { amount: sum.amount.saturating_add(next.amount), ..sum });
        sum.map(|sum| format!(", {label} {}", for_people(&sum))).unwrap_or_default()
    };
    let (amount, fee) = (total("in all", amounts), total("fee about", fees));
    format!("plan: {}, {}{amount}{fee}", count(states.len(), "account"), count(transactions, "transaction"))
}

fn report(mode: Mode, accounts: &[Account], states: &[State]) -> Result<Output, CliError> {
    let (mut rows, mut lines, mut exits) = (Vec::new(), Vec::new(), Vec::new());
    for (account, state) in accounts.iter().zip(states) {
        let mut row = match state {
            State::Planned { description, amount, fee } => {
                json!({"plan": description, "amount": amount, "estimated_fee": fee, "exit_code": 0})
            }
            State::Done(outcome) => {
                let mut row = json!(outcome);
                row["exit_code"] = 0.into();
                row
            }
            State::Failed(error) => {
                exits.push(error.exit_code());
                json!({"error": nym_files::conceal(&error.sentence()), "exit_code": error.exit_code().number()})
            }
        };
        row["name"] = account.name.as_str().into();
        row["address"] = account.address.to_string().into();
        rows.push(row);
        lines.push(format!("{}: {state}", account.name));
    }
    if !mode.sends() {
        lines.push(format!("{}\ndry run: nothing was sent", summary(states)));
    }
    if !exits.is_empty() {
        progress(&format!(
            "{} of {} failed; it is safe to run the command again",
            exits.len(),
            count(accounts.len(), "account")
        ));
    }
    let mut result = Output::large(&json!({"dry_run": !mode.sends(), "accounts": rows}), lines.join("\n"))?;
    result.exit = exit_of(&exits, accounts.len());
    Ok(result)
}

/// A set has the code of its failures only if all its accounts have failed alike.
fn exit_of(failures: &[Exit], accounts: usize) -> Option<Exit> {
    let first = *failures.first()?;
    let is_alike = failures.len() == accounts && failures.iter().all(|exit| *exit == first);
    Some(if is_alike { first } else { Exit::Partly })
}

impl Confirmation {
    /// From now on the plan's confirmation is the only question.
    pub(crate) fn begin(self, session: &Session) {
        session.consent.ask(if self.yes { Asking::Never } else { Asking::WithPlan });
    }
}

impl Decision {
    pub(crate) fn send(
        description: String,
        amount: Option<Coin>,
        send: impl Future<Output = Result<Outcome, CliError>> + 'static,
    ) -> Self {
        Self::Send { description, amount, send: send.boxed_local() }
    }
}

impl Outcome {
    pub(crate) fn sent(outcome: String, transaction: &Transaction) -> Self {
        Self { outcome, sent: true, details: Value::Null, receipt: Some(Receipt::from(transaction)) }
    }

    pub(crate) fn already_so(outcome: String) -> Self {
        Self { outcome, sent: false, details: Value::Null, receipt: None }
    }

    /// With the members of an object in its JSON.
    pub(crate) fn with(self, details: Value) -> Self {
        Self { details, ..self }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.receipt {
            Some(receipt) => write!(f, "{}\n{receipt}", self.outcome),
            None => write!(f, "{}; nothing was sent", self.outcome),
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Planned { description, .. } => f.write_str(description),
            Self::Done(outcome) => f.write_str(&outcome.to_string().replace('\n', "\n  ")),
            Self::Failed(error) => write!(f, "FAILS: {}", nym_files::conceal(&error.sentence())),
        }
    }
}
