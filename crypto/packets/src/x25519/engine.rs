//! Which code makes the products on this processor. Its features do not tell which is fastest: four AVX2 ladders beat four
//! single products on an EPYC, and lose on a Skylake. So each process times the candidates once, on public values.

use std::hint::black_box;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use super::encoding::Factors;
use super::multiplication::{Factor, Point, Product, by_edwards_form, by_ladder};
use super::{avx2, ifma, s2n};

/// Each candidate's shortest time in so many rounds counts, because the others include cold caches and other threads.
const ROUNDS: usize = 5;

pub(super) static FASTEST: LazyLock<Engine> = LazyLock::new(Engine::measure);

/// Code for single products and, where it is faster, code for groups.
#[derive(Clone, Copy, Debug)]
pub(super) struct Engine {
    single: Single,
    /// With the smallest number of products for which a whole group is faster than making them singly.
    vector: Option<(Vector, usize)>,
}

type Single = fn(&Product<'_>) -> [u8; 32];

/// Code that makes `lanes` products at once, and takes any multiple of that number.
#[derive(Clone, Copy, Debug)]
struct Vector {
    lanes: usize,
    multiply: fn(&[Factors<'_>]) -> Vec<[u8; 32]>,
}

const AVX2: Vector =
    Vector { lanes: avx2::LANES, multiply: |factors| avx2::multiply_fours(factors.as_chunks().0).into_flattened() };
const IFMA: Vector =
    Vector { lanes: ifma::LANES, multiply: |factors| ifma::multiply_eights(factors.as_chunks().0).into_flattened() };

impl Engine {
    pub(super) fn multiply_all(&self, products: &[Product<'_>]) -> Vec<[u8; 32]> {
        let (grouped, rest) = products.split_at(self.grouped(products.len()));
        let mut results = self.vector.map_or_else(Vec::new, |(vector, _)| vector.multiply_all(grouped));
        results.extend(rest.iter().map(self.single));
        results
    }

    /// How many of so many products are made in groups.
    fn grouped(&self, count: usize) -> usize {
        let Some((vector, min_products)) = self.vector else { return 0 };
        let beyond = count % vector.lanes;
        if beyond < min_products { count - beyond } else { count }
    }

    fn measure() -> Self {
        let (singles, vectors) = candidates();
        let mut singles: Vec<_> = singles.into_iter().map(|single| (single, Duration::MAX)).collect();
        let mut vectors: Vec<_> = vectors.into_iter().map(|vector| (vector, Duration::MAX)).collect();
        for _ in 0..ROUNDS {
            for (single, shortest) in &mut singles {
                *shortest = time(|product| single(&product)).min(*shortest);
            }
            for (vector, shortest) in &mut vectors {
                *shortest = time(|product| vector.multiply_all(&[product])).min(*shortest);
            }
        }
        Self::choose(&singles, &vectors)
    }

    /// From the times of one product and of one group.
    fn choose(singles: &[(Single, Duration)], vectors: &[(Vector, Duration)]) -> Self {
        let &(single, one) = singles.iter().min_by_key(|(_, time)| time).expect("every processor has a candidate");
        let fastest = vectors.iter().min_by_key(|(vector, group)| group.as_nanos() / vector.lanes as u128);
        let vector = fastest.and_then(|&(vector, group)| {
            let is_faster = |count: &usize| group.as_nanos() < one.as_nanos() * *count as u128;
            // A lone product stays with the single code, which has a table for the base.
            Some((vector, (2..=vector.lanes).find(is_faster)?))
        });
        Self { single, vector }
    }
}

impl Vector {
    /// The last product is repeated to fill its group.
    fn multiply_all(self, products: &[Product<'_>]) -> Vec<[u8; 32]> {
        let integers: Vec<_> = products.iter().map(|(_, factor)| factor.integer()).collect();
        let mut factors: Vec<_> =
            products.iter().zip(&integers).map(|((point, _), integer)| (point.u(), &**integer)).collect();
        let Some(&last) = factors.last() else { return Vec::new() };
        factors.resize(factors.len().next_multiple_of(self.lanes), last);
        let mut results = (self.multiply)(&factors);
        results.truncate(products.len());
        results
    }
}

/// What this processor can run.
fn candidates() -> (Vec<Single>, Vec<Vector>) {
    let mut singles: Vec<Single> = Vec::new();
    let mut vectors = Vec::new();
    if is_x86_feature_detected!("avx2") {
        singles.push(by_s2n);
        vectors.push(AVX2);
    } else {
        singles.push(by_ladder);
    }
    if ifma::is_available() {
        singles.push(by_ifma);
        vectors.push(IFMA);
    }
    (singles, vectors)
}

fn time<T>(multiply: impl Fn(Product<'_>) -> T) -> Duration {
    // A point of the curve, and not its base.
    let mut u = [0; 32];
    u[0] = 4;
    let (point, start) = (Point::new(u), Instant::now());
    black_box(multiply(black_box((&point, Factor::Clamped([0x55; 32])))));
    start.elapsed()
}

fn by_ifma(product: &Product<'_>) -> [u8; 32] {
    match product {
        (point, Factor::Clamped(_)) if point.is_base() => by_s2n(product),
        (point, factor) => ifma::multiply_one((point.u(), &factor.integer())),
    }
}

fn by_s2n(product: &Product<'_>) -> [u8; 32] {
    match product {
        _ if !s2n::is_available() => by_edwards_form(product),
        (point, Factor::Clamped(bytes)) if point.is_base() => s2n::multiply_base(bytes),
        (point, Factor::Clamped(bytes)) => s2n::multiply(point.u(), bytes),
        (_, Factor::Reduced(_)) => by_edwards_form(product),
    }
}

/// Every choice that a measurement could make on this processor, with the smallest and the largest threshold for groups.
#[cfg(test)]
pub(super) fn all() -> Vec<Engine> {
    let (singles, vectors) = candidates();
    let groups = vectors.into_iter().flat_map(|vector| [Some((vector, 2)), Some((vector, vector.lanes))]);
    groups.chain([None]).flat_map(|vector| singles.iter().map(move |&single| Engine { single, vector })).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many of 1, 2, 3, 4, 10 and 32 products are grouped, for times in microseconds.
    fn grouped(singles: &[u64], vectors: &[(Vector, u64)]) -> [usize; 6] {
        let singles: Vec<_> = singles.iter().map(|time| (by_s2n as Single, Duration::from_micros(*time))).collect();
        let vectors: Vec<_> = vectors.iter().map(|(vector, time)| (*vector, Duration::from_micros(*time))).collect();
        let engine = Engine::choose(&singles, &vectors);
        [1, 2, 3, 4, 10, 32].map(|count| engine.grouped(count))
    }

    #[test]
    fn products_are_grouped_only_where_that_is_faster() {
        assert_eq!(grouped(&[50], &[(AVX2, 260)]), [0; 6]);
        assert_eq!(grouped(&[50], &[(AVX2, 190)]), [0, 0, 0, 4, 8, 32]);
        assert_eq!(grouped(&[50], &[(AVX2, 140)]), [0, 0, 3, 4, 8, 32]);
        assert_eq!(grouped(&[50, 30], &[(AVX2, 100), (IFMA, 110)]), [0, 0, 0, 4, 8, 32]);
        assert_eq!(grouped(&[50], &[(AVX2, 140), (IFMA, 40)]), [0, 2, 3, 4, 10, 32]);
    }

    #[test]
    fn a_clock_that_stands_still_leaves_the_single_code() {
        assert_eq!(grouped(&[0], &[(AVX2, 0)]), [0; 6]);
    }
}
