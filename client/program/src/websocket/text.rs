//! Text frames: JSON.

use std::borrow::Cow;

use base64::prelude::{BASE64_STANDARD, Engine};
use nym_sdk::mixnet::AnonymousSenderTag;
use serde::Deserialize;
use serde_json::json;

use super::messages::{Destination, Kind, Numbered, Refusal, Request, Response};

/// More characters than an address, a name or a tag has. Base58 takes quadratic time.
const LONGEST_DESTINATION: usize = 256;

/// The members of all requests.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Members {
    r#type: String,
    recipient: Option<String>,
    sender_tag: Option<String>,
    reply_surbs: Option<u32>,
    /// Of older clients. Ignored, it would leave them waiting for a reply that cannot come.
    with_reply_surb: Option<bool>,
    connection_id: Option<u64>,
    message: Option<String>,
    message_base64: Option<String>,
}

/// Read by itself, so that the refusal of a malformed request has it too.
#[derive(Deserialize)]
struct Number {
    id: u64,
}

pub fn read(frame: &str) -> Numbered<Result<Request, Refusal>> {
    let members = serde_json::from_str(frame).map_err(|error| Kind::Malformed.because(error));
    (serde_json::from_str(frame).ok().map(|Number { id }| id), members.and_then(request))
}

pub fn write(id: Option<u64>, response: &Response) -> String {
    let mut object = match response {
        Response::Received(received) => {
            let (text, tag) =
                (String::from_utf8_lossy(&received.message), received.sender_tag.map(|tag| tag.to_base58_string()));
            let mut object = json!({"type": "received", "message": text, "senderTag": tag});
            if matches!(text, Cow::Owned(_)) {
                object["messageBase64"] = BASE64_STANDARD.encode(&received.message).into();
            }
            object
        }
        Response::SelfAddress(address) => json!({"type": "selfAddress", "address": address.to_string()}),
        Response::LaneQueueLength { lane, length } => {
            json!({"type": "laneQueueLength", "lane": lane, "queue_length": length})
        }
        Response::Accepted => json!({"type": "accepted"}),
        Response::Error(Refusal { kind, text }) => {
            json!({"type": "error", "message": format!("{}: {text}", kind.name())})
        }
    };
    if let Some(id) = id {
        object["id"] = id.into();
    }
    object.to_string()
}

fn request(members: Members) -> Result<Request, Refusal> {
    let missing = |name| Kind::Malformed.because(format_args!("this request needs {name}"));
    let short =
        |text: Option<String>, name| text.filter(|text| text.len() <= LONGEST_DESTINATION).ok_or_else(|| missing(name));
    let recipient = short(members.recipient, "an address or a name as recipient");
    let connection = members.connection_id.ok_or_else(|| missing("connectionId"));
    let to = match members.r#type.as_str() {
        "send" if members.with_reply_surb == Some(true) => {
            return Err(Kind::Malformed.because("send takes no withReplySurb: use sendAnonymous with replySurbs"));
        }
        "send" => Destination::Recipient { text: recipient?, reply_blocks: None },
        "sendAnonymous" => {
            let blocks = members.reply_surbs.ok_or_else(|| missing("replySurbs"))?;
            Destination::Recipient { text: recipient?, reply_blocks: Some(blocks) }
        }
        "reply" => {
            let tag = AnonymousSenderTag::try_from_base58_string(short(members.sender_tag, "a message's senderTag")?);
            Destination::Sender(tag.map_err(|error| Kind::Malformed.because(error))?)
        }
        "selfAddress" => return Ok(Request::SelfAddress),
        "closedConnection" => return connection.map(Request::ClosedConnection),
        "getLaneQueueLength" => return connection.map(Request::GetLaneQueueLength),
        _ => return Err(Kind::Unknown.because("the usual types are send, sendAnonymous, reply and selfAddress")),
    };
    let data = match (members.message, members.message_base64) {
        (_, Some(encoded)) => BASE64_STANDARD.decode(encoded).map_err(|error| Kind::Malformed.because(error))?,
        (text, None) => text.ok_or_else(|| missing("message or messageBase64"))?.into_bytes(),
    };
    Ok(Request::Send { to, data, connection: connection.ok() })
}
