//! Four ladders of RFC 7748 side by side with AVX2, one in each lane. They take the same steps for all points and integers.

mod arithmetic;

use std::arch::x86_64::{
    __m256i as Vector, _mm256_and_si256 as and, _mm256_cmpeq_epi64 as equal, _mm256_extract_epi64 as extract,
    _mm256_set1_epi64x as all, _mm256_setr_epi64x, _mm256_setzero_si256 as zero, _mm256_xor_si256 as xor,
};
use std::array::from_fn;

use arithmetic::{Numbers, add, add_scaled, mul, select, square, sub};

use super::encoding::{CURVE, Factors, canonical, limb_of, word_of};

/// Products that are made at once.
pub(super) const LANES: usize = 4;

/// The u-coordinate of every product, on a processor that has AVX2.
pub(super) fn multiply_fours(products: &[[Factors<'_>; LANES]]) -> Vec<[[u8; 32]; LANES]> {
    assert!(is_x86_feature_detected!("avx2"), "callers ask first");
    #[allow(unsafe_code, reason = "the processor has the instructions, as was just checked")]
    unsafe {
        multiply(products)
    }
}

#[target_feature(enable = "avx2")]
fn ladder(products: &[Factors<'_>; LANES]) -> [Numbers; 2] {
    let half = |pair: i64, limb: usize| if limb.is_multiple_of(2) { pair & ((1 << 26) - 1) } else { pair >> 26 };
    let base: Numbers = from_fn(|limb| gather(|lane| half(limb_of(products[lane].0, limb / 2), limb)));
    let integers: [Vector; 4] = from_fn(|word| gather(|lane| word_of(products[lane].1, word)));
    let one: Numbers = from_fn(|limb| all((limb == 0).into()));
    // The point that the last step has doubled, and the sum that it has made. After a set bit the former is the higher multiple.
    let (mut doubled, mut sum, mut was_set) = ([one, [zero(); 10]], [base, one], zero());
    for bit in (0..255).rev() {
        let place = all(1 << (bit % 64));
        let is_set = equal(and(integers[bit / 64], place), place);
        step(&base, xor(is_set, was_set), &mut doubled, &mut sum);
        was_set = is_set;
    }
    from_fn(|coordinate| select(was_set, &doubled[coordinate], &sum[coordinate]))
}

#[target_feature(enable = "avx2")]
fn to_bytes(numbers: &Numbers) -> [[u8; 32]; LANES] {
    let u = numbers.map(|limb| [extract::<0>(limb), extract::<1>(limb), extract::<2>(limb), extract::<3>(limb)]);
    from_fn(|lane| canonical(from_fn(|pair| u[2 * pair][lane] + (u[2 * pair + 1][lane] << 26))))
}

/// Adds the two points, whose difference is the base, and doubles the first, or the second in the lanes of the mask.
#[inline]
#[target_feature(enable = "avx2")]
fn step(base: &Numbers, mask: Vector, [x2, z2]: &mut [Numbers; 2], [x3, z3]: &mut [Numbers; 2]) {
    let (a, b, c, d) = (add(x2, z2), sub(x2, z2), add(x3, z3), sub(x3, z3));
    let (da, cb) = (mul(&d, &a), mul(&c, &b));
    let (aa, bb) = (square(&select(mask, &a, &c)), square(&select(mask, &b, &d)));
    let (e, difference) = (sub(&aa, &bb), square(&sub(&da, &cb)));
    let scaled = add_scaled(&bb, &e, all(CURVE));
    *x3 = square(&add(&da, &cb));
    *x2 = mul(&aa, &bb);
    *z3 = mul(base, &difference);
    *z2 = mul(&e, &scaled);
}

inversion!(target_feature(enable = "avx2"));
shared_inversion!(target_feature(enable = "avx2"));

#[target_feature(enable = "avx2")]
fn gather(of_lane: impl Fn(usize) -> i64) -> Vector {
    let [a, b, c, d] = from_fn(of_lane);
    _mm256_setr_epi64x(a, b, c, d)
}
