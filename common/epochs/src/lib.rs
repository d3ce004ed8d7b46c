//! Turns the epochs of a Nym network, and checks how others have turned them (`docs/protocol/epochs.md`).
//!
//! Every rewarder runs a [`Driver`]. When its turn comes, it writes a [`Sheet`] of all that it will go by and commits to its
//! hash on the chain. Rewards follow from the sheet, and roles from the sheet and the hash of a block that nobody knew before.
//! So anybody can repeat both, which is an [`Audit`]. The sheet's [`scores`] follow from the monitors' signed reports.
//! Nothing here waits, serves or measures: `nym-api` does that.
//!
//! ```no_run
//! # async fn example(network: nym_network::Network, chain: nyxd_client::QueryClient) -> Result<(), nym_epochs::EpochError> {
//! let audit = nym_epochs::Published::find(&network, chain).await?.audit(17).await?;
//! println!("{}{audit}", audit.reward_table());
//! # Ok(())
//! # }
//! ```

mod archive;
mod audit;
mod driver;
mod gateway_roles;
mod history;
mod plan;
mod published;
pub mod scores;
mod sheet;
mod transition;

use std::sync::Arc;

pub use archive::Archive;
pub use audit::{Audit, Evidence, Finding, Paid, Verdict, audit};
pub use driver::{Driver, Observer, Step};
pub use history::{History, Stakes};
use nym_mixnet_contract::rewards::ArithmeticError;
use nym_mixnet_contract::types::{EpochId, NodeId};
pub use published::{Explained, Published, fetch_sheet, mixnet_of, monitors_of};
pub use sheet::{Offers, Row, Sheet};
pub use transition::{Reward, Term, Transition};

/// The mixnet contract on any ledger.
pub type Mixnet = nyxd_client::mixnet::Mixnet<Arc<dyn nyxd_client::Ledger>>;

/// Why an epoch cannot be turned or checked at the moment.
#[derive(Debug, thiserror::Error)]
pub enum EpochError {
    /// The chain did not answer, or refused.
    #[error(transparent)]
    Chain(#[from] nyxd_client::ClientError),
    /// A sheet or an audit cannot be written.
    #[error(transparent)]
    File(#[from] nym_files::FileError),
    /// No nym-api can be asked.
    #[error(transparent)]
    Api(#[from] nym_api_requests::ClientError),
    /// Who the monitors are cannot be read.
    #[error(transparent)]
    Quorum(#[from] nym_api_requests::KeyGenerationError),
    /// Nothing was paid for it yet.
    #[error("epoch {epoch} is not over: choose one before the current epoch, {current}")]
    NotOver {
        /// What was asked for.
        epoch: EpochId,
        /// The chain's.
        current: EpochId,
    },
    /// A node that was not bonded.
    #[error("there is no node {0} in that epoch: `nym-cli mixnet query nodes` lists them")]
    UnknownNode(NodeId),
    /// What a score follows from cannot be had.
    #[error("{0}: quorum members keep reports and reward inputs for 720 epochs, and at least one must be running")]
    Unpublished(String),
    /// Stakes or parameters are out of range.
    #[error(transparent)]
    Arithmetic(#[from] ArithmeticError),
    /// The node does not know the whole transition.
    #[error(
        "the RPC node has no complete record of the end of epoch {0}: choose a finished epoch, and use a node that \
         indexes transactions and has not pruned them"
    )]
    NotRecorded(EpochId),
}
