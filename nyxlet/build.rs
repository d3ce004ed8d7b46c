//! Compiles `proto/` into the table of descriptors.

use std::error::Error;
use std::path::Path;
use std::{env, fs};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=proto");
    let mut files =
        fs::read_dir("proto")?.map(|entry| entry.map(|entry| entry.path())).collect::<Result<Vec<_>, _>>()?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "proto"));
    files.sort();
    let table = protox::Compiler::new(["proto"])?.include_imports(true).open_files(files)?.encode_file_descriptor_set();
    Ok(fs::write(Path::new(&env::var("OUT_DIR")?).join("table.bin"), table)?)
}
