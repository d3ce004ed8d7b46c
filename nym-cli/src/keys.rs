//! Named keys: one encrypted file each, in the folder `keys` of nym-cli (`docs/keys.md`).

pub(crate) mod passphrase;
mod sealed;

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use nym_files::{Kind, create_private, failed};
use nyxd_client::{AccountId, AccountKey, PublicKey};
use zeroize::Zeroizing;

use self::sealed::Sealed;
use crate::CliError;
use crate::journal::Folder;
use crate::output::say;

const EXTENSION: &str = ".key";

/// The folder of keys.
pub(crate) struct Keyring(PathBuf);

/// A stored key. Only its mnemonic needs the passphrase.
pub(crate) struct StoredKey {
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    sealed: Sealed,
}

/// An address, or that of a stored key with this name.
pub(crate) fn address_or_key(text: &str, prefix: &str) -> Result<AccountId, CliError> {
    nyxd_client::parse_address(text.trim(), prefix).or_else(|error| match Keyring::open()?.get(text) {
        Ok(key) => key.address(prefix),
        Err(_) if text.starts_with(&format!("{prefix}1")) => Err(error.into()),
        Err(unknown) => Err(unknown),
    })
}

impl Keyring {
    /// Creates nothing. Unlike the journal, keys never fall back to a temporary folder.
    pub(crate) fn open() -> Result<Self, CliError> {
        let folder = Folder::permanent().ok_or(CliError::Usage("there is no home folder for keys: set NYM_CLI_FOLDER"));
        Ok(Self(folder?.join("keys")))
    }

    /// Stores an account of a mnemonic. The file appears whole or not at all.
    pub(crate) fn add(&self, name: &str, words: &str, index: u32, passphrase: &str) -> Result<StoredKey, CliError> {
        let path = self.unused(name)?;
        let public_key = AccountKey::from_mnemonic(words, index, "n")?.public_key();
        let unusable = |reason| CliError::KeyFile { path: path.clone(), reason };
        let sealed = Sealed::new(words, index, public_key, passphrase).map_err(unusable)?;
        self.write(&path, &sealed).map_err(failed("write", &path))?;
        Ok(StoredKey { name: name.into(), path, sealed })
    }

    /// Asks for the passphrase of a new key.
    pub(crate) fn new_passphrase(&self, name: &str, file: Option<&Path>) -> Result<Zeroizing<String>, CliError> {
        let path = self.path(name)?;
        passphrase::for_new_key(file).map_err(|reason| CliError::KeyFile { path, reason })
    }

    /// The file that a new key of this name would get.
    pub(crate) fn unused(&self, name: &str) -> Result<PathBuf, CliError> {
        let path = self.path(name)?;
        if path.symlink_metadata().is_ok() {
            return Err(CliError::value("the key name", name, "a key has it already; choose another name"));
        }
        Ok(path)
    }

    /// The file of an existing key, which may be damaged.
    pub(crate) fn existing(&self, name: &str) -> Result<PathBuf, CliError> {
        let path = self.path(name)?;
        if path.try_exists().map_err(failed("read", &path))? {
            return Ok(path);
        }
        let reason = "there is no such key; `nym-cli keys list` shows the stored ones".into();
        Err(CliError::KeyFile { path, reason })
    }

    /// The key with this name or address.
    pub(crate) fn get(&self, name: &str) -> Result<StoredKey, CliError> {
        if let Ok(address) = name.parse::<AccountId>() {
            let is_it = |key: &StoredKey| key.address(address.prefix()).is_ok_and(|own| own == address);
            return self.list()?.into_iter().find(is_it).ok_or_else(|| CliError::KeyFile {
                path: self.0.clone(),
                reason: format!(
                    "no stored key has the address {address}; without one, only --dry-run and --generate-only work"
                ),
            });
        }
        let path = self.existing(name)?;
        let text = Kind::Key.read_text(&path).map_err(failed("read", &path))?;
        match Sealed::parse(&text) {
            Ok(sealed) => Ok(StoredKey { name: name.into(), path, sealed }),
            Err(reason) => Err(CliError::KeyFile { path, reason }),
        }
    }

    /// All keys, in the order of [`Keyring::names`]. One that cannot be read is reported and skipped.
    pub(crate) fn list(&self) -> Result<Vec<StoredKey>, CliError> {
        let mut keys = Vec::new();
        for name in self.names()? {
            match self.path(&name).and_then(|_| self.get(&name)) {
                Ok(key) => keys.push(key),
                Err(error) => {
                    say(&format!("warning: {} is left out: {error}", self.0.join(name + EXTENSION).display()))
                }
            }
        }
        Ok(keys)
    }

    /// The names of all key files, with `owner-2` before `owner-10`.
    pub(crate) fn names(&self) -> Result<Vec<String>, CliError> {
        let files = match fs::read_dir(&self.0) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            files => files.map_err(failed("read", &self.0))?,
        };
        let mut names: Vec<String> = Vec::new();
        for file in files {
            let file = file.map_err(failed("read", &self.0))?.file_name();
            names.extend(file.to_str().and_then(|file| file.strip_suffix(EXTENSION)).map(str::to_owned));
        }
        names.sort_by_cached_key(|name| {
            (name.trim_end_matches(|last: char| last.is_ascii_digit()).to_owned(), name.len(), name.clone())
        });
        Ok(names)
    }

    fn write(&self, path: &Path, sealed: &Sealed) -> io::Result<()> {
        let mut folder = fs::DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut folder, 0o700);
        folder.recursive(true).create(&self.0)?;
        create_private(path, &serde_json::to_vec_pretty(sealed)?).map_err(|error| error.source)
    }

    fn path(&self, name: &str) -> Result<PathBuf, CliError> {
        let is_allowed = |character: char| character.is_ascii_alphanumeric() || "-_.".contains(character);
        let is_word = name.starts_with(|first: char| first.is_ascii_alphanumeric()) && name.chars().all(is_allowed);
        if !is_word || name.len() > 64 || name.parse::<AccountId>().is_ok() {
            // The name is not repeated: it may be a mnemonic that was pasted in the wrong place.
            return Err(CliError::Usage(
                "a key name has up to 64 letters, digits, '-', '_' and '.', starts with a letter or digit, and is no address",
            ));
        }
        Ok(self.0.join(format!("{name}{EXTENSION}")))
    }
}

impl StoredKey {
    pub(crate) fn public_key(&self) -> PublicKey {
        self.sealed.public_key
    }

    pub(crate) fn address(&self, prefix: &str) -> Result<AccountId, CliError> {
        self.public_key().account_id(prefix).map_err(|reason| CliError::value("the address prefix", prefix, reason))
    }

    /// Asks for the passphrase and returns the mnemonic.
    pub(crate) fn unlock(&self, passphrase_file: Option<&Path>) -> Result<Zeroizing<String>, CliError> {
        self.open(&passphrase::existing(&self.name, passphrase_file).map_err(|reason| self.unusable(reason))?)
    }

    pub(crate) fn open(&self, passphrase: &str) -> Result<Zeroizing<String>, CliError> {
        self.sealed.open(passphrase).map_err(|reason| self.unusable(reason))
    }

    pub(crate) fn unusable(&self, reason: String) -> CliError {
        CliError::KeyFile { path: self.path.clone(), reason }
    }

    /// The key, from the result of [`StoredKey::unlock`].
    pub(crate) fn signer(&self, words: &str, prefix: &str) -> Result<AccountKey, CliError> {
        Ok(AccountKey::from_mnemonic(words, self.sealed.account_index, prefix)?)
    }
}
