//! Failures and the exit codes that scripts see.

use std::path::PathBuf;

use cosmwasm_std::{Coin, coin};
use nym_epochs::EpochError;
use nym_files::FileError;
use nym_network::{ChainDetails, NetworkError};
use nym_ticketbooks::TicketbookError;
use nyxd_client::{ChainFailure, ClientError, Stage};
use serde_json::json;

use crate::output::for_people;
use crate::{Exit, Format};

/// Why a command failed. Messages say what to do; none holds a secret.
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// The network is not known.
    #[error(transparent)]
    Network(#[from] NetworkError),
    /// The chain or its node.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// Ticketbooks: buying, keeping, spending.
    #[error(transparent)]
    Ticketbook(#[from] TicketbookError),
    /// Scores or an epoch cannot be checked.
    #[error(transparent)]
    Epoch(#[from] EpochError),
    /// They were checked, and do not hold.
    #[error("verification found a difference:\n{text}")]
    Difference {
        /// The result for people.
        text: String,
        /// The result for programs, which is printed although the command fails.
        json: String,
    },
    /// A contract's address is not known.
    #[error("the network {network:?} has no {contract} contract: set {variable} in its env file{}", flag.map(|flag| format!(" or pass {flag}")).unwrap_or_default())]
    NoContract {
        /// The network's name.
        network: String,
        /// The contract.
        contract: &'static str,
        /// The variable of the env file.
        variable: &'static str,
        /// The flag, where there is one.
        flag: Option<&'static str>,
    },
    /// A command needs an account and none was named.
    #[error(
        "this command needs an account: name a stored key with --from, put its mnemonic into a file for --mnemonic-file, or into the variable MNEMONIC, or run it on a terminal"
    )]
    NoMnemonic,
    /// A mnemonic could not be read.
    #[error("cannot read the mnemonic from {source_name}: {reason}")]
    Mnemonic {
        /// A path, or `the terminal`.
        source_name: String,
        /// Why not.
        reason: String,
    },
    /// A client's key that was given as text cannot be used.
    #[error(
        "cannot use the client's secret (NYM_CLIENT_SECRET): {reason}; it is base58 of the 32 secret bytes of the client's \
         identity key, whose file --client-key takes"
    )]
    ClientSecret {
        /// Why not. The secret is not repeated.
        reason: String,
    },
    /// A key file cannot be used.
    #[error("cannot use the key file {}: {reason}", path.display())]
    KeyFile {
        /// The file.
        path: PathBuf,
        /// Why not.
        reason: String,
    },
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// A line of a table cannot be used.
    #[error("line {line} of {}: {reason}", path.display())]
    Row {
        /// The file.
        path: PathBuf,
        /// Line number, from 1.
        line: u64,
        /// What is wrong with it.
        reason: String,
    },
    /// A value cannot be used.
    #[error("{what} {value:?} cannot be used: {reason}")]
    Value {
        /// What it should be.
        what: &'static str,
        /// The value.
        value: String,
        /// What is wrong with it.
        reason: String,
    },
    /// Arguments that exclude each other, or lack one.
    #[error("{0}")]
    Usage(&'static str),
    /// Something is not on the chain.
    #[error("{what} was not found: {hint}")]
    NotFound {
        /// What was asked for.
        what: String,
        /// What to do.
        hint: &'static str,
    },
    /// A statement lacks a time or a price.
    #[error("the statement would be incomplete: {0}")]
    Incomplete(String),
    /// A node has left.
    #[error(
        "node {node_id} of {owner} unbonded in block {height}: its pledge was returned, and its delegators get their stake \
         with `nym-cli mixnet delegators undelegate`"
    )]
    Unbonded { node_id: u32, owner: String, height: u64 },
    /// A node is unbonding.
    #[error("{0}; nothing was sent")]
    Leaving(String),
    /// With the time of the next rewards.
    #[error("there is nothing to claim: nodes that have a role and a score above 0 earn {0}; nothing was sent")]
    NothingToClaim(String),
    /// The quorum has no proposal of this number.
    #[error("there is no proposal {0}: `nym-cli quorum proposals` shows the latest")]
    NoProposal(u64),
    /// A node's signature does not belong to what is about to be sent.
    #[error(
        "the signature was not made by key {identity} over these parameters with nonce {nonce}: make a new payload with \
         create-node-bonding-sign-payload, with exactly these arguments, and sign that"
    )]
    OtherParametersSigned {
        /// The node's identity.
        identity: String,
        /// The account's current nonce.
        nonce: u32,
    },
    /// What the chain would refuse, or what would change nothing.
    #[error("{0}; nothing was sent")]
    Refused(String),
    /// What the chain would accept, but is probably not meant.
    #[error("{0}; nothing was sent")]
    Mistake(String),
    /// A command that can be repeated without paying twice has failed after its first payment.
    #[error("{done}; run the same command again to finish the rest, which failed: {cause}")]
    Unfinished {
        /// What has taken effect.
        done: String,
        /// Why the rest has not.
        cause: Box<CliError>,
    },
    /// Somebody said no.
    #[error("not confirmed: nothing was sent (pass --yes to skip the prompt)")]
    NotConfirmed,
}

impl CliError {
    /// The exit code of this failure.
    pub fn exit_code(&self) -> Exit {
        match self {
            Self::Network(_) | Self::NoContract { .. } => Exit::Network,
            Self::Client(error) | Self::Epoch(EpochError::Chain(error)) => exit_code_of(error),
            Self::Epoch(EpochError::NotRecorded(_) | EpochError::NotOver { .. } | EpochError::UnknownNode(_)) => {
                Exit::NotFound
            }
            Self::Epoch(_) => Exit::Node,
            Self::Difference { .. } => Exit::Difference,
            Self::Ticketbook(error) => ticketbook_exit_code_of(error),
            Self::NoMnemonic | Self::Mnemonic { .. } | Self::ClientSecret { .. } | Self::KeyFile { .. } => Exit::Secret,
            Self::Unfinished { .. } => Exit::Unknown,
            Self::Refused(_) => Exit::Refused,
            Self::Leaving(_) => Exit::Leaving,
            Self::NothingToClaim(_) => Exit::NothingToClaim,
            Self::Mistake(_) => Exit::Input,
            Self::File(_) | Self::Row { .. } | Self::Value { .. } | Self::OtherParametersSigned { .. } => Exit::Input,
            Self::Usage(_) | Self::NotConfirmed => Exit::Usage,
            Self::NotFound { .. } | Self::Incomplete(_) | Self::Unbonded { .. } | Self::NoProposal(_) => Exit::NotFound,
        }
    }

    /// What is printed on standard error: a line for people, or an object for programs.
    pub fn report(&self, format: Format) -> String {
        if let Self::Difference { .. } = self {
            // The only error that is a report of many lines.
            let report = self.to_string();
            let object = json!({"error": report, "exit_code": self.exit_code().number(), "chain": null});
            return match format {
                Format::Text => format!("error: {}", nym_files::escape_lines(&report)),
                Format::Json => nym_files::escape_json(&object.to_string()).into_owned(),
            };
        }
        let chain = self.chain_failure().map(|failure| {
            json!({
                "code": failure.code,
                "codespace": failure.codespace,
                "log": failure.log,
                "transaction_hash": failure.hash.map(|hash| hash.to_string()),
            })
        });
        format.report(&self.sentence(), self.exit_code(), chain)
    }

    /// The message, with a chain's refusal in short.
    pub(crate) fn sentence(&self) -> String {
        self.chain_failure().map_or_else(|| self.to_string(), refusal)
    }

    fn chain_failure(&self) -> Option<&ChainFailure> {
        match self {
            Self::Client(error) | Self::Ticketbook(TicketbookError::Chain(error)) => error.chain_failure(),
            _ => None,
        }
    }

    pub(crate) fn value(what: &'static str, value: impl ToString, reason: impl ToString) -> Self {
        let value = nym_files::shorten(&value.to_string(), 200).into_owned();
        Self::Value { what, value, reason: reason.to_string() }
    }
}

/// A chain's refusal in one sentence. Contracts say it best themselves.
fn refusal(failure: &ChainFailure) -> String {
    if ClientError::from(failure.clone()).is_unknown_message() {
        return format!("{failure}; with -o json, chain.log lists the messages that it has");
    }
    let Some(words) = failure.contract_words() else {
        // After a fee was paid, every detail matters.
        let is_paid = failure.stage == Stage::Delivery;
        return if is_paid {
            failure.to_string()
        } else if failure.log.starts_with("signature verification failed: ") {
            // The client has found the cause, so the general advice would mislead.
            format!("{}; nothing was paid", failure.log)
        } else {
            format!("{}; {}", unwrapped(&failure.log), failure.advice())
        };
    };
    let words = words.strip_prefix("Generic error: ").unwrap_or(words);
    let words = stake_refusal(words).unwrap_or_else(|| nym_governance::with_dates(words));
    match (failure.stage, failure.hash) {
        (Stage::Query, _) => words,
        (Stage::Delivery, Some(hash)) => format!("{words}; the fee of transaction {hash} was still charged"),
        (Stage::Delivery, None) => format!("{words}; the fee was still charged"),
        (Stage::Simulation | Stage::Check, _) => format!("{words}; nothing was paid"),
    }
}

/// The mixnet contract's refusal of an amount of stake, in display units.
fn stake_refusal(words: &str) -> Option<String> {
    if let Some(amounts) = words.strip_prefix("the minimum delegation is ") {
        let shown = |amount: &str| amount.parse::<Coin>().ok().as_ref().map(for_people);
        let (minimum, part) = amounts.split_once(", not ")?;
        let (minimum, part) = (shown(minimum)?, shown(part)?);
        return Some(format!(
            "the minimum delegation is {minimum}, and this would delegate, move or leave only {part}"
        ));
    }
    let available = words.strip_prefix("from 1 to ")?.strip_suffix(" base units of this delegation can be moved")?;
    Some(match available.parse::<u128>().ok()? {
        0 => {
            "all of this delegation is already queued to move: `nym-cli mixnet delegators list` shows where".to_owned()
        }
        units => {
            let available = for_people(&coin(units, ChainDetails::nyx().mix_denom.base));
            format!("give an amount above 0 and up to {available}, which is the delegation less its queued moves")
        }
    })
}

/// The words of a module of the chain, without those that the RPC and the dry run put around them.
pub(crate) fn unwrapped(log: &str) -> &str {
    let log = log.rsplit_once(" desc = ").map_or(log, |(_, rest)| rest);
    let log = log.strip_prefix("failed to execute message; message index: 0: ").unwrap_or(log);
    log.split_once(" with gas used: ").map_or(log, |(words, _)| words).trim().trim_end_matches(": unknown request")
}

fn exit_code_of(error: &ClientError) -> Exit {
    match error {
        ClientError::NoEndpoint { .. } | ClientError::NoContract { .. } | ClientError::OtherChain { .. } => {
            Exit::Network
        }
        ClientError::Chain(failure) if failure.stage == Stage::Delivery => Exit::Failed,
        ClientError::Chain(failure) if failure.stage == Stage::Query && failure.is_not_found() => Exit::NotFound,
        ClientError::Chain(_) | ClientError::NoAccount { .. } | ClientError::SequenceContended { .. } => Exit::Refused,
        ClientError::NotIncluded { .. } | ClientError::Uncertain { .. } | ClientError::MissingEvent { .. } => {
            Exit::Unknown
        }
        ClientError::NoPublicKey { .. } => Exit::NotFound,
        ClientError::Mnemonic { .. } | ClientError::ReadOnly { .. } => Exit::Secret,
        ClientError::Message { .. } | ClientError::Address { .. } => Exit::Input,
        ClientError::Endpoint { .. }
        | ClientError::Rpc { .. }
        | ClientError::Refused { .. }
        | ClientError::Deadline { .. }
        | ClientError::Answer { .. }
        | ClientError::Disagreement { .. }
        | ClientError::Behind { .. } => Exit::Node,
    }
}

fn ticketbook_exit_code_of(error: &TicketbookError) -> Exit {
    match error {
        TicketbookError::Chain(error) => exit_code_of(error),
        TicketbookError::Blacklisted | TicketbookError::TakenOver => Exit::Refused,
        TicketbookError::NeedsAccount | TicketbookError::NotYetUsable { .. } => Exit::Refused,
        TicketbookError::NoKeys | TicketbookError::BrokenGeneration(_) | TicketbookError::Unavailable { .. } => {
            Exit::Node
        }
        // Paid, or perhaps paid, and not finished: everything is stored and the recovery goes on with it.
        TicketbookError::DepositUncertain { .. }
        | TicketbookError::NotHeld { .. }
        | TicketbookError::Dropped
        | TicketbookError::AfterDeposit { .. }
        | TicketbookError::DepositShort { .. }
        | TicketbookError::SecondRequest(_)
        | TicketbookError::NotEnoughShares { .. } => Exit::Unknown,
        TicketbookError::NoTickets { .. } => Exit::NotFound,
        TicketbookError::Ecash(_)
        | TicketbookError::NoHttpClient(_)
        | TicketbookError::File { .. }
        | TicketbookError::Database { .. }
        | TicketbookError::StoreVersion { .. }
        | TicketbookError::PublishedStore
        | TicketbookError::Corrupt { .. }
        | TicketbookError::OtherNetwork { .. }
        | TicketbookError::Missing { .. }
        | TicketbookError::TicketSpent { .. }
        | TicketbookError::Expired { .. }
        | TicketbookError::AlreadyHeld
        | TicketbookError::Import { .. } => Exit::Input,
    }
}

#[cfg(test)]
mod tests {
    use super::stake_refusal;

    #[test]
    fn refused_stake_is_given_in_display_units() {
        for (words, said) in [
            (
                "the minimum delegation is 10000000unym, not 500000unym",
                "is 10 nym, and this would delegate, move or leave only 0.5 nym",
            ),
            ("from 1 to 1500000 base units of this delegation can be moved", "up to 1.5 nym"),
            ("from 1 to 0 base units of this delegation can be moved", "already queued to move"),
        ] {
            assert!(stake_refusal(words).is_some_and(|refusal| refusal.contains(said)), "{words}");
        }
        assert_eq!(stake_refusal("nothing is delegated to node 1"), None);
    }
}
