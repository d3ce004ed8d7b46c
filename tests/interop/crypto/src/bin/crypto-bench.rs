//! Prints how fast our cryptography is beside the published crates, on one thread, by processor time.
//!
//! `crypto-bench [--only ecash|dkg|sphinx] [--json FILE] [--machine TEXT]`. The table goes to standard output, the rows as a
//! JSON array to the file. `ratio` is how many times faster ours is; `goal` is the least that must be reached (for
//! rates: the rate), `holds` whether it is. Fails if a row does not hold.

use std::path::PathBuf;

use anyhow::{Result, bail};
use interop_crypto::dkg_rows::dkg_rows;
use interop_crypto::ecash_rows::ecash_rows;
use interop_crypto::report::{Report, this_machine};
use interop_crypto::rows::Row;
use interop_crypto::sphinx_rows::sphinx_rows;

struct Options {
    only: Option<String>,
    json: Option<PathBuf>,
    machine: String,
}

fn main() -> Result<()> {
    let Options { only, json, machine } = options()?;
    let mut report = Report::new("One thread", machine);
    for (name, measure) in
        [("ecash", ecash_rows as fn(&mut dyn FnMut(Row)) -> Result<()>), ("dkg", dkg_rows), ("sphinx", sphinx_rows)]
    {
        if only.as_deref().is_none_or(|only| only == name) {
            measure(&mut |row| report.add(row))?;
        }
    }
    report.finish(json.as_deref())
}

fn options() -> Result<Options> {
    let mut options = Options { only: None, json: None, machine: this_machine() };
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match (argument.as_str(), arguments.next()) {
            ("--only", Some(value)) if ["ecash", "dkg", "sphinx"].contains(&value.as_str()) => {
                options.only = Some(value)
            }
            ("--json", Some(value)) => options.json = Some(value.into()),
            ("--machine", Some(value)) => options.machine = value,
            _ => bail!("crypto-bench takes --only ecash|dkg|sphinx, --json FILE and --machine TEXT"),
        }
    }
    Ok(options)
}
