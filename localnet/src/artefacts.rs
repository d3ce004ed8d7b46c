//! The contracts' wasm files: where they are, whether they are intact, and building them after `cargo install`.

use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::{env, fs};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use nym_files::{FileLock, failed};
use nym_governance::founding::{CONTRACTS, Wasm};
use tokio::process::{Child, Command};

use crate::error::LocalnetError;
use crate::network::LOOK;

/// The checkout that this program was built from. Cargo keeps it after `cargo install --git`.
const SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const BUILT: &str = "target/contracts";
/// Where the toolchain was at installation. Its defaults depend on `HOME`, which may be different now.
const TOOLCHAIN: [(&str, Option<&str>); 2] =
    [("CARGO_HOME", option_env!("CARGO_HOME")), ("RUSTUP_HOME", option_env!("RUSTUP_HOME"))];

/// The default of `--contracts`.
pub fn default_folder() -> PathBuf {
    // A migration cannot be undone, so the current folder, which may hold any release, counts only if our source is gone.
    let built = if Path::new(SOURCE).exists() { Path::new(SOURCE).join(BUILT) } else { BUILT.into() };
    installed()
        .or_else(|| built.join(CONTRACTS[0].file).exists().then_some(built))
        .or_else(cached)
        .unwrap_or_else(|| BUILT.into())
}

fn installed() -> Option<PathBuf> {
    let program = env::current_exe().and_then(fs::canonicalize).ok()?;
    Some(program.parent()?.parent()?.join("share/nym/contracts")).filter(|folder| folder.is_dir())
}

fn cached() -> Option<PathBuf> {
    let cache = env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|folder| folder.is_absolute());
    let cache = cache.or_else(|| std::path::absolute(env::home_dir()?.join(".cache")).ok())?;
    Some(cache.join(format!("nym/contracts/{}-{}", env!("CARGO_PKG_VERSION"), nym_program::COMMIT)))
}

/// Reads a contract. Installed and cached files must match their checksums; any other folder is the user's to change.
pub fn read(folder: &Path, name: &str) -> Result<Wasm, LocalnetError> {
    let file = folder.join(name);
    let wasm = Wasm::new(read_file(&file)?);
    if [installed(), cached()].iter().flatten().any(|managed| managed == folder) {
        let (listed, expected) = (read_file(&folder.join("checksums.txt"))?, hex::encode(wasm.checksum));
        if !String::from_utf8_lossy(&listed).lines().any(|line| line.split_whitespace().eq([expected.as_str(), name])) {
            return Err(LocalnetError::Checksum { file });
        }
    }
    Ok(wasm)
}

fn read_file(file: &Path) -> Result<Vec<u8>, LocalnetError> {
    let bytes = nym_files::Kind::Wasm.read_bytes(file).map(|mut bytes| std::mem::take(&mut *bytes));
    bytes.map_err(|source| match source.kind() {
        ErrorKind::NotFound => LocalnetError::MissingContract { file: file.into() },
        _ => LocalnetError::Read { file: file.into(), source },
    })
}

/// Builds the contracts if `folder` is the cache and does not exist yet.
pub(crate) async fn build_if_missing(folder: &Path) -> Result<(), LocalnetError> {
    if folder.exists() || cached().as_deref() != Some(folder) {
        return Ok(());
    }
    build(Path::new(SOURCE), folder).await
}

async fn build(source: &Path, folder: &Path) -> Result<(), LocalnetError> {
    let script = source.join("scripts/contracts");
    // If the checkout was in a shared folder and is gone, another user could have put a script there.
    let installer = env::current_exe().and_then(fs::metadata).map_or(0, |program| program.uid());
    if !script.metadata().is_ok_and(|script| [0, installer].contains(&script.uid())) {
        return Err(LocalnetError::NoContracts);
    }
    let _closed = writeln!(io::stderr(), "building the contracts into {} (first start only)", folder.display());
    let cache = folder.parent().unwrap_or(folder);
    fs::create_dir_all(cache).map_err(failed("create", cache))?;
    let _lock = loop {
        match FileLock::try_new(&folder.with_added_extension("lock"))? {
            Some(lock) => break lock,
            None => tokio::time::sleep(LOOK).await,
        }
    };
    if folder.exists() {
        return Ok(());
    }

    let work = folder.with_added_extension("build");
    let output = work.join("contracts");
    let mut command = Command::new("bash");
    command.arg(script).arg("ours").stdin(Stdio::null()).stdout(io::stderr()).process_group(0);
    command.env("CARGO_TARGET_DIR", &work).env("NYM_CONTRACTS_OUT", &output).env("NYM_NO_INSTALL", "1");
    for (name, home) in TOOLCHAIN {
        if let Some(home) = home.filter(|home| env::var_os(name).is_none() && Path::new(home).is_dir()) {
            command.env(name, home);
        }
    }
    let not_run = |error: io::Error| LocalnetError::Start { name: "bash".into(), reason: error.to_string() };
    let status = ProcessGroup(command.spawn().map_err(not_run)?).0.wait().await.map_err(not_run)?;
    if !status.success() {
        return Err(LocalnetError::Build(status));
    }
    fs::rename(&output, folder).map_err(failed("create", folder))?;
    Ok(fs::remove_dir_all(&work).map_err(failed("remove", &work))?)
}

/// Stops the compilers too when the build is interrupted.
struct ProcessGroup(Child);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        if let Some(leader) = self.0.id().and_then(|id| i32::try_from(id).ok()) {
            let _already_ended = killpg(Pid::from_raw(leader), Signal::SIGTERM);
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[tokio::test]
    async fn the_cache_is_built_once_and_only_a_complete_build_is_kept() {
        let source = tempfile::tempdir().unwrap();
        let (source, folder) = (source.path(), source.path().join("cache/0.1.1-commit"));
        assert!(matches!(build(source, &folder).await, Err(LocalnetError::NoContracts)));

        let exit_with = |code: u8| {
            let script = format!(
                "echo $1 $NYM_NO_INSTALL >>\"$0.calls\"\n\
                 mkdir -p \"$NYM_CONTRACTS_OUT\" && touch \"$NYM_CONTRACTS_OUT/a.wasm\"\nexit {code}\n"
            );
            nym_files::write_public(&source.join("scripts/contracts"), script.as_bytes()).unwrap();
        };
        exit_with(1);
        assert!(matches!(build(source, &folder).await, Err(LocalnetError::Build(_))));
        assert!(!folder.exists());

        exit_with(0);
        tokio::try_join!(build(source, &folder), build(source, &folder)).unwrap();
        assert!(folder.join("a.wasm").exists() && !folder.with_added_extension("build").exists());
        assert_eq!(fs::read_to_string(source.join("scripts/contracts.calls")).unwrap(), "ours 1\nours 1\n");
    }
}
