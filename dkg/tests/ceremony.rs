//! Whole key generations: fresh and reshared keys, dealers that are left out by name, published keys.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::collections::BTreeMap;

use nym_curve::{G1, G1Affine, G2, G2Affine, Point, Scalar, interpolate_at_zero};
use nym_dkg::{
    Base, Ceremony, Contribution, CopiedDealing, Dealing, DealingPart, DkgError, KeyComponent, KeyPair, NodeIndex,
    PublicKeys, PublishedKey,
};
use proptest::prelude::*;
use rand_chacha::ChaCha20Rng;
use serde::Deserialize;
use serde_json::json;
use zeroize::Zeroizing;

use crate::common::{ceremony, key_pairs, node, on_chain, parties, rng};

type SecretKeys = BTreeMap<NodeIndex, Zeroizing<Vec<Scalar>>>;

/// Every receiver judges for itself what `dealers` dealt, and puts its keys together.
fn run(
    ceremony: &Ceremony,
    dealt: &[(NodeIndex, Vec<Dealing>)],
    receivers: &[(NodeIndex, &KeyPair)],
    rng: &mut ChaCha20Rng,
) -> (SecretKeys, PublicKeys) {
    let mut public = None;
    let mut conclude = |(index, pair): &(NodeIndex, &KeyPair)| {
        let receiver = Some((*index, &pair.decryption));
        let judge = |(dealer, dealings): &(NodeIndex, Vec<Dealing>)| {
            (dealer.get(), ceremony.judge(*dealer, &on_chain(dealings), receiver, rng).unwrap())
        };
        let keys = ceremony.conclude(&dealt.iter().map(judge).collect()).unwrap();
        assert_eq!(public.get_or_insert(keys.public.clone()), &keys.public, "everybody finds the same");
        (*index, keys.secret.unwrap().unwrap())
    };
    let secrets = receivers.iter().map(&mut conclude).collect();
    (secrets, public.unwrap())
}

/// The secret behind a component, from some of the keys.
fn master<'a>(keys: impl Iterator<Item = (&'a NodeIndex, &'a Zeroizing<Vec<Scalar>>)>, component: usize) -> Scalar {
    let (indices, values): (Vec<u64>, Vec<Scalar>) = keys.map(|(index, key)| (index.get(), key[component])).unzip();
    interpolate_at_zero(&indices, &values).unwrap()
}

fn assert_consistent(keys: &SecretKeys, public: &PublicKeys, threshold: usize) {
    for (component, point) in public.master.iter().enumerate() {
        for (index, key) in keys {
            assert_eq!((G2::generator() * key[component]).to_affine(), public.partials[&index.get()][component]);
        }
        let secret = master(keys.iter().take(threshold), component);
        assert_eq!((G2::generator() * secret).to_affine(), *point);
        assert_eq!(master(keys.iter().rev().take(threshold), component), secret);
        assert_eq!(master(keys.iter(), component), secret);
        if threshold > 1 {
            assert_ne!(master(keys.iter().take(threshold - 1), component), secret);
        }
    }
}

/// A fresh key of `n` parties, then the same key for other parties with another threshold.
fn fresh_then_reshared(n: usize, t: usize, new_n: usize, new_t: usize, key_size: usize, seed: u8) {
    let mut rng = rng(seed);
    let (_, members) = parties(n);
    let fresh = ceremony(&members, t, key_size, None);
    let dealt: Vec<_> =
        members.iter().map(|(index, _)| (*index, fresh.deal(*index, None, &mut rng).unwrap())).collect();
    let (keys, public) = run(&fresh, &dealt, &members, &mut rng);
    assert_consistent(&keys, &public, t);

    // Parties of the next generation: the last ones of the key list, so that some leave, some stay and some join.
    let all = key_pairs();
    let next: Vec<(NodeIndex, &KeyPair)> =
        (1u64..).zip(all).skip(all.len() - new_n).map(|(i, pair)| (node(2 * i + 1), pair)).collect();
    let reshare = ceremony(&next, new_t, key_size, Some(Base { threshold: t, keys: public.partials.clone() }));
    // The old threshold of dealers suffices, whatever the new one is.
    let dealers = keys.iter().take(t);
    let dealt: Vec<_> =
        dealers.map(|(index, key)| (*index, reshare.deal(*index, Some(key), &mut rng).unwrap())).collect();
    let (new_keys, new_public) = run(&reshare, &dealt, &next, &mut rng);
    assert_consistent(&new_keys, &new_public, new_t);
    assert_eq!(public.master, new_public.master, "resharing keeps the master key");
    for (index, key) in &new_keys {
        if let Some(before) = keys.get(index).filter(|_| new_t > 1) {
            assert!(
                before.iter().zip(key.iter()).all(|(before, now)| before != now),
                "shares of the same party change"
            );
        }
    }
}

#[test]
fn four_parties_make_a_key_and_reshare_it() {
    fresh_then_reshared(4, 3, 4, 3, nym_dkg::KEY_SIZE, 31);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(6))]
    #[test]
    fn resharing_keeps_the_master_key(n in 2usize..=5, t_seed in any::<prop::sample::Index>(), new_n in 1usize..=6, new_t_seed in any::<prop::sample::Index>(), seed in any::<u8>()) {
        fresh_then_reshared(n, t_seed.index(n) + 1, new_n, new_t_seed.index(new_n) + 1, 1, seed);
    }
}

#[test]
fn bad_dealers_are_left_out_by_name_and_the_rest_goes_on() {
    let mut rng = rng(32);
    let (_, members) = parties(4);
    let (t, size) = (2, 2);
    let fresh = ceremony(&members, t, size, None);
    let reshared = |keys: &[G2Affine]| {
        let keys = [(members[1].0.get(), keys.to_vec())].into();
        ceremony(&members, t, size, Some(Base { threshold: t, keys }))
    };
    let dealer = members[1].0;
    let good = on_chain(&fresh.deal(dealer, None, &mut rng).unwrap());
    let mut invalid = good.clone();
    let last = invalid[1].as_mut().unwrap();
    let place = last.len() - 21;
    last[place] ^= 1;
    let mut malformed = good.clone();
    malformed[0].as_mut().unwrap().truncate(100);
    let swapped = [good[1].clone(), good[0].clone()];
    let mut judge = |ceremony: &Ceremony, dealer, dealings: &[Option<Vec<u8>>]| {
        ceremony.judge(dealer, dealings, None, &mut rng).map(drop)
    };
    assert_eq!(judge(&fresh, dealer, &good), Ok(()));
    let part = DealingPart::Chunking;
    assert_eq!(
        judge(&fresh, dealer, &swapped),
        Err(DkgError::Dealing { index: 0, source: Box::new(DkgError::Invalid { part }) }),
        "each dealing is for one component"
    );
    assert_eq!(judge(&fresh, dealer, &[None, None]), Err(DkgError::NoDealings));
    assert_eq!(judge(&fresh, dealer, &[]), Err(DkgError::NoDealings));
    let incomplete = |got| Err(DkgError::Incomplete { expected: 2, got });
    assert_eq!(judge(&fresh, dealer, &[good[0].clone(), None]), incomplete(1));
    assert_eq!(judge(&fresh, dealer, &[&good[..], &good[..1]].concat()), incomplete(3));
    assert_eq!(
        judge(&fresh, dealer, &invalid),
        Err(DkgError::Dealing { index: 1, source: Box::new(DkgError::Invalid { part }) })
    );
    assert!(matches!(
        judge(&fresh, dealer, &malformed),
        Err(DkgError::Dealing { index: 0, source }) if matches!(*source, DkgError::Truncated { .. })
    ));
    // The generator plus a point of order 3, in place of the first R: behind t coefficients and three counts.
    let outside = "85020378a6838af221e734b3a81940eb3ff19c2a7f8cf26150dfc38fc41c37551dc92bb5593d30d4dfc2ee4bb09ad05b";
    let mut beside = good.clone();
    beside[1].as_mut().unwrap()[12 + 96 * t..][..48].copy_from_slice(&hex::decode(outside).unwrap());
    assert!(matches!(
        judge(&fresh, dealer, &beside),
        Err(DkgError::Dealing { index: 1, source }) if matches!(*source, DkgError::Element { what: "R of a ciphertext", .. })
    ));
    let other = [G2Affine::generator(); 2];
    assert_eq!(judge(&reshared(&other), members[0].0, &good), Err(DkgError::NoPreviousKey));
    assert_eq!(judge(&reshared(&other[..1]), dealer, &good), Err(DkgError::PreviousKeySize { expected: 2, got: 1 }));
    assert_eq!(
        judge(&reshared(&other), dealer, &good),
        Err(DkgError::Dealing { index: 0, source: Box::new(DkgError::NotTheSameSecret) })
    );
    assert_eq!(
        fresh.deal(dealer, Some(&[Scalar::ONE]), &mut crate::common::rng(1)).map(drop),
        Err(DkgError::PreviousKeySize { expected: 2, got: 1 })
    );

    // One dealer is left out, the others still make a key.
    let dealt: Vec<_> = [members[0].0, members[2].0, members[3].0]
        .map(|index| {
            (index, fresh.deal(index, None, &mut crate::common::rng(u8::try_from(index.get()).unwrap())).unwrap())
        })
        .into();
    let (keys, public) = run(&fresh, &dealt, &members, &mut crate::common::rng(34));
    assert_consistent(&keys, &public, t);
}

#[test]
fn too_few_or_repeated_dealers_make_no_key() {
    let mut rng = rng(35);
    let (_, members) = parties(3);
    let [a, b, c] = [members[0].0.get(), members[1].0.get(), members[2].0.get()];
    let mut given = |threshold, key_size, dealer: u64| {
        let ceremony = ceremony(&members, threshold, key_size, None);
        let dealings = on_chain(&ceremony.deal(node(dealer), None, &mut rng).unwrap());
        ceremony.judge(node(dealer), &dealings, None, &mut rng).unwrap()
    };
    let [one, two, three] = [a, b, c].map(|dealer| given(3, 1, dealer));
    let (shallow, wide) = (given(2, 1, b), given(3, 2, b));
    let ceremony = ceremony(&members, 3, 1, None);
    let conclude =
        |given: &[_]| ceremony.conclude(&given.iter().cloned().collect()).map(|keys| keys.public.master.len());
    let too_few = |got| Err(DkgError::NotEnoughDealers { threshold: 3, got });
    assert_eq!(conclude(&[]), too_few(0));
    assert_eq!(conclude(&[(a, one.clone()), (b, two.clone())]), too_few(2));
    assert_eq!(conclude(&[(a, one.clone()), (b, two), (c, three.clone())]), Ok(1));
    let repeated = [(a, one.clone()), (b, one.clone()), (c, three.clone())];
    assert_eq!(conclude(&repeated), too_few(2));
    let copy = CopiedDealing { component: 0, dealer: b, holder: a };
    assert_eq!(ceremony.copies(&repeated.into()), [copy]);
    for other in [shallow, wide] {
        let shape = Err(DkgError::ShapeMismatch { node: node(b) });
        assert_eq!(conclude(&[(a, one.clone()), (b, other), (c, three.clone())]), shape);
    }
}

/// Signers keep both on disk, where the next release finds them.
#[test]
fn contributions_and_public_keys_have_their_form_on_disk() {
    let (point, scalar) = (json!(G2Affine::generator()), json!(Scalar::ONE));
    for shares in [json!({ "Ok": [scalar] }), json!({ "Err": "wrong key" }), json!(null)] {
        let kept = json!({ "coefficients": [[point, point]], "shares": shares });
        assert_eq!(json!(Contribution::deserialize(&kept).unwrap()), kept);
    }
    let kept = json!({ "master": [point], "partials": { "3": [point] } });
    assert_eq!(json!(PublicKeys::deserialize(&kept).unwrap()), kept);
}

#[test]
fn published_keys_are_checked_against_the_generators() {
    let mut rng = rng(37);
    let secrets: Vec<Scalar> = (0..5).map(|_| Scalar::random(&mut rng)).collect();
    let derived: Vec<G2Affine> = secrets.iter().map(|s| (G2::generator() * s).to_affine()).collect();
    let beta_g1: Vec<G1Affine> = secrets[1..].iter().map(|s| (G1::generator() * s).to_affine()).collect();
    let key = PublishedKey { alpha: &derived[0], beta_g1: &beta_g1, beta_g2: &derived[1..] };
    assert_eq!(key.check(&derived, &mut rng), Ok(()));

    let mismatch = |component| Err(DkgError::KeyMismatch { component });
    let wrong = PublishedKey { alpha: &derived[1], ..key };
    assert_eq!(wrong.check(&derived, &mut rng), mismatch(KeyComponent::Alpha));
    let mut swapped = derived.clone();
    swapped.swap(2, 3);
    let wrong = PublishedKey { beta_g2: &swapped[1..], ..key };
    assert_eq!(wrong.check(&derived, &mut rng), mismatch(KeyComponent::BetaG2(1)));

    // A common factor per pair: e(β¹_0, β²_1) = e(β¹_1, β²_0) still holds, which is all that peers look at.
    let factor = Scalar::from(3);
    let mut scaled = beta_g1.clone();
    for beta in &mut scaled[..2] {
        *beta = (*beta * factor).to_affine();
    }
    assert_eq!(nym_curve::pairing(&scaled[0], &derived[2]), nym_curve::pairing(&scaled[1], &derived[1]));
    let wrong = PublishedKey { beta_g1: &scaled, ..key };
    assert_eq!(wrong.check(&derived, &mut rng), mismatch(KeyComponent::BetaG1(0)));

    let short = PublishedKey { beta_g1: &beta_g1[..3], ..key };
    assert_eq!(
        short.check(&derived, &mut rng),
        Err(DkgError::WrongCount { what: "the list of β of G1", expected: 4, got: 3 })
    );
    assert!(key.check(&[], &mut rng).is_err());
}
