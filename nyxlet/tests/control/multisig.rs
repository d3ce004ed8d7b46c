//! An account of two keys out of three. `scripts/wallets` has CosmJS sign for one, and compares with a node.

use cosmos_sdk_proto::cosmos::crypto::multisig::LegacyAminoPubKey;
use cosmos_sdk_proto::cosmos::crypto::multisig::v1beta1::{CompactBitArray, MultiSignature};
use cosmos_sdk_proto::cosmos::tx::v1beta1::mode_info::{Multi, Sum};
use cosmos_sdk_proto::cosmos::tx::v1beta1::{AuthInfo, ModeInfo, SignDoc, TxRaw};
use cosmrs::Any;
use cosmrs::crypto::secp256k1::SigningKey;
use nym_network::LOCAL_CHAIN_ID;
use nyxlet::{Config, Nyxlet};
use prost::Message;
use serde_json::json;

use crate::support::{account, broadcast, call, send, signed, succeed};

/// Of the first three accounts, as CosmJS computes it.
const ADDRESS: &str = "n1v4qee5gyytfvm9f0uun7f9n9gnu548uu8hlw56";

/// A transfer with these marks and the signatures of these accounts, `depth` lists deep.
fn transfer(sequence: u64, marks: u8, signers: &[usize], depth: usize) -> Vec<u8> {
    let key = |index: usize| SigningKey::from_slice(account(index).secret.as_slice()).unwrap();
    let single = signed(LOCAL_CHAIN_ID, 0, sequence, send(ADDRESS, &account(0).address, 1), 200_000);
    let mut tx = TxRaw::decode(&single[..]).unwrap();
    let mut auth = AuthInfo::decode(&tx.auth_info_bytes[..]).unwrap();
    let info = &mut auth.signer_infos[0];
    let public_keys = (0..3).map(|index| key(index).public_key().into()).collect();
    // Later on the chain must know it.
    info.public_key = (sequence == 0).then(|| Any::from_msg(&LegacyAminoPubKey { threshold: 2, public_keys }).unwrap());
    let mut mode_infos = vec![info.mode_info.take().unwrap(); signers.len()];
    for _ in 0..depth {
        let bitarray = Some(CompactBitArray { extra_bits_stored: 3, elems: vec![marks << 5] });
        mode_infos = vec![ModeInfo { sum: Some(Sum::Multi(Multi { bitarray, mode_infos })) }];
    }
    info.mode_info = mode_infos.pop();
    tx.auth_info_bytes = auth.encode_to_vec();

    let TxRaw { body_bytes, auth_info_bytes, .. } = tx.clone();
    // After ten accounts of the mnemonic and seven of modules.
    let document = SignDoc { body_bytes, auth_info_bytes, chain_id: LOCAL_CHAIN_ID.into(), account_number: 17 };
    tx.signatures = signers.iter().map(|index| key(*index).sign(&document.encode_to_vec()).unwrap().to_vec()).collect();
    for _ in 0..depth {
        tx.signatures = vec![MultiSignature { signatures: tx.signatures }.encode_to_vec()];
    }
    tx.encode_to_vec()
}

#[test]
fn two_of_three_must_sign_also_after_a_dump() {
    let running = Nyxlet::start(Config::default()).unwrap();
    let chain = running.address();
    call(chain, "nyxlet_setBalance", json!([ADDRESS, 1_000_000]));
    for (marks, signers, depth, reason) in [
        (0b100, &[0][..], 1, "signature size is incorrect 1"),
        (0b100, &[0, 1], 1, "not enough signatures set"),
        (0b110, &[0, 0], 1, "unable to verify signature at index 1"),
        (0b111, &[0, 1, 3], 1, "unable to verify signature at index 2"),
        (0b111, &[0, 1], 1, "signature size is incorrect 2"),
        (0b110, &[0, 1], 28, "max depth of 2 reached"),
    ] {
        let answer = broadcast(chain, &transfer(0, marks, signers, depth));
        assert!(answer["log"].as_str().unwrap().contains(reason), "{reason}: {answer}");
    }
    succeed(chain, &transfer(0, 0b101, &[0, 2], 1));

    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, call(chain, "nyxlet_dumpState", json!([])).to_string()).unwrap();
    let loaded = Nyxlet::start(Config { load_state: Some(file.path().into()), ..Config::default() }).unwrap();
    succeed(loaded.address(), &transfer(1, 0b011, &[1, 2], 1));
    call(chain, "nyxlet_impersonateAccount", json!([ADDRESS]));
    succeed(chain, &transfer(1, 0, &[5], 0));
}

#[test]
fn a_key_in_two_halves_does_not_escape_the_limit_of_depth() {
    let field = |value: Vec<u8>| {
        let mut bytes = Vec::new();
        prost::encoding::bytes::encode(1, &value, &mut bytes);
        bytes
    };
    let key = |public_keys: Vec<Any>| Any::from_msg(&LegacyAminoPubKey { threshold: 0, public_keys }).unwrap();
    let Any { type_url, value } = (0..100).fold(key(Vec::new()), |inner, _| key(vec![inner]));
    // In a transfer, the place of the members is that of a text.
    let halves = [Any { type_url: "/cosmos.bank.v1beta1.MsgSend".into(), value }, Any { type_url, value: Vec::new() }];
    let mut tx = TxRaw::decode(&transfer(0, 0b110, &[0, 1], 1)[..]).unwrap();
    tx.auth_info_bytes = field(halves.map(|half| field(half.encode_to_vec())).concat());
    let running = Nyxlet::start(Config::default()).unwrap();
    let answer = broadcast(running.address(), &tx.encode_to_vec());
    assert!(answer["log"].as_str().unwrap().contains("recursion limit reached"), "{answer}");
}
