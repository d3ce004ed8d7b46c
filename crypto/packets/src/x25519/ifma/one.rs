//! One ladder, whose four coordinates lie side by side: x2, z2, x3, z3.

use super::arithmetic::TWICE_THE_PRIME;
use super::intrinsics::{
    __m256i as Vector, _mm_cvtsi128_si64, _mm256_add_epi64 as plus, _mm256_and_si256 as and, _mm256_castsi256_si128,
    _mm256_madd52hi_epu64 as multiply_add_high, _mm256_madd52lo_epu64 as multiply_add_low, _mm256_mask_add_epi64,
    _mm256_mask_sub_epi64, _mm256_maskz_mov_epi64, _mm256_mullo_epi64 as times, _mm256_permute4x64_epi64,
    _mm256_permutexvar_epi64, _mm256_set1_epi64x as all, _mm256_setr_epi64x, _mm256_setzero_si256 as zero,
    _mm256_slli_epi64 as shift_left, _mm256_srli_epi64 as shift_right, _mm256_xor_si256,
};
use super::{CURVE, Factors};
use crate::x25519::encoding::{MASK, canonical, limb_of};

/// The u-coordinate of the product.
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
pub(super) fn multiply((point, integer): Factors<'_>) -> [u8; 32] {
    let numbers = |[x2, z2, x3, z3]: [[i64; 5]; 4]| -> Numbers {
        std::array::from_fn(|limb| _mm256_setr_epi64x(x2[limb], z2[limb], x3[limb], z3[limb]))
    };
    let (none, one) = ([0; 5], [1, 0, 0, 0, 0]);
    let base = std::array::from_fn(|limb| limb_of(point, limb));
    let last_factors = numbers([one, one, one, base]);
    let mut ladder = numbers([one, none, base, one]);
    let mut swapped = 0;
    for bit in (0..255).rev() {
        let set = integer[bit / 8] >> (bit % 8) & 1;
        ladder = step(&swap(set ^ swapped, &ladder), &last_factors);
        swapped = set;
    }
    let ladder = swap(swapped, &ladder);
    let z2 = permute::<0b01_01_01_01>(&ladder);
    let u = mul(&ladder, &invert(&z2));
    canonical(u.map(|limb| _mm_cvtsi128_si64(_mm256_castsi256_si128(limb))))
}

/// Doubles (x2 : z2) and adds it to (x3 : z3). Comments name the four lanes.
#[inline]
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn step(ladder: &Numbers, last_factors: &Numbers) -> Numbers {
    // a = x2 + z2, b = x2 − z2, c = x3 + z3, d = x3 − z3
    let abcd = add_or_sub::<0b1111>(&permute::<0b10_10_00_00>(ladder), &permute::<0b11_11_01_01>(ladder));
    // a², b², cb, da
    let products = mul(&abcd, &permute::<0b00_01_01_00>(&abcd));
    let second = permute::<0b10_10_01_01>(&products);
    // a², e = a² − b², da + cb, da − cb
    let left = add_or_sub::<0b1110>(&permute::<0b11_11_00_00>(&products), &second);
    // b², b² + 121666·e, da + cb, da − cb
    let right =
        add_scaled(&second.map(|limb| _mm256_maskz_mov_epi64(0b0011, limb)), &left, _mm256_setr_epi64x(0, CURVE, 1, 1));
    // The new x2, z2, x3, and z3 once it is multiplied by the base.
    mul(&mul(&left, &right), last_factors)
}

arithmetic!("avx512f,avx512dq,avx512vl,avx512ifma");

/// a + b, a − b, a + b, a − b in the lanes of `LANES`, a in the others.
#[inline]
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn add_or_sub<const LANES: u8>(a: &Numbers, b: &Numbers) -> Numbers {
    carry(&std::array::from_fn(|limb| {
        let signed = _mm256_mask_sub_epi64(b[limb], 0b1010, all(TWICE_THE_PRIME[limb]), b[limb]);
        _mm256_mask_add_epi64(a[limb], LANES, a[limb], signed)
    }))
}

/// Swaps x2 with x3 and z2 with z3 if the bit is set, in the same time whatever it is.
#[inline]
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn swap(bit: u8, ladder: &Numbers) -> Numbers {
    let order = _mm256_xor_si256(_mm256_setr_epi64x(0, 1, 2, 3), all(i64::from(bit) << 1));
    ladder.map(|limb| _mm256_permutexvar_epi64(order, limb))
}

/// Takes for each lane, from the right, the lane that two bits name.
#[inline]
#[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = "avx512f,avx512dq,avx512vl,avx512ifma"))]
fn permute<const ORDER: i32>(a: &Numbers) -> Numbers {
    a.map(|limb| _mm256_permute4x64_epi64::<ORDER>(limb))
}
