//! Messages to the contract and its answers (`docs/protocol/mixnet-contract.md` §2–§5).

mod execute;
mod query;
mod responses;
mod tracking;
pub(crate) mod tree;

pub use execute::{
    DelegatorOnBehalf, ExecuteMsg, InstantiateMsg, LegacyGatewayConfig, LegacyMixNodeConfig, MigrateMsg, OnBehalf,
    VestedDelegation,
};
pub use query::QueryMsg;
pub use responses::*;
pub use tracking::TrackingMsg;
