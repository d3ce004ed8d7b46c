//! A node of a Nyx chain over CometBFT's JSON-RPC.

mod accounts;
mod answers;
mod bank;
mod blocks;
mod broadcast;
mod claim;
mod connection;
mod endpoint;
mod foreign;
pub(crate) mod gas;
mod gate;
mod http;
mod inclusion;
mod later;
mod ledger;
mod messages;
mod offline;
mod outcome;
mod pending;
mod preview;
mod repeats;
mod sdk_json;
mod signed;
mod signing;
mod simulation;
mod spending;
mod submission;
mod subscription;
mod tracker;
mod transactions;
mod validators;
mod wasm;

pub use accounts::Account;
pub(crate) use answers::Answers;
pub use connection::QueryClient;
pub use foreign::{ForeignPurchase, PurchaseError};
pub use gas::{GasPolicy, MAX_TRANSACTION_GAS, Margin};
pub use gate::{SigningTerms, Unsigned};
pub use http::HttpClient;
pub(crate) use inclusion::Inclusions;
pub use later::{HeldPayment, Sequenced};
pub use messages::{
    Instantiation, bank_send, execute_contract, instantiate2, migrate, multi_send, store_code, update_admin,
};
pub use offline::{Broadcasted, OfflineTransaction, checksum_of_upload};
pub use outcome::Outcome;
pub use pending::PendingTransaction;
pub use preview::Preview;
pub use repeats::{Earlier, Payment};
pub use signed::SignedTransaction;
pub use signing::{Gas, SigningClient};
pub use simulation::{Estimate, MAX_TRANSACTION_BYTES};
pub(crate) use subscription::Subscription;
pub use transactions::{Transaction, TransactionEvent};
pub use validators::{ConsensusAddress, Precommits};
pub use wasm::{Code, ContractHistoryEntry, ContractInfo, RawEntry};
