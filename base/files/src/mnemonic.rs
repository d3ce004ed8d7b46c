//! Mnemonics as they are pasted from wallets, notes and saved output.

use bip39::{Language, Mnemonic};
use zeroize::Zeroizing;

use crate::lines;

/// The last word of a label, as in `Recovery phrase:` or `export MNEMONIC=`.
const LABELS: [&str; 5] = ["address", "mnemonic", "phrase", "seed", "words"];
/// A bech32 account address with a prefix of one letter.
const SHORTEST_ADDRESS: usize = 40;

/// Why a text is not a mnemonic. It never contains a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MnemonicError {
    /// No mnemonic has this many words.
    #[error("it has {0} words")]
    WordCount(usize),
    /// The word at this position, from 1, is not in the English BIP-39 list.
    #[error("word {0} is not in the list")]
    UnknownWord(usize),
    /// The words do not belong together.
    #[error("its checksum is wrong, so a word is mistyped or misplaced")]
    Checksum,
    /// Its numbers do not give the order of its words.
    #[error("it has numbers, but not one before each word, counting from 1")]
    Numbering,
}

impl From<MnemonicError> for bip39::Error {
    fn from(error: MnemonicError) -> Self {
        match error {
            MnemonicError::WordCount(count) => Self::BadWordCount(count),
            MnemonicError::UnknownWord(position) => Self::UnknownWord(position.saturating_sub(1)),
            MnemonicError::Checksum | MnemonicError::Numbering => Self::InvalidChecksum,
        }
    }
}

/// Reads an English BIP-39 mnemonic, alone or as the `mnemonic` member of a JSON object.
///
/// Case, punctuation, `#` comments, labels and account addresses are ignored. Numbered words are ordered by their numbers,
/// so they may stand in columns. No word is corrected or skipped, since that could select another account.
///
/// # Errors
/// [`MnemonicError`].
pub fn mnemonic(text: &str) -> Result<Mnemonic, MnemonicError> {
    let content = lines(json_member(text).unwrap_or(text)).map(|(_, line)| without_label(without_comment(line)));
    let is_address = |token: &str| token.len() >= SHORTEST_ADDRESS && token.contains('1');
    let words = in_order(content.flat_map(tokens).filter(|token| !is_address(token)))?;
    // Growing would leave a copy behind.
    let mut sentence = Zeroizing::new(String::with_capacity(text.len() + 1));
    sentence.extend(words.into_iter().flat_map(|word| [word, " "]));
    sentence.make_ascii_lowercase();
    Mnemonic::parse_in(Language::English, sentence.as_str()).map_err(|error| match error {
        bip39::Error::BadWordCount(count) => MnemonicError::WordCount(count),
        bip39::Error::UnknownWord(index) => MnemonicError::UnknownWord(index + 1),
        _ => MnemonicError::Checksum,
    })
}

/// Borrows the value, where a JSON parser would copy it. A document with several mnemonics has no answer.
fn json_member(text: &str) -> Option<&str> {
    const KEY: &str = "\"mnemonic\"";
    let (_, rest) = text.split_once(KEY).filter(|(before, rest)| !before.contains('#') && !rest.contains(KEY))?;
    let value = rest.trim_start().strip_prefix(':')?.trim_start().strip_prefix('"')?;
    value.split_once('"').map(|(value, _)| value)
}

/// `#7` numbers a word and starts no comment.
fn without_comment(line: &str) -> &str {
    let is_comment = |offset: &usize| !line[offset + 1..].starts_with(|next: char| next.is_ascii_digit());
    line.match_indices('#').map(|(offset, _)| offset).find(is_comment).map_or(line, |offset| &line[..offset])
}

fn without_label(line: &str) -> &str {
    let Some((label, rest)) = line.split_once([':', '=']) else { return line };
    let is_known = tokens(label).last().is_some_and(|last| LABELS.iter().any(|known| known.eq_ignore_ascii_case(last)));
    if is_known && tokens(label).count() <= 4 { rest } else { line }
}

fn tokens(text: &str) -> impl Iterator<Item = &str> {
    text.split(|character: char| !character.is_alphanumeric()).filter(|token| !token.is_empty())
}

fn in_order<'a>(tokens: impl Iterator<Item = &'a str>) -> Result<Vec<&'a str>, MnemonicError> {
    let (mut words, mut number) = (Vec::new(), None);
    for token in tokens {
        let (digits, word) = token.split_at(token.bytes().take_while(u8::is_ascii_digit).count());
        if !digits.is_empty() && number.replace(digits.parse().unwrap_or(usize::MAX)).is_some() {
            return Err(MnemonicError::Numbering);
        }
        if !word.is_empty() {
            words.push((number.take(), word));
        }
    }
    words.sort_by_key(|(number, _)| *number);
    let is_unnumbered = words.iter().all(|(number, _)| number.is_none());
    let is_numbered = words.iter().zip(1..).all(|((number, _), position)| *number == Some(position));
    if number.is_some() || !(is_unnumbered || is_numbered) {
        return Err(MnemonicError::Numbering);
    }
    Ok(words.into_iter().map(|(_, word)| word).collect())
}
