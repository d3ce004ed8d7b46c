//! The published vectors: those of the protocol reference and our own, a whole dealing among them.
//!
//! `vectors/README.md` describes the format. `NYM_DKG_WRITE_VECTORS=1 cargo test -p nym-dkg --test dkg vectors::` writes our
//! own anew.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::path::PathBuf;

use nym_dkg::{
    Binding, Dealing, DecryptionKey, DkgError, KeyPair, PublicKeyWithProof, Registration, Session, keep_searching,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::common::{node, rng};

#[derive(Deserialize)]
struct Published {
    public_key_with_proof: String,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Ceremony {
    /// What proofs are bound to; absent in format 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    session: Option<Place>,
    /// Where the receivers' keys, in this order, come from: their key files would be 24 kB each.
    threshold: usize,
    receivers: Vec<Receiver>,
    dealers: Vec<Dealer>,
    recovered: Hex,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Place {
    chain_id: String,
    contract: String,
    epoch: u64,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Receiver {
    node: u64,
    /// What its key is bound to; absent in format 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    account: Option<String>,
    public_key_with_proof: Hex,
    /// x of the decryption key.
    secret: Hex,
    decryption_key_sha256: Hex,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Dealer {
    node: u64,
    dealing: Hex,
    /// One per receiver.
    shares: Vec<Hex>,
}

#[derive(Debug, PartialEq, Eq)]
struct Hex(Vec<u8>);

impl Serialize for Hex {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&hex::encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Hex {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        hex::decode(text).map(Hex).map_err(serde::de::Error::custom)
    }
}

fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("vectors").join(name)
}

#[test]
fn published_key_decodes_and_verifies() {
    let published: Published = serde_json::from_slice(&std::fs::read(path("published.json")).unwrap()).unwrap();
    let bytes = hex::decode(published.public_key_with_proof).unwrap();
    let key = PublicKeyWithProof::from_bytes(&bytes).unwrap();
    key.verify(&Binding::FORMAT_1).unwrap();
    assert_eq!(key.to_bytes().as_slice(), bytes);
}

#[test]
fn a_dealing_of_upstreams_nym_api_holds_only_among_its_signers() {
    #[derive(Deserialize)]
    struct Recorded {
        public_key_with_proof: Hex,
        dealing: Hex,
    }
    let recorded: Recorded = serde_json::from_slice(&std::fs::read(path("upstream.json")).unwrap()).unwrap();
    let key = PublicKeyWithProof::from_bytes(&recorded.public_key_with_proof.0).unwrap().key();
    let receivers = nym_dkg::Receivers::new([(node(1), key)]).unwrap();
    let dealing = Dealing::from_bytes(&recorded.dealing.0).unwrap();
    for session in [Session::UPSTREAM, Session::FORMAT_1] {
        let verdict = dealing.verify(&session.dealing_of(node(1), 0), &receivers, 1, None, &mut rng(1));
        assert_eq!(verdict.is_ok(), session == Session::UPSTREAM, "{verdict:?}");
    }
}

/// The two formats, and where their ceremonies are.
const FILES: [(&str, bool); 2] = [("ceremony.json", false), ("ceremony_format_2.json", true)];

fn session_of(place: Option<&Place>) -> Session {
    place.map_or(Session::FORMAT_1, |place| Session::new(&place.chain_id, &place.contract, place.epoch))
}

/// Deterministic: everything is drawn from ChaCha20 with the seed 32×`2a`.
fn make(is_bound: bool) -> Ceremony {
    let mut rng = rng(42);
    let threshold = 2;
    let place = is_bound.then(|| Place { chain_id: "nyx".into(), contract: "n1dkg".into(), epoch: 5 });
    let session = session_of(place.as_ref());
    let account = |node: u64| format!("n1signer{node}");
    let pairs: Vec<_> =
        [2u64, 3, 7].map(|node| (node, KeyPair::generate(&session.key_of(&account(node)), &mut rng))).into();
    let receivers: Vec<_> = pairs
        .iter()
        .map(|(index, pair)| Receiver {
            node: *index,
            account: is_bound.then(|| account(*index)),
            public_key_with_proof: Hex(pair.public.to_bytes().to_vec()),
            secret: Hex(pair.decryption.to_key_file().unwrap()[8..40].to_vec()),
            decryption_key_sha256: Hex(Sha256::digest(&*pair.decryption.to_bytes()).to_vec()),
        })
        .collect();
    let ceremony = begin(session, threshold, &receivers);
    let share = |dealing: &Dealing, index, pair: &KeyPair| {
        let share = dealing.decrypt_share(&pair.decryption, ceremony.receivers(), node(index), &mut keep_searching);
        Hex(share.unwrap().to_bytes().to_vec())
    };
    let deal = |dealer| {
        let dealing = &ceremony.deal(node(dealer), None, &mut rng).unwrap()[0];
        let shares = pairs.iter().map(|(index, pair)| share(dealing, *index, pair)).collect();
        Dealer { node: dealer, dealing: Hex(dealing.to_bytes()), shares }
    };
    let dealers: Vec<_> = [2, 7].map(deal).into();
    let recovered = recovered(&ceremony, &dealers);
    Ceremony { session: place, threshold, receivers, dealers, recovered }
}

/// The ceremony for which the receivers have registered.
fn begin(session: Session, threshold: usize, receivers: &[Receiver]) -> nym_dkg::Ceremony {
    let registered: Vec<(u64, &str, String)> = receivers
        .iter()
        .map(|receiver| {
            let key = PublicKeyWithProof::from_bytes(&receiver.public_key_with_proof.0).unwrap();
            (receiver.node, receiver.account.as_deref().unwrap_or_default(), key.to_base58())
        })
        .collect();
    let registered = registered.iter().map(|(node, account, key)| Registration { node: *node, account, key });
    let ceremony = nym_dkg::Ceremony::new(session, registered, threshold, 1, None).unwrap();
    assert_eq!(ceremony.refused(), []);
    ceremony
}

/// The public keys that the dealings give: master ‖ BE32(n) ‖ partials.
fn recovered(ceremony: &nym_dkg::Ceremony, dealers: &[Dealer]) -> Hex {
    let judge = |dealer: &Dealer| {
        let dealings = [Some(dealer.dealing.0.clone())];
        (dealer.node, ceremony.judge(node(dealer.node), &dealings, None, &mut rng(1)).unwrap())
    };
    let keys = ceremony.conclude(&dealers.iter().map(judge).collect()).unwrap().public;
    let mut bytes = keys.master[0].to_bytes().to_vec();
    bytes.extend(u32::try_from(keys.partials.len()).unwrap().to_be_bytes());
    bytes.extend(keys.partials.values().flat_map(|key| key[0].to_bytes()));
    Hex(bytes)
}

#[test]
fn our_ceremony_is_reproduced_byte_by_byte() {
    for (name, is_bound) in FILES {
        let path = path(name);
        let made = make(is_bound);
        if std::env::var_os("NYM_DKG_WRITE_VECTORS").is_some() {
            let mut text = serde_json::to_string_pretty(&made).unwrap();
            text.push('\n');
            std::fs::write(&path, text).unwrap();
        }
        let stored: Ceremony = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
        assert_eq!(made, stored, "{name}");
    }
}

#[test]
fn our_ceremony_verifies_from_its_bytes_alone() {
    for (name, _) in FILES {
        verify_from_bytes(&serde_json::from_slice(&std::fs::read(path(name)).unwrap()).unwrap());
    }
}

fn verify_from_bytes(stored: &Ceremony) {
    let ceremony = begin(session_of(stored.session.as_ref()), stored.threshold, &stored.receivers);
    for dealer in &stored.dealers {
        let dealing = Dealing::from_bytes(&dealer.dealing.0).unwrap();
        assert_eq!(dealing.to_bytes(), dealer.dealing.0);
        for (receiver, share) in stored.receivers.iter().zip(&dealer.shares) {
            let share = nym_curve::Scalar::from_slice(&share.0).unwrap();
            assert!(dealing.coefficients().contains(node(receiver.node), &share));
        }
    }
    assert_eq!(recovered(&ceremony, &stored.dealers), stored.recovered);
}

fn released(name: &str) -> String {
    std::fs::read_to_string(format!("tests/released/{name}")).unwrap()
}

#[test]
fn released_public_keys_verify_and_are_written_back_unchanged() {
    let session = Session::new("nyx-local-1", "n1mjtfk2mtelwpcyfq4ew6tkcr56d2ec6rvkdl84aud6zfaw76d98qdr4vst", 1);
    for (commit, session) in [("ccd6d9b", Session::FORMAT_1), ("96829f30", session)] {
        let text = released(&format!("{commit}/encryption.pem"));
        let key = PublicKeyWithProof::from_pem(&text).unwrap();
        key.verify(&session.key_of("n1lv2wftjh2wm2fnwu60mwset35lt0jgr0w93wa9")).unwrap();
        assert_eq!(key.to_pem(), text);
        assert_eq!(PublicKeyWithProof::from_pem(&text.replace('\n', "\r\n")), Ok(key));
    }
}

#[test]
fn a_released_decryption_key_opens_and_a_newer_one_is_refused() {
    let text = released("96829f30/decryption.pem");
    let key = DecryptionKey::from_pem(&text).unwrap();
    assert_eq!(*key.to_key_file_pem().unwrap(), text);
    let mut newer = key.to_key_file().unwrap();
    newer[..8].copy_from_slice(b"NYMDKGK2");
    assert_eq!(DecryptionKey::from_key_file(&newer).err(), Some(DkgError::NotAKeyFile));
}
