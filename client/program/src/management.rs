//! The commands that the SOCKS5 client and the websocket client have alike.

use std::net::SocketAddr;

use clap::{Args, Subcommand};
use nym_files::failed;
use nym_program::Format;
use nym_sdk::mixnet::{NodeIdentity, OnDiskPersistent};
use nym_topology::Topology;
use serde_json::{Value, json};

use crate::config::Config;
use crate::error::{Error, Result};
use crate::home::{Home, Kind};
use crate::setup::{Connection, Setup};
use crate::{Global, tickets};

/// What one of the two clients has of its own.
pub trait Service: Args {
    const KIND: Kind;

    /// Puts what is given into a configuration.
    fn configure(self, config: &mut Config) -> Result<()>;

    /// Works until a signal.
    async fn serve(setup: Setup, output: Format) -> Result<()>;
}

#[derive(Subcommand)]
pub enum Command<S: Service> {
    /// Run a client until it is stopped
    Run {
        /// Name of a client created by init [default: a temporary client with new keys]
        #[arg(long)]
        id: Option<String>,
        #[command(flatten)]
        options: S,
        #[command(flatten)]
        connection: Connection,
    },
    /// Create a client with a persistent address and configuration, or change its configuration
    Init {
        #[command(flatten)]
        client: Id,
        #[command(flatten)]
        options: S,
        #[command(flatten)]
        connection: Connection,
    },
    /// Manage the ticketbooks with which a client pays gateways
    #[command(subcommand)]
    Ecash(tickets::Command),
    /// List the gateways that a client is registered with
    ListGateways(Id),
    /// Register a client with an additional gateway
    AddGateway {
        #[command(flatten)]
        client: Id,
        /// Make it the active gateway, which changes the client's address
        #[arg(long)]
        set_active: bool,
        #[command(flatten)]
        connection: Connection,
    },
    /// Switch to another registered gateway, which changes the client's address
    SwitchGateway {
        #[command(flatten)]
        client: Id,
        /// Identity key of the gateway
        #[arg(long, alias = "gateway-id", value_name = "BASE58")]
        gateway: NodeIdentity,
    },
    /// Print the version and commit
    BuildInfo,
}

#[derive(Args)]
pub struct Id {
    /// Local name of the client
    #[arg(long)]
    pub id: String,
}

impl<S: Service> Command<S> {
    pub async fn run(self, global: &Global) -> Result<()> {
        let (output, open) = (global.common.output, |id: String| Home::open(S::KIND, &id));
        let names_network = global.config_env_file.is_some() || global.network.is_some();
        if names_network && matches!(self, Self::ListGateways(_) | Self::SwitchGateway { .. } | Self::BuildInfo) {
            tracing::warn!("this command does not use --config-env-file or --network");
        }
        let (text, json) = match self {
            Self::Run { id, options, connection } => {
                let (storage, mut config) = match id.map(open).transpose()? {
                    Some(home) => (Some(home.storage().await?), home.config),
                    None => (None, Config::default()),
                };
                options.configure(&mut config)?;
                return S::serve(connection.setup(global, config, storage).await?, output).await;
            }
            Self::Init { client, options, connection } => {
                let mut home = Home::open_or_new(S::KIND, &client.id)?;
                options.configure(&mut home.config)?;
                init(S::KIND, home, connection, global).await?
            }
            Self::Ecash(command) => command.run(S::KIND, global).await?,
            Self::ListGateways(client) => list(&open(client.id)?).await?,
            Self::AddGateway { client, set_active, connection } => {
                let mut home = open(client.id)?;
                let gateway = add(&home, connection, global).await?;
                if set_active {
                    switch(&mut home, gateway).await?;
                }
                list(&home).await?
            }
            Self::SwitchGateway { client, gateway } => {
                let mut home = open(client.id)?;
                switch(&mut home, gateway).await?;
                list(&home).await?
            }
            Self::BuildInfo => {
                let (name, version) = (env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"));
                let json = json!({"binary_name": name, "build_version": version, "commit_sha": nym_program::COMMIT});
                (format!("{name} {}", nym_program::VERSION), json)
            }
        };
        output.print(text, &json);
        Ok(())
    }
}

async fn init(kind: Kind, mut home: Home, connection: Connection, global: &Global) -> Result<(String, Value)> {
    let storage = home.storage().await?;
    let setup = connection.setup(global, home.config.clone(), Some(storage.clone())).await?;
    let gateway = register(&setup, storage.clone()).await?;
    let topology = setup.topology().await.ok();
    let listeners = topology.and_then(|network| listeners(&setup, &network, gateway)).unwrap_or_default();
    home.config = setup.config;
    home.config.client.gateway = Some(gateway.to_string());
    home.save()?;

    let registrations = &home.paths.gateway_registrations;
    let registered =
        registrations.metadata().and_then(|file| file.modified()).map_err(failed("read", registrations))?;
    let (Config { client, socks5, socket, .. }, address) = (&home.config, storage.address_at(gateway)?);
    let (identity, encryption) = (address.identity().to_string(), address.encryption_key().to_string());
    let address = address.to_string();
    let mut json = json!({
        "version": client.version, "id": client.id, "identity_key": identity, "encryption_key": encryption,
        "gateway_id": client.gateway, "gateway_listener": listeners.first(), "fallback_listener": listeners.get(1),
        "gateway_registration": humantime::format_rfc3339_seconds(registered).to_string(),
        "address": address, "client_address": address,
    });
    match kind {
        Kind::Socks5 => json["socks5_listening_address"] = json!(socks5.bind_address),
        Kind::Websocket => json["client_listening_port"] = json!(socket.listening_port),
    }
    Ok((format!("address   {address}\nsettings  {}\nstart it with: run --id {}", home.file.display(), client.id), json))
}

/// The URLs at which the client calls a gateway.
fn listeners(setup: &Setup, network: &Topology, gateway: NodeIdentity) -> Option<Vec<String>> {
    let gateway = network.node(&gateway.to_bytes())?;
    let port = gateway.entry.as_ref()?.ws_port;
    Some(match setup.tls(network, gateway) {
        Some(tls) => tls.authorities().map(|authority| format!("wss://{authority}")).collect(),
        None => gateway.ip_addresses.iter().map(|ip| format!("ws://{}", SocketAddr::new(*ip, port))).collect(),
    })
}

async fn add(home: &Home, connection: Connection, global: &Global) -> Result<NodeIdentity> {
    let storage = home.storage().await?;
    let known = storage.registered_gateways()?;
    let (is_named, wants_nearest) = (connection.gateway.is_some(), connection.latency_based_selection);
    let mut setup = connection.setup(global, home.config.clone(), Some(storage.clone())).await?;
    if !is_named {
        let other = setup.choose_gateway(&known, wants_nearest).await?;
        let none = || Error::Failed("the client is registered with every gateway that it may use".to_owned());
        setup.config.client.gateway = Some(other.ok_or_else(none)?);
    }
    register(&setup, storage).await
}

/// Neither spends a ticket nor fetches messages.
async fn register(setup: &Setup, storage: OnDiskPersistent) -> Result<NodeIdentity> {
    // A client that does not pay would ask for free bandwidth, and be refused where gateways want tickets.
    let mut builder = setup.builder()?.enable_credentials_mode().set_storage(storage);
    if let Some(wish) = setup.exit_wish().await? {
        builder = builder.for_exit(wish);
    }
    let mut client = builder.build()?;
    client.setup_gateway().await?;
    Ok(client.gateway().ok_or(nym_sdk::Error::from(nym_sdk::ClientCoreError::NoGatewaysOnNetwork))?)
}

async fn switch(home: &mut Home, gateway: NodeIdentity) -> Result<()> {
    if !home.storage().await?.registered_gateways()?.contains(&gateway) {
        return Err(Error::NotRegistered(gateway.to_string()));
    }
    home.config.client.gateway = Some(gateway.to_string());
    home.save()
}

async fn list(home: &Home) -> Result<(String, Value)> {
    let (active, storage) = (home.config.gateway()?, home.storage().await?);
    let (mut lines, mut objects) = (Vec::new(), Vec::new());
    for gateway in storage.registered_gateways()? {
        let (is_active, address) = (Some(gateway) == active, storage.address_at(gateway)?.to_string());
        lines.push(if is_active { format!("{gateway}  in use, as {address}") } else { gateway.to_string() });
        objects.push(json!({"identity": gateway.to_string(), "active": is_active, "address": address}));
    }
    Ok((lines.join("\n"), objects.into()))
}
