//! Reading a file of settings that a person has written, secrets among them.
//!
//! What a program does not know has no effect, so that files of other releases go on working. But whoever misspelt a setting
//! believes that it counts, so each unknown one is named with its line and the setting that is likely meant.

use std::fmt;
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;
use toml::{Table, Value};
use zeroize::Zeroize;

use crate::{FileError, Kind, failed, line_at, shorten};

/// Letters that may be wrong, missing or too many.
const SLIPS: usize = 2;
/// Unknown keys whose line is looked up. Each takes a pass over the file.
const MOST_LOCATED: usize = 100;
/// Characters of a key, or of a parser's message that may quote a value.
const LONGEST_SHOWN: usize = 300;

/// Why a file of settings cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// It cannot be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// It cannot be understood.
    #[error("{}: {reason}", path.display())]
    Syntax {
        /// The file.
        path: PathBuf,
        /// What is wrong and where. The line itself is not repeated, for it may hold a secret.
        reason: String,
    },
}

/// What a file says.
#[derive(Debug)]
pub struct Settings<T> {
    /// The settings, with defaults for those that it leaves out.
    pub values: T,
    /// The keys that stand in it. Texts are wiped.
    pub written: Table,
    /// What it says and nobody reads.
    pub unknown: Vec<Unknown>,
}

/// A setting that there is not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unknown {
    /// Where it stands, if it is written in the usual way.
    pub line: Option<usize>,
    /// Its name, with those of its sections.
    pub name: String,
    /// The setting that is likely meant: one with a similar name, or with the same name in another section.
    pub meant: Option<String>,
}

impl fmt::Display for Unknown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}: ")?;
        }
        let name = shorten(&self.name, LONGEST_SHOWN);
        match &self.meant {
            Some(meant) if split(meant).1 == split(&self.name).1 => {
                let place = match split(meant).0 {
                    "" => "above the first section".to_owned(),
                    section => format!("under [{section}]"),
                };
                write!(f, "there is no key {name}: it belongs {place}, so set it there and remove this line")
            }
            Some(meant) => write!(f, "there is no key {name}: write {meant}, or remove it"),
            None => write!(f, "{name} has no effect: this release has no such key"),
        }
    }
}

/// Reads a file. `earlier` holds keys of earlier releases with those that replaced them.
///
/// # Errors
/// [`SettingsError`]. Unknown keys are none.
pub fn load<T>(path: &Path, earlier: &[(&str, &str)]) -> Result<Settings<T>, SettingsError>
where
    T: Default + Serialize + DeserializeOwned,
{
    let text = Kind::Settings.read_text(path).map_err(failed("read", path))?;
    let values = parse(&text, path)?;
    let mut written: Table = parse(&text, path)?;
    let known = Table::try_from(T::default()).unwrap_or_default();
    let mut unknown = Vec::new();
    look(&written, &known, earlier, "", &mut unknown);
    // A line that is added to either end of a file lands in these sections.
    let ends = ["", text.lines().rev().find_map(header).unwrap_or_default()];
    for setting in unknown.iter_mut().filter(|setting| setting.meant.is_none()) {
        if ends.contains(&split(&setting.name).0) {
            setting.meant = right_place(&setting.name, &written, &known, earlier);
        }
    }
    written.iter_mut().for_each(|(_, value)| wipe(value));
    for setting in unknown.iter_mut().take(MOST_LOCATED) {
        setting.line = line(&text, &setting.name);
    }
    unknown.sort_by_key(|setting| setting.line);
    Ok(Settings { values, written, unknown })
}

/// Reads some settings from another program's file, and ignores the rest.
///
/// # Errors
/// [`SettingsError`].
pub fn read<T: DeserializeOwned>(path: &Path) -> Result<T, SettingsError> {
    parse(&Kind::Settings.read_text(path).map_err(failed("read", path))?, path)
}

/// Whether `written` is so close to the name `known` that this is likely meant.
pub fn is_misspelling(written: &str, known: &str) -> bool {
    let slips = strsim::levenshtein(&written.to_lowercase(), known);
    slips <= SLIPS && 2 * slips < written.len()
}

/// Wipes the texts of settings that are needed no more.
pub fn wipe(value: &mut Value) {
    match value {
        Value::String(text) => text.zeroize(),
        Value::Table(table) => table.iter_mut().for_each(|(_, value)| wipe(value)),
        _ => {}
    }
}

fn parse<T: DeserializeOwned>(text: &str, path: &Path) -> Result<T, SettingsError> {
    toml::from_str(text).map_err(|error| {
        // The parser's full message quotes the line, which may hold a secret.
        let mut reason = shorten(error.message(), LONGEST_SHOWN).replace('\n', ": ");
        if let Some(span) = error.span() {
            // Word processors and web pages substitute characters that look right.
            let found = text.get(span.start..).and_then(|rest| rest.chars().next());
            if let Some(character) = found.filter(|character| !character.is_ascii()) {
                reason += &format!("; replace U+{:04X} with a plain quote, space or letter", u32::from(character));
            }
            let around = text.as_bytes().get(span.start.saturating_sub(1)..);
            if matches!(around, Some([b'0'..=b'9', b',', b'0'..=b'9', ..])) {
                reason += "; write the number without thousands separators, and with a point before any decimals";
            }
            reason += &format!(" (line {})", line_at(text.trim_ascii_end(), span.start));
        }
        SettingsError::Syntax { path: path.to_owned(), reason }
    })
}

fn look(written: &Table, known: &Table, earlier: &[(&str, &str)], path: &str, unknown: &mut Vec<Unknown>) {
    for (key, value) in written {
        let name = earlier.iter().find(|(earlier, _)| earlier == key).map_or(key.as_str(), |(_, name)| name);
        match (known.get(name), value) {
            (Some(Value::Table(known)), Value::Table(written)) => {
                look(written, known, earlier, &format!("{path}{key}."), unknown);
            }
            (Some(_), _) => {}
            (None, _) => {
                // Who has written the right one as well has meant something else with this.
                let candidates = known.keys().filter(|candidate| !written.contains_key(*candidate));
                let closest = candidates.min_by_key(|candidate| strsim::levenshtein(&key.to_lowercase(), candidate));
                let meant = closest.filter(|meant| is_misspelling(key, meant)).map(|meant| format!("{path}{meant}"));
                unknown.push(Unknown { line: None, name: format!("{path}{key}"), meant });
            }
        }
    }
}

/// The only setting that has this key in another section, unless the file gives it the same value there.
fn right_place(name: &str, written: &Table, known: &Table, earlier: &[(&str, &str)]) -> Option<String> {
    let value = lookup(written, name).filter(|value| !value.is_table())?;
    let [place] = <[String; 1]>::try_from(places(known, split(name).1)).ok()?;
    // The file may still have a section under its earlier name.
    let former =
        earlier.iter().find(|(former, now)| written.contains_key(*former) && place.split('.').next() == Some(*now));
    let place = former.map_or_else(|| place.clone(), |(former, now)| place.replacen(*now, former, 1));
    (lookup(written, &place) != Some(value)).then_some(place)
}

/// The full names of the settings that have this key.
fn places(known: &Table, key: &str) -> Vec<String> {
    let mut found = Vec::new();
    for (name, value) in known {
        match value {
            Value::Table(section) => found.extend(places(section, key).iter().map(|rest| format!("{name}.{rest}"))),
            _ if name == key => found.push(name.clone()),
            _ => {}
        }
    }
    found
}

fn lookup<'t>(table: &'t Table, name: &str) -> Option<&'t Value> {
    let mut parts = name.split('.');
    let first = table.get(parts.next()?)?;
    parts.try_fold(first, |value, part| value.get(part))
}

/// The section and the key of a full name.
fn split(name: &str) -> (&str, &str) {
    name.rsplit_once('.').unwrap_or(("", name))
}

/// The section that a line opens.
fn header(line: &str) -> Option<&str> {
    line.trim().strip_prefix('[')?.split(']').next().map(str::trim)
}

/// Where a key stands, or the section of this name.
fn line(text: &str, name: &str) -> Option<usize> {
    let mut section = "";
    let number = text.lines().position(|line| {
        if let Some(opened) = header(line) {
            section = opened;
            return section == name;
        }
        let key = line.split('=').next().unwrap_or_default().trim();
        name.strip_suffix(key).is_some_and(|rest| !key.is_empty() && rest.trim_end_matches('.') == section)
    });
    number.map(|number| number + 1)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use serde::Deserialize;

    use super::*;
    use crate::Secret;

    #[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
    #[serde(default)]
    struct Service {
        id: String,
        http: Http,
        debug: Debugging,
        metrics: Metrics,
    }

    #[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
    #[serde(default)]
    struct Debugging {
        budget: u64,
    }

    #[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
    #[serde(default)]
    struct Metrics {
        bind_address: String,
    }

    #[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
    #[serde(default)]
    struct Http {
        bind_address: String,
        #[serde(with = "crate::empty_is_none")]
        access_token: Option<Secret>,
    }

    fn read(text: &str) -> Result<Settings<Service>, SettingsError> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.toml");
        std::fs::write(&path, text).unwrap();
        load(&path, &[("web", "http")])
    }

    #[test]
    fn unknown_keys_are_named_with_their_line_and_what_is_meant() {
        let words = |text: &str| read(text).unwrap().unknown.iter().map(Unknown::to_string).collect::<Vec<_>>();
        assert_eq!(
            words("# a node\n[http]\nbind_adress = \"::1\"\ntls = true\n\n[htpp]\nx = 1\n"),
            [
                "line 3: there is no key http.bind_adress: write http.bind_address, or remove it",
                "line 4: http.tls has no effect: this release has no such key",
                "line 6: htpp has no effect: this release has no such key",
            ]
        );
        assert!(words("[web]\nbind_address = \"::1\"\naccess_token = \"\"\n").is_empty());
        assert_eq!(words("[htp]\n"), ["line 1: there is no key htp: write http, or remove it"]);
    }

    #[test]
    fn a_key_that_is_added_to_the_wrong_section_is_sent_to_its_own() {
        let meant = |text: &str| read(text).unwrap().unknown.remove(0).meant;
        for (text, place) in [
            ("[debug]\naccess_token = 'a'", Some("http.access_token")),
            ("[http]\naccess_token = ''\n[debug]\naccess_token = 'a'", Some("http.access_token")),
            ("[web]\n[debug]\naccess_token = 'a'", Some("web.access_token")),
            ("budget = 1\n[http]", Some("debug.budget")),
            // It has its effect already, has two places, or stands where another release may have put it.
            ("[http]\naccess_token = 'a'\n[debug]\naccess_token = 'a'", None),
            ("[debug]\nbind_address = '::1'", None),
            ("[debug]\naccess_token = 'a'\n[http]", None),
        ] {
            assert_eq!(meant(text).as_deref(), place, "{text}");
        }
        let words = |text: &str| read(text).unwrap().unknown[0].to_string();
        assert_eq!(
            words("[http]\nbudget = 1"),
            "line 2: there is no key http.budget: it belongs under [debug], so set it there and remove this line"
        );
        assert!(words("[http]\nid = 'a'").contains("it belongs above the first section"));
    }

    #[test]
    fn a_number_with_commas_gets_advice() {
        let error = read("[debug]\nbudget = 250,000,000\n").unwrap_err().to_string();
        assert!(error.contains("without thousands separators") && error.contains("line 2"), "{error}");
    }

    #[test]
    fn secrets_show_neither_in_errors_nor_in_what_is_kept() {
        let error = read("[http]\naccess_token = \"zebra\" x\n").unwrap_err().to_string();
        assert!(error.contains("line 2") && !error.contains("zebra"), "{error}");
        let read = read("[http]\naccess_token = \"zebra\"\n").unwrap();
        assert_eq!(read.values.http.access_token.as_ref().unwrap().expose(), "zebra");
        assert!(!format!("{read:?}").contains("zebra"));
    }
}
