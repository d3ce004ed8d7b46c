//! The channel from a [`LocalGateway`](super::LocalGateway) to what forwards its packets.

use futures::channel::mpsc::{self, SendError, TrySendError, UnboundedReceiver, UnboundedSender};
use tokio::time::Instant;

use crate::mixnet::MixPacket;

/// Both ends.
pub fn mix_forwarding_channels() -> (MixForwardingSender, MixForwardingReceiver) {
    let (sender, receiver) = mpsc::unbounded();
    (sender.into(), receiver)
}

/// Takes packets, as long as the other end is there.
#[derive(Clone, Debug)]
pub struct MixForwardingSender(UnboundedSender<PacketToForward>);

/// Where they come out.
pub type MixForwardingReceiver = UnboundedReceiver<PacketToForward>;

/// A packet on its way.
#[derive(Debug)]
pub struct PacketToForward {
    /// With its next hop.
    pub packet: MixPacket,
    /// When it is to leave, if not at once.
    pub forward_delay_target: Option<Instant>,
    /// Whether it is a monitor's.
    pub network_monitor_packet: bool,
}

impl MixForwardingSender {
    /// Takes one.
    pub fn forward_packet(&self, packet: PacketToForward) -> Result<(), SendError> {
        self.0.unbounded_send(packet).map_err(TrySendError::into_send_error)
    }

    /// Takes a client's.
    pub fn forward_client_packet_without_delay(&self, packet: MixPacket) -> Result<(), SendError> {
        self.forward_packet(PacketToForward::client_packet_without_delay(packet))
    }

    /// How many wait.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether none does.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl From<UnboundedSender<PacketToForward>> for MixForwardingSender {
    fn from(sender: UnboundedSender<PacketToForward>) -> Self {
        Self(sender)
    }
}

impl PacketToForward {
    /// See the fields.
    pub fn new(packet: MixPacket, forward_delay_target: Option<Instant>, network_monitor_packet: bool) -> Self {
        Self { packet, forward_delay_target, network_monitor_packet }
    }

    /// A client's.
    pub fn client_packet_without_delay(packet: MixPacket) -> Self {
        Self::new(packet, None, false)
    }
}
