//! What a bench prints and writes.

use std::path::Path;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::rows::{HEADER, Row};

/// Rows as they come.
pub struct Report {
    machine: String,
    rows: Vec<Row>,
}

impl Report {
    /// Prints what is measured, where, and the head of the table.
    pub fn new(what: &str, machine: String) -> Self {
        println!("{what}, {machine}.\n\n{HEADER}");
        Self { machine, rows: Vec::new() }
    }

    /// Prints a row.
    pub fn add(&mut self, row: Row) {
        println!("{}", row.to_markdown());
        self.rows.push(row);
    }

    /// Writes all rows as a JSON array, if that is wanted. Fails if one misses its goal.
    pub fn finish(self, json: Option<&Path>) -> Result<()> {
        if let Some(path) = json {
            let values: Vec<Value> = self.rows.iter().map(|row| row.to_json(&self.machine)).collect();
            let text = serde_json::to_string_pretty(&values)? + "\n";
            std::fs::write(path, text).with_context(|| format!("{} cannot be written", path.display()))?;
        }
        let missed: Vec<&str> = self.rows.iter().filter(|row| !row.holds()).map(|row| row.work).collect();
        if !missed.is_empty() {
            bail!("below their goal: {}", missed.join("; "));
        }
        Ok(())
    }
}

/// Processor model and number of cores.
pub fn this_machine() -> String {
    let model = std::fs::read_to_string("/proc/cpuinfo").ok().and_then(|text| {
        text.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": ").map(|(_, name)| name.to_owned()))
    });
    let model = model.unwrap_or_else(|| std::env::consts::ARCH.to_owned());
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    format!("{model}, {cores} cores")
}
