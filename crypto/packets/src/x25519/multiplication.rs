//! Multiplications of points that are given and wanted as u-coordinates, one or many, as fast as the processor can.
//!
//! The definition is the ladder of RFC 7748, which takes any 32 bytes for a u-coordinate. On x86-64, `engine` chooses
//! among vector code for it and s2n-bignum's single products. For a factor or processor that the latter lacks, the curve's
//! Edwards form is used, because several doublings share an addition there.
//! The same bytes come out for every point of the curve:
//!
//! - Both points with a u-coordinate have an Edwards form. Which of them is taken does not matter, since u(−P) = u(P).
//! - Its addition formulas are complete, so points of small order are no exception, and integers are not reduced unless
//!   they were given so.
//! - Infinity and the point of order 2 come out as u = 0, as from the ladder.
//!
//! The other half of all u-coordinates belongs to the curve's twist, which has no such form: they take the ladder. Only
//! the point, which is public, decides the way.

use std::sync::OnceLock;

use curve25519_dalek::constants::X25519_BASEPOINT;
use curve25519_dalek::scalar::clamp_integer;
use curve25519_dalek::{EdwardsPoint, MontgomeryPoint, Scalar};
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

/// A point, which remembers its Edwards form once that was needed.
#[derive(Clone, Debug)]
pub(crate) struct Point {
    u: [u8; 32],
    edwards: OnceLock<Option<EdwardsPoint>>,
}

impl Point {
    /// The point whose multiples are public keys.
    pub(crate) const fn base() -> Self {
        Self::new(X25519_BASEPOINT.0)
    }

    /// The point with this u-coordinate.
    pub(crate) const fn new(u: [u8; 32]) -> Self {
        Self { u, edwards: OnceLock::new() }
    }

    /// A point whose Edwards form is known, also to all its clones: finding it takes an inversion and a square root.
    pub(crate) fn of_edwards(point: EdwardsPoint) -> Self {
        Self { u: point.to_montgomery().to_bytes(), edwards: OnceLock::from(Some(point)) }
    }

    #[cfg(target_arch = "x86_64")]
    pub(super) const fn u(&self) -> &[u8; 32] {
        &self.u
    }

    pub(super) fn is_base(&self) -> bool {
        self.u == X25519_BASEPOINT.0
    }

    /// Nothing for points of the twist.
    #[cfg_attr(not(target_arch = "x86_64"), allow(dead_code, reason = "without AVX2 the ladder is faster"))]
    fn edwards(&self) -> Option<&EdwardsPoint> {
        self.edwards.get_or_init(|| MontgomeryPoint(self.u).to_edwards(0)).as_ref()
    }
}

/// What a point is multiplied by.
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub(crate) enum Factor {
    /// These bytes, clamped as X25519 has it.
    Clamped([u8; 32]),
    /// A number modulo the group's order, taken as the integer that it is.
    Reduced(Scalar),
}

/// A multiplication to be made.
pub(crate) type Product<'p> = (&'p Point, Factor);

/// The u-coordinate of one product.
pub(crate) fn multiply(point: &Point, factor: Factor) -> [u8; 32] {
    multiply_all(&[(point, factor)])[0]
}

/// The u-coordinates of all products, in a time that does not depend on the factors.
pub(crate) fn multiply_all(products: &[Product<'_>]) -> Vec<[u8; 32]> {
    #[cfg(target_arch = "x86_64")]
    return super::engine::FASTEST.multiply_all(products);
    #[cfg(not(target_arch = "x86_64"))]
    products.iter().map(by_ladder).collect()
}

impl Factor {
    #[cfg_attr(not(target_arch = "x86_64"), allow(dead_code, reason = "only vector code takes the bytes"))]
    pub(super) fn integer(&self) -> Zeroizing<[u8; 32]> {
        Zeroizing::new(match self {
            Self::Clamped(bytes) => clamp_integer(*bytes),
            Self::Reduced(scalar) => scalar.to_bytes(),
        })
    }
}

#[cfg_attr(not(target_arch = "x86_64"), allow(dead_code, reason = "without AVX2 the ladder is faster"))]
pub(super) fn by_edwards_form(product: &Product<'_>) -> [u8; 32] {
    let (point, factor) = product;
    if point.is_base() {
        return by_ladder(product);
    }
    match (point.edwards(), factor) {
        (Some(point), Factor::Clamped(bytes)) => point.mul_clamped(*bytes).to_montgomery().to_bytes(),
        (Some(point), Factor::Reduced(scalar)) => (point * scalar).to_montgomery().to_bytes(),
        (None, _) => by_ladder(product),
    }
}

/// The definition, but for the base, of whose multiples there is a table.
pub(super) fn by_ladder((point, factor): &Product<'_>) -> [u8; 32] {
    let is_base = point.is_base();
    let point = MontgomeryPoint(point.u);
    let product = match factor {
        Factor::Clamped(bytes) if is_base => MontgomeryPoint::mul_base_clamped(*bytes),
        Factor::Clamped(bytes) => point.mul_clamped(*bytes),
        Factor::Reduced(scalar) if is_base => MontgomeryPoint::mul_base(scalar),
        Factor::Reduced(scalar) => point * scalar,
    };
    product.to_bytes()
}

#[cfg(test)]
mod tests {
    use rand::{Rng, SeedableRng};
    use rand_chacha::ChaCha20Rng;

    use super::*;
    use crate::sphinx::unusual;

    type Multiply = Box<dyn Fn(&[Product<'_>]) -> Vec<[u8; 32]>>;

    fn engines() -> Vec<Multiply> {
        let mut engines: Vec<Multiply> = vec![Box::new(|products| products.iter().map(by_ladder).collect())];
        #[cfg(target_arch = "x86_64")]
        for engine in super::super::engine::all() {
            engines.push(Box::new(move |products| engine.multiply_all(products)));
        }
        engines
    }

    /// RFC 7748, 5.2: each result is the next integer, and that one the next point.
    #[test]
    fn every_way_gives_the_iterated_vector_of_the_rfc() {
        for engine in engines() {
            let (mut integer, mut u) = (X25519_BASEPOINT.0, X25519_BASEPOINT.0);
            for round in 0..1000 {
                let point = Point::new(u);
                let products = engine(&vec![(&point, Factor::Clamped(integer)); 4]);
                (integer, u) = (products[round % 4], integer);
            }
            assert_eq!(hex::encode(integer), "684cf59ba83309552800ef566f2f4d3c1c3887c49360e3875f2eb94d99532c51");
        }
    }

    /// In batches of every length, so that the last products of each take every way there is.
    #[test]
    fn every_way_gives_the_bytes_of_the_definition() {
        let rng = &mut ChaCha20Rng::from_seed([1; 32]);
        let mut points: Vec<_> = unusual::numbers(rng).into_iter().map(Point::new).collect();
        points.insert(0, Point::base());
        let factor = |index: usize| match index % 3 {
            0 => Factor::Reduced(Scalar::from_bytes_mod_order(rng.r#gen())),
            _ => Factor::Clamped(rng.r#gen()),
        };
        let products: Vec<_> = points.iter().zip((0..).map(factor)).collect();
        let definition = |(point, factor): &Product<'_>| {
            let bits = (0..256).rev().map(|bit| factor.integer()[bit / 8] >> (bit % 8) & 1 == 1);
            MontgomeryPoint(point.u).mul_bits_be(bits).to_bytes()
        };
        let expected: Vec<_> = products.iter().map(definition).collect();
        assert_eq!(products.iter().map(by_edwards_form).collect::<Vec<_>>(), expected);
        for (index, engine) in engines().into_iter().enumerate() {
            for len in (1..=9).chain([19, 32]) {
                let batches = products.chunks(len);
                assert_eq!(batches.flat_map(&engine).collect::<Vec<_>>(), expected, "engine {index}");
            }
        }
    }
}
