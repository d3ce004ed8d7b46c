//! What an operator does once in a while: copies, another account, another identity.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;
use clap::{Args, Subcommand};
use ed25519_dalek::SigningKey;
use nym_api::config::Config;
use nym_api::dkg::Store;
use nym_api::{identity, instance, node};
use nym_network::Network;
use nym_program::Format;
use nym_server::Mode;
use nyxd_client::dkg::Dkg;
use nyxd_client::{AccountKey, SigningClient};
use serde_json::json;

use super::{Instance, Missing, network, start_checks};

#[derive(Debug, Subcommand)]
pub(super) enum IdentityCommand {
    /// Print the public identity key
    Show(Instance),
    /// Register the local identity key in the DKG contract
    Register(Instance),
    /// Generate and register a new identity key, to replace a lost or compromised one
    Replace(Instance),
}

#[derive(Debug, Args)]
pub(super) struct Restore {
    #[command(flatten)]
    instance: Instance,
    /// Directory created by `nym-api backup`
    backup: PathBuf,
    /// Replace the stopped signer in the folder; it keeps what backups omit and its newer keys, and its other files move to
    /// `replaced-NUMBER` there
    #[arg(long)]
    replace: bool,
    /// Check the backup in a temporary copy, and change nothing; the signer may be running
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn backup(instance: &Instance, folder: &Path, output: Format) -> anyhow::Result<ExitCode> {
    let config = start_checks::load_stored(&instance.folder())?;
    let folder = std::path::absolute(folder)?;
    instance::copy(&config, &folder).await?;
    instance::table(Some(&instance.folder()), &config).log_others();
    let advice =
        "the backup contains this signer's secret keys: encrypt it, and destroy it after the next key generation";
    let folder = folder.to_string_lossy();
    output.print(format!("copied {} to {folder}\n{advice}", instance.folder().display()), &json!({ "folder": folder }));
    Ok(ExitCode::SUCCESS)
}

impl Restore {
    pub(super) async fn run(self, output: Format) -> anyhow::Result<ExitCode> {
        let mode = Mode::of(self.replace, self.dry_run);
        let folder = std::path::absolute(self.instance.folder())?;
        let (config, restored) = Box::pin(instance::restore(&self.backup, &folder, mode)).await?;
        let id = &config.base.id;
        let folder = folder.to_string_lossy();
        let earlier: Vec<_> = restored.earlier.iter().map(|place| place.to_string_lossy()).collect();
        let mut text = if self.dry_run {
            format!(
                "the signer `{id}` can be restored to {folder}, with --replace if that holds one; nothing was changed"
            )
        } else {
            let advice = "stop the original instance: of two copies that cannot reach each other, both would act";
            format!("restored {id} to {folder}\n{advice}")
        };
        if !earlier.is_empty() {
            text += &format!(
                "\nthe earlier files are in {}: delete them once `doctor` says `ok` for `share`",
                earlier.join(" and ")
            );
        }
        let json = json!({
            "id": id,
            "folder": folder,
            "replaced": earlier.first(),
            "replaced_folders": earlier,
            "has_hashes": restored.has_hashes,
            "dry_run": self.dry_run,
        });
        output.print(text, &json);
        Ok(ExitCode::SUCCESS)
    }
}

/// Hands the place in the quorum to another account. Shares, identity and records stay, and go on under the new one.
pub(super) async fn transfer(
    instance: &Instance,
    env_file: Option<PathBuf>,
    to: &str,
    output: Format,
) -> anyhow::Result<ExitCode> {
    let config = instance.load().await?;
    let dkg = dkg(&config, &network(env_file, &config)?)?;
    let to = dkg.ledger().queries().address(to)?;
    let from = dkg.ledger().address().clone();
    // A second try, after an answer that got lost, finds this very signer there already.
    let own = words(&identity::load(&config.base.storage_paths)?);
    let there = dkg.dealer(&to).await?.details;
    if there.is_none_or(|dealer| dealer.ed25519_identity != own) {
        dkg.transfer_ownership(&to).await?;
    }
    Store::at(&config.dkg_folder()).hand_over(to.as_ref())?;
    let advice = "set the new account's mnemonic (base.mnemonic or NYMAPI_MNEMONIC_ARG) and restart this signer";
    output.print(
        format!("transferred the quorum seat from {from} to {to}: {advice}"),
        &json!({ "from": from, "to": to }),
    );
    Ok(ExitCode::SUCCESS)
}

impl IdentityCommand {
    pub(super) async fn run(self, env_file: Option<PathBuf>, output: Format) -> anyhow::Result<ExitCode> {
        let (Self::Show(instance) | Self::Register(instance) | Self::Replace(instance)) = &self;
        let config = instance.load().await?;
        let paths = &config.base.storage_paths;
        let text = match self {
            Self::Show(_) => words(&identity::load(paths)?),
            Self::Register(_) => register(&config, &network(env_file, &config)?, &identity::load(paths)?).await?,
            Self::Replace(_) => {
                // Without a network description it could not be told to anybody.
                let network = network(env_file, &config)?;
                dkg(&config, &network)?;
                let key = identity::create(paths)?;
                let told = register(&config, &network, &key).await;
                let told = told.context(
                    "the new identity key was created but not registered on the chain: try `nym-api identity \
                         register`",
                )?;
                format!(
                    "{told}\nfor eight days this signer checks every ticket with the other signers: do not replace \
                     another signer's identity during that time, or ticket verification may stall"
                )
            }
        };
        output.print(text, &json!({ "identity": words(&identity::load(paths)?) }));
        Ok(ExitCode::SUCCESS)
    }
}

/// Returns what the operator is told.
async fn register(config: &Config, network: &Network, key: &SigningKey) -> anyhow::Result<String> {
    dkg(config, network)?.update_identity_key(&words(key)).await?;
    Ok(format!("identity {} is on the chain: restart this signer if it is running with a different key", words(key)))
}

pub(super) fn words(key: &SigningKey) -> String {
    bs58::encode(key.verifying_key().as_bytes()).into_string()
}

/// The contract of key generations, as this signer's account.
fn dkg(config: &Config, network: &Network) -> anyhow::Result<Dkg<SigningClient>> {
    let mnemonic = config.base.mnemonic.as_ref().ok_or(Missing::Account)?;
    let queries = node::connect(config, network)?;
    let signer = AccountKey::from_mnemonic(mnemonic.expose(), 0, queries.prefix())?;
    Ok(Dkg::new(SigningClient::new(queries, signer), node::dkg_contract(network)?))
}
