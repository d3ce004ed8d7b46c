//! Reports on disk, each the file that its monitor has signed, named `EPOCH-MONITOR-HASH.json`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use nym_epochs::scores::{MonitorId, Monitors, Report, ReportEntry, ReportHash, WINDOW, window};
use nym_files::{FileError, write_public};
use nyxd_client::machine_time;
use parking_lot::{Mutex, RwLock};

/// Epochs for which reports are kept: 30 days of one hour each.
const KEPT: u32 = 720;

#[derive(Debug)]
pub(super) struct Archive {
    folder: PathBuf,
    held: RwLock<Reports>,
    writing: Mutex<()>,
}

/// A month of reports. Every round of the exchange looks at some of them, and must not pass all the others.
#[derive(Debug, Default)]
struct Reports {
    in_order: BTreeSet<ReportEntry>,
    by_hash: BTreeMap<ReportHash, Held>,
}

#[derive(Clone, Debug)]
struct Held {
    entry: ReportEntry,
    /// Since when this process has it, in Unix seconds.
    since: i64,
    /// Those of the last epochs stay in memory once they are read.
    report: Option<Arc<Report>>,
}

impl Archive {
    /// Reads the names of the files. The folder is made with the first report.
    pub(super) fn open(folder: PathBuf) -> Self {
        let files = fs::read_dir(&folder).into_iter().flatten().flatten();
        let mut held = Reports::default();
        files.filter_map(|file| entry_of(file.file_name().to_str()?)).for_each(|entry| held.add(entry, None));
        Self { folder, held: RwLock::new(held), writing: Mutex::default() }
    }

    /// Whether a report is new, and there is room for it.
    pub(super) fn wants(&self, new: &ReportEntry) -> bool {
        let held = self.held.read();
        let [first, last] = [0, u8::MAX].map(|byte| ReportEntry { hash: ReportHash([byte; 32]), ..*new });
        !held.by_hash.contains_key(&new.hash) && held.in_order.range(first..=last).count() < Report::MOST_VERSIONS
    }

    /// Writes a report that it wants.
    pub(super) fn insert(&self, report: Arc<Report>) -> Result<(), FileError> {
        let (_turn, entry) = (self.writing.lock(), report.entry());
        if self.wants(&entry) {
            write_public(&self.path(&entry), &report.to_bytes())?;
            self.held.write().add(entry, Some(report));
        }
        Ok(())
    }

    /// The monitors' reports of an epoch's window, the oldest first.
    pub(super) fn index(&self, epoch: u32, monitors: &Monitors) -> Vec<ReportEntry> {
        let held = self.held.read();
        let last = ReportEntry { epoch, monitor: MonitorId([u8::MAX; 32]), hash: ReportHash([u8::MAX; 32]) };
        let newest_first = held.in_order.range(..=last).rev().filter(|entry| monitors.contains(entry.monitor));
        let window = window(epoch, newest_first.clone().next().map(|entry| entry.epoch));
        let mut entries: Vec<_> = newest_first.take_while(|entry| window.contains(&entry.epoch)).copied().collect();
        entries.reverse();
        entries
    }

    pub(super) fn last_of(&self, monitor: MonitorId) -> Option<ReportEntry> {
        self.held.read().in_order.iter().rfind(|entry| entry.monitor == monitor).copied()
    }

    pub(super) fn had_at(&self, hash: ReportHash, time: i64) -> bool {
        self.held.read().by_hash.get(&hash).is_some_and(|held| held.since <= time)
    }

    pub(super) fn file(&self, hash: ReportHash) -> Option<PathBuf> {
        self.held.read().by_hash.get(&hash).map(|held| self.path(&held.entry))
    }

    /// A report. One whose file is damaged is forgotten, so that it is fetched again.
    pub(super) fn report(&self, hash: ReportHash) -> Option<Arc<Report>> {
        let held = self.held.read().by_hash.get(&hash)?.clone();
        if held.report.is_some() {
            return held.report;
        }
        let file = self.path(&held.entry);
        let report = fs::read(&file).ok().and_then(|bytes| Report::read(&bytes).ok());
        let report = report.filter(|report| report.entry() == held.entry).map(Arc::new);
        if report.is_some() {
            self.held.write().by_hash.entry(hash).and_modify(|held| held.report.clone_from(&report));
        } else {
            tracing::warn!(file = %file.display(), "a report cannot be read, and is fetched again");
            self.held.write().remove(&held.entry);
        }
        report
    }

    /// Removes from memory and from the disk what is too old for each in an epoch.
    pub(super) fn prune(&self, epoch: u32) {
        let mut old = Vec::new();
        for held in self.held.write().by_hash.values_mut() {
            let age = epoch.saturating_sub(held.entry.epoch);
            held.report.take_if(|_| age > WINDOW);
            old.extend((age > KEPT).then_some(held.entry));
        }
        old.iter().for_each(|entry| self.held.write().remove(entry));
        for error in old.iter().filter_map(|entry| fs::remove_file(self.path(entry)).err()) {
            tracing::warn!(folder = %self.folder.display(), %error, "an old report cannot be removed");
        }
    }

    fn path(&self, entry: &ReportEntry) -> PathBuf {
        self.folder.join(entry.file_name())
    }
}

impl Reports {
    fn add(&mut self, entry: ReportEntry, report: Option<Arc<Report>>) {
        // A file can have been copied to a wrong name.
        if let Some(earlier) = self.by_hash.insert(entry.hash, Held { entry, since: machine_time(), report }) {
            self.in_order.remove(&earlier.entry);
        }
        self.in_order.insert(entry);
    }

    fn remove(&mut self, entry: &ReportEntry) {
        self.in_order.remove(entry);
        self.by_hash.remove(&entry.hash);
    }
}

fn entry_of(name: &str) -> Option<ReportEntry> {
    let (epoch, rest) = name.strip_suffix(".json")?.split_once('-')?;
    let (monitor, hash) = rest.split_once('-')?;
    Some(ReportEntry { epoch: epoch.parse().ok()?, monitor: monitor.parse().ok()?, hash: hash.parse().ok()? })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use ed25519_dalek::SigningKey;
    use nym_epochs::scores::{Confidence, Measurement, ReportBody};

    use super::*;

    fn report(epoch: u32, node: u32) -> Arc<Report> {
        let key = SigningKey::from_bytes(&[1; 32]);
        let (monitor, nodes) =
            (MonitorId(key.verifying_key().to_bytes()), vec![Measurement { node, ..Measurement::default() }]);
        let confidence = Confidence::default();
        let body = ReportBody { mixnet: String::new(), epoch, monitor, previous: None, void: false, confidence, nodes };
        Arc::new(Report::sign(body, &key).unwrap())
    }

    #[test]
    fn reports_outlive_a_restart_but_not_damage_or_thirty_days_and_nobody_fills_the_disk() {
        let folder = tempfile::tempdir().unwrap();
        let reports = [report(1, 1), report(1, 2), report(1, 3), report(2, 1)];
        let archive = Archive::open(folder.path().into());
        reports.iter().for_each(|report| archive.insert(report.clone()).unwrap());
        fs::write(archive.file(reports[3].hash()).unwrap(), "{").unwrap();

        let archive = Archive::open(folder.path().into());
        let held = || reports.each_ref().map(|report| archive.report(report.hash()).as_ref() == Some(report));
        assert_eq!(held(), [true, true, false, false]);
        archive.insert(reports[3].clone()).unwrap();
        let monitors = Monitors::of([], "").with(reports[0].monitor);
        let epochs = |epoch| archive.index(epoch, &monitors).iter().map(|entry| entry.epoch).collect::<Vec<_>>();
        assert_eq!([0, 1, 2, 1 + WINDOW, 2 + WINDOW].map(epochs), [&[][..], &[1, 1], &[1, 1, 2], &[2], &[1, 1, 2]]);
        assert_eq!(archive.last_of(reports[0].monitor), Some(reports[3].entry()));
        archive.prune(2 + KEPT);
        assert_eq!((held(), fs::read_dir(folder.path()).unwrap().count()), ([false, false, false, true], 1));
    }
}
