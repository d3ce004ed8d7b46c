use clap::Subcommand;
use nyxd_client::AccountKey;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::Ran;
use crate::keys::{Keyring, StoredKey};
use crate::output::{Output, confirm, progress, table};
use crate::secrets::Indexes;
use crate::unused::GlobalOption;
use crate::{CliError, Session, account};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Create an account, store its key under a passphrase, and print its mnemonic once
    Add {
        /// Name for --from. With --recover --account-index 1-20, the keys are NAME-1 to NAME-20
        name: String,
        /// Store an existing mnemonic, from --mnemonic-file, $MNEMONIC, a prompt or standard input
        #[arg(long)]
        recover: bool,
    },
    /// List the stored keys
    List,
    /// Show a key's address and public key
    Show {
        /// Key name or address
        name: String,
        /// Print only the address
        #[arg(short = 'a', long)]
        address: bool,
    },
    /// Delete a key. Only its mnemonic can restore it
    Delete {
        /// Key name
        name: String,
        /// Skip the confirmation prompt
        #[arg(short = 'y', long)]
        yes: bool,
    },
}

impl Command {
    pub(super) fn run(self, session: &Session) -> Ran {
        let (keyring, prefix) = (Keyring::open()?, session.prefix()?);
        match self {
            Self::Add { name, recover } => add(session, &keyring, &name, recover, &prefix),
            Self::List => listed(&keyring.list()?, &prefix),
            Self::Show { name, address: true } => Ok(Output::value(keyring.get(&name)?.address(&prefix)?)),
            Self::Show { name, .. } => {
                let (json, text) = describe(&keyring.get(&name)?, &prefix)?;
                Output::large(&json, text)
            }
            Self::Delete { name, yes } => {
                session.refuse_preview("this command sends no transaction, and changes the stored keys")?;
                let path = keyring.existing(&name)?;
                if !yes {
                    confirm(&format!("Without its mnemonic, the account is lost for good. Delete the key {name}?"))
                        .map_err(|_| {
                            CliError::Usage("not confirmed: the key is kept (pass --yes to skip the prompt)")
                        })?;
                }
                // Not overwritten first: the file is encrypted, and may be a link to a backup.
                std::fs::remove_file(&path).map_err(nym_files::failed("remove", &path))?;
                Ok(Output::value(&name).with_text(format!("the key {name} is deleted")))
            }
        }
    }
}

fn add(session: &Session, keyring: &Keyring, name: &str, recover: bool, prefix: &str) -> Ran {
    session.refuse_preview("this command sends no transaction, and changes the stored keys")?;
    let secret = &session.secret;
    let is_set = matches!(secret.indexes, Indexes::Set(_));
    let name_of = |index: u32| if is_set { format!("{name}-{index}") } else { name.to_owned() };
    let indexes = secret.indexes.all();
    if !is_set {
        keyring.unused(name)?;
    }
    if !recover && (secret.words.is_some() || secret.file.is_some()) {
        return Err(CliError::Usage("pass --recover to store the given mnemonic"));
    }
    if !recover && is_set {
        return Err(CliError::Usage("for several keys, make a mnemonic with `account create`, and pass --recover"));
    }
    let words = if recover { recovered(session)? } else { account::create(24, prefix)?.mnemonic };
    session.unused.mark_used(&[GlobalOption::AccountIndex]);
    // An interrupted run has stored some keys of a set.
    let mut stored: Vec<Option<StoredKey>> = Vec::new();
    for index in &indexes {
        let public_key = AccountKey::from_mnemonic(&words, *index, prefix)?.public_key();
        let same = keyring.get(&name_of(*index)).ok().filter(|key| key.public_key() == public_key);
        if same.is_none() {
            keyring.unused(&name_of(*index))?;
        }
        stored.push(same);
    }
    let passphrase = keyring.new_passphrase(name, secret.passphrase_file())?;
    let store = |(index, same): (&u32, Option<StoredKey>)| match same {
        Some(key) => key.open(&passphrase).map(|_| key),
        None => keyring.add(&name_of(*index), &words, *index, &passphrase),
    };
    let keys: Vec<StoredKey> = indexes.iter().zip(stored).map(store).collect::<Result<_, _>>()?;
    if is_set {
        return listed(&keys, prefix);
    }
    let (mut json, mut text) = describe(&keys[0], prefix)?;
    if !recover {
        progress("Write down the mnemonic: it is not shown again, and it is the only way to restore the key.");
        json["mnemonic"] = words.as_str().into();
        text = format!("{text}\nmnemonic: {}", words.as_str());
    }
    Output::large(&json, text)
}

fn listed(keys: &[StoredKey], prefix: &str) -> Ran {
    let (mut list, mut rows) = (Vec::new(), Vec::new());
    for key in keys {
        list.push(describe(key, prefix)?.0);
        rows.push([key.name.clone(), key.address(prefix)?.to_string()]);
    }
    Output::list(&list, if rows.is_empty() { "No keys".into() } else { table(&["Name", "Address"], rows) })
}

/// The words alone, without the numbers or comments that a backup may have.
fn recovered(session: &Session) -> Result<Zeroizing<String>, CliError> {
    let mnemonic = nym_files::mnemonic(&session.secret.words_or_stdin()?);
    let mnemonic = mnemonic.map_err(|error| nyxd_client::ClientError::Mnemonic { reason: error.to_string() })?;
    Ok(Zeroizing::new(mnemonic.to_string()))
}

fn describe(key: &StoredKey, prefix: &str) -> Result<(Value, String), CliError> {
    let (name, address, public_key) = (&key.name, key.address(prefix)?, key.public_key());
    let text =
        format!("name: {name}\naddress: {address}\npublic key: {}\nfile: {}", public_key.to_json(), key.path.display());
    Ok((json!({"name": name, "address": address, "public_key": public_key}), text))
}
