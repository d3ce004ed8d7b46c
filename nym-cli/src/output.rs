//! Results as text for people or JSON for programs.

pub(crate) mod fit;

use std::fmt;
use std::io::{BufRead, IsTerminal, Read, Write};
use std::sync::OnceLock;

use comfy_table::{ContentArrangement, Table, presets};
use cosmwasm_std::Coin;
use nix::unistd::{getpid, getsid, tcgetpgrp};
use nym_files::{conceal, escape, escape_json, escape_lines};
use nym_network::ChainDetails;
use nyxd_client::Transaction;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{CliError, Exit, Format};

/// How this process writes text. `Display` implementations need it, and cannot be given a session.
static STYLE: OnceLock<Style> = OnceLock::new();
/// The denoms that amounts are written in.
static DENOMS: OnceLock<ChainDetails> = OnceLock::new();

struct Style {
    shows_progress: bool,
    width: Option<usize>,
}

/// Adapts the output to the format and the terminal. Without this call there are no progress lines, and tables are whole.
pub(crate) fn set_up(format: Format) {
    STYLE.get_or_init(|| Style {
        shows_progress: format == Format::Text || std::io::stderr().is_terminal(),
        width: fit::measure(),
    });
}

/// Names the network's denoms. Without this call they are those of Nyx.
pub(crate) fn set_denoms(chain: &ChainDetails) {
    DENOMS.get_or_init(|| chain.clone());
}

/// False when a script may expect nothing but JSON on standard error.
pub(crate) fn shows_progress() -> bool {
    STYLE.get().is_some_and(|style| style.shows_progress)
}

/// A result in both forms.
pub(crate) struct Output {
    text: String,
    json: String,
    /// The exit code after it is printed, if that is not 0.
    pub(crate) exit: Option<Exit>,
}

impl Output {
    /// A typed result.
    pub(crate) fn of<T: Serialize + fmt::Display>(result: &T) -> Result<Self, CliError> {
        Ok(Self { text: result.to_string(), json: to_json(result)?.to_string(), exit: None })
    }

    /// A result whose text is JSON as well, written over many lines.
    pub(crate) fn json<T: Serialize>(result: &T) -> Result<Self, CliError> {
        let json = to_json(result)?;
        Ok(Self { text: escape_json(&format!("{json:#}")).into_owned(), json: json.to_string(), exit: None })
    }

    /// JSON whose keys must keep their order, in both formats.
    pub(crate) fn verbatim(json: &str) -> Self {
        Self { text: escape_json(json).into_owned(), json: json.to_owned(), exit: None }
    }

    /// A single value: itself in text, `{"data": …}` in JSON.
    pub(crate) fn value(value: impl Serialize + fmt::Display) -> Self {
        Self { text: value.to_string(), json: json!({"data": value}).to_string(), exit: None }
    }

    /// A list with a text of its own.
    pub(crate) fn list<T: Serialize>(items: &[T], text: String) -> Result<Self, CliError> {
        Ok(Self { text, json: to_json(&items)?.to_string(), exit: None })
    }

    /// A result with very many entries. Its keys are not sorted, which would take a kilobyte for each entry.
    pub(crate) fn large<T: Serialize>(result: &T, text: String) -> Result<Self, CliError> {
        let json = serde_json::to_string(result).map_err(|reason| CliError::value("the result", "", reason))?;
        Ok(Self { text, json, exit: None })
    }

    /// The same with another text.
    pub(crate) fn with_text(self, text: String) -> Self {
        Self { text, ..self }
    }

    /// The same, after which the program exits with 1.
    pub(crate) fn failing(self) -> Self {
        Self { exit: Some(Exit::Other), ..self }
    }

    /// The result of a check: a failure with the same text, unless it holds.
    pub(crate) fn if_it_holds(self, holds: bool) -> Result<Self, CliError> {
        if holds {
            return Ok(self);
        }
        Err(CliError::Difference { text: self.text, json: escape_json(&self.json).into_owned() })
    }

    pub(crate) fn print(self, format: Format) -> String {
        match format {
            Format::Text => escape_lines(&self.text).into_owned(),
            Format::Json => escape_json(&self.json).into_owned(),
        }
    }
}

fn to_json<T: Serialize>(result: &T) -> Result<Value, CliError> {
    serde_json::to_value(result).map_err(|reason| CliError::value("the result", "", reason))
}

/// A line on standard error: results alone belong on standard output. Secrets in it are concealed.
pub(crate) fn say(line: &str) {
    say_whole(&conceal(line));
}

/// As [`say`], for what the user must see as it is: a new mnemonic, or what is about to be signed.
pub(crate) fn say_whole(line: &str) {
    let _closed = writeln!(std::io::stderr().lock(), "{}", escape(line));
}

/// As [`say_whole`], but not to scripts that asked for JSON.
pub(crate) fn progress(line: &str) {
    if shows_progress() {
        say_whole(line);
    }
}

/// Whether somebody would see a question and could answer it.
pub(crate) fn can_ask() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

/// Whether a person typed this command. An interactive shell makes it the leader of the terminal's foreground process group. In a
/// script it stays in the script's group, and under `ssh -t` or `docker run -t` it leads the whole session.
pub(crate) fn is_typed() -> bool {
    let own = Ok(getpid());
    can_ask() && tcgetpgrp(std::io::stdin()) == own && getsid(None) != own
}

/// Asks on the terminal. Anything but yes is [`CliError::NotConfirmed`].
pub(crate) fn confirm(question: &str) -> Result<(), CliError> {
    let mut answer = String::new();
    if can_ask() && write!(std::io::stderr(), "{question} [y/N] ").is_ok() {
        let _no_answer_is_no = std::io::stdin().lock().take(100).read_line(&mut answer);
    }
    if matches!(answer.trim().to_lowercase().as_str(), "y" | "yes") { Ok(()) } else { Err(CliError::NotConfirmed) }
}

/// What follows a transaction never fails its command: whoever hears of a failure pays once more.
pub(crate) fn once_sent<T>(lack: &str, result: Result<T, impl fmt::Display>) -> Option<T> {
    result
        .inspect_err(|error| say(&format!("warning: the command succeeded, do not repeat it; but {lack}: {error}")))
        .ok()
}

/// What a transaction brings about, and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Done {
    /// In words.
    pub outcome: String,
    /// The transaction.
    #[serde(flatten)]
    pub receipt: Receipt,
}

impl Done {
    pub(crate) fn new(outcome: String, sent: &Transaction) -> Self {
        Self { outcome, receipt: Receipt::from(sent) }
    }
}

impl fmt::Display for Done {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n{}", self.outcome, self.receipt)
    }
}

/// The receipt of a transaction that took effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Its hash.
    pub transaction_hash: String,
    /// The block that holds it.
    pub height: u64,
    /// Gas used.
    pub gas_used: u64,
    /// Gas asked and paid for.
    pub gas_wanted: u64,
    /// What was paid for it, unless it was free.
    pub fee: Option<Coin>,
}

impl From<&Transaction> for Receipt {
    fn from(sent: &Transaction) -> Self {
        Self {
            transaction_hash: sent.hash.to_string(),
            height: sent.height,
            gas_used: sent.gas_used,
            gas_wanted: sent.gas_wanted,
            fee: sent.events_of("tx").find_map(|event| event.attribute("fee")?.parse().ok()),
        }
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "transaction {} in block {}", self.transaction_hash, self.height)?;
        self.fee.as_ref().map_or(Ok(()), |fee| write!(f, ", fee {}", for_people(fee)))
    }
}

/// A table with these column heads, fitted into the terminal.
pub(crate) fn table<Row: IntoIterator<Item = String>>(heads: &[&str], rows: impl IntoIterator<Item = Row>) -> String {
    let rows: Vec<Vec<String>> =
        rows.into_iter().map(|row| row.into_iter().map(|cell| escape(&cell).into_owned()).collect()).collect();
    match fit::width() {
        Some(width) => fit::fitted(heads.to_vec(), rows, width),
        None => draw(heads, &rows).to_string(),
    }
}

fn draw(heads: &[&str], rows: &[Vec<String>]) -> Table {
    let mut table = Table::new();
    table.load_preset(presets::UTF8_HORIZONTAL_ONLY).set_content_arrangement(ContentArrangement::Disabled);
    table.set_header(heads);
    for row in rows {
        table.add_row(row);
    }
    table
}

/// An amount in display units: `1500000unym` is `1.5 nym`. Coins that the network does not describe stay in base units.
pub(crate) fn for_people(coin: &Coin) -> String {
    let chain = DENOMS.get().cloned().unwrap_or_else(ChainDetails::nyx);
    nyxd_client::display_amount(coin.amount, &coin.denom, &chain)
}

/// As [`for_people`], without the unit.
pub(crate) fn number_for_people(coin: &Coin) -> String {
    for_people(coin).split(' ').next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use cosmwasm_std::coin;

    use super::{number_for_people, table};

    #[test]
    fn amounts_keep_every_base_unit() {
        for (base, display) in
            [(0, "0"), (1, "0.000001"), (1_500_000, "1.5"), (100_000_000, "100"), (12_345_678, "12.345678")]
        {
            assert_eq!(number_for_people(&coin(base, "unym")), display);
        }
    }

    #[test]
    fn cells_cannot_redraw_the_terminal() {
        assert!(table(&["Host"], [["a\u{202e}b\nc".to_owned()]]).contains(r"a\u{202e}b\nc"));
    }
}
