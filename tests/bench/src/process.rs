//! What another process has used.

use anyhow::{Context, Result};

/// User and system time so far; the kernel counts in hundredths.
pub fn processor_seconds(pid: u32) -> Result<f64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).context("the process has ended")?;
    // After the name in brackets: state is field 0, user time 11, system time 12.
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    let ticks = |field: usize| -> Result<f64> { Ok(fields.get(field).context("a short stat file")?.parse()?) };
    Ok((ticks(11)? + ticks(12)?) / 100.0)
}

/// In millions of bytes.
pub fn resident_megabytes(pid: u32) -> Result<f64> {
    Ok(field(pid, "status", "VmRSS:")? * 1024.0 / 1e6)
}

/// Peak resident memory so far, in millions of bytes.
pub fn peak_megabytes(pid: u32) -> Result<f64> {
    Ok(field(pid, "status", "VmHWM:")? * 1024.0 / 1e6)
}

/// Resident memory that no file backs, in millions of bytes.
pub fn heap_megabytes(pid: u32) -> Result<f64> {
    Ok(field(pid, "status", "RssAnon:")? * 1024.0 / 1e6)
}

/// Bytes sent towards the disk so far.
pub fn written_bytes(pid: u32) -> Result<f64> {
    field(pid, "io", "write_bytes:")
}

pub fn descriptors(pid: u32) -> Result<f64> {
    Ok(u32::try_from(std::fs::read_dir(format!("/proc/{pid}/fd")).context("the process has ended")?.count())?.into())
}

fn field(pid: u32, file: &str, name: &str) -> Result<f64> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
    let value = text.lines().find_map(|line| line.strip_prefix(name)).context("the process has ended")?;
    Ok(value.trim().trim_end_matches(" kB").parse()?)
}
