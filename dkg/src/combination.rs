//! From valid dealings to keys (`docs/protocol/crypto.md` §8.8): Lagrange interpolation at zero over the dealers' indices,
//! the same for a fresh key and for resharing.

use std::collections::BTreeMap;

use nym_curve::{G2, G2Affine, Point, Scalar, lagrange_at_zero};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::{DkgError, PublicCoefficients, Receivers};

/// What dealings hold for a receiver, one value a component, or why it could not be decrypted.
pub type Decrypted = Result<Zeroizing<Vec<Scalar>>, String>;

/// A dealer's contribution to the keys.
#[derive(Clone, Serialize, Deserialize)]
pub struct Contribution {
    /// The public coefficients of each dealing.
    pub(crate) coefficients: Vec<PublicCoefficients>,
    /// The receiver's share of each secret; `None` for someone who receives no shares.
    pub(crate) shares: Option<Decrypted>,
}

impl Contribution {
    /// Whether it was made for a key of this size and threshold.
    pub(crate) fn fits(&self, key_size: usize, threshold: usize) -> bool {
        self.coefficients.len() == key_size
            && self.coefficients.iter().all(|coefficients| coefficients.points().len() == threshold)
            && !matches!(&self.shares, Some(Ok(shares)) if shares.len() != key_size)
    }
}

impl std::fmt::Debug for Contribution {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Contribution({} components)", self.coefficients.len())
    }
}

/// Two dealings of one secret. Which of them is the copy cannot be told.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiedDealing {
    /// The component of the key that they are for, from 0.
    pub component: usize,
    /// The dealer whose dealing is left out of it.
    pub dealer: u64,
    /// The dealer with the lower index, whose dealing counts.
    pub holder: u64,
}

/// The keys that a key generation makes.
#[derive(Clone)]
pub struct Keys {
    /// The public half, the same for everybody.
    pub public: PublicKeys,
    /// The receiver's secret half: `None` for someone who receives no shares, an error where one could not be decrypted.
    pub secret: Option<Decrypted>,
}

impl Keys {
    pub(crate) fn combine(components: &[Component<'_>], threshold: usize, receivers: &Receivers) -> Self {
        let mut public = PublicKeys::default();
        for component in components {
            let combined = component.coefficients(threshold);
            public.master.extend(combined.points().first());
            let values: Vec<G2> = receivers.indices().iter().map(|node| combined.evaluate(*node)).collect();
            for (node, value) in receivers.indices().iter().zip(G2::batch_to_affine(&values)) {
                public.partials.entry(node.get()).or_default().push(value);
            }
        }
        Self { public, secret: secret_key(components) }
    }
}

fn secret_key(components: &[Component<'_>]) -> Option<Decrypted> {
    let mut key = Zeroizing::new(Vec::with_capacity(components.len()));
    for component in components {
        match component.secret()? {
            Ok(sum) => key.push(sum),
            Err(reason) => return Some(Err(reason.clone())),
        }
    }
    Some(Ok(key))
}

/// The public half of a key generation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicKeys {
    /// The common key, one point per component: α, β²_0, β²_1, ….
    pub master: Vec<G2Affine>,
    /// The same of each receiver, by node index.
    pub partials: BTreeMap<u64, Vec<G2Affine>>,
}

/// A component of the key: what the dealers give whose dealings count for it, and their weights λ_i.
pub(crate) struct Component<'a> {
    index: usize,
    given: Vec<&'a Contribution>,
    weights: Vec<Scalar>,
}

impl<'a> Component<'a> {
    /// From at least `needed` dealers.
    pub(crate) fn new(
        index: usize,
        needed: usize,
        counted: impl Iterator<Item = (&'a u64, &'a Contribution)>,
    ) -> Result<Self, DkgError> {
        let (dealers, given): (Vec<u64>, Vec<&Contribution>) = counted.map(|(dealer, given)| (*dealer, given)).unzip();
        if dealers.is_empty() || dealers.len() < needed {
            return Err(DkgError::NotEnoughDealers { threshold: needed, got: dealers.len() });
        }
        let weights = lagrange_at_zero(&dealers).expect("node indices are distinct and never zero");
        Ok(Self { index, given, weights })
    }

    /// Ā_k = Σ λ_i·A_i,k: the public polynomial behind this component of the common key.
    fn coefficients(&self, threshold: usize) -> PublicCoefficients {
        let sum = |k: usize| {
            let column: Vec<G2Affine> =
                self.given.iter().map(|given| given.coefficients[self.index].points()[k]).collect();
            G2::msm(&column, &self.weights)
        };
        PublicCoefficients::new(G2::batch_to_affine(&(0..threshold).map(sum).collect::<Vec<G2>>()))
    }

    /// Σ λ_i·share_i.
    fn secret(&self) -> Option<Result<Scalar, &String>> {
        let given = self.given.iter().zip(&self.weights);
        given
            .map(|(given, weight)| Some(given.shares.as_ref()?.as_ref().map(|shares| weight * shares[self.index])))
            .sum()
    }
}
