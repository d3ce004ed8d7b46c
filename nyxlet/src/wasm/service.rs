//! What clients send and ask: the module's messages and its query service, as wasmd v0.61 has them.

pub(crate) mod access;
pub(super) mod amino;
mod checks;
mod fields;
pub(crate) mod msg;
pub mod proto;
pub(crate) mod proto_query;
pub(super) mod query;
