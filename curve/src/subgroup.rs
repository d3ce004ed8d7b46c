//! Hundreds of G1 points decoded with 81 subgroup checks in all. That check is three quarters of what a point costs to decode.
//!
//! A point of the curve is one of the subgroup plus one whose order divides the cofactor, which is odd. Where that second part t
//! is not the identity, −t, 0 and t differ, so whatever the other points add, at most one of the three factors −1, 0, 1 brings a
//! sum of all into the subgroup. Larger factors would gain nothing: 3 divides the cofactor.

use crate::{CurveError, G1, G1Affine, Point, backend};
use rand_core::{CryptoRng, RngCore};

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
    // Sixteen bits for each factor: what remains modulo 3 is uniform enough for the bound.
    let mut random = vec![[0; 2]; points.len()];
    let sums = (0..SUMS).map(|_| {
        rng.fill_bytes(random.as_flattened_mut());
        let terms = points.iter().zip(&random).filter_map(|(point, random)| match u16::from_le_bytes(*random) % 3 {
            0 => None,
            1 => Some(*point),
            _ => Some(-*point),
        });
        G1::sum_affine(&terms.collect::<Vec<_>>())
    });
    G1::batch_to_affine(&sums.collect::<Vec<_>>()).iter().all(in_subgroup)
}
