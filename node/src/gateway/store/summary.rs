//! The earnings for other processes. A running node locks its database, so it keeps a summary in a file beside it.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nym_io::clock;

use super::{format, tickets, unusable};
use crate::gateway::ledger::{Ledger, SharedLedger};
use crate::{Earnings, NodeError};

/// The shortest time between two writes.
const INTERVAL: Duration = Duration::from_millis(200);

/// See [`Earnings::read`].
pub(crate) fn earnings(database: &Path) -> Result<Earnings, NodeError> {
    let read = match format::inspect(database, |transaction| Ok(tickets::read(transaction)?.earnings())) {
        Err(redb::Error::DatabaseAlreadyOpen) => read(&file(database)).map_err(redb::Error::Io),
        read => read,
    };
    Ok(read.map_err(unusable(database))?.unwrap_or_else(|| Ledger::default().earnings()))
}

/// Writes the summary. There is none while there is nothing to tell.
pub(super) struct Summary {
    file: PathBuf,
    written: Earnings,
    due: Instant,
}

impl Summary {
    pub(super) fn new(database: &Path, ledger: &SharedLedger) -> Self {
        let mut summary = Self { file: file(database), written: Ledger::default().earnings(), due: clock::now() };
        // It may belong to a database that has been replaced.
        let _absent = std::fs::remove_file(&summary.file);
        summary.update(ledger);
        summary
    }

    pub(super) fn update(&mut self, ledger: &SharedLedger) {
        if clock::now() < self.due {
            return;
        }
        self.due = clock::now() + INTERVAL;
        let earnings = ledger.lock().earnings();
        if earnings != self.written {
            match self.write(&earnings) {
                Ok(()) => self.written = earnings,
                Err(error) => tracing::debug!(%error, file = %self.file.display(), "cannot write the earnings"),
            }
        }
    }

    /// Without a flush: nobody reads it after a crash.
    fn write(&self, earnings: &Earnings) -> io::Result<()> {
        let new = self.file.with_extension("new");
        let mut file = nym_files::owner_only().write(true).create(true).truncate(true).open(&new)?;
        file.write_all(&serde_json::to_vec(earnings)?)?;
        std::fs::rename(new, &self.file)
    }
}

fn read(file: &Path) -> io::Result<Option<Earnings>> {
    let json = nym_files::read(file).map_err(io::Error::other)?;
    let damaged = |_| io::Error::other(format!("its summary {} is damaged: restart the node", file.display()));
    json.map(|json| serde_json::from_slice(&json)).transpose().map_err(damaged)
}

fn file(database: &Path) -> PathBuf {
    database.with_extension("earnings.json")
}
