//! Transactions in files: what `--dry-run` and `--generate-only` print, `tx sign` and `tx broadcast`.

use std::path::{Path, PathBuf};

use clap::Args;
use cosmwasm_std::Coin;
use nym_files::{Kind, failed, quote};
use nym_program::plain_value;
use nyxd_client::{AccountId, ClientError, OfflineTransaction, Preview, parse_address};
use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::value::{RawValue, Value};

use crate::output::{Output, for_people, progress, say, say_whole};
use crate::{CliError, Mode, Receipt, Session};

// Not a doc comment: clap would show it as the description of the command.
#[derive(Debug, Args)]
pub(crate) struct Sign {
    /// Unsigned transaction from --generate-only, or `-` for stdin
    file: PathBuf,
    /// Do not contact the chain
    #[arg(long, requires_all = ["account_number", "sequence"])]
    offline: bool,
    /// The sender's account number, as printed by --generate-only and --dry-run
    #[arg(long, value_name = "N", requires = "offline")]
    account_number: Option<u64>,
    /// The sender's sequence [default: its next on the chain]
    #[arg(long, value_name = "N")]
    sequence: Option<u64>,
    /// Chain to sign for [default: the network's]
    #[arg(long, value_name = "ID")]
    chain_id: Option<String>,
}

/// The result of a command that ran with `--dry-run` or `--generate-only`. Its client has put the transaction into the
/// session and then failed, which ended the command before anything that depends on the transaction.
pub(crate) fn previewed(session: &Session, result: Result<Output, CliError>) -> Result<Output, CliError> {
    match (session.take_previews().as_slice(), session.mode) {
        ([], Mode::GenerateOnly) => result.and(Err(CliError::Usage("this command has no transaction to generate"))),
        ([], _) => result,
        ([Preview { transaction, chain_id, account_number, sequence, .. }], Mode::GenerateOnly) => {
            let chain_id = nym_files::shell_word(chain_id);
            progress(&format!(
                "note: to sign offline, pass --offline --chain-id {chain_id} --account-number {account_number} \
                 --sequence {sequence}"
            ));
            Ok(Output::verbatim(&transaction.to_json()))
        }
        ([preview], _) => dry_run(preview),
        _ => Err(CliError::Usage("this command needs several transactions, so they cannot be shown in advance")),
    }
}

impl Sign {
    pub(crate) async fn run(self, session: &mut Session) -> Result<Output, CliError> {
        let transaction = read(&self.file)?;
        let sender = transaction.sender();
        if transaction.is_signed() {
            return Err(CliError::value("the transaction", self.file.display(), "it is signed already"));
        }
        check_values(&transaction).map_err(|reason| CliError::value("the transaction", self.file.display(), reason))?;
        if !self.offline {
            session.relay_for_memo(transaction.memo()).await;
        }
        let chain = (!self.offline).then(|| session.queries()).transpose()?;
        let (known_chain, account_number, sequence) = match self.account_number.zip(self.sequence) {
            Some((number, sequence)) => {
                let queries = session.network_if_named()?.map(|_| session.queries()).transpose()?;
                (queries.and_then(|queries| queries.config().chain_id.clone()), number, sequence)
            }
            None => {
                let queries = session.queries()?;
                let chain_id = queries.checked_chain_id().await?.to_owned();
                let account = queries.existing_account(&queries.address(sender.as_ref())?).await?;
                (Some(chain_id), account.number, self.sequence.unwrap_or(account.sequence))
            }
        };
        let chain_id = match (self.chain_id, known_chain) {
            (Some(given), Some(known)) if given != known => {
                return Err(CliError::value("the chain ID", given, format!("the network's is {known}")));
            }
            (given, known) => given.or(known).ok_or(CliError::Usage("give --chain-id, or a network that has one"))?,
        };
        let passed = session.gate_for_files()?.pass_file(chain.as_ref(), &transaction, sequence).await?;
        // Before the passphrase prompt, so that there is still time to stop.
        say("signing this transaction:");
        review(&transaction, &chain_id, account_number, sequence).iter().for_each(|line| say_whole(line));
        transaction.messages().iter().flat_map(|message| proposed(message)).for_each(|line| say_whole(&line));
        transaction.messages().iter().flat_map(|message| payments(message)).for_each(|line| say_whole(&line));
        let key = session.secret.signer(sender.prefix())?;
        Ok(Output::verbatim(&passed.sign(&key, &chain_id, account_number, sequence)?.to_json()))
    }
}

/// The messages inside a governance proposal, which its JSON has in base64.
fn proposed(message: &str) -> Vec<String> {
    let message = plain_value(message.as_bytes()).unwrap_or_default();
    let inner = message["msg"]["propose_governance"]["msgs"].as_array().into_iter().flatten();
    let calls = inner.filter_map(|inner| inner["wasm"].as_object()?.iter().next());
    let decoded = calls.filter_map(|(kind, call)| {
        let json = cosmwasm_std::Binary::from_base64(call["msg"].as_str()?).ok()?;
        Some(format!("it proposes to {kind} {} with {}", call["contract_addr"], String::from_utf8_lossy(&json)))
    });
    decoded.collect()
}

/// Needs no journal: the file itself takes effect at most once.
pub(crate) async fn broadcast(session: &mut Session, file: &Path) -> Result<Output, CliError> {
    #[derive(Serialize)]
    struct Broadcast {
        already_sent: bool,
        #[serde(flatten)]
        receipt: Receipt,
    }
    let contracts = session.network_using(&[])?.details.contracts;
    let transaction = read(file)?;
    if !transaction.is_signed() {
        return Err(CliError::value("the transaction", file.display(), "it is not signed: use `tx sign` first"));
    }
    // The commands that would send it themselves are relayed.
    let leases = [contracts.name_service_contract_address, contracts.service_provider_directory_contract_address];
    let deposits = contracts.ecash_contract_address;
    let text = transaction.to_json();
    if leases.iter().chain([&deposits]).flatten().any(|address| text.contains(&format!(r#""contract":"{address}""#))) {
        session.relay(None).await;
    } else {
        session.relay_for_memo(transaction.memo()).await;
    }
    let chain = session.queries()?;
    chain.checked_chain_id().await?;
    let sent = session.gate_for_files()?.pass_file(Some(&chain), &transaction, 0).await?.broadcast(&chain).await?;
    let receipt = Receipt::from(&sent.transaction);
    let note = if sent.was_known { "this transaction was already sent; it took effect once\n" } else { "" };
    let text = format!("{note}{receipt}");
    Output::large(&Broadcast { already_sent: sent.was_known, receipt }, text)
}

/// Refuses amounts that the chain would read differently, such as `0500` as octal, and addresses that it would refuse.
fn check_values(transaction: &OfflineTransaction) -> Result<(), String> {
    fn check(key: &str, value: &Value, prefix: &str) -> Result<(), String> {
        let wrong = |text: &str, reason: &str| Err(format!("its {key} {} {reason}", quote(text)));
        let is_denom = |letter: char| letter.is_ascii_alphanumeric() || "/:._-".contains(letter);
        match (key, value) {
            // A contract reads its own message.
            ("msg", _) => Ok(()),
            (_, Value::Array(items)) => items.iter().try_for_each(|item| check(key, item, prefix)),
            (_, Value::Object(fields)) => fields.iter().try_for_each(|(key, field)| check(key, field, prefix)),
            ("amount", Value::String(text))
                if !text.parse::<u128>().is_ok_and(|number| number.to_string() == *text) =>
            {
                wrong(text, "must be a whole number of base units, without leading zeros")
            }
            ("denom", Value::String(text)) if text.is_empty() || !text.chars().all(is_denom) => {
                wrong(text, "is no denom")
            }
            ("admin", Value::String(text)) if text.is_empty() => Ok(()),
            ("address" | "admin" | "contract" | "new_admin" | "to_address", Value::String(text)) => {
                parse_address(text, prefix).map(drop).map_err(|error| error.to_string())
            }
            _ => Ok(()),
        }
    }
    // Its payments and proposals would be missing from the review.
    let unreadable =
        "it cannot be reviewed, because its JSON has a name that the parser reserves or a number out of range";
    let json = plain_value(transaction.to_json().as_bytes()).ok_or(unreadable)?;
    check("", &json, transaction.sender().prefix())
}

/// What a message transfers, in display units.
fn payments(message: &str) -> Vec<String> {
    let message = plain_value(message.as_bytes()).unwrap_or_default();
    let outputs = message["outputs"].as_array().into_iter().flatten().map(|one| (&one["address"], &one["coins"]));
    let all = outputs.chain([(&message["to_address"], &message["amount"]), (&message["contract"], &message["funds"])]);
    let lines = all.flat_map(|(to, coins)| {
        let coins = serde_json::from_value::<Vec<Coin>>(coins.clone()).unwrap_or_default();
        let to = to.as_str().unwrap_or("the new contract");
        coins.into_iter().map(move |coin| format!("it pays {} to {to}", for_people(&coin)))
    });
    lines.collect()
}

fn read(path: &Path) -> Result<OfflineTransaction, CliError> {
    let text = Kind::Message.read_text_or_stdin(path).map_err(failed("read", path))?;
    let unusable = |reason| CliError::value("the transaction", path.display(), reason);
    if text.trim().is_empty() {
        return Err(unusable("it is empty".to_owned()));
    }
    if serde_json::Deserializer::from_str(&text).into_iter::<IgnoredAny>().map_while(Result::ok).count() > 1 {
        return Err(unusable("it holds several transactions: put each in a file of its own".to_owned()));
    }
    // A repeated key would let a reader see another message than the one that is signed.
    let json = crate::message::parse(&text).map_err(unusable)?;
    OfflineTransaction::from_json(json.get()).map_err(|error| match error {
        ClientError::Message { reason, .. } => unusable(reason),
        other => other.into(),
    })
}

fn dry_run(preview: &Preview) -> Result<Output, CliError> {
    #[derive(Serialize)]
    struct DryRun<'a> {
        dry_run: bool,
        chain_id: &'a str,
        sender: &'a AccountId,
        account_number: u64,
        sequence: u64,
        messages: Vec<Box<RawValue>>,
        memo: &'a str,
        gas_limit: u64,
        fee: Option<&'a Coin>,
    }
    let &Preview { ref transaction, ref chain_id, account_number, sequence, .. } = preview;
    let messages = transaction.messages().into_iter().map(RawValue::from_string).collect::<Result<_, _>>();
    let result = DryRun {
        dry_run: true,
        chain_id,
        sender: transaction.sender(),
        account_number,
        sequence,
        messages: messages.map_err(|reason| CliError::value("the result", "", reason))?,
        memo: transaction.memo(),
        gas_limit: transaction.gas_limit(),
        fee: transaction.fee().first(),
    };
    let lines = review(transaction, chain_id, account_number, sequence);
    Output::large(&result, format!("{}\ndry run: nothing was sent", lines.join("\n")))
}

/// Everything that a signature approves, for people.
fn review(transaction: &OfflineTransaction, chain_id: &str, account_number: u64, sequence: u64) -> Vec<String> {
    let fee: Vec<_> = transaction.fee().iter().map(for_people).collect();
    let fee = if fee.is_empty() { "none".into() } else { fee.join(" and ") };
    let mut lines = vec![
        format!("chain: {chain_id}"),
        format!("sender: {}, account number {account_number}, sequence {sequence}", transaction.sender()),
    ];
    lines.extend(transaction.messages().iter().map(|message| format!("message: {message}")));
    lines.push(format!("memo: {:?}", transaction.memo()));
    lines.extend(transaction.last_block().map(|height| format!("valid until block {height}")));
    lines.push(format!("fee: {fee} for {} gas", transaction.gas_limit()));
    lines
}
