//! Published peers as independent witnesses of the cryptography: bytes cross between the two implementations in both
//! directions (`tests/`), and both are timed in the same run (`src/bin/crypto-bench.rs`).

pub mod bridge;
pub mod dkg_rows;
pub mod ecash_rows;
pub mod report;
pub mod rows;
pub mod sphinx_rows;
#[path = "../../../bench/src/mixnet/unwrap.rs"]
mod unwrap;

use peer_ecash_2 as peer;
