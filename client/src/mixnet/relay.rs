//! The way of a client's requests to the chain and the signers (`docs/protocol/relay.md`).

use std::path::{Path, PathBuf};
use std::sync::Arc;

use nym_net::{RelayOptions, Route, SocketHook};
use nym_network::{ListedGateway, NymNetworkDetails};
use nym_topology::Entries;
use url::Url;

use super::builder::Settings;
use super::connecting::network_of_environment;
use super::directory::Gateway;
use super::gateway::{Access, SocketCallback};
use crate::{Error, Result};

/// The entry is remembered beside the `topology_file`.
pub(super) fn of(
    settings: &Settings,
    network: &NymNetworkDetails,
    entries: &Entries,
    topology_file: Option<PathBuf>,
) -> Result<Route> {
    if let Some(shared) = &settings.route {
        return Ok(shared.clone());
    }
    if settings.goes_direct {
        return Ok(Route::direct());
    }
    let tls = super::tls::client_config().map_err(|error| Error::new_unsupported(error.to_string()))?;
    let options = RelayOptions {
        folder: topology_file.as_deref().and_then(Path::parent).map(Path::to_owned),
        preferred: settings.gateway.clone(),
        on_socket: settings.on_socket.clone().map(hook),
        tls: Some(Arc::new(tls)),
    };
    let route = entries.route(network, options);
    route.restrict(settings.choice.force_tls);
    Ok(route)
}

/// The environment's network, if these are its nym-apis.
pub(crate) fn network_with(nym_apis: &[Url]) -> Option<NymNetworkDetails> {
    network_of_environment().ok().filter(|network| nym_apis.iter().all(|url| network.nym_apis().any(|own| own == url)))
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
