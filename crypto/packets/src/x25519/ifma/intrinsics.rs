//! The intrinsics of the IFMA ladders in plain Rust, so that their tests run on every processor. Where the instruction would drop
//! bits, these panic.
#![allow(non_camel_case_types, reason = "the names are those of std::arch")]

use std::array::from_fn;

pub(super) type __m256i = [i64; 4];
pub(super) type __m512i = [i64; 8];
pub(super) type __mmask8 = u8;

const LOW_52: i128 = (1 << 52) - 1;

fn lanes<const N: usize>(lane: impl Fn(usize) -> Option<i64>) -> [i64; N] {
    from_fn(|index| lane(index).filter(|value| *value >= 0).expect("a lane stays within 63 bits"))
}

fn product(a: i64, b: i64) -> i128 {
    assert_eq!((a | b) >> 52, 0, "an operand has more than 52 bits");
    i128::from(a) * i128::from(b)
}

pub(super) fn add<const N: usize>(a: [i64; N], b: [i64; N]) -> [i64; N] {
    lanes(|lane| a[lane].checked_add(b[lane]))
}

pub(super) fn and<const N: usize>(a: [i64; N], b: [i64; N]) -> [i64; N] {
    from_fn(|lane| a[lane] & b[lane])
}

pub(super) fn multiply<const N: usize>(a: [i64; N], b: [i64; N]) -> [i64; N] {
    lanes(|lane| a[lane].checked_mul(b[lane]))
}

pub(super) fn add_low<const N: usize>(sum: [i64; N], a: [i64; N], b: [i64; N]) -> [i64; N] {
    add(sum, lanes(|lane| (product(a[lane], b[lane]) & LOW_52).try_into().ok()))
}

pub(super) fn add_high<const N: usize>(sum: [i64; N], a: [i64; N], b: [i64; N]) -> [i64; N] {
    add(sum, lanes(|lane| (product(a[lane], b[lane]) >> 52).try_into().ok()))
}

pub(super) fn splat<const N: usize>(value: i64) -> [i64; N] {
    [value; N]
}

pub(super) fn zero<const N: usize>() -> [i64; N] {
    [0; N]
}

pub(super) fn first<const N: usize>(a: [i64; N]) -> i64 {
    a[0]
}

pub(super) fn permute<const N: usize>(order: [i64; N], a: [i64; N]) -> [i64; N] {
    order.map(|lane| a[usize::try_from(lane).expect("a lane's number")])
}

pub(super) fn blend<const N: usize>(mask: u8, unset: [i64; N], set: [i64; N]) -> [i64; N] {
    from_fn(|lane| if mask >> lane & 1 == 1 { set[lane] } else { unset[lane] })
}

pub(super) use self::{
    add as _mm256_add_epi64, add as _mm512_add_epi64, add_high as _mm256_madd52hi_epu64,
    add_high as _mm512_madd52hi_epu64, add_low as _mm256_madd52lo_epu64, add_low as _mm512_madd52lo_epu64,
    and as _mm256_and_si256, and as _mm512_and_si512, blend as _mm512_mask_blend_epi64,
    first as _mm256_castsi256_si128, first as _mm512_castsi512_si128, multiply as _mm256_mullo_epi64,
    multiply as _mm512_mullo_epi64, permute as _mm256_permutexvar_epi64, permute as _mm512_permutexvar_epi64,
    splat as _mm256_set1_epi64x, splat as _mm512_set1_epi64, zero as _mm256_setzero_si256,
    zero as _mm512_setzero_si512,
};

pub(super) fn _mm_cvtsi128_si64(first: i64) -> i64 {
    first
}

pub(super) fn _mm256_slli_epi64<const BITS: u32>(a: __m256i) -> __m256i {
    multiply(a, splat(1 << BITS))
}

pub(super) fn _mm512_slli_epi64<const BITS: u32>(a: __m512i) -> __m512i {
    multiply(a, splat(1 << BITS))
}

pub(super) fn _mm256_srli_epi64<const BITS: u32>(a: __m256i) -> __m256i {
    lanes(|lane| Some(a[lane] >> BITS))
}

pub(super) fn _mm512_srli_epi64<const BITS: u32>(a: __m512i) -> __m512i {
    lanes(|lane| Some(a[lane] >> BITS))
}

pub(super) fn _mm256_setr_epi64x(a: i64, b: i64, c: i64, d: i64) -> __m256i {
    [a, b, c, d]
}

#[allow(clippy::too_many_arguments, reason = "as in std::arch")]
pub(super) fn _mm512_setr_epi64(a: i64, b: i64, c: i64, d: i64, e: i64, f: i64, g: i64, h: i64) -> __m512i {
    [a, b, c, d, e, f, g, h]
}

pub(super) fn _mm512_sub_epi64(a: __m512i, b: __m512i) -> __m512i {
    lanes(|lane| a[lane].checked_sub(b[lane]))
}

pub(super) fn _mm512_test_epi64_mask(a: __m512i, b: __m512i) -> u8 {
    and(a, b).iter().rev().fold(0, |mask, lane| mask << 1 | u8::from(*lane != 0))
}

pub(super) fn _mm256_mask_add_epi64(others: __m256i, mask: u8, a: __m256i, b: __m256i) -> __m256i {
    add(blend(mask, others, a), blend(mask, zero(), b))
}

pub(super) fn _mm256_mask_sub_epi64(others: __m256i, mask: u8, a: __m256i, b: __m256i) -> __m256i {
    add(blend(mask, others, a), blend(mask, zero(), b.map(|lane| -lane)))
}

pub(super) fn _mm256_maskz_mov_epi64(mask: u8, a: __m256i) -> __m256i {
    blend(mask, zero(), a)
}

pub(super) fn _mm256_permute4x64_epi64<const ORDER: i32>(a: __m256i) -> __m256i {
    permute(from_fn(|lane| (ORDER >> (2 * lane) & 3).into()), a)
}

pub(super) fn _mm256_xor_si256(a: __m256i, b: __m256i) -> __m256i {
    from_fn(|lane| a[lane] ^ b[lane])
}
