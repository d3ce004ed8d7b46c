//! Eight ladders side by side, one in each lane.

use super::arithmetic::TWICE_THE_PRIME;
use super::intrinsics::{
    __m512i as Vector, __mmask8, _mm_cvtsi128_si64, _mm512_add_epi64 as plus, _mm512_and_si512 as and,
    _mm512_castsi512_si128, _mm512_madd52hi_epu64 as multiply_add_high, _mm512_madd52lo_epu64 as multiply_add_low,
    _mm512_mask_blend_epi64, _mm512_mullo_epi64 as times, _mm512_permutexvar_epi64, _mm512_set1_epi64 as all,
    _mm512_setr_epi64, _mm512_setzero_si512 as zero, _mm512_slli_epi64 as shift_left, _mm512_srli_epi64 as shift_right,
    _mm512_sub_epi64 as minus, _mm512_test_epi64_mask,
};
use super::{CURVE, Factors, LANES};
use crate::x25519::encoding::{MASK, canonical, limb_of, word_of};

shared_inversion!(cfg_attr(
    not(all(test, feature = "emulated-ifma")),
    target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma")
));

/// Every product as (x : z).
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn ladder(products: &[Factors<'_>; LANES]) -> [Numbers; 2] {
    let base: Numbers = std::array::from_fn(|limb| gather(|lane| limb_of(products[lane].0, limb)));
    let integers: [Vector; 4] = std::array::from_fn(|word| gather(|lane| word_of(products[lane].1, word)));
    let small = |number| [all(number), zero(), zero(), zero(), zero()];
    let (mut x2, mut z2, mut x3, mut z3) = (small(1), small(0), base, small(1));
    let mut swapped = 0;
    for bit in (0..255).rev() {
        let set = _mm512_test_epi64_mask(integers[bit / 64], all(1 << (bit % 64)));
        swap(set ^ swapped, &mut x2, &mut x3);
        swap(set ^ swapped, &mut z2, &mut z3);
        swapped = set;
        step(&base, &mut x2, &mut z2, &mut x3, &mut z3);
    }
    swap(swapped, &mut x2, &mut x3);
    swap(swapped, &mut z2, &mut z3);
    [x2, z2]
}

#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn to_bytes(u: &Numbers) -> [[u8; 32]; LANES] {
    std::array::from_fn(|lane| {
        let to_front = all(i64::try_from(lane).expect("eight lanes"));
        canonical(u.map(|limb| _mm_cvtsi128_si64(_mm512_castsi512_si128(_mm512_permutexvar_epi64(to_front, limb)))))
    })
}

/// Doubles (x2 : z2) and adds it to (x3 : z3), whose difference is the base.
#[inline]
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn step(base: &Numbers, x2: &mut Numbers, z2: &mut Numbers, x3: &mut Numbers, z3: &mut Numbers) {
    let (a, b) = (add(x2, z2), sub(x2, z2));
    let (c, d) = (add(x3, z3), sub(x3, z3));
    let (da, cb) = (mul(&d, &a), mul(&c, &b));
    let (aa, bb) = (square(&a), square(&b));
    let e = sub(&aa, &bb);
    *x3 = square(&add(&da, &cb));
    *z3 = mul(base, &square(&sub(&da, &cb)));
    *x2 = mul(&aa, &bb);
    *z2 = mul(&e, &add_scaled(&bb, &e, all(CURVE)));
}

arithmetic!("avx512f,avx512dq,avx512vl,avx512ifma");

#[inline]
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn add(a: &Numbers, b: &Numbers) -> Numbers {
    carry(&std::array::from_fn(|limb| plus(a[limb], b[limb])))
}

#[inline]
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn sub(a: &Numbers, b: &Numbers) -> Numbers {
    carry(&std::array::from_fn(|limb| plus(a[limb], minus(all(TWICE_THE_PRIME[limb]), b[limb]))))
}

/// Swaps the numbers in the lanes that the mask names, in the same time whatever it is.
#[inline]
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn swap(lanes: __mmask8, a: &mut Numbers, b: &mut Numbers) {
    for (a, b) in a.iter_mut().zip(b) {
        (*a, *b) = (_mm512_mask_blend_epi64(lanes, *a, *b), _mm512_mask_blend_epi64(lanes, *b, *a));
    }
}

#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn gather(of_lane: impl Fn(usize) -> i64) -> Vector {
    let [a, b, c, d, e, f, g, h] = std::array::from_fn(of_lane);
    _mm512_setr_epi64(a, b, c, d, e, f, g, h)
}
