//! A stream that one thread reads while another writes.

use std::sync::Arc;

use nym_sdk::mixnet::MixnetStream;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::Mutex;

use crate::error::Result;
use crate::handles::Handles;

/// Bytes that are read or written at a time.
const PIECE: usize = 64 << 10;

pub static STREAMS: Handles<Stream> = Handles::new();

pub struct Stream {
    reader: Mutex<ReadHalf<MixnetStream>>,
    writer: Mutex<WriteHalf<MixnetStream>>,
}

impl Stream {
    pub fn open(stream: MixnetStream) -> u64 {
        let (reader, writer) = tokio::io::split(stream.needing_end());
        STREAMS.open(Self { reader: reader.into(), writer: writer.into() })
    }

    /// No bytes only if the other side has finished.
    pub async fn read(self: Arc<Self>) -> Result<Vec<u8>> {
        let mut bytes = Vec::with_capacity(PIECE);
        self.reader.lock().await.read_buf(&mut bytes).await?;
        Ok(bytes)
    }

    pub async fn write(self: Arc<Self>, bytes: Vec<u8>) -> Result<()> {
        let mut writer = self.writer.lock().await;
        for piece in bytes.chunks(PIECE) {
            writer.write_all(piece).await?;
        }
        Ok(())
    }

    pub async fn finish(self: Arc<Self>) -> Result<()> {
        Ok(self.writer.lock().await.shutdown().await?)
    }

    pub async fn close(handle: u64) -> Result<()> {
        STREAMS.close(handle).map(drop)
    }
}
