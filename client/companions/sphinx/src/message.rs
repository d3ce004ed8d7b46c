//! How many packets a message takes, and so how many reply blocks an answer does.

use nym_packets::{Fragments, Message, Reply};

use crate::anonymous_replies::requests::ReplyMessage;
use crate::params::PacketSize;

/// A message between two clients.
#[derive(Debug)]
pub struct NymMessage(Message);

impl NymMessage {
    /// One without a way to answer.
    pub fn new_plain(data: Vec<u8>) -> Self {
        Self(Message::Plain(data))
    }

    /// An answer.
    pub fn new_reply(ReplyMessage(data): ReplyMessage) -> Self {
        Self(Message::Reply(Reply::Data(data)))
    }

    /// As many as are sent. The published crate reckons with a byte less in each, and so may say a few more.
    pub fn required_packets(&self, size: PacketSize) -> usize {
        Fragments::new(&self.0.to_bytes(), size.into(), &mut rand::thread_rng()).expect("it is no size of acks").len()
    }
}
