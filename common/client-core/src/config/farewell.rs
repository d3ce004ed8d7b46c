//! What a client asks of its gateway when it leaves. Nothing proves that the gateway does it.

use serde::de::IntoDeserializer;
use serde::{Deserialize, Serialize};

/// What the gateway is to forget.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForgetMe {
    client: bool,
    stats: bool,
}

/// Whether the gateway may count the session, and as what.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RememberMe {
    stats: bool,
    session_type: SessionType,
}

/// What a session was for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say which kind of client")]
pub enum SessionType {
    Vpn,
    Mixnet,
    Wasm,
    Native,
    Socks5,
    #[default]
    Unknown,
}

impl ForgetMe {
    /// `client` is its registration, its messages and **the bandwidth that it has paid for**; `stats` is that it was there.
    pub fn new(client: bool, stats: bool) -> Self {
        Self { client, stats }
    }

    /// Both.
    pub fn new_all() -> Self {
        Self::new(true, true)
    }

    /// The client.
    pub fn new_client() -> Self {
        Self::new(true, false)
    }

    /// That it was there.
    pub fn new_stats() -> Self {
        Self::new(false, true)
    }

    /// Nothing.
    pub fn new_none() -> Self {
        Self::default()
    }

    /// Whether anything is to be forgotten.
    pub fn any(&self) -> bool {
        self.client || self.stats
    }

    /// Whether the client is.
    pub fn client(&self) -> bool {
        self.client
    }

    /// Whether its visit is.
    pub fn stats(&self) -> bool {
        self.stats
    }
}

impl RememberMe {
    /// With `stats` the session is counted.
    pub fn new(stats: bool, session_type: SessionType) -> Self {
        Self { stats, session_type }
    }

    /// As that of a VPN.
    pub fn new_vpn() -> Self {
        Self::new(true, SessionType::Vpn)
    }

    /// As that of a program.
    pub fn new_mixnet() -> Self {
        Self::new(true, SessionType::Mixnet)
    }

    /// As that of the websocket client.
    pub fn new_native() -> Self {
        Self::new(true, SessionType::Native)
    }

    /// Not at all.
    pub fn new_none() -> Self {
        Self::default()
    }

    /// As what it is counted.
    pub fn session_type(&self) -> SessionType {
        self.session_type
    }

    /// Whether it is.
    pub fn stats(&self) -> bool {
        self.stats
    }
}

/// Both, or nothing.
impl From<bool> for ForgetMe {
    fn from(all: bool) -> Self {
        Self::new(all, all)
    }
}

impl SessionType {
    /// The one of this name, or else [`Self::Unknown`].
    pub fn from_string(name: impl AsRef<str>) -> Self {
        name.as_ref().parse().unwrap_or_default()
    }
}

impl std::str::FromStr for SessionType {
    type Err = serde::de::value::Error;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::deserialize(name.into_deserializer())
    }
}

impl TryFrom<&str> for SessionType {
    type Error = serde::de::value::Error;

    fn try_from(name: &str) -> Result<Self, Self::Error> {
        name.parse()
    }
}

impl std::fmt::Display for SessionType {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Debug::fmt(self, formatter)
    }
}
