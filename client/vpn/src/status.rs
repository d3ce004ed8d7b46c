//! What a client tells of itself.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::machine::{State, Step};

/// A client at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// Whether there is a tunnel.
    #[serde(flatten)]
    pub state: State,
    /// Where applications connect, by SOCKS or HTTP.
    pub proxy: Option<SocketAddr>,
    /// The first gateway, once it has told its balance.
    pub entry: Option<HopStatus>,
    /// The second.
    pub exit: Option<HopStatus>,
    /// Gateways that have failed or cheated, by identity, and how.
    pub avoided: BTreeMap<String, String>,
}

/// One gateway of a tunnel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HopStatus {
    /// Its key in base58.
    pub identity: String,
    /// Where it says that it stands.
    pub country: Option<String>,
    /// Bytes of this tunnel in both directions, by the client's count.
    pub carried: u64,
    /// Bytes that the gateway last said were left; none where it takes no tickets.
    pub balance: Option<u64>,
    /// Tickets that it has got for this key.
    pub tickets: u64,
    /// Why it is not paid, or soon will not be.
    pub warning: Option<String>,
}

impl Display for Status {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.state {
            State::Disconnected => write!(formatter, "disconnected"),
            State::Connecting { step, attempt } => {
                let step = match step {
                    Step::AwaitingTickets => "waiting for tickets",
                    Step::Choosing => "choosing gateways",
                    Step::Registering => "registering",
                    Step::Handshaking => "WireGuard handshake",
                };
                write!(formatter, "connecting, attempt {attempt}: {step}")
            }
            State::Connected { milliseconds } => write!(formatter, "connected in {milliseconds} ms"),
            State::Waiting { reason } => write!(formatter, "not connected, and trying again: {reason}"),
            State::Error { reason, .. } => write!(formatter, "not connected: {reason}"),
        }?;
        for (name, hop) in [("entry", &self.entry), ("exit", &self.exit)] {
            hop.iter().try_for_each(|hop| write!(formatter, "\n{name:8} {hop}"))?;
        }
        self.proxy.iter().try_for_each(|proxy| write!(formatter, "\nproxy    socks5h://{proxy} or http://{proxy}"))?;
        self.avoided.iter().try_for_each(|(identity, reason)| write!(formatter, "\navoided  {identity} {reason}"))
    }
}

impl Display for HopStatus {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let left = self.balance.map_or_else(|| "free".to_owned(), |balance| format!("{} left", megabytes(balance)));
        write!(formatter, "{} {}, {left}", self.country.as_deref().unwrap_or("??"), self.identity)?;
        self.warning.iter().try_for_each(|warning| write!(formatter, "\nwarning  {warning}"))
    }
}

/// Bytes for people.
pub(crate) fn megabytes(bytes: u64) -> String {
    format!("{}.{} MB", bytes / 1_000_000, bytes / 100_000 % 10)
}
