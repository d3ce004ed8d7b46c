//! A typed client of a Nyx chain, the production one or a local one, over CometBFT's JSON-RPC.
//!
//! [`QueryClient`] reads: accounts, balances, blocks, transactions, contracts. [`SigningClient`] adds an account and
//! sends: it measures gas by simulation, numbers transactions so that concurrent sends of one account neither collide
//! nor wait for each other's blocks, and follows each one into its block. [`mixnet`], [`vesting`], [`ecash`], [`dkg`],
//! [`multisig`] and [`group`] are typed clients of the contracts, on any [`Ledger`]. It trusts the node that it asks, unless
//! a [`LightClient`] verifies the answer, or a trust anchor makes it compare two. It reads results from events.
//! A failure's log is searched only where its code does not give the cause, as in simulations and queries.
//!
//! The node sees this machine's IP address, unless the client is given a relayed [`Route`].
//!
//! ```no_run
//! use nyxd_client::{AccountKey, Config, QueryClient, SigningClient};
//!
//! # async fn example() -> Result<(), nyxd_client::ClientError> {
//! let queries = QueryClient::connect(Config::new("http://127.0.0.1:26657".parse().expect("a URL")))?;
//! let signer = AccountKey::from_mnemonic(&std::env::var("MNEMONIC").expect("a mnemonic"), 0, "n")?;
//! let client = SigningClient::new(queries, signer);
//! let to = nyxd_client::parse_address("n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6", "n")?;
//! let included = client.send(&to, vec![cosmwasm_std::coin(1_000_000, "unym")], "rent").await?;
//! println!("in block {}", included.height);
//! # Ok(())
//! # }
//! ```

mod address;
mod agreement;
mod amounts;
mod chain_proposals;
mod clock;
mod config;
mod confirmed;
mod contract;
pub mod dkg;
pub mod ecash;
mod error;
mod failure;
pub mod group;
pub mod leases;
mod ledger;
pub mod mixnet;
pub mod multisig;
pub mod network_monitors;
mod paging;
mod proofs;
mod quorum;
mod rpc;
mod signer;
mod time_bounds;
mod upstream;
mod upstream_ledger;
pub mod vesting;
mod watcher;

pub use address::{contract_address, parse_address};
pub use clock::{chain_time, machine_time};
pub use config::Config;
pub use confirmed::Confirmed;
pub use contract::{Administered, Contract};
pub use cosmrs::crypto::PublicKey;
pub use cosmrs::{AccountId, Any};
pub use error::ClientError;
pub use failure::{ChainFailure, Stage};
pub use ledger::{Block, Execution, Ledger, Terms};
pub use nym_net::{Proxy, RelayOptions, Route, fronting, innermost, redacted};
pub use proofs::{LightClient, ProofError, ProvedState, Proven};
pub use quorum::QuorumContracts;
pub use rpc::*;
pub use signer::{AccountKey, verify_signature};
pub use tendermint::Hash;
pub use tendermint_rpc::endpoint::block::Response as BlockResponse;

// For this project's programs alone.
#[doc(hidden)]
pub use self::{
    agreement::{Answer, Doubt, Evidence, Policy, Round},
    amounts::display_amount,
    chain_proposals::ChainProposal,
    proofs::light::{genesis_anchor, relayed::RelayedProof},
    time_bounds::{MAX_CLOCK_SKEW, TimeBounds},
    upstream::UpstreamKeys,
    upstream_ledger::UpstreamLedger,
    watcher::{Changes, Watcher},
};

/// The start of an HTTP client whose requests go direct. See [`Route::http`].
pub fn http_builder() -> reqwest::ClientBuilder {
    Route::direct().http()
}
