//! Seeded random bytes for a thread, so that keys, routes, delays and the order of hash maps repeat.

use std::cell::Cell;

use rand::{RngCore, SeedableRng};
use rand_chacha::ChaCha8Rng;

thread_local! {
    /// It has no destructor, so the destructors of other values can still use it.
    static RNG: Cell<Option<&'static mut ChaCha8Rng>> = const { Cell::new(None) };
}

pub fn seed_this_thread(seed: u64) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    // The network draws from the first stream of this seed.
    rng.set_stream(1);
    RNG.set(Some(Box::leak(Box::new(rng))));
}

/// False on a thread that has no seed.
pub(super) fn fill(bytes: &mut [u8]) -> bool {
    let mut rng = RNG.take();
    let is_seeded = rng.as_mut().map(|rng| rng.fill_bytes(bytes)).is_some();
    RNG.set(rng);
    is_seeded
}
