//! nyxlet goes through the blocks of nyxd, from the same genesis, and everything is compared.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context as _, Result, bail};

use crate::chain::Queries as _;
use crate::local::Local;
use crate::recording::{Recorded, Recording, Step, TxHash, hash};

/// How a scenario compares.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Compared {
    /// Its name.
    pub scenario: String,
    /// Transactions and queries.
    pub steps: usize,
    /// Why it is not equal: the first difference, or its failure on nyxd.
    pub why: Option<String>,
    /// How many steps differ.
    pub different: usize,
    /// Gas that its transactions used on nyxd.
    pub gas_nyxd: i64,
    /// Gas that they used on nyxlet.
    pub gas_nyxlet: i64,
}

impl Compared {
    /// Gas on nyxlet for each unit on nyxd; 1 where both used none.
    #[must_use]
    pub fn gas_ratio(&self) -> f64 {
        if self.gas_nyxd == self.gas_nyxlet {
            return 1.0;
        }
        #[allow(clippy::cast_precision_loss, reason = "a ratio for people; equality is decided on whole numbers")]
        let (nyxlet, nyxd) = (self.gas_nyxlet as f64, self.gas_nyxd.max(1) as f64);
        nyxlet / nyxd
    }
}

/// Repeats a whole recording and compares every step of every scenario.
///
/// # Errors
/// The genesis cannot be loaded, or a block cannot be made.
pub fn compare(genesis: &Path, recording: &Recording) -> Result<Vec<Compared>> {
    let Some((first, blocks)) = recording.blocks.split_first() else { bail!("there are no blocks") };
    let mut replay = Local::repeating(genesis, first)?;
    let mut rows: Vec<_> = recording.scenarios.iter().map(begin).collect();
    // By height: what was asked of the state after that block.
    let mut asked: BTreeMap<u64, Vec<(usize, &Step)>> = BTreeMap::new();
    let mut senders: BTreeMap<TxHash, usize> = BTreeMap::new();
    for (row, scenario) in recording.scenarios.iter().enumerate() {
        for step in &scenario.steps {
            match step {
                Step::Tx(hash) => {
                    senders.insert(*hash, row);
                }
                Step::Refused { height, .. } | Step::Query { height, .. } => {
                    asked.entry(*height).or_default().push((row, step));
                }
            }
        }
    }
    for block in blocks {
        let answers = replay.repeat(block).with_context(|| format!("block {}", block.height))?;
        for (there, here) in block.txs.iter().zip(answers) {
            let hash = hash(&there.tx);
            let Some(row) = senders.remove(&hash) else { continue };
            let row = &mut rows[row];
            row.gas_nyxd += there.answer.gas_used;
            row.gas_nyxlet += here.gas_used;
            let difference = there.answer.difference(&here);
            note(row, difference.map(|text| format!("transaction {}: {text}", hex::encode_upper(hash))));
        }
        for (row, step) in asked.remove(&block.height).unwrap_or_default() {
            let difference = match step {
                Step::Tx(_) => None,
                Step::Refused { tx, answer, .. } => match replay.offer(tx)? {
                    Err(here) => answer.difference(&here).map(|text| format!("height {}: entry: {text}", block.height)),
                    Ok(_) => Some(format!("height {}: refused by nyxd only: {}", block.height, answer.log)),
                },
                Step::Query { path, request, answer, .. } => {
                    let here = replay.query(path, request)?;
                    answer.difference(&here).map(|text| format!("height {}: {path}: {text}", block.height))
                }
            };
            note(&mut rows[row], difference);
        }
    }
    if let Some(height) = asked.keys().next() {
        bail!("something was asked at height {height}, which is none of the recorded blocks");
    }
    if let Some(hash) = senders.keys().next() {
        bail!("transaction {} stands in none of the recorded blocks", hex::encode_upper(hash));
    }
    Ok(rows)
}

fn begin(scenario: &Recorded) -> Compared {
    let failure = scenario.failure.as_ref().map(|failure| format!("fails on nyxd: {failure}"));
    Compared { scenario: scenario.scenario.clone(), steps: scenario.steps.len(), why: failure, ..Compared::default() }
}

fn note(row: &mut Compared, difference: Option<String>) {
    if let Some(difference) = difference {
        row.different += 1;
        row.why.get_or_insert(difference);
    }
}
