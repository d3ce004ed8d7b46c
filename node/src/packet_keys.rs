//! The keys that packets are made for: one for each key rotation that is in use or near (2.6).
//!
//! A key that cannot be stored serves from memory. It then ends with the process, so none of its packets can be replayed after a
//! restart. It is stored as soon as its journal has every packet that has come for it.

mod files;

use std::iter::once;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{fmt, fs, io};

use nym_files::{FileError, create_private, failed, wipe};
use nym_io::disk::blocking;
use nym_io::supervisor::idle;
use nym_packets::{KeyRotation, SecretKey};
use parking_lot::{Mutex, RwLock};
use rand::{CryptoRng, RngCore};
use tokio::sync::Notify;

use crate::mixing::replay::{Journal, ReplayFilter};
use crate::{NodeError, NodeFiles};

/// The number of a key that serves all rotations, in networks that nobody turns.
pub(crate) const EVERY_ROTATION: u32 = u32::MAX;

/// What the names of the files begin with that hold the packets which have come for a key.
const SEEN: &str = "seen_packets_";
/// Between two times at which packets are written down: what a killed node forgets.
const PAUSE: Duration = Duration::from_millis(100);
/// How many times pass until the disk has to have everything: what is forgotten when the power fails.
const PAUSES_UNTIL_SYNC: u32 = 50;
/// After a failure.
const REST: Duration = Duration::from_secs(60);

/// The packet keys of a node, the current one first.
#[derive(Debug, Default)]
pub struct PacketKeys {
    /// Where their files are, if they are to survive a restart.
    folder: Option<PathBuf>,
    /// Where upstream's program looks for its primary and secondary key, if it has made the folder.
    upstream: Option<[PathBuf; 2]>,
    keys: RwLock<Arc<[Arc<PacketKey>]>>,
    /// Notified after packets have entered a replay filter.
    pub(crate) has_packets: Notify,
}

/// A packet key and the packets that have come for it.
pub struct PacketKey {
    /// The id of the rotation that it is for.
    pub rotation: u32,
    pub(crate) secret: SecretKey,
    pub(crate) seen: Mutex<ReplayFilter>,
    file: Option<PathBuf>,
    /// Whether it is yet to be written to that file.
    is_unstored: AtomicBool,
    /// For the packets that have come, while a node runs and if there is a file for the key.
    journal: Mutex<Option<Journal>>,
}

impl PacketKeys {
    /// The keys of a folder, of which nobody knows yet which one is current.
    pub(crate) fn load(node: &NodeFiles) -> Result<Self, NodeError> {
        let (folder, mut secrets) = (node.folder(), std::collections::BTreeMap::new());
        for path in files::all(node)? {
            secrets.extend(files::read(&path)?);
        }
        // The latest is most likely the current one.
        let key =
            |(rotation, secret)| Arc::new(PacketKey::new(rotation, secret, Some(files::numbered(folder, rotation))));
        let keys = RwLock::new(secrets.into_iter().rev().map(key).collect());
        Ok(Self {
            folder: Some(folder.to_owned()),
            upstream: files::of_upstream(node),
            keys,
            has_packets: Notify::new(),
        })
    }

    pub(crate) fn erase(node: &NodeFiles) -> Result<(), NodeError> {
        Ok(files::all(node)?.iter().try_for_each(|file| wipe(file))?)
    }

    /// Reads which packets have come before, and has them written down from now on: for a node that starts, and nobody else.
    pub(crate) fn remember(&self) -> Result<(), NodeError> {
        let (keys, Some(folder)) = (self.all(), &self.folder) else { return Ok(()) };
        for entry in fs::read_dir(folder).map_err(failed("list", folder))? {
            let path = entry.map_err(failed("list", folder))?.path();
            let journal = path.with_extension("");
            // A crash may have left the journal of a key that is gone.
            if begins_with(&path, SEEN) && keys.iter().all(|key| key.journal_file().as_ref() != Some(&journal)) {
                Journal::remove_files(&journal);
            }
        }
        for key in keys.iter() {
            match key.remember() {
                // A journal that exists has been read by then.
                Err(error) if crate::is_disk_full(&error.source) => tracing::warn!(%error, "the disk is full"),
                opened => opened?,
            }
        }
        Ok(())
    }

    /// All keys, the current one first.
    pub fn all(&self) -> Arc<[Arc<PacketKey>]> {
        self.keys.read().clone()
    }

    /// Makes `current` the first key, makes those of other `rotations` that are missing, and wipes all the rest.
    ///
    /// # Errors
    /// A file that cannot be written. The keys have changed nevertheless, and the next call stores those that are missing.
    pub fn keep(
        &self,
        current: u32,
        rotations: RangeInclusive<u32>,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Result<(), NodeError> {
        self.keep_only(current, &mut rotations.into_iter(), rng)
    }

    /// The same for any rotations.
    pub(crate) fn keep_only(
        &self,
        current: u32,
        rotations: &mut dyn Iterator<Item = u32>,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Result<(), NodeError> {
        let before = self.all();
        let mut keys = Vec::new();
        for rotation in once(current).chain(rotations.filter(|rotation| *rotation != current)) {
            keys.push(match before.iter().find(|key| key.rotation == rotation) {
                Some(key) => key.clone(),
                None => Arc::new(PacketKey::generate(rotation, self.folder.as_deref(), rng)),
            });
        }
        *self.keys.write() = keys.into();
        let kept = self.all();
        // Every step is tried: erasing a key makes room for the next one.
        let mut outcomes: Vec<_> = kept.iter().map(|key| key.store()).collect();
        if let Some(upstream) = &self.upstream {
            let stored: Vec<_> = kept.iter().filter(|key| !key.is_unstored.load(Ordering::Relaxed)).cloned().collect();
            outcomes.push(files::copy_for_upstream(&stored, upstream));
        }
        for key in before.iter().filter(|key| kept.iter().all(|other| other.rotation != key.rotation)) {
            outcomes.push(key.erase(self.upstream.iter().flatten().any(|file| files::holds(file, key))));
        }
        outcomes.into_iter().collect()
    }
}

/// Writes for ever down which packets have come, so that a restart does not forget them.
pub(crate) async fn write_down(keys: Arc<PacketKeys>) {
    if keys.folder.is_none() {
        return idle(std::future::pending()).await;
    }
    loop {
        idle(keys.has_packets.notified()).await;
        for pause in 1..=PAUSES_UNTIL_SYNC {
            tokio::time::sleep(PAUSE).await;
            let (all, syncs) = (keys.all(), pause == PAUSES_UNTIL_SYNC);
            let writing = move || all.iter().try_for_each(|key| key.write_down(syncs));
            if let Err(error) = blocking(writing).await {
                tracing::warn!(%error, "cannot write the replay journal: recent packets could be replayed after a restart");
                tokio::time::sleep(REST).await;
                keys.has_packets.notify_one();
            }
        }
    }
}

impl PacketKey {
    /// Whether packets that are marked so can be for this key.
    pub fn serves(&self, marked: KeyRotation) -> bool {
        marked == KeyRotation::Unknown
            || self.rotation == EVERY_ROTATION
            || KeyRotation::from_id(self.rotation) == marked
    }

    fn generate(rotation: u32, folder: Option<&Path>, rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let key = Self::new(rotation, SecretKey::generate(rng), folder.map(|folder| files::numbered(folder, rotation)));
        key.is_unstored.store(true, Ordering::Relaxed);
        key
    }

    fn new(rotation: u32, secret: SecretKey, file: Option<PathBuf>) -> Self {
        let seen = Mutex::new(ReplayFilter::new(&secret, file.is_some()));
        Self { rotation, secret, seen, file, is_unstored: AtomicBool::new(false), journal: Mutex::default() }
    }

    /// Makes the files that it lacks: first the journal, then the key's own.
    fn store(&self) -> Result<(), NodeError> {
        let is_unstored = self.is_unstored.load(Ordering::Relaxed);
        // The journal is locked while it is flushed.
        if is_unstored || !self.journal.is_locked() {
            self.remember()?;
        }
        let Some(file) = self.file.as_ref().filter(|_| is_unstored) else { return Ok(()) };
        self.write_down(true).map_err(failed("write the journal of", file))?;
        if self.seen.lock().has_overflowed() {
            let reason = io::Error::other("its journal lacks packets, so this key stays in memory");
            return Err(failed("write", file)(reason).into());
        }
        create_private(file, files::encode(self.rotation, &self.secret).as_bytes())?;
        self.is_unstored.store(false, Ordering::Relaxed);
        Ok(())
    }

    /// Removes its files. The journal stays while the disk has a copy of the key, which a restart would load.
    fn erase(&self, has_copy: bool) -> Result<(), NodeError> {
        let Some(file) = &self.file else { return Ok(()) };
        // On a file system that copies on write, even overwriting needs space.
        wipe(file).or_else(|error| fs::remove_file(file).map_err(|_| error))?;
        if !has_copy {
            match (&mut *self.journal.lock(), self.journal_file()) {
                (Some(journal), _) => journal.remove(),
                (None, Some(path)) => Journal::remove_files(&path),
                (None, None) => {}
            }
        }
        Ok(())
    }

    /// Opens its journal, and remembers what is in it.
    fn remember(&self) -> Result<(), FileError> {
        let mut journal = self.journal.lock();
        if let Some(path) = self.journal_file().filter(|_| journal.is_none()) {
            let mut seen = self.seen.lock();
            *journal = Some(Journal::open(path.clone(), |mark| seen.restore(mark)).map_err(failed("use", &path))?);
        }
        Ok(())
    }

    fn journal_file(&self) -> Option<PathBuf> {
        Some(self.file.as_ref()?.with_file_name(format!("{SEEN}{}", self.rotation)))
    }

    /// Writes down which packets have come since the last time. With `syncs` it returns once the disk has them.
    fn write_down(&self, syncs: bool) -> io::Result<()> {
        let mut journal = self.journal.lock();
        let Some(journal) = journal.as_mut() else { return Ok(()) };
        let marks = self.seen.lock().take_unwritten();
        if !marks.is_empty() {
            journal.append(&marks).inspect_err(|_| self.seen.lock().add_unwritten(&marks))?;
        }
        if syncs { journal.sync() } else { Ok(()) }
    }
}

fn begins_with(path: &Path, start: &str) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(start))
}

impl Drop for PacketKey {
    fn drop(&mut self) {
        if let Err(error) = self.write_down(true) {
            tracing::warn!(%error, "cannot flush the replay journal");
        }
    }
}

impl fmt::Debug for PacketKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "PacketKey {{ rotation: {}, .. }}", self.rotation)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use rand::rngs::OsRng;

    use super::*;

    fn rotations(keys: &PacketKeys) -> Vec<u32> {
        keys.all().iter().map(|key| key.rotation).collect()
    }

    #[test]
    fn keys_come_and_go_with_the_rotations_and_survive_restarts() {
        let folder = tempfile::tempdir().unwrap();
        let keys = PacketKeys::load(&NodeFiles::new(folder.path())).unwrap();
        keys.keep(7, 7..=8, &mut OsRng).unwrap();
        assert_eq!(rotations(&keys), [7, 8]);
        let next = keys.all()[1].secret.public_key();

        let keys = PacketKeys::load(&NodeFiles::new(folder.path())).unwrap();
        keys.keep(8, 7..=8, &mut OsRng).unwrap();
        assert_eq!((rotations(&keys), keys.all()[0].secret.public_key()), (vec![8, 7], next));
        keys.keep(8, 8..=8, &mut OsRng).unwrap();
        // The key and its journal.
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
        assert_eq!(rotations(&PacketKeys::load(&NodeFiles::new(folder.path())).unwrap()), [8]);
    }

    #[test]
    fn packets_find_the_key_of_their_rotation() {
        let serves = |rotation, marked| PacketKey::generate(rotation, None, &mut OsRng).serves(marked);
        let marks = [KeyRotation::Unknown, KeyRotation::Odd, KeyRotation::Even];
        for (rotation, served) in [
            (0, [true, false, false]),
            (1, [true, true, false]),
            (2, [true, false, true]),
            (EVERY_ROTATION, [true, true, true]),
        ] {
            assert_eq!(marks.map(|marked| serves(rotation, marked)), served, "{rotation}");
        }
    }

    #[test]
    fn packets_are_known_again_after_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let first_of = |keys: &PacketKeys, tag| keys.all()[0].seen.lock().insert(&[tag; 32]);
        let start = || {
            let keys = PacketKeys::load(&NodeFiles::new(folder.path())).unwrap();
            keys.remember().unwrap();
            keys
        };
        let keys = start();
        keys.keep(7, 7..=7, &mut OsRng).unwrap();
        assert!(first_of(&keys, 1));
        // As a killed node: what was written down is there, what follows is not.
        keys.all()[0].write_down(false).unwrap();
        let killed = start();
        assert!(!first_of(&killed, 1) && first_of(&killed, 2));
        drop(killed);
        let keys = start();
        assert!(!first_of(&keys, 1) && !first_of(&keys, 2) && first_of(&keys, 3));

        // With the key goes what came for it, and what a crash has left of other keys.
        fs::write(folder.path().join("seen_packets_3.before"), [0; 8]).unwrap();
        keys.keep(8, 8..=8, &mut OsRng).unwrap();
        drop(keys);
        let keys = start();
        assert!(first_of(&keys, 1));
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
    }

    #[test]
    fn a_key_that_cannot_be_stored_serves_and_is_stored_later_only_with_all_its_packets() {
        for (has_overflowed, stored) in [(false, vec![7]), (true, vec![])] {
            let folder = tempfile::tempdir().unwrap();
            let load = || PacketKeys::load(&NodeFiles::new(folder.path())).unwrap();
            let keys = load();
            fs::remove_dir(folder.path()).unwrap();
            assert!(keys.keep(7, 7..=7, &mut OsRng).is_err());
            let key = keys.all()[0].clone();
            assert!(key.seen.lock().insert(&[1; 32]));
            if has_overflowed {
                key.seen.lock().add_unwritten(&vec![0; 1 << 20]);
            }

            fs::create_dir(folder.path()).unwrap();
            assert_eq!(keys.keep(7, 7..=7, &mut OsRng).is_err(), has_overflowed);
            let restarted = load();
            restarted.remember().unwrap();
            assert_eq!(rotations(&restarted), stored);
            assert!(restarted.all().iter().all(|key| !key.seen.lock().insert(&[1; 32])));
        }
    }

    #[test]
    fn upstreams_files_follow_the_rotations_and_win_after_it_has_run() {
        let folder = tempfile::tempdir().unwrap();
        let [primary, secondary] =
            ["primary", "secondary"].map(|name| folder.path().join(format!("x25519_sphinx_{name}")));
        let write = |file: &PathBuf, rotation| {
            let secret = SecretKey::generate(&mut OsRng);
            fs::write(file, files::encode(rotation, &secret).as_bytes()).unwrap();
            secret.public_key()
        };
        let held =
            |file: &PathBuf| files::read(file).unwrap().map(|(rotation, secret)| (rotation, secret.public_key()));
        let load = || PacketKeys::load(&NodeFiles::new(folder.path())).unwrap();
        let (first, keys) = (write(&primary, 7), load());
        keys.keep(7, 7..=8, &mut OsRng).unwrap();
        let second = keys.all()[1].secret.public_key();
        assert_eq!([&primary, &secondary].map(held), [Some((7, first)), Some((8, second))]);
        keys.keep(8, 7..=8, &mut OsRng).unwrap();
        assert_eq!([&primary, &secondary].map(held), [Some((8, second)), Some((7, first))]);
        keys.keep(8, 8..=8, &mut OsRng).unwrap();
        assert_eq!([&primary, &secondary].map(held), [Some((8, second)), None]);

        let (replaced, keys) = (write(&primary, 8), load());
        keys.keep(8, 8..=8, &mut OsRng).unwrap();
        assert_eq!((rotations(&keys), held(&files::numbered(folder.path(), 8))), (vec![8], Some((8, replaced))));
    }

    #[test]
    fn damaged_files_are_named() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("x25519_sphinx_primary"), "hello").unwrap();
        let error = PacketKeys::load(&NodeFiles::new(folder.path())).unwrap_err().to_string();
        assert!(error.contains("x25519_sphinx_primary is not a valid Sphinx key: it is not a PEM file"), "{error}");
    }
}
