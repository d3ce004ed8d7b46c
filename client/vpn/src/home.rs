//! A client's folder, and the settings in it.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use nym_files::settings::{self, SettingsError};
use nym_files::{FileLock, FolderFormat, failed, write_private};
use nym_io::disk::blocking;
use nym_network::NymNetworkDetails;
use nym_topology::Entries;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::gateways::Choice;
use crate::options::Options;
use crate::{Error, Result};

const SETTINGS: &str = "config.toml";
const ENTRIES: &str = "entries";
const TUNNEL: &str = "tunnel.toml";
/// Covers the settings, mnemonic, key, sessions and node list. The ticket store also has a version of its own.
const FORMAT: FolderFormat = FolderFormat::new("vpnc", 1);

/// Where a client keeps settings, words, tickets and sessions. Only its owner can read them.
#[derive(Clone, Debug)]
pub struct Home {
    folder: PathBuf,
    has_own_entries: bool,
}

/// What a person has chosen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// The network's env file.
    pub env_file: Option<PathBuf>,
    /// Or the name of a known network.
    pub network: Option<String>,
    /// Whether ticketbooks are bought when tickets run out.
    pub auto_buy: bool,
    /// Whether it registers through the mixnet when the entry's port for that is blocked. Such tunnels have no pre-shared key,
    /// so whoever records them can read them with a quantum computer.
    pub legacy: bool,
    /// For test networks whose gateways give another number of bytes for a ticket.
    pub ticket_bytes: Option<u64>,
    /// Which gateways.
    pub gateways: Choice,
    /// Where applications connect.
    pub proxy: ProxySettings,
}

/// The port for SOCKS and HTTP.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProxySettings {
    /// Whether it is open.
    pub enabled: bool,
    /// Whoever reaches it can use it. With port 0 the system chooses one.
    pub listen: SocketAddr,
}

impl Default for ProxySettings {
    fn default() -> Self {
        Self { enabled: true, listen: (Ipv4Addr::LOCALHOST, 1080).into() }
    }
}

/// [`settings::load`] takes the known keys from the default value, so this one sets the optional keys too.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct SettingsFile(Settings);

impl Default for SettingsFile {
    fn default() -> Self {
        Self(Settings {
            env_file: Some(PathBuf::new()),
            network: Some(String::new()),
            ticket_bytes: Some(0),
            ..Settings::default()
        })
    }
}

impl Home {
    /// Makes the folder if it is not there.
    ///
    /// # Errors
    /// It cannot be made, others may write to it, or it has a newer format.
    pub fn open(folder: &Path) -> Result<Self> {
        let folder = std::path::absolute(folder).map_err(failed("find", folder))?;
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder).map_err(failed("make", &folder))?;
        let mode = folder.metadata().map_err(failed("read", &folder))?.permissions().mode();
        if mode & 0o002 != 0 {
            return Err(Error::value(folder.display(), "it is world-writable; use a private folder"));
        }
        FORMAT.check(&folder)?;
        Ok(Self { folder, has_own_entries: false })
    }

    /// Keeps the list of entries in this folder instead of `~/.nym/entries`: for a service, or for one of many users in a process.
    #[must_use]
    pub fn with_own_entries(self) -> Self {
        Self { has_own_entries: true, ..self }
    }

    /// For removing what a daemon has left, whatever state its folder is in.
    #[cfg(target_os = "linux")]
    pub(crate) fn unchecked(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), has_own_entries: true }
    }

    /// A path in it.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    pub(crate) fn entries(&self, network: &NymNetworkDetails) -> Entries {
        if self.has_own_entries { Entries::in_folder(&self.path(ENTRIES), network) } else { Entries::of_user(network) }
    }

    /// What was stored, or the defaults. Unknown keys, such as a later release writes, are ignored with a warning.
    ///
    /// # Errors
    /// The file cannot be read or understood, or a key is misspelt.
    pub fn settings(&self) -> Result<Settings> {
        Ok(self.load::<SettingsFile>(SETTINGS)?.map(|file| file.0).unwrap_or_default())
    }

    /// Replaces them.
    ///
    /// # Errors
    /// The file is as it was.
    pub fn store(&self, settings: &Settings) -> Result<()> {
        let text = toml::to_string(settings).map_err(|error| Error::value("the settings", error))?;
        FORMAT.record(&self.folder)?;
        Ok(write_private(&self.path(SETTINGS), text.as_bytes())?)
    }

    /// The same from async code.
    pub(crate) async fn replace(&self, settings: &Settings) -> Result<()> {
        let settings = settings.clone();
        self.with(move |home| home.store(&settings)).await
    }

    pub(crate) fn options(&self) -> Result<Options> {
        let options: Options = self.load(TUNNEL)?.unwrap_or_default();
        options.check().map_err(|reason| SettingsError::Syntax { path: self.path(TUNNEL), reason })?;
        Ok(options)
    }

    /// Changes the stored options, unless the result cannot be used.
    pub(crate) async fn change_options(&self, change: impl FnOnce(&mut Options)) -> Result<Options> {
        // The daemon runs its callers' commands side by side.
        static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
        let turn = TURN.lock().await;
        let mut options: Options = self.load(TUNNEL)?.unwrap_or_default();
        change(&mut options);
        options.check().map_err(|reason| Error::value("the setting", reason))?;
        let text = toml::to_string(&options).map_err(|error| Error::value("the settings", error))?;
        self.with(move |home| (write_private(&home.path(TUNNEL), text.as_bytes()), turn)).await.0?;
        Ok(options)
    }

    fn load<T: Default + Serialize + DeserializeOwned>(&self, name: &str) -> Result<Option<T>> {
        let file = self.path(name);
        if !file.exists() {
            return Ok(None);
        }
        let loaded = settings::load::<T>(&file, &[])?;
        if let Some(misspelt) = loaded.unknown.iter().find(|key| key.meant.is_some()) {
            return Err(SettingsError::Syntax { path: file, reason: misspelt.to_string() }.into());
        }
        for key in &loaded.unknown {
            tracing::warn!("{}: {key}", file.display());
        }
        Ok(Some(loaded.values))
    }

    /// Uses the folder from async code.
    pub(crate) async fn with<T: Send + 'static>(&self, work: impl FnOnce(&Self) -> T + Send + 'static) -> T {
        let home = self.clone();
        blocking(move || work(&home)).await
    }

    /// Nobody else pays gateways from this folder until the result is dropped.
    pub(crate) fn lock(&self) -> Result<FileLock> {
        FileLock::try_new(&self.path("lock"))?.ok_or_else(|| Error::InUse(self.folder.clone()))
    }
}
