//! An answer that many ask for: encoded once, and handed out without a copy.

use std::io::Write as _;
use std::sync::OnceLock;

use axum::body::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use nym_api_requests::encoding::to_bincode;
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
