//! What a program wants counted. This client counts nothing itself, and sends statistics to nobody.

use crate::bandwidth::TicketType;

/// Writes events into the log, at level `debug`.
#[derive(Clone, Debug, Default)]
pub struct ClientStatsSender(Option<tokio::sync::mpsc::UnboundedSender<ClientStatsEvents>>);

/// What a program wants counted.
#[derive(Debug)]
pub enum ClientStatsEvents {
    /// Of its packets.
    PacketStatistics(PacketStatisticsEvent),
    /// Of its gateway.
    GatewayConn(GatewayStatsEvent),
    /// Of nym-apis.
    NymApi(NymApiStatsEvent),
    /// Of its connections.
    Connection(ConnectionStatsEvent),
}

/// What a program wants counted of its connections.
#[derive(Debug)]
pub enum ConnectionStatsEvent {
    /// It has paid.
    TicketSpent {
        /// With what.
        typ: TicketType,
        /// With how many.
        amount: u32,
    },
    /// The country of a WireGuard exit.
    WgCountry(String),
    /// The country of an exit of the mixnet.
    MixCountry(String),
}

/// What a program wants counted of its packets; numbers are bytes.
#[derive(Debug)]
#[allow(missing_docs, reason = "the names say it")]
pub enum PacketStatisticsEvent {
    RealPacketSent(usize),
    CoverPacketSent(usize),
    RealPacketReceived(usize),
    CoverPacketReceived(usize),
    AckReceived(usize),
    RealAckReceived(usize),
    CoverAckReceived(usize),
    RealPacketQueued,
    RetransmissionQueued,
    ReplySurbRequestQueued,
    AdditionalReplySurbRequestQueued,
}

/// What a program wants counted of its gateway.
#[derive(Debug)]
pub enum GatewayStatsEvent {
    /// So many bytes went there.
    RealPacketSent(usize),
}

/// What a program wants counted of nym-apis.
#[derive(Debug)]
pub enum NymApiStatsEvent {
    /// So many bytes went there.
    RealPacketSent(usize),
}

impl ClientStatsSender {
    /// One that also hands events to the program.
    pub fn new(events: Option<tokio::sync::mpsc::UnboundedSender<ClientStatsEvents>>, _: crate::ShutdownToken) -> Self {
        Self(events)
    }

    /// Logs an event.
    pub fn report(&self, event: ClientStatsEvents) {
        tracing::debug!(?event, "statistics event");
        if let Some(events) = &self.0 {
            // The program need not listen.
            let _ = events.send(event);
        }
    }
}

impl From<PacketStatisticsEvent> for ClientStatsEvents {
    fn from(event: PacketStatisticsEvent) -> Self {
        Self::PacketStatistics(event)
    }
}

impl From<GatewayStatsEvent> for ClientStatsEvents {
    fn from(event: GatewayStatsEvent) -> Self {
        Self::GatewayConn(event)
    }
}

impl From<NymApiStatsEvent> for ClientStatsEvents {
    fn from(event: NymApiStatsEvent) -> Self {
        Self::NymApi(event)
    }
}

impl From<ConnectionStatsEvent> for ClientStatsEvents {
    fn from(event: ConnectionStatsEvent) -> Self {
        Self::Connection(event)
    }
}
