//! Lioness (Anderson and Biham 1996): a cipher whose block is the whole payload, so that any change garbles all of it.
//!
//! Four rounds over a block that is split into 32 bytes and the rest (1.7): the stream cipher ChaCha20 in its original
//! variant, keyed by the left part, changes the right one; keyed BLAKE2b of the right part changes the left one. Hashes
//! take most of the time, and several are faster together.

use std::ops::Range;

use blake2b_simd::Params;
use blake2b_simd::many::{HashManyJob, hash_many};
use chacha20::ChaCha20Legacy;
use chacha20::cipher::{KeyIvInit, StreamCipher};
use zeroize::Zeroizing;

use super::keys::PayloadKey;

/// Bytes of the left part.
const LEFT: usize = 32;
/// The least that can be encrypted.
pub(crate) const MIN_BLOCK: usize = LEFT + 1;

/// Where the rounds' keys lie, in the order of encryption.
const STREAM_KEYS: [Range<usize>; 2] = [0..32, 96..128];
const HASH_KEYS: [Range<usize>; 2] = [32..96, 128..192];

/// A block of at least [`MIN_BLOCK`] bytes and its key.
pub(crate) struct Keyed<'b> {
    pub(crate) key: Zeroizing<PayloadKey>,
    pub(crate) block: &'b mut [u8],
}

/// Encrypts blocks in place.
pub(crate) fn encrypt(blocks: &mut [Keyed<'_>]) {
    for (stream_key, hash_key) in STREAM_KEYS.into_iter().zip(HASH_KEYS) {
        change_right(stream_key, blocks);
        change_left(hash_key, blocks);
    }
}

/// Decrypts what [`encrypt`] made.
pub(crate) fn decrypt(blocks: &mut [Keyed<'_>]) {
    for (stream_key, hash_key) in STREAM_KEYS.into_iter().zip(HASH_KEYS).rev() {
        change_left(hash_key, blocks);
        change_right(stream_key, blocks);
    }
}

fn change_right(round: Range<usize>, blocks: &mut [Keyed<'_>]) {
    for Keyed { key, block } in blocks {
        let (left, right) = block.split_at_mut(LEFT);
        let mut key =
            Zeroizing::new(<[u8; LEFT]>::try_from(&key[round.clone()]).expect("keys of streams have 32 bytes"));
        xor(&mut *key, left);
        ChaCha20Legacy::new((&*key).into(), &[0; 8].into()).apply_keystream(right);
    }
}

fn change_left(round: Range<usize>, blocks: &mut [Keyed<'_>]) {
    let mut params = Params::new();
    params.hash_length(LEFT);
    let mut hashes: Vec<_> = blocks
        .iter()
        .map(|Keyed { key, block }| HashManyJob::new(params.key(&key[round.clone()]), &block[LEFT..]))
        .collect();
    hash_many(&mut hashes);
    let hashes: Vec<_> = hashes.iter().map(HashManyJob::to_hash).collect();
    blocks.iter_mut().zip(hashes).for_each(|(Keyed { block, .. }, hash)| xor(&mut block[..LEFT], hash.as_bytes()));
}

fn xor(bytes: &mut [u8], others: &[u8]) {
    bytes.iter_mut().zip(others).for_each(|(byte, other)| *byte ^= other);
}
