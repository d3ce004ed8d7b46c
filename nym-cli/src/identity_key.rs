//! A node's identity key: ed25519, in PEM files with the tags `ED25519 PRIVATE KEY` and `ED25519 PUBLIC KEY` over the raw
//! 32 bytes (`docs/protocol/crypto.md §12`, `docs/protocol/data-plane.md §4.1`).

use std::path::Path;
use std::{fmt, fs};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::{Signer, SigningKey};
use nym_client_core::ed25519::KeyPair;
use nym_client_core::identity_at;
use nym_files::{ED25519, KeyFileError, create_private, warn_if_others_can_read};
use rand::RngCore;
use rand::rngs::OsRng;
use serde::Serialize;
use zeroize::Zeroizing;

use crate::CliError;

/// The documents that a node's key may sign (`docs/protocol/mixnet-contract.md §7`). The key also authenticates the node
/// to others, so it must not sign whatever somebody hands it.
const MESSAGE_TYPES: [&str; 5] =
    ["nym-node-bonding", "mixnode-bonding", "gateway-bonding", "name-register", "service-provider-announce"];

/// A signature over a contract message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SignedMessage {
    /// The message as it was given, base58.
    pub encoded_message: String,
    /// The signature, base58.
    pub encoded_signature: String,
    /// The message as text.
    #[serde(skip)]
    pub message: String,
}

impl fmt::Display for SignedMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n{}", self.message, self.encoded_signature)
    }
}

/// A new key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct GeneratedKey {
    /// The identity: the public key in base58.
    pub identity_key: String,
    /// The file that holds the private key.
    pub private_key_file: String,
}

impl fmt::Display for GeneratedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\nprivate key in {}", self.identity_key, self.private_key_file)
    }
}

/// The key with this seed.
pub fn from_seed(seed: [u8; 32]) -> SigningKey {
    SigningKey::from_bytes(&Zeroizing::new(seed))
}

/// Makes a key and writes it to a file that must not hold another one, and its public half to a second file if one is
/// named.
///
/// # Errors
/// [`CliError::KeyFile`] when a file is there already or cannot be written.
pub fn generate(private: &Path, public: Option<&Path>) -> Result<GeneratedKey, CliError> {
    if private.exists() {
        return Err(wrong(
            private,
            "it exists already; choose another name, an overwritten identity key cannot be recovered",
        ));
    }
    let mut seed = Zeroizing::new([0u8; 32]);
    OsRng.fill_bytes(seed.as_mut());
    let key = from_seed(*seed);
    write_private_key(private, &key)?;
    if let Some(public) = public {
        let text = ED25519.public_pem(key.verifying_key().as_bytes());
        fs::write(public, text).map_err(|reason| wrong(public, reason))?;
    }
    Ok(GeneratedKey { identity_key: public_text(&key), private_key_file: private.display().to_string() })
}

/// Writes a private key to a file that only its owner can read. A file with the same key is left as it is.
///
/// # Errors
/// [`CliError::KeyFile`] when the file holds something else or cannot be written.
pub(crate) fn write_private_key(path: &Path, key: &SigningKey) -> Result<(), CliError> {
    if path.exists() {
        let there = read_private_key(path)?;
        let same = there.verifying_key() == key.verifying_key();
        return if same { Ok(()) } else { Err(wrong(path, "it holds another key; it is not overwritten")) };
    }
    let text = ED25519.private_pem(key.as_bytes());
    create_private(path, text.as_bytes()).map_err(|error| wrong(path, error.source))
}

/// Reads a private key; warns where others can read the file too.
///
/// # Errors
/// [`CliError::KeyFile`] for a file that is missing or no such key. Its contents are not repeated.
pub(crate) fn read_private_key(path: &Path) -> Result<SigningKey, CliError> {
    let seed = ED25519.read_private(path).map_err(|error| unreadable(path, error))?;
    warn_if_others_can_read(path);
    Ok(SigningKey::from_bytes(&seed))
}

/// The identity: the public key in base58.
pub(crate) fn public_text(key: &SigningKey) -> String {
    bs58::encode(key.verifying_key().as_bytes()).into_string()
}

/// Signs a contract message that came as base58: the decoded bytes, which must be one of the documents that nodes sign.
///
/// # Errors
/// [`CliError::Value`] for anything else, so that nobody can have the node's key sign an arbitrary text.
pub(crate) fn sign_contract_message(key: &SigningKey, message: &str) -> Result<SignedMessage, CliError> {
    let message = message.trim();
    let refused = |reason: &str| CliError::value("the message", nym_files::shorten(message, 24), reason);
    let bytes = bs58::decode(message).into_vec().map_err(|_| refused("it is not base58"))?;
    let document: serde_json::Value =
        serde_json::from_slice(&bytes).map_err(|_| refused("it does not contain JSON"))?;
    let kind = document.get("message_type").and_then(serde_json::Value::as_str);
    if !kind.is_some_and(|kind| MESSAGE_TYPES.contains(&kind)) {
        return Err(refused(&format!(
            "it is not a message type that an identity key may sign ({})",
            MESSAGE_TYPES.join(", ")
        )));
    }
    let signature = derived_for(&bytes, key).as_ref().unwrap_or(key).sign(&bytes);
    Ok(SignedMessage {
        encoded_message: message.to_owned(),
        encoded_signature: bs58::encode(signature.to_bytes()).into_string(),
        message: String::from_utf8(bytes).map_err(|_| refused("it is not UTF-8"))?,
    })
}

/// The identity of a public key that was printed in base64, as base58.
///
/// # Errors
/// [`CliError::Value`] for what is no key.
pub(crate) fn decode_node_key(base64: &str) -> Result<String, CliError> {
    let refused = |reason: &str| CliError::value("the key", base64, reason);
    let bytes = STANDARD.decode(base64.trim()).map_err(|_| refused("it is not base64"))?;
    if bytes.len() != 32 {
        return Err(refused("a key has 32 bytes"));
    }
    Ok(bs58::encode(bytes).into_string())
}

/// The key that a client derives from `stored` for a gateway, if the document of a name or a service has that key in its address.
pub(crate) fn derived_for(document: &[u8], stored: &SigningKey) -> Option<SigningKey> {
    let document: serde_json::Value = serde_json::from_slice(document).ok()?;
    let data = &document["content"]["data"];
    let (subject, gateway) = match data.get("name") {
        Some(name) => (name, name["address"]["nym_address"]["gateway_id"].as_str()?),
        None => (&data["service"], data["service"]["nym_address"]["address"].as_str()?.rsplit_once('@')?.1),
    };
    let derived = identity_at(&KeyPair::from_private(stored.as_bytes()), gateway.parse().ok()?);
    let key = from_seed(derived.private_key().to_bytes());
    (subject["identity_key"].as_str()? == public_text(&key)).then_some(key)
}

pub(crate) fn unreadable(path: &Path, error: KeyFileError) -> CliError {
    match error {
        KeyFileError::File(error) => wrong(path, error.source),
        KeyFileError::Content { reason, .. } => wrong(path, reason),
    }
}

pub(crate) fn wrong(path: &Path, reason: impl ToString) -> CliError {
    CliError::KeyFile { path: path.into(), reason: reason.to_string() }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use cosmwasm_std::{Addr, coin};
    use nyxd_client::leases::common::payload;
    use nyxd_client::leases::{NameDetails, ServiceDetails, ServiceType};

    use super::{
        ED25519, KeyPair, decode_node_key, from_seed, generate, identity_at, public_text, read_private_key,
        sign_contract_message, write_private_key,
    };

    fn reference_key() -> ed25519_dalek::SigningKey {
        from_seed(std::array::from_fn(|index| u8::try_from(index).unwrap()))
    }

    #[test]
    fn released_key_files_keep_their_identity() {
        for (file, identity) in [
            ("tests/released/ccd6d9b/node.pem", "B8aN7MJq7GSSHQ3HbfWmDyvYiGs5wiBeTKAKE8ubAJoC"),
            ("tests/released/96829f30/client.pem", "62wNWps3FE3s4AMKcRN3hyBHYbB5Vm1Ao28ntbhsua99"),
        ] {
            assert_eq!(public_text(&read_private_key(file.as_ref()).unwrap()), identity);
        }
    }

    #[test]
    fn a_key_is_never_overwritten_by_another() {
        let folder = tempfile::tempdir().unwrap();
        let (private, public) = (folder.path().join("a.pem"), folder.path().join("b.pem"));
        let made = generate(&private, Some(&public)).unwrap();
        let key = read_private_key(&private).unwrap();
        assert_eq!(made.identity_key, public_text(&key));
        assert_eq!(ED25519.read_public(&public).unwrap(), key.verifying_key().to_bytes());
        let error = read_private_key(&public).unwrap_err().to_string();
        assert!(error.starts_with("cannot use the key file") && error.contains("its tag is ED25519 PUBLIC"), "{error}");
        write_private_key(&private, &key).unwrap();
        assert!(write_private_key(&private, &reference_key()).unwrap_err().to_string().contains("another key"));
        assert!(generate(&private, None).unwrap_err().to_string().contains("exists"));
        assert_eq!(public_text(&read_private_key(&private).unwrap()), made.identity_key);
    }

    /// docs/protocol/mixnet-contract.md §7.6
    #[test]
    fn the_reference_payload_gets_the_reference_signature() {
        let plaintext = concat!(
            r#"{"nonce":0,"algorithm":"ed25519","message_type":"nym-node-bonding","content":{"sender":"n1qqqsyqcyq5rqwzqfpg9scrgwpugpzysn3jxcwu","#,
            r#""funds":[{"denom":"unym","amount":"100000000"}],"data":{"nym_node":{"host":"203.0.113.7","custom_http_port":null,"#,
            r#""identity_key":"FAe4sisG95oZ42w7buUn5qEE4TAnfTTFPiguZUHmhiF"},"cost_params":{"profit_margin_percent":"0.2","#,
            r#""interval_operating_cost":{"denom":"unym","amount":"40000000"}}}}}"#
        );
        let signed = sign_contract_message(&reference_key(), &bs58::encode(plaintext).into_string()).unwrap();
        assert_eq!(
            signed.encoded_signature,
            "5t3KuLYVHNRjECtwgsh6zpN7AFQD7w8UCG3fbAgGzukxmCedCNCWSJRL79Tc9QT8C5hofo5bHUf5rwBzqgjCjxzT"
        );
        assert_eq!(signed.to_string(), format!("{plaintext}\n{}", signed.encoded_signature));
        assert_eq!(public_text(&reference_key()), "FAe4sisG95oZ42w7buUn5qEE4TAnfTTFPiguZUHmhiF");
    }

    #[test]
    fn a_clients_key_file_signs_for_its_derived_address_too() {
        let (key, gateway) = (reference_key(), *KeyPair::from_private(&[1; 32]).public_key());
        let stored = KeyPair::from_private(key.as_bytes());
        let (sender, deposit) = (Addr::unchecked("owner"), coin(1, "unym"));
        for identity in [*stored.public_key(), *identity_at(&stored, gateway).public_key()] {
            let address = format!("{identity}.{gateway}@{gateway}");
            let name = NameDetails::new("shop", &address).unwrap();
            let service = ServiceDetails::new(ServiceType::NetworkRequester, &address).unwrap();
            for document in [
                payload(0, sender.clone(), deposit.clone(), &name).to_plaintext().unwrap(),
                payload(0, sender.clone(), deposit.clone(), &service).to_plaintext().unwrap(),
            ] {
                let signed = sign_contract_message(&key, &bs58::encode(&document).into_string()).unwrap();
                identity.verify(&document, &signed.encoded_signature.parse().unwrap()).unwrap();
            }
        }
    }

    #[test]
    fn only_documents_that_nodes_sign_are_signed() {
        for message in [
            "0OIl".to_owned(),
            bs58::encode("hello").into_string(),
            bs58::encode(r#"{"message_type":"transfer"}"#).into_string(),
            bs58::encode("{}").into_string(),
        ] {
            assert!(sign_contract_message(&reference_key(), &message).is_err(), "{message}");
        }
    }

    #[test]
    fn keys_in_base64_become_identities() {
        let identity = decode_node_key("A6EHv/POEL4dcN0Y50vAmWfk1jCbpQ1fHdyGZBJVMbg=").unwrap();
        assert_eq!(identity, "FAe4sisG95oZ42w7buUn5qEE4TAnfTTFPiguZUHmhiF");
        assert!(decode_node_key("AAEC").is_err());
        assert!(decode_node_key("!").is_err());
    }
}
