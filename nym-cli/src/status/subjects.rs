//! Which accounts `status` is asked about. Nothing is asked on the terminal.

use nym_contracts_common::decode_identity_key;
use nyxd_client::AccountId;

use super::Reader;
use crate::keys::{Keyring, address_or_key};
use crate::mixnet::NodeName;
use crate::secrets::{self, Account};
use crate::{CliError, Session};

/// An account, as it was named.
pub(super) enum Subject {
    Account {
        name: String,
        address: AccountId,
    },
    /// The owner of a bonded node, with the word that has named the node.
    Node(NodeName, String),
}

/// The subjects, and whether they are a list. That depends on how they are written, not on how many keys a pattern matches.
pub(super) fn of(session: &Session, arguments: &[String]) -> Result<(Vec<Subject>, bool), CliError> {
    let prefix = session.chain()?.bech32_account_prefix;
    let as_subjects = |accounts: Vec<Account>| -> Vec<Subject> {
        accounts.into_iter().map(|Account { name, address, .. }| Subject::Account { name, address }).collect()
    };
    if arguments.is_empty() && session.secret.is_given() {
        return Ok((as_subjects(session.secret.accounts(&prefix)?), session.secret.is_set()));
    }
    if arguments.is_empty() {
        if Keyring::open().and_then(|keys| keys.names()).unwrap_or_default().is_empty() {
            return Err(CliError::Usage("name the account: `nym-cli status ADDRESS`, or the name of a stored key"));
        }
        let stored = secrets::named("*", &prefix)?;
        let is_list = stored.len() > 1;
        return Ok((as_subjects(stored), is_list));
    }
    let words: Vec<&str> = arguments.iter().flat_map(|argument| argument.split(',')).map(str::trim).collect();
    let mut subjects: Vec<Subject> = Vec::new();
    for &word in &words {
        match node_named(word) {
            Some(node) if stored_key(word).is_none() => subjects.push(Subject::Node(node, word.to_owned())),
            _ if word.contains('*') => subjects.extend(as_subjects(secrets::named(word, &prefix)?)),
            _ => subjects.push(Subject::Account { name: word.to_owned(), address: address_or_key(word, &prefix)? }),
        }
    }
    Ok((subjects, words.len() > 1 || words.iter().any(|word| word.contains('*'))))
}

impl Subject {
    pub(super) fn name(&self) -> &str {
        match self {
            Self::Account { name, .. } | Self::Node(_, name) => name,
        }
    }

    /// Its address, and the name of its stored key.
    pub(super) async fn account(&self, reader: &Reader<'_>) -> Result<(AccountId, Option<String>), CliError> {
        match self {
            Self::Account { name, address } => Ok((address.clone(), stored_key(name))),
            Self::Node(node, _) => {
                let details = reader.required("the node", node.details(&reader.mixnet()?)).await?;
                let owner = details.bond_information.owner;
                Ok((reader.chain.address(owner.as_str())?, stored_key(owner.as_str())))
            }
        }
    }
}

fn node_named(word: &str) -> Option<NodeName> {
    match word.parse() {
        Ok(node_id) => Some(NodeName::Id(node_id)),
        Err(_) => decode_identity_key(word).ok().map(|_| NodeName::Identity(word.to_owned())),
    }
}

/// The name of the stored key with this name or address.
fn stored_key(text: &str) -> Option<String> {
    Some(Keyring::open().and_then(|keys| keys.get(text)).ok()?.name)
}
