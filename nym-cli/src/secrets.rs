//! Where the mnemonic comes from. The first of these that is there counts: the stored key that `--from` names, the
//! flag, the file, the variable `MNEMONIC`, a question on the terminal.

mod set;

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use nym_files::{Kind, warn_if_others_can_read};
use nyxd_client::{AccountId, AccountKey, PublicKey, parse_address};
pub(crate) use set::{Account, Indexes, named};
use zeroize::Zeroizing;

use crate::CliError;
use crate::keys::{Keyring, passphrase};
use crate::unused::{GlobalOption, Unused};

/// The variable that holds a mnemonic.
const VARIABLE: &str = "MNEMONIC";

/// The source of the account's mnemonic. It has no `Debug`, so that no log can show the words.
#[derive(Default)]
pub struct SecretSource {
    /// `--from`: names of stored keys, or addresses.
    pub from: Option<String>,
    pub passphrase_file: Option<PathBuf>,
    /// The words themselves. Other users of the machine can see arguments.
    pub words: Option<Zeroizing<String>>,
    /// A file with the words; `-` is standard input.
    pub file: Option<PathBuf>,
    /// Which accounts of the mnemonic.
    pub(crate) indexes: Indexes,
    /// The mnemonic of the stored key, so that the passphrase is asked for once.
    pub unlocked: OnceLock<Zeroizing<String>>,
    pub unused: Unused,
}

impl SecretSource {
    /// Whether an account is named without asking.
    pub fn is_given(&self) -> bool {
        self.named_key().is_some() || self.has_words()
    }

    fn has_words(&self) -> bool {
        self.words.is_some() || self.file.is_some() || std::env::var_os(VARIABLE).is_some_and(|words| !words.is_empty())
    }

    /// Whether the options are written as a set, however many accounts it has.
    pub(crate) fn is_set(&self) -> bool {
        matches!(self.indexes, Indexes::Set(_)) || self.from.as_ref().is_some_and(|from| from.contains([',', '*']))
    }

    /// The account or the set, which is never empty. No stored key is unlocked.
    pub(crate) fn accounts(&self, prefix: &str) -> Result<Vec<Account>, CliError> {
        if let Some(text) = self.named_key() {
            return named(text, prefix);
        }
        self.unused.mark_used(&[GlobalOption::AccountIndex]);
        let words = self.words()?;
        self.indexes.all().into_iter().map(|index| Account::derived(&words, index, prefix)).collect()
    }

    /// The keys of these accounts. One passphrase has to open all that are stored.
    pub(crate) fn signers(&self, accounts: &[&Account]) -> Result<Vec<Arc<AccountKey>>, CliError> {
        let mut known: Option<Zeroizing<String>> = None;
        let mut signers: Vec<Arc<AccountKey>> = Vec::new();
        for account in accounts {
            if let Some(key) = &account.derived {
                signers.push(key.clone());
                continue;
            }
            let key = Keyring::open()?.get(&account.name)?;
            let passphrase = match known.take() {
                Some(passphrase) => passphrase,
                None => passphrase::existing("these keys", self.passphrase_file()).map_err(|why| key.unusable(why))?,
            };
            signers.push(Arc::new(key.signer(&key.open(&passphrase)?, account.address.prefix())?));
            known = Some(passphrase);
        }
        Ok(signers)
    }

    /// The account index of a command that takes no set.
    fn only_index(&self) -> Result<u32, CliError> {
        match self.indexes {
            Indexes::One(index) if !self.is_set() => Ok(index),
            _ => Err(CliError::Usage("this command takes one account, and --from or --account-index names a set")),
        }
    }

    /// The account's key.
    pub fn signer(&self, prefix: &str) -> Result<AccountKey, CliError> {
        let index = self.only_index()?;
        let Some(name) = self.named_key() else {
            self.unused.mark_used(&[GlobalOption::AccountIndex]);
            return Ok(AccountKey::from_mnemonic(&self.words()?, index, prefix)?);
        };
        let key = Keyring::open()?.get(name)?;
        if let Some(words) = self.unlocked.get() {
            return key.signer(words, prefix);
        }
        let words = key.unlock(self.passphrase_file())?;
        key.signer(self.unlocked.get_or_init(|| words), prefix)
    }

    /// The account and, unless `--from` is an address, its public key. A stored key is not unlocked.
    pub(crate) fn account(&self, prefix: &str) -> Result<(AccountId, Option<PublicKey>), CliError> {
        self.only_index()?;
        match self.named_key() {
            Some(address) if address.parse::<AccountId>().is_ok() => Ok((parse_address(address, prefix)?, None)),
            Some(name) => {
                let key = Keyring::open()?.get(name)?;
                Ok((key.address(prefix)?, Some(key.public_key())))
            }
            None => self.signer(prefix).map(|key| (key.address().clone(), Some(key.public_key()))),
        }
    }

    /// The mnemonic, which may also be piped in, as for `nyxd keys add --recover`.
    pub(crate) fn words_or_stdin(&self) -> Result<Zeroizing<String>, CliError> {
        if self.has_words() && self.words.is_none() && self.file.is_none() {
            crate::output::progress(&format!("note: the mnemonic is that of ${VARIABLE}, not of standard input"));
        }
        if self.has_words() || std::io::stdin().is_terminal() { self.words() } else { read_file(Path::new("-")) }
    }

    /// The file with the passphrase of a stored key.
    pub(crate) fn passphrase_file(&self) -> Option<&Path> {
        self.unused.mark_used(&[GlobalOption::PassphraseFile]);
        self.passphrase_file.as_deref()
    }

    /// Whether `--from` has a value that begins as a date does, and is not the name of a stored key.
    pub(crate) fn is_from_a_date(&self) -> bool {
        let is_stored = |name: &str| Keyring::open().and_then(|keyring| keyring.existing(name)).is_ok();
        self.from
            .as_ref()
            .is_some_and(|name| name.starts_with(|first: char| first.is_ascii_digit()) && !is_stored(name))
    }

    fn named_key(&self) -> Option<&str> {
        self.unused.mark_used(&[GlobalOption::From]);
        self.from.as_deref()
    }

    fn words(&self) -> Result<Zeroizing<String>, CliError> {
        if let Some(words) = &self.words {
            self.unused.mark_used(&[GlobalOption::Mnemonic]);
            tracing::warn!("the mnemonic is visible in the list of processes: prefer --mnemonic-file or {VARIABLE}");
            return Ok(words.clone());
        }
        if let Some(path) = &self.file {
            self.unused.mark_used(&[GlobalOption::MnemonicFile]);
            return read_file(path);
        }
        match std::env::var(VARIABLE) {
            Ok(words) if !words.is_empty() => return Ok(Zeroizing::new(words)),
            _ => {}
        }
        if !std::io::stdin().is_terminal() {
            return Err(CliError::NoMnemonic);
        }
        rpassword::prompt_password("mnemonic (not shown): ")
            .map(Zeroizing::new)
            .map_err(|reason| CliError::Mnemonic { source_name: "the terminal".into(), reason: reason.to_string() })
    }
}

fn read_file(path: &Path) -> Result<Zeroizing<String>, CliError> {
    let wrong = |reason: String| CliError::Mnemonic { source_name: path.display().to_string(), reason };
    if path != Path::new("-") {
        warn_if_others_can_read(path);
    }
    let words = Kind::Mnemonic.read_text_or_stdin(path).map_err(|reason| wrong(reason.to_string()))?;
    if words.trim().is_empty() {
        return Err(wrong("it is empty".into()));
    }
    Ok(words)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use zeroize::Zeroizing;

    use super::{Indexes, SecretSource};

    const WORDS: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

    #[test]
    fn a_file_gives_the_same_account_as_the_flag() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("words");
        std::fs::write(&path, format!("{WORDS}\n")).unwrap();
        let from_file = SecretSource { file: Some(path.clone()), ..SecretSource::default() };
        let from_flag = SecretSource { words: Some(Zeroizing::new(WORDS.into())), ..SecretSource::default() };
        let address = from_file.signer("n").unwrap().address().clone();
        assert_eq!(from_flag.signer("n").unwrap().address(), &address);
        assert_ne!(SecretSource { indexes: Indexes::One(1), ..from_flag }.signer("n").unwrap().address(), &address);

        std::fs::write(&path, " \n").unwrap();
        assert!(from_file.signer("n").unwrap_err().to_string().contains("empty"));
    }
}
