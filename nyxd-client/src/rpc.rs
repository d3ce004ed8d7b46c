//! A node of a Nyx chain over CometBFT's JSON-RPC.

mod accounts;
mod bank;
mod blocks;
mod broadcast;
mod connection;
mod gas;
mod http;
mod inclusion;
mod ledger;
mod messages;
mod pending;
mod sequence;
mod signing;
mod transactions;
mod validators;
mod wasm;

pub use accounts::Account;
pub use connection::QueryClient;
pub use gas::{GasPolicy, Margin};
pub use http::{HttpClient, innermost, system_trust};
pub use messages::{Instantiation, bank_send, execute_contract};
pub use pending::PendingTransaction;
pub use signing::{Gas, SigningClient};
pub use transactions::{Transaction, TransactionEvent};
pub use validators::{ConsensusAddress, Precommits};
pub use wasm::{Code, ContractHistoryEntry, ContractInfo, RawEntry};
