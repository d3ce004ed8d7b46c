//! What goes into a client and comes out of one.

use nym_packets::PacketError;

use super::{AnonymousSenderTag, Recipient};

/// A message to be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InputMessage {
    /// Without a way to answer.
    Regular {
        /// Whom it is for.
        recipient: Recipient,
        /// What it says.
        data: Vec<u8>,
        /// The queue that it waits in.
        lane: TransmissionLane,
        /// How often each of its packets is sent again; `None` is as often as the settings say.
        max_retransmissions: Option<u32>,
    },
    /// With reply blocks, so that the recipient can answer without learning the sender's address.
    Anonymous {
        /// Whom it is for.
        recipient: Recipient,
        /// What it says.
        data: Vec<u8>,
        /// How many reply blocks: each carries about 1600 bytes of an answer, and takes 460 of the question.
        reply_surbs: u32,
        /// The queue that it waits in.
        lane: TransmissionLane,
        /// How often each of its packets is sent again; `None` is as often as the settings say.
        max_retransmissions: Option<u32>,
    },
    /// An answer.
    Reply {
        /// Who has written.
        recipient_tag: AnonymousSenderTag,
        /// What it says.
        data: Vec<u8>,
        /// The queue that it waits in.
        lane: TransmissionLane,
        /// How often each of its packets is sent again; `None` is as often as the settings say.
        max_retransmissions: Option<u32>,
    },
    /// Packets that the application has made. Each leaves once, in its turn.
    Premade {
        /// The packets.
        msgs: Vec<MixPacket>,
        /// The queue that they wait in.
        lane: TransmissionLane,
    },
    /// Another message, with the type of its packets.
    MessageWrapper {
        /// The message.
        message: Box<InputMessage>,
        /// The type.
        packet_type: PacketType,
    },
}

/// A packet for a gateway to forward.
pub type MixPacket = nym_packets::ForwardRequest;

/// The one type of packets there is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PacketType {
    /// Sphinx packets.
    #[default]
    #[serde(alias = "sphinx")]
    Mix,
}

impl TryFrom<u8> for PacketType {
    type Error = PacketError;

    fn try_from(value: u8) -> Result<Self, PacketError> {
        (value == Self::Mix as u8).then_some(Self::Mix).ok_or(PacketError::UnknownTag { what: "type of packet", value })
    }
}

/// A queue. Each gets its turn, so that a long message in one does not hold up those in others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum TransmissionLane {
    /// What belongs nowhere else.
    #[default]
    General,
    /// Requests for reply blocks.
    ReplySurbRequest,
    /// Reply blocks that were asked for.
    AdditionalReplySurbs,
    /// Packets that got lost.
    Retransmission,
    /// One of the application's connections.
    ConnectionId(u64),
}

/// Whether and how often a recipient can answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IncludedSurbs {
    /// With so many reply blocks. The recipient can ask for more.
    Amount(u32),
    /// Not by reply blocks: the application has told its address in the message, or wants no answer.
    ExposeSelfAddress,
}

/// A message that has arrived.
#[derive(Debug, PartialEq, Eq)]
pub struct ReconstructedMessage {
    /// What it says.
    pub message: Vec<u8>,
    /// Whom to answer, if the sender is anonymous.
    pub sender_tag: Option<AnonymousSenderTag>,
}

impl InputMessage {
    /// See [`Self::Regular`].
    pub fn new_regular(recipient: Recipient, data: Vec<u8>, lane: TransmissionLane, kind: Option<PacketType>) -> Self {
        Self::Regular { recipient, data, lane, max_retransmissions: None }.wrapped(kind)
    }

    /// See [`Self::Anonymous`].
    pub fn new_anonymous(
        recipient: Recipient,
        data: Vec<u8>,
        reply_surbs: u32,
        lane: TransmissionLane,
        kind: Option<PacketType>,
    ) -> Self {
        Self::Anonymous { recipient, data, reply_surbs, lane, max_retransmissions: None }.wrapped(kind)
    }

    /// See [`Self::Reply`]. Its packets are sent again ten times at most, whatever the settings allow: each takes a reply block.
    pub fn new_reply(tag: AnonymousSenderTag, data: Vec<u8>, lane: TransmissionLane, kind: Option<PacketType>) -> Self {
        Self::Reply { recipient_tag: tag, data, lane, max_retransmissions: Some(crate::engine::RETRANSMISSIONS) }
            .wrapped(kind)
    }

    /// See [`Self::Premade`].
    pub fn new_premade(msgs: Vec<MixPacket>, lane: TransmissionLane, _: PacketType) -> Self {
        Self::Premade { msgs, lane }
    }

    /// See [`Self::MessageWrapper`].
    pub fn new_wrapper(message: Self, packet_type: PacketType) -> Self {
        Self::MessageWrapper { message: Box::new(message), packet_type }
    }

    fn wrapped(self, kind: Option<PacketType>) -> Self {
        kind.into_iter().fold(self, Self::new_wrapper)
    }

    /// The queue that it waits in.
    pub fn lane(&self) -> &TransmissionLane {
        match self {
            Self::Regular { lane, .. }
            | Self::Anonymous { lane, .. }
            | Self::Reply { lane, .. }
            | Self::Premade { lane, .. } => lane,
            Self::MessageWrapper { message, .. } => message.lane(),
        }
    }

    /// Limits how often each of its packets is sent again.
    #[must_use]
    pub fn with_max_retransmissions(mut self, most: u32) -> Self {
        self.set_max_retransmissions(most);
        self
    }

    /// The same in place.
    pub fn set_max_retransmissions(&mut self, most: u32) -> &mut Self {
        match self {
            Self::Regular { max_retransmissions, .. }
            | Self::Anonymous { max_retransmissions, .. }
            | Self::Reply { max_retransmissions, .. } => *max_retransmissions = Some(most),
            Self::MessageWrapper { message, .. } => {
                message.set_max_retransmissions(most);
            }
            Self::Premade { .. } => {}
        }
        self
    }
}

impl IncludedSurbs {
    /// So many reply blocks.
    pub fn new(amount: u32) -> Self {
        Self::Amount(amount)
    }

    /// None, though the recipient gets a tag to know the sender by.
    pub fn none() -> Self {
        Self::Amount(0)
    }

    /// See [`Self::ExposeSelfAddress`].
    pub fn expose_self_address() -> Self {
        Self::ExposeSelfAddress
    }
}

impl Default for IncludedSurbs {
    /// Ten.
    fn default() -> Self {
        Self::Amount(10)
    }
}

impl PacketType {
    /// Always.
    pub fn is_mix(self) -> bool {
        true
    }

    /// Never: no node takes those.
    pub fn is_outfox(self) -> bool {
        false
    }
}

impl From<crate::config::PacketSize> for PacketType {
    fn from(_: crate::config::PacketSize) -> Self {
        Self::Mix
    }
}

impl std::fmt::Display for PacketType {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Debug::fmt(self, formatter)
    }
}

impl ReconstructedMessage {
    /// What it says, and whom to answer.
    pub fn into_inner(self) -> (Vec<u8>, Option<AnonymousSenderTag>) {
        (self.message, self.sender_tag)
    }

    /// One of an anonymous sender.
    pub fn new(message: Vec<u8>, sender_tag: AnonymousSenderTag) -> Self {
        Self { message, sender_tag: Some(sender_tag) }
    }
}

impl From<Vec<u8>> for ReconstructedMessage {
    fn from(message: Vec<u8>) -> Self {
        Self { message, sender_tag: None }
    }
}

impl From<ReconstructedMessage> for (Vec<u8>, Option<AnonymousSenderTag>) {
    fn from(message: ReconstructedMessage) -> Self {
        message.into_inner()
    }
}
