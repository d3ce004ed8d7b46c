//! Relative paths in a server's settings.
//!
//! They start at the server's folder. Earlier releases took them from the working directory, so that is where they start if it
//! has their files. A start records where each one leads, and after that the working directory does not matter.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use nym_files::{folder_of, write_public};

/// The record, in the server's data folder.
pub const FILE: &str = "relative_paths.json";

/// Where the relative paths of one settings file lead.
#[derive(Debug)]
pub struct RelativePaths {
    data: PathBuf,
    /// By the path as it is written.
    targets: BTreeMap<PathBuf, PathBuf>,
}

impl RelativePaths {
    /// Makes the `paths` of one settings file absolute, and leaves empty ones as they are. It writes nothing.
    pub fn resolve<'p>(data: &Path, paths: impl IntoIterator<Item = &'p mut PathBuf>) -> Self {
        let working = std::env::current_dir().unwrap_or_default();
        let data = working.join(data);
        let is_relative = |path: &&mut PathBuf| path.is_relative() && !path.as_os_str().is_empty();
        let relative: Vec<_> = paths.into_iter().filter(is_relative).collect();
        let recorded = read_record(&data);
        // The files of one server stay together, although some of them do not exist yet.
        let was_used_here =
            relative.iter().any(|path| !recorded.contains_key(&**path) && has_files(&working.join(path)));
        let mut targets = BTreeMap::new();
        for path in relative {
            let target = match recorded.get(path) {
                Some(target) => folder_of(&data).join(target),
                None if was_used_here => working.join(&path),
                None => without_working_directory(path, &data),
            };
            targets.insert(std::mem::replace(path, target.clone()), target);
        }
        Self { data, targets }
    }

    /// Tells the operator what to write into the `settings` file instead.
    pub fn warn(&self, settings: &Path) {
        for (written, target) in &self.targets {
            tracing::warn!(
                "{}: {written:?} is a relative path, and is taken as {target:?}: write that instead",
                settings.display()
            );
        }
    }

    /// Adds them to the record. The server runs without the record, so a failure is only logged.
    pub fn record(&self) {
        let recorded = read_record(&self.data);
        let mut all = recorded.clone();
        // What is inside the server's folder moves with it.
        let portable = |target: &PathBuf| target.strip_prefix(folder_of(&self.data)).unwrap_or(target).to_owned();
        all.extend(self.targets.iter().map(|(written, target)| (written.clone(), portable(target))));
        if all == recorded {
            return;
        }
        let text = serde_json::to_vec_pretty(&all).map_err(|error| error.to_string());
        if let Err(error) =
            text.and_then(|text| write_public(&self.data.join(FILE), &text).map_err(|error| error.to_string()))
        {
            tracing::warn!(%error, "cannot record where the relative paths lead: write absolute ones into the settings");
        }
    }
}

fn without_working_directory(path: &Path, data: &Path) -> PathBuf {
    if let (Ok(rest), Some(home)) = (path.strip_prefix("~"), std::env::home_dir()) {
        return home.join(rest);
    }
    // `init --folder signer` of an earlier release wrote `signer/data/db.sqlite`.
    let is_plain = path.components().all(|part| part != Component::ParentDir);
    let mut candidates = data.ancestors().skip(1).map(|base| base.join(path));
    candidates.find(|target| is_plain && target.starts_with(data)).unwrap_or_else(|| folder_of(data).join(path))
}

/// Whether the path exists, or what a server keeps in its place: a folder without the extension, or an archived file.
fn has_files(path: &Path) -> bool {
    let archived = format!("-{}.archived", path.file_name().unwrap_or_default().to_string_lossy());
    let mut beside = folder_of(path).read_dir().into_iter().flatten().flatten();
    path.exists()
        || path.with_extension("").is_dir()
        || beside.any(|entry| entry.file_name().to_string_lossy().ends_with(&archived))
}

fn read_record(data: &Path) -> BTreeMap<PathBuf, PathBuf> {
    std::fs::read(data.join(FILE)).ok().and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default()
}
