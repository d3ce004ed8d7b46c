//! The way of a client's requests to the chain and the signers (`docs/protocol/relay.md`).

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nym_net::{RelayOptions, Route, SocketHook};
use nym_network::{ListedGateway, NymNetworkDetails};

use super::builder::Settings;
use super::directory::Gateway;
use super::gateway::{Access, SocketCallback};
use crate::{Error, Result};

/// The entry is remembered beside the `topology_file`.
pub(super) fn of(settings: &Settings, network: &NymNetworkDetails, topology_file: Option<PathBuf>) -> Result<Route> {
    if let Some(shared) = &settings.route {
        return Ok(shared.clone());
    }
    let tls = super::tls::client_config().map_err(|error| Error::new_unsupported(error.to_string()))?;
    let options = RelayOptions {
        folder: topology_file.as_deref().and_then(Path::parent).map(Path::to_owned),
        preferred: settings.gateway.clone(),
        on_socket: settings.on_socket.clone().map(hook),
        tls: Some(Arc::new(tls)),
    };
    let route = Route::for_client(network, options);
    route.restrict(settings.choice.force_tls);
    Ok(route)
}

/// Where the client's WebSocket goes.
pub(super) fn addresses(gateway: &Gateway, access: &Access) -> Vec<ListedGateway> {
    let entry = gateway.http(&Access { force_tls: access.force_tls, ..Access::default() });
    entry.map(|entry| entry.addresses().to_vec()).unwrap_or_default()
}

fn hook(_callback: SocketCallback) -> SocketHook {
    Arc::new(move |_socket| {
        #[cfg(unix)]
        _callback(std::os::fd::AsRawFd::as_raw_fd(_socket));
    })
}
