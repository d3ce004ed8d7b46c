//! The home folder of a `nyxd` node.

use std::fs;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};

use cosmwasm_std::Binary;
use ed25519_dalek::SigningKey;
use nym_files::{Kind, create_private, failed, read_text, write_public};
use rand::RngCore;
use rand::rngs::OsRng;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use toml_edit::{Array, DocumentMut, Item, Table, value};
use zeroize::Zeroizing;

use crate::founding::error::{Result, invalid};
use crate::founding::genesis::Founding;
use crate::founding::validator::Validator;

const CONSENSUS_KEY: &str = "config/priv_validator_key.json";
const NODE_KEY: &str = "config/node_key.json";
const SIGNING_STATE: &str = "data/priv_validator_state.json";
const GENESIS: &str = "config/genesis.json";
const PUBLIC_QUERY_GAS: &str = "10000000";
/// The shipped settings list these only so that `nyxd config set` finds them. A value in the home stays.
const OPERATORS_KEYS: &[&str] = &[
    "priv_validator_laddr",
    "external_address",
    "seeds",
    "private_peer_ids",
    "unconditional_peer_ids",
    "double_sign_check_height",
    "tx_index",
    "pruning-keep-recent",
    "pruning-interval",
    "halt-height",
    "telemetry",
];

/// A `nyxd` home. Files that are written into it belong to its owner, so root can prepare it for a service's user.
#[derive(Clone, Debug)]
pub struct Home(PathBuf);

impl Home {
    /// The home in this folder, which need not exist yet.
    pub fn new(folder: impl Into<PathBuf>) -> Self {
        Self(folder.into())
    }

    /// The node's id and its public consensus key. Keys are made if there are none, and never replaced.
    pub(crate) fn keys(&self) -> Result<(String, Binary)> {
        // Only for a new key: with an empty record, a key that has signed blocks could sign them again.
        if !self.0.join(CONSENSUS_KEY).exists() && !self.0.join(SIGNING_STATE).exists() {
            self.write(SIGNING_STATE, br#"{"height": "0", "round": 0, "step": 0}"#, create_private)?;
        }
        Ok((hex::encode(address(&self.key(NODE_KEY)?)), self.key(CONSENSUS_KEY)?.into()))
    }

    /// Installs the genesis, the founding validators as peers, and the recommended settings. A home that has this genesis is
    /// left as it is: its operator may have set up a remote signer or sentries.
    ///
    /// # Errors
    /// When the home holds blocks of another genesis, or a file cannot be read or written.
    pub fn install(&self, founding: &Founding, genesis: &[u8]) -> Result<()> {
        if fs::read(self.0.join(GENESIS)).is_ok_and(|present| present == genesis) {
            return Ok(());
        }
        if self.0.join("data/blockstore.db").exists() {
            return Err(invalid("the home", self.0.display(), "it has run with another genesis: use a new folder"));
        }
        let (own_id, _) = self.keys()?;
        let peers = founding.operators().filter_map(|operator| Some(operator.validator.as_ref()?.peer.as_str()));
        let peers: Vec<_> = peers.filter(|peer| !peer.starts_with(&own_id)).collect();

        let mut config =
            self.settings("config/config.toml", include_str!("../../../../deploy/config/nyxd-config.toml"))?;
        config["p2p"]["persistent_peers"] = value(peers.join(","));
        config["consensus"]["timeout_commit"] = value(String::from(founding.plan.chain.block_time));
        let mut app = self.settings("config/app.toml", include_str!("../../../../deploy/config/nyxd-app.toml"))?;
        if let Some(name) = self.validator(founding)? {
            config["moniker"] = value(name);
        } else {
            // It may serve the public: browsers need CORS, and no query may run without end.
            config["rpc"]["cors_allowed_origins"] = value(Array::from_iter(["*"]));
            app["query-gas-limit"] = value(PUBLIC_QUERY_GAS);
        }
        self.write("config/config.toml", config.to_string().as_bytes(), write_public)?;
        self.write("config/app.toml", app.to_string().as_bytes(), write_public)?;
        // Last, so that an interrupted run is repeated.
        self.write(GENESIS, genesis, write_public)
    }

    /// The name of the founding validator whose consensus key this home has, or whose node key: that one signs remotely.
    ///
    /// # Errors
    /// When a key cannot be read.
    pub fn validator<'a>(&self, founding: &'a Founding) -> Result<Option<&'a str>> {
        let present = |name: &str| self.0.join(name).exists().then(|| self.key(name)).transpose();
        let (key, node_id) = (present(CONSENSUS_KEY)?, present(NODE_KEY)?.map(|key| hex::encode(address(&key))));
        let is_this = |one: &Validator| {
            key.is_some_and(|key| one.consensus_key == key)
                || node_id.as_ref().is_some_and(|id| one.peer.starts_with(id))
        };
        let operator = founding.operators().find(|operator| operator.validator.as_ref().is_some_and(is_this));
        Ok(operator.map(|operator| operator.name.as_str()))
    }

    /// Whether the home has the consensus key of a founding validator.
    pub(crate) fn has_consensus_key(&self, founding: &Founding) -> bool {
        let key = self.0.join(CONSENSUS_KEY).exists().then(|| self.key(CONSENSUS_KEY).ok()).flatten();
        let mut validators = founding.operators().filter_map(|operator| operator.validator.as_ref());
        key.is_some_and(|key| validators.any(|validator| validator.consensus_key == key))
    }

    /// The home's file with the recommended values in it.
    fn settings(&self, name: &str, recommended: &str) -> Result<DocumentMut> {
        let (path, recommended) =
            (self.0.join(name), recommended.parse::<DocumentMut>().expect("the shipped file is TOML"));
        let Some(text) = read_text(&path, Kind::Settings)? else { return Ok(recommended) };
        let mut present: DocumentMut = text.parse().map_err(|error| invalid("the settings", path.display(), error))?;
        merge(&mut present, &recommended);
        Ok(present)
    }

    /// The public half of an ed25519 key in CometBFT's JSON.
    fn key(&self, name: &str) -> Result<[u8; 32]> {
        let path = self.0.join(name);
        if let Some(text) = read_text(&path, Kind::Key)? {
            let file: Value = serde_json::from_str(&text).unwrap_or_default();
            let pair = file["priv_key"]["value"].as_str().and_then(|text| Binary::from_base64(text).ok());
            let public = pair.and_then(|pair| pair.get(32..)?.try_into().ok());
            return public.ok_or_else(|| invalid("the key", path.display(), "it is not an ed25519 key of CometBFT"));
        }
        let mut seed = Zeroizing::new([0; 32]);
        OsRng.fill_bytes(&mut *seed);
        let key = SigningKey::from_bytes(&seed);
        let public = key.verifying_key().to_bytes();
        let file = json!({
            "address": hex::encode_upper(address(&public)),
            "pub_key": {"type": "tendermint/PubKeyEd25519", "value": Binary::from(public)},
            "priv_key": {"type": "tendermint/PrivKeyEd25519", "value": Binary::from(key.to_keypair_bytes())},
        });
        self.write(name, Zeroizing::new(format!("{file:#}")).as_bytes(), create_private)?;
        Ok(public)
    }

    fn write(
        &self,
        name: &str,
        content: &[u8],
        write: fn(&Path, &[u8]) -> std::result::Result<(), nym_files::FileError>,
    ) -> Result<()> {
        let path = self.0.join(name);
        let folder = nym_files::folder_of(&path);
        fs::create_dir_all(folder).map_err(failed("create", folder))?;
        write(&path, content)?;
        let home = fs::metadata(&self.0).map_err(failed("read", &self.0))?;
        for path in [folder, &path] {
            if fs::symlink_metadata(path).map_err(failed("read", path))?.uid() != home.uid() {
                lchown(path, Some(home.uid()), Some(home.gid())).map_err(failed("change the owner of", path))?;
            }
        }
        Ok(())
    }
}

fn address(public_key: &[u8; 32]) -> Vec<u8> {
    Sha256::digest(public_key)[..20].to_vec()
}

fn merge(present: &mut Table, recommended: &Table) {
    for (key, item) in recommended {
        match (present.get_mut(key), item) {
            (Some(_), _) if OPERATORS_KEYS.contains(&key) => {}
            (Some(Item::Table(present)), Item::Table(recommended)) => merge(present, recommended),
            _ => present[key] = item.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn the_recommended_settings_leave_the_operators_own() {
        let own = "priv_validator_laddr = 'tcp://10.0.0.1:26659'\n[rpc]\nmax_body_bytes = 1\n[p2p]\nseeds = 'a@b:1'\n";
        let mut present: DocumentMut = own.parse().unwrap();
        let recommended: DocumentMut = include_str!("../../../../deploy/config/nyxd-config.toml").parse().unwrap();
        merge(&mut present, &recommended);
        assert_eq!(present["priv_validator_laddr"].as_str(), Some("tcp://10.0.0.1:26659"));
        assert_eq!(present["p2p"]["seeds"].as_str(), Some("a@b:1"));
        assert_eq!(present["p2p"]["external_address"].as_str(), Some(""));
        assert_eq!(present["rpc"]["max_body_bytes"].as_integer(), Some(3_000_000));
    }
}
