//! Finds out which column holds what: from the header if there is one, otherwise by position.

use nym_files::quote;

use super::lines::{Line, Lines};
use super::{DecimalMark, Fault, Layout, decimal};

const AMOUNT: [&str; 10] =
    ["amount", "amounts", "value", "sum", "stake", "delegation", "payout", "payment", "quantity", "tokens"];
const UNIT: [&str; 7] = ["denom", "denomination", "unit", "currency", "token", "coin", "asset"];
/// Words in the amount's header that give the numbers another scale or currency.
const SCALES: [&str; 20] = [
    "micro",
    "milli",
    "base",
    "raw",
    "u",
    "k",
    "m",
    "thousand",
    "thousands",
    "million",
    "millions",
    "percent",
    "pct",
    "cents",
    "usd",
    "eur",
    "gbp",
    "chf",
    "btc",
    "eth",
];
/// Words in the header of a column that says what to do with its row.
const INSTRUCTIONS: [&str; 5] = ["action", "operation", "skip", "exclude", "decimals"];
/// The same in a table of payments. Exchanges credit a deposit by its memo or tag.
const PAYMENT_TERMS: [&str; 10] =
    ["memo", "memos", "tag", "message", "paid", "vesting", "unlock", "lockup", "cliff", "multiplier"];
/// In a table of payments, such a column tells rows apart, unless it is the same in all of them.
const PAYMENT_SELECTORS: [&str; 7] = ["status", "state", "approved", "enabled", "active", "sender", "from"];
/// What such a column says of a row that is not to be paid.
const NOT_DUE: [&str; 9] = ["paid", "sent", "done", "completed", "cancelled", "canceled", "rejected", "no", "false"];
/// Rows that are searched for a header below a title.
const TITLE_ROWS: usize = 10;

pub(super) struct Columns<'a> {
    layout: &'a Layout<'a>,
    pub(super) has_header: bool,
    pub(super) key: usize,
    pub(super) amount: usize,
    pub(super) unit: Option<usize>,
    /// The unit that the amount's header names.
    pub(super) header_unit: Option<String>,
    /// Index after the last column whose purpose is known.
    width: usize,
    instructions: Vec<Instruction>,
}

/// A column that would change the outcome, and that no command follows.
struct Instruction {
    index: usize,
    header: String,
    is_selector: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Key,
    Amount,
    Unit,
}

impl<'l> Columns<'l> {
    pub(super) fn find(lines: &Lines<'_>, layout: &'l Layout<'l>) -> Result<Self, Fault> {
        let mut rows = lines.rows();
        let first = rows.next().ok_or((1, "the file has no rows".to_owned()))??;
        let names_both = |line: &Line| {
            let names = |role| line.cells().any(|cell| layout.role(cell) == Some(role));
            is_header(line) && names(Role::Key) && names(Role::Amount)
        };
        if !names_both(&first)
            && let Some(header) = rows.take(TITLE_ROWS).flatten().find(names_both)
        {
            let advice = "delete the lines above it or start them with \"# \"";
            return Err((first.number, format!("the header is in line {}: {advice}", header.number)));
        }
        if first.cells().count() == 1 {
            let advice = "separated by commas, semicolons or tabs";
            return Err((first.number, format!("it has one column: write {} and amount, {advice}", layout.key)));
        }
        if is_header(&first) {
            return Self::named(&first, layout).map_err(|reason| (first.number, reason));
        }
        let unit = layout.default_unit.is_none().then_some(2);
        Ok(Self {
            layout,
            has_header: false,
            key: 0,
            amount: 1,
            unit,
            header_unit: None,
            width: layout.width(),
            instructions: Vec::new(),
        })
    }

    /// Refuses a row of which a cell would be ignored, although it changes the outcome.
    pub(super) fn check_instructions(&self, line: &Line, first: &Line) -> Result<(), String> {
        let is_ignored = |column: &&Instruction| {
            let cell = line.cell(column.index);
            let neutral = if column.is_selector { first.cell(column.index) } else { "" };
            !cell.eq_ignore_ascii_case(neutral) || NOT_DUE.iter().any(|word| cell.eq_ignore_ascii_case(word))
        };
        let Some(Instruction { header, .. }) = self.instructions.iter().find(is_ignored) else { return Ok(()) };
        Err(format!(
            "the column {} would be ignored, since all rows are sent alike and a transaction has one memo: delete the rows \
             that need it and send them singly, as with `account send --memo`. If it holds only remarks, call it note",
            quote(header)
        ))
    }

    /// Notes may follow a row, but a number without a header may be the rest of an amount that a comma has split.
    pub(super) fn check_surplus(&self, line: &Line, is_key: impl Fn(&str) -> bool) -> Result<(), String> {
        let unit = self.unit.map(|index| line.cell(index));
        let mut cells = unit.into_iter().chain(line.cells().skip(self.width));
        // With a column of notes after the amount, the split shows only in the length of the row.
        let pushed = self.number_after_amount(line, is_key).filter(|_| line.filled().any(|index| index >= self.width));
        match cells.find(|cell| is_number(cell)).or(pushed) {
            Some(cell) => Err(format!(
                "the extra number {} may be part of the amount: put an amount that has a comma in quotes, and give \
                 other columns a header",
                quote(cell)
            )),
            None => Ok(()),
        }
    }

    /// In a comma-separated row, `1,500` before an empty last cell is also a valid row with an amount of 1.
    pub(super) fn check_split(
        &self,
        line: &Line,
        mark: Option<DecimalMark>,
        is_key: impl Fn(&str) -> bool,
    ) -> Result<(), String> {
        // A split would have moved a later key or unit out of its column.
        let is_key_in_place = self.key > self.amount + 1 && !is_key(line.cell(self.key + 1));
        let is_unit_in_place = self.unit.is_some_and(|unit| unit > self.amount && self.layout.is_unit(line.cell(unit)));
        match self.number_after_amount(line, is_key).filter(|_| !is_key_in_place && !is_unit_in_place) {
            Some(next) => decimal::check_split(line.cell(self.amount), next, mark),
            None => Ok(()),
        }
    }

    /// The cell that may be the rest of the amount. If that is the node ID's column, the real ID or the amount's last
    /// group of digits would follow it.
    fn number_after_amount<'a>(&self, line: &'a Line, is_key: impl Fn(&str) -> bool) -> Option<&'a str> {
        let next = self.amount + 1;
        let continues = |cell: &str| {
            is_key(cell) || (line.cell(next).len() > 1 && self.ends_amount(cell, is_key(line.cell(next + 2))))
        };
        Some(line.cell(next)).filter(|cell| is_number(cell) && (next != self.key || continues(line.cell(next + 1))))
    }

    /// Whether a cell has three digits, followed at most by a fraction and a unit. Before a node ID, any text may follow them.
    fn ends_amount(&self, cell: &str, precedes_key: bool) -> bool {
        let word = cell.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '.').trim();
        cell.bytes().take_while(u8::is_ascii_digit).count() == 3
            && (precedes_key || word.is_empty() || self.layout.resembles_unit(word))
    }

    fn named(header: &Line, layout: &'l Layout<'l>) -> Result<Self, String> {
        let column = |role, name: &str| {
            let found: Vec<_> =
                header.filled().filter(|index| layout.role(header.cell(*index)) == Some(role)).collect();
            let is_exact = |index: &usize| {
                words(header.cell(*index)).into_iter().filter(|word| !layout.is_unit(word)).eq(words(name))
            };
            match (&found[..], &found.iter().copied().filter(is_exact).collect::<Vec<_>>()[..]) {
                ([], _) => Ok(None),
                ([index], _) | (_, [index]) => Ok(Some(*index)),
                ([one, other, ..], _) => {
                    let [one, other] = [one, other].map(|index| quote(header.cell(*index)));
                    Err(format!("both {one} and {other} could be the {name}: call only the right column {name}"))
                }
            }
        };
        let named = [column(Role::Key, layout.key)?, column(Role::Amount, "amount")?, column(Role::Unit, "denom")?];
        let unnamed = || header.filled().filter(|index| !named.contains(&Some(*index)));
        let instructions = Vec::from_iter(unnamed().filter_map(|index| layout.instruction(index, header.cell(index))));
        // Without extra columns, headers in another language are taken in the usual order.
        let is_narrow = header.filled().count() <= layout.width();
        let is_free = |index: &usize| is_narrow && layout.instruction(*index, header.cell(*index)).is_none();
        let mut others = unnamed().filter(is_free);
        let mut required = |index: Option<usize>, name: &str| {
            index.or_else(|| others.next()).ok_or_else(|| format!("the header has no column called {name}"))
        };
        let (key, amount) = (required(named[0], layout.key)?, required(named[1], "amount")?);
        let header_unit = layout.unit_of(header.cell(amount))?;
        let is_note = |index: &usize| header.cell(*index).eq_ignore_ascii_case("note");
        let unit = named[2].or_else(|| others.next().filter(|index| header_unit.is_none() && !is_note(index)));
        let width = header.filled().last().map_or(0, |last| last + 1);
        Ok(Self { layout, has_header: true, key, amount, unit, header_unit, width, instructions })
    }
}

impl Layout<'_> {
    /// "nym or unym".
    pub(super) fn units(&self) -> String {
        format!("{} or {}", self.chain.mix_denom.display, self.chain.mix_denom.base)
    }

    pub(super) fn mentions_base_unit(&self, text: &str) -> bool {
        words(text).contains(&self.chain.mix_denom.base)
    }

    /// A unit of the chain, or a word like `µNYM`, `unyms` or `USD`.
    pub(super) fn resembles_unit(&self, word: &str) -> bool {
        let word = word.to_lowercase();
        let stem = word.strip_suffix('s').unwrap_or(&word);
        let prefix = stem.strip_suffix(&self.chain.mix_denom.display.to_lowercase());
        self.is_unit(&word)
            || SCALES.contains(&word.as_str())
            || prefix.is_some_and(|prefix| prefix.chars().count() == 1 || SCALES.contains(&prefix))
    }

    pub(super) fn is_unit(&self, word: &str) -> bool {
        let denoms = [&self.chain.mix_denom, &self.chain.stake_denom];
        denoms.iter().any(|denom| denom.base.eq_ignore_ascii_case(word) || denom.display.eq_ignore_ascii_case(word))
    }

    /// Columns of a table without extra ones.
    fn width(&self) -> usize {
        if self.default_unit.is_some() { 2 } else { 3 }
    }

    /// The last noun decides: "node stake" and "amount per node" are amounts, "payout address" is a key.
    fn role(&self, header: &str) -> Option<Role> {
        let words = words(header.split(['(', '[']).next().unwrap_or_default());
        let qualifier = words.iter().skip(1).position(|word| ["in", "per", "of", "for", "to"].contains(&word.as_str()));
        let noun = words
            .iter()
            .take(qualifier.map_or(words.len(), |index| index + 1))
            .rfind(|word| !self.resembles_unit(word) && !["no", "nr", "number"].contains(&word.as_str()));
        match noun.map(String::as_str) {
            None => words.iter().any(|word| self.is_unit(word)).then_some(Role::Amount),
            Some(noun) if noun == self.key || self.synonyms.contains(&noun) => Some(Role::Key),
            Some(noun) if AMOUNT.contains(&noun) => Some(Role::Amount),
            Some(noun) => UNIT.contains(&noun).then_some(Role::Unit),
        }
    }

    fn instruction(&self, index: usize, header: &str) -> Option<Instruction> {
        let has = |names: &[&str]| words(header).iter().any(|word| names.contains(&word.as_str()));
        let pays = self.key == "address";
        let is_binding = has(&INSTRUCTIONS) || (pays && has(&PAYMENT_TERMS));
        let is_instruction = is_binding || (pays && has(&PAYMENT_SELECTORS));
        is_instruction.then(|| Instruction { index, header: header.to_owned(), is_selector: !is_binding })
    }

    fn unit_of(&self, header: &str) -> Result<Option<String>, String> {
        let mut units: Vec<_> = words(header).into_iter().filter(|word| self.resembles_unit(word)).collect();
        let base = &self.chain.mix_denom.base;
        if units.is_empty() && header.to_lowercase().contains(base) {
            units.push(base.clone());
        }
        let has_scale = ["%", "$", "€", "£", "000", "10^", "1e"].iter().any(|sign| header.contains(sign));
        if has_scale || units.len() > 1 || units.iter().any(|word| !self.is_unit(word)) {
            return Err(format!("the unit in the header {} is unclear: name {}", quote(header), self.units()));
        }
        Ok(units.pop())
    }
}

/// A header has nothing that could be an amount, a node ID or an address.
fn is_header(line: &Line) -> bool {
    let is_address = |cell: &str| cell.len() > 30 && cell.chars().all(|letter| letter.is_ascii_alphanumeric());
    let is_value =
        |cell: &str| cell.split([' ', '$', '€', '£', '-', '+']).find(|part| !part.is_empty()).is_some_and(is_number);
    line.filled().count() > 1 && !line.cells().any(|cell| is_value(cell) || is_address(cell))
}

fn is_number(cell: &str) -> bool {
    cell.trim_start_matches(['.', '\'']).starts_with(char::is_numeric)
}

/// In lower case. `amountUnym` is two words, `uNYM` is one.
pub(crate) fn words(text: &str) -> Vec<String> {
    let (mut spaced, mut small_letters) = (String::new(), 0);
    for letter in text.chars() {
        if letter.is_uppercase() && small_letters > 1 {
            spaced.push(' ');
        }
        small_letters = if letter.is_lowercase() { small_letters + 1 } else { 0 };
        spaced.push(if letter.is_alphanumeric() || letter == char::REPLACEMENT_CHARACTER { letter } else { ' ' });
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}
