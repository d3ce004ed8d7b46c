//! The API of earlier releases.

use std::fmt;
use std::path::Path;

use ed25519_dalek::VerifyingKey;
use nym_keyfiles::ED25519;
use nym_mixnet_contract::types::NodeCostParams;
use nyxd_client::mixnet::{Bonding, Mixnet};
use nyxd_client::{AccountId, Ledger};
use serde_json::json;

use crate::identity_key::{unreadable, wrong};
use crate::mixnet::query::PendingEvents;
use crate::output::table;
use crate::{Cli, CliError, Format};

impl Cli {
    /// The output format.
    #[deprecated(note = "use `common().output`")]
    pub fn format(&self) -> Format {
        self.common().output
    }
}

/// Writes a public key file.
///
/// # Errors
/// [`CliError::KeyFile`].
#[deprecated(note = "use `nym_keyfiles::ED25519.public_pem`")]
pub fn write_public_key(path: &Path, key: &VerifyingKey) -> Result<(), CliError> {
    std::fs::write(path, ED25519.public_pem(key.as_bytes())).map_err(|reason| wrong(path, reason))
}

/// Reads a public key file.
///
/// # Errors
/// [`CliError::KeyFile`].
#[deprecated(note = "use `nym_keyfiles::ED25519.read_public`")]
pub fn read_public_key(path: &Path) -> Result<VerifyingKey, CliError> {
    let bytes = ED25519.read_public(path).map_err(|error| unreadable(path, error))?;
    VerifyingKey::from_bytes(&bytes).map_err(|reason| wrong(path, reason))
}

/// A node's profit margin and operating cost.
///
/// # Errors
/// [`CliError::Value`] for more than 100 percent.
#[deprecated(note = "use `nyxd_client::mixnet::cost_params`")]
pub fn cost_params(profit_margin_percent: u64, operating_cost: u128, denom: &str) -> Result<NodeCostParams, CliError> {
    nyxd_client::mixnet::cost_params(profit_margin_percent, operating_cost, denom)
        .map_err(|reason| CliError::value("the profit margin", profit_margin_percent, reason))
}

/// The bonding payload for the owner's current nonce, in base58.
///
/// # Errors
/// As [`Mixnet::prepare_bonding`].
#[deprecated(note = "use `Mixnet::prepare_bonding`")]
pub async fn payload_for(
    mixnet: &Mixnet<impl Ledger>,
    owner: &AccountId,
    bonding: &Bonding,
    identity: &str,
) -> Result<String, CliError> {
    Ok(mixnet.prepare_bonding(owner, bonding, identity).await?.to_base58()?)
}

impl fmt::Display for PendingEvents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let epoch = self.epoch_events.iter().map(|one| ("epoch", one.id, one.event.created_at, json!(one.event.kind)));
        let interval =
            self.interval_events.iter().map(|one| ("interval", one.id, one.event.created_at, json!(one.event.kind)));
        let rows = epoch
            .chain(interval)
            .map(|(end, id, height, kind)| [end.to_owned(), id.to_string(), height.to_string(), kind.to_string()]);
        f.write_str(&table(&["Waits for the end of", "Id", "Since block", "Request"], rows))
    }
}
