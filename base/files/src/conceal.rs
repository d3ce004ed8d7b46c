//! Secrets in text that is about to be printed: errors and logs repeat values, and a user may have put a secret anywhere.

use std::borrow::Cow;
use std::ops::Range;

use bip39::Language;

const MNEMONIC_NOTICE: &str = "[a mnemonic, not shown]";
/// Words of the shortest mnemonic.
const MNEMONIC_WORDS: usize = 12;
/// So many of those are in the list, if two are mistyped. Prose has fewer: the list lacks words like "the", "is" and "of".
const MIN_LISTED_WORDS: usize = 10;
/// Letters of a word in a URL's path.
const MAX_PATH_WORD: usize = 15;

/// The text without mnemonics, and without its URLs' passwords, queries and parts of paths that are no plain words.
/// Concealing twice changes nothing.
pub fn conceal(text: &str) -> Cow<'_, str> {
    let text = without_mnemonics(text);
    if !text.contains(":/") {
        return text;
    }
    let mut parts = text.split(":/").peekable();
    let mut concealed = parts.next().unwrap_or_default().to_owned();
    while let Some(part) = parts.next() {
        let is_socket = concealed.ends_with("ws") || concealed.ends_with("wss");
        let is_web = concealed.ends_with("http") || concealed.ends_with("https");
        // A URL that was taken for a file's path has lost one of its slashes.
        let (slash, part) = part.strip_prefix('/').map_or(("", part), |rest| ("/", rest));
        concealed.extend([":/", slash]);
        if slash.is_empty() && !is_socket && !is_web {
            concealed += part;
            continue;
        }
        let mut url = part.split(|sign: char| sign.is_whitespace() || "\"\\".contains(sign)).next().unwrap_or(part);
        if url.len() == part.len() && parts.peek().is_some() {
            // It ends with the scheme of the next URL.
            url = url.trim_end_matches(|sign: char| sign.is_ascii_alphanumeric());
        }
        let url = url.trim_end_matches(['.', ',', ':', ';', ')', '\'', '`', '>']);
        // A gateway's address has its identity in the place of a user, and advice has placeholders.
        let is_public = |(user, host): (&str, &str)| {
            host.starts_with("HOST") || (is_socket && !user.contains(':') && !host.contains(['/', '?']))
        };
        concealed += &if url.split_once('@').is_some_and(is_public) { url.into() } else { cut(url, is_plain) };
        concealed += &part[url.len()..];
    }
    concealed.into()
}

/// As [`conceal`], for a value that may be meant as a URL, even a malformed one. Only its scheme, host and port remain.
pub fn conceal_url(value: &str) -> String {
    let value = without_mnemonics(value);
    let (scheme, rest) = value.split_at(value.find("://").map_or(0, |start| start + "://".len()));
    let authority = rest.split(['/', '?']).next().unwrap_or(rest);
    let has_host = !authority.starts_with('.') && authority.contains(['.', ':', '@']);
    // The number may be the length of an address range's prefix.
    let is_kept = |part: &str| part.is_empty() || part.parse::<u8>().is_ok();
    if scheme.is_empty() && !has_host { value.to_string() } else { scheme.to_owned() + &cut(rest, is_kept) }
}

pub(crate) fn without_mnemonics(text: &str) -> Cow<'_, str> {
    let words = words(text);
    let mut spans = Vec::<Range<usize>>::new();
    // An error's cause follows the value after a colon, and a command's options are often words of the list.
    let is_break = |end: usize, next: usize| text[end..].starts_with(": ") || text[..next].ends_with(" --");
    for clause in words.chunk_by(|(word, _), (next, _)| !is_break(word.end, next.start)) {
        for window in clause.windows(MNEMONIC_WORDS.min(clause.len())) {
            let mut listed = window.iter().filter(|(_, is_listed)| *is_listed).map(|(word, _)| word);
            if listed.clone().count() >= MIN_LISTED_WORDS
                && let (Some(first), Some(last)) = (listed.next(), listed.next_back())
            {
                match spans.last_mut() {
                    Some(span) if first.start < span.end => span.end = last.end,
                    _ => spans.push(first.start..last.end),
                }
            }
        }
    }
    if spans.is_empty() {
        return text.into();
    }
    let mut concealed = String::new();
    let mut copied = 0;
    for span in spans {
        concealed.extend([&text[copied..span.start], MNEMONIC_NOTICE]);
        copied = span.end;
    }
    (concealed + &text[copied..]).into()
}

/// Each run of letters, and whether it is in the BIP-39 list. An escape like `\n` separates words.
fn words(text: &str) -> Vec<(Range<usize>, bool)> {
    let list = Language::English.word_list();
    let mut words = Vec::new();
    let mut end = 0;
    for run in text.as_bytes().chunk_by(|one, next| one.is_ascii_alphabetic() == next.is_ascii_alphabetic()) {
        let is_escape = text.as_bytes()[..end].ends_with(b"\\") && b"nrt".contains(&run[0]);
        let word = end + usize::from(is_escape)..end + run.len();
        end = word.end;
        if run[0].is_ascii_alphabetic() && !word.is_empty() {
            let letters = text[word.clone()].bytes().map(|letter| letter.to_ascii_lowercase());
            words.push((word, list.binary_search_by(|listed| listed.bytes().cmp(letters.clone())).is_ok()));
        }
    }
    words
}

/// What follows a URL's scheme, without its user, and up to the query or the first part of the path that is not kept.
fn cut(url: &str, is_kept: fn(&str) -> bool) -> String {
    // A password may have any character that its owner has forgotten to encode.
    let has_user = url.split('/').next().is_some_and(|authority| authority.contains([':', '@']));
    let (user, rest) = url.rsplit_once('@').filter(|_| has_user).map_or(("", url), |(_, rest)| ("…@", rest));
    let (address, query) = rest.split_once(['?', '&']).map_or((rest, ""), |(address, _)| (address, "?…"));
    let mut parts = address.split('/');
    let mut kept = user.to_owned() + parts.next().unwrap_or_default();
    for part in parts {
        if !is_kept(part) {
            return kept + "/…";
        }
        kept.extend(["/", part]);
    }
    kept + query
}

/// Like `api`, `v1` or `exit-policy.txt`. A key is long, or mixes letters and digits.
fn is_plain(part: &str) -> bool {
    let is_word = |piece: &str| piece.len() <= MAX_PATH_WORD && piece.bytes().all(|byte| byte.is_ascii_lowercase());
    let is_number = |piece: &str| piece.trim_start_matches('v').parse::<u16>().is_ok();
    part == "…" || part.split(['-', '_', '.']).all(|piece| is_word(piece) || is_number(piece))
}
