//! Requests out of their frames, and what is answered (4.1 to 4.3).

use nym_ip_packet_requests::v8::request::{
    ControlRequest, IpPacketRequest, IpPacketRequestData, Protocol, ServiceProviderType,
};
use nym_ip_packet_requests::v8::response::{
    ConnectFailureReason, ConnectResponse, ConnectResponseReply, ConnectSuccess, ControlResponse,
    DisconnectFailureReason, DisconnectResponse, DisconnectResponseReply, HealthResponse, HealthResponseReply,
    InfoLevel, InfoResponse, InfoResponseReply, IpPacketResponse, IpPacketResponseData, PongResponse,
    UnrequestedDisconnect, UnrequestedDisconnectReason,
};
use nym_ip_packet_requests::{IpPair, v8, v9, v10};
use nym_node_requests::BuildInformation;
use nym_packets::{StreamFrame, StreamFrameKind};

use crate::flows::{Dropped, MTU};

/// Bytes of a request: more than any bundle of packets that can be sent on.
const LONGEST: usize = 2048;

/// A request.
pub(super) struct Asked {
    pub(super) way: Way,
    pub(super) sequence: u32,
    pub(super) request: IpPacketRequestData,
}

/// How a client wants to be answered.
#[derive(Clone, Copy)]
pub(super) struct Way {
    version: u8,
    pub(super) stream: Option<u64>,
}

/// Why a message is no request.
pub(super) enum Unread {
    /// A frame that only opens or keeps a stream.
    Empty,
    /// With what its sender should be told.
    Version(Way, ControlResponse),
    Because(&'static str),
}

impl Asked {
    pub(super) fn read(message: &[u8]) -> Result<Self, Unread> {
        const MALFORMED: Unread = Unread::Because("malformed");
        if message.len() > LONGEST {
            return Err(Unread::Because(Dropped::TooLong.name()));
        }
        let (stream, sequence, bytes, spoken) = match StreamFrame::from_bytes(message) {
            Ok(frame) if frame.data.is_empty() => return Err(Unread::Empty),
            Ok(frame) => (Some(frame.stream), frame.sequence, frame.data, v9::VERSION..=v10::VERSION),
            Err(_) => (None, 0, message, v8::VERSION..=v8::VERSION),
        };
        let protocol = bytes.first_chunk::<2>().map(Protocol::try_from);
        let Some(Ok(Protocol { version, service_provider_type: ServiceProviderType::IpPacketRouter })) = protocol
        else {
            return Err(MALFORMED);
        };
        if !spoken.contains(&version) {
            let way = Way { version: *spoken.end(), stream };
            let reply = InfoResponseReply::VersionMismatch { request_version: version, response_version: way.version };
            return Err(Unread::Version(way, info(reply, InfoLevel::Error)));
        }
        let request = IpPacketRequest::from_bytes(bytes).or(Err(MALFORMED))?.data;
        Ok(Self { way: Way { version, stream }, sequence, request })
    }

    pub(super) fn connects(&self) -> bool {
        matches!(self.control(), Some(ControlRequest::Connect(_)))
    }

    pub(super) fn disconnects(&self) -> bool {
        matches!(self.control(), Some(ControlRequest::Disconnect(_)))
    }

    /// What a client with these addresses, or with none, is told. Packets are answered only if it has none.
    pub(super) fn answer(&self, ips: Option<IpPair>) -> ControlResponse {
        let no_tunnel = || dismissal(UnrequestedDisconnectReason::Other("this client has no tunnel".to_owned()));
        match self.control() {
            None => no_tunnel(),
            Some(ControlRequest::Connect(request)) => {
                let reply = match ips {
                    Some(ips) => ConnectResponseReply::Success(ConnectSuccess { ips }),
                    None => ConnectResponseReply::Failure(ConnectFailureReason::NoAvailableIp),
                };
                ControlResponse::Connect(ConnectResponse { request_id: request.request_id, reply })
            }
            Some(ControlRequest::Disconnect(request)) => {
                let reply = match ips {
                    Some(_) => DisconnectResponseReply::Success,
                    None => DisconnectResponseReply::Failure(DisconnectFailureReason::ClientNotConnected),
                };
                ControlResponse::Disconnect(DisconnectResponse { request_id: request.request_id, reply })
            }
            // In the middle of a stream it asks about a tunnel, which a restart may have cost it.
            Some(ControlRequest::Ping(_)) if ips.is_none() && self.sequence > 0 => no_tunnel(),
            Some(ControlRequest::Ping(request)) => {
                ControlResponse::Pong(PongResponse { request_id: request.request_id })
            }
            Some(ControlRequest::Health(request)) => {
                let build_info = BuildInformation::new("nym-ip-packet-router", env!("CARGO_PKG_VERSION"));
                let reply = HealthResponseReply { build_info, routable: None };
                ControlResponse::Health(Box::new(HealthResponse { request_id: request.request_id, reply }))
            }
        }
    }

    fn control(&self) -> Option<&ControlRequest> {
        if let IpPacketRequestData::Control(control) = &self.request { Some(control) } else { None }
    }
}

impl Way {
    pub(super) fn write(self, sequence: u32, data: IpPacketResponseData) -> Vec<u8> {
        let bytes = IpPacketResponse { version: self.version, data }.to_bytes_with_mtu(MTU).expect("it never fails");
        let Some(stream) = self.stream else { return bytes };
        StreamFrame { stream, kind: StreamFrameKind::Data, sequence, data: &bytes }.to_bytes()
    }
}

pub(super) fn dismissal(reason: UnrequestedDisconnectReason) -> ControlResponse {
    ControlResponse::UnrequestedDisconnect(UnrequestedDisconnect { reason })
}

pub(super) fn notice(dropped: Dropped) -> ControlResponse {
    let reply = match dropped {
        Dropped::Closed(destination, _) => {
            InfoResponseReply::ExitPolicyFilterCheckFailed { dst: destination.to_string() }
        }
        _ => InfoResponseReply::Generic { msg: dropped.to_string() },
    };
    info(reply, InfoLevel::Warn)
}

fn info(reply: InfoResponseReply, level: InfoLevel) -> ControlResponse {
    ControlResponse::Info(InfoResponse { request_id: 0, reply, level })
}
