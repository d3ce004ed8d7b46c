//! Messages cut into fragments, one per packet (4.2).
//!
//! Up to 255 fragments make a set. Longer messages are chains of sets: the last fragment of a set names the next one,
//! the first fragment names the one before.

mod header;
mod reassembly;
mod split;

pub use header::{FragmentId, SetId};
pub use reassembly::{Reassembler, ReassemblyLimits};
pub use split::{Fragment, Fragments};

/// Fragments of a full set.
const FULL_SET: u8 = u8::MAX;
