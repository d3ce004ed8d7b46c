//! Exhaustive checks of small quorums. A model holds the signers' states and the faults, and asks this crate's functions what a
//! signer decides. Honest signers are alike, so each state keeps them sorted.

mod deposits;
mod payouts;
