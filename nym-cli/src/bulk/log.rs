//! The output file of a bulk command: a line for each finished row, ending in its transaction's hash.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use nym_files::failed;
use nyxd_client::QueryClient;

use super::Options;
use crate::output::once_sent;
use crate::{CliError, Mode, Receipt};

/// Longer than any line that is written here.
const LONGEST_LINE: u64 = 4096;

/// The output file. The default one writes nothing.
#[derive(Default)]
pub(super) struct Log {
    path: Option<PathBuf>,
    with_time: bool,
    /// Lines that interrupted runs have written, by transaction hash.
    written: HashMap<String, usize>,
}

impl Log {
    /// Fails now if the file cannot be written: a failure after paying invites a second payment.
    pub(super) fn open(mode: Mode, options: &Options, input: &Path, with_time: bool) -> Result<Self, CliError> {
        let Some(path) = options.output_file.clone().filter(|_| mode.sends()) else { return Ok(Self::default()) };
        if path.is_file() && path.canonicalize().ok() == input.canonicalize().ok() {
            return Err(CliError::Usage("--output-file names the input table: choose another file"));
        }
        append(&path, &[])?;
        Ok(Self { path: Some(path), with_time, written: HashMap::new() })
    }

    /// Counts the lines of these transactions, so that [`Log::add`] writes only the missing ones.
    pub(super) fn resume(&mut self, hashes: impl Iterator<Item = String>) -> Result<(), CliError> {
        self.written = hashes.map(|hash| (hash, 0)).collect();
        let Some(path) = self.path.as_deref().filter(|path| path.is_file() && !self.written.is_empty()) else {
            return Ok(());
        };
        let (mut file, mut line) = (BufReader::new(File::open(path).map_err(failed("read", path))?), Vec::new());
        while file.by_ref().take(LONGEST_LINE).read_until(b'\n', &mut line).map_err(failed("read", path))? > 0 {
            let text = String::from_utf8_lossy(&line);
            let hash = text.rsplit(|letter: char| !letter.is_ascii_hexdigit()).find(|word| word.len() == 64);
            if let Some(lines) = hash.and_then(|hash| self.written.get_mut(hash)) {
                *lines += 1;
            }
            line.clear();
        }
        Ok(())
    }

    /// Writes the rows of a successful transaction. A failure is only a warning.
    pub(super) async fn add(&self, queries: &QueryClient, rows: &[[String; 3]], receipt: &Receipt) {
        let written = self.written.get(&receipt.transaction_hash).copied().unwrap_or(0);
        let Some(path) = self.path.as_deref().filter(|_| written < rows.len()) else { return };
        let mut end = vec![receipt.transaction_hash.clone()];
        if self.with_time {
            end.insert(0, block_time(queries, receipt).await);
        }
        let lines: Vec<_> = rows[written..].iter().map(|row| [&row[..], &end[..]].concat()).collect();
        once_sent("it was not written to the CSV file", append(path, &lines));
    }
}

/// The time of a transaction's block; empty if the node does not give it.
async fn block_time(queries: &QueryClient, receipt: &Receipt) -> String {
    let time = once_sent("the CSV file lacks the block time", queries.block_time(Some(receipt.height)).await);
    time.map(|time| time.to_rfc3339()).unwrap_or_default()
}

/// Adds rows to the end of a CSV file, starting on a new line.
fn append(path: &Path, rows: &[Vec<String>]) -> Result<(), CliError> {
    let write = || -> io::Result<()> {
        let mut file = fs::OpenOptions::new().create(true).append(true).open(path)?;
        let is_regular = file.metadata()?.is_file();
        let is_mid_line = is_regular && !rows.is_empty() && last_byte(path).is_ok_and(|byte| byte != b'\n');
        let mut lines = csv::Writer::from_writer(if is_mid_line { vec![b'\n'] } else { Vec::new() });
        rows.iter().try_for_each(|row| lines.write_record(row))?;
        lines.flush()?;
        file.write_all(lines.get_ref())?;
        if is_regular { file.sync_data() } else { Ok(()) }
    };
    Ok(write().map_err(failed("write", path))?)
}

fn last_byte(path: &Path) -> io::Result<u8> {
    let (mut file, mut byte) = (File::open(path)?, [0]);
    file.seek(SeekFrom::End(-1))?;
    file.read_exact(&mut byte)?;
    Ok(byte[0])
}
