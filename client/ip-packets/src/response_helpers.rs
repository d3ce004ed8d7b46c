//! Reading single responses, for programs that do without a [`crate::session::Session`].

use bytes::Bytes;

use crate::IpPair;
use crate::codec::unbundle;
use crate::v8::response::{
    ConnectFailureReason, ConnectResponseReply, ControlResponse, IpPacketResponse, IpPacketResponseData,
};

/// A response is not the one that was hoped for.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum IprResponseError {
    #[error("the packet router's message is empty")]
    NoVersionByte,
    #[error("the packet router answers in version {received}, not {expected}: choose another one")]
    VersionMismatch { expected: u8, received: u8 },
    #[error("unexpected response from the packet router: {0:?}")]
    UnexpectedResponse(IpPacketResponseData),
    #[error("the packet router gives no addresses ({0}): choose another one")]
    ConnectDenied(ConnectFailureReason),
}

/// What a response means for a tunnel.
#[derive(Debug, PartialEq, Eq)]
pub enum MixnetMessageOutcome {
    /// These packets have come.
    IpPackets(Vec<Bytes>),
    /// It has ended.
    Disconnect,
}

/// Fails unless a message is of this version.
pub fn check_ipr_message_version(message: &[u8], expected: u8) -> Result<(), IprResponseError> {
    let received = *message.first().ok_or(IprResponseError::NoVersionByte)?;
    if received == expected { Ok(()) } else { Err(IprResponseError::VersionMismatch { expected, received }) }
}

/// The addresses in a response, or why it has none.
pub fn parse_connect_response(response: IpPacketResponse) -> Result<IpPair, IprResponseError> {
    if let IpPacketResponseData::Control(control) = &response.data
        && let ControlResponse::Connect(connect) = &**control
    {
        return match &connect.reply {
            ConnectResponseReply::Success(success) => Ok(success.ips),
            ConnectResponseReply::Failure(reason) => Err(IprResponseError::ConnectDenied(reason.clone())),
        };
    }
    Err(IprResponseError::UnexpectedResponse(response.data))
}

/// What a message without its frame means; nothing for notices and what cannot be read.
pub fn handle_ipr_response(message: &[u8]) -> Option<MixnetMessageOutcome> {
    match IpPacketResponse::from_bytes(message).ok()?.data {
        IpPacketResponseData::Data(data) => Some(MixnetMessageOutcome::IpPackets(unbundle(data.ip_packet).collect())),
        IpPacketResponseData::Control(control) => {
            matches!(*control, ControlResponse::Disconnect(_) | ControlResponse::UnrequestedDisconnect(_))
                .then_some(MixnetMessageOutcome::Disconnect)
        }
    }
}
