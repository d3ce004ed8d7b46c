//! Numbers modulo 2²⁵⁵−19, one in each 64-bit lane of vectors.
//!
//! A number is ten limbs of 26 and 25 bits in turn. Products come out carried: no limb is more than a hundredth above its size.
//! A factor may be a sum or a difference of two carried numbers, whose limbs are below 3.01 times their size. Then 19 times a limb
//! fits the 32 bits that the processor multiplies, and a product's limbs stay below 2⁶³.

use std::arch::x86_64::{
    __m256i as Vector, _mm256_add_epi64 as plus, _mm256_and_si256 as and, _mm256_blendv_epi8 as blend,
    _mm256_mul_epu32 as times, _mm256_mullo_epi32 as times_in_32_bits, _mm256_set1_epi64x as all,
    _mm256_setzero_si256 as zero, _mm256_slli_epi64 as shift_left, _mm256_srli_epi64 as shift_right,
    _mm256_sub_epi64 as minus,
};

/// One number per lane.
pub(super) type Numbers = [Vector; 10];

/// An array with an element for each limb. The compiler does not unroll loops of this size.
macro_rules! limbs {
    ($index:ident => $limb:expr) => { limbs!($index => $limb; 0 1 2 3 4 5 6 7 8 9) };
    ($index:ident => $limb:expr; $($value:literal)*) => { [$({ let $index: usize = $value; $limb }),*] };
}

#[inline]
#[target_feature(enable = "avx2")]
pub(super) fn add(a: &Numbers, b: &Numbers) -> Numbers {
    limbs!(i => plus(a[i], b[i]))
}

/// Twice the prime is added, so that no limb is negative.
#[inline]
#[target_feature(enable = "avx2")]
pub(super) fn sub(a: &Numbers, b: &Numbers) -> Numbers {
    limbs!(i => minus(plus(a[i], all(2 * mask(i) - if i == 0 { 36 } else { 0 })), b[i]))
}

/// `b` in the lanes of the mask and `a` in the others, in the same time whatever it is.
#[inline]
#[target_feature(enable = "avx2")]
pub(super) fn select(lanes: Vector, a: &Numbers, b: &Numbers) -> Numbers {
    limbs!(i => blend(a[i], b[i], lanes))
}

/// a + factor·b for factors below 2¹⁷, carried.
#[inline]
#[target_feature(enable = "avx2")]
pub(super) fn add_scaled(a: &Numbers, b: &Numbers, factor: Vector) -> Numbers {
    carry(limbs!(i => plus(a[i], times(b[i], factor))))
}

/// The product of two odd limbs weighs twice the limb that it goes to, and 2²⁵⁵ = 19.
#[inline(never)]
#[target_feature(enable = "avx2")]
pub(super) fn mul(a: &Numbers, b: &Numbers) -> Numbers {
    align_frame();
    let (twice, wrapped) = (limbs!(i => plus(a[i], a[i])), limbs!(i => times_in_32_bits(b[i], all(19))));
    carry(limbs!(limb => sum(limbs!(i => {
        let j = (10 + limb - i) % 10;
        times(if i & j & 1 == 1 { twice[i] } else { a[i] }, if i > limb { wrapped[j] } else { b[j] })
    }))))
}

/// As `mul`, with the products that occur twice computed once.
#[inline(never)]
#[target_feature(enable = "avx2")]
pub(super) fn square(a: &Numbers) -> Numbers {
    align_frame();
    let multiples = [*a, limbs!(i => shift_left::<1>(a[i])), limbs!(i => shift_left::<2>(a[i]))];
    let wrapped = limbs!(i => times_in_32_bits(a[i], all(19)));
    carry(limbs!(limb => sum(limbs!(i => {
        let j = (10 + limb - i) % 10;
        let multiple = multiples[(i & j & 1) + usize::from(i != j)][i];
        if i > j { zero() } else { times(multiple, if i > limb { wrapped[j] } else { a[j] }) }
    }))))
}

/// Makes the compiler align the caller's stack frame for vectors. It otherwise spills them across cache lines, and at a quarter of
/// all stack addresses across a page, which slows the ladder by a third.
#[inline]
#[target_feature(enable = "avx2")]
fn align_frame() {
    std::hint::black_box(&mut std::mem::MaybeUninit::<Vector>::uninit());
}

#[inline]
#[target_feature(enable = "avx2")]
fn sum([a, b, c, d, e, f, g, h, i, j]: [Vector; 10]) -> Vector {
    plus(plus(plus(plus(a, b), plus(c, d)), plus(plus(e, f), plus(g, h))), plus(i, j))
}

/// In two chains, which the processor works on at the same time.
#[inline]
#[target_feature(enable = "avx2")]
fn carry(mut a: Numbers) -> Numbers {
    macro_rules! pass_on {
        ($($limb:literal)*) => {$(
            let over = if $limb & 1 == 0 { shift_right::<26>(a[$limb]) } else { shift_right::<25>(a[$limb]) };
            let over = if $limb == 9 { plus(plus(over, shift_left::<1>(over)), shift_left::<4>(over)) } else { over };
            a[$limb] = and(a[$limb], all(mask($limb)));
            a[($limb + 1) % 10] = plus(a[($limb + 1) % 10], over);
        )*};
    }
    pass_on!(0 4 1 5 2 6 3 7 4 8 9 0);
    a
}

const fn mask(limb: usize) -> i64 {
    (1 << (26 - limb % 2)) - 1
}
