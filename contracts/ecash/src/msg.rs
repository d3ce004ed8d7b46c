//! What travels: messages, questions and answers (`docs/protocol/quorum-contracts.md` §3, §15).

mod any;
mod execute;
mod payee;
mod query;
mod responses;
mod shared_key;

pub use any::{AnyExecuteMsg, AnyQueryMsg};
pub use execute::{AdminAction, ExecuteMsg, InstantiateMsg, MigrateMsg, Pardon};
pub(crate) use execute::{DEFAULT_PRICE, reduced_price_of};
pub use payee::{PayeeMsg, PayoutLimitResponse, PayoutMsg, PayoutQuery, PayoutRestrictionResponse};
pub use query::QueryMsg;
pub use responses::*;
pub use shared_key::{SharedKeyMsg, SharedKeyQuery, SharedKeyResponse};
