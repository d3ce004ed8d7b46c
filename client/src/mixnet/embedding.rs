//! What passes between a client and a program that embeds it, besides messages.

use std::fmt;
use std::str::FromStr;

use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender};
use nym_bin_common::build_information::{BinaryBuildInformation, BinaryBuildInformationOwned};
use nym_node_requests::{ClientMessage, EncryptedRequest, Sealed};
use nym_packets::SessionKey;
use rand::rngs::OsRng;
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::tungstenite::http::header::{HeaderValue, InvalidHeaderValue};

use crate::config::{ForgetMe, RememberMe, SessionType};
use crate::{Error, Result};

/// The number of a socket on Unix.
pub type RawFd = std::ffi::c_int;

/// Where a client tells its events.
#[derive(Clone, Debug)]
pub struct EventSender(pub UnboundedSender<MixnetClientEvent>);

/// Where they come out.
pub type EventReceiver = UnboundedReceiver<MixnetClientEvent>;

/// What a client tells of itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MixnetClientEvent {
    /// Of its packets.
    Traffic(MixTrafficEvent),
}

/// What a client tells of its packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MixTrafficEvent {
    /// They cannot be given to the gateway any more, and the client ends.
    FailedSendingSphinx,
}

/// The socket to the gateway, which a VPN has to keep out of its tunnel.
#[derive(Clone, Copy, Debug, Default)]
pub struct GatewayConnection {
    /// On Unix.
    pub gateway_ws_fd: Option<RawFd>,
}

/// What a gateway can be asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[allow(missing_docs, reason = "the types of the same names say it")]
pub enum ClientRequest {
    ForgetMe { client: bool, stats: bool },
    RememberMe { session_type: SessionType },
}

/// Takes requests for the gateway.
pub type ClientRequestSender = tokio::sync::mpsc::Sender<ClientRequest>;

/// What nym-apis are told of a program: `application/version/platform/commit`. It sets the program's users apart from others.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[allow(missing_docs, reason = "the four parts")]
pub struct UserAgent {
    pub application: String,
    pub version: String,
    pub platform: String,
    pub git_commit: String,
}

impl EventSender {
    /// Tells an event. It is lost if nobody listens any more.
    pub fn send(&self, event: MixnetClientEvent) {
        let _ = self.0.unbounded_send(event);
    }
}

impl ClientRequest {
    pub(super) fn frame(self, key: &SessionKey) -> Frame {
        let request = match self {
            Self::ForgetMe { client, stats } => EncryptedRequest::ForgetMe { client, stats },
            Self::RememberMe { session_type } => {
                EncryptedRequest::RememberMe { session_type: session_type.to_string() }
            }
        };
        Frame::Text(ClientMessage::EncryptedRequest(Sealed::new(&request, key, &mut OsRng)).to_json().into())
    }
}

impl From<ForgetMe> for ClientRequest {
    fn from(what: ForgetMe) -> Self {
        Self::ForgetMe { client: what.client(), stats: what.stats() }
    }
}

impl From<RememberMe> for ClientRequest {
    fn from(what: RememberMe) -> Self {
        Self::RememberMe { session_type: what.session_type() }
    }
}

impl FromStr for UserAgent {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let parts = <[String; 4]>::try_from(Vec::from_iter(text.split('/').map(str::to_owned)));
        let [application, version, platform, git_commit] = parts
            .map_err(|_| Error::new_unsupported(format!("{text:?} is not application/version/platform/commit")))?;
        Ok(Self { application, version, platform, git_commit })
    }
}

impl TryFrom<&str> for UserAgent {
    type Error = Error;

    fn try_from(text: &str) -> Result<Self> {
        text.parse()
    }
}

impl From<BinaryBuildInformationOwned> for UserAgent {
    fn from(build: BinaryBuildInformationOwned) -> Self {
        Self {
            application: build.binary_name,
            version: build.build_version,
            platform: build.cargo_triple,
            git_commit: build.commit_sha,
        }
    }
}

impl From<BinaryBuildInformation> for UserAgent {
    fn from(build: BinaryBuildInformation) -> Self {
        let [application, version, platform, git_commit] =
            [build.binary_name, build.build_version, build.cargo_triple, build.commit_sha].map(str::to_owned);
        Self { application, version, platform, git_commit }
    }
}

impl TryFrom<UserAgent> for HeaderValue {
    type Error = InvalidHeaderValue;

    fn try_from(agent: UserAgent) -> Result<Self, InvalidHeaderValue> {
        agent.to_string().parse()
    }
}

impl fmt::Display for UserAgent {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}/{}/{:.7}", self.application, self.version, self.platform, self.git_commit)
    }
}
