//! What the node's keys are for, outside of the node: signing with them, and looking at them.

use anyhow::{Context, bail};
use clap::Args;
use ed25519_dalek::{Signer, SigningKey};
use nym_files::ED25519;
use nym_node::{NodeFiles, NodeKeys};
use nym_program::Format;
use serde_json::{Value, json};

use super::Instance;
use super::settings::Settings;

pub(super) const IDENTITY_FILE: &str = "ed25519_identity";

#[derive(Debug, Args)]
#[group(required = true, multiple = false, args = ["text", "contract_msg"])]
pub(super) struct Sign {
    #[command(flatten)]
    instance: Instance,
    /// Text to sign, for example to prove that you operate the node
    #[arg(long)]
    text: Option<String>,
    /// The payload of `nym-cli mixnet operators nymnode create-node-bonding-sign-payload`
    #[arg(long, value_name = "BASE58")]
    contract_msg: Option<String>,
}

impl Sign {
    pub(super) fn run(self, output: Format) -> anyhow::Result<()> {
        let key = identity(&self.instance.stored_settings()?.files)?;
        let is_document = |bytes: &[u8]| serde_json::from_slice::<Value>(bytes).is_ok_and(|value| value.is_object());
        let (message, bytes) = match (self.text, self.contract_msg) {
            // The node's description is such a document: whoever gets a signature of one speaks for the node.
            (Some(text), _) if is_document(text.as_bytes()) => {
                bail!(
                    "refusing to sign a JSON object, which could be used to impersonate the node: use \
                     --contract-msg for a bonding payload"
                )
            }
            (Some(text), _) => (text.clone(), text.into_bytes()),
            (None, message) => {
                let message = message.unwrap_or_default().trim().to_owned();
                let bytes = bs58::decode(&message).into_vec().context("the message is not base58")?;
                let document: Value = serde_json::from_slice(&bytes).context("the message is not JSON")?;
                let kind = document["message_type"].as_str().unwrap_or_default();
                if !kind.ends_with("-bonding") {
                    bail!("the message is not a bonding payload, so the node does not sign it");
                }
                (message, bytes)
            }
        };
        let signature = bs58::encode(key.sign(&bytes).to_bytes()).into_string();
        // Scripts parse the text as JSON too. Upstream's container script passes the line after "is:" to `nym-cli`, which accepts it.
        let text =
            json!({ "encoded_message": message, "encoded_note": "its signature is:", "encoded_signature": signature });
        output.print(format!("{text:#}"), &json!({ "encoded_message": message, "encoded_signature": signature }));
        Ok(())
    }
}

/// The published members.
pub(super) fn node_details(settings: Settings) -> anyhow::Result<Value> {
    let identity = bs58::encode(identity(&settings.files)?.verifying_key()).into_string();
    super::start_checks::check_link_key(&settings.files)?;
    let keys = NodeKeys::open(&settings.files, &mut rand::rngs::OsRng)?;
    let (modes, config) = (settings.modes, settings.config()?);
    let link_key = bs58::encode(keys.link_key()).into_string();
    let wireguard_key = bs58::encode(keys.wireguard_key()).into_string();
    let exits = keys.exit_addresses();
    let keys = keys.packet_keys();
    let key = |index: usize| {
        keys.get(index)
            .map(|(rotation, key)| json!({ "rotation_id": rotation, "public_key": bs58::encode(key).into_string() }))
    };
    Ok(json!({
        "current_modes": modes,
        "description": config.about.words,
        "ed25519_identity_key": identity,
        "x25519_primary_sphinx_key": key(0),
        "x25519_secondary_sphinx_key": key(1),
        "x25519_noise_key": link_key,
        "x25519_wireguard_key": wireguard_key,
        "exit_network_requester_address": exits.network_requester.to_string(),
        "exit_ip_packet_router_address": exits.ip_packet_router.to_string(),
        "exit_authenticator_address": exits.authenticator.to_string(),
    }))
}

pub(super) fn identity(files: &NodeFiles) -> anyhow::Result<SigningKey> {
    Ok(SigningKey::from_bytes(&*ED25519.read_private(&files.path(IDENTITY_FILE))?))
}
