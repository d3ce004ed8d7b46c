//! REST and gRPC of a Cosmos chain (`docs/protocol/faces.md`), without a chain and without sockets.
//!
//! Both faces turn a request into the one form that a chain is asked in, a [`Question`], and its [`Answer`] or
//! [`Status`] into a response. Routes, JSON and reflection come from one table, the descriptors of `proto/`: a new
//! query needs its lines there and none here.
//!
//! A new query needs its definition in `proto/`, a handler, and a line in `tests/engines/faces/requests.txt`.

pub mod grpc;
mod json;
pub mod reflection;
pub mod rest;
mod status;
mod table;

use bytes::Bytes;
use http::{HeaderMap, HeaderName};

pub use self::status::{Code, Status};

/// The header by which a request chooses a state, and a response names it.
pub const HEIGHT: HeaderName = HeaderName::from_static("x-cosmos-block-height");

/// What a chain is asked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Question {
    /// `/package.Service/Method`.
    pub path: &'static str,
    /// The request in protobuf.
    pub request: Bytes,
    /// The block whose state is meant; 0 is the last.
    pub height: i64,
}

/// What a chain answers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// The response in protobuf.
    pub response: Bytes,
    /// The block whose state has answered.
    pub height: i64,
}

/// Every method of the table: its path in gRPC, and its route in REST as `GET /path/{member}`.
pub fn methods() -> impl Iterator<Item = (&'static str, &'static str)> {
    table::METHODS.iter().map(|method| (method.path.as_str(), method.route.as_str()))
}

fn wanted_height(headers: &HeaderMap) -> Result<i64, Status> {
    let Some(value) = headers.get(HEIGHT) else { return Ok(0) };
    let height = value.to_str().ok().and_then(|text| text.parse().ok());
    height.ok_or_else(|| Code::Unknown.because(format!("invalid height header \"{HEIGHT}\": give a whole number")))
}
