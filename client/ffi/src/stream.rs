//! A stream that one thread reads while another writes.

use crate::error::{Error, Result};
use crate::handles::Handles;
use nym_sdk::mixnet::MixnetStream;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Mutex;

/// Bytes that are read or written at a time.
const PIECE: usize = 64 << 10;

pub static STREAMS: Handles<Stream> = Handles::new();

pub struct Stream {
    /// Both directions use it, each for one poll at a time.
    stream: parking_lot::Mutex<MixnetStream>,
    reading: Mutex<()>,
    writing: Mutex<()>,
}

impl Stream {
    pub fn open(stream: MixnetStream) -> u64 {
        STREAMS.open(Self { stream: stream.into(), reading: Mutex::default(), writing: Mutex::default() })
    }

    /// No bytes only if the other side has finished: whoever drops packets can make a stream fall silent anywhere.
    pub async fn read(self: Arc<Self>) -> Result<Vec<u8>> {
        let (_turn, mut bytes) = (self.reading.lock().await, vec![0; PIECE]);
        let mut buffer = ReadBuf::new(&mut bytes);
        poll_fn(|context| Pin::new(&mut *self.stream.lock()).poll_read(context, &mut buffer)).await?;
        if buffer.filled().is_empty() && !self.stream.lock().is_complete() {
            return Err(Error::Failed("the stream is over, and the other side has not finished it".into()));
        }
        Ok(buffer.filled().to_vec())
    }

    pub async fn write(self: Arc<Self>, bytes: Vec<u8>) -> Result<()> {
        let (_turn, mut rest) = (self.writing.lock().await, bytes.as_slice());
        while !rest.is_empty() {
            let piece = &rest[..rest.len().min(PIECE)];
            rest = &rest[poll_fn(|context| Pin::new(&mut *self.stream.lock()).poll_write(context, piece)).await?..];
        }
        Ok(poll_fn(|context| Pin::new(&mut *self.stream.lock()).poll_flush(context)).await?)
    }

    pub async fn finish(self: Arc<Self>) -> Result<()> {
        let _turn = self.writing.lock().await;
        Ok(poll_fn(|context| Pin::new(&mut *self.stream.lock()).poll_shutdown(context)).await?)
    }

    pub async fn close(handle: u64) -> Result<()> {
        STREAMS.close(handle).map(drop)
    }
}
