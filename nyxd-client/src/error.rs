//! What can go wrong between this client and a chain.

use std::time::Duration;

use cosmrs::AccountId;
use tendermint::Hash;

use crate::{ChainFailure, Stage};

/// Why a query or a transaction gave no answer. Messages say what to do; none holds a secret.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The network description has no chain endpoint.
    #[error("the network {network:?} names no chain endpoint: set NYXD in its env file or pass --nyxd-url")]
    NoEndpoint {
        /// The network's name.
        network: String,
    },
    /// The network description lacks a contract.
    #[error("{name} is not set: add it to the network's env file")]
    NoContract {
        /// Its variable there.
        name: &'static str,
    },
    /// An address of the node cannot be used.
    #[error("cannot use {url} as a chain endpoint: {reason}")]
    Endpoint {
        /// The address.
        url: String,
        /// What is wrong with it.
        reason: String,
    },
    /// The node belongs to another chain than the one that is meant.
    #[error(
        "the node at {url} belongs to chain {found:?}, not to {expected:?}: nothing was signed; use a node of that chain, \
         or correct NYXD_CHAIN_ID in the network's env file"
    )]
    OtherChain {
        /// The node.
        url: String,
        /// The id that it names.
        found: String,
        /// The id that the network's description names.
        expected: String,
    },
    /// A request did not come back, or came back as something that is no answer.
    #[error("{what} at {url} failed: {reason}")]
    Rpc {
        /// What was asked.
        what: &'static str,
        /// The node.
        url: String,
        /// The transport's words, and what to do.
        reason: String,
    },
    /// The node answered with an error of its own.
    #[error("the node refused {what}: {reason}")]
    Refused {
        /// What was asked.
        what: &'static str,
        /// The node's words.
        reason: String,
    },
    /// A request took longer than its deadline.
    #[error("{what} at {url} took longer than {} s: check that the node runs, or raise the request timeout", limit.as_secs_f32())]
    Deadline {
        /// What was asked.
        what: &'static str,
        /// The node.
        url: String,
        /// The deadline.
        limit: Duration,
    },
    /// The chain refused or failed something; the failure says at which stage.
    #[error(transparent)]
    Chain(#[from] ChainFailure),
    /// An answer does not have the promised form.
    #[error("cannot read the chain's answer to {what}: {reason}; client and chain or contract versions may differ")]
    Answer {
        /// What was asked.
        what: String,
        /// What is wrong with the answer.
        reason: String,
    },
    /// Something cannot be put into a message.
    #[error("cannot build {what}: {reason}")]
    Message {
        /// The message.
        what: &'static str,
        /// Why not.
        reason: String,
    },
    /// A string that should be an address is none.
    #[error("{value:?} is not an address of this chain: {reason}")]
    Address {
        /// The string.
        value: String,
        /// What is wrong with it.
        reason: String,
    },
    /// A mnemonic cannot be used. Its words are not repeated.
    #[error("the mnemonic cannot be used: {reason}; it must be 12, 15, 18, 21 or 24 words of the English BIP-39 list")]
    Mnemonic {
        /// What is wrong with it.
        reason: String,
    },
    /// Two nodes of the chain give different answers.
    #[error("the two RPC nodes disagree about {about}: one of them is faulty or dishonest")]
    Disagreement {
        /// The question.
        about: String,
    },
    /// One of two nodes does not follow the chain.
    #[error("the {which} of the two RPC nodes is {seconds} s behind the other: wait until it has caught up")]
    Behind {
        /// Which.
        which: &'static str,
        /// By how much.
        seconds: u64,
    },
    /// Somebody who only reads was to send something.
    #[error("{what}: there is no account to send from; give a mnemonic")]
    ReadOnly {
        /// What was to be sent.
        what: String,
    },
    /// No transaction or transfer has ever touched the account.
    #[error("account {address} does not exist on {chain_id} yet: send it some coins first")]
    NoAccount {
        /// The account.
        address: AccountId,
        /// The chain.
        chain_id: String,
    },
    /// The node never saw a public key of the account.
    #[error("account {address} has no public key on the chain yet: it is published by the account's first transaction")]
    NoPublicKey {
        /// The account.
        address: AccountId,
    },
    /// No broadcast got a conclusive answer, so the transaction may or may not be on its way.
    #[error(
        "it is unknown whether transaction {hash} was accepted ({reason}): look for it with `tx get {hash}` before sending it again"
    )]
    Uncertain {
        /// The transaction.
        hash: Hash,
        /// Why there was no answer.
        reason: String,
    },
    /// A transaction was accepted but is in no block yet.
    #[error(
        "transaction {hash} was accepted but is not in a block after {} s{}: it may still be included, look for it with `tx get {hash}`",
        waited.as_secs_f32(), last.as_ref().map(|last| format!(" ({last})")).unwrap_or_default()
    )]
    NotIncluded {
        /// The transaction.
        hash: Hash,
        /// How long it was waited for.
        waited: Duration,
        /// The node's last words on it.
        last: Option<String>,
    },
    /// Another program kept using the account's sequence numbers. The transaction had no effect.
    #[error(
        "another program is sending from account {address}, so this transaction had no effect (attempts: {attempts}): send it again when that program is done"
    )]
    SequenceContended {
        /// The account.
        address: AccountId,
        /// How often it was tried.
        attempts: u32,
    },
    /// An expected event or attribute is not in a transaction.
    #[error("transaction {hash} has no event {kind:?} with attribute {key:?}")]
    MissingEvent {
        /// The transaction.
        hash: Hash,
        /// The event's kind.
        kind: String,
        /// The attribute's key.
        key: String,
    },
}

impl ClientError {
    pub(crate) fn answer(what: impl Into<String>, reason: impl ToString) -> Self {
        Self::Answer { what: what.into(), reason: reason.to_string() }
    }

    pub(crate) fn message(what: &'static str, reason: impl ToString) -> Self {
        Self::Message { what, reason: reason.to_string() }
    }

    /// Whether the chain itself said no: the same again helps only once something has changed. A node that starts or lags
    /// refuses questions that it answers later, which is none.
    pub fn is_refusal(&self) -> bool {
        match self {
            Self::Chain(failure) => {
                // The SDK files most errors of queries under its own codespace.
                failure.stage != Stage::Query
                    || failure.codespace.starts_with("wasm")
                    || failure.contract_words().is_some()
            }
            Self::Message { .. } | Self::Address { .. } | Self::ReadOnly { .. } => true,
            _ => false,
        }
    }

    /// The transaction whose outcome this error leaves open. Sending its messages again may execute them twice.
    pub fn unknown_transaction(&self) -> Option<Hash> {
        match self {
            Self::Uncertain { hash, .. } | Self::NotIncluded { hash, .. } => Some(*hash),
            _ => None,
        }
    }

    /// Whether a transaction needs too much gas or too many bytes, so that fewer messages may pass.
    pub fn is_too_large(&self) -> bool {
        self.chain_failure().is_some_and(|failure| {
            failure.is_out_of_gas() || (failure.codespace == "sdk" && failure.code == ChainFailure::TOO_MANY_BYTES)
        })
    }

    /// Whether a contract lacks the query or message, because it is upstream's or of an earlier release.
    pub fn is_unknown_message(&self) -> bool {
        self.chain_failure().is_some_and(|failure| failure.unknown_message().is_some())
    }

    /// The chain's own failure, if that is what this is.
    pub fn chain_failure(&self) -> Option<&ChainFailure> {
        match self {
            Self::Chain(failure) => Some(failure),
            _ => None,
        }
    }
}
