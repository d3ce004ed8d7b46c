//! Contract state that is verified instead of trusted (`docs/protocol/topology.md` §4).

mod ledger;
pub(crate) mod light;
mod state;

use std::time::Duration;

pub use ledger::Proven;
pub use light::LightClient;
pub use state::ProvedState;

use crate::{ClientError, QueryClient, redacted};

/// Why a node's answer is not proved.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProofError {
    /// The node did not answer.
    #[error(transparent)]
    Node(#[from] ClientError),
    /// The newest verified block is older than the trusting period, so its validators may have unbonded.
    #[error(
        "the trust anchor has expired: block {height} is older than the trusting period of {}. A second endpoint would \
         renew it. Run `nym-cli network env` again, or run `nym-cli block trust-anchor` against a node that you trust and set NYXD_TRUST_ANCHOR to its output",
        humantime::format_duration(*period)
    )]
    Expired {
        /// That block.
        height: u64,
        /// The trusting period.
        period: Duration,
    },
    /// The node's block at the anchor's height has another hash.
    #[error("its block {height} is not the one in NYXD_TRUST_ANCHOR: the node or the anchor belongs to another chain")]
    OtherChain {
        /// The anchor's height.
        height: u64,
    },
    /// The node's latest block is valid but old.
    #[error(
        "its latest block is {seconds} s old: the node lags, the chain has halted, or this machine's clock is wrong"
    )]
    Stale {
        /// The age of the block.
        seconds: i64,
    },
    /// The node has no proofs, like nyxlet.
    #[error("it gives no proof ({0}): use a nyxd node, or remove NYXD_TRUST_ANCHOR")]
    Unavailable(String),
    /// A header, a validator set or a proof does not verify.
    #[error("its answer does not verify against the trust anchor ({0}): the node is faulty or dishonest")]
    Invalid(String),
    /// Two endpoints have different blocks that the trusted validators have signed.
    #[error(
        "its block {height} conflicts with the chain at {witness}, and validators have signed both: the chain has forked. \
         Find out which is right before you go on"
    )]
    Fork {
        /// The height of the first endpoint's block.
        height: u64,
        /// The other endpoint.
        witness: String,
    },
    /// The contract runs other code than this program, and their answers differ.
    #[error(
        "its answer cannot be proved, because contract {contract} has version {found} and this program has {own}: use your \
         own node or three endpoints until both are upgraded"
    )]
    OtherVersion {
        /// Its address.
        contract: String,
        /// The version on the chain.
        found: String,
        /// The version of this program's query code.
        own: &'static str,
    },
}

impl ProofError {
    /// The same as an error of that node's client.
    pub fn at(self, node: &QueryClient) -> ClientError {
        match self {
            Self::Node(error) => error,
            other => ClientError::Endpoint { url: redacted(node.rpc().url()), reason: other.to_string() },
        }
    }
}
