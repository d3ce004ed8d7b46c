//! A network's folder: its format version, and what it records besides the chain.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use nym_files::{FolderFormat, write_public};
use nym_governance::founding::CONTRACTS;
use nym_mixnet_contract::types::Rewarders;
use serde::{Deserialize, Serialize};

use crate::contracts::check_version;
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::setup::Setup;
use crate::signer;

const FORMAT: FolderFormat = FolderFormat::new("localnet", 1);
const DEPLOYMENT: &str = "localnet-deployment.json";

/// The content of `localnet-deployment.json`. Homes of earlier releases have none.
#[derive(Default, Deserialize, Serialize)]
pub struct Deployment {
    /// Of the last release that opened the home. An older one can refuse it without starting the chain, which writes.
    contract_versions: BTreeMap<String, String>,
    /// The epoch length to restore, while one epoch is extended to cover downtime.
    pub normal_epoch_secs: Option<u64>,
    /// The rewarders and the rewarding validator to restore, while the localnet advances an epoch in their place.
    pub normal_rewarders: Option<(Rewarders, String)>,
    /// Whether the smoke test has unbonded the last node, which the next start bonds again. Earlier releases did not record it.
    pub last_node_returns: Option<bool>,
}

impl Deployment {
    pub fn load(folder: &Path) -> Result<Self, LocalnetError> {
        let file = folder.join(DEPLOYMENT);
        match fs::read(&file).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Self::default()),
            read => read.map_err(|source| LocalnetError::Read { file, source }),
        }
    }

    pub fn update(folder: &Path, change: impl FnOnce(&mut Self)) -> Result<(), LocalnetError> {
        let mut deployment = Self::load(folder)?;
        change(&mut deployment);
        let text = serde_json::to_string_pretty(&deployment).expect("all keys are strings") + "\n";
        Ok(write_public(&folder.join(DEPLOYMENT), text.as_bytes())?)
    }
}

impl Localnet {
    pub(crate) fn record(&self) -> Result<Deployment, LocalnetError> {
        Deployment::load(&self.path(""))
    }

    pub(crate) fn update_record(&self, change: impl FnOnce(&mut Deployment)) -> Result<(), LocalnetError> {
        Deployment::update(&self.path(""), change)
    }
}

/// Fails if a newer release has opened the home. Writes nothing.
pub async fn check(setup: &Setup) -> Result<(), LocalnetError> {
    let Some(home) = &setup.home else { return Ok(()) };
    FORMAT.check(home).map_err(LocalnetError::Home)?;
    if setup.reset {
        return Ok(());
    }
    for number in 1..=setup.node_count() {
        nym_node::FOLDER_FORMAT.check(&home.join(format!("nodes/node-{number}/data"))).map_err(LocalnetError::Home)?;
    }
    for number in 1..=setup.signer_count() {
        signer::check_format(home, &format!("signer-{number}")).await?;
    }
    let versions = Deployment::load(home)?.contract_versions;
    CONTRACTS.iter().try_for_each(|known| versions.get(known.name).map_or(Ok(()), |found| check_version(known, found)))
}

/// Marks the folder as this release's. Comes before the first migration, since there is no way back from there.
pub fn record(folder: &Path) -> Result<(), LocalnetError> {
    let versions = CONTRACTS.each_ref().map(|contract| (contract.name.to_owned(), contract.version.to_owned()));
    Deployment::update(folder, |deployment| deployment.contract_versions = versions.into())?;
    FORMAT.record(folder).map_err(LocalnetError::Home)
}

/// Removes only what a localnet made: a wrong `--home` must not cost anybody a folder.
pub fn reset(folder: &Path, signers: u32) -> Result<(), LocalnetError> {
    let signers = (1..=signers).map(|number| format!("signer-{number}"));
    let folders = ["chain", "credential-proxy", "epochs", "keys", "nodes", "share-backups", "ticketbooks"]
        .map(String::from)
        .into_iter()
        .chain(signers);
    for file in folders.map(|name| folder.join(name)).filter(|path| path.exists()) {
        fs::remove_dir_all(&file).map_err(|source| LocalnetError::Write { file, source })?;
    }
    let file = folder.join(DEPLOYMENT);
    if file.exists() {
        fs::remove_file(&file).map_err(|source| LocalnetError::Write { file, source })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn a_reset_removes_a_damaged_record() {
        let home = tempfile::tempdir().unwrap();
        fs::write(home.path().join(DEPLOYMENT), "{").unwrap();
        assert!(record(home.path()).is_err());
        reset(home.path(), 1).unwrap();
        assert!(record(home.path()).is_ok());
    }
}
