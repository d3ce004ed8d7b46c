//! The sender's side of the shared secrets (1.3): one random secret gives a secret with every hop.
//!
//! Hop i shares X25519(bᵢ₋₁, … X25519(b₀, X25519(x, Pᵢ))) with the sender, where the b are blinding factors from the
//! secrets of the hops before. That is i + 1 multiplications of Pᵢ by clamped integers, 10 for four hops. One by their
//! product is enough, and gives the same bytes for every point P of the curve:
//!
//! - The curve has 8ℓ points, ℓ prime. 8P has an order that divides ℓ, so (N/8)·(8P) = (N/8 mod ℓ)·(8P).
//! - A clamped integer is a multiple of 8, so for a product N of them N/8 is an integer, and the line above is N·P.
//! - Between the multiplications X25519 keeps u alone. Both points with that u have the same multiples up to sign, and
//!   the point at infinity is written as 0, which is the point of order 2, whose multiples by 8 are infinity again.
//!
//! On the curve's twist, which has another order, the line does not hold: there the multiplications are made one by one.
//! No honest node's key is there.
//!
//! Several headers are made hop by hop together, because multiplications are faster together.

use curve25519_dalek::Scalar;
use curve25519_dalek::scalar::clamp_integer;
use zeroize::Zeroize;

use super::keys::HopSecrets;
use super::{ELEMENT_LEN, HeaderPlan, Hop, MAX_HOPS};
use crate::SecretKey;
use crate::x25519::{Factor, Point, Product, multiply, multiply_all};

/// What a header is made with.
pub(super) struct Schedule<'p> {
    plan: &'p HeaderPlan<'p>,
    /// The element for the first hop.
    pub(super) element: [u8; ELEMENT_LEN],
    /// What is shared with each hop.
    pub(super) secrets: Vec<HopSecrets>,
    /// x and the blinding factors, before clamping.
    factors: Vec<[u8; 32]>,
    /// An eighth of the product of the clamped factors, or the product of the others in versions that do not clamp,
    /// modulo the group's order.
    product: Scalar,
}

impl<'p> Schedule<'p> {
    /// The schedules of all plans, each with a secret x.
    pub(super) fn all(plans: &'p [HeaderPlan<'p>], secrets: &[SecretKey]) -> Vec<Self> {
        let mut schedules: Vec<_> = plans.iter().zip(secrets).map(|(plan, secret)| Self::new(plan, secret)).collect();
        let base = Point::base();
        for index in 0..MAX_HOPS {
            let (mut waiting, hops): (Vec<_>, Vec<&Hop>) = schedules
                .iter_mut()
                .filter_map(|schedule| schedule.plan.route.get(index).map(|hop| (schedule, hop)))
                .unzip();
            let of_hops = waiting.iter().zip(&hops).map(|(schedule, hop)| schedule.product_with(hop));
            let of_elements = waiting.iter().filter(|_| index == 0).map(|schedule| (&base, schedule.first_factor()));
            let products: Vec<_> = of_hops.chain(of_elements).collect();
            let results = multiply_all(&products);
            drop(products);
            let (shared, elements) = results.split_at(hops.len());
            waiting.iter_mut().zip(elements).for_each(|(schedule, element)| schedule.element = *element);
            waiting.iter_mut().zip(hops).zip(shared).for_each(|((schedule, hop), shared)| schedule.push(hop, *shared));
        }
        schedules
    }

    fn new(plan: &'p HeaderPlan<'p>, secret: &SecretKey) -> Self {
        let x = *secret.as_bytes();
        let product = if plan.version.blinds_modulo_order() { x } else { eighth(&clamp_integer(x)) };
        Self {
            plan,
            element: [0; ELEMENT_LEN],
            secrets: Vec::with_capacity(plan.route.len()),
            factors: vec![x],
            product: Scalar::from_bytes_mod_order(product),
        }
    }

    fn first_factor(&self) -> Factor {
        if self.plan.version.blinds_modulo_order() {
            Factor::Reduced(self.product)
        } else {
            Factor::Clamped(self.factors[0])
        }
    }

    /// The multiplication that gives what is shared with the next hop, or the first of them.
    fn product_with(&self, hop: &'p Hop) -> Product<'p> {
        match &hop.key.times_eight {
            _ if self.plan.version.blinds_modulo_order() => (&hop.key.point, Factor::Reduced(self.product)),
            Some(times_eight) => (times_eight, Factor::Reduced(self.product)),
            None => (&hop.key.point, Factor::Clamped(self.factors[0])),
        }
    }

    /// Takes the result of that multiplication.
    fn push(&mut self, hop: &Hop, mut shared: [u8; 32]) {
        let modulo_order = self.plan.version.blinds_modulo_order();
        if !modulo_order && hop.key.times_eight.is_none() {
            for factor in &self.factors[1..] {
                shared = multiply(&Point::new(shared), Factor::Clamped(*factor));
            }
        }
        let secrets = HopSecrets::expand(&shared);
        let factor = *secrets.blinding();
        self.product *= Scalar::from_bytes_mod_order(if modulo_order { factor } else { clamp_integer(factor) });
        self.factors.push(factor);
        self.secrets.push(secrets);
    }
}

impl Drop for Schedule<'_> {
    fn drop(&mut self) {
        self.factors.zeroize();
        self.product.zeroize();
    }
}

/// An eighth of a multiple of 8.
fn eighth(integer: &[u8; 32]) -> [u8; 32] {
    std::array::from_fn(|index| integer[index] >> 3 | integer.get(index + 1).map_or(0, |above| above << 5))
}
