//! The folder of a client that lasts: `config/config.toml` and `data/`, where the published clients have them.

use std::path::{Path, PathBuf};

use nym_files::{FolderFormat, failed, settings, write_private};
use nym_sdk::mixnet::{OnDiskPersistent, StoragePaths};
use serde_json::json;

use crate::config::{Config, File, Paths};
use crate::error::{Error, Result};

/// The format of `config/`. The SDK versions `data/`.
const FORMAT: FolderFormat = FolderFormat::new("client-config", 1);

/// The clients that have a configuration.
#[derive(Clone, Copy)]
pub enum Kind {
    Socks5,
    Websocket,
}

pub struct Home {
    kind: Kind,
    pub file: PathBuf,
    pub config: Config,
    pub paths: StoragePaths,
    /// As the file has them.
    written_paths: Paths,
}

impl Home {
    /// A client that `init` has made.
    pub fn open(kind: Kind, id: &str) -> Result<Self> {
        let home = Self::open_or_new(kind, id)?;
        if home.file.exists() { Ok(home) } else { Err(Error::NoClient(home.file)) }
    }

    /// Nothing is written yet.
    pub(crate) fn open_or_new(kind: Kind, id: &str) -> Result<Self> {
        let group = match kind {
            Kind::Socks5 => "socks5-clients",
            Kind::Websocket => "clients",
        };
        let folder = folder(group, id)?.join("config");
        FORMAT.check(&folder)?;
        let file = folder.join("config.toml");
        let File { core, top, storage_paths: mut written_paths } = read(&file)?;
        let (mut config, other, table) = match kind {
            Kind::Socks5 => (core, top, "core.debug"),
            Kind::Websocket => (top, core, "debug"),
        };
        if !other.debug.is_empty() {
            tracing::warn!(
                "{}: the debug table has no effect in that position: this client reads [{table}]",
                file.display()
            );
        }
        id.clone_into(&mut config.client.id);
        let paths = complete(&mut written_paths, &folder)?;
        paths.check_format()?;
        Ok(Self { kind, file, config, paths, written_paths })
    }

    /// Its files, which no other process may have at the time.
    pub async fn storage(&self) -> Result<OnDiskPersistent> {
        Ok(self.paths.initialise_default_persistent_storage().await?)
    }

    pub fn save(&self) -> Result<()> {
        let Config { client, socks5, socket, debug } = &self.config;
        let unwritable = |error| Error::value(self.file.display().to_string(), error);
        // First, since `json!` panics at a path that is not UTF-8.
        toml::to_string(&self.config).map_err(unwritable)?;
        let mut file = match self.kind {
            Kind::Socks5 => json!({"core": {"client": client, "socks5": socks5, "debug": debug}}),
            Kind::Websocket => json!({"client": client, "socket": socket, "debug": debug}),
        };
        file["storage_paths"] = json!(self.written_paths);
        let folder = self.file.with_file_name("");
        std::fs::create_dir_all(&folder).map_err(failed("create", &folder))?;
        write_private(&self.file, toml::to_string(&file).map_err(unwritable)?.as_bytes())?;
        Ok(FORMAT.record(&folder)?)
    }
}

/// `~/.nym/GROUP/ID`.
pub fn folder(group: &str, id: &str) -> Result<PathBuf> {
    if Path::new(id).file_name().is_none_or(|name| name != id) {
        return Err(Error::Usage("--id must be a folder name without slashes"));
    }
    Ok(of_user()?.join(".nym").join(group).join(id))
}

pub(crate) fn of_user() -> Result<PathBuf> {
    std::env::home_dir().ok_or(Error::Usage("cannot find the home folder: set HOME"))
}

fn read(file: &Path) -> Result<File> {
    if !file.exists() {
        return Ok(File::default());
    }
    let read = settings::load(file, &[])?;
    // The tables of `debug` are checked when they are used.
    for unknown in read.unknown.iter().filter(|unknown| !unknown.name.split('.').any(|part| part == "debug")) {
        tracing::warn!("{}: {unknown}", file.display());
    }
    Ok(read.values)
}

/// Fills in the usual places, and tells where the files are.
fn complete(written: &mut Paths, folder: &Path) -> Result<StoragePaths> {
    let mut paths = StoragePaths::new_from_dir(folder.with_file_name("data"))?;
    for (written, path) in [
        (&mut written.keys.private_identity_key_file, &mut paths.private_identity),
        (&mut written.keys.public_identity_key_file, &mut paths.public_identity),
        (&mut written.keys.private_encryption_key_file, &mut paths.private_encryption),
        (&mut written.keys.public_encryption_key_file, &mut paths.public_encryption),
        (&mut written.keys.ack_key_file, &mut paths.ack_key),
        (&mut written.credentials_database, &mut paths.credential_database_path),
        (&mut written.reply_surb_database, &mut paths.reply_surb_database_path),
        (&mut written.gateway_registrations, &mut paths.gateway_registrations),
    ] {
        if written.as_os_str().is_empty() {
            *written = Path::new("../data").join(path.file_name().unwrap_or_default());
        // A published client keeps registrations and reply blocks in databases, which ours must not overwrite.
        } else if written.extension().is_none_or(|extension| extension != "sqlite") {
            *path = folder.join(written);
        }
    }
    Ok(paths)
}
