//! `docs/protocol/vectors/gateway.json` and `recorded-client.json`: registration, authentication, control messages.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use ed25519_dalek::SigningKey;
use nym_node_requests::{
    Authentication, ClientMessage, ClientRegistration, EncryptedRequest, GatewayMessage, GatewayProtocolError,
    GatewayRegistration, HandshakePayload, HostInformation, HostKeys, Sealed, SignedHostInformation, SphinxPublicKey,
    TypedError,
};
use nym_packets::SessionKey;
use rand::{CryptoRng, RngCore};
use serde_json::{Value, json};

fn vectors(name: &str) -> Value {
    let path = format!("{}/../../docs/protocol/vectors/{name}.json", env!("CARGO_MANIFEST_DIR"));
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

fn bytes(value: &Value) -> Vec<u8> {
    hex::decode(value.as_str().unwrap()).unwrap()
}

fn array<const N: usize>(value: &Value) -> [u8; N] {
    bytes(value).try_into().unwrap()
}

/// Gives the bytes that it was made of, then panics.
struct Prescribed(std::vec::IntoIter<u8>);

impl Prescribed {
    fn new(parts: &[&Value]) -> Self {
        Self(parts.iter().flat_map(|part| bytes(part)).collect::<Vec<_>>().into_iter())
    }
}

impl RngCore for Prescribed {
    fn next_u32(&mut self) -> u32 {
        unreachable!("only bytes are drawn")
    }

    fn next_u64(&mut self) -> u64 {
        unreachable!("only bytes are drawn")
    }

    fn fill_bytes(&mut self, bytes: &mut [u8]) {
        bytes.iter_mut().for_each(|byte| *byte = self.0.next().expect("the vector prescribes enough bytes"));
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), rand::Error> {
        self.fill_bytes(bytes);
        Ok(())
    }
}

impl CryptoRng for Prescribed {}

#[test]
fn registration_as_in_the_vectors() {
    let all = vectors("gateway");
    let [client, gateway] =
        ["client", "gateway"].map(|side| SigningKey::from_bytes(&array(&all[format!("{side}_identity_secret")])));
    let messages: Vec<_> = all["handshake"].as_array().unwrap().iter().map(|message| bytes(&message["data"])).collect();

    let rng = &mut Prescribed::new(&[&all["client_ephemeral_secret"], &all["salt"], &all["handshake"][2]["nonce"]]);
    let (at_client, hello) = ClientRegistration::begin(&client, gateway.verifying_key(), rng);
    assert_eq!(hello, messages[0]);
    let gateway_rng = &mut Prescribed::new(&[&all["gateway_ephemeral_secret"], &all["handshake"][1]["nonce"]]);
    let (at_gateway, answer) = GatewayRegistration::answer(&gateway, &hello, gateway_rng).unwrap();
    assert_eq!(answer, messages[1]);
    let (key, proof) = at_client.finish(&answer, rng).unwrap();
    assert_eq!(proof, messages[2]);
    let (registered, same_key) = at_gateway.finish(&proof).unwrap();
    assert_eq!(registered.to_bytes(), client.verifying_key().to_bytes());
    assert_eq!([key.as_bytes(), same_key.as_bytes()], [&array(&all["session_key"]); 2]);
}

#[test]
fn registration_of_a_published_client() {
    let all = vectors("recorded-client");
    let handshake = &all["handshake"];
    let gateway = SigningKey::from_bytes(&array(&all["nodes"][3]["identity_secret"]));
    let payload = |name: &str| match ClientMessage::from_json(&handshake[name].to_string()).unwrap() {
        ClientMessage::HandshakePayload(HandshakePayload { protocol_version: 6, data }) => data,
        other => panic!("{other:?}"),
    };
    let nonce = json!("000000000000000000000000");
    let rng = &mut Prescribed::new(&[&handshake["gateway_ephemeral_secret"], &nonce]);
    let (at_gateway, _) = GatewayRegistration::answer(&gateway, &payload("client_message_1"), rng).unwrap();
    let (client, key) = at_gateway.finish(&payload("client_message_3")).unwrap();
    assert_eq!(key.as_bytes(), &array(&handshake["session_key"]));

    let ClientMessage::AuthenticateV2(request) = ClientMessage::from_json(&all["authenticate_v2"].to_string()).unwrap()
    else {
        panic!("no authentication")
    };
    assert_eq!(request.verify(request.request_unix_timestamp + 120), Ok(client));
    assert_eq!(request.verify(request.request_unix_timestamp - 121), Err(GatewayProtocolError::Clock(121)));
    assert!(request.knows(&key));
    assert!(!request.knows(&SessionKey::from_bytes([1; 32])));
}

#[test]
fn strangers_do_not_register() {
    let rng = &mut rand::rngs::OsRng;
    let [client, gateway, other] = [1, 2, 3].map(|seed| SigningKey::from_bytes(&[seed; 32]));
    let (at_client, hello) = ClientRegistration::begin(&client, other.verifying_key(), rng);
    let (at_gateway, answer) = GatewayRegistration::answer(&gateway, &hello, rng).unwrap();
    assert_eq!(at_client.finish(&answer, rng).unwrap_err(), GatewayProtocolError::Signature);
    assert!(matches!(at_gateway.finish(&[0; 92]), Err(GatewayProtocolError::Ciphertext(_))));
    let too_short = GatewayRegistration::answer(&gateway, &hello[1..], rng).unwrap_err();
    assert_eq!(too_short, GatewayProtocolError::HandshakeLength { number: 1, expected: 80, got: 79 });
}

#[test]
fn authentication_as_in_the_vectors() {
    let all = vectors("gateway");
    let client = SigningKey::from_bytes(&array(&all["client_identity_secret"]));
    let key = SessionKey::from_bytes(array(&all["session_key"]));
    let vector = &all["authenticate_v2"];
    let now = vector["timestamp"].as_u64().unwrap();
    let request = Authentication::new(&client, &key, now, &mut Prescribed::new(&[&vector["nonce"]]));
    assert!(request.verify(now).is_ok() && request.knows(&key));
    let message = ClientMessage::AuthenticateV2(Box::new(request));
    assert_eq!(serde_json::to_value(message).unwrap(), vector["message"]);
}

#[test]
fn control_messages_have_the_published_form() {
    for text in [
        r#"{"type":"supportedProtocol","version":6}"#,
        r#"{"type":"register","protocol_version":6,"status":true,"upgrade_mode":false}"#,
        r#"{"type":"authenticate","protocol_version":6,"status":true,"bandwidth_remaining":0,"upgrade_mode":false}"#,
        r#"{"type":"bandwidth","available_total":68719476736,"upgrade_mode":false}"#,
        r#"{"type":"send","remaining_bandwidth":68719474323,"upgrade_mode":false}"#,
        r#"{"type":"typedError","error":{"out_of_bandwidth":{"required":2413,"available":0}}}"#,
        r#"{"type":"typedError","error":"ticket_replay"}"#,
        r#"{"type":"error","message":"no"}"#,
    ] {
        assert_eq!(GatewayMessage::from_json(text).unwrap().to_json(), text);
    }
    let replay = GatewayMessage::TypedError { error: TypedError::TicketReplay };
    assert_eq!(replay.to_json(), r#"{"type":"typedError","error":"ticket_replay"}"#);

    for (text, message) in [
        (r#"{"type":"supportedProtocol"}"#, ClientMessage::SupportedProtocol),
        (r#"{"type":"claimFreeTestnetBandwidth"}"#, ClientMessage::ClaimFreeTestnetBandwidth),
        (r#"{"type":"authenticate","protocol_version":1,"address":"x"}"#, ClientMessage::Unsupported),
        (
            r#"{"type":"registerHandshakeInitRequest","data":[7]}"#,
            ClientMessage::HandshakePayload(HandshakePayload { protocol_version: 0, data: vec![7] }),
        ),
    ] {
        assert_eq!(ClientMessage::from_json(text).unwrap(), message);
    }
}

#[test]
fn encrypted_requests_as_in_the_vectors() {
    let all = vectors("gateway");
    let (key, vector) = (SessionKey::from_bytes(array(&all["session_key"])), &all["encrypted_request"]);
    let request = EncryptedRequest::ForgetMe { client: true, stats: true };
    let sealed = Sealed::new(&request, &key, &mut Prescribed::new(&[&vector["nonce"]]));
    let fields = json!({ "ciphertext": bytes(&vector["ciphertext"]), "nonce": bytes(&vector["nonce"]) });
    assert_eq!(serde_json::to_value(&sealed).unwrap(), fields);
    assert_eq!(sealed.open::<EncryptedRequest>(&key), Ok(Some(request)));
    assert_eq!(sealed.open::<GatewayMessage>(&key), Ok(None));
}

#[test]
fn host_information_is_signed_in_the_published_order() {
    let identity = SigningKey::from_bytes(&[1; 32]);
    let key = [2; 32];
    let data = HostInformation {
        ip_address: vec!["203.0.113.7".parse().unwrap()],
        hostname: None,
        keys: HostKeys {
            ed25519_identity: identity.verifying_key().to_bytes(),
            x25519_sphinx: key,
            primary_x25519_sphinx_key: SphinxPublicKey { rotation_id: 12, public_key: key },
            pre_announced_x25519_sphinx_key: None,
            x25519_versioned_noise: None,
        },
    };
    let signed = SignedHostInformation::new(data, &identity);
    assert!(signed.is_signed_by(&identity.verifying_key()));
    let [own, key] = [identity.verifying_key().to_bytes(), key].map(|key| bs58::encode(key).into_string());
    let text = format!(
        r#"{{"data":{{"ip_address":["203.0.113.7"],"hostname":null,"keys":{{"ed25519_identity":"{own}","x25519_sphinx":"{key}","primary_x25519_sphinx_key":{{"rotation_id":12,"public_key":"{key}"}},"pre_announced_x25519_sphinx_key":null,"x25519_versioned_noise":null}}}},"signature":"#
    );
    assert!(serde_json::to_string(&signed).unwrap().starts_with(&text));
}

#[test]
fn a_policy_nested_without_end_overflows_no_stack() {
    let policy = (0..300).fold("1".to_owned(), |inner, _| {
        let text = inner.replace('\\', r"\u005c").replace('"', r"\u0022");
        format!(r#"{}{{"$serde_json::private::RawValue":"{text}"}}{}"#, "[".repeat(100), "]".repeat(100))
    });
    let answer = format!(r#"{{"enabled":true,"upstream_source":"","last_updated":0,"policy":{policy}}}"#);
    assert_eq!(serde_json::from_str::<nym_node_requests::UsedExitPolicy>(&answer).unwrap().policy, None);
}
