//! Parses and writes the headers of WebSocket frames (RFC 6455), for a client without extensions.
//!
//! Payloads stay in the worker. `tungstenite::WebSocket` would reserve each frame's announced length in this module's memory,
//! which never shrinks and whose exhaustion ends every connection. It also truncates that length to 32 bits here.

use std::io::Cursor;

use serde::Deserialize;
use serde_json::{Value, json};
use tungstenite::protocol::frame::FrameHeader;
use tungstenite::protocol::frame::coding::{Data, OpCode};

use crate::{Answer, value};

const LONGEST_CONTROL_PAYLOAD: u64 = 125;
const MALFORMED: &str = "the server sent a malformed websocket frame";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Call {
    /// Returns as [`crate::http::Call`] does. `in_message`: a fragmented message is unfinished.
    ParseHeader { in_message: bool },
    /// The header of an unfragmented message. The bytes are its mask.
    WriteHeader { opcode: u8, length: u64 },
}

pub fn answer(call: Call, bytes: &[u8]) -> Answer {
    match call {
        Call::ParseHeader { in_message } => parse_header(bytes, in_message),
        Call::WriteHeader { opcode, length } => {
            let header = FrameHeader { opcode: opcode.into(), mask: Some(bytes.try_into()?), ..FrameHeader::default() };
            let mut written = Vec::new();
            header.format(length, &mut written)?;
            Ok((Value::Null, written))
        }
    }
}

fn parse_header(bytes: &[u8], in_message: bool) -> Answer {
    let mut cursor = Cursor::new(bytes);
    let Some((header, length)) = FrameHeader::parse(&mut cursor).map_err(|_| MALFORMED)? else { return value(()) };
    let FrameHeader { is_final, opcode, rsv1: false, rsv2: false, rsv3: false, mask: None } = header else {
        return Err(MALFORMED.into());
    };
    let is_allowed = match opcode {
        OpCode::Control(_) => is_final && length <= LONGEST_CONTROL_PAYLOAD,
        OpCode::Data(data) => in_message == (data == Data::Continue),
    };
    if !is_allowed {
        return Err(MALFORMED.into());
    }
    value((cursor.position(), json!({"opcode": u8::from(opcode), "isFinal": is_final, "length": length})))
}
