use std::path::PathBuf;

use clap::Subcommand;

use super::Ran;
use crate::output::Output;
use crate::{Session, block, tx};

#[derive(Debug, Subcommand)]
pub(super) enum BlockCommand {
    /// Show the block at a height
    Get {
        /// Block height
        height: u64,
    },
    /// Show the time of the block at a height
    Time {
        /// Block height
        height: u64,
    },
    /// Show the height of the latest block
    CurrentHeight,
    /// Show the latest block as a value for NYXD_TRUST_ANCHOR. Ask a node that you trust
    TrustAnchor,
}

#[derive(Debug, Subcommand)]
pub(super) enum TxCommand {
    /// Show a transaction by its hash
    Get {
        /// Transaction hash, 64 hex digits
        hash: String,
    },
    /// Search transactions, for example "message.sender='n1…' AND tx.height>10"
    Query {
        /// CometBFT event query
        query: String,
    },
    /// Sign a transaction from --generate-only, and print it
    Sign(tx::offline::Sign),
    /// Send a signed transaction and wait for its block. It takes effect once, however often it is sent
    Broadcast {
        /// Transaction signed by `tx sign`, `nyxd tx sign` or `nyxd tx multisign`, or `-` for stdin
        file: PathBuf,
    },
    /// List payments whose command was interrupted or is still running
    Unfinished,
    /// Forget unfinished payments, so that the same command does not resume them. Check them with `tx get` first
    Forget {
        /// Transaction hashes
        #[arg(value_name = "HASH", required_unless_present = "all")]
        hashes: Vec<String>,
        /// Forget those of all accounts and networks
        #[arg(long, conflicts_with = "hashes")]
        all: bool,
    },
}

impl BlockCommand {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let queries = session.queries()?;
        match self {
            Self::Get { height } => Output::json(&block::get(&queries, height).await?),
            Self::Time { height } => Ok(Output::value(block::time(&queries, height).await?)),
            Self::CurrentHeight => Ok(Output::value(block::current_height(&queries).await?)),
            Self::TrustAnchor => Ok(Output::value(block::trust_anchor(&queries).await?)),
        }
    }
}

impl TxCommand {
    pub(super) async fn run(self, session: &mut Session) -> Ran {
        if matches!(self, Self::Sign(_) | Self::Broadcast { .. } | Self::Forget { .. }) {
            session.refuse_preview("this command builds no transaction")?;
        }
        match self {
            Self::Sign(command) => command.run(session).await,
            Self::Broadcast { file } => tx::offline::broadcast(session, &file).await,
            Self::Unfinished => tx::unfinished(session),
            Self::Forget { hashes, all } => tx::forget(session, if all { &[] } else { &hashes }),
            Self::Get { hash } => Output::json(&tx::get(&session.queries()?, &hash).await?),
            Self::Query { query } => {
                let found = tx::search(&session.queries()?, &query).await?;
                let text = tx::search_table(&found);
                Output::list(&found, text)
            }
        }
    }
}
