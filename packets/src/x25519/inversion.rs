//! Inverses modulo 2²⁵⁵−19, in any form of numbers.

/// Defines `invert` for the `Numbers`, `mul` and `square` of the calling module.
macro_rules! inversion {
    ($target_feature:meta) => {
        /// a to the power p − 2: the inverse, and 0 for 0.
        #[$target_feature]
        fn invert(a: &Numbers) -> Numbers {
            let a2 = square(a);
            let a9 = mul(a, &squares(&a2, 2));
            let a11 = mul(&a2, &a9);
            // Exponents of so many ones.
            let ones5 = mul(&a9, &square(&a11));
            let ones10 = mul(&ones5, &squares(&ones5, 5));
            let ones20 = mul(&ones10, &squares(&ones10, 10));
            let ones40 = mul(&ones20, &squares(&ones20, 20));
            let ones50 = mul(&ones10, &squares(&ones40, 10));
            let ones100 = mul(&ones50, &squares(&ones50, 50));
            let ones200 = mul(&ones100, &squares(&ones100, 100));
            let ones250 = mul(&ones50, &squares(&ones200, 50));
            mul(&a11, &squares(&ones250, 5))
        }

        #[$target_feature]
        fn squares(a: &Numbers, count: usize) -> Numbers {
            (0..count).fold(*a, |a, _| square(&a))
        }
    };
}
