//! Converts transactions between protobuf and the JSON that the Cosmos SDK's command line reads and writes
//! (`docs/protocol/transactions.md` §5). Errors name the field.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use cosmrs::proto::cosmos::tx::signing::v1beta1::SignMode;
use nym_files::quote;
use prost::Message as _;
use prost::encoding::{WireType, decode_key, decode_varint, encode_key, encode_varint};
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

use self::Kind::{Any, Bool, Bytes, ContractMessage, List, Message, Mode, Text, U32, U64, Unsupported};

/// Leaves room for a multisig account among the members of another.
const MAX_DEPTH: u32 = 12;

/// The protobuf of a transaction.
pub(super) fn to_protobuf(json: &str) -> Result<Vec<u8>, String> {
    let object: Object<'_> = parse(json)?;
    if object.contains_key("signatures") && !object.contains_key("body") {
        let advice = "combine the members' files with `nyxd tx multisign`";
        return Err(format!("it holds only a signature, as `nyxd tx sign --multisig` prints it: {advice}"));
    }
    encode("Tx", object, 0)
}

/// The JSON of a transaction, on one line.
pub(super) fn to_json(transaction: &[u8]) -> Result<String, String> {
    Ok(format!("{{{}}}", decode("Tx", transaction, 0)?))
}

/// The JSON of one of a transaction's messages.
pub(super) fn message_to_json(message: &crate::Any) -> Result<String, String> {
    decode_any(message, 0)
}

/// The content of field 1, in which messages name their sender.
pub(super) fn first_field(message: &[u8]) -> Option<&[u8]> {
    split(message).ok()?.into_iter().find_map(|field| match field {
        (1, Wire::Bytes(bytes)) => Some(bytes),
        _ => None,
    })
}

enum Kind {
    Text,
    /// A string in JSON.
    U64,
    U32,
    Bool,
    /// Base64 in JSON.
    Bytes,
    /// Bytes that are JSON themselves, and are written as such.
    ContractMessage,
    /// A `SignMode`, by its name.
    Mode,
    Message(&'static str),
    Any,
    List(&'static Kind),
    /// May be present in JSON as long as it is unset.
    Unsupported,
}

type Field = (u32, &'static str, Kind);
type Object<'a> = BTreeMap<String, &'a RawValue>;
type WireField<'a> = (u32, Wire<&'a [u8]>);

/// The fields of a type, ordered by number. The SDK encodes them in that order, and signatures cover those bytes.
fn fields(name: &str) -> Result<&'static [Field], String> {
    const COINS: Kind = List(&Message("Coin"));
    const SENDER: Field = (1, "sender", Text);
    let fields: &[Field] = match name {
        "Tx" => &[(1, "body", Message("Body")), (2, "auth_info", Message("AuthInfo")), (3, "signatures", List(&Bytes))],
        "Body" => &[
            (1, "messages", List(&Any)),
            (2, "memo", Text),
            (3, "timeout_height", U64),
            (4, "unordered", Unsupported),
            (5, "timeout_timestamp", Unsupported),
            (1023, "extension_options", Unsupported),
            (2047, "non_critical_extension_options", Unsupported),
        ],
        "AuthInfo" => {
            &[(1, "signer_infos", List(&Message("Signer"))), (2, "fee", Message("Fee")), (3, "tip", Unsupported)]
        }
        "Signer" => &[(1, "public_key", Any), (2, "mode_info", Message("ModeInfo")), (3, "sequence", U64)],
        "ModeInfo" => &[(1, "single", Message("Single")), (2, "multi", Message("Multi"))],
        "Single" => &[(1, "mode", Mode)],
        "Multi" => &[(1, "bitarray", Message("Bits")), (2, "mode_infos", List(&Message("ModeInfo")))],
        "Bits" => &[(1, "extra_bits_stored", U32), (2, "elems", Bytes)],
        "Fee" => &[(1, "amount", COINS), (2, "gas_limit", U64), (3, "payer", Text), (4, "granter", Text)],
        "Coin" => &[(1, "denom", Text), (2, "amount", Text)],
        "Party" => &[(1, "address", Text), (2, "coins", COINS)],
        "/cosmos.crypto.secp256k1.PubKey" => &[(1, "key", Bytes)],
        "/cosmos.crypto.multisig.LegacyAminoPubKey" => &[(1, "threshold", U32), (2, "public_keys", List(&Any))],
        "/cosmos.bank.v1beta1.MsgSend" => &[(1, "from_address", Text), (2, "to_address", Text), (3, "amount", COINS)],
        "/cosmos.bank.v1beta1.MsgMultiSend" => {
            &[(1, "inputs", List(&Message("Party"))), (2, "outputs", List(&Message("Party")))]
        }
        "/cosmwasm.wasm.v1.MsgStoreCode" => {
            &[SENDER, (2, "wasm_byte_code", Bytes), (5, "instantiate_permission", Unsupported)]
        }
        "/cosmwasm.wasm.v1.MsgInstantiateContract" => &[
            SENDER,
            (2, "admin", Text),
            (3, "code_id", U64),
            (4, "label", Text),
            (5, "msg", ContractMessage),
            (6, "funds", COINS),
        ],
        "/cosmwasm.wasm.v1.MsgInstantiateContract2" => &[
            SENDER,
            (2, "admin", Text),
            (3, "code_id", U64),
            (4, "label", Text),
            (5, "msg", ContractMessage),
            (6, "funds", COINS),
            (7, "salt", Bytes),
            (8, "fix_msg", Bool),
        ],
        "/cosmwasm.wasm.v1.MsgExecuteContract" => {
            &[SENDER, (2, "contract", Text), (3, "msg", ContractMessage), (5, "funds", COINS)]
        }
        "/cosmwasm.wasm.v1.MsgMigrateContract" => {
            &[SENDER, (2, "contract", Text), (3, "code_id", U64), (4, "msg", ContractMessage)]
        }
        "/cosmwasm.wasm.v1.MsgUpdateAdmin" => &[SENDER, (2, "new_admin", Text), (3, "contract", Text)],
        "/cosmwasm.wasm.v1.MsgClearAdmin" => &[SENDER, (3, "contract", Text)],
        _ => return Err(format!("the type {} is not supported here: use nyxd", quote(name))),
    };
    Ok(fields)
}

/// A value as protobuf carries it.
#[derive(Clone, Copy)]
enum Wire<B> {
    Number(u64),
    Bytes(B),
}

fn parse<'a, T: Deserialize<'a>>(json: &'a str) -> Result<T, String> {
    serde_json::from_str(json).map_err(|error| nym_files::shorten(&error.to_string(), 200).into_owned())
}

fn deeper(depth: u32) -> Result<u32, String> {
    if depth < MAX_DEPTH { Ok(depth + 1) } else { Err("it is nested too deeply".into()) }
}

fn encode(name: &str, mut object: Object<'_>, depth: u32) -> Result<Vec<u8>, String> {
    let (depth, mut bytes) = (deeper(depth)?, Vec::new());
    for (number, key, kind) in fields(name)? {
        let Some(json) = object.remove(*key).map(RawValue::get).filter(|json| *json != "null") else { continue };
        for value in encode_field(kind, json, depth).map_err(|reason| format!("{key}: {reason}"))? {
            match value {
                Wire::Number(value) => {
                    encode_key(*number, WireType::Varint, &mut bytes);
                    encode_varint(value, &mut bytes);
                }
                Wire::Bytes(value) => prost::encoding::bytes::encode(*number, &value, &mut bytes),
            }
        }
    }
    object.keys().next().map_or(Ok(bytes), |key| Err(format!("the field {} is unknown", quote(key))))
}

/// The values that a field puts on the wire: none for a scalar that has its default.
fn encode_field(kind: &Kind, json: &str, depth: u32) -> Result<Vec<Wire<Vec<u8>>>, String> {
    if let List(item) = kind {
        return parse::<Vec<&RawValue>>(json)?.iter().map(|json| encode_value(item, json.get(), depth)).collect();
    }
    Ok(match encode_value(kind, json, depth)? {
        Wire::Number(0) => Vec::new(),
        Wire::Bytes(bytes) if bytes.is_empty() && !matches!(kind, Message(_)) => Vec::new(),
        value => vec![value],
    })
}

fn encode_value(kind: &Kind, json: &str, depth: u32) -> Result<Wire<Vec<u8>>, String> {
    Ok(match kind {
        Text => Wire::Bytes(parse::<String>(json)?.into_bytes()),
        U64 => Wire::Number(json.trim_matches('"').parse().map_err(|_| "it is not a whole number")?),
        U32 => Wire::Number(parse::<u32>(json)?.into()),
        Bool => Wire::Number(parse::<bool>(json)?.into()),
        Bytes => Wire::Bytes(BASE64.decode(parse::<String>(json)?).map_err(|_| "it is not base64")?),
        ContractMessage => Wire::Bytes(compact(json).into_bytes()),
        Mode => Wire::Number(SignMode::from_str_name(&parse::<String>(json)?).ok_or("it is no sign mode")? as u64),
        Message(name) => Wire::Bytes(encode(name, parse(json)?, depth)?),
        Any => {
            let mut object: Object<'_> = parse(json)?;
            let type_url: String = parse(object.remove("@type").ok_or("it has no @type")?.get())?;
            let value = encode(&type_url, object, depth)?;
            Wire::Bytes(crate::Any { type_url, value }.encode_to_vec())
        }
        Unsupported if matches!(&*compact(json), "false" | "[]") => Wire::Number(0),
        Unsupported | List(_) => return Err("it is not supported here: use nyxd".into()),
    })
}

/// Valid JSON as the SDK rewrites it when it reads a contract's message: without white space, and with the characters
/// that Go escapes for HTML. Keys keep their order and numbers their digits.
fn compact(json: &str) -> String {
    let (mut compact, mut in_string, mut is_escaped) = (String::with_capacity(json.len()), false, false);
    for character in json.chars() {
        match character {
            ' ' | '\t' | '\n' | '\r' if !in_string => {}
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => compact.push_str(&format!("\\u{:04x}", u32::from(character))),
            _ => compact.push(character),
        }
        in_string ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
    }
    compact
}

fn split(mut bytes: &[u8]) -> Result<Vec<WireField<'_>>, String> {
    let mut found = Vec::new();
    while !bytes.is_empty() {
        let (number, wire_type) = decode_key(&mut bytes).map_err(|error| error.to_string())?;
        let value = decode_varint(&mut bytes).map_err(|error| error.to_string())?;
        let content = usize::try_from(value).ok().and_then(|length| bytes.split_at_checked(length));
        match (wire_type, content) {
            (WireType::Varint, _) => found.push((number, Wire::Number(value))),
            (WireType::LengthDelimited, Some((content, rest))) => {
                found.push((number, Wire::Bytes(content)));
                bytes = rest;
            }
            _ => return Err(format!("field {number} is malformed")),
        }
    }
    Ok(found)
}

/// The members of a JSON object, without its braces.
fn decode(name: &str, bytes: &[u8], depth: u32) -> Result<String, String> {
    let (depth, fields, found) = (deeper(depth)?, fields(name)?, split(bytes)?);
    if let Some((number, _)) = found.iter().find(|(number, _)| fields.iter().all(|field| field.0 != *number)) {
        return Err(format!("field {number} of {name} is unknown"));
    }
    let mut members = Vec::new();
    for (number, key, kind) in fields {
        let mut values = found.iter().filter(|(found, _)| found == number).map(|(_, value)| *value);
        let json = match kind {
            List(item) => {
                let items: Result<Vec<_>, _> = values.map(|value| decode_value(item, value, depth)).collect();
                items.map(|items| format!("[{}]", items.join(",")))
            }
            _ => match (values.next_back(), kind) {
                (Some(value), _) => decode_value(kind, value, depth),
                (None, Text | Bytes) => decode_value(kind, Wire::Bytes(&[]), depth),
                (None, U64 | U32 | Bool | Mode) => decode_value(kind, Wire::Number(0), depth),
                (None, _) => continue,
            },
        };
        members.push(format!("\"{key}\":{}", json.map_err(|reason| format!("{key}: {reason}"))?));
    }
    Ok(members.join(","))
}

fn decode_value(kind: &Kind, value: Wire<&[u8]>, depth: u32) -> Result<String, String> {
    let text = |bytes| str::from_utf8(bytes).map_err(|_| "it is not UTF-8");
    Ok(match (kind, value) {
        (Text, Wire::Bytes(bytes)) => json!(text(bytes)?).to_string(),
        (U64, Wire::Number(number)) => format!("\"{number}\""),
        (U32, Wire::Number(number)) => number.to_string(),
        (Bool, Wire::Number(number)) => (number != 0).to_string(),
        (Bytes, Wire::Bytes(bytes)) => format!("\"{}\"", BASE64.encode(bytes)),
        (ContractMessage, Wire::Bytes(bytes)) => compact(parse::<&RawValue>(text(bytes)?)?.get()),
        (Mode, Wire::Number(number)) => {
            let mode = i32::try_from(number).ok().and_then(|number| SignMode::try_from(number).ok());
            format!("\"{}\"", mode.ok_or("it is no sign mode")?.as_str_name())
        }
        (Message(name), Wire::Bytes(bytes)) => format!("{{{}}}", decode(name, bytes, depth)?),
        (Any, Wire::Bytes(bytes)) => decode_any(&crate::Any::decode(bytes).map_err(|error| error.to_string())?, depth)?,
        _ => return Err("it is not supported here".into()),
    })
}

fn decode_any(any: &crate::Any, depth: u32) -> Result<String, String> {
    Ok(format!("{{\"@type\":{},{}}}", json!(any.type_url), decode(&any.type_url, &any.value, depth)?))
}
