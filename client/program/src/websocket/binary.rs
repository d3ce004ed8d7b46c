//! Binary frames.

use nym_sdk::mixnet::{AnonymousSenderTag, Recipient};

use super::messages::{Destination, Kind, Numbered, Refusal, Request, Response};

/// Stands with a number before a request, and before its response.
const NUMBERED: u8 = 0x40;

pub fn read(frame: &[u8]) -> Numbered<Result<Request, Refusal>> {
    let Some(rest) = frame.strip_prefix(&[NUMBERED]) else { return (None, Reader(frame).request()) };
    let mut reader = Reader(rest);
    match reader.number() {
        Ok(id) => (Some(id), reader.request()),
        Err(refusal) => (None, Err(refusal)),
    }
}

pub fn write(id: Option<u64>, response: &Response) -> Vec<u8> {
    let mut frame = Vec::new();
    let mut put = |parts: &[&[u8]]| parts.iter().for_each(|part| frame.extend_from_slice(part));
    let count = |count: usize| (count as u64).to_be_bytes();
    if let Some(id) = id {
        put(&[&[NUMBERED], &id.to_be_bytes()]);
    }
    match response {
        Response::Error(Refusal { kind, text }) => put(&[&[0, *kind as u8], &count(text.len()), text.as_bytes()]),
        Response::Received(received) => {
            match received.sender_tag {
                Some(tag) => put(&[&[1, 1], &tag.to_bytes()]),
                None => put(&[&[1, 0]]),
            }
            put(&[&count(received.message.len()), &received.message]);
        }
        Response::SelfAddress(address) => put(&[&[2], &address.to_bytes()]),
        Response::LaneQueueLength { lane, length } => put(&[&[3], &lane.to_be_bytes(), &count(*length)]),
        Response::Accepted => {}
    }
    frame
}

/// What is left of a frame.
struct Reader<'a>(&'a [u8]);

impl Reader<'_> {
    fn request(mut self) -> Result<Request, Refusal> {
        let to = match self.take().map_err(|_| Kind::Empty.because("the frame has no request"))? {
            [0] => Destination::Recipient { reply_blocks: None, text: self.recipient()? },
            [1] => {
                Destination::Recipient { reply_blocks: Some(u32::from_be_bytes(self.take()?)), text: self.recipient()? }
            }
            [2] => Destination::Sender(AnonymousSenderTag::from_bytes(self.take()?)),
            [3] => return Ok(Request::SelfAddress),
            [4] => return self.number().map(Request::ClosedConnection),
            [5] => return self.number().map(Request::GetLaneQueueLength),
            [tag] => return Err(Kind::Unknown.because(format_args!("unknown request tag {tag}"))),
        };
        let (connection, length) = (self.number()?, self.number()?);
        if length != self.0.len() as u64 {
            return Err(
                Kind::Malformed.because(format_args!("{length} bytes are announced, and {} follow", self.0.len()))
            );
        }
        Ok(Request::Send { to, data: self.0.to_vec(), connection: (connection != 0).then_some(connection) })
    }

    fn recipient(&mut self) -> Result<String, Refusal> {
        Ok(Recipient::try_from_bytes(self.take()?).map_err(|error| Kind::Malformed.because(error))?.to_string())
    }

    fn number(&mut self) -> Result<u64, Refusal> {
        self.take().map(u64::from_be_bytes)
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N], Refusal> {
        let (first, rest) =
            self.0.split_first_chunk().ok_or_else(|| Kind::TooShort.because("the frame ends too early"))?;
        self.0 = rest;
        Ok(*first)
    }
}
