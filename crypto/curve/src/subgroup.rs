//! Hundreds of G1 points decoded with 81 subgroup checks in all. That check is three quarters of what a point costs to decode.
//!
//! A point of the curve is one of the subgroup plus one whose order divides the cofactor, which is odd. Where that second part t
//! is not the identity, −t, 0 and t differ, so whatever the other points add, at most one of the three factors −1, 0, 1 brings a
//! sum of all into the subgroup. Larger factors would gain nothing: 3 divides the cofactor.

use rand_core::{CryptoRng, RngCore};

use crate::{CurveError, G1, G1Affine, Point, backend};

/// Random sums that must be in the subgroup: 3^−81 < 2^−128.
const SUMS: usize = 81;
/// Up to so many points, checking each is faster.
const FEW: usize = 128;

/// Decodes points of G1. The default one is [`G1Affine::from_bytes`]; the other is lent by [`G1Decoder::together`].
#[derive(Debug, Default)]
pub struct G1Decoder {
    unchecked: Option<Vec<G1Affine>>,
}

impl G1Decoder {
    /// What `read` gives with the default decoder, except with probability 2^−128, and faster from about 150 points on.
    ///
    /// Within `read`, points may be outside the subgroup: it must only put them into its result. If anything is wrong it is
    /// called again with the default decoder, so the error names the same place.
    ///
    /// # Errors
    /// Those of `read`.
    pub fn together<T, E, R: RngCore + CryptoRng + ?Sized>(
        read: impl Fn(&mut Self) -> Result<T, E>,
        rng: &mut R,
    ) -> Result<T, E> {
        let mut decoder = Self { unchecked: Some(Vec::new()) };
        match read(&mut decoder) {
            Ok(value) if decoder.unchecked.is_some_and(|points| all_in_subgroup(&points, rng)) => Ok(value),
            _ => read(&mut Self::default()),
        }
    }

    /// The point with this encoding.
    ///
    /// # Errors
    /// [`CurveError::NotAPoint`].
    pub fn decode(&mut self, bytes: &[u8; G1Affine::LEN]) -> Result<G1Affine, CurveError> {
        let is_identity = bytes[0] & 0x40 != 0;
        let Some(unchecked) = self.unchecked.as_mut().filter(|_| !is_identity) else {
            return G1Affine::from_bytes(bytes);
        };
        let point = Option::from(backend::G1Affine::from_compressed_unchecked(bytes)).map(G1Affine);
        point.inspect(|point| unchecked.push(*point)).ok_or(CurveError::NotAPoint { kind: "G1 point" })
    }
}

fn all_in_subgroup<R: RngCore + CryptoRng + ?Sized>(points: &[G1Affine], rng: &mut R) -> bool {
    let in_subgroup = |point: &G1Affine| bool::from(point.0.is_torsion_free());
    if points.len() <= FEW {
        return points.iter().all(in_subgroup);
    }
    let sums: Vec<G1> = (0..SUMS / 3).flat_map(|_| three_sums(points, rng)).collect();
    G1::batch_to_affine(&sums).iter().all(in_subgroup)
}

/// Each point goes into one of 27 buckets, whose number in base 3 gives its factor in each sum.
///
/// Not by [`Point::sum_affine`], which is wrong outside the subgroup.
fn three_sums<R: RngCore + CryptoRng + ?Sized>(points: &[G1Affine], rng: &mut R) -> [G1; 3] {
    // Sixteen bits for each: what remains modulo 27 is uniform enough for the bound.
    let mut random = vec![[0; 2]; points.len()];
    rng.fill_bytes(random.as_flattened_mut());
    let mut buckets = [G1::identity(); 27];
    for (point, random) in points.iter().zip(random) {
        buckets[usize::from(u16::from_le_bytes(random) % 27)] += *point;
    }
    [1, 3, 9].map(|place| {
        buckets.iter().enumerate().fold(G1::identity(), |sum, (number, bucket)| match number / place % 3 {
            0 => sum,
            1 => sum + *bucket,
            _ => sum - *bucket,
        })
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use rand_chacha::ChaCha20Rng;
    use rand_chacha::rand_core::SeedableRng;

    use super::*;

    /// Among equal points, parts of a sum are the identity or of order 3 all the time.
    #[test]
    fn a_point_beside_the_subgroup_passes_one_sum_in_three_whatever_the_others_are() {
        let generator_plus_order_3 =
            "85020378a6838af221e734b3a81940eb3ff19c2a7f8cf26150dfc38fc41c37551dc92bb5593d30d4dfc2ee4bb09ad05b";
        let bytes = hex::decode(generator_plus_order_3).unwrap().try_into().unwrap();
        let beside = G1Decoder { unchecked: Some(Vec::new()) }.decode(&bytes).unwrap();
        let points = [vec![G1Affine::generator(); 499], vec![beside]].concat();
        let mut rng = ChaCha20Rng::seed_from_u64(1);
        let mut passed = [0; 4];
        for _ in 0..540 {
            let sums = three_sums(&points, &mut rng);
            passed[sums.iter().filter(|sum| bool::from(sum.to_affine().0.is_torsion_free())).count()] += 1;
        }
        // Independently of each other: 8, 12, 6 and 1 in 27 pass none, one, two and all three.
        for (got, expected) in passed.into_iter().zip([160_u32, 240, 120, 20]) {
            assert!(expected.abs_diff(got) <= 4 * expected.isqrt(), "{passed:?}");
        }
    }
}
