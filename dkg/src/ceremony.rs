//! One key generation, as every signer computes it (`docs/protocol/crypto.md` §8.7–8.10): who takes part, whose dealings
//! count, and the keys that come of them. Bad dealers are named and left out.

use std::collections::{BTreeMap, HashMap};

use nym_curve::{G1Decoder, G2Affine, Scalar};
use rand::{CryptoRng, RngCore};
use zeroize::Zeroizing;

use crate::combination::{Component, Contribution, CopiedDealing, Keys};
use crate::{
    Binding, Dealing, DecryptionKey, DkgError, NodeIndex, Receivers, Refused, Registration, Session, keep_searching,
    verify_dealings,
};

/// Components of an e-cash key: x, y_0..y_3. Each is shared by a dealing of its own.
pub const KEY_SIZE: usize = 5;

/// The participants and parameters of a key generation: fixed on chain when registration closes.
#[derive(Clone, Debug)]
pub struct Ceremony {
    session: Session,
    receivers: Receivers,
    refused: Vec<Refused>,
    threshold: usize,
    key_size: usize,
    base: Option<Base>,
}

/// The key that a resharing continues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Base {
    /// How many of its dealers bring the same common key back. Fewer would make another one.
    pub threshold: usize,
    /// The **verified** keys of exactly the previous key generation, by node index: α, β²_0, ….
    pub keys: BTreeMap<u64, Vec<G2Affine>>,
}

impl Ceremony {
    /// From the registrations on chain. A resharing has a base.
    ///
    /// # Errors
    /// [`DkgError::NoReceivers`], [`DkgError::Threshold`] when too few registrations are usable for the threshold.
    pub fn new<'a>(
        session: Session,
        registrations: impl IntoIterator<Item = Registration<'a>>,
        threshold: usize,
        key_size: usize,
        base: Option<Base>,
    ) -> Result<Self, DkgError> {
        let (receivers, refused) = Receivers::admit(&session, registrations);
        receivers.check_threshold(threshold)?;
        Ok(Self { session, receivers, refused, threshold, key_size, base })
    }

    /// Who receives shares.
    pub fn receivers(&self) -> &Receivers {
        &self.receivers
    }

    /// How many signers must act together.
    pub fn threshold(&self) -> usize {
        self.threshold
    }

    /// Registrations that cannot be used.
    pub fn refused(&self) -> &[Refused] {
        &self.refused
    }

    /// A registered node as a dealer. One whose encryption key is unusable neither receives nor deals.
    ///
    /// # Errors
    /// Why its registration is refused.
    pub fn dealer(&self, node: u64) -> Result<NodeIndex, DkgError> {
        match self.refused.iter().find(|refused| refused.node == node) {
            Some(refused) => Err(refused.reason.clone()),
            None => NodeIndex::new(node),
        }
    }

    /// A dealer's dealings, one per component: of fresh secrets, or of its components of the `previous` key. Handed in by
    /// anybody else they are invalid, except in format 1.
    ///
    /// # Errors
    /// [`DkgError::PreviousKeySize`], else as [`Dealing::create`] and [`Dealing::reshare`].
    pub fn deal<R: RngCore + CryptoRng + ?Sized>(
        &self,
        dealer: NodeIndex,
        previous: Option<&[Scalar]>,
        rng: &mut R,
    ) -> Result<Vec<Dealing>, DkgError> {
        let (receivers, threshold) = (&self.receivers, self.threshold);
        let Some(previous) = previous else {
            return self.bindings(dealer).map(|binding| Dealing::create(&binding, receivers, threshold, rng)).collect();
        };
        if previous.len() != self.key_size {
            return Err(DkgError::PreviousKeySize { expected: self.key_size, got: previous.len() });
        }
        let reshare = |(binding, secret)| Dealing::reshare(&binding, receivers, threshold, secret, rng);
        self.bindings(dealer).zip(previous).map(reshare).collect()
    }

    /// The places of a dealer's dealings.
    fn bindings(&self, dealer: NodeIndex) -> impl Iterator<Item = Binding> + '_ {
        (0..self.key_size).map(move |component| self.session.dealing_of(dealer, component))
    }

    /// Judges a dealer by all its dealings, `None` where one is missing, and takes the shares of `receiver` out of them.
    ///
    /// The verdict is a function of public data alone. Dealers can be judged at the same time, and as soon as their
    /// dealings are complete.
    ///
    /// # Errors
    /// Why none of its dealings counts; the ceremony goes on without it.
    pub fn judge<R: RngCore + CryptoRng + ?Sized>(
        &self,
        dealer: NodeIndex,
        dealings: &[Option<Vec<u8>>],
        receiver: Option<(NodeIndex, &DecryptionKey)>,
        rng: &mut R,
    ) -> Result<Contribution, DkgError> {
        let (expected, got) = (self.key_size, dealings.iter().flatten().count());
        if got == 0 {
            return Err(DkgError::NoDealings);
        }
        if got != expected || dealings.len() != expected {
            return Err(DkgError::Incomplete { expected, got });
        }
        let previous = match &self.base {
            None => None,
            Some(base) => Some(base.keys.get(&dealer.get()).ok_or(DkgError::NoPreviousKey)?.as_slice()),
        };
        let blame = |index, source| DkgError::Dealing { index, source: Box::new(source) };
        let read = |decoder: &mut G1Decoder| -> Result<Vec<_>, _> {
            let dealings = dealings.iter().flatten().enumerate();
            dealings
                .map(|(index, bytes)| Dealing::read(bytes, decoder).map_err(|source| blame(index, source)))
                .collect()
        };
        let dealings = G1Decoder::together(read, rng)?;
        let placed: Vec<(Binding, &Dealing)> = self.bindings(dealer).zip(&dealings).collect();
        verify_dealings(&placed, &self.receivers, self.threshold, previous, rng)?;
        // A dealing that passed its proofs decrypts, if need be by a bounded search; the only reason left is a key of
        // ours that is not the registered one, which is no fault of the dealer.
        let shares = receiver.map(|(node, key)| {
            let mut shares = Zeroizing::new(Vec::with_capacity(dealings.len()));
            for dealing in &dealings {
                let share = dealing.decrypt_share(key, &self.receivers, node, &mut keep_searching);
                shares.push(*share.map_err(|error| error.to_string())?);
            }
            Ok(shares)
        });
        Ok(Contribution { coefficients: dealings.into_iter().map(|dealing| dealing.coefficients).collect(), shares })
    }

    /// Dealings that are left out of their component although they are valid: one secret counts once, as two dealings of it
    /// would weigh it twice.
    ///
    /// In format 1 a copy is as valid as the original. It costs a dealing and not the dealer, so that as many secrets remain
    /// in every component as there are honest dealers, whoever copies whom. The lower index keeps it: who was first cannot be
    /// told from what is computed on, and the secret is the honest dealer's either way. In format 2 only dealers who share
    /// their secrets can come to that.
    pub fn copies(&self, contributions: &BTreeMap<u64, Contribution>) -> Vec<CopiedDealing> {
        let mut copies = Vec::new();
        if self.session.is_lenient {
            return copies;
        }
        for component in 0..self.key_size {
            let mut holders = HashMap::new();
            for (dealer, given) in contributions {
                let secret = given.coefficients.get(component).and_then(|coefficients| coefficients.points().first());
                let holder = *holders.entry(secret).or_insert(*dealer);
                if holder != *dealer {
                    copies.push(CopiedDealing { component, dealer: *dealer, holder });
                }
            }
        }
        copies
    }

    /// Puts the keys together from what all dealers give whose dealings count, by node index.
    ///
    /// # Errors
    /// [`DkgError::NotEnoughDealers`]; [`DkgError::ShapeMismatch`] for a contribution to another ceremony.
    pub fn conclude(&self, contributions: &BTreeMap<u64, Contribution>) -> Result<Keys, DkgError> {
        for (dealer, given) in contributions {
            let node = NodeIndex::new(*dealer)?;
            if !given.fits(self.key_size, self.threshold) {
                return Err(DkgError::ShapeMismatch { node });
            }
        }
        // A fresh key needs as many dealers as sign together, so that no smaller group knows it; a reshared one needs the
        // threshold of the key that it continues, because fewer would give another key. Upstream's signers accept that.
        let needed =
            self.base.as_ref().filter(|_| !self.session.is_lenient).map_or(self.threshold, |base| base.threshold);
        let copies = self.copies(contributions);
        let components = (0..self.key_size).map(|index| {
            let is_copy = |dealer| copies.iter().any(|copy| copy.component == index && copy.dealer == dealer);
            let counted = contributions.iter().filter(|(dealer, _)| !is_copy(**dealer));
            Component::new(index, needed, counted)
        });
        Ok(Keys::combine(&components.collect::<Result<Vec<_>, _>>()?, self.threshold, &self.receivers))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use nym_curve::Polynomial;
    use rand::SeedableRng as _;
    use rand_chacha::ChaCha20Rng;

    use super::*;
    use crate::{KeyPair, PublicKeyWithProof};

    /// Node 2 copies the key and the dealing of node 1. Node 3 registers the identity, and shares the secret zero.
    #[test]
    fn among_upstreams_signers_copies_and_identity_points_count() {
        let (mut rng, binding) = (ChaCha20Rng::seed_from_u64(1), Session::UPSTREAM.key_of(""));
        let (own, zero) = (KeyPair::generate(&binding, &mut rng), Scalar::from(0u64));
        let identity = PublicKeyWithProof::prove(&binding, &zero, &Scalar::random(&mut rng));
        let keys = [own.public.to_base58(), own.public.to_base58(), identity.to_base58()];
        let registered = || (1..).zip(&keys).map(|(node, key)| Registration { node, account: "", key });
        assert_eq!(Receivers::admit(&Session::FORMAT_1, registered()).1.len(), 2);
        let ceremony = Ceremony::new(Session::UPSTREAM, registered(), 2, 1, None).unwrap();
        assert_eq!(ceremony.receivers().len(), 3);

        let first = NodeIndex::new(1).unwrap();
        let honest = ceremony.deal(first, None, &mut rng).unwrap().remove(0);
        let mut polynomial = Polynomial::random(2, &mut rng);
        polynomial.set_constant_term(zero);
        let of_zero = Dealing::share(&binding, ceremony.receivers(), &polynomial, |_| {}, &mut rng).unwrap();
        let judged = (1..).zip([&honest, &honest, &of_zero]).map(|(node, dealing)| {
            let (dealer, receiver) = (NodeIndex::new(node).unwrap(), Some((first, &own.decryption)));
            (node, ceremony.judge(dealer, &[Some(dealing.to_bytes())], receiver, &mut rng).unwrap())
        });
        let keys = ceremony.conclude(&judged.collect()).unwrap();
        // The Lagrange coefficients of 1, 2 and 3 are 3, -3 and 1, so the copy cancels its original.
        assert!(keys.public.master[0].is_identity());
        assert!(keys.secret.unwrap().is_ok());
    }
}
