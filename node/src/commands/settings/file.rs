//! Reading and changing `config.toml`.
//!
//! Upstream's program refuses a file with keys that it does not know. So what its file lacks is saved in a second one beside
//! it, which counts where the first is silent.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use nym_files::settings::{self, SettingsError};
use nym_files::{Kind, folder_of, read_text, write_private};
use nym_node::NodeFiles;
use nym_server::relative_paths::RelativePaths;
use toml::{Table, Value};
use toml_edit::{DocumentMut, Item, TableLike};
use zeroize::Zeroizing;

use super::Settings;
use crate::commands::upstream::{CHAIN_KEYS, Review, leaves, lookup, path_keys};

/// The settings that name a file or a folder, apart from those that only upstream's configuration has.
const PATH_KEYS: [&str; 3] =
    ["service_providers.exit_policy_file", "http.landing_page_assets_path", "bridge.client_params_file"];

impl Settings {
    /// Reads the configuration of the node with this data folder. A misspelt key is an error.
    pub(in crate::commands) fn load(file: &Path, data: &Path) -> anyhow::Result<Self> {
        let (mut files, extra) = (NodeFiles::new(data), extra_file(file));
        let (mut written, mut review) = read(file, &mut files)?;
        if review.is_upstream {
            let moved = |key: &str| Some((key.to_owned(), written.get("nyx")?.get(key)?.clone()));
            let mixnet = CHAIN_KEYS.into_iter().filter_map(moved).collect();
            add_missing(&mut written, Table::from_iter([("mixnet".to_owned(), Value::Table(mixnet))]));
        }
        if extra.exists() {
            let (further, Review { warnings, .. }) = read(&extra, &mut NodeFiles::new(data))?;
            review.warnings.extend(warnings.iter().map(|warning| format!("in {}, {warning}", extra.display())));
            add_missing(&mut written, further);
        }
        let mut settings = Self { files, review, ..written.try_into()? };
        let Self { service_providers, http, bridge, review, .. } = &mut settings;
        for path in [
            &mut service_providers.exit_policy_file,
            &mut http.landing_page_assets_path,
            &mut bridge.client_params_file,
        ]
        .into_iter()
        .chain(&mut review.bridge_file)
        {
            follow_move(path, folder_of(data));
        }
        Ok(settings)
    }

    /// Records where the relative paths of a node's files lead.
    pub(in crate::commands) fn record_paths(file: &Path, data: &Path) {
        for file in [file, &extra_file(file)] {
            if let Ok(mut written) = settings::read(file) {
                resolve_paths(&mut written, data).record();
            }
        }
    }

    /// Writes a new file. Only its owner may read it, since it may hold the access token.
    pub(in crate::commands) fn store(&self, file: &Path) -> anyhow::Result<()> {
        Ok(write_private(file, Zeroizing::new(toml::to_string(self)?).as_bytes())?)
    }

    /// The names of the settings that are not at their defaults.
    pub(in crate::commands) fn chosen(&self) -> anyhow::Result<Vec<String>> {
        let (defaults, mut names) = (Table::try_from(Self::default())?, Vec::new());
        for (section, value) in &Table::try_from(self)? {
            leaves(section, value, &mut |key, value| {
                if lookup(&defaults, key) != Some(value) {
                    names.push(key.to_owned());
                }
            });
        }
        Ok(names)
    }

    /// Changes the values that differ from those that were `stored`, and nothing else.
    pub(in crate::commands) fn store_changes(&self, stored: &Self, file: &Path) -> anyhow::Result<()> {
        let (before, written) = (Table::try_from(stored)?, settings::read::<Table>(file)?);
        let (mut here, mut beside) = (Vec::new(), Vec::new());
        for (section, value) in &Table::try_from(self)? {
            leaves(section, value, &mut |key, value| {
                if lookup(&before, key) != Some(value) {
                    let fits = |key: &str| !self.review.is_upstream || lookup(&written, key).is_some();
                    let moved = key.strip_prefix("mixnet.").filter(|key| CHAIN_KEYS.contains(key));
                    let moved = moved.map(|key| format!("nyx.{key}")).filter(|moved| !fits(key) && fits(moved));
                    let key = moved.as_deref().unwrap_or(key);
                    if fits(key) { &mut here } else { &mut beside }.push((key.to_owned(), value.clone()));
                }
            });
        }
        edit(&extra_file(file), &beside)?;
        edit(file, &here)
    }
}

pub(in crate::commands) fn extra_file(file: &Path) -> PathBuf {
    file.with_extension("extra.toml")
}

/// Corrects the path of a file that was below `config` or `data`, and was moved or copied with the node's folder.
fn follow_move(path: &mut PathBuf, folder: &Path) {
    let own = path.ancestors().skip(1).find_map(|former| {
        let inner = path.strip_prefix(former).ok()?;
        let is_part = inner.starts_with("config") || inner.starts_with("data");
        // The folder of a node is often closed to other users.
        let is_node = || former.join("config/config.toml").try_exists().unwrap_or(true);
        Some(folder.join(inner)).filter(|own| is_part && own.exists() && (!path.exists() || is_node()))
    });
    if let Some(own) = own {
        *path = own;
    }
}

fn read(file: &Path, files: &mut NodeFiles) -> anyhow::Result<(Table, Review)> {
    let unknown = settings::load::<Settings>(file, &[])?.unknown;
    let misspelt: Vec<_> = unknown.iter().filter(|key| key.meant.is_some()).map(ToString::to_string).collect();
    if !misspelt.is_empty() {
        bail!(SettingsError::Syntax { path: file.to_owned(), reason: misspelt.join("; ") });
    }
    let mut written = settings::read(file)?;
    resolve_paths(&mut written, files.folder()).warn(file);
    let review = Review::of(&written, &unknown, files);
    Ok((written, review))
}

/// Makes the paths in a file's content absolute.
fn resolve_paths(written: &mut Table, data: &Path) -> RelativePaths {
    let path_of = |key| Some((key, PathBuf::from(lookup(written, key)?.as_str()?)));
    let mut paths: Vec<_> = PATH_KEYS.into_iter().chain(path_keys()).filter_map(path_of).collect();
    let relative = RelativePaths::resolve(data, paths.iter_mut().map(|(_, path)| path));
    for (key, path) in paths {
        let mut parts = key.split('.');
        let section = parts.next().and_then(|section| written.get_mut(section));
        // A path that TOML cannot hold stays as it is written.
        if let (Some(value), Some(path)) = (parts.fold(section, |value, part| value?.get_mut(part)), path.to_str()) {
            *value = path.into();
        }
    }
    relative
}

fn add_missing(table: &mut Table, further: Table) {
    for (key, value) in further {
        match (table.get_mut(&key), value) {
            (Some(Value::Table(table)), Value::Table(further)) => add_missing(table, further),
            (Some(_), _) => {}
            (None, value) => drop(table.insert(key, value)),
        }
    }
}

pub(in crate::commands) fn edit(file: &Path, changes: &[(String, Value)]) -> anyhow::Result<()> {
    if changes.is_empty() {
        return Ok(());
    }
    let text = read_text(file, Kind::Settings)?.unwrap_or_default();
    // The parser's message would quote a line, which may hold a secret.
    let mut document: DocumentMut = text.parse().ok().with_context(|| format!("{} is not TOML", file.display()))?;
    for (key, value) in changes {
        set(document.as_table_mut(), key, value.to_string().parse()?).with_context(|| format!("cannot set {key}"))?;
    }
    // A link must stay one.
    let file = file.canonicalize().unwrap_or_else(|_| file.to_owned());
    let has_crlf = std::fs::read(&file).map(Zeroizing::new).is_ok_and(|bytes| bytes.ends_with(b"\r\n"));
    let (changed, line_end) = (Zeroizing::new(document.to_string()), if has_crlf { "\r\n" } else { "\n" });
    let lines: Vec<_> = changed.lines().chain([""]).collect();
    Ok(write_private(&file, Zeroizing::new(lines.join(line_end)).as_bytes())?)
}

/// Keeps the comments around the value that it replaces.
fn set(table: &mut dyn TableLike, key: &str, mut value: toml_edit::Value) -> Option<()> {
    if let Some((section, rest)) = key.split_once('.') {
        return set(table.entry(section).or_insert_with(toml_edit::table).as_table_like_mut()?, rest, value);
    }
    match table.get_mut(key).and_then(Item::as_value_mut) {
        Some(earlier) => {
            value.decor_mut().clone_from(earlier.decor());
            *earlier = value;
        }
        None => drop(table.insert(key, Item::Value(value))),
    }
    Some(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn the_chain_endpoints_are_read_and_changed_in_upstreams_nyx_section() {
        let root = tempfile::tempdir().unwrap();
        let (file, data) = (root.path().join("config.toml"), root.path().join("data"));
        let text = "[storage_paths]\n[nyx]\nnyxd_websocket_url = 'wss://own.example/websocket'\n\
                    nyxd_urls = ['https://own.example/']\nnyxd_fallback_urls = ['https://spare.example/']\n";
        write_private(&file, text.as_bytes()).unwrap();
        let stored = Settings::load(&file, &data).unwrap();
        assert_eq!(stored.mixnet.nyxd_urls[0].as_str(), "https://own.example/");
        assert_eq!(stored.mixnet.nyxd_fallback_urls[0].as_str(), "https://spare.example/");
        assert_eq!(stored.review.warnings, [""; 0]);

        let mut changed = stored.clone();
        changed.mixnet.nyxd_urls = vec!["https://other.example/".parse().unwrap()];
        changed.mixnet.nyxd_fallback_urls.clear();
        changed.store_changes(&stored, &file).unwrap();
        assert_eq!(Settings::load(&file, &data).unwrap().mixnet, changed.mixnet);
        assert!(!extra_file(&file).exists() && !settings::read::<Table>(&file).unwrap().contains_key("mixnet"));
    }

    #[test]
    fn a_copy_uses_its_own_files_while_the_original_exists() {
        let root = tempfile::tempdir().unwrap();
        let at = |path: &str| root.path().join(path);
        write_private(&at("old/config/config.toml"), b"").unwrap();
        for (named, used) in [
            ("old/config/policy", "new/config/policy"),
            ("old/data/site/assets", "new/data/site/assets"),
            ("old/config/not-copied", "old/config/not-copied"),
            ("no-node/config/policy", "no-node/config/policy"),
        ] {
            let mut path = at(named);
            write_private(&path, b"text").unwrap();
            write_private(&at(used), b"text").unwrap();
            follow_move(&mut path, &at("new"));
            assert_eq!(path, at(used));
        }
    }
}
