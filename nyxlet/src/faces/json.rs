//! Messages as the gateway of the Cosmos SDK writes and reads them (`docs/protocol/faces.md`, 2.1 and 2.2).

pub(crate) mod read;
pub(crate) mod write;

const ANY: &str = "google.protobuf.Any";
const DURATION: &str = "google.protobuf.Duration";
const TIMESTAMP: &str = "google.protobuf.Timestamp";

/// How deep messages lie in messages.
const DEEPEST: usize = 32;
