//! Control messages: the text frames on a client's websocket (3.3, 3.4).

use nym_packets::{PacketError, SessionKey};
use rand::{CryptoRng, RngCore};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Authentication;

/// What a client says to its gateway.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "camelCase")]
pub enum ClientMessage {
    /// Which protocol do you speak?
    SupportedProtocol,
    /// A message of the registration; upstream's older clients have another name for the first one.
    #[serde(alias = "registerHandshakeInitRequest")]
    HandshakePayload(HandshakePayload),
    /// The registration has failed on the client's side.
    HandshakeError {
        /// Why.
        message: String,
    },
    /// Here I am again.
    AuthenticateV2(Box<Authentication>),
    /// An [`EncryptedRequest`].
    EncryptedRequest(Sealed),
    /// A ticket to pay with.
    EcashCredential {
        /// The payment, encrypted.
        enc_credential: Vec<u8>,
        /// Its nonce.
        #[serde(alias = "nonce")]
        iv: Vec<u8>,
    },
    /// Bandwidth for nothing, where the gateway gives it.
    ClaimFreeTestnetBandwidth,
    /// Anything else: what only upstream's older clients send, and what is newer than this crate.
    #[serde(other)]
    Unsupported,
}

/// What a gateway says to a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "camelCase")]
pub enum GatewayMessage {
    /// The newest protocol that the gateway speaks.
    SupportedProtocol {
        /// Its number.
        version: u8,
    },
    /// A message of the registration.
    HandshakePayload(HandshakePayload),
    /// The registration has failed.
    HandshakeError {
        /// Why.
        message: String,
    },
    /// The registration is complete.
    Register {
        /// The protocol that both speak from now on.
        protocol_version: u8,
        /// Always true.
        status: bool,
        /// Whether nobody needs to pay at the moment.
        #[serde(default)]
        upgrade_mode: bool,
    },
    /// The client is who it says.
    Authenticate {
        /// The protocol that both speak from now on.
        protocol_version: u8,
        /// Always true.
        status: bool,
        /// Bytes that the client may send.
        bandwidth_remaining: i64,
        /// Whether nobody needs to pay at the moment.
        #[serde(default)]
        upgrade_mode: bool,
    },
    /// The answer to a ticket or a claim.
    Bandwidth {
        /// Bytes that the client may send.
        available_total: i64,
        /// Whether nobody needs to pay at the moment.
        #[serde(default)]
        upgrade_mode: bool,
    },
    /// A packet has been taken.
    Send {
        /// Bytes that the client may send.
        remaining_bandwidth: i64,
        /// Whether nobody needs to pay at the moment.
        #[serde(default)]
        upgrade_mode: bool,
    },
    /// An [`EncryptedResponse`].
    EncryptedResponse(Sealed),
    /// A failure that clients can tell apart.
    TypedError {
        /// Which.
        error: TypedError,
    },
    /// A failure after which published clients give up the connection.
    Error {
        /// What has happened, and what to do.
        message: String,
    },
}

/// A message of the registration (3.5).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandshakePayload {
    /// The protocol that the sender wants to speak.
    #[serde(default)]
    pub protocol_version: u8,
    /// The message's bytes.
    pub data: Vec<u8>,
}

/// Failures that clients can tell apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TypedError {
    /// The packet was not sent: buy or claim bandwidth, then send it again.
    OutOfBandwidth {
        /// Bytes that the packet has.
        required: i64,
        /// Bytes that are left.
        available: i64,
    },
    /// The ticket was spent before.
    TicketReplay,
}

/// JSON under the session key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    ciphertext: Vec<u8>,
    nonce: Vec<u8>,
}

/// What only the gateway shall read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EncryptedRequest {
    /// I will not come back.
    ForgetMe {
        /// Whether to delete the client's key, messages and bandwidth.
        client: bool,
        /// Whether to delete what statistics have of it.
        stats: bool,
    },
    /// Count this session.
    RememberMe {
        /// What kind of client it is.
        session_type: String,
    },
}

/// The answers to [`EncryptedRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EncryptedResponse {
    /// The client is forgotten.
    ForgetMeAck {},
    /// The session is counted.
    RememberMeAck {},
}

/// Starts the message of a postponement (6.4). A new `typedError` would be unreadable for existing clients.
const POSTPONED: &str = "try again later: ";

impl GatewayMessage {
    /// Refuses a payment for a reason that lies with the gateway. The same payment may succeed there later.
    pub fn postponed(reason: impl std::fmt::Display) -> Self {
        Self::Error { message: format!("{POSTPONED}{reason}") }
    }

    /// The reason, if this message was made by [`Self::postponed`].
    pub fn postponement(&self) -> Option<&str> {
        match self {
            Self::Error { message } => message.strip_prefix(POSTPONED),
            _ => None,
        }
    }
}

impl Sealed {
    /// Encrypts a request or a response.
    pub fn new(content: &impl Serialize, key: &SessionKey, rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let json = serde_json::to_vec(content).expect("requests are plain structures");
        let (nonce, ciphertext) = key.encrypt(&json, rng);
        Self { ciphertext, nonce: nonce.to_vec() }
    }

    /// Decrypts it.
    ///
    /// # Errors
    /// Messages of another session; `None` inside stands for content that this crate does not know.
    pub fn open<T: DeserializeOwned>(&self, key: &SessionKey) -> Result<Option<T>, PacketError> {
        Ok(serde_json::from_slice(&key.decrypt(&self.nonce, &self.ciphertext)?).ok())
    }
}

macro_rules! text {
    ($($message:ty)*) => { $(
        impl $message {
            /// The text of the frame.
            pub fn to_json(&self) -> String {
                serde_json::to_string(self).expect("messages are plain structures")
            }

            /// Reads a text frame.
            ///
            /// # Errors
            /// Text that is no message.
            pub fn from_json(text: &str) -> Result<Self, serde_json::Error> {
                serde_json::from_str(text)
            }
        }
    )* };
}
text! { ClientMessage GatewayMessage }
