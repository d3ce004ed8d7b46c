//! What a command lacks, and which exit code an error has (`docs/programs.md`).

use std::path::PathBuf;

use nym_api::config::ConfigError;
use nym_api::dkg::CeremonyError;
use nym_api::identity::IdentityError;
use nym_api::instance::CopyError;
use nym_epochs::EpochError;
use nym_network::NetworkError;
use nym_program::Exit;
use nyxd_client::{ClientError, Stage};

#[derive(Debug, thiserror::Error)]
pub(super) enum Missing {
    #[error(
        "{} does not exist: select your signer with --id or --folder (the package's is /var/lib/nym-api), or create \
         one with `nym-api init`",
        .0.display()
    )]
    Configuration(PathBuf),
    #[error("no network specified: pass its env file with --config-env-file, or set NYMAPI_CONFIG_ENV_FILE_ARG")]
    Network,
    #[error(
        "this needs the signer's account: set base.mnemonic, NYMAPI_MNEMONIC_ARG or the systemd credential `mnemonic`"
    )]
    Account,
}

pub(crate) fn exit_of(error: &anyhow::Error) -> Exit {
    if let Some(missing) = error.downcast_ref() {
        match missing {
            Missing::Configuration(_) => Exit::Input,
            Missing::Network => Exit::Network,
            Missing::Account => Exit::Secret,
        }
    } else if let Some(error) = error.downcast_ref() {
        match error {
            EpochError::Chain(error) => of_chain(error),
            EpochError::NotRecorded(_) | EpochError::NotOver { .. } | EpochError::UnknownNode(_) => Exit::NotFound,
            _ => Exit::Node,
        }
    } else if let Some(CeremonyError::Chain(error)) = error.downcast_ref() {
        of_chain(error)
    } else if error.is::<NetworkError>() {
        Exit::Network
    } else if error.is::<IdentityError>() {
        Exit::Secret
    } else if error.is::<ConfigError>() || error.is::<CopyError>() {
        Exit::Input
    } else {
        error.downcast_ref().map_or(Exit::Other, of_chain)
    }
}

fn of_chain(error: &ClientError) -> Exit {
    match error {
        ClientError::NoEndpoint { .. } | ClientError::NoContract { .. } | ClientError::OtherChain { .. } => {
            Exit::Network
        }
        ClientError::Mnemonic { .. } => Exit::Secret,
        ClientError::Address { .. } => Exit::Input,
        ClientError::Chain(failure) if failure.stage == Stage::Delivery => Exit::Failed,
        ClientError::Chain(_) | ClientError::NoAccount { .. } => Exit::Refused,
        ClientError::NotIncluded { .. } | ClientError::Uncertain { .. } | ClientError::MissingEvent { .. } => {
            Exit::Unknown
        }
        _ => Exit::Node,
    }
}
