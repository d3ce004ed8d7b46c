//! The API of earlier releases that combines single dealings. Unlike [`crate::Ceremony::conclude`], it does not detect
//! copied dealings.
#![allow(deprecated, reason = "this module defines the deprecated items")]

use nym_curve::{G2, G2Affine, Point, Scalar, interpolate_points_at_zero, lagrange_at_zero};
use zeroize::Zeroizing;

use crate::encoding::Reader;
use crate::{DkgError, NodeIndex, PublicCoefficients, Receivers};

/// A receiver's secret component, from the shares of all valid dealers.
///
/// # Errors
/// [`DkgError::NotEnoughDealers`], [`DkgError::DuplicateNode`].
#[deprecated(note = "use `Ceremony::conclude`")]
pub fn combine_shares(
    threshold: usize,
    shares: &[(NodeIndex, Zeroizing<Scalar>)],
) -> Result<Zeroizing<Scalar>, DkgError> {
    let weights = dealer_weights(threshold, shares)?;
    Ok(Zeroizing::new(weights.iter().zip(shares).map(|(weight, (_, share))| weight * **share).sum()))
}

/// The public polynomial of one component of the master key.
///
/// # Errors
/// As [`combine_shares`]; [`DkgError::ShapeMismatch`] for a dealer without exactly `threshold` coefficients.
#[deprecated(note = "use `Ceremony::conclude`")]
pub fn combine_coefficients(
    threshold: usize,
    contributions: &[(NodeIndex, &PublicCoefficients)],
) -> Result<PublicCoefficients, DkgError> {
    let weights = dealer_weights(threshold, contributions)?;
    if let Some((node, _)) = contributions.iter().find(|(_, given)| given.points().len() != threshold) {
        return Err(DkgError::ShapeMismatch { node: *node });
    }
    let column = |k: usize| contributions.iter().map(|(_, given)| given.points()[k]).collect::<Vec<_>>();
    Ok(PublicCoefficients::new((0..threshold).map(|k| G2::msm(&column(k), &weights).to_affine()).collect()))
}

fn dealer_weights<T>(threshold: usize, dealers: &[(NodeIndex, T)]) -> Result<Vec<Scalar>, DkgError> {
    let mut indices = Vec::with_capacity(dealers.len());
    for (dealer, _) in dealers {
        if indices.contains(&dealer.get()) {
            return Err(DkgError::DuplicateNode(*dealer));
        }
        indices.push(dealer.get());
    }
    if indices.len() < threshold.max(1) {
        return Err(DkgError::NotEnoughDealers { threshold, got: indices.len() });
    }
    Ok(lagrange_at_zero(&indices).expect("node indices are distinct and never zero"))
}

/// One component of the master verification key, and every receiver's part of it.
#[deprecated(note = "use the `PublicKeys` of `Ceremony::conclude`")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveredVerificationKeys {
    /// The component of the master key.
    pub master: G2Affine,
    /// The component of each receiver's key, ascending by node index.
    pub partials: Vec<G2Affine>,
}

impl RecoveredVerificationKeys {
    /// From the coefficients of all valid dealers of one component.
    ///
    /// # Errors
    /// As [`combine_coefficients`].
    pub fn recover(
        threshold: usize,
        contributions: &[(NodeIndex, &PublicCoefficients)],
        receivers: &Receivers,
    ) -> Result<Self, DkgError> {
        let combined = combine_coefficients(threshold, contributions)?;
        let master = *combined.points().first().ok_or(DkgError::NotEnoughDealers { threshold, got: 0 })?;
        let partials = receivers.indices().iter().map(|node| combined.evaluate(*node).to_affine()).collect();
        Ok(Self { master, partials })
    }

    /// Checks that the master key and the partial keys lie on one polynomial of degree `threshold` − 1.
    ///
    /// # Errors
    /// [`DkgError::ShapeMismatch`] for the first key that does not; [`DkgError::Threshold`], [`DkgError::WrongCount`].
    pub fn check(&self, threshold: usize, receivers: &Receivers) -> Result<(), DkgError> {
        receivers.check_threshold(threshold)?;
        let (expected, got) = (receivers.len(), self.partials.len());
        if got != expected {
            return Err(DkgError::WrongCount { what: "the list of partial keys", expected, got });
        }
        // Adjacent windows share `threshold` points, counting the master key, so they have the same polynomial.
        for (nodes, partials) in receivers.indices().windows(threshold).zip(self.partials.windows(threshold)) {
            let indices: Vec<u64> = nodes.iter().map(|node| node.get()).collect();
            if interpolate_points_at_zero::<G2>(&indices, partials) != Ok(G2::from(self.master)) {
                return Err(DkgError::ShapeMismatch { node: nodes[threshold - 1] });
            }
        }
        Ok(())
    }

    /// master ‖ BE32(n) ‖ partials.
    pub fn to_bytes(&self) -> Vec<u8> {
        [self.master.to_bytes().to_vec(), PublicCoefficients::new(self.partials.clone()).to_bytes()].concat()
    }

    /// Reads what [`Self::to_bytes`] wrote.
    ///
    /// # Errors
    /// Wrong length, or a malformed point.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, DkgError> {
        let mut reader = Reader::new(bytes);
        let master = reader.g2("the master key")?;
        let count = reader.count(G2Affine::LEN, "the partial keys")?;
        let partials = reader.g2s(count, "a partial key")?;
        reader.finish("recovered verification keys")?;
        Ok(Self { master, partials })
    }
}
