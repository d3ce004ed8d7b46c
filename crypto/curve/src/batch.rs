//! Many pairing equations checked as one, each with its own random weight.

use std::borrow::Cow;
use std::ops::Mul;

use rand_core::{CryptoRng, RngCore};

use crate::{G1, G1Affine, G2Affine, G2Prepared, Point, Scalar, multi_miller_loop};

/// Points that are prepared at a time: their lines should stay in the processor's cache.
const PREPARED_AT_ONCE: usize = 24;

/// Random 128-bit weights: errors in different equations cancel with probability 2^−128 at most.
pub fn random_weights<R: RngCore + CryptoRng + ?Sized>(count: usize, rng: &mut R) -> Vec<Scalar> {
    (0..count).map(|_| Scalar::random_weight(rng)).collect()
}

/// A weighted product of pairings that must be one. Terms with a common G2 point are merged into one Miller loop:
/// name such points in [`PairingBatch::new`] and refer to them by position.
#[derive(Debug)]
pub struct PairingBatch<'a> {
    fixed: Vec<(&'a G2Prepared, Vec<G1Affine>, Vec<Scalar>)>,
    loose: Vec<(G1Affine, Scalar, G2Affine)>,
}

impl<'a> PairingBatch<'a> {
    /// A product over the G2 points `fixed` and whatever is added later.
    pub fn new(fixed: &[&'a G2Prepared]) -> Self {
        Self { fixed: fixed.iter().map(|point| (*point, Vec::new(), Vec::new())).collect(), loose: Vec::new() }
    }

    /// Multiplies by `e(weight·p, fixed[position])`.
    ///
    /// # Panics
    /// If there is no fixed point at `position`.
    pub fn add_fixed(&mut self, position: usize, p: G1Affine, weight: Scalar) {
        let (_, points, weights) = &mut self.fixed[position];
        points.push(p);
        weights.push(weight);
    }

    /// Multiplies by e(weight·p, q).
    pub fn add(&mut self, p: G1Affine, weight: Scalar, q: G2Affine) {
        self.loose.push((p, weight, q));
    }

    /// Whether the product is one: a sum per fixed point, Miller loops over many terms each, one final exponentiation.
    pub fn is_one(&self) -> bool {
        let mut firsts: Vec<G1> = self.fixed.iter().map(|(_, points, weights)| G1::msm(points, weights)).collect();
        firsts.extend(self.loose.iter().map(|(p, weight, _)| G1::msm(&[*p], &[*weight])));
        let firsts = G1::batch_to_affine(&firsts);
        let fixed = self.fixed.iter().map(|(q, _, _)| Cow::Borrowed(*q));
        let mut seconds = fixed.chain(self.loose.iter().map(|(_, _, q)| Cow::Owned(G2Prepared::from(q))));
        let loops = firsts.chunks(PREPARED_AT_ONCE).map(|firsts| {
            let seconds: Vec<_> = seconds.by_ref().take(firsts.len()).collect();
            multi_miller_loop(&firsts.iter().zip(seconds.iter().map(Cow::as_ref)).collect::<Vec<_>>())
        });
        loops.reduce(Mul::mul).is_none_or(|product| product.final_exponentiation().is_one())
    }
}
