//! HTTP types of nym-api, their encodings, and the typed client (`docs/protocol/nym-api.md` §0, §2.11, §7).
//!
//! What it is: the bodies of the ecash routes, signed messages, payee statements, the error that every client can tell
//! apart, the shards of spent tickets with the filter that providers build from them, what signers tell one another, who
//! the signers are, what is said of the network's nodes, [`NymApiClient`], and [`ProviderClient`] for those who take tickets.
//! What it is not: it stores nothing.
//!
//! ```no_run
//! use nym_api_requests::{ClientError, NymApiClient};
//!
//! # async fn example() -> Result<(), ClientError> {
//! let api = NymApiClient::new("http://127.0.0.1:8000/".parse().expect("a URL"), &nym_net::Route::direct())?;
//! let key = api.master_verification_key(None).await?;
//! println!("{}", key.to_base58());
//! # Ok(())
//! # }
//! ```

pub mod client;
mod clock;
pub mod directory;
pub mod ecash;
pub mod encoding;
pub mod error;
pub mod filter;
pub mod held;
pub mod issued;
pub mod memory;
pub mod payee;
pub mod payouts;
pub mod provider;
pub mod quorum;
mod serials;
pub mod signed;
pub mod status;

pub use client::{ClientError, NymApiClient};
pub use clock::Clock;
pub use error::{Consumed, ErrorCode, ServerError};
pub use payee::{Payable, PayeeStatement};
pub use provider::{ProviderClient, ProviderError, SpentTickets};
pub use quorum::{KeyGeneration, KeyGenerationError};
pub use signed::SignedMessage;
