//! gRPC above HTTP/2: methods, frames and trailers (`docs/protocol/faces.md`, 5).

use bytes::{Bytes, BytesMut};
use http::request::Parts;
use http::{HeaderMap, HeaderValue};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use crate::faces::table::METHODS;
use crate::faces::{Code, Question, Status, wanted_height};

/// The content type of requests and responses.
pub const CONTENT_TYPE: &str = "application/grpc";

/// A flag for compression, and a length.
const PREFIX: usize = 5;

/// The question of a call with this message.
///
/// # Errors
/// The table has no such method, or the height is no number.
pub fn question(head: &Parts, request: Bytes) -> Result<Question, Status> {
    let path = head.uri.path();
    let method = METHODS.iter().find(|method| method.path == path);
    let method = method.ok_or_else(|| Code::Unimplemented.because(format!("unknown method {path}")))?;
    Ok(Question { path: &method.path, request, height: wanted_height(&head.headers)? })
}

/// Cuts a request's body into messages, however it arrives.
pub struct Frames {
    buffer: BytesMut,
    largest: usize,
}

impl Frames {
    /// For messages of at most `largest` bytes.
    pub fn new(largest: usize) -> Self {
        Self { buffer: BytesMut::new(), largest }
    }

    /// Adds what has arrived.
    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Whether no message is begun.
    pub fn is_empty(&self) -> bool {
        self.buffer.is_empty()
    }

    /// The length of the next message, as soon as it is known.
    ///
    /// # Errors
    /// The message is compressed or too large.
    pub fn announced(&self) -> Result<Option<usize>, Status> {
        let Some(&[compressed, ref length @ ..]) = self.buffer.first_chunk::<PREFIX>() else { return Ok(None) };
        let (length, largest) = (u32::from_be_bytes(*length) as usize, self.largest);
        if compressed != 0 {
            return Err(Code::Unimplemented.because("send the message without compression"));
        }
        if length > largest {
            return Err(
                Code::ResourceExhausted.because(format!("the message has {length} bytes; the limit is {largest}"))
            );
        }
        Ok(Some(length))
    }

    /// The next message, once it is whole.
    ///
    /// # Errors
    /// As [`Frames::announced`].
    pub fn take(&mut self) -> Result<Option<Bytes>, Status> {
        let whole = self.announced()?.filter(|length| self.buffer.len() - PREFIX >= *length);
        Ok(whole.map(|length| self.buffer.split_to(PREFIX + length).freeze().slice(PREFIX..)))
    }
}

/// A message as it stands in a body.
///
/// # Errors
/// Its length does not fit the frame.
pub fn frame(message: &[u8]) -> Result<Vec<u8>, Status> {
    let length = u32::try_from(message.len()).map_err(|_| Code::ResourceExhausted.because("ask for a smaller page"))?;
    Ok([&[0][..], &length.to_be_bytes(), message].concat())
}

/// What ends a call, with its failure if it has one.
pub fn trailers(failure: Option<&Status>) -> HeaderMap {
    const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", failure.map_or(0, |status| status.code as i32).into());
    if let Some(status) = failure {
        // HTTP/2 allows no space at either end of a value.
        let message = utf8_percent_encode(status.message.trim(), ESCAPED).to_string();
        trailers.insert("grpc-message", HeaderValue::try_from(message).expect("only printable ASCII is left"));
    }
    trailers
}
