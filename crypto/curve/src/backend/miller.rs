//! Miller loops over stored lines, with one chain of squarings for all terms.
//!
//! blst has either: stored lines for one term, or shared squarings with lines that are made anew. A product in which some
//! points of G2 come again and again needs both; making the lines is a third of what a term costs.
#![allow(unsafe_code, reason = "blst is C; every call passes references to initialised field elements")]

use blst::{blst_fp, blst_fp6, blst_fp12};
use group::prime::PrimeCurveAffine;
use zeroize::Zeroize;

use super::{G1Affine, G2Affine, MillerLoop, Z};

/// A tangent for each bit of |z| below the highest, and a chord for each of them that is set.
const LINES: usize = (Z.ilog2() + Z.count_ones() - 1) as usize;
const _: () = assert!(LINES == 68, "blst writes as many");

/// The lines of a G2 point's Miller loop in the order of their use, 19 KiB; none for the identity.
#[derive(Clone)]
pub(crate) struct Prepared(Vec<blst_fp6>);

impl From<&G2Affine> for Prepared {
    fn from(point: &G2Affine) -> Self {
        if point.is_identity().into() {
            return Self(Vec::new());
        }
        let mut lines = vec![blst_fp6::default(); LINES];
        // SAFETY: blst writes 68 lines, one for each step of the loop, and there is room for as many.
        unsafe { blst::blst_precompute_lines(lines.as_mut_ptr(), point.as_ref()) };
        Self(lines)
    }
}

/// The lines tell the point, and a decryption key consists of such points.
impl Drop for Prepared {
    fn drop(&mut self) {
        let coefficients = self.0.iter_mut().flat_map(|line| &mut line.fp2).flat_map(|pair| &mut pair.fp);
        coefficients.for_each(|coefficient| coefficient.l.zeroize());
    }
}

/// Product of the Miller loops of all terms; terms with an identity contribute one.
pub(crate) fn multi_miller_loop(terms: &[(&G1Affine, &Prepared)]) -> MillerLoop {
    let terms: Vec<Term<'_>> = terms.iter().filter_map(|(p, q)| Term::new(p, q)).collect();
    let mut product = blst_fp12::default();
    let in_place = &raw mut product;
    let mut step = 0;
    for bit in (0..Z.ilog2()).rev() {
        // SAFETY: see the module's allow; blst allows its output to be one of its inputs.
        unsafe { blst::blst_fp12_sqr(in_place, in_place) };
        // The tangent, and the chord if the bit is set.
        for _ in 0..=(Z >> bit & 1) {
            for term in &terms {
                // SAFETY: as above.
                unsafe { blst::blst_fp12_mul_by_xy00z0(in_place, in_place, &term.line(step)) };
            }
            step += 1;
        }
    }
    // SAFETY: see the module's allow. The loop ran over |z|, and z is negative.
    unsafe { blst::blst_fp12_conjugate(in_place) };
    MillerLoop(product)
}

struct Term<'a> {
    lines: &'a [blst_fp6],
    /// −2x and 2y of the G1 point: blst leaves these factors out of a line's second and third coefficient.
    factors: [blst_fp; 2],
}

impl<'a> Term<'a> {
    /// `None` if one of the points is the identity.
    fn new(p: &G1Affine, q: &'a Prepared) -> Option<Self> {
        if q.0.is_empty() || p.is_identity().into() {
            return None;
        }
        let (p, mut factors) = (p.as_ref(), [blst_fp::default(); 2]);
        let mut minus_x = blst_fp::default();
        // SAFETY: see the module's allow.
        unsafe {
            blst::blst_fp_cneg(&mut minus_x, &p.x, true);
            blst::blst_fp_add(&mut factors[0], &minus_x, &minus_x);
            blst::blst_fp_add(&mut factors[1], &p.y, &p.y);
        }
        Some(Self { lines: &q.0, factors })
    }

    /// The line of a step at the G1 point: the three coefficients of its value that are not zero.
    fn line(&self, step: usize) -> blst_fp6 {
        let stored = &self.lines[step];
        let mut line = *stored;
        for ((pair, stored), factor) in line.fp2[1..].iter_mut().zip(&stored.fp2[1..]).zip(&self.factors) {
            for (coefficient, stored) in pair.fp.iter_mut().zip(&stored.fp) {
                // SAFETY: see the module's allow.
                unsafe { blst::blst_fp_mul(coefficient, stored, factor) };
            }
        }
        line
    }
}

#[cfg(test)]
mod tests {
    use rand_chacha::ChaCha20Rng;
    use rand_chacha::rand_core::SeedableRng;

    use super::*;
    use crate::{G1, G2, Point};

    /// The form of blst's lines is in none of its documents, so a new release may change it.
    #[test]
    fn the_loop_gives_what_blst_gives_term_by_term() {
        let mut rng = ChaCha20Rng::seed_from_u64(1);
        let mut pairs: Vec<_> =
            (0..3).map(|_| (G1::random(&mut rng).to_affine().0, G2::random(&mut rng).to_affine().0)).collect();
        let each = pairs.iter().map(|(p, q)| blst_fp12::miller_loop(q.as_ref(), p.as_ref()));
        let expected = each.fold(blst_fp12::default(), |product, factor| product * factor);
        pairs.extend([(G1Affine::identity(), G2Affine::generator()), (G1Affine::generator(), G2Affine::identity())]);
        let prepared: Vec<_> = pairs.iter().map(|(_, q)| Prepared::from(q)).collect();
        let terms: Vec<_> = pairs.iter().map(|(p, _)| p).zip(&prepared).collect();
        assert_eq!(multi_miller_loop(&terms).0, expected);
    }
}
