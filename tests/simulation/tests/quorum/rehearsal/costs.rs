//! What signers use, and the table of it.

use std::fmt;
use std::ops::{Div, Sub};
use std::path::Path;
use std::sync::atomic::Ordering::SeqCst;

use nym_io::database::CHECKPOINT;
use nyxd_client::{Ledger, SigningClient};
use tokio::runtime::Builder;
use tokio::sync::oneshot;

use crate::quorum::chain::{DENOM, FUNDS};
use crate::quorum::servers::{Signer, sql};
use crate::system::Machine;

/// Each column's heading, and its unit in what is counted.
const COLUMNS: [(&str, f64); 7] = [
    ("CPU, s", 1e9),
    ("stored, MB", 1e6),
    ("written, MB", 1e6),
    ("traffic, MB", 1e6),
    ("RPC requests", 1.0),
    ("RPC, MB", 1e6),
    ("fees, NYM", 1e6),
];
const STORED: usize = 1;
const WRITTEN: usize = 2;
const REQUESTS: usize = 4;
const FEES: usize = COLUMNS.len() - 1;
/// The goals for a day.
const MAX_WRITTEN_PER_STORED: f64 = 9.0;
const MAX_REQUESTS: f64 = 100_000.0;

/// A figure for each of the [`COLUMNS`].
#[derive(Clone, Copy, Default)]
pub struct Costs([f64; COLUMNS.len()]);

/// The sum of a table, whose rows are printed as they are measured.
pub struct Day(Costs);

impl Day {
    pub fn begin() -> Self {
        println!("{:32}{}", "", COLUMNS.map(|(heading, _)| format!("{heading:>13}")).concat());
        Self(Costs::default())
    }

    /// Work that a day has `count` times, with the mean costs of those that `ran`.
    pub fn add(&mut self, count: u32, work: &str, ran: u32, mean: Costs) {
        println!("{:32}{}", format!("{count} {work} ({ran} ran)"), Costs::default().plus(count.into(), mean));
        self.0 = self.0.plus(count.into(), mean);
    }

    pub fn end(&self, signers: u32) {
        println!("{:32}{}", "the day", self.0);
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let peak: u32 = status.split("VmHWM:").nth(1).unwrap().split_whitespace().next().unwrap().parse().unwrap();
        println!("The process, with the chain, had at most {} MiB for each signer.", peak / 1024 / signers);
    }

    pub fn assert_goals(&self) {
        let Costs(day) = self.0;
        let ratio = day[WRITTEN] / day[STORED];
        assert!(ratio <= MAX_WRITTEN_PER_STORED, "a signer writes {ratio:.1} times what it stores");
        assert!(day[REQUESTS] <= MAX_REQUESTS, "a signer sends its RPC node {:.0} requests", day[REQUESTS]);
    }
}

impl Costs {
    /// The mean of the signers, since their start.
    pub async fn so_far(signers: &[Signer], chain: &SigningClient) -> Self {
        let mut mean = Self::default();
        for Signer { host, account, folder, .. } in signers {
            checkpoint(host.machine, folder).await;
            let balance = Ledger::balance(chain, account.key.address(), DENOM).await.unwrap().amount;
            let pages = "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size";
            let database = sql::<(u64,)>(folder, pages).await.unwrap()[0].0;
            let counts = [
                host.machine.cpu_time.load(SeqCst),
                database + other_files(folder),
                host.machine.disk.written.load(SeqCst),
                host.link.traffic.load(SeqCst),
                host.link.chain_requests.load(SeqCst),
                host.link.chain_traffic.load(SeqCst),
                (FUNDS - balance.u128()).try_into().unwrap(),
            ];
            mean = mean.plus(1.0 / signers.len() as f64, Self(counts.map(|count| count as f64)));
        }
        mean
    }

    pub fn fees(self) -> f64 {
        self.0[FEES]
    }

    pub fn requests(self) -> f64 {
        self.0[REQUESTS]
    }

    pub fn without_chain(mut self) -> Self {
        self.0[REQUESTS..].fill(0.0);
        self
    }

    fn plus(self, times: f64, other: Self) -> Self {
        Self(std::array::from_fn(|column| self.0[column] + times * other.0[column]))
    }
}

/// Empties a signer's write-ahead log, as writes of its own machine. Otherwise a part would pay for copying the pages of earlier parts,
/// and leave its own to later ones.
async fn checkpoint(machine: &'static Machine, folder: &Path) {
    let (sender, receiver) = oneshot::channel();
    let folder = folder.to_owned();
    machine.spawn(move || {
        let runtime = Builder::new_current_thread().enable_time().build().unwrap();
        sender.send(runtime.block_on(sql::<(bool,)>(&folder, CHECKPOINT))).unwrap();
    });
    assert_eq!(receiver.await.unwrap(), Some(vec![(false,)]), "the checkpoint failed or was blocked");
}

/// The bytes of a folder without the database, whose files also hold pages that are outdated.
fn other_files(folder: &Path) -> u64 {
    let size = |entry: std::fs::DirEntry| match entry.metadata().unwrap() {
        file if file.is_dir() => other_files(&entry.path()),
        _ if entry.file_name().to_string_lossy().starts_with("db.sqlite") => 0,
        file => file.len(),
    };
    folder.read_dir().unwrap().flatten().map(size).sum()
}

impl Sub for Costs {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        self.plus(-1.0, other)
    }
}

impl Div<u32> for Costs {
    type Output = Self;

    fn div(self, count: u32) -> Self {
        Self(self.0.map(|figure| figure / f64::from(count)))
    }
}

impl fmt::Display for Costs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().zip(COLUMNS).try_for_each(|(figure, (_, unit))| write!(f, "{:>13.1}", figure / unit))
    }
}
