//! An answer that many ask for: encoded once, and handed out without a copy.

use std::io::Write as _;
use std::sync::{Arc, OnceLock, Weak};

use axum::body::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use nym_api_requests::encoding::to_bincode;
use parking_lot::Mutex;
use serde::Serialize;
use sha2::{Digest, Sha256};

/// Bytes of a tag: enough that two answers never share one.
const TAG: usize = 16;
/// What fits into one segment of TCP arrives no sooner for being compressed.
const SHORT: usize = 1024;

/// An answer in both encodings.
#[derive(Clone, Debug)]
pub(crate) struct Document {
    /// The JSON text.
    pub(crate) json: Encoded,
    /// `None` where clients would read something else than is written (`docs/protocol/nym-api.md` §0.5).
    pub(crate) bincode: Option<Encoded>,
    /// The same as long as the answer is, in quotes as `ETag` wants it.
    pub(crate) tag: String,
}

/// An answer in one encoding.
#[derive(Clone, Debug)]
pub(crate) struct Encoded {
    pub(crate) bytes: Bytes,
    gzip: OnceLock<Bytes>,
}

/// A document that is made once for each state of its sources.
#[derive(Default)]
pub(crate) struct Derived(Mutex<Option<(Vec<WeakSource>, Arc<Document>)>>);

type WeakSource = Weak<dyn Send + Sync>;

impl Derived {
    /// The last document, unless one of the sources has been replaced since.
    pub(crate) fn get(&self, sources: &[Arc<dyn Send + Sync>], make: impl FnOnce() -> Document) -> Arc<Document> {
        let sources: Vec<WeakSource> = sources.iter().map(Arc::downgrade).collect();
        let mut latest = self.0.lock();
        latest.take_if(|(before, _)| before.iter().zip(&sources).any(|(before, now)| !before.ptr_eq(now)));
        latest.get_or_insert_with(|| (sources, Arc::new(make()))).1.clone()
    }
}

impl Document {
    pub(crate) fn new(answer: &impl Serialize) -> Self {
        Self { bincode: to_bincode(answer).ok().map(Encoded::new), ..Self::json_only(answer) }
    }

    pub(crate) fn json_only(answer: &impl Serialize) -> Self {
        let json = serde_json::to_vec(answer).expect("answers are plain structures");
        let tag = format!("\"{}\"", hex::encode(&Sha256::digest(&json)[..TAG]));
        Self { json: Encoded::new(json), bincode: None, tag }
    }
}

impl Encoded {
    pub(super) fn new(bytes: Vec<u8>) -> Self {
        Self { bytes: bytes.into(), gzip: OnceLock::new() }
    }

    /// Compressed, once for all who ask; `None` where that is not worth it.
    pub(crate) fn gzip(&self) -> Option<&Bytes> {
        let compress = || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
            encoder.write_all(&self.bytes).and_then(|()| encoder.finish()).expect("a vector takes all bytes").into()
        };
        (self.bytes.len() > SHORT).then(|| self.gzip.get_or_init(compress))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_is_made_again_only_when_a_source_is_replaced() {
        let derived = Derived::default();
        let [first, second, third] = [1_u8, 2, 3].map(Arc::new);
        let get = |other: &Arc<u8>, text: u8| {
            derived.get(&[first.clone(), other.clone()], || Document::json_only(&text)).json.bytes.clone()
        };
        assert_eq!([get(&second, 1), get(&second, 2), get(&third, 3)], ["1", "1", "3"]);
    }
}
