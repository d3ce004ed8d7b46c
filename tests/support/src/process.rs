//! Child processes: ending them, and what they have used. Errors mean that the process has ended.
#![allow(clippy::missing_errors_doc, reason = "they all fail alike")]

use std::io::{Error, Result};
use std::process::Child;

pub use nix::sys::signal::Signal;
use nix::unistd::Pid;

/// A child that a failed test does not leave behind.
#[derive(Debug)]
pub struct KilledOnDrop(pub Child);

impl Drop for KilledOnDrop {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Sends a signal.
pub fn signal(pid: u32, signal: Signal) -> Result<()> {
    Ok(nix::sys::signal::kill(Pid::from_raw(pid.cast_signed()), signal)?)
}

/// User and system time so far; the kernel counts in hundredths.
pub fn processor_seconds(pid: u32) -> Result<f64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
    // After the name in brackets: state is field 0, user time 11, system time 12.
    let ticks = |field| number(stat.rsplit(')').next().and_then(|fields| fields.split_whitespace().nth(field)));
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

/// Open file descriptors.
pub fn descriptors(pid: u32) -> Result<f64> {
    Ok(std::fs::read_dir(format!("/proc/{pid}/fd"))?.map(|_| 1.0).sum())
}

fn field(pid: u32, file: &str, name: &str) -> Result<f64> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/{file}"))?;
    number(text.split_whitespace().skip_while(|word| *word != name).nth(1))
}

fn number(text: Option<&str>) -> Result<f64> {
    text.and_then(|text| text.parse().ok()).ok_or_else(|| Error::other("the process has ended"))
}
