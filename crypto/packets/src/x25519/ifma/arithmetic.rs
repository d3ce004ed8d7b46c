//! Numbers modulo 2²⁵⁵−19 one in each 64-bit lane of vectors.
//!
//! A number is five limbs of 51 bits and a little. The processor multiplies the low 52 bits of its operands, so every
//! operand has to be below 2⁵² in each limb: `carry` sees to that after sums and differences.

use crate::x25519::encoding::MASK;

/// The limbs of twice the prime, from which any number can be subtracted.
pub(super) const TWICE_THE_PRIME: [i64; 5] = {
    let limb = (2 * MASK).cast_signed();
    [limb - 36, limb, limb, limb, limb]
};

/// Defines the arithmetic for a width of vectors, whose operations the calling module names.
macro_rules! arithmetic {
    ($features:tt) => {
        /// One number per lane.
        type Numbers = [Vector; 5];

        #[inline]
        #[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = $features))]
        fn mul(a: &Numbers, b: &Numbers) -> Numbers {
            // The high halves weigh 2⁵², which is twice the next limb.
            let mut sum = [zero(); 10];
            for i in 0..5 {
                for j in 0..5 {
                    sum[i + j + 1] = multiply_add_high(sum[i + j + 1], a[i], b[j]);
                }
            }
            sum = double(&sum);
            for i in 0..5 {
                for j in 0..5 {
                    sum[i + j] = multiply_add_low(sum[i + j], a[i], b[j]);
                }
            }
            reduce(&sum)
        }

        /// As `mul`, with the products that occur twice computed once.
        #[inline]
        #[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = $features))]
        fn square(a: &Numbers) -> Numbers {
            let mut sum = [zero(); 10];
            for i in 0..5 {
                for j in i + 1..5 {
                    sum[i + j + 1] = multiply_add_high(sum[i + j + 1], a[i], a[j]);
                }
            }
            sum = double(&sum);
            for i in 0..5 {
                sum[2 * i + 1] = multiply_add_high(sum[2 * i + 1], a[i], a[i]);
                for j in i + 1..5 {
                    sum[i + j] = multiply_add_low(sum[i + j], a[i], a[j]);
                }
            }
            sum = double(&sum);
            for i in 0..5 {
                sum[2 * i] = multiply_add_low(sum[2 * i], a[i], a[i]);
            }
            reduce(&sum)
        }

        #[inline]
        #[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = $features))]
        fn double(a: &[Vector; 10]) -> [Vector; 10] {
            a.map(|limb| shift_left::<1>(limb))
        }

        /// Folds the upper half of a product, whose limbs are below 2⁵⁷, onto the lower: 2²⁵⁵ = 19.
        #[inline]
        #[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = $features))]
        fn reduce(product: &[Vector; 10]) -> Numbers {
            carry(&std::array::from_fn(|limb| plus(product[limb], times(product[limb + 5], all(19)))))
        }

        /// Passes on what limbs have above 51 bits, once: limbs below 2⁶² come out below 2⁵¹ + 2¹⁶.
        #[inline]
        #[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = $features))]
        fn carry(a: &Numbers) -> Numbers {
            let mask = all(MASK.cast_signed());
            let over = a.map(|limb| shift_right::<51>(limb));
            std::array::from_fn(|limb| match limb {
                0 => multiply_add_low(and(a[0], mask), over[4], all(19)),
                _ => plus(and(a[limb], mask), over[limb - 1]),
            })
        }

        /// a + factor·b for factors below 2¹⁷.
        #[inline]
        #[cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = $features))]
        fn add_scaled(a: &Numbers, b: &Numbers, factor: Vector) -> Numbers {
            let over = b.map(|limb| shift_left::<1>(multiply_add_high(zero(), limb, factor)));
            carry(&std::array::from_fn(|limb| {
                let under = if limb == 0 { times(over[4], all(19)) } else { over[limb - 1] };
                multiply_add_low(plus(a[limb], under), b[limb], factor)
            }))
        }

        inversion!(cfg_attr(not(all(test, feature = "emulated-ifma")), target_feature(enable = $features)));
    };
}
