//! What a start checks before it uses the network, and what it records in the folder for the next one.

use std::path::{Path, PathBuf};

use anyhow::Context;
use nym_api::config::{Config, ConfigError, Options, Secret};
use nym_api::instance::{database, own_database};
use nym_api::{identity, instance};
use nym_files::folder_of;
use nym_network::{Network, NetworkChoice, NetworkError, variable};
use nym_server::{
    Rule, SERVER_PARTS, ServerFolder, check_access, make_room_for_start, repair_ownership, undo_interrupted_restore,
};
use tracing::instrument::WithSubscriber as _;
use tracing::subscriber::NoSubscriber;

use super::{MNEMONIC, Missing, check_words};

const CONFIG_FILE: &str = "config.toml";
const IDENTITY_FILE: &str = "private_identity.pem";

/// The context of a mistake that the arguments of `run` can correct.
#[derive(Debug, thiserror::Error)]
#[error("the saved settings cannot start this nym-api")]
struct SavedSettings;

/// Does all checks of a start that need no network. It logs nothing, and the service may be running.
pub(super) async fn check_start(folder: &Path) -> anyhow::Result<()> {
    let checks = async {
        let config = load(folder).await?;
        check_files(folder, &config)?;
        check_settings(&config).context(SavedSettings)
    };
    checks.with_subscriber(NoSubscriber::default()).await
}

/// For `run`, which then checks the settings again with its arguments.
pub(super) async fn before_start(folder: &Path) -> anyhow::Result<()> {
    repair_ownership(folder, &SERVER_PARTS);
    undo_restore(folder)?;
    make_room_for_start(&folder.join("data"));
    match check_start(folder).await {
        Err(error) if error.is::<SavedSettings>() => Ok(()),
        checked => checked,
    }
}

/// Puts the earlier files back if a restore was interrupted.
pub(super) fn undo_restore(folder: &Path) -> Result<(), ConfigError> {
    undo_interrupted_restore(folder, &SERVER_PARTS).map_err(ConfigError::File)
}

/// Records what the folder has now, and its network.
pub(super) fn record(folder: &Path, config: &Config, network: Option<&Network>) {
    let server = instance::server_folder(folder, config);
    if let Err(error) = instance::save_move(folder) {
        tracing::warn!(%error, "the folder has moved: correct the paths in its configuration");
    }
    instance::table(Some(folder), config).record(&server);
    if let Some(network) = network {
        // An operator's own variables may be secrets.
        server.save_network(&Network { other_variables: Default::default(), ..network.clone() }.to_env_text());
    }
}

/// The configuration with the account's words, wherever those come from.
pub(super) async fn load(folder: &Path) -> anyhow::Result<Config> {
    let mut config = load_stored(folder)?;
    instance::check_formats(&config).await?;
    let given = std::env::var(MNEMONIC).ok().map(Secret::new);
    let credential = Secret::credential("mnemonic").map_err(ConfigError::File)?;
    config.base.mnemonic = given.or(credential).or(config.base.mnemonic.take());
    Ok(config)
}

/// The configuration as its file has it, once an interrupted restore is undone.
pub(super) fn load_stored(folder: &Path) -> anyhow::Result<Config> {
    undo_restore(folder)?;
    let (file, data) = (instance::config_file(folder), folder.join("data"));
    let server = ServerFolder::new(&data, Some(file.as_path()));
    server.check_not_lost(CONFIG_FILE, &file, || data.join("db.sqlite").exists()).map_err(ConfigError::File)?;
    if file.try_exists().is_ok_and(|exists| !exists) {
        return Err(Missing::Configuration(file).into());
    }
    Ok(Config::load(&file)?)
}

/// The network that is named, or else that of the configuration's env file, of the environment, or of the last start.
pub(super) fn network(env_file: Option<PathBuf>, config: &Config) -> anyhow::Result<Network> {
    let variables = nym_io::environment::variables();
    let saved = ServerFolder::new(folder_of(database(config)), None).saved_network();
    let env_file = match (env_file, &config.base.network_env_file) {
        (Some(named), _) => Some(named),
        (None, file) if file.as_os_str().is_empty() => saved.filter(|_| !variables.contains_key(variable::CONFIGURED)),
        (None, file) if saved.is_some() && !file.exists() => {
            tracing::warn!("{} does not exist, so the network is that of the last start", file.display());
            saved
        }
        (None, file) => Some(file.clone()),
    };
    let choice = NetworkChoice { env_file, ..NetworkChoice::default() };
    match choice.resolve(&variables) {
        Err(NetworkError::NotChosen) => Err(Missing::Network.into()),
        network => Ok(network?),
    }
}

fn check_files(folder: &Path, config: &Config) -> anyhow::Result<()> {
    let mut written = vec![folder_of(database(config)).to_owned()];
    written.extend(instance::table(Some(folder), config).paths(Rule::Written));
    let absolute = std::path::absolute(folder)?;
    check_access(&absolute, &written).map_err(ConfigError::File)?;

    let (paths, share) = (&config.base.storage_paths, &config.ecash_signer.storage_paths.ecash_key_path);
    let traces = [&paths.private_identity_key_file, &paths.public_identity_key_file, share, &own_database(config)];
    // Earlier releases have recorded the key under its usual name.
    let names =
        [IDENTITY_FILE.into(), paths.private_identity_key_file.file_name().unwrap_or_default().to_string_lossy()];
    let server = instance::server_folder(folder, config);
    // A configuration that was prepared for a new signer gets an identity at its first start.
    if names.iter().any(|name| server.has_had(name)) || traces.iter().any(|file| file.exists()) {
        identity::load(paths)?;
    }
    instance::check_data(folder, config)
}

fn check_settings(config: &Config) -> anyhow::Result<()> {
    config.check()?;
    check_words(config)?;
    Ok(Options::load(config)?.history.check()?)
}
