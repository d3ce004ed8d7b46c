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

/// Defines `multiply` for the `ladder` and `to_bytes` of a calling module that has [`inversion`] too.
macro_rules! shared_inversion {
    ($target_feature:meta) => {
        /// The u-coordinate of every product. All groups share one inversion (Montgomery's trick).
        #[$target_feature]
        pub(super) fn multiply(groups: &[[Factors<'_>; LANES]]) -> Vec<[[u8; 32]; LANES]> {
            // Each x is multiplied by the product of all earlier z.
            let (mut points, mut total) = (Vec::with_capacity(groups.len()), None);
            for group in groups {
                let [x, z] = ladder(group);
                points.push((x, z, total.map_or(x, |earlier| mul(&x, &earlier))));
                total = Some(total.map_or(z, |earlier| mul(&z, &earlier)));
            }
            // A point of small order would zero its whole lane. Its sender knows that, so the time reveals nothing.
            let is_zero = |lane: &[u8; 32]| bool::from(subtle::ConstantTimeEq::ct_eq(&lane[..], &[0; 32]));
            let Some(total) = total.filter(|total| !to_bytes(total).iter().any(is_zero)) else {
                return points.iter().map(|(x, z, _)| to_bytes(&mul(x, &invert(z)))).collect();
            };
            let (mut inverse, mut products) = (invert(&total), vec![[[0; 32]; LANES]; groups.len()]);
            for (product, (_, z, scaled)) in products.iter_mut().zip(&points).rev() {
                *product = to_bytes(&mul(scaled, &inverse));
                inverse = mul(&inverse, z);
            }
            products
        }
    };
}
