//! The messages of a network requester (3.2), and those that clients and requesters of ours add (3.8).

mod encoding;

use nym_packets::Recipient;
use serde::{Deserialize, Serialize};

use crate::exit_policy::ExitPolicy;
pub use crate::interface::ProviderInterfaceVersion as Socks5ProtocolVersion;
use crate::interface::{ProviderInterfaceVersion, Request, Response};

/// What a requester is asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Socks5Request {
    /// Answers have the same.
    pub protocol_version: Socks5ProtocolVersion,
    /// What it says.
    pub content: Socks5RequestContent,
}

/// What a [`Socks5Request`] says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Socks5RequestContent {
    /// Opens a connection.
    Connect(Connect),
    /// Belongs to the connection with this number.
    Segment(u64, Segment),
    /// Asks about the requester.
    Query(QueryRequest),
}

/// What a requester answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Socks5Response {
    /// That of the request.
    pub protocol_version: Socks5ProtocolVersion,
    /// What it says.
    pub content: Socks5ResponseContent,
}

/// What a [`Socks5Response`] says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Socks5ResponseContent {
    /// Belongs to the connection with this number.
    Segment(u64, Segment),
    /// Why the connection with this number has failed.
    ConnectionError(u64, String),
    /// About the requester.
    Query(QueryResponse),
    /// Ours: an extended connection is open, or a [`Greeting`] has arrived.
    Confirmed {
        /// Of the connection or the greeting.
        number: u64,
        /// Another one each time the requester starts, which is when it forgets its connections.
        run: u64,
    },
}

/// Asks for a TCP connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Connect {
    /// A random number that it is known by.
    pub connection: u64,
    /// `host:port`; 65,535 bytes of it are written at most.
    pub target: String,
    /// Where answers go, if not by reply blocks.
    pub return_address: Option<Box<Recipient>>,
    /// Ours: it is confirmed, has windows and resets, and each direction ends on its own.
    pub is_extended: bool,
}

/// What either end says about a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Segment {
    /// Bytes; none to keep the connection alive.
    Data {
        /// Counted from 0 in each direction.
        sequence: u64,
        /// No more follow.
        is_last: bool,
        /// The bytes.
        data: Vec<u8>,
    },
    /// Ours: so much has been passed on since the connection began, which makes room for more.
    Window(u64),
    /// Ours: the connection has failed.
    Reset {
        /// The data before this number is good.
        sequence: u64,
        /// Why.
        failure: Failure,
    },
}

/// Why a connection is not made, or does not end in good order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Failure {
    #[error("the connection was reset")]
    Reset = 0,
    #[error("there are too many connections, or too many bytes wait")]
    Overloaded = 1,
    #[error("the exit's policy does not allow this destination")]
    Forbidden = 2,
    #[error("the other end does not answer through the mixnet")]
    Silent = 3,
    #[error("the host is not known or cannot be reached")]
    Unreachable = 4,
    #[error("the host refuses the connection")]
    Refused = 5,
    #[error("the host does not answer")]
    TimedOut = 6,
    #[error("a part of the stream was lost in the mixnet")]
    Lost = 7,
}

/// A question about a requester.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QueryRequest {
    /// Whether it connects to every public address.
    OpenProxy,
    /// What it says of itself.
    Description,
    /// Where it connects to.
    ExitPolicy,
}

/// The answer to a [`QueryRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QueryResponse {
    /// Whether it connects to every public address.
    OpenProxy(bool),
    /// What it says of itself.
    Description(String),
    /// Where it connects to.
    ExitPolicy {
        /// Whether it goes by a policy.
        enabled: bool,
        /// Where the policy comes from.
        upstream: String,
        /// Its rules.
        policy: Option<ExitPolicy>,
    },
    /// Why there is no other answer.
    Error {
        /// In its words.
        message: String,
    },
}

/// A request for health with a random number behind it. Published requesters overlook the number, ours confirm it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Greeting(pub u64);

/// The versions that a conversation is held in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Versions {
    /// Of the envelope.
    pub interface: ProviderInterfaceVersion,
    /// Of what is in it.
    pub protocol: Socks5ProtocolVersion,
}

impl Versions {
    /// The current ones.
    pub const CURRENT: Self =
        Self { interface: ProviderInterfaceVersion::new_current(), protocol: Socks5ProtocolVersion::new_current() };

    /// A request in its envelope.
    pub fn request(self, content: Socks5RequestContent) -> Vec<u8> {
        let request = Socks5Request { protocol_version: self.inner(), content };
        Request::new_provider_data(self.interface, request).into_bytes()
    }

    /// A response in its envelope.
    pub fn response(self, content: Socks5ResponseContent) -> Vec<u8> {
        let response = Socks5Response { protocol_version: self.inner(), content };
        Response::<Socks5Request>::new_provider_data(self.interface, response).into_bytes()
    }

    /// Without an envelope, a number would be taken for the beginning of one.
    fn inner(self) -> Socks5ProtocolVersion {
        if self.interface.is_legacy() { Socks5ProtocolVersion::Legacy } else { self.protocol }
    }
}
