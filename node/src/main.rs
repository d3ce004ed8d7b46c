//! The node as a program.

mod commands;

use commands::Missing;
use nym_files::settings::SettingsError;
use nym_files::{FileError, KeyFileError};
use nym_network::NetworkError;
use nym_node::NodeError;
use nym_program::Exit;
use nyxd_client::ClientError;

#[tokio::main]
async fn main() -> std::process::ExitCode {
    // Every key rotation frees a replay filter.
    nym_program::heap::return_large_blocks();
    let cli: commands::Cli = nym_program::parse();
    let output = cli.common.output;
    cli.run().await.unwrap_or_else(|error| output.fail(error.as_ref(), exit_of(&error)))
}

/// By `docs/programs.md`. No command sends a transaction.
fn exit_of(error: &anyhow::Error) -> Exit {
    match (error.downcast_ref(), error.downcast_ref()) {
        (Some(ClientError::Mnemonic { .. }), _) | (_, Some(NodeError::Key(_) | NodeError::PacketKey { .. })) => {
            Exit::Secret
        }
        (Some(ClientError::NoEndpoint { .. } | ClientError::NoContract { .. }), _) => Exit::Network,
        (Some(ClientError::Address { .. }), _) | (_, Some(NodeError::Clients { .. } | NodeError::NoExitPolicy)) => {
            Exit::Input
        }
        (Some(_), _) => Exit::Node,
        _ if error.is::<KeyFileError>() => Exit::Secret,
        _ if error.is::<NetworkError>() => Exit::Network,
        _ if error.is::<SettingsError>() || error.is::<FileError>() => Exit::Input,
        _ => match error.downcast_ref() {
            Some(Missing::Node(_) | Missing::ExitPolicy) => Exit::Input,
            Some(Missing::Identity(_)) => Exit::Secret,
            Some(Missing::Network) => Exit::Network,
            None => Exit::Other,
        },
    }
}
