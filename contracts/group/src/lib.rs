//! The group contract: who is a member of the quorum, and with which weight.
//!
//! It is the published cw4-group 2.0 with build information, a `migrate` entry point and two messages that hand
//! administration over in two steps; all other messages, storage, events and errors are the published ones
//! (`docs/protocol/quorum-contracts.md` §5, §15.3).
//!
//! ```
//! use nym_group_contract::msg::InstantiateMsg;
//!
//! let empty = InstantiateMsg { admin: None, members: vec![] };
//! let json = cosmwasm_std::to_json_string(&empty)?;
//! assert_eq!(json, r#"{"admin":null,"members":[]}"#);
//! # Ok::<(), cosmwasm_std::StdError>(())
//! ```

pub mod constants;
pub mod contract;
pub mod msg;

pub use cw4_group::{ContractError, helpers, state};
