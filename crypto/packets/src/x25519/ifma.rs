//! Multiplications with the integer multiply-add of AVX-512 (IFMA), which servers have had since 2019 or 2022.
//!
//! Both ways are the ladder of RFC 7748 itself, so they give the same bytes for every point and integer, on the curve and
//! on its twist, and take the same steps for all of them. `one` computes the four products of a ladder's step side by
//! side; `eight` climbs eight ladders at once, which takes as long as three alone.

#[macro_use]
mod arithmetic;
mod eight;
#[cfg(all(test, feature = "emulated-ifma"))]
mod intrinsics;
mod one;

#[cfg(not(all(test, feature = "emulated-ifma")))]
use std::arch::x86_64 as intrinsics;

use super::encoding::{CURVE, Factors};

/// Products that are made at once.
pub(super) const LANES: usize = 8;

/// Whether this processor has the instructions.
pub(super) fn is_available() -> bool {
    cfg!(all(test, feature = "emulated-ifma"))
        || is_x86_feature_detected!("avx512f")
            && is_x86_feature_detected!("avx512dq")
            && is_x86_feature_detected!("avx512vl")
            && is_x86_feature_detected!("avx512ifma")
}

/// One product, where [`is_available`].
pub(super) fn multiply_one(product: Factors<'_>) -> [u8; 32] {
    assert!(is_available(), "callers ask first");
    #[allow(unsafe_code, unused_unsafe, reason = "the processor has the instructions, as was just checked")]
    unsafe {
        one::multiply(product)
    }
}

/// Groups of eight products, where [`is_available`].
pub(super) fn multiply_eights(products: &[[Factors<'_>; LANES]]) -> Vec<[[u8; 32]; LANES]> {
    assert!(is_available(), "callers ask first");
    #[allow(unsafe_code, unused_unsafe, reason = "the processor has the instructions, as was just checked")]
    unsafe {
        eight::multiply(products)
    }
}
