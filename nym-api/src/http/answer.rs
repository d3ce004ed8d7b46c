//! Long answers: how many bytes of them wait for those who asked.

use std::pin::Pin;
use std::task::{Context, Poll};

use axum::body::{Body, Bytes, HttpBody};
use axum::response::Response;
use hyper::body::{Frame, SizeHint};
use nym_admission::{Peer, Places, Taken};

use crate::workers::Busy;

/// Answers up to this length are bounded by the number of connections.
const SHORT: usize = 64 << 10;
/// A connection gets its answer in pieces of this length, and takes the next when there is room for it.
const PIECE: usize = 16 << 10;
/// The unit in which the length of answers is counted.
const KIB: usize = 1 << 10;

/// Bounds the bytes that all long answers hold at a time.
#[derive(Clone, Debug)]
pub(super) struct Answers {
    kib: Places,
}

impl Answers {
    pub(super) fn new(most_bytes: usize) -> Self {
        Self { kib: Places::new(most_bytes / KIB) }
    }

    /// An answer that holds its places until it is sent.
    pub(super) async fn bound(&self, response: Response, peer: Peer) -> Result<Response, Busy> {
        let length = response.body().size_hint().exact().and_then(|length| usize::try_from(length).ok());
        let Some(length) = length.filter(|length| *length > SHORT) else { return Ok(response) };
        let taken = self.kib.take(peer, length.div_ceil(KIB)).ok_or(Busy)?;
        let (parts, body) = response.into_parts();
        // It is in memory already: this only takes it out.
        let bytes = axum::body::to_bytes(body, length).await.map_err(|_| Busy)?;
        Ok(Response::from_parts(parts, Body::new(Pieces { left: bytes, _taken: taken })))
    }
}

/// A body in pieces. What is handed over at once is forgotten here before it is sent.
struct Pieces {
    left: Bytes,
    _taken: Taken,
}

impl HttpBody for Pieces {
    type Data = Bytes;
    type Error = std::convert::Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        if self.left.is_empty() {
            return Poll::Ready(None);
        }
        let length = self.left.len().min(PIECE);
        Poll::Ready(Some(Ok(Frame::data(self.left.split_to(length)))))
    }

    fn is_end_stream(&self) -> bool {
        self.left.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.left.len() as u64)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use axum::response::IntoResponse;

    use super::*;

    #[tokio::test]
    async fn a_long_answer_holds_its_place_until_it_is_sent() {
        let answers = Answers::new(300 * KIB);
        let ask = async |length: usize| answers.bound(vec![7_u8; length].into_response(), Peer::Proxy).await;
        let mut held = vec![ask(200 * KIB).await.unwrap(), ask(100 * KIB).await.unwrap()];
        assert!(ask(SHORT + 1).await.is_err(), "there is no room for another");
        assert!(ask(SHORT).await.is_ok(), "short ones need none");
        let sent = axum::body::to_bytes(held.remove(0).into_body(), usize::MAX).await.unwrap();
        assert_eq!(sent, vec![7; 200 * KIB]);
        assert!(ask(200 * KIB).await.is_ok());
    }
}
