//! The keys of answers that may still come, and the tags under which they were given.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use dashmap::DashMap;
use dashmap::iter::Iter;
use generic_array::GenericArray;
use generic_array::typenum::U32;
use nym_packets::{PacketError, ReplyKey, SenderTag};
use rand::{CryptoRng, RngCore};
use time::OffsetDateTime;
use zeroize::{Zeroize, Zeroizing};

use crate::mixnet::{AnonymousSenderTag, Recipient};

/// What stands in front of an answer, and names its key.
pub type EncryptionKeyDigest = GenericArray<u8, U32>;

pub(super) type GivenTo = Arc<(nym_packets::Recipient, SenderTag)>;

/// The key of one answer. It is `Copy` as published, so only what holds it here wipes it; `Debug` hides it.
#[derive(Clone, Copy, Zeroize)]
pub struct SurbEncryptionKey(pub(super) [u8; ReplyKey::LEN]);

/// A key that somebody has.
#[derive(Clone, Debug)]
pub struct UsedReplyKey {
    pub(super) key: Zeroizing<SurbEncryptionKey>,
    /// Since when.
    pub sent_at: OffsetDateTime,
    pub(super) given_to: Option<GivenTo>,
}

/// All of them.
#[derive(Clone, Debug, Default)]
pub struct SentReplyKeys(Arc<DashMap<EncryptionKeyDigest, UsedReplyKey>>);

/// What each recipient knows the client by.
#[derive(Clone, Debug, Default)]
pub struct UsedSenderTags(Arc<DashMap<[u8; Recipient::LEN], AnonymousSenderTag>>);

impl SurbEncryptionKey {
    /// A new key.
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self(*ReplyKey::generate(rng).as_bytes())
    }

    /// Reads a key.
    ///
    /// # Errors
    /// Other lengths than 16.
    pub fn try_from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        let wrong = |_| PacketError::WrongLength { what: "a reply key", expected: ReplyKey::LEN, got: bytes.len() };
        bytes.try_into().map(Self).map_err(wrong)
    }

    /// Its bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.0.to_vec()
    }

    /// The same, borrowed.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Its name.
    pub fn compute_digest(&self) -> EncryptionKeyDigest {
        self.for_packets().digest().into()
    }

    pub(super) fn for_packets(self) -> ReplyKey {
        ReplyKey::from_bytes(self.0)
    }
}

impl SentReplyKeys {
    /// None.
    pub fn new() -> Self {
        Self::default()
    }

    /// These.
    pub fn from_raw(keys: Vec<(EncryptionKeyDigest, UsedReplyKey)>) -> Self {
        Self(Arc::new(keys.into_iter().collect()))
    }

    /// Each, in no order.
    pub fn as_raw_iter(&self) -> Iter<'_, EncryptionKeyDigest, UsedReplyKey> {
        self.0.iter()
    }

    /// Drops those that are not wanted.
    pub fn retain(&self, is_wanted: impl FnMut(&EncryptionKeyDigest, &mut UsedReplyKey) -> bool) {
        self.0.retain(is_wanted);
    }

    /// Adds one.
    pub fn insert(&self, key: UsedReplyKey) {
        self.0.insert(key.compute_digest(), key);
    }

    /// Adds some as given now.
    pub fn insert_multiple(&self, keys: Vec<SurbEncryptionKey>) {
        let sent_at = nym_io::clock::now_utc();
        keys.into_iter().for_each(|key| self.insert(UsedReplyKey { key: key.into(), sent_at, given_to: None }));
    }

    /// Takes one out.
    pub fn try_pop(&self, digest: EncryptionKeyDigest) -> Option<UsedReplyKey> {
        Some(self.0.remove(&digest)?.1)
    }

    /// Drops one.
    pub fn remove(&self, digest: EncryptionKeyDigest) {
        self.try_pop(digest);
    }
}

impl UsedSenderTags {
    /// None.
    pub fn new() -> Self {
        Self::default()
    }

    /// These, by the bytes of their recipients.
    pub fn from_raw(tags: Vec<([u8; Recipient::LEN], AnonymousSenderTag)>) -> Self {
        Self(Arc::new(tags.into_iter().collect()))
    }

    /// Each, in no order.
    pub fn as_raw_iter(&self) -> Iter<'_, [u8; Recipient::LEN], AnonymousSenderTag> {
        self.0.iter()
    }

    /// Notes one.
    pub fn insert_new(&self, recipient: &Recipient, tag: AnonymousSenderTag) {
        self.0.insert(recipient.to_bytes(), tag);
    }

    /// That of a recipient.
    pub fn try_get_existing(&self, recipient: &Recipient) -> Option<AnonymousSenderTag> {
        self.0.get(&recipient.to_bytes()).as_deref().copied()
    }

    /// Whether there is one.
    pub fn exists(&self, recipient: &Recipient) -> bool {
        self.try_get_existing(recipient).is_some()
    }
}

impl Deref for UsedReplyKey {
    type Target = SurbEncryptionKey;

    fn deref(&self) -> &SurbEncryptionKey {
        &self.key
    }
}

impl fmt::Debug for SurbEncryptionKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("SurbEncryptionKey(..)")
    }
}
